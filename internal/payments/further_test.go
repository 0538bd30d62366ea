package payments_test

import (
	"context"
	"fmt"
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
)

func further(order orders.Order, id string, p payments.Purpose, amount int64) payments.FurtherCharge {
	return payments.FurtherCharge{ID: id, OrderID: order.ID, Purpose: p, Amount: amount, Actor: "ada", Method: payments.Method{PaymentMethod: "pm_card_visa"}}
}

// askMore enters a further charge and plans it, as the relay does.
func (w *world) askMore(r payments.FurtherCharge) operations.Key {
	w.t.Helper()
	_, repeat, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCharge, r)
	require.NoError(w.t, err)
	require.False(w.t, repeat)
	return w.planFrom("charge.requested", payments.FurtherIntent)
}

// partly returns an order of $36.00 of which $20.00 was taken.
func (w *world) partly() orders.Order {
	w.t.Helper()
	order := w.held()
	require.True(w.t, w.end(w.askCapture(order, "cap_1", 2000)).Succeeded())
	return order
}

func TestAnOrderIsChargedFurtherForWhatIsLeftAndForTips(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	order := w.partly()
	keys := []operations.Key{
		w.askMore(further(order, "pay_1", payments.Partial, 500)),
		w.askMore(further(order, "pay_2", payments.Tip, 9999)),
		w.askMore(further(order, "pay_3", payments.Tip, 50)),
		w.askMore(further(order, "pay_4", payments.Balance, 0)),
	}
	for _, key := range keys {
		for range 2 {
			w.charge(key)
		}
		require.True(t, w.op(key).Succeeded())
	}
	require.Len(t, w.moved(), 5)
	got := w.order(order.PublicID)
	require.Equal(t, orders.Paid, got.State)
	require.Equal(t, order.Total, got.Taken, "a tip is beyond the total")
	require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'order.paid'`))
	require.Equal(t, 4, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'charge.succeeded'`))
	w.requireInvariants()

	second, _, err := operations.Derive("charge", map[string]any{"orderId": order.ID, "purpose": "tip", "sequence": 2})
	require.NoError(t, err)
	require.Equal(t, second, keys[2], "what a further charge is, is its order, purpose and number")

	charges, err := payments.Charges(ctx, w.ops, w.pool, order.ID)
	require.NoError(t, err)
	var seen []string
	for _, c := range charges {
		seen = append(seen, fmt.Sprint(c.Purpose, c.Sequence, " ", c.State, " ", c.Amount.Amount, " ", c.Taken.Amount))
	}
	require.ElementsMatch(t, []string{"0 succeeded 3600 2000", "partial1 succeeded 500 500", "tip1 succeeded 9999 9999", "tip2 succeeded 50 50",
		"balance1 succeeded 1100 1100"}, seen)

	// Of several payments, the one to give back has to be named.
	_, _, err = dbtest.InTx(ctx, w.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Reason: "r", Actor: "a"})
	require.Equal(t, apperr.Invalid, apperr.KindOf(err))
	_, _, err = dbtest.InTx(ctx, w.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Payment: "pay_2", Amount: 10000, Reason: "r", Actor: "a"})
	require.ErrorContains(t, err, "$99.99 is left")
	refund, _, err := dbtest.InTx(ctx, w.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Payment: "pay_2", Reason: "r", Actor: "a"})
	require.NoError(t, err)
	require.Equal(t, "pay_2", refund.Payment)
	require.True(t, w.refund(w.planFrom("refund.requested", payments.RefundIntent)).Succeeded())
	w.requireInvariants()
}

