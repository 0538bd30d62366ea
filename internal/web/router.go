// Package web puts the storefront, the dashboard and the API behind one address.
package web

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/backoffice/stats"
	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/secrets"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/web/admin"
	"shop/internal/web/api"
	"shop/internal/web/assets"
	"shop/internal/web/httpx"
	"shop/internal/web/lab"
	"shop/internal/web/storefront"
	"shop/internal/webhooks"
	"shop/templates"
)

// Both are settings of whole packages, so they are made once and before any
// server of this process runs.
func init() {
	gin.SetMode(gin.ReleaseMode)
	templates.AssetURL = assets.URL
}

// Config of the web server.
type Config struct {
	ShopURL        string // origin under which the shop is reached
	Demo           bool
	Dev            bool   // lists the stories at /dev/stories
	StripeJS       string // address of Stripe.js or of its local stand-in
	StripeAPI      string // address that the card form calls; empty is the real Stripe
	StripeURL      string // page of the local Stripe; empty with the real one
	StripeAccount  string // what the local Stripe's pages call the account
	InboxURL       string // page of the local inbox; empty outside the demo
	PublishableKey string
	TestCards      bool // the account is a test account
	// Capture says when the money of an order from the shop's pages is taken.
	Capture payments.CaptureMethod
	// APILimits bound what one API key may send.
	APILimits api.Limits
	// Guard says which addresses can be webhook endpoints.
	Guard webhooks.Guard
	// Box keeps the secrets of webhook endpoints; nil keeps them as they are.
	Box *secrets.Box
	// RequestTimes are those by which a request with an Idempotency-Key is answered.
	RequestTimes idempotency.Times
	// WebhookSecrets sign the provider's events; two while one is being rolled,
	// none when no endpoint is set up.
	WebhookSecrets []string
	TrustedProxies []string // whose word on the address of a request is taken
	// SessionIdle and SessionMax are how long somebody stays signed in to the
	// dashboard; 0 means the dashboard's own.
	SessionIdle, SessionMax time.Duration
}

// Deps are what the pages work with.
type Deps struct {
	Pool    *pgxpool.Pool
	Orders  *orders.Store
	Ops     *operations.Store
	Access  *auth.Store
	Actions *actions.Service
	Gateway *payments.Gateway
	Events  *payments.Events
	Feed    *storefront.Feed
	Jobs    admin.Jobs // which jobs carried an operation; nil shows none
	// JobBoard is the page of jobs at /admin/jobs; nil leaves it out.
	JobBoard admin.JobBoard
	// Invariants is the background check that the dashboard shows; nil shows none.
	Invariants *verify.Watch
	Letters    *receipts.Service // shows letters as they were sent; sends none
	AdminFeed  *admin.Feed       // tells the dashboard's pages of changes; nil tells none
	Wake       func()
	Log        *slog.Logger
	Lab        *lab.Deps // experiments and the crash lab; nil leaves them out
	// OnWaitTimeout, if set, is called when an API long poll times out.
	OnWaitTimeout func()
}

// bodyLimit is the largest form or JSON body that is read.
const bodyLimit = 64 << 10

