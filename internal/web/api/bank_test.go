package api_test

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/client"
	"shop/internal/web/api"
)

const bankCard = "pm_card_threeDSecure2Required"

// action returns the address that the shopper has to open; empty when there is none.
func (r reply) action(t testing.TB) string {
	t.Helper()
	action, there := r.json(t)["action"].(map[string]any)
	if !there {
		return ""
	}
	require.Equal(t, "redirect", action["type"])
	return action["url"].(string)
}

// confirm plays the shopper: opens an address, is led to the bank, approves and
// is led back to the order's page.
func (w *world) confirm(address string) {
	w.t.Helper()
	bank, err := http.Get(address)
	require.NoError(w.t, err)
	require.NoError(w.t, bank.Body.Close())
	require.Equal(w.t, http.StatusOK, bank.StatusCode)
	require.True(w.t, strings.HasPrefix(bank.Request.URL.String(), w.stripe), "%s leads to %s", address, bank.Request.URL)
	back, err := http.PostForm(bank.Request.URL.String(), url.Values{"result": {"approve"}})
	require.NoError(w.t, err)
	require.NoError(w.t, back.Body.Close())
	require.True(w.t, strings.HasPrefix(back.Request.URL.String(), w.url+"/orders/"), back.Request.URL)
}

// next waits for the answer after the one that the caller has.
func (w *world) next(path string, have reply) reply {
	w.t.Helper()
	r, err := w.ask(context.Background(), "shop_house", http.MethodGet, path+"?wait=30s", "", http.Header{"If-None-Match": {have.header.Get("ETag")}})
	require.NoError(w.t, err)
	return r
}

// A card that asks the bank: the program is told at once what its shopper has
// to do, at the order, the charge and the tip, and can wait until it is done.
func TestAnAuthenticationIsToldAndFollowed(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	placed := w.post("/orders?wait=30s", "k", strings.Replace(good, "pm_card_visa", bankCard, 1))
	id := placed.text(t, "id")
	require.Equal(t, "placed", placed.text(t, "state"), placed.raw)
	require.Equal(t, w.url+"/orders/"+id+"/authenticate", placed.action(t))
	require.Equal(t, placed.raw, w.post("/orders", "k", strings.Replace(good, "pm_card_visa", bankCard, 1)).raw)
	seen := w.get("/orders/" + id + "?wait=30s")
	require.Equal(t, placed.action(t), seen.action(t))
	var charge map[string]any
	for deadline := time.Now().Add(30 * time.Second); charge["action"] == nil && time.Now().Before(deadline); {
		// It is not told while a worker looks at the charge, which an event makes one do.
		charge = w.get("/orders/" + id + "/charges").json(t)["data"].([]any)[0].(map[string]any)
	}
	require.NotNil(t, charge["action"])
	require.Equal(t, placed.action(t), charge["action"].(map[string]any)["url"])
	self := strings.TrimPrefix(charge["self"].(string), api.Base)
	require.Equal(t, placed.action(t), w.get(self+"?wait=30s").action(t))
	require.Equal(t, "requires_action", w.get(strings.TrimPrefix(charge["operation"].(string), api.Base)+"?wait=30s").text(t, "wait_reason"))
	require.Zero(t, w.waitTimeouts.Load(), "no long poll timed out")

	// Who knows of the action waits for what comes after it, and not in a circle.
	answers := make(chan reply, 1)
	go func() {
		r, err := w.ask(context.Background(), "shop_house", http.MethodGet, "/orders/"+id+"?wait=30s", "", http.Header{"If-None-Match": {seen.header.Get("ETag")}})
		assert.NoError(t, err)
		answers <- r
	}()
	w.confirm(seen.action(t))
	paid := <-answers
	require.Equal(t, http.StatusOK, paid.status, "it was held until something else came")
	for paid.text(t, "state") == "placed" { // the charge is looked at
		paid = w.next("/orders/"+id, paid)
	}
	require.Equal(t, "paid", paid.text(t, "state"), paid.raw)
	require.Empty(t, paid.action(t))

	body := `{"purpose":"tip","amount":100,"payment_method":"` + bankCard + `"}`
	tip := w.post("/orders/"+id+"/charges?wait=30s", "t", body)
	require.Equal(t, "requested", tip.text(t, "state"), tip.raw)
	require.Equal(t, w.url+"/orders/"+id+"/authenticate", tip.action(t))
	require.Equal(t, tip.action(t), w.get("/orders/"+id).action(t), "a paid order whose tip waits")
	listed := w.get("/orders?limit=1").json(t)["data"].([]any)[0].(map[string]any)
	require.Equal(t, tip.action(t), listed["action"].(map[string]any)["url"])
	self = strings.TrimPrefix(tip.text(t, "self"), api.Base)
	seen = w.get(self)
	w.confirm(tip.action(t))
	done := w.next(self, seen)
	for done.text(t, "state") == "requested" {
		done = w.next(self, done)
	}
	require.Equal(t, "succeeded", done.text(t, "state"), done.raw)
	require.Empty(t, done.action(t))
	require.Empty(t, w.get("/orders/"+id).action(t))
	require.Zero(t, w.waitTimeouts.Load(), "no long poll timed out")
}

