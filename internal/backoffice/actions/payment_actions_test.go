package actions_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/orders"
	"shop/internal/payments"
)

func returnOf(intent string) actions.Request {
	r := request(actions.ReturnPayment, "")
	r.PaymentIntent = intent
	return r
}

func TestRefund_RefusesAFormThatHasAlreadyRefunded(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	key := f.paidCharge()
	require.Zero(t, f.describe(actions.Refund, key).ApprovalThreshold)
	form := refund(key, 0)
	f.perform(form)
	require.Equal(t, 1, f.audited(`after @> '{"amount": 3600, "currency": "usd"}'`))
	requireConflict(t, "already created refund", f.try(form))
	requireConflict(t, "fully refunded", f.try(refund(key, 1)))
	require.Contains(t, f.describe(actions.Ship, key).Unavailable, "fully refunded")
}

func TestActions_LeaveOutWhatAChargebackHasTaken(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order, intent := f.owed(2000)
	key := chargeOf(order)
	dispute := func(status string, amount int64) {
		f.SetDispute(intent, status, amount)
		f.Notify("charge.dispute.updated", intent)
	}
	require.Contains(t, f.describe(actions.Ship, key).Warning, "is owed $20.00")

	dispute("warning_needs_response", 1000)
	require.Contains(t, f.describeSettle(intent).Warning, "open inquiry")
	require.EqualValues(t, 3600, f.describe(actions.Refund, key).Amount.Amount)

	dispute("needs_response", 1000)
	require.Contains(t, f.describeSettle(intent).Warning, "open dispute")
	require.Regexp(t, `up to \$26.00.*taken part of the payment`, f.describe(actions.Refund, key).Description)
	require.Contains(t, f.describe(actions.Ship, key).Unavailable, "disputed")

	dispute("under_review", 3600)
	requireConflict(t, "chargeback has taken the money", f.try(refund(key, 100)))
}

func TestReturnPayment_IsRefusedDuringAChargebackAndAfterASettlement(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	intent := f.PayInStripe("")
	f.SetDispute(intent, "needs_response", 500)
	f.sync(intent)
	shown, err := f.actions.DescribeReturn(t.Context(), intent, ada)
	require.NoError(t, err)
	require.Contains(t, shown.Unavailable, "A chargeback has taken $5.00")

	f.SetDispute(intent, "won", 0)
	f.sync(intent)
	require.Contains(t, f.describeSettle(intent).Warning, "takes no other card")
	f.perform(f.settleForm(intent, 777))
	require.Equal(t, 1, f.audited(`subject_id = $1`, intent))
	requireConflict(t, "already been returned", f.try(returnOf(intent)))

	_, undo := f.undoForm()
	f.perform(undo)
	f.perform(returnOf(intent))
}

func TestShip_DescribesEachStateOfTheOrder(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	voided := chargeOf(f.Authorized())
	require.Contains(t, f.describe(actions.Ship, voided).Description, "Captures $36.00")
	f.Succeed(f.created(f.perform(request(actions.Void, voided))))
	require.Contains(t, f.describe(actions.Ship, voided).Unavailable, "voided")
	requireConflict(t, "Nothing has been captured", f.try(refund(voided, 0)))

	order := f.Paid()
	ship := request(actions.Ship, chargeOf(order))
	ship.Confirmed = false // nothing is left to capture
	shipment := f.created(f.perform(ship))
	requireConflict(t, "already been requested", f.try(ship))

	f.RefundInStripe(f.IntentID(order), 100)
	require.Equal(t, payments.ReasonPaymentInDoubt, f.Run(shipment).Reason)
	require.Contains(t, f.describe(actions.Ship, ship.Key).Description, "accepts the reasons")
	f.perform(ship)
	_, err := f.Ops.Run(t.Context(), shipment, nil)
	require.NoError(t, err)
	requireConflict(t, "already shipped", f.try(ship))
}

// See https://github.com/woocommerce/woocommerce-gateway-stripe/issues/357.
func TestShip_NamesAPartialCapture(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order := f.Authorized()
	require.Empty(t, f.describe(actions.Ship, chargeOf(order)).Warning)
	f.Succeed(f.RequestCapture(order, "cap_1", 2000))
	require.Contains(t, f.describe(actions.Ship, chargeOf(order)).Warning, "Only $20.00 of the order's $36.00")
	f.Succeed(f.RequestCharge(order, "pay_rest", payments.Balance, 1600))
	require.Empty(t, f.describe(actions.Ship, chargeOf(order)).Warning)
}

func TestAbandon_FailsAShipmentOnlyIfItIsStuck(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order := f.Paid()
	key := f.set(f.RequestShipment(order), `deadline_at = now()`)
	requireConflict(t, "does not apply", f.try(request(actions.Abandon, key)))

	receipt := f.set(f.stuckReceipt(), `subject_id = `+order.SubjectID())
	f.perform(request(actions.Abandon, receipt))
	require.Equal(t, orders.ShipmentRequested, f.Order(order).Shipment.State)

	require.Contains(t, f.describe(actions.Abandon, f.markStuck(key)).Description, "never be marked shipped")
	f.perform(request(actions.Abandon, key))
	require.Equal(t, once.Canceled, f.Op(key).Outcome)
	require.Equal(t, orders.ShipmentFailed, f.Order(order).Shipment.State)
}