// Handler returns the routes of the whole server:
//
//	/, /products, /cart, /checkout, /orders   shoppers' browsers
//	/admin                                    operators' browsers
//	/api/v1                                   programs, with a key
//	/api, /api/openapi.json, /api/problems    engineers and programs, about the former
//	/webhooks/stripe                          Stripe, with a signature
//	/assets                                   browsers
//	/healthz                                  whoever watches the process
//	/lab                                      readers of the demo
//	/dev/stories                              engineers, in development
func Handler(c Config, d Deps) (http.Handler, error) {
	origin, err := url.Parse(c.ShopURL)
	if err != nil || origin.Host == "" {
		return nil, errors.New("the shop's URL needs a scheme and a host, such as http://127.0.0.1:8080")
	}
	secure := origin.Scheme == "https"
	k := httpx.NewKit(d.Log, c.Demo)

	r := gin.New()
	r.HandleMethodNotAllowed = true
	r.ContextWithFallback = true
	if err := r.SetTrustedProxies(c.TrustedProxies); err != nil {
		return nil, err
	}
	r.Use(httpx.Identify, httpx.Log(d.Log), httpx.SecurityHeaders(policy(c), secure), k.Recover, k.CleanAddress)
	r.NoRoute(func(c *gin.Context) { k.Error(c, apperr.New(apperr.NotFound, "There is nothing at this address.")) })
	r.NoMethod(func(c *gin.Context) {
		k.Error(c, apperr.New(apperr.MethodNotAllowed, "This address cannot be used like that."))
	})
	r.GET("/healthz", func(c *gin.Context) { health(c, d.Pool) })
	r.GET("/assets/*name", gin.WrapH(assets.Handler()))

	if len(c.WebhookSecrets) > 0 {
		r.POST("/webhooks/stripe", k.LimitBody(webhookLimit), k.JSON(stripeWebhook(c.WebhookSecrets, d.Events, d.Wake)))
	}
	small := k.LimitBody(bodyLimit)
	storefront.Register(r.Group("", small, k.SameOrigin), k, storefront.Config{ShopURL: c.ShopURL, Secure: secure, Demo: c.Demo,
		StripeJS: c.StripeJS, PublishableKey: c.PublishableKey, InboxURL: c.InboxURL, TestCards: c.TestCards, Capture: c.Capture, Lab: d.Lab != nil},
		storefront.Deps{Pool: d.Pool, Orders: d.Orders, Ops: d.Ops, Gateway: d.Gateway, Feed: d.Feed, Wake: d.Wake})
	admin.Register(r.Group("/admin", small, k.SameOrigin), k, admin.Config{Secure: secure, Demo: c.Demo, StripeURL: c.StripeURL,
		StripeAccount: c.StripeAccount, TestMode: c.TestCards, Idle: c.SessionIdle, Absolute: c.SessionMax},
		admin.Deps{Pool: d.Pool, Ops: d.Ops, Orders: d.Orders, Access: d.Access, Actions: d.Actions, Jobs: d.Jobs, JobBoard: d.JobBoard, Log: d.Log,
			Outbox: outbox.NewReader(d.Pool), Payments: payments.NewReader(d.Pool), Receipts: receipts.NewReader(d.Pool), Letters: d.Letters,
			Pulse: stats.NewReader(d.Pool), Invariants: d.Invariants, Feed: d.AdminFeed})
	if err := api.RegisterPages(r, k, templates.Shell{Demo: c.Demo}, c.ShopURL); err != nil {
		return nil, err
	}
	api.New(api.Config{ShopURL: c.ShopURL, Limits: c.APILimits, Guard: c.Guard, Box: c.Box}, api.Deps{Pool: d.Pool, Orders: d.Orders, Ops: d.Ops, Access: d.Access,
		Requests: idempotency.New(d.Ops, c.RequestTimes), Wake: d.Wake, Watch: d.Feed.Watch, WatchOperation: d.Feed.WatchOperation,
		OnWaitTimeout: d.OnWaitTimeout}).Register(r.Group(api.Base, small), k)
	if d.Lab != nil {
		lab.Register(r.Group("", small, k.SameOrigin), k, *d.Lab)
	}
	if c.Dev {
		stories(r, k, c)
	}
	return compress(answerHead(r))
}

// answerHead answers HEAD as GET; net/http leaves the body out. A stream has no
// end to wait for, so it is not asked.
func answerHead(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead && !isStream(r) {
			r = r.Clone(httpx.Looking(r.Context()))
			r.Method = http.MethodGet
		}
		next.ServeHTTP(w, r)
	})
}

// isStream says whether an address tells of changes for as long as somebody
// listens. The API's list of events is a list like any other.
func isStream(r *http.Request) bool {
	return strings.HasSuffix(r.URL.Path, "/events") && r.URL.Path != api.Base+"/events"
}

// policy is the Content-Security-Policy: everything from here, and the card
// form from where it has to come.
func policy(c Config) string {
	script, connect, frame, style := "", "", "", ""
	if u, err := url.Parse(c.StripeJS); err == nil && u.Host != "" {
		script = " " + u.Scheme + "://" + u.Host
	}
	if c.StripeAPI != "" {
		// The local stand-in: no frames, its own stylesheet, and calls to itself.
		connect, style = " "+c.StripeAPI, script
	} else {
		// docs.stripe.com/security/guide: the form starts frames on several origins.
		script += " https://*.js.stripe.com"
		connect, frame = " https://api.stripe.com", " https://js.stripe.com https://*.js.stripe.com https://hooks.stripe.com"
	}
	return strings.Join([]string{
		"default-src 'self'", "script-src 'self'" + script, "style-src 'self'" + style, "img-src 'self' data:",
		"connect-src 'self'" + connect, "frame-src 'self'" + frame, "object-src 'none'", "base-uri 'none'",
		"form-action 'self'", "frame-ancestors 'none'",
	}, "; ")
}

func health(c *gin.Context, pool *pgxpool.Pool) {
	ctx, cancel := context.WithTimeout(c.Request.Context(), healthTimeout)
	defer cancel()
	if err := pool.Ping(ctx); err != nil {
		c.JSON(http.StatusServiceUnavailable, gin.H{"status": "the database does not answer"})
		return
	}
	c.JSON(http.StatusOK, gin.H{"status": "ok"})
}
