// Package api serves the merchant JSON API under /api/v1. openapi.json is its contract.
//
// Every request needs an API key and can access only that merchant's objects. Every POST also needs an
// Idempotency-Key: its changes and its response commit together, and retries get the stored response.
// Payments run asynchronously; clients can long-poll for the result.
package api

import (
	"cmp"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/time/rate"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/platform/installation"
	"shop/internal/platform/ratelimit"
	"shop/internal/platform/secrets"
	"shop/internal/requests"
	"shop/internal/web/httpx"
	"shop/internal/web/live"
	"shop/internal/webhooks"
)

// Base is the API's path prefix.
const Base = "/api/v1"

// ScopeType is the subject type of stored requests. Idempotency keys are scoped by merchant, so a retry is
// recognized after an API key rotation.
const ScopeType = "merchant"

// Config configures an API.
type Config struct {
	ShopURL      string // origin for links to order pages
	Installation installation.Installation
	Limits       Limits
	KeyWait      time.Duration  // how long a retry waits for the original request; default 2 seconds
	Guard        webhooks.Guard // validates webhook URLs
	Box          *secrets.Box   // encrypts webhook secrets; may be nil
}

// Limits is the rate limit per API key and process.
type Limits struct {
	Rate  rate.Limit // requests per second; default 1000
	Burst int        // default twice the rate
}

// Deps are an API's dependencies.
type Deps struct {
	Pool   *pgxpool.Pool
	Orders *orders.Store
	Ops    *once.Client
	Auth   *auth.Store
	Feed   *live.Hub
	Wake   func() // wakes the outbox relay
}

// API holds the HTTP handlers.
type API struct {
	Config
	Deps
	keys     *auth.KeyChecker
	requests *requests.Store
	limiter  *ratelimit.Limiter
	polls    pollSlots
}

// New returns an API.
func New(c Config, d Deps) *API {
	c.Limits.Rate = cmp.Or(c.Limits.Rate, 1000)
	c.Limits.Burst = cmp.Or(c.Limits.Burst, int(2*c.Limits.Rate), 1)
	return &API{
		Config: c,
		Deps:   d,
		keys:   auth.NewKeyChecker(d.Auth),
		requests: requests.NewStore(d.Ops, c.Installation, &oncehttp.Options{
			Kind: requests.RequestKind, ScopeType: ScopeType, MaxWait: c.KeyWait, BindKeys: true,
		}, "email", "name", "shipping_address", "reason"),
		limiter: ratelimit.New(c.Limits.Rate, c.Limits.Burst),
		polls:   pollSlots{byKey: map[string]int{}},
	}
}

// handler serves an authenticated request.
type handler func(c *gin.Context, cred auth.Credential) error

type route struct {
	method, path string
	handle       handler
}

func (a *API) routes() []route {
	return []route{
		{http.MethodGet, "/products", a.listProducts},
		{http.MethodPost, "/orders", a.createOrder},
		{http.MethodGet, "/orders", a.listOrders},
		{http.MethodGet, "/orders/:id", a.get(a.readOrder)},
		{http.MethodPost, "/orders/:id/charges", a.createCharge},
		{http.MethodGet, "/orders/:id/charges", a.listCharges},
		{http.MethodPost, "/orders/:id/shipments", a.shipOrder},
		{http.MethodGet, "/shipments/:id", a.get(a.readShipment)},
		{http.MethodGet, "/charges/:id", a.get(a.readCharge)},
		{http.MethodPost, "/charges/:id/captures", a.adjustCharge(a.requestCapture, a.readCapture)},
		{http.MethodPost, "/charges/:id/voids", a.adjustCharge(a.requestVoid, a.readCapture)},
		{http.MethodPost, "/charges/:id/refunds", a.adjustCharge(a.requestRefund, a.readRefund)},
		{http.MethodGet, "/captures/:id", a.get(a.readCapture)},
		{http.MethodGet, "/refunds/:id", a.get(a.readRefund)},
		{http.MethodGet, "/operations/:key", a.get(a.readOperation)},
		{http.MethodGet, "/events", a.listEvents},
		{http.MethodPost, "/webhook_endpoints", a.createEndpoint},
		{http.MethodGet, "/webhook_endpoints", a.listEndpoints},
		{http.MethodGet, "/webhook_endpoints/:id", a.getEndpoint},
		{http.MethodDelete, "/webhook_endpoints/:id", a.deleteEndpoint},
		{http.MethodGet, "/webhook_endpoints/:id/secret", a.getEndpointSecret},
		{http.MethodPost, "/webhook_endpoints/:id/enable", a.enableEndpoint},
		{http.MethodPost, "/webhook_endpoints/:id/redeliveries", a.createRedelivery},
	}
}

// Register adds the API's routes to r, which must be mounted at Base.
func (a *API) Register(r gin.IRouter, k *httpx.Kit) {
	for _, route := range a.routes() {
		r.Handle(route.method, route.path, k.JSON(func(c *gin.Context) error {
			cred, err := a.authenticate(c)
			if err != nil {
				return err
			}
			if err := a.limit(c, cred); err != nil {
				return err
			}
			if cred.ReadOnly && route.method != http.MethodGet {
				return apperr.New(apperr.Forbidden, "This API key is read-only.")
			}
			return route.handle(c, cred)
		}))
	}
}

func (a *API) authenticate(c *gin.Context) (auth.Credential, error) {
	scheme, key, ok := strings.Cut(c.GetHeader("Authorization"), " ")
	if !ok || !strings.EqualFold(scheme, "Bearer") {
		c.Header("WWW-Authenticate", `Bearer realm="api"`)
		return auth.Credential{}, apperr.New(apperr.Unauthorized, "Send your API key as Authorization: Bearer KEY.")
	}
	cred, err := a.keys.CheckKey(c.Request.Context(), strings.TrimSpace(key))
	if apperr.KindOf(err) == apperr.Unauthorized {
		c.Header("WWW-Authenticate", `Bearer realm="api", error="invalid_token"`)
	}
	return cred, err
}

// limit applies the rate limit and sets the headers of draft-ietf-httpapi-ratelimit-headers-10.
func (a *API) limit(c *gin.Context, cred auth.Credential) error {
	result := a.limiter.Take(cred.ID)
	window := math.Ceil(float64(a.Limits.Burst) / float64(a.Limits.Rate))
	c.Header("RateLimit-Policy", fmt.Sprintf(`"credential";q=%d;w=%.0f`, a.Limits.Burst, window))
	c.Header("RateLimit", fmt.Sprintf(`"credential";r=%d;t=%.0f`, result.Remaining, math.Ceil(result.Reset.Seconds())))
	if result.Allowed {
		return nil
	}
	seconds := max(1, int(math.Ceil(result.RetryAfter.Seconds())))
	c.Header("Retry-After", fmt.Sprint(seconds))
	return apperr.New(apperr.RateLimited, "Rate limit exceeded. Retry in %d s with the same Idempotency-Key.", seconds)
}
