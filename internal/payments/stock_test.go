package payments_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
)

// stocked returns a fixture with enough mugs for one order.
func stocked(t *testing.T) *pt.Fixture {
	t.Parallel()
	f := pt.New(t)
	setMugs(f, 2)
	return f
}

func setMugs(f *pt.Fixture, n int) {
	f.InTx(func(tx pgx.Tx) error { return orders.SetStock(f.T.Context(), tx, "enamel-mug", &n) })
}

func requireMugs(f *pt.Fixture, want int) {
	f.T.Helper()
	require.Equal(f.T, want, f.Count(`SELECT stock FROM products WHERE sku = 'enamel-mug'`))
}

// https://github.com/shopperlabs/shopper/issues/607
func TestStock_FailedPaymentHoldsNothing(t *testing.T) {
	f := stocked(t)
	order, key := f.Place(pt.Declined)
	f.Run(key)
	requireMugs(f, 2)
	f.Run(f.RequestRetry(order, 1, pt.Declined))
	requireMugs(f, 2)
	f.Succeed(f.RequestRetry(order, 2, pt.Visa))
	requireMugs(f, 0)
	f.RequireInvariants()
}

func TestStock_IsReservedAgainIfAChargeThatReleasedItPays(t *testing.T) {
	f := stocked(t)
	order, key := f.Place(pt.Visa)
	rejectWrites(f, "/confirm", "Refused.")
	require.Equal(t, once.Stuck, f.Run(key).State)
	f.Configure(stripe.Config{})
	f.InTx(func(tx pgx.Tx) error { return orders.ReleaseStock(t.Context(), tx, order.ID) })
	requireMugs(f, 2)
	f.RequireInvariants()
	require.True(t, f.Retry(key).Succeeded())
	requireMugs(f, 0)
}

func TestStock_UnansweredAuthenticationDoesNotHoldWithoutLimit(t *testing.T) {
	f := stocked(t)
	ignore := func(key once.Key) {
		f.Run(key)
		f.Advance(16 * time.Minute)
		require.Equal(t, once.Canceled, f.Run(key).Outcome)
	}
	order, key := f.Place(pt.ThreeDSecure)
	ignore(key)
	ignore(f.RequestRetry(order, 1, pt.ThreeDSecure))
	require.Equal(t, apperr.Conflict, apperr.KindOf(tryRetry(f, order, 2)))
	requireMugs(f, 2)
}

// https://github.com/woocommerce/woocommerce/issues/7848
func TestStock_ReturnsAfterFullRefundBeforeShipping(t *testing.T) {
	f := stocked(t)
	order := f.Paid()
	f.Succeed(f.RequestRefund(order, "rfd_1", 600))
	requireMugs(f, 0)
	f.RefundInStripe(f.IntentID(order), 3000)
	f.Notify("charge.refunded", f.IntentID(order))
	requireMugs(f, 2)

	shipped := f.Paid()
	f.Succeed(f.RequestShipment(shipped))
	f.Succeed(f.RequestRefund(shipped, "rfd_2", 0))
	requireMugs(f, 0)

	setMugs(f, 2)
	withdrawn := f.Paid()
	setMugs(f, 0)
	f.Succeed(f.RequestRefund(withdrawn, "rfd_3", 0))
	requireMugs(f, 0)
}

func TestStock_IsTakenAgainIfTheRefundFails(t *testing.T) {
	for name, resold := range map[string]bool{"available": false, "resold": true} {
		t.Run(name, func(t *testing.T) {
			f := stocked(t)
			order, charge := f.Place("pm_card_refundFail")
			intent := f.Succeed(charge).ProviderRef
			shipment := f.RequestShipment(order)
			f.Succeed(f.RequestRefund(order, "rfd_1", 0))
			requireMugs(f, 2)
			f.RequireInvariants()
			if resold {
				f.Paid()
			}

			f.Advance(time.Minute)
			f.Notify("refund.updated", intent)
			requireMugs(f, 0)
			f.RequireInvariants()
			require.Equal(t, resold, f.Count(`SELECT count(*) FROM alerts WHERE code = 'paid_without_stock'`) == 1)
			settle(f, intent, 0) // the customer takes the goods instead
			require.Equal(t, resold, f.Run(shipment).Reason == payments.ReasonOutOfStock)
			require.Equal(t, resold, f.Order(order).Shipment.ShippedAt == nil)
		})
	}
}

func TestStock_IsReleasedByALostDispute(t *testing.T) {
	f := stocked(t)
	_, charge := f.Place(disputedCard)
	intent := f.Succeed(charge).ProviderRef
	syncDisputeAs(f, intent, "under_review")
	requireMugs(f, 0)
	syncDisputeAs(f, intent, "lost")
	requireMugs(f, 2)
	f.RequireInvariants()
	syncDisputeAs(f, intent, "won") // an issuer can reverse its decision
	requireMugs(f, 0)
	f.RequireInvariants()
}

func TestStock_IsKeptIfADisputeIsRecordedBeforeTheCapture(t *testing.T) {
	f := stocked(t)
	intent := f.IntentID(f.Authorized())
	f.CaptureInStripe(intent, 3600)
	f.SetDispute(intent, "needs_response", 0)
	require.NoError(t, f.Service.SyncDispute(t.Context(), payments.SyncRequest{PaymentIntent: intent}))
	requireMugs(f, 0)
}
