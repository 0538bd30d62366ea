package payments_test

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/fault"
)

func TestAChargeIsCreatedThenConfirmedThenBooked(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order, key := w.place("pm_card_visa")
	w.charge(key)
	w.requirePaidOnce(order, key)
	var posts []string
	for _, r := range w.requests() {
		posts = append(posts, r.Endpoint)
	}
	require.ElementsMatch(t, []string{"POST /v1/payment_intents", "POST /v1/payment_intents/{id}/confirm"}, posts)
}

// Every fault at every write, "failed" and "failed but applied": the charge
// ends paid, once.
func TestEveryFaultAtEveryWriteEndsPaidOnce(t *testing.T) {
	t.Parallel()
	faults := []string{"drop_before", "drop_after", "slow_after", "truncate", "broken_json", "reset", "html_502", "html_502_with_effect",
		"error_500_with_effect", "rate_limit", "conflict", "unavailable", "unauthorized"}
	for _, endpoint := range []string{"POST /v1/payment_intents", "POST /v1/payment_intents/{id}/confirm"} {
		for _, kind := range faults {
			t.Run(kind+" at "+endpoint[strings.LastIndex(endpoint, "/")+1:], func(t *testing.T) {
				t.Parallel()
				w := newWorld(t)
				order, key := w.place("pm_card_visa")
				count := 1
				if strings.HasPrefix(kind, "drop") && strings.HasSuffix(endpoint, "confirm") {
					// net/http itself repeats a request that has an Idempotency-Key when a kept connection breaks.
					count = 2
				}
				if kind == "slow_after" {
					w.impatient()
				}
				w.fault(kind, endpoint, count)
				w.charge(key)
				first := w.op(key)
				require.Equal(t, operations.Waiting, first.State, "an answer that is not one is never an outcome")
				require.Equal(t, orders.Placed, w.order(order.PublicID).State, "an unknown outcome is never a failure")
				require.Eventually(t, func() bool { return w.chargeEarly(key).State == operations.Done }, 20*time.Second, 50*time.Millisecond)
				w.requirePaidOnce(order, key)
			})
		}
	}
}

// docs/peers.md row 1: a pay request that is repeated five times, at once and one
// after the other, while the first answer is slower than our patience.
func TestRow1_FivePaysAreOneCharge(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order, key := w.place("pm_card_visa")
	w.impatient()
	w.fault("slow_after", confirm, 1)
	var wg sync.WaitGroup
	for range 5 {
		wg.Go(func() {
			if err := w.pay.Charge(context.Background(), key, operations.ClaimOptions{Source: operations.SourceQueue}); err != nil {
				t.Errorf("charging: %v", err)
			}
		})
	}
	wg.Wait()
	require.True(t, w.op(key).OutcomeUnknown, "the answer did not come in time")
	require.EqualValues(t, 1, w.op(key).Claims, "one sent, and four left it alone")
	require.Eventually(t, func() bool { return w.chargeEarly(key).State == operations.Done }, 20*time.Second, 50*time.Millisecond)
	for range 5 {
		w.charge(key)
	}
	w.requirePaidOnce(order, key)
	require.EqualValues(t, 5, w.op(key).Replays)
}

// docs/peers.md row 22: the provider did it and our commit did not happen. The
// next worker finds the same object under the same key.
func TestRow22_ACrashBeforeOurCommitFindsTheSameCharge(t *testing.T) {
	t.Parallel()
	for _, stopAfter := range []string{"create", "confirm"} {
		w := newWorld(t)
		order, key := w.place("pm_card_visa")
		// A worker that dies after the call: it did everything at the provider and nothing here.
		op := w.op(key)
		lease, _, err := w.ops.Claim(context.Background(), op.Intent(), operations.ClaimOptions{Outside: true})
		require.NoError(t, err)
		var params payments.ChargeParams
		require.NoError(t, json.Unmarshal(lease.Params, &params))
		pi, _, err := w.gateway.CreateIntent(context.Background(), lease.Key, params)
		require.NoError(t, err)
		if stopAfter == "confirm" {
			_, _, err = w.gateway.ConfirmIntent(context.Background(), lease.Key, pi.ID, params)
			require.NoError(t, err)
		}
		_, err = w.pool.Exec(context.Background(), `UPDATE operations SET lease_until = clock_timestamp()`)
		require.NoError(t, err)
		w.charge(key)
		w.requirePaidOnce(order, key)
		require.Equal(t, pi.ID, *w.op(key).ProviderRef)
		require.EqualValues(t, 2, w.op(key).Fence)
	}
}

// docs/peers.md rows 62 and 13: a confirm of a PaymentIntent that has succeeded is
// not a failure.
func TestRow62_AConfirmAfterTheProviderForgotTheKeyIsNoSecondCharge(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order, key := w.place("pm_card_visa")
	w.fault("drop_after", "POST /v1/payment_intents/{id}/confirm", 2)
	w.charge(key)
	require.Equal(t, operations.Waiting, w.op(key).State)
	require.True(t, w.op(key).OutcomeUnknown)
	w.moveSimClock(25 * time.Hour)
	w.chargeUntilDone(key)
	w.requirePaidOnce(order, key)
}

