package payments_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/verify"
)

// held returns an order of $36.00 whose money is held and not taken.
func (w *world) held() orders.Order {
	w.t.Helper()
	order, key := w.placeWith(payments.Method{PaymentMethod: "pm_card_visa", Capture: payments.CaptureManual})
	w.charge(key)
	require.True(w.t, w.op(key).Succeeded(), "%+v", w.op(key))
	require.Equal(w.t, orders.Authorized, w.order(order.PublicID).State)
	require.Empty(w.t, w.moved(), "nothing has been taken")
	return order
}

func (w *world) holds() *payments.Holds {
	return payments.NewHolds(w.pool, w.ops, w.orders, w.gateway, payments.Policy{}, slog.New(slog.NewTextHandler(w.log, nil)))
}

func (w *world) intent(order orders.Order) (ref string) {
	w.t.Helper()
	require.NoError(w.t, w.pool.QueryRow(context.Background(), `SELECT provider_ref FROM payments WHERE order_id = $1 AND purpose = 'order'`, order.ID).Scan(&ref))
	return ref
}

// askCapture enters a capture and plans it, as the relay does.
func (w *world) askCapture(order orders.Order, id string, amount int64) operations.Key {
	w.t.Helper()
	_, repeat, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCapture, payments.CaptureRequest{ID: id, OrderID: order.ID, Amount: amount, Reason: "sent", Actor: "ada"})
	require.NoError(w.t, err)
	require.False(w.t, repeat)
	return w.planFrom("capture.requested", payments.CaptureIntent)
}

func (w *world) askVoid(order orders.Order, id string) operations.Key {
	w.t.Helper()
	_, repeat, err := dbtest.InTx(context.Background(), w.pool, payments.EnterVoid, payments.VoidRequest{ID: id, OrderID: order.ID, Reason: "out of stock", Actor: "ada"})
	require.NoError(w.t, err)
	require.False(w.t, repeat)
	return w.planFrom("void.requested", payments.VoidIntent)
}

// end moves the request that ends a hold on, whichever it is.
func (w *world) end(key operations.Key) operations.Operation {
	do := w.holds().Capture
	if w.op(key).Kind == payments.VoidKind {
		do = w.holds().Void
	}
	if err := do(context.Background(), key, operations.ClaimOptions{Early: true}); err != nil {
		w.t.Errorf("ending a hold: %v", err)
	}
	return w.op(key)
}

// requireInvariants reads both sides from outside.
func (w *world) requireInvariants() {
	w.t.Helper()
	report, err := verify.Run(context.Background(), verify.Sources{Pool: w.pool, Provider: w.gateway,
		Simulator: verify.Simulator{URL: w.stripe, Account: strings.TrimPrefix(secretKey, "sk_test_")}})
	require.NoError(w.t, err)
	for _, r := range report.Results {
		if r.ID != "I4" { // nobody dispatches here
			require.True(w.t, r.OK, "%s %s: %+v", r.ID, r.Title, r.Violations)
			require.Empty(w.t, r.Unsettled, r.ID)
		}
	}
}

func TestHeldMoneyIsTakenLaterAndOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ ask, taken int64 }{"all of it": {0, 3600}, "a part of it": {2000, 2000}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			order := w.held()
			w.requireInvariants()
			key := w.askCapture(order, "cap_1", c.ask)
			require.True(t, w.end(key).Succeeded())
			for range 3 {
				w.end(key)
			}
			charges := w.moved()
			require.Len(t, charges, 1)
			require.Equal(t, c.taken, charges[0].Amount)
			got := w.order(order.PublicID)
			require.Equal(t, orders.Paid, got.State)
			require.Equal(t, c.taken, got.Taken.Amount)
			require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'order.paid'`))
			require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'capture.succeeded'`))
			pi, _, err := w.gateway.RetrieveIntent(context.Background(), w.intent(order))
			require.NoError(t, err)
			require.Zero(t, pi.Capturable, "the rest is released")
			require.NoError(t, w.refunds().Sync(context.Background(), pi.ID))
			require.Zero(t, w.count(`SELECT count(*) FROM refunds`), "nobody gets back what was never taken")
			w.requireInvariants()

			if rest := 3600 - c.taken; rest > 0 { // somebody gives back as much as was released, and that is a refund
				_, _, err = w.gateway.CreateRefund(context.Background(), "dashboard", payments.RefundParams{PaymentIntent: pi.ID, Amount: rest})
				require.NoError(t, err)
				require.NoError(t, w.refunds().Sync(context.Background(), pi.ID))
				require.Equal(t, 1, w.count(`SELECT count(*) FROM refunds WHERE state = 'succeeded' AND amount = $1`, rest))
			}

			// Never more is given back than was taken, whatever was held.
			_, _, err = dbtest.InTx(context.Background(), w.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Amount: c.taken + 1, Reason: "r", Actor: "a"})
			require.Equal(t, apperr.Invalid, apperr.KindOf(err))
			require.True(t, w.refund(w.ask(order, "rfd_2", 0)).Succeeded())
			back, _ := w.returned()
			require.Equal(t, c.taken, back)
			w.requireInvariants()
		})
	}
}

func TestAHoldThatIsGivenUpTakesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	key := w.askVoid(order, "void_1")
	require.True(t, w.end(key).Succeeded())
	require.Empty(t, w.moved())
	got := w.order(order.PublicID)
	require.Equal(t, orders.Canceled, got.State)
	require.Equal(t, "The order was canceled.", got.Reason)
	pi, _, err := w.gateway.RetrieveIntent(context.Background(), w.intent(order))
	require.NoError(t, err)
	require.Equal(t, "canceled", pi.Status)
	require.NoError(t, w.refunds().Sync(context.Background(), pi.ID))
	require.Zero(t, w.count(`SELECT count(*) FROM refunds`), "nobody gets back what was never taken")
	w.requireInvariants()
	_, _, err = dbtest.InTx(context.Background(), w.pool, payments.EnterCapture, payments.CaptureRequest{ID: "cap_1", OrderID: order.ID, Reason: "r", Actor: "a"})
	require.Equal(t, apperr.Conflict, apperr.KindOf(err))
	require.ErrorContains(t, err, "has ended")
	_, _, err = dbtest.InTx(context.Background(), w.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Reason: "r", Actor: "a"})
	require.ErrorContains(t, err, "Nothing was taken")
}

// Any number of requests at once end a hold once.
func TestConcurrentRequestsEndAHoldOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	var granted, repeats atomic.Int64
	var wg sync.WaitGroup
	count := func(repeat bool, err error) {
		switch {
		case err == nil && repeat:
			repeats.Add(1)
		case err == nil:
			granted.Add(1)
		case apperr.KindOf(err) != apperr.Conflict:
			t.Errorf("asking: %v", err)
		}
	}
	for i := range 24 {
		wg.Go(func() {
			id := strings.Repeat("x", i/3+1) // each is sent three times
			if i%2 == 0 {
				_, repeat, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCapture, payments.CaptureRequest{ID: "cap_" + id, OrderID: order.ID, Amount: 100, Reason: "r", Actor: "a"})
				count(repeat, err)
				return
			}
			_, repeat, err := dbtest.InTx(context.Background(), w.pool, payments.EnterVoid, payments.VoidRequest{ID: "void_" + id, OrderID: order.ID, Reason: "r", Actor: "a"})
			count(repeat, err)
		})
	}
	wg.Wait()
	require.EqualValues(t, 1, granted.Load())
	require.Equal(t, 1, w.count(`SELECT count(*) FROM captures`))
}

func TestWhatCannotBeCapturedIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	unpaid, _ := w.place("pm_card_visa")
	for name, r := range map[string]payments.CaptureRequest{
		"no id":      {OrderID: order.ID, Reason: "r", Actor: "a"},
		"no reason":  {ID: "c", OrderID: order.ID, Reason: " ", Actor: "a"},
		"no actor":   {ID: "c", OrderID: order.ID, Reason: "r"},
		"negative":   {ID: "c", OrderID: order.ID, Amount: -1, Reason: "r", Actor: "a"},
		"too much":   {ID: "c", OrderID: order.ID, Amount: 3601, Reason: "r", Actor: "a"},
		"nothing":    {ID: "c", OrderID: unpaid.ID, Reason: "r", Actor: "a"},
		"no payment": {ID: "c", OrderID: order.ID, Payment: "pay_of_nobody", Reason: "r", Actor: "a"},
	} {
		_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCapture, r)
		require.Error(t, err, name)
		require.NotEqual(t, apperr.Internal, apperr.KindOf(err), "%s: %v", name, err)
	}
	require.Zero(t, w.count(`SELECT count(*) FROM captures`))
	w.askCapture(order, "cap_1", 100)
	_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCapture, payments.CaptureRequest{ID: "cap_1", OrderID: order.ID, Amount: 200, Reason: "r", Actor: "a"})
	require.Equal(t, apperr.Conflict, apperr.KindOf(err), "the same id with another amount")
}

var writeFaults = []string{"drop_before", "drop_after", "slow_after", "truncate", "broken_json", "reset", "html_502", "html_502_with_effect",
	"error_500_with_effect", "error_500_without_effect", "rate_limit", "conflict", "unavailable", "unauthorized"}

