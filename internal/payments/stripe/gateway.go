// Package stripe is the shop's client for the Stripe API, and the only production code that imports stripe-go.
//
// A [Gateway] sends each request once, with a timeout and behind a circuit breaker. Every POST carries an
// idempotency key derived from a payment or operation. Requests fail with an [*Error], which contains no secrets, and
// [Classify] says whether the request may have taken effect. [VerifySignature] authenticates webhooks.
//
// Methods that return an [once.CallInfo] describe the request for the timeline. Its Name is empty if nothing was
// sent. All amounts are in minor units.
package stripe

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"strconv"
	"time"

	sdk "github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/client"

	"once"
	"shop/internal/platform/telemetry"
)

// APIVersion is the Stripe API version of all requests. Webhook endpoints should use it too.
const APIVersion = sdk.APIVersion

// Metadata keys on the objects that the shop creates. They identify an object after a lost response or a database
// restore. The gateway sets the first four itself.
const (
	MetadataInstallation = "installation" // Config.Installation
	MetadataPayment      = "payment_id"   // on a PaymentIntent: CreateParams.Payment
	MetadataGeneration   = "generation"   // on a PaymentIntent: CreateParams.Generation
	MetadataOperation    = "operation"    // on a refund: key of the operation that created it
	MetadataOrder        = "order_id"     // public ID of the order
	MetadataPurpose      = "purpose"      // of an additional charge
	MetadataRefund       = "refund_id"    // public ID of the refund
	MetadataCapture      = "capture_id"   // public ID of the capture, on its PaymentIntent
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
}

// Gateway calls the Stripe API. It is safe for concurrent use.
type Gateway struct {
	api          *client.API
	timeout      time.Duration
	pageSize     int64
	installation string
	throttle     *throttle
	pacer        *pacer
}

// NewGateway returns a Gateway with its own connections and circuit breaker.
func NewGateway(c Config) *Gateway {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost = 64
	backend := sdk.GetBackendWithConfig(sdk.APIBackend, &sdk.BackendConfig{
		URL:               sdk.String(cmp.Or(c.BaseURL, sdk.APIURL)),
		HTTPClient:        &http.Client{Transport: keyedTransport{transport}},
		MaxNetworkRetries: sdk.Int64(0), // operations schedule their own retries
		EnableTelemetry:   sdk.Bool(false),
		LeveledLogger:     &sdk.LeveledLogger{Level: sdk.LevelNull}, // it would log client secrets
	})
	return &Gateway{
		api:          client.New(c.SecretKey, &sdk.Backends{API: backend, Uploads: backend, Connect: backend}),
		timeout:      cmp.Or(c.Timeout, 10*time.Second),
		pageSize:     int64(min(cmp.Or(c.PageSize, 100), 100)),
		installation: c.Installation,
		throttle:     newThrottle(),
		pacer:        &pacer{turn: make(chan struct{}, 1)},
	}
}

// IsForeign reports whether a PaymentIntent was created by another installation or application.
func (g *Gateway) IsForeign(pi PaymentIntent) bool {
	return g.installation != "" && pi.Metadata[MetadataInstallation] != g.installation
}

// metadata returns the metadata for a new object: the installation and the members of each part.
func (g *Gateway) metadata(parts ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	if g.installation != "" {
		all[MetadataInstallation] = g.installation
	}
	return all
}

// keyed returns the common parameters of a POST.
func (g *Gateway) keyed(key string) sdk.Params {
	if g.installation == "" {
		return sdk.Params{IdempotencyKey: sdk.String(key)}
	}
	return sdk.Params{IdempotencyKey: sdk.String(g.installation + "." + key)}
}

var requestTimer = telemetry.NewTimer("stripe_request_duration", "Requests to Stripe. Status 0 means no response.")

// send sets params.Context and calls request, unless requests are throttled. After a 429, it first waits up to
// maxPacingWait, which does not count toward the request's timeout.
func (g *Gateway) send(
	ctx context.Context, name string, params *sdk.Params, request func() (*sdk.APIResponse, error),
) (once.CallInfo, error) {
	if !g.pacer.wait(ctx) {
		return once.CallInfo{}, throttled(time.Second, "requests are delayed because of Stripe's rate limit")
	}
	ctx, cancel := context.WithTimeout(ctx, g.timeout)
	defer cancel()
	params.Context = ctx

	call := once.CallInfo{Name: name, Key: sdk.StringValue(params.IdempotencyKey)}
	start := time.Now()
	failure := g.throttle.do(func() *Error {
		response, err := request()
		g.pacer.record(AsError(err))
		if err != nil {
			return AsError(err)
		}
		call.RequestID, call.Status, call.Replayed = response.RequestID, response.StatusCode, isReplay(response)
		return nil
	})
	call.DurationMS = time.Since(start).Milliseconds()

	switch {
	case failure == nil:
		requestTimer.Since(ctx, start, "call", name, "status", strconv.Itoa(call.Status))
		return call, nil
	case failure.NotSent:
		return once.CallInfo{}, failure
	}
	call.RequestID, call.Status, call.Replayed = failure.RequestID, failure.Status, failure.Replayed
	call.Error = failure.Error()
	requestTimer.Since(ctx, start, "call", name, "status", strconv.Itoa(call.Status))
	return call, failure
}

func isReplay(r *sdk.APIResponse) bool {
	return r != nil && r.Header.Get("Idempotent-Replayed") == "true"
}

var errNoKey = errors.New("refusing to send a POST to Stripe without an Idempotency-Key")

// keyedTransport refuses a POST without an idempotency key, which stripe-go sends if its parameters are nil.
//
// net/http resends a keyed request if a reused connection breaks. That is safe: the key and body are the same.
type keyedTransport struct{ base http.RoundTripper }

func (t keyedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPost && r.Header.Get("Idempotency-Key") == "" {
		return nil, errNoKey
	}
	// Timers stop while a machine is suspended, but Stripe's keys still expire, so check the wall clock too.
	if deadline, ok := r.Context().Deadline(); ok && time.Now().After(deadline.Round(0)) {
		return nil, context.DeadlineExceeded
	}
	return t.base.RoundTrip(r)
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

// page returns the objects after cursor, and the next page's cursor if there is one.
func (p pager[T]) page(ctx context.Context, cursor string) (items []T, next string, _ once.CallInfo, _ error) {
	p.params.Limit, p.params.Single = &p.gateway.pageSize, true
	if cursor != "" {
		p.params.StartingAfter = &cursor
	}
	var common sdk.Params
	call, err := p.gateway.send(ctx, "find", &common, func() (*sdk.APIResponse, error) {
		p.params.Context = common.Context
		iter := p.list()
		for iter.Next() {
			items = append(items, iter.Current().(T))
		}
		if len(items) > 0 && iter.Meta().HasMore {
			next = p.id(items[len(items)-1])
		}
		return &sdk.APIResponse{StatusCode: http.StatusOK}, iter.Err()
	})
	return items, next, call, err
}

// each calls fn for every object, newest first, and returns the last request that it sent.
func (p pager[T]) each(ctx context.Context, fn func(T) error) (last once.CallInfo, _ error) {
	for cursor := ""; ; {
		items, next, call, err := p.page(ctx, cursor)
		last = cmp.Or(call, last)
		if err != nil {
			return last, err
		}
		for _, item := range items {
			if err := fn(item); err != nil {
				return last, err
			}
		}
		if cursor = next; cursor == "" {
			return last, nil
		}
	}
}