// atPoint looks on where faults could strike.
type atPoint func(point string)

func (look atPoint) Take(_ context.Context, point string) (fault.Fault, bool) {
	look(point)
	return fault.Fault{}, false
}

// docs/peers.md row 62: Stripe refuses to confirm what has succeeded, and the order is
// paid all the same. Somebody was faster by a moment, under another key.
func TestRow62_AConfirmOfWhatHasSucceededIsPaid(t *testing.T) {
	t.Parallel()
	fault.Enable(nil)
	w := newWorld(t)
	order, key := w.place("pm_card_visa")
	ctx := fault.With(t.Context(), atPoint(func(point string) {
		if point != "charge.create.recorded" {
			return
		}
		faster := payments.ChargeParams{Method: payments.Method{PaymentMethod: "pm_card_visa"}}
		_, _, err := w.gateway.ConfirmIntent(t.Context(), operations.Key(strings.Repeat("f", 64)), *w.op(key).ProviderRef, faster)
		assert.NoError(t, err)
	}))
	require.NoError(t, w.pay.Charge(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}))
	var confirms []int
	for _, r := range w.requests() {
		if r.Endpoint == confirm {
			confirms = append(confirms, r.Status)
		}
	}
	require.Equal(t, []int{200, 400}, confirms)
	require.Len(t, w.moved(), 1)
	require.True(t, w.op(key).Succeeded(), "%+v", w.op(key))
	require.Equal(t, orders.Paid, w.order(order.PublicID).State)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM payments`))
}

// docs/peers.md row 21: past twenty hours nothing is sent again without knowing the object.
func TestRow21_AnOldUnknownCreateIsNotRepeated(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, key := w.place("pm_card_visa")
	w.fault("drop_before", "POST /v1/payment_intents", 1)
	w.charge(key)
	_, err := w.pool.Exec(context.Background(), `UPDATE operations SET first_sent_at = clock_timestamp() - interval '21 hours'`)
	require.NoError(t, err)
	op := w.chargeUntilDone(key)
	require.Equal(t, operations.Stuck, op.State)
	require.False(t, op.OutcomeUnknown, "a search that saw everything found none")
	creates := 0
	for _, r := range w.requests() {
		if r.Endpoint == "POST /v1/payment_intents" {
			creates++
		}
	}
	require.Equal(t, 1, creates)
}

// A confirm that failed is not repeated when the provider may have forgotten its
// key: the card must not be charged a day late.
func TestAnOldUnconfirmedChargeIsCanceledAndNotConfirmed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order, key := w.place("pm_card_visa")
	w.fault("html_502", "POST /v1/payment_intents/{id}/confirm", 1)
	w.charge(key)
	require.Equal(t, operations.Waiting, w.op(key).State)
	w.moveSimClock(30 * time.Hour)
	_, err := w.pool.Exec(context.Background(), `UPDATE operations SET first_sent_at = clock_timestamp() - interval '21 hours'`)
	require.NoError(t, err)
	require.Eventually(t, func() bool { return w.chargeEarly(key).State == operations.Done }, 20*time.Second, 50*time.Millisecond)
	require.Equal(t, operations.Canceled, *w.op(key).Outcome)
	require.Empty(t, w.moved())
	require.Equal(t, "The payment could not be made in time. Nothing was charged.", w.order(order.PublicID).Reason)
}

func TestAMismatchedAmountIsNeverPaid(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order, key := w.place("pm_card_visa")
	pi, _, err := w.gateway.CreateIntent(context.Background(), operations.Key("foreign"),
		payments.ChargeParams{Amount: order.Total.Amount + 1, Currency: "usd", MethodTypes: []string{"card"}})
	require.NoError(t, err)
	_, _, err = w.gateway.ConfirmIntent(context.Background(), operations.Key("foreign"), pi.ID, payments.ChargeParams{Method: payments.Method{PaymentMethod: "pm_card_visa"}})
	require.NoError(t, err)
	_, err = w.pool.Exec(context.Background(), `UPDATE operations SET provider_ref = $1`, pi.ID)
	require.NoError(t, err)
	op := w.chargeUntilDone(key)
	require.Equal(t, operations.Stuck, op.State)
	require.Contains(t, *op.Error, "3601")
	require.Equal(t, orders.NeedsReview, w.order(order.PublicID).State)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'order.needs_review'`))
	reviews, err := payments.Reviews(context.Background(), w.pool, payments.ExceptionFilter{OrderID: order.ID, Limit: 10})
	require.NoError(t, err)
	require.Len(t, reviews, 1)
	require.Equal(t, pi.ID, reviews[0].Intent)
	require.Equal(t, order.Total, reviews[0].Expected)
	require.Equal(t, order.Total.Amount+1, reviews[0].Received.Amount)
	require.Zero(t, w.count(`SELECT count(*) FROM payments`))
}
