// Package storefront serves the shopper's pages: the catalog, the cart, checkout and order status.
//
// Every form is safe to resubmit. Those that start a payment run through package requests.
package storefront

import (
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/text/width"
	"golang.org/x/time/rate"

	"once"
	"once/oncehttp"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
	"shop/internal/platform/ratelimit"
	"shop/internal/requests"
	"shop/internal/web/httpx"
	"shop/internal/web/live"
	"shop/templates/ui"
)

// Config configures the storefront.
type Config struct {
	Installation   installation.Installation
	ShopURL        string // origin, such as http://127.0.0.1:8080
	Secure         bool   // the origin uses HTTPS
	StripeJS       string // URL of Stripe.js or the simulator's substitute
	PublishableKey string
	Capture        payments.CaptureMethod // default automatic
	TestCards      bool                   // list Stripe's test cards
	Hooks          Hooks
}

// Deps holds the storefront's dependencies.
type Deps struct {
	Pool    *pgxpool.Pool
	Orders  *orders.Store
	Ops     *once.Client
	Gateway *stripe.Gateway
	Feed    *live.Hub
	Wake    func() // wakes the outbox relay

	Scenarios Scenarios // only shopdev sets it
}

type storefront struct {
	Config
	Deps
	forms        *requests.Store
	networkLimit *ratelimit.Limiter // forms per IPv4 address or IPv6 /64
	siteLimit    *ratelimit.Limiter // forms per IPv6 /48
	checkLimit   *ratelimit.Limiter // status checks per charge
	actionURLs   urlCache
	openStreams  atomic.Int64
}

// Register adds the storefront's routes to r.
func Register(r gin.IRouter, k *httpx.Kit, config Config, deps Deps) {
	s := &storefront{
		Config: config,
		Deps:   deps,
		forms: requests.NewStore(deps.Ops, config.Installation, &oncehttp.Options{
			Kind: requests.FormKind, ScopeType: "merchant", TTL: oncehttp.Forever, MaxWait: 10 * time.Second,
		}, "email", "name", "address", "payment"),
		networkLimit: ratelimit.New(1, 60),
		siteLimit:    ratelimit.New(2, 240),
		checkLimit:   ratelimit.New(rate.Every(5*time.Second), 2),
	}

	r = r.Group("", allowProductImages)
	r.GET("/", k.Page(s.showCatalog))
	r.GET("/products/:sku", k.Page(s.showProduct))
	r.GET("/cart", k.Page(s.showCart))
	r.GET("/checkout", k.Page(s.showCheckout))
	r.GET("/orders/:id", k.Page(s.withOrder(s.showOrder)))
	r.GET("/orders/:id/events", k.Page(s.withOrder(s.streamOrder)))
	r.GET("/orders/:id/authenticate", k.Page(s.withOrder(s.startAuthentication)))
	r.GET("/orders/:id/return", k.Page(s.withOrder(s.finishAuthentication)))

	forms := r.Group("", k.Middleware(s.limitForms))
	forms.POST("/cart/items", k.Page(s.addToCart))
	forms.POST("/cart/items/update", k.Page(s.updateCart))
	forms.POST("/checkout", k.Page(s.placeOrder))
	forms.POST("/checkout/edit-cart", k.Page(s.editCart))
	forms.POST("/orders/:id/pay", k.Page(s.withOrder(s.retryPayment)))

	if s.Scenarios != nil {
		s.Scenarios.Register(r, k, s.fillCart)
	}

	// A validation error leaves the form's URL in the address bar.
	toCart := k.Page(func(c *gin.Context) error { return httpx.SeeOther(c, "/cart") })
	r.GET("/cart/items", toCart)
	r.GET("/cart/items/update", toCart)
	r.GET("/checkout/edit-cart", toCart)
	r.GET("/orders/:id/pay", k.Page(func(c *gin.Context) error { return httpx.SeeOther(c, orderURL(c.Param("id"))) }))
}

// cookie describes one of the storefront's cookies.
type cookie struct {
	name   string
	path   string
	ttl    time.Duration // negative deletes the cookie
	format *regexp.Regexp
}

var (
	tokenFormat   = regexp.MustCompile(`^[a-z2-7]{26}$`) // see orders.NewToken
	orderIDFormat = regexp.MustCompile(`^ord_[0-9a-z]{26}$`)

	cartCookie      = cookie{"cart", "/", 30 * 24 * time.Hour, tokenFormat}
	lastOrderCookie = cookie{"last_order", "/", 24 * time.Hour, orderIDFormat}
	// checkoutCookie holds the latest checkout token, which finds the order if the form's response is lost.
	checkoutCookie = cookie{"last_checkout", "/", 24 * time.Hour, regexp.MustCompile(`^[a-z2-7]{26}-[0-9a-f]{32}$`)}
)

// staleFormCookie makes the next view of an order say that the submitted form was ignored.
func staleFormCookie(order orders.Order) cookie {
	return cookie{name: "stale_form", path: orderURL(order.PublicID), ttl: time.Minute}
}

// get returns the cookie's value, or "" if it is missing or malformed.
func (k cookie) get(c *gin.Context) string {
	if value, _ := c.Cookie(k.name); k.format == nil || k.format.MatchString(value) {
		return value
	}
	return ""
}

func (s *storefront) setCookie(c *gin.Context, k cookie, value string) {
	http.SetCookie(c.Writer, &http.Cookie{
		Name: k.name, Value: value, Path: k.path, MaxAge: int(k.ttl.Seconds()),
		HttpOnly: true, Secure: s.Secure, SameSite: http.SameSiteLaxMode,
	})
}

func (s *storefront) shell(cart orders.Cart) ui.Shell {
	return ui.Shell{CartCount: strconv.Itoa(cart.ItemCount())}
}

func warning(title, text string) ui.Notice {
	return ui.Notice{Kind: ui.NoticeWarn, Title: title, Text: text}
}

func orderURL(publicID string) string { return "/orders/" + url.PathEscape(publicID) }

// allowProductImages lets storefront pages load images from any HTTPS host. The dashboard keeps the stricter policy.
func allowProductImages(c *gin.Context) {
	const header, directive = "Content-Security-Policy", "img-src 'self' data:"
	c.Header(header, strings.Replace(c.Writer.Header().Get(header), directive, directive+" https:", 1))
}

// parseInt returns -1 if text is not an integer. No form field accepts -1.
func parseInt(text string) int {
	n, err := strconv.Atoi(width.Fold.String(text))
	if err != nil {
		return -1
	}
	return n
}
