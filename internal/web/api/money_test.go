package api_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/client"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/operations"
	"shop/internal/web/api"
)

// paid places an order, waits until it is paid and returns its id and its charge.
func (w *world) paid(key string) (order, charge string) {
	w.t.Helper()
	r := w.post("/orders?wait=30s", key, good)
	require.Equal(w.t, "paid", r.text(w.t, "state"), r.raw)
	list := w.get("/orders/" + r.text(w.t, "id") + "/charges").json(w.t)["data"].([]any)
	require.Len(w.t, list, 1)
	return r.text(w.t, "id"), list[0].(map[string]any)["id"].(string)
}

func TestRefundsByTheAPIHappenOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	order, charge := w.paid("k")
	replies := make([]reply, 10)
	var wg sync.WaitGroup
	for i := range replies {
		wg.Go(func() {
			var err error
			if replies[i], err = w.ask(context.Background(), "shop_house", http.MethodPost, "/charges/"+charge+"/refunds",
				`{"amount":1000,"reason":"one mug broke"}`, http.Header{"Idempotency-Key": {"r"}}); err != nil {
				t.Errorf("refund %d: %v", i, err)
			}
		})
	}
	wg.Wait()
	for _, r := range replies {
		require.Equal(t, http.StatusAccepted, r.status, r.raw)
		require.Equal(t, replies[0].raw, r.raw)
	}
	self := strings.TrimPrefix(replies[0].header.Get("Location"), api.Base)
	done := w.get(self + "?wait=30s")
	require.Equal(t, "succeeded", done.text(t, "state"), done.raw)
	require.Equal(t, "one mug broke", done.text(t, "reason"))
	require.Equal(t, 1000.0, w.get("/charges/" + charge).json(t)["refunded"])
	require.Equal(t, "succeeded", w.get(strings.TrimPrefix(done.text(t, "operation"), api.Base)).text(t, "outcome"))

	// More than is left is a definite no, and stays one for its key.
	refused := w.post("/charges/"+charge+"/refunds", "r2", `{"amount":2601}`)
	require.Equal(t, http.StatusUnprocessableEntity, refused.status, refused.raw)
	require.Equal(t, refused.raw, w.post("/charges/"+charge+"/refunds", "r2", `{"amount":2601}`).raw)
	rest := w.post("/charges/"+charge+"/refunds?wait=30s", "r3", "")
	require.Equal(t, 2600.0, rest.json(t)["amount"], "no amount is all that is left")
	require.Equal(t, "succeeded", rest.text(t, "state"), rest.raw)
	require.Equal(t, http.StatusUnprocessableEntity, w.post("/charges/"+charge+"/refunds", "r4", `{"amount":-1}`).status)
	require.Equal(t, 2, w.count(`SELECT count(*) FROM refunds`))
	_ = order
}

func TestAHoldIsCapturedInPartOrGivenUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	manual := strings.Replace(good, `"pm_card_visa"`, `"pm_card_visa","capture_method":"manual"`, 1)
	hold := func(key string) (order, charge string) {
		r := w.post("/orders?wait=30s", key, manual)
		require.Equal(t, "authorized", r.text(t, "state"), r.raw)
		c := w.get("/orders/" + r.text(t, "id") + "/charges").json(t)["data"].([]any)[0].(map[string]any)
		require.Equal(t, "authorized", c["state"])
		return r.text(t, "id"), c["id"].(string)
	}
	order, charge := hold("a")
	captured := w.post("/charges/"+charge+"/captures?wait=30s", "c", `{"amount":1500}`)
	require.Equal(t, http.StatusAccepted, captured.status, captured.raw)
	require.Equal(t, "succeeded", captured.text(t, "state"))
	require.Equal(t, captured.raw, w.post("/charges/"+charge+"/captures", "c", `{"amount":1500}`).raw)
	now := w.get("/orders/" + order)
	require.Equal(t, "paid", now.text(t, "state"))
	require.Equal(t, 1500.0, now.json(t)["taken"])

	// What was not taken can be charged further, for all that is left or for a tip.
	tip := w.post("/orders/"+order+"/charges?wait=30s", "t", `{"purpose":"tip","amount":200,"payment_method":"pm_card_visa"}`)
	require.Equal(t, "succeeded", tip.text(t, "state"), tip.raw)
	partial := w.post("/orders/"+order+"/charges?wait=30s", "p", `{"purpose":"partial","amount":100,"payment_method":"pm_card_visa"}`)
	require.Equal(t, "succeeded", partial.text(t, "state"), partial.raw)
	require.Equal(t, 100.0, partial.json(t)["taken"], partial.raw)
	balance := w.post("/orders/"+order+"/charges?wait=30s", "b", `{"purpose":"balance","payment_method":"pm_card_visa"}`)
	require.Equal(t, 2000.0, balance.json(t)["taken"], balance.raw)
	require.Equal(t, balance.raw, w.post("/orders/"+order+"/charges", "b", `{"purpose":"balance","payment_method":"pm_card_visa"}`).raw)
	more := w.post("/orders/"+order+"/charges", "b2", `{"purpose":"partial","amount":1,"payment_method":"pm_card_visa"}`)
	require.Equal(t, http.StatusUnprocessableEntity, more.status)
	require.Len(t, w.get("/orders/" + order + "/charges").json(t)["data"], 4)

	order, charge = hold("v")
	require.Equal(t, "succeeded", w.post("/charges/"+charge+"/voids?wait=30s", "v1", "").text(t, "state"))
	require.Equal(t, "canceled", w.get("/orders/"+order+"?wait=30s").text(t, "state"))
	late := w.post("/charges/"+charge+"/captures", "v2", "")
	require.Contains(t, []int{http.StatusConflict, http.StatusUnprocessableEntity}, late.status, late.raw)
	require.Equal(t, http.StatusUnprocessableEntity, w.post("/orders", "x", strings.Replace(manual, "manual", "later", 1)).status)
}