// A tip that the bank refuses changes nothing about the order; the next one is
// another charge with the next number.
func TestADeclinedFurtherChargeLeavesTheOrderAlone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.paid()
	r := further(order, "pay_1", payments.Tip, 300)
	r.Method.PaymentMethod = "pm_card_visa_chargeDeclined"
	key := w.askMore(r)
	w.charge(key)
	require.Equal(t, operations.Declined, *w.op(key).Outcome)
	require.Equal(t, orders.Paid, w.order(order.PublicID).State)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM additional_charges WHERE state = 'failed' AND problem LIKE '%card_declined%'`))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'charge.failed'`))
	require.Zero(t, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'order.payment_failed'`))
	_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCharge, further(order, "pay_0", payments.Tip, 1))
	require.Equal(t, apperr.Invalid, apperr.KindOf(err), "less than the provider takes")
	next := w.askMore(further(order, "pay_2", payments.Tip, 300))
	require.NotEqual(t, key, next)
	w.charge(next)
	require.True(t, w.op(next).Succeeded())
	require.Len(t, w.moved(), 2)
	w.requireInvariants()
}

// Any number of requests at once never charge more than the order comes to.
func TestConcurrentFurtherChargesNeverExceedTheTotal(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.partly()
	var granted, repeats atomic.Int64
	var wg sync.WaitGroup
	for i := range 30 {
		wg.Go(func() {
			_, repeat, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCharge, further(order, "pay_"+strings.Repeat("x", i/2+1), payments.Partial, 300))
			switch {
			case err != nil && apperr.KindOf(err) != apperr.Invalid:
				t.Errorf("asking: %v", err)
			case err == nil && repeat:
				repeats.Add(1)
			case err == nil:
				granted.Add(300)
			}
		})
	}
	wg.Wait()
	require.EqualValues(t, 1500, granted.Load(), "five of three dollars fit into sixteen")
	require.EqualValues(t, 5, repeats.Load())
	require.Equal(t, 5, w.count(`SELECT max(sequence) FROM additional_charges`))
}

func TestWhatCannotBeChargedFurtherIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	paid := w.partly()
	unpaid, _ := w.place("pm_card_visa")
	manual := further(paid, "pay_m", payments.Tip, 1)
	manual.Method.Capture = payments.CaptureManual
	nobody := further(paid, "pay_n", payments.Tip, 1)
	nobody.Actor = ""
	card := further(paid, "pay_c", payments.Tip, 1)
	card.Method.PaymentMethod = "4242424242424242"
	for name, r := range map[string]payments.FurtherCharge{
		"not paid":        further(unpaid, "pay_x", payments.Tip, 1),
		"no purpose":      further(paid, "pay_x", "", 1),
		"unknown purpose": further(paid, "pay_x", "order", 1),
		"no amount":       further(paid, "pay_x", payments.Tip, 0),
		"negative":        further(paid, "pay_x", payments.Partial, -1),
		"too much":        further(paid, "pay_x", payments.Partial, 1601),
		"half a balance":  further(paid, "pay_x", payments.Balance, 800),
		"nine digits":     further(paid, "pay_x", payments.Tip, 100_000_000),
		"captured later":  manual, "nobody asks": nobody, "a card number": card,
		"no order": {ID: "pay_x", OrderID: 1, Purpose: payments.Tip, Amount: 1, Actor: "a", Method: manual.Method},
	} {
		_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCharge, r)
		require.Error(t, err, name)
		require.NotEqual(t, apperr.Internal, apperr.KindOf(err), "%s: %v", name, err)
	}
	require.Zero(t, w.count(`SELECT count(*) FROM additional_charges`))
	w.askMore(further(paid, "pay_1", payments.Tip, 50))
	_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCharge, further(paid, "pay_1", payments.Tip, 60))
	require.Equal(t, apperr.Conflict, apperr.KindOf(err), "the same id with another amount")
}

// Every fault at every write of a further charge ends in one payment.
func TestEveryFaultAtAFurtherChargeEndsPaidOnce(t *testing.T) {
	t.Parallel()
	for _, endpoint := range []string{"POST /v1/payment_intents", "POST /v1/payment_intents/{id}/confirm"} {
		for _, kind := range []string{"drop_before", "drop_after", "html_502_with_effect", "error_500_with_effect", "rate_limit", "conflict"} {
			t.Run(kind+" at "+endpoint[strings.LastIndex(endpoint, "/")+1:], func(t *testing.T) {
				t.Parallel()
				w := newWorld(t)
				order := w.paid()
				key := w.askMore(further(order, "pay_1", payments.Tip, 700))
				count := 1
				if strings.HasPrefix(kind, "drop") {
					count = 2 // net/http repeats a keyed request once when a kept connection breaks
				}
				w.fault(kind, endpoint, count)
				w.charge(key)
				require.Equal(t, operations.Waiting, w.op(key).State)
				require.Equal(t, 1, w.count(`SELECT count(*) FROM additional_charges WHERE state = 'requested'`))
				require.Eventually(t, func() bool { return w.chargeEarly(key).State == operations.Done }, 30*time.Second, 50*time.Millisecond)
				require.Len(t, w.moved(), 2)
				w.requireInvariants()
			})
		}
	}
}

// After a database was restored, this shop itself may have used the key: for the same
// order, whose money has moved. A person looks before anybody is charged once more.
func TestATakenKeyOfAFurtherChargeIsForAPerson(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	key := w.askMore(further(w.paid(), "pay_1", payments.Tip, 300))
	w.occupy(key)
	w.charge(key)
	require.Equal(t, operations.Stuck, w.op(key).State)
	w.sendRound(key)
	w.charge(key)
	require.Equal(t, operations.Stuck, w.op(key).State, "also when it is tried again")
	require.Zero(t, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'charge.failed'`))
}
