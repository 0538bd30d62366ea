package api_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/client"
	"shop/internal/web/api"
)

// lossy is a bad network: it does to each request what comes next in faults.
type lossy struct {
	mu     sync.Mutex
	faults []string
	keys   []string // that were sent
}

func (l *lossy) RoundTrip(r *http.Request) (*http.Response, error) {
	l.mu.Lock()
	fault := ""
	if len(l.faults) > 0 {
		fault, l.faults = l.faults[0], l.faults[1:]
	}
	l.keys = append(l.keys, r.Header.Get("Idempotency-Key"))
	l.mu.Unlock()
	if fault == "not sent" {
		return nil, errors.New("no route to host")
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	switch fault {
	case "answer lost":
		resp.Body.Close()
		return nil, errors.New("connection reset by peer")
	case "half an answer":
		resp.Body = io.NopCloser(io.LimitReader(resp.Body, 40))
	case "gateway", "too slow", "no route":
		resp.Body.Close()
		resp.StatusCode, resp.Header = http.StatusBadGateway, http.Header{"Content-Type": {"text/html"}}
		if fault == "too slow" {
			resp.StatusCode = http.StatusRequestTimeout
		} else if fault == "no route" { // while the shop behind a proxy is replaced
			resp.StatusCode = http.StatusNotFound
		}
		resp.Body = io.NopCloser(strings.NewReader("<h1>Bad gateway</h1>"))
	case "under maintenance":
		resp.Body.Close()
		resp.StatusCode, resp.Header, resp.Body = http.StatusFound, http.Header{"Location": {"/maintenance"}}, http.NoBody
	case "firewall":
		resp.Body.Close()
		resp.StatusCode, resp.Body = http.StatusForbidden, io.NopCloser(strings.NewReader(`{"type":"about:blank","title":"Forbidden"}`))
	}
	return resp, nil
}

func (w *world) client(l *lossy, options ...client.Option) *client.Client {
	w.t.Helper()
	c, err := client.New(w.url+api.Base, "shop_house", append([]client.Option{client.WithHTTPClient(&http.Client{Transport: l}),
		client.WithPauses(time.Millisecond, 20*time.Millisecond)}, options...)...)
	require.NoError(w.t, err)
	return c
}

var asked = client.OrderRequest{Email: "ada@example.com", Name: "Ada", PaymentMethod: "pm_card_visa", Lines: []client.Line{{SKU: "enamel-mug", Quantity: 2}}}

// Whatever the network does, the client's order is placed once, under one key.
func TestTheClientOrdersOnceOverABadNetwork(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	l := &lossy{faults: []string{"not sent", "answer lost", "gateway", "too slow", "no route", "half an answer", "under maintenance", "firewall"}}
	order, meta, err := w.client(l, client.WithTries(9)).PlaceOrder(ctx, asked)
	require.NoError(t, err)
	require.Equal(t, 9, meta.Tries)
	require.True(t, meta.Replayed)
	require.Len(t, l.keys, 9)
	for _, key := range l.keys {
		require.Equal(t, meta.Key, key)
	}
	require.Equal(t, 1, w.count(`SELECT count(*) FROM orders`))

	// A call of its own is something new; one with the same name is not.
	again, meta, err := w.client(&lossy{}).PlaceOrder(ctx, asked, client.WithKey(meta.Key))
	require.NoError(t, err)
	require.Equal(t, order.ID, again.ID)
	require.Equal(t, 1, meta.Tries)
	other, _, err := w.client(&lossy{}).PlaceOrder(ctx, asked)
	require.NoError(t, err)
	require.NotEqual(t, order.ID, other.ID)
}

// A proxy sends everybody from http to https. To follow it, net/http would read the
// list of orders and take it for the one that was placed.
func TestTheClientDoesNotTakeARedirectForAnOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	elsewhere := httptest.NewServer(http.RedirectHandler(w.url+api.Base+"/orders", http.StatusMovedPermanently))
	t.Cleanup(elsewhere.Close)
	c, err := client.New(elsewhere.URL+api.Base, "shop_house")
	require.NoError(t, err)
	_, meta, err := c.PlaceOrder(context.Background(), asked)
	require.ErrorContains(t, err, "the API is at "+w.url)
	require.Equal(t, 1, meta.Tries)
}