// The Go client follows what it has started: up to the shopper's part, past it,
// and to the end of a refund, over a network that loses an answer.
func TestTheClientFollowsWhatItStarted(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	c := w.client(&lossy{faults: []string{"", "answer lost", "half an answer"}})
	bank := asked
	bank.PaymentMethod = bankCard
	order, _, err := c.PlaceOrder(ctx, bank)
	require.NoError(t, err)
	require.False(t, order.Over())
	order, err = client.Follow(ctx, c, order)
	require.NoError(t, err)
	require.NotNil(t, order.Action)
	require.Equal(t, []client.OrderLine{{SKU: "enamel-mug", Name: "Enamel mug", UnitPrice: 1800, Quantity: 2}}, order.Lines)
	followed := make(chan client.Order, 1)
	go func() {
		done, err := client.Follow(ctx, c, order)
		assert.NoError(t, err)
		followed <- done
	}()
	w.confirm(order.Action.URL)
	order = <-followed
	require.Equal(t, "paid", order.State)
	require.Nil(t, order.Action, "what is over has nothing left of before")

	charges, err := c.Charges(ctx, order.ID)
	require.NoError(t, err)
	charge, err := c.FindCharge(ctx, charges[0].ID)
	require.NoError(t, err)
	require.Equal(t, charges[0], charge)
	charge, err = client.Follow(ctx, c, charge)
	require.NoError(t, err)
	require.Equal(t, "succeeded", charge.State)
	refund, _, err := c.Refund(ctx, charge.ID, client.MoveRequest{Amount: 500})
	require.NoError(t, err)
	refund, err = client.Follow(ctx, c, refund)
	require.NoError(t, err)
	require.Equal(t, "succeeded", refund.State)
	again, err := c.FindRefund(ctx, refund.ID)
	require.NoError(t, err)
	require.Equal(t, refund, again)
	operation, err := c.FindOperation(ctx, refund.Operation)
	require.NoError(t, err)
	operation, err = client.Follow(ctx, c, operation)
	require.NoError(t, err)
	require.Equal(t, "succeeded", operation.Outcome)
	require.NotEmpty(t, operation.Timeline)
	_, err = client.Follow(ctx, c, client.Order{State: "placed"})
	require.ErrorContains(t, err, "no address to follow")

	held := asked
	held.CaptureMethod = "manual"
	hold, _, err := c.PlaceOrder(ctx, held, client.Wait(30*time.Second))
	require.NoError(t, err)
	charges, err = c.Charges(ctx, hold.ID)
	require.NoError(t, err)
	capture, _, err := c.Capture(ctx, charges[0].ID, client.MoveRequest{All: true})
	require.NoError(t, err)
	capture, err = client.Follow(ctx, c, capture)
	require.NoError(t, err)
	require.Equal(t, "succeeded", capture.State)
	same, err := c.FindCapture(ctx, capture.ID)
	require.NoError(t, err)
	require.Equal(t, capture, same)
}
