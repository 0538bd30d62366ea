// Package stripe connects the shop to the Stripe API.
//
// A [Gateway] reads Stripe's objects for syncs and reconciliation, and provides the [oncestripe.Client] that moves
// money. Both send each request once, with a timeout and behind a circuit breaker, and fail with an
// [*oncestripe.Error].
//
// PaymentIntents, refunds and disputes are stripe-go's types. They hold client secrets and personal data, so log and
// store single fields, never a whole object.
//
// Methods that return a [once.CallInfo] describe the request for the timeline. All amounts are in minor units.
package stripe

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	sdk "github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/client"

	"once"
	"once/oncestripe"
	"shop/internal/platform/telemetry"
)

// APIVersion is the Stripe API version of all requests. Events may have any version.
const APIVersion = sdk.APIVersion

// Metadata keys on the objects that the shop creates.
const (
	MetadataInstallation = oncestripe.MetadataInstallation
	MetadataPayment      = oncestripe.MetadataPayment
	MetadataGeneration   = oncestripe.MetadataGeneration
	MetadataOperation    = oncestripe.MetadataOperation
	MetadataOrder        = "order_id"   // public ID of the order
	MetadataPurpose      = "purpose"    // of an additional charge
	MetadataRefund       = "refund_id"  // public ID of the refund
	MetadataCapture      = "capture_id" // public ID of the capture, on its PaymentIntent
)

// Config configures a Gateway.
type Config struct {
	SecretKey string
	BaseURL   string        // default https://api.stripe.com
	Timeout   time.Duration // per request; default 10 seconds
	PageSize  int           // objects per list request; default and maximum 100
	// Installation distinguishes the applications that share a Stripe account. If set, it prefixes every idempotency
	// key, and lists omit the PaymentIntents that it did not create.
	Installation string
	// AuthenticationTimeout is as in oncestripe.Config.
	AuthenticationTimeout time.Duration
	// Locked makes every request fail as throttled, without being sent, until [Gateway.Unlock] is called.
	Locked bool
}

// Gateway calls the Stripe API. It is safe for concurrent use.
type Gateway struct {
	api          *client.API // only reads
	client       *oncestripe.Client
	requests     oncestripe.Requests
	unlocked     oncestripe.Requests // ignores locked
	locked       atomic.Bool
	pageSize     int64
	installation string
	throttle     *throttle
}

// NewGateway returns a Gateway with its own circuit breaker.
func NewGateway(c Config) *Gateway {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = 200
	backend := sdk.GetBackendWithConfig(sdk.APIBackend, &sdk.BackendConfig{
		URL:               sdk.String(cmp.Or(c.BaseURL, sdk.APIURL)),
		HTTPClient:        &http.Client{Transport: transport},
		MaxNetworkRetries: sdk.Int64(0), // operations schedule their own retries
		EnableTelemetry:   sdk.Bool(false),
		LeveledLogger:     &sdk.LeveledLogger{Level: sdk.LevelNull}, // it would log client secrets
	})
	g := &Gateway{
		api:          client.New(c.SecretKey, &sdk.Backends{API: backend, Uploads: backend, Connect: backend}),
		pageSize:     int64(min(cmp.Or(c.PageSize, 100), 100)),
		installation: c.Installation,
		throttle:     newThrottle(),
	}
	g.client = newClient(c, &oncestripe.Config{
		URL: c.BaseURL, Timeout: c.Timeout,
		AuthenticationTimeout: c.AuthenticationTimeout,
		ScanName:              "shop", // an installation refuses the keys of any other account
		Around:                g.sendUnlessLocked,
	})
	g.locked.Store(c.Locked)
	unlocked := newClient(c, &oncestripe.Config{URL: c.BaseURL, Timeout: c.Timeout, Around: g.send})
	g.requests, g.unlocked = g.client.Requests(), unlocked.Requests()
	return g
}

func newClient(c Config, config *oncestripe.Config) *oncestripe.Client {
	// Only a check of the API key has no installation.
	payments, err := oncestripe.New(c.SecretKey, cmp.Or(c.Installation, oncestripe.NoInstallation), config)
	if err != nil {
		panic(err) // an installation's ID is generated, and always valid
	}
	return payments
}

// Client returns the client for charges, captures, voids and refunds.
func (g *Gateway) Client() *oncestripe.Client { return g.client }

// IsForeign reports whether a PaymentIntent was created by another installation or application.
func (g *Gateway) IsForeign(pi *sdk.PaymentIntent) bool {
	return g.installation != "" && pi.Metadata[MetadataInstallation] != g.installation
}

var requestTimer = telemetry.NewTimer("stripe_request_duration", "Requests to Stripe. Status 0 means no response.")

func (g *Gateway) sendUnlessLocked(
	ctx context.Context, request func() (once.CallInfo, *oncestripe.Error),
) *oncestripe.Error {
	if g.Locked() {
		return oncestripe.Throttled(time.Second, "Stripe has not yet confirmed the account of the API key")
	}
	return g.send(ctx, request)
}

// send calls request, unless the circuit breaker is open.
func (g *Gateway) send(ctx context.Context, request func() (once.CallInfo, *oncestripe.Error)) *oncestripe.Error {
	return g.throttle.do(func() *oncestripe.Error {
		start := time.Now()
		call, failure := request()
		requestTimer.Since(ctx, start, "call", call.Name, "status", strconv.Itoa(call.Status))
		return failure
	})
}

// Range selects objects created at or after Since and before Until, in whole seconds. A zero time is unbounded.
type Range struct{ Since, Until time.Time }

func (r Range) params() *sdk.RangeQueryParams {
	return &sdk.RangeQueryParams{GreaterThanOrEqual: max(0, r.Since.Unix()), LesserThan: max(0, r.Until.Unix())}
}

// pager reads a list one page at a time, so that each request has its own timeout and passes the circuit breaker.
type pager[T any] struct {
	gateway *Gateway
	params  *sdk.ListParams
	list    func() *sdk.Iter // sends the request with params
	id      func(T) string
}

// page is one page of a list, newest first.
type page[T any] struct {
	Items []T
	Next  string // the next page's cursor, which does not expire; empty on the last page
}

// page returns the objects after cursor.
func (p pager[T]) page(ctx context.Context, cursor string) (result page[T], _ once.CallInfo, _ error) {
	p.params.Single, p.params.Limit, p.params.StartingAfter = true, &p.gateway.pageSize, nil
	if cursor != "" {
		p.params.StartingAfter = &cursor
	}
	var common sdk.Params
	call, err := p.gateway.requests.Send(ctx, "find", &common, func() (*sdk.APIResponse, error) {
		p.params.Context, p.params.StripeAccount = common.Context, common.StripeAccount
		iter := p.list()
		for iter.Next() {
			result.Items = append(result.Items, iter.Current().(T))
		}
		if len(result.Items) > 0 && iter.Meta().HasMore {
			result.Next = p.id(result.Items[len(result.Items)-1])
		}
		return &sdk.APIResponse{StatusCode: http.StatusOK}, iter.Err()
	})
	return result, call, err
}

// each calls fn for every object, newest first, and returns the last request that it sent.
func (p pager[T]) each(ctx context.Context, fn func(T) error) (last once.CallInfo, _ error) {
	for cursor := ""; ; {
		page, call, err := p.page(ctx, cursor)
		last = cmp.Or(call, last)
		if err != nil {
			return last, err
		}
		for _, item := range page.Items {
			if err := fn(item); err != nil {
				return last, err
			}
		}
		if cursor = page.Next; cursor == "" {
			return last, nil
		}
	}
}
