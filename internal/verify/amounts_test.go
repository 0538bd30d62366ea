package verify_test

import (
	"context"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
)

// The order is right and so is the provider; the books say less, and the shop would
// ask for the rest once more.
func TestI1_APaymentThatIsBookedOverLessThanWasTaken(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.paid()
	order := w.paid()
	w.exec(`UPDATE payments SET amount = 600, authorized = 600 WHERE order_id = $1`, order.ID)
	w.exec(`UPDATE orders SET taken = 600 WHERE id = $1`, order.ID)
	broken := w.requireBroken(w.sources(), "I1", name(order))
	require.Contains(t, broken.Violations[0].Detail, "the provider received 3600 usd")
	require.Contains(t, broken.Violations[0].Detail, "600 usd is booked")
}

// Stripe counts what it releases of a hold as refunded. Nobody got that money back:
// it was never taken, and the rest still is.
func TestI2_APartOfAHoldThatWasTakenForNoPaidOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.place("pm_card_chargeDeclined")
	w.drain()
	key := w.closed(order, operations.Canceled)
	pi := w.call("/v1/payment_intents", key.Call("create").String(), url.Values{"amount": {"3600"}, "currency": {"usd"}, "payment_method_types[]": {"card"},
		"payment_method": {"pm_card_visa"}, "capture_method": {"manual"}, "confirm": {"true"}, "metadata[operation]": {string(key)}})
	w.call("/v1/payment_intents/"+pi+"/capture", key.Call("capture").String(), url.Values{"amount_to_capture": {"1000"}})
	w.exec(`UPDATE operations SET provider_ref = $2 WHERE op_key = $1`, key, pi)
	broken := w.requireBroken(w.sources(), "I2", pi)
	require.Contains(t, broken.Violations[0].Detail, "it received 1000 usd")
}

// Whoever packs the goods of this order is not going to be paid.
func TestI2_AnAuthorizedOrderWhoseHoldIsGone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.held()
	order := w.held()
	charge := w.operation(order, payments.ChargeKind)
	w.call("/v1/payment_intents/"+*charge.ProviderRef+"/cancel", charge.Key.Call("cancel").String(), nil)
	s := w.sources()
	report := w.run(s)
	require.NoError(t, report.Err(), "its event may be on its way")
	require.Equal(t, []string{name(order)}, unsettled(result(t, report, "I2")))
	s.Provider = retold{Provider: w.gateway, intent: func(pi *payments.ListedIntent) bool {
		pi.Canceled = pi.Canceled.Add(-25 * time.Hour)
		return true
	}}
	w.requireBroken(s, "I2", name(order))
}

// What is taken and not booked yet is pending, as long as something is going to book it.
func TestI2_ACaptureThatNobodyWillBook(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.held()
	pi := *w.operation(order, payments.ChargeKind).ProviderRef
	_, _, err := dbtest.InTx(context.Background(), w.pool, payments.EnterCapture, payments.CaptureRequest{ID: "cap_1", OrderID: order.ID, Reason: "test", Actor: "ada"})
	require.NoError(t, err)
	w.pass()
	capture := w.operation(order, payments.CaptureKind)
	w.call("/v1/payment_intents/"+pi+"/capture", capture.Key.Call("capture").String(), nil)
	s := w.sources()
	report := w.run(s)
	require.NoError(t, report.Err())
	require.Equal(t, []string{pi}, unsettled(result(t, report, "I2")))

	s.Provider = retold{Provider: w.gateway, intent: func(pi *payments.ListedIntent) bool {
		pi.Created = pi.Created.Add(-9 * 24 * time.Hour)
		return true
	}}
	w.requireBroken(s, "I2", pi)
	w.exec(`UPDATE operations SET state = 'stuck', error = 'it took another amount' WHERE op_key = $1`, capture.Key)
	w.requireBroken(w.sources(), "I2", pi)
}

// old returns a paid order of a month ago.
func (w *world) old() orders.Order {
	w.t.Helper()
	order := w.paid()
	w.exec(`UPDATE orders SET placed_at = placed_at - interval '30 days', paid_at = paid_at - interval '30 days' WHERE id = $1`, order.ID)
	return order
}

func TestI1_AWindowHasTheNewTipOfAnOldOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.old()
	w.tip(order, 300)
	require.NoError(t, w.run(w.lastWeek()).Err())
	w.bookTipsShort()
	broken := w.requireBroken(w.lastWeek(), "I1", name(order))
	require.Contains(t, broken.Violations[0].Detail, "tip 1: ")
}

func TestI2_AWindowHasTheNewSecondChargeOfAnOldOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.old()
	key := w.closed(order, operations.Declined)
	second := w.intent(key, "pm_card_visa")
	w.exec(`UPDATE operations SET provider_ref = $2 WHERE op_key = $1`, key, second)
	w.requireBroken(w.lastWeek(), "I2", second)
	w.requireBroken(w.sources(), "I1", name(order))
}