// The charge that is on its way can be followed before it has become a payment.
func TestAChargeCanBeFollowedFromTheBeginning(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	id := w.post("/orders", "k", good).text(t, "id")
	require.Empty(t, w.get("/orders/" + id + "/charges").json(t)["data"])
	_, err := w.relay.RunOnce(context.Background())
	require.NoError(t, err)
	c := w.get("/orders/" + id + "/charges").json(t)["data"].([]any)[0].(map[string]any)
	r := w.get("/charges/" + c["id"].(string))
	require.Equal(t, "requested", r.text(t, "state"), r.raw)
	require.Equal(t, "order", r.text(t, "purpose"))
	require.Equal(t, http.StatusNotFound, w.get("/charges/pay_nobody").status)
	require.Equal(t, http.StatusNotFound, w.get("/refunds/rfd_nobody").status)
	require.Equal(t, http.StatusNotFound, w.get("/captures/cap_nobody").status)
	refused := w.post("/orders/"+id+"/charges", "t", `{"purpose":"tip","amount":100,"payment_method":"pm_card_visa"}`)
	require.Equal(t, http.StatusConflict, refused.status, refused.raw)
	require.Equal(t, "payment-pending", refused.problem(t))
}

// declined places an order whose card is refused.
func (w *world) declined(key string) (order string) {
	w.t.Helper()
	r := w.post("/orders?wait=30s", key, strings.Replace(good, "pm_card_visa", "pm_card_visa_chargeDeclined", 1))
	require.Equal(w.t, "payment_failed", r.text(w.t, "state"), r.raw)
	return r.text(w.t, "id")
}

const (
	anotherCard = `{"purpose":"balance","payment_method":"pm_card_mastercard"}`
	noCard      = `{"purpose":"balance","payment_method":"pm_card_visa_chargeDeclined"}`
)

func TestAnotherCardAfterADecline(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	order := w.declined("o")
	charges := "/orders/" + order + "/charges"
	for name, body := range map[string]string{"another amount": `{"purpose":"balance","amount":1,"payment_method":"pm_card_visa"}`,
		"no card": `{"purpose":"balance","payment_method":"4242"}`} {
		require.Equal(t, http.StatusUnprocessableEntity, w.post(charges, "x", body).status, name)
	}
	require.Equal(t, "conflict", w.post(charges, "x1", `{"purpose":"tip","amount":100,"payment_method":"pm_card_visa"}`).problem(t), "a tip comes after the order")
	require.Equal(t, http.StatusNotFound, w.call("shop_other", http.MethodPost, charges, "k", anotherCard).status, "it is another merchant's order")

	second := w.post(charges+"?wait=30s", "a2", noCard)
	require.Equal(t, "declined", second.text(t, "state"), second.raw)
	third := w.post(charges+"?wait=30s", "a3", anotherCard)
	require.Equal(t, http.StatusAccepted, third.status, third.raw)
	require.Equal(t, "succeeded", third.text(t, "state"), third.raw)
	require.Equal(t, 3.0, third.json(t)["attempt"])
	require.Equal(t, "order", third.text(t, "purpose"))
	require.Equal(t, third.raw, w.post(charges, "a3", anotherCard).raw)
	require.Equal(t, "declined", w.post(charges, "a2", noCard).text(t, "state"), "a repeat of the attempt that failed tries nothing again")
	require.Equal(t, "paid", w.get("/orders/"+order).text(t, "state"))
	require.Equal(t, third.raw, w.get("/charges/"+third.text(t, "id")).raw)
	require.Len(t, w.get(charges).json(t)["data"], 3)
	require.Eventually(t, func() bool {
		return w.count(`SELECT count(*) FROM merchant_events WHERE type = 'order.payment_failed'`) == 2
	}, time.Minute, 20*time.Millisecond, "each decline is a separate event")
	nothingLeft := w.post(charges, "a4", anotherCard)
	require.Equal(t, http.StatusUnprocessableEntity, nothingLeft.status, "the order is paid: %s", nothingLeft.raw)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM payments WHERE state = 'captured'`))
}

// Double clicks, two programs and a hundred lost answers are one attempt.
func TestOnlyOneOfManyTriesAnotherCard(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	charges := "/orders/" + w.declined("o") + "/charges"
	replies := make([]reply, 24)
	var wg sync.WaitGroup
	for i := range replies {
		wg.Go(func() {
			header := http.Header{"Idempotency-Key": {[]string{"one", "two", "three"}[i%3]}}
			var err error
			replies[i], err = w.ask(context.Background(), "shop_house", http.MethodPost, charges+"?wait=30s", anotherCard, header)
			assert.NoError(t, err)
		})
	}
	wg.Wait()
	taken := map[string]bool{}
	for _, r := range replies {
		if r.status == http.StatusAccepted {
			require.Equal(t, "succeeded", r.text(t, "state"), r.raw)
			taken[r.text(t, "id")] = true
			continue
		}
		// Whoever asks once the attempt has taken the money finds nothing left.
		require.Contains(t, []string{"payment-undecided", "idempotency-key-in-use", "invalid-fields"}, r.problem(t))
	}
	require.Len(t, taken, 1)
	require.Equal(t, 2, w.count(`SELECT count(*) FROM operations WHERE kind = 'charge'`))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM payments WHERE state = 'captured'`))
}