func TestTheClientTellsErrorsApart(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	c := w.client(&lossy{})
	_, meta, err := c.PlaceOrder(ctx, asked, client.WithKey("k"))
	require.NoError(t, err)
	changed := asked
	changed.Lines = []client.Line{{SKU: "enamel-mug", Quantity: 3}}
	_, meta, err = c.PlaceOrder(ctx, changed, client.WithKey("k"))
	require.ErrorIs(t, err, client.ErrKeyReused)
	require.Equal(t, 1, meta.Tries, "it is not sent again in vain")
	problem, ok := errors.AsType[*client.Error](err)
	require.True(t, ok)
	require.Equal(t, []client.Difference{{Field: "lines[0].quantity", Original: 2.0, Current: 3.0}}, problem.Differs)
	require.NotEmpty(t, problem.RequestID)
	changed.Email = "nobody"
	_, _, err = c.PlaceOrder(ctx, changed)
	require.ErrorIs(t, err, client.ErrInvalid)
	require.ErrorContains(t, err, "email")
	_, err = c.Order(ctx, "ord_nobody")
	require.ErrorIs(t, err, client.ErrNotFound)
	stranger, err := client.New(w.url+api.Base, "shop_nobody")
	require.NoError(t, err)
	_, err = stranger.Products(ctx)
	require.ErrorIs(t, err, client.ErrUnauthorized)
	_, err = client.New("shop.example", "k")
	require.ErrorContains(t, err, "https://shop.example/api/v1")

	// A context that ends, ends it; and so does the number of tries.
	lost := func() *lossy { return &lossy{faults: strings.Split(strings.Repeat("not sent,", 1000), ",")} }
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	_, _, err = w.client(lost(), client.WithTries(0)).PlaceOrder(short, asked)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	l := lost()
	_, _, err = w.client(l, client.WithTries(3)).PlaceOrder(ctx, asked)
	require.ErrorContains(t, err, "no route to host")
	require.Len(t, l.keys, 3)
}

func TestTheClientMovesMoney(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	ctx := context.Background()
	c := w.client(&lossy{faults: []string{"answer lost"}})
	products, err := c.Products(ctx)
	require.NoError(t, err)
	require.NotEmpty(t, products)
	held := asked
	held.CaptureMethod = "manual"
	order, _, err := c.PlaceOrder(ctx, held, client.Wait(30*time.Second))
	require.NoError(t, err)
	require.Equal(t, "authorized", order.State)
	charges, err := c.Charges(ctx, order.ID)
	require.NoError(t, err)
	captured, _, err := c.Capture(ctx, charges[0].ID, client.MoveRequest{Amount: 3000}, client.Wait(30*time.Second))
	require.NoError(t, err)
	require.Equal(t, "succeeded", captured.State)
	_, _, err = c.Void(ctx, charges[0].ID, "too late")
	require.Error(t, err)
	tip, _, err := c.Charge(ctx, order.ID, client.ChargeRequest{Purpose: "tip", Amount: 100, PaymentMethod: "pm_card_visa"}, client.Wait(30*time.Second))
	require.NoError(t, err)
	require.Equal(t, "succeeded", tip.State, tip.Problem)
	_, _, err = c.Refund(ctx, tip.ID, client.MoveRequest{})
	require.ErrorContains(t, err, "say how much")
	back, _, err := c.Refund(ctx, tip.ID, client.MoveRequest{All: true}, client.Wait(30*time.Second))
	require.NoError(t, err)
	require.Equal(t, int64(100), back.Amount)
	now, err := c.Order(ctx, order.ID, client.Wait(time.Second))
	require.NoError(t, err)
	require.Equal(t, int64(3000), now.Taken)
	for range 3 {
		_, _, err := c.PlaceOrder(ctx, asked)
		require.NoError(t, err)
	}
	n := 0
	for _, err := range c.Orders(ctx) {
		require.NoError(t, err)
		n++
	}
	require.Equal(t, 4, n)
	require.Eventually(t, func() bool {
		events, err := c.Events(ctx, "", 100)
		require.NoError(t, err)
		types := map[string]int{}
		for _, e := range events {
			types[e.Type]++
		}
		return types["order.authorized"] == 1 && types["capture.succeeded"] == 1 && types["charge.succeeded"] == 1 && types["refund.succeeded"] == 1
	}, 60*time.Second, 50*time.Millisecond)
}