// Every fault at the one write, "failed" and "failed but applied": a hold ends
// once, as it was asked for.
func TestEveryFaultAtTheEndOfAHoldEndsItOnce(t *testing.T) {
	t.Parallel()
	for _, what := range []string{"capture", "void"} {
		for _, kind := range writeFaults {
			t.Run(what+" "+kind, func(t *testing.T) {
				t.Parallel()
				w := newWorld(t)
				order := w.held()
				key, endpoint := operations.Key(""), "POST /v1/payment_intents/{id}/cancel"
				if what == "capture" {
					key, endpoint = w.askCapture(order, "cap_1", 1200), "POST /v1/payment_intents/{id}/capture"
				} else {
					key = w.askVoid(order, "void_1")
				}
				count := 1
				if strings.HasPrefix(kind, "drop") {
					count = 2 // net/http repeats a keyed request once when a kept connection breaks
				}
				if kind == "slow_after" {
					w.impatient()
				}
				w.fault(kind, endpoint, count)
				require.Equal(t, operations.Waiting, w.end(key).State)
				require.Equal(t, orders.Authorized, w.order(order.PublicID).State, "an unknown outcome is none")
				require.Equal(t, 1, w.count(`SELECT count(*) FROM captures WHERE state = 'requested'`))
				require.Eventually(t, func() bool { return w.end(key).Succeeded() }, 30*time.Second, 50*time.Millisecond)
				if what == "capture" {
					require.Equal(t, []int64{1200}, []int64{w.moved()[0].Amount})
					require.Len(t, w.moved(), 1)
					require.Equal(t, orders.Paid, w.order(order.PublicID).State)
				} else {
					require.Empty(t, w.moved())
					require.Equal(t, orders.Canceled, w.order(order.PublicID).State)
				}
				w.requireInvariants()
			})
		}
	}
}

// docs/peers.md row 116: an authorization runs out after seven days. The order
// leaves "authorized", and a capture after that is refused with words.
func TestRow116_AHoldThatRanOutIsNeverCaptured(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	for _, how := range []string{"by its event", "by a look", "by a capture"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			order := w.held()
			intent := w.intent(order)
			var key operations.Key
			if how == "by a capture" {
				key = w.askCapture(order, "cap_1", 0)
			}
			w.moveSimClock(7*24*time.Hour + time.Minute)
			switch how {
			case "by its event":
				require.NoError(t, w.events().Receive(ctx, w.event("evt_1", "payment_intent.canceled", intent, "")))
				require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'hold.seen'`))
				require.NoError(t, w.holds().Sync(ctx, intent))
			case "by a look":
				_, err := w.pool.Exec(ctx, `UPDATE payments SET last_synced_at = clock_timestamp() - interval '7 hours'`)
				require.NoError(t, err)
				n, err := w.holds().LookAtHolds(ctx, 10)
				require.NoError(t, err)
				require.Equal(t, 1, n)
				n, err = w.holds().LookAtHolds(ctx, 10)
				require.NoError(t, err)
				require.Zero(t, n, "it has just been looked at")
				require.NoError(t, w.holds().Sync(ctx, intent))
			case "by a capture":
				op := w.end(key)
				require.Equal(t, operations.Failed, *op.Outcome)
				require.Contains(t, *op.Error, "it ran out")
				require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'capture.failed'`))
			}
			for range 2 {
				require.NoError(t, w.holds().Sync(ctx, intent), "and again")
			}
			got := w.order(order.PublicID)
			require.Equal(t, orders.Canceled, got.State)
			require.Equal(t, "The hold on your card ran out before the money was taken.", got.Reason)
			_, _, err := dbtest.InTx(ctx, w.pool, payments.EnterCapture, payments.CaptureRequest{ID: "cap_2", OrderID: order.ID, Reason: "r", Actor: "a"})
			require.ErrorContains(t, err, "The hold on this money has ended")
			require.Empty(t, w.moved())
			w.requireInvariants()
		})
	}
}

