package verify_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/payments"
)

// held returns an order whose money is held.
func (w *world) held() orders.Order {
	w.t.Helper()
	order := w.placeWith(payments.Method{PaymentMethod: "pm_card_visa", Capture: payments.CaptureManual})
	w.drain()
	return order
}

func (w *world) capture(o orders.Order, amount int64) {
	w.t.Helper()
	_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCapture, payments.CaptureRequest{ID: payments.NewCaptureID(), OrderID: o.ID, Amount: amount, Reason: "test", Actor: "ada"})
	require.NoError(w.t, err)
	w.drain()
}

func (w *world) tip(o orders.Order, amount int64) {
	w.t.Helper()
	_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCharge, payments.FurtherCharge{ID: payments.NewPaymentID(), OrderID: o.ID, Purpose: payments.Tip,
		Amount: amount, Actor: "ada", Method: payments.Method{PaymentMethod: "pm_card_visa"}})
	require.NoError(w.t, err)
	w.drain()
}

// Everything that can become of held money is as it should be.
func TestHoldsCapturesAndFurtherChargesHold(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.held()
	part := w.held()
	w.capture(part, 1000)
	w.tip(part, 300)
	given := w.held()
	_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterVoid, payments.VoidRequest{ID: "void_1", OrderID: given.ID, Reason: "test", Actor: "ada"})
	require.NoError(t, err)
	w.drain()
	report := w.run(w.sources())
	require.NoError(t, report.Err())
	require.True(t, report.Drained)
}

func TestI1_ACaptureOfAnotherAmount(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	w.capture(order, 1000)
	w.exec(`UPDATE captures SET amount = amount + 1`)
	w.exec(`UPDATE payments SET amount = amount + 1`)
	w.exec(`UPDATE orders SET taken = taken + 1`)
	broken := w.requireBroken(w.sources(), "I1", name(order))
	require.Contains(t, broken.Violations[0].Detail, "received 1000 usd")
}

// bookTipsShort enters every tip over a cent less than was taken.
func (w *world) bookTipsShort() {
	w.t.Helper()
	w.exec(`UPDATE additional_charges SET amount = amount - 1`)
	w.exec(`UPDATE payments SET amount = amount - 1, authorized = authorized - 1 WHERE purpose = 'tip'`)
}

func TestI1_AFurtherChargeThatTookMore(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.paid()
	w.tip(order, 300)
	w.bookTipsShort()
	broken := w.requireBroken(w.sources(), "I1", name(order))
	require.Contains(t, broken.Violations[0].Detail, "tip 1: ")
}

func TestI3_AFurtherChargeThatIsNotBooked(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.paid()
	w.tip(order, 300)
	w.exec(`UPDATE additional_charges SET state = 'failed', problem = 'test'`)
	report := w.run(w.sources())
	for _, id := range []string{"I3", "I5"} { // and there is a receipt for it
		require.Equal(t, name(order), result(t, report, id).Violations[0].Subject)
	}
	require.Len(t, report.Broken(), 2)
}

func TestI3_AHoldThatEndedWithoutARequest(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.held()
	order := w.held()
	charge := w.operation(order, payments.ChargeKind)
	w.call("/v1/payment_intents/"+*charge.ProviderRef+"/cancel", charge.Key.Call("cancel").String(), nil)
	w.exec(`UPDATE payments SET state = 'canceled', finalized_at = now() WHERE order_id = $1`, order.ID)
	w.exec(`UPDATE orders SET state = 'canceled' WHERE id = $1`, order.ID)
	w.requireBroken(w.sources(), "I3", name(order))
}

func TestI3_AnOrderThatSaysAnotherAmountThanItsPayments(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	w.capture(order, 1000)
	w.exec(`UPDATE orders SET taken = taken - 1 WHERE id = $1`, order.ID)
	broken := w.requireBroken(w.sources(), "I3", name(order))
	require.Contains(t, broken.Violations[0].Detail, "its payments took 1000 usd")
}

func TestI4_ACaptureWhoseMessageIsLost(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCapture, payments.CaptureRequest{ID: "cap_1", OrderID: order.ID, Reason: "test", Actor: "ada"})
	require.NoError(t, err)
	w.exec(`DELETE FROM outbox_messages WHERE topic = 'capture.requested'`)
	// I3 sees a request without its operation no sooner than that.
	broken := w.requireBroken(w.sources(), "I4", name(order))
	require.Contains(t, broken.Violations[0].Detail, "capture cap_1")
}

// The shop says that a hold was given up, and the shopper's money is still held.
func TestI2_AHoldThatWasNotReleased(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	w.exec(`INSERT INTO captures (public_id, order_id, payment_id, action, amount, currency, state, reason, requested_by, finalized_at)
		SELECT 'void_1', order_id, id, 'void', 0, currency, 'succeeded', 'test', 'ada', now() FROM payments`)
	w.exec(`UPDATE payments SET state = 'canceled', amount = 0, finalized_at = now()`)
	w.exec(`UPDATE orders SET state = 'canceled'`)
	broken := w.requireBroken(w.sources(), "I2", *w.operation(order, payments.ChargeKind).ProviderRef)
	require.Contains(t, broken.Violations[0].Detail, "still holds 3600 usd for "+name(order)+", which is canceled")
}

// A look at the last days judges an old order again when its money has moved in them.
func TestAWindowHoldsWhatHasChangedInIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.paid()
	w.exec(`UPDATE orders SET placed_at = placed_at - interval '30 days', taken = taken - 1`)
	w.exec(`UPDATE payments SET created_at = created_at - interval '30 days', finalized_at = created_at - interval '30 days'`)
	s := w.sources()
	s.Since = time.Now().Add(-7 * 24 * time.Hour)
	require.True(t, result(t, w.run(s), "I3").OK, "it is long over")
	w.exec(`UPDATE payments SET finalized_at = clock_timestamp()`)
	w.requireBroken(s, "I3", name(order))

	// A write under an old fence counts when it came, however old the operation is.
	w.exec(`UPDATE orders SET taken = taken + 1`)
	w.exec(`UPDATE operations SET created_at = created_at - interval '30 days'`)
	w.exec(`UPDATE operation_events SET at = at - interval '30 days'`)
	w.exec(`INSERT INTO operation_events (op_key, type, fence) SELECT op_key, 'completed', 1 FROM operations WHERE kind = 'charge'`)
	w.requireBroken(s, "I6", "operation "+string(w.operation(order, payments.ChargeKind).Key))
}
