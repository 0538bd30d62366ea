package oncestripe

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"time"

	"github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/client"
)

// newAPI returns a stripe-go client that sends each request once. Operations schedule their own retries.
func newAPI(secretKey string, c Config) *client.API {
	base := cmp.Or(c.HTTPClient, defaultHTTPClient)
	guarded := *base
	guarded.Transport = wallClockTransport{base}
	backend := stripe.GetBackendWithConfig(stripe.APIBackend, &stripe.BackendConfig{
		URL:               stripe.String(cmp.Or(c.URL, stripe.APIURL)),
		HTTPClient:        &guarded,
		MaxNetworkRetries: stripe.Int64(0),
		EnableTelemetry:   stripe.Bool(false),
		LeveledLogger:     &stripe.LeveledLogger{Level: stripe.LevelNull}, // it would log client secrets
	})
	return client.New(secretKey, &stripe.Backends{API: backend, Uploads: backend, Connect: backend})
}

// defaultHTTPClient is used if Config.HTTPClient is nil. It makes one exception to the rule against retries: if a
// reused connection breaks, net/http resends a request that has an idempotency key. That is safe, because the key and
// the body are the same.
var defaultHTTPClient = &http.Client{Transport: &http.Transport{
	Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: 30 * time.Second}).DialContext,
	ForceAttemptHTTP2: true, TLSHandshakeTimeout: 10 * time.Second,
	MaxIdleConnsPerHost: 200, IdleConnTimeout: 90 * time.Second,
}}

// wallClockTransport refuses a request whose deadline has passed on the wall clock. Timers stop while a machine is
// suspended, but Stripe's idempotency keys still expire. A machine that resumed after a day could otherwise send a
// request under an expired key.
type wallClockTransport struct {
	base *http.Client // base.Transport is read for each request, because oncetest replaces it
}

func (t wallClockTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if deadline, ok := r.Context().Deadline(); ok && time.Now().After(deadline.Round(0)) {
		return nil, context.DeadlineExceeded
	}
	if t.base.Transport == nil {
		return http.DefaultTransport.RoundTrip(r)
	}
	return t.base.Transport.RoundTrip(r)
}
