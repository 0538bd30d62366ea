package api_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/client"
	"shop/internal/web/api"
)

// faultyTransport injects one fault per request, in order. An empty string means no fault.
type faultyTransport struct {
	mu     sync.Mutex
	faults []string
	keys   []string // the Idempotency-Key of each request
}

func (f *faultyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	f.mu.Lock()
	fault := ""
	if len(f.faults) > 0 {
		fault, f.faults = f.faults[0], f.faults[1:]
	}
	f.keys = append(f.keys, r.Header.Get("Idempotency-Key"))
	f.mu.Unlock()
	if fault == "not sent" {
		return nil, errors.New("no route to host")
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	switch fault {
	case "response lost":
		resp.Body.Close()
		return nil, errors.New("connection reset by peer")
	case "truncated":
		resp.Body = io.NopCloser(io.LimitReader(resp.Body, 40))
	case "302", "404", "408", "502": // from a proxy
		resp.Body.Close()
		resp.StatusCode, _ = strconv.Atoi(fault)
		resp.Header = http.Header{"Location": {"/maintenance"}}
		resp.Body = io.NopCloser(strings.NewReader("<h1>Proxy error</h1>"))
	case "firewall":
		resp.Body.Close()
		resp.StatusCode = http.StatusForbidden
		resp.Body = io.NopCloser(strings.NewReader(`{"type":"about:blank","title":"Forbidden"}`))
	}
	return resp, nil
}

func (e *env) client(transport *faultyTransport, options ...client.Option) *client.Client {
	e.t.Helper()
	options = append(options,
		client.WithHTTPClient(&http.Client{Transport: transport}),
		client.WithBackoff(time.Millisecond, 20*time.Millisecond))
	c, err := client.New(e.url+api.Base, defaultKey, options...)
	require.NoError(e.t, err)
	return c
}

var orderRequest = client.OrderRequest{
	Email: "ada@example.com", Name: "Ada", PaymentMethod: "pm_card_visa",
	Lines: []client.Line{{SKU: "enamel-mug", Quantity: 2}},
}

func TestClient_RetriesWithSameKey(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	ctx := t.Context()
	transport := &faultyTransport{
		faults: []string{"not sent", "response lost", "502", "408", "404", "truncated", "302", "firewall"},
	}
	order, meta, err := e.client(transport, client.WithMaxAttempts(9)).PlaceOrder(ctx, orderRequest)
	require.NoError(t, err)
	require.Equal(t, 9, meta.Attempts)
	require.True(t, meta.Replayed)
	require.Len(t, transport.keys, 9)
	for _, key := range transport.keys {
		require.Equal(t, meta.Key, key)
	}
	require.Equal(t, 1, e.count(`SELECT count(*) FROM orders`))

	// A new call creates a new order unless it reuses the key.
	retry, meta, err := e.client(&faultyTransport{}).PlaceOrder(ctx, orderRequest, client.WithKey(meta.Key))
	require.NoError(t, err)
	require.Equal(t, order.ID, retry.ID)
	require.Equal(t, 1, meta.Attempts)
	other, _, err := e.client(&faultyTransport{}).PlaceOrder(ctx, orderRequest)
	require.NoError(t, err)
	require.NotEqual(t, order.ID, other.ID)
}

func TestClient_RejectsRedirectToGet(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	proxy := httptest.NewServer(http.RedirectHandler(e.url+api.Base+"/orders", http.StatusMovedPermanently))
	t.Cleanup(proxy.Close)
	c, err := client.New(proxy.URL+api.Base, defaultKey)
	require.NoError(t, err)
	_, meta, err := c.PlaceOrder(t.Context(), orderRequest)
	require.ErrorContains(t, err, "redirected to "+e.url)
	require.Equal(t, 1, meta.Attempts)
}

func TestClient_ReturnsTypedErrors(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	ctx := t.Context()
	c := e.client(&faultyTransport{})
	_, _, err := c.PlaceOrder(ctx, orderRequest, client.WithKey("k"))
	require.NoError(t, err)
	changed := orderRequest
	changed.Lines = []client.Line{{SKU: "enamel-mug", Quantity: 3}}
	_, meta, err := c.PlaceOrder(ctx, changed, client.WithKey("k"))
	require.ErrorIs(t, err, client.ErrKeyReused)
	require.Equal(t, 1, meta.Attempts)
	apiErr, ok := errors.AsType[*client.Error](err)
	require.True(t, ok)
	require.Equal(t, []client.Difference{{Field: "lines[0].quantity", Original: 2.0, Current: 3.0}}, apiErr.Differences)
	require.NotEmpty(t, apiErr.RequestID)

	changed.Email = "invalid"
	_, _, err = c.PlaceOrder(ctx, changed)
	require.ErrorIs(t, err, client.ErrInvalid)
	require.ErrorContains(t, err, "email")
	_, err = c.Order(ctx, "ord_unknown")
	require.ErrorIs(t, err, client.ErrNotFound)
	unauthorized, err := client.New(e.url+api.Base, "shop_unknown")
	require.NoError(t, err)
	_, err = unauthorized.Products(ctx)
	require.ErrorIs(t, err, client.ErrUnauthorized)
	_, err = client.New("shop.example", "k")
	require.ErrorContains(t, err, "https://shop.example/api/v1")

	// Retries stop at the context deadline or the attempt limit.
	offline := func() *faultyTransport {
		return &faultyTransport{faults: slices.Repeat([]string{"not sent"}, 1000)}
	}
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	_, _, err = e.client(offline(), client.WithMaxAttempts(0)).PlaceOrder(short, orderRequest)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	transport := offline()
	_, _, err = e.client(transport, client.WithMaxAttempts(3)).PlaceOrder(ctx, orderRequest)
	require.ErrorContains(t, err, "no route to host")
	require.Len(t, transport.keys, 3)
}

func TestClient_CapturesChargesAndRefunds(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	ctx := t.Context()
	c := e.client(&faultyTransport{faults: []string{"response lost"}})
	products, err := c.Products(ctx)
	require.NoError(t, err)
	require.NotEmpty(t, products)

	wait := client.Wait(30 * time.Second)
	manual := orderRequest
	manual.CaptureMethod = "manual"
	order, _, err := c.PlaceOrder(ctx, manual, wait)
	require.NoError(t, err)
	require.Equal(t, "authorized", order.State)
	charges, err := c.Charges(ctx, order.ID)
	require.NoError(t, err)
	capture, _, err := c.Capture(ctx, charges[0].ID, client.AdjustmentRequest{Amount: 3000}, wait)
	require.NoError(t, err)
	require.Equal(t, "succeeded", capture.State)
	found, err := c.FindCapture(ctx, capture.ID)
	require.NoError(t, err)
	require.Equal(t, capture, found)
	_, _, err = c.Void(ctx, charges[0].ID, "too late")
	require.Error(t, err)

	tip, _, err := c.Charge(ctx, order.ID,
		client.ChargeRequest{Purpose: "tip", Amount: 100, PaymentMethod: "pm_card_visa"}, wait)
	require.NoError(t, err)
	require.Equal(t, "succeeded", tip.State, tip.FailureMessage)
	_, _, err = c.Refund(ctx, tip.ID, client.AdjustmentRequest{})
	require.ErrorContains(t, err, "Amount or All")
	refund, _, err := c.Refund(ctx, tip.ID, client.AdjustmentRequest{All: true}, wait)
	require.NoError(t, err)
	require.Equal(t, int64(100), refund.Amount)
	current, err := c.Order(ctx, order.ID, client.Wait(time.Second))
	require.NoError(t, err)
	require.Equal(t, int64(3000), current.AmountCaptured)

	for range 3 {
		_, _, err := c.PlaceOrder(ctx, orderRequest)
		require.NoError(t, err)
	}
	n := 0
	for _, err := range c.Orders(ctx) {
		require.NoError(t, err)
		n++
	}
	require.Equal(t, 4, n)
	e.waitFor(func() bool {
		events, err := c.Events(ctx, "", 100)
		require.NoError(t, err)
		types := map[string]int{}
		for _, event := range events {
			types[event.Type]++
		}
		return types["order.authorized"] == 1 && types["capture.succeeded"] == 1 &&
			types["charge.succeeded"] == 1 && types["refund.succeeded"] == 1
	})
}

func TestClient_PollsThrough3DSecure(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := e.client(&faultyTransport{faults: []string{"", "response lost", "truncated"}})
	request := orderRequest
	request.PaymentMethod = threeDSCard
	order, _, err := c.PlaceOrder(ctx, request)
	require.NoError(t, err)
	require.False(t, order.Done())
	order, err = client.Poll(ctx, c, order)
	require.NoError(t, err)
	require.NotNil(t, order.Action)
	require.Equal(t, []client.OrderLine{{SKU: "enamel-mug", Name: "Enamel mug", UnitPrice: 1800, Quantity: 2}},
		order.Lines)

	polled := make(chan client.Order, 1)
	go func() {
		done, err := client.Poll(ctx, c, order)
		assert.NoError(t, err)
		polled <- done
	}()
	e.authenticate(order.Action.URL)
	order = <-polled
	require.Equal(t, "paid", order.State)
	require.Nil(t, order.Action)

	charges, err := c.Charges(ctx, order.ID)
	require.NoError(t, err)
	charge, err := c.FindCharge(ctx, charges[0].ID)
	require.NoError(t, err)
	require.Equal(t, charges[0], charge)
	charge, err = client.Poll(ctx, c, charge)
	require.NoError(t, err)
	require.Equal(t, "succeeded", charge.State)

	refund, _, err := c.Refund(ctx, charge.ID, client.AdjustmentRequest{Amount: 500})
	require.NoError(t, err)
	refund, err = client.Poll(ctx, c, refund)
	require.NoError(t, err)
	require.Equal(t, "succeeded", refund.State)
	found, err := c.FindRefund(ctx, refund.ID)
	require.NoError(t, err)
	require.Equal(t, refund, found)
	operation, err := c.FindOperation(ctx, refund.Operation)
	require.NoError(t, err)
	operation, err = client.Poll(ctx, c, operation)
	require.NoError(t, err)
	require.Equal(t, "succeeded", operation.Outcome)
	require.NotEmpty(t, operation.Timeline)
	_, err = client.Poll(ctx, c, client.Order{State: "placed"})
	require.ErrorContains(t, err, "invalid Self")
}