// Somebody takes the money, or gives the hold up, at the provider itself. The
// event and our own request come in any order; the hold ends once in the books.
func TestAHoldThatEndsAtTheProviderIsEnteredOnce(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	for _, how := range []string{"taken", "taken while we ask", "given up", "taken before it was booked"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			var order orders.Order
			take := func(intent string) {
				_, _, err := w.gateway.CaptureIntent(ctx, "dashboard", 1, payments.CaptureParams{PaymentIntent: intent, Amount: 900})
				require.NoError(t, err)
			}
			switch how {
			case "taken before it was booked":
				var key operations.Key
				order, key = w.placeWith(payments.Method{PaymentMethod: "pm_card_visa", Capture: payments.CaptureManual})
				w.fault("drop_after", "POST /v1/payment_intents/{id}/confirm", 2)
				w.charge(key)
				require.Equal(t, operations.Waiting, w.op(key).State)
				take(*w.op(key).ProviderRef)
				require.Eventually(t, func() bool { return w.chargeEarly(key).State == operations.Done }, 20*time.Second, 50*time.Millisecond)
				require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'hold.seen'`))
			case "given up":
				order = w.held()
				_, _, err := w.gateway.CancelIntent(ctx, "dashboard", 1, w.intent(order))
				require.NoError(t, err)
			default:
				order = w.held()
				take(w.intent(order))
			}
			intent := w.intent(order)
			if how == "taken while we ask" {
				op := w.end(w.askCapture(order, "cap_1", 0))
				require.Equal(t, operations.Failed, *op.Outcome)
				require.Contains(t, *op.Error, "taken at the provider itself: 900 usd")
			}
			for range 3 {
				require.NoError(t, w.holds().Sync(ctx, intent))
			}
			want, taken := orders.Paid, int64(900)
			if how == "given up" {
				want, taken = orders.Canceled, 0
			}
			got := w.order(order.PublicID)
			require.Equal(t, want, got.State)
			require.Equal(t, taken, got.Taken.Amount)
			require.Equal(t, 1, w.count(`SELECT count(*) FROM captures WHERE state = 'succeeded' AND op_key IS NULL AND amount = $1`, taken))
			w.requireInvariants()
		})
	}
}

// The event overtakes our own commit: the request is moved on through its own door.
func TestAnEventMovesACaptureWhoseAnswerWasLost(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	key := w.askCapture(order, "cap_1", 0)
	w.fault("drop_after", "POST /v1/payment_intents/{id}/capture", 2)
	require.Equal(t, operations.Waiting, w.end(key).State)
	require.NoError(t, w.holds().Sync(context.Background(), w.intent(order)))
	require.True(t, w.op(key).Succeeded())
	require.Equal(t, orders.Paid, w.order(order.PublicID).State)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM captures`))
	w.requireInvariants()
}

// Past twenty hours the hold itself says that nothing was taken: a definite no, and
// another request may follow.
func TestAnOldCaptureThatNeverHappenedFails(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	key := w.askCapture(order, "cap_1", 0)
	w.fault("error_500_without_effect", "POST /v1/payment_intents/{id}/capture", 1)
	require.Equal(t, operations.Waiting, w.end(key).State)
	_, err := w.pool.Exec(context.Background(), `UPDATE operations SET first_sent_at = clock_timestamp() - interval '21 hours' WHERE op_key = $1`, key)
	require.NoError(t, err)
	require.Eventually(t, func() bool { return w.end(key).State == operations.Done }, 20*time.Second, 50*time.Millisecond)
	require.Equal(t, operations.Failed, *w.op(key).Outcome)
	require.True(t, w.end(w.askCapture(order, "cap_2", 0)).Succeeded())
	require.Len(t, w.moved(), 1)
	w.requireInvariants()
}

// Events of a hold and of its capture come in any order, with duplicates, while
// no answer reaches us: whoever comes first, it is held once and taken once.
func TestAnyOrderOfEventsOfAHoldEndsInOneState(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	for round := range 6 {
		w := newWorld(t)
		order, key := w.placeWith(payments.Method{PaymentMethod: "pm_card_visa", Capture: payments.CaptureManual})
		w.fault("drop_after", "POST /v1/payment_intents/{id}/confirm", 2)
		w.charge(key)
		require.Equal(t, operations.Waiting, w.op(key).State)
		intent := *w.op(key).ProviderRef
		kinds := []string{"payment_intent.created", "payment_intent.amount_capturable_updated", "charge.succeeded", "charge.captured", "payment_intent.succeeded",
			"charge.captured", "payment_intent.amount_capturable_updated", "payment_intent.canceled"}
		rng := rand.New(rand.NewPCG(uint64(round), 2))
		rng.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
		captureAt := 1 + rng.IntN(len(kinds)-1)
		for i, kind := range kinds {
			if i == captureAt {
				capture := w.askCapture(order, "cap_1", 1200)
				w.fault("drop_after", "POST /v1/payment_intents/{id}/capture", 2)
				require.Equal(t, operations.Waiting, w.end(capture).State)
			}
			require.NoError(t, w.events().Receive(ctx, w.event(fmt.Sprint("evt_", i), kind, intent, key)))
			require.NoError(t, w.pay.Charge(ctx, key, operations.ClaimOptions{Source: operations.SourceWebhook, Early: true}))
			require.NoError(t, w.holds().Sync(ctx, intent))
			want := orders.Authorized
			if i >= captureAt {
				want = orders.Paid
			}
			require.Equal(t, want, w.order(order.PublicID).State, "what an event says is not believed: %v", kinds[:i+1])
		}
		require.Len(t, w.moved(), 1)
		require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'order.authorized'`))
		require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'order.paid'`))
		require.Equal(t, 1, w.count(`SELECT count(*) FROM captures`))
		w.requireInvariants()
	}
}