// Silence is no decline: while it is not known what became of the first attempt,
// no other begins.
func TestNoOtherCardWhileTheOutcomeIsUnknown(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	order := w.post("/orders", "o", good).text(t, "id")
	charges := "/orders/" + order + "/charges"
	refused := w.post(charges, "early", anotherCard)
	require.Equal(t, http.StatusConflict, refused.status)
	require.Equal(t, "payment-undecided", refused.problem(t), "nothing was planned yet")
	_, err := w.relay.RunOnce(context.Background())
	require.NoError(t, err)
	first := w.get(charges).json(t)["data"].([]any)[0].(map[string]any)
	key := strings.TrimPrefix(first["operation"].(string), "/api/v1/operations/")
	_, err = w.ops.Do(t.Context(), operations.Key(key), operations.DoOptions{},
		func(ctx context.Context, lease *operations.Lease) error {
			require.Equal(t, "payment-undecided", w.post(charges, "running", anotherCard).problem(t))
			return lease.Wait(ctx, operations.WaitParams{After: time.Hour, Reason: "timeout", OutcomeUnknown: true})
		})
	require.NoError(t, err)
	require.Equal(t, "payment-undecided", w.post(charges, "unknown", anotherCard).problem(t))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM operations WHERE kind = 'charge'`))
	require.Equal(t, refused.raw, w.post(charges, "early", anotherCard).raw, "the refusal is stored")
	_, _, err = w.client(&lossy{}).Charge(context.Background(), order, client.ChargeRequest{Purpose: "balance", All: true, PaymentMethod: "pm_card_visa"})
	require.ErrorIs(t, err, client.ErrUndecided)
}

// Report: https://github.com/antiwork/gumroad/pull/6193
func TestRefunds_ConcurrentReceiptsAddUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	_, charge := w.paid("k")
	for i := range 6 {
		w.post("/charges/"+charge+"/refunds", fmt.Sprint(i), `{"amount":600}`)
	}
	require.Eventually(t, func() bool { return w.count(`SELECT count(*) FROM receipts WHERE kind = 'refund'`) == 6 },
		time.Minute, 20*time.Millisecond)

	var remaining []string
	for _, m := range simtest.Emails(t, w.inbox, "ada@example.com") {
		if _, after, found := strings.Cut(m.Text, "Remains paid"); found {
			remaining = append(remaining, strings.Fields(after)[0])
		}
	}
	require.ElementsMatch(t, []string{"$30.00", "$24.00", "$18.00", "$12.00", "$6.00", "$0.00"}, remaining)
}

// After a restore, these requests may be retries that overtake their order's charge. They must keep their keys.
func TestPendingPayment_RefusalIsNotStored(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	charges := "/orders/" + w.post("/orders", "o", good).text(t, "id") + "/charges"
	_, err := w.relay.RunOnce(t.Context())
	require.NoError(t, err)
	charge := w.get(charges).json(t)["data"].([]any)[0].(map[string]any)["id"].(string)

	for path, body := range map[string]string{
		"/charges/" + charge + "/refunds": `{"amount":500}`,
		charges:                           `{"purpose":"tip","amount":300,"payment_method":"pm_card_visa"}`,
	} {
		require.Equal(t, "payment-pending", w.post(path, "k", body).problem(t))
		require.Empty(t, w.post(path, "k", body).header.Get("Idempotent-Replayed"))
	}
}
