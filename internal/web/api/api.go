// Package api is the shop for programs: JSON over HTTP under /api/v1, with a
// key, and with an Idempotency-Key on whatever changes something.
package api

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/time/rate"

	"shop/internal/backoffice/auth"
	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/platform/secrets"
	"shop/internal/web/httpx"
	"shop/internal/webhooks"
)

// Base is where the API is mounted.
const Base = "/api/v1"

// Deps are what the API works with.
type Deps struct {
	Pool     *pgxpool.Pool
	Orders   *orders.Store
	Ops      *operations.Store
	Access   *auth.Store
	Requests *idempotency.Requests
	Wake     func() // tells the relay that a message has committed
	// Watch returns a channel that gets a value after each change of an order's
	// operations, and a function that ends the watch.
	Watch func(orderID string) (<-chan struct{}, func())
	// WatchOperation is Watch for one operation, whatever it belongs to.
	WatchOperation func(operations.Key) (<-chan struct{}, func())
	// OnWaitTimeout, if set, is called when a long poll times out.
	OnWaitTimeout func()
}

// Config of the API.
type Config struct {
	ShopURL string // origin under which orders have their pages
	Limits  Limits
	Guard   webhooks.Guard // says which addresses can be webhook endpoints
	Box     *secrets.Box   // keeps their secrets; may be nil
}

// Limits of one credential.
type Limits struct {
	Rate  rate.Limit // requests a second in the long run; 0 means 1000
	Burst int        // requests at once; 0 means twice the rate
}

// API answers programs.
type API struct {
	Config
	Deps
	keys     *auth.KeyChecker
	limiters limiters
	waiting  places
}

// New returns the API.
func New(c Config, d Deps) *API {
	return &API{Config: c, Deps: d, keys: auth.NewKeyChecker(d.Access), limiters: newLimiters(c.Limits), waiting: places{of: map[string]int{}}}
}

// route is one line of the route table: method and path under Base, and what
// answers. openapi.yaml describes each of them, and a test holds the two together.
type route struct {
	method, path string
	answer       func(c *gin.Context, who auth.Credential) error
}

// routes lists all that the API answers.
func (a *API) routes() []route {
	return []route{
		{http.MethodGet, "/products", a.products},
		{http.MethodPost, "/orders", a.placeOrder},
		{http.MethodGet, "/orders", a.listOrders},
		{http.MethodGet, "/orders/:id", a.order},
		{http.MethodPost, "/orders/:id/charges", a.chargeFurther},
		{http.MethodGet, "/orders/:id/charges", a.charges},
		{http.MethodGet, "/charges/:id", a.charge},
		{http.MethodPost, "/charges/:id/captures", a.captureCharge},
		{http.MethodPost, "/charges/:id/voids", a.voidCharge},
		{http.MethodPost, "/charges/:id/refunds", a.refundCharge},
		{http.MethodGet, "/captures/:id", a.capture},
		{http.MethodGet, "/refunds/:id", a.refund},
		{http.MethodGet, "/operations/:key", a.operation},
		{http.MethodGet, "/events", a.events},
		{http.MethodPost, "/webhook_endpoints", a.registerEndpoint},
		{http.MethodGet, "/webhook_endpoints", a.listEndpoints},
		{http.MethodGet, "/webhook_endpoints/:id", a.endpoint},
		{http.MethodDelete, "/webhook_endpoints/:id", a.deleteEndpoint},
		{http.MethodGet, "/webhook_endpoints/:id/secret", a.endpointSecret},
		{http.MethodPost, "/webhook_endpoints/:id/enable", a.enableEndpoint},
		{http.MethodPost, "/webhook_endpoints/:id/redeliveries", a.redeliver},
	}
}

// Register adds the API's routes to r, which is mounted at Base.
func (a *API) Register(r gin.IRouter, k *httpx.Kit) {
	for _, route := range a.routes() {
		r.Handle(route.method, route.path, k.JSON(a.signedIn(route.method, route.answer)))
	}
}

// holdLonger lets an answer be held back beyond the server's write timeout.
func holdLonger(c *gin.Context, d time.Duration) {
	// Without it the connection ends in the middle of the wait; the answer is
	// stored, so the next request gets it.
	_ = http.NewResponseController(c.Writer).SetWriteDeadline(time.Now().Add(d + 15*time.Second))
}
