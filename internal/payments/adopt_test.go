package payments_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
)

// payOrderInStripe makes an order's initial payment without the shop, like one that a restore has erased.
func payOrderInStripe(f *pt.Fixture, orderPublicID, overrides string) (intent string) {
	return f.PayInStripe(fmt.Sprintf("amount=3600&metadata[order_id]=%s&metadata[payment_id]=%[1]s&%s",
		orderPublicID, overrides))
}

// orphanOfLostOrder returns an open orphan, and a function that places the orphan's order again.
func orphanOfLostOrder(f *pt.Fixture) (intent string, resend func() (orders.Order, once.Key)) {
	id := "ord_" + orders.NewToken()
	intent = payOrderInStripe(f, id, "")
	requireIntentFinding(f, intent, payments.FindingOrphan)
	return intent, func() (orders.Order, once.Key) { return f.PlaceWith(id, payments.Method{PaymentMethod: pt.Visa}) }
}

func requireIntentFinding(f *pt.Fixture, intent string, want payments.Finding) {
	f.T.Helper()
	pi := f.Intent(intent)
	finding, err := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log).CompareIntent(f.T.Context(), pi)
	require.NoError(f.T, err, pi.Metadata)
	require.Equal(f.T, want, finding, pi.Metadata)
}

func TestAdoption_TakesOnlyAdditionalPaymentsThatFitTheOrder(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := partiallyCaptured(f)
	f.Abandon(f.RequestCharge(order, "pay_abandoned", payments.Tip, 100))
	for _, tc := range []struct {
		id, purpose string
		amount      int
		want        payments.Finding
	}{
		{"pay_1", "gift", 100, payments.FindingOrphan},
		{"invoice_1", "tip", 100, payments.FindingOrphan},
		{"pay_abandoned", "tip", 100, payments.FindingOrphan},
		{"pay_2", "partial", 1601, payments.FindingOrphan},
		{"pay_3", "partial", 1600, payments.FindingStale},
		{"pay_4", "tip", 5000, payments.FindingStale},
	} {
		requireIntentFinding(f, f.PayInStripe(fmt.Sprintf(
			"amount=%d&metadata[order_id]=%s&metadata[payment_id]=%s&metadata[purpose]=%s",
			tc.amount, order.PublicID, tc.id, tc.purpose)), tc.want)
	}
	require.Len(t, f.Orphans(), 4)
	require.Equal(t, 6600, f.Count(`SELECT sum(amount) FROM charges WHERE state = 'requested'`))
}

func TestAdoption_StartsNoNeedlessAttempt(t *testing.T) {
	t.Parallel()
	f := pt.New(t)

	// The relay has yet to enqueue the first attempt.
	order, _ := f.Place(pt.Visa)
	f.Exec(`DELETE FROM charges; DELETE FROM operation_events; DELETE FROM operations`)
	requireIntentFinding(f, payOrderInStripe(f, order.PublicID, ""), payments.FindingStale)
	require.Zero(t, f.Count(`SELECT count(*) FROM charges`))

	// The PaymentIntent holds no money.
	order, key := f.Place(pt.Declined)
	requireIntentFinding(f, f.Run(key).ProviderRef, payments.FindingNone)
	voided := payOrderInStripe(f, order.PublicID, "capture_method=manual")
	f.API(http.MethodPost, "/v1/payment_intents/"+voided+"/cancel", nil, nil)
	requireIntentFinding(f, voided, payments.FindingNone)
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)

	// Another payment of the order is settled.
	intent, resend := orphanOfLostOrder(f)
	settle(f, intent, 0)
	order, key = resend()
	requireIntentFinding(f, intent, payments.FindingNone)
	require.Equal(t, once.Canceled, f.Run(key).Outcome)
	requireIntentFinding(f, payOrderInStripe(f, order.PublicID, ""), payments.FindingOrphan)
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)

	// The charge finds the payment refunded, and ends, while a sync is reading Stripe.
	intent, resend = orphanOfLostOrder(f)
	f.RefundInStripe(intent, 3600)
	requireIntentFinding(f, intent, payments.FindingNone)
	order, key = resend()
	afterNextResponse(f, http.MethodGet, func() { f.Run(key) })
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)
}

func TestAdoption_DependsOnWhetherTheCustomerHasTheMoneyBack(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	for status, want := range map[string]orders.State{"won": orders.Paid, "lost": orders.PaymentFailed} {
		intent, resend := orphanOfLostOrder(f)
		f.SetDispute(intent, status, 0)
		f.Notify("charge.dispute.closed", intent)
		f.Exec(`DELETE FROM orphan_disputes`) // 0.5.0 records none
		order, key := resend()
		f.Fault("html_502", "GET /v1/disputes", 1)
		if f.Run(key); status == "lost" {
			require.Equal(t, once.Waiting, f.Op(key).State, "a failed read does not confirm the return")
			f.Run(key)
		}
		f.ClearFaults()
		require.Equal(t, want, f.Order(order).State, status)
	}

	// A charge stays marked as disputed even if the dispute has returned nothing, or only a part.
	for dispute, refunded := range map[string]int64{"": 3600, "won": 3600, "warning_closed": 3600, "lost": 2600} {
		intent, resend := orphanOfLostOrder(f)
		refund := f.RefundInStripe(intent, refunded)
		if dispute != "" {
			f.SetDispute(intent, dispute, 1000)
		}
		f.Notify("refund.created", intent)
		f.SetRefundStatus(refund, "failed", "declined")
		_, key := resend()
		require.Equal(t, once.Waiting, f.Run(key).State, "still recorded as returned, with dispute %q", dispute)
		requireIntentFinding(f, intent, payments.FindingStale)
		require.Equal(t, intent, f.Succeed(key).ProviderRef)
	}
	require.Len(t, f.Charged(), 6)
}

func TestAdoption_DuringAComparisonIsFinal(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	intent, resend := orphanOfLostOrder(f)
	f.SetDispute(intent, "needs_response", 0)
	afterNextResponse(f, "GET /v1/disputes", func() {
		_, key := resend()
		f.Succeed(key)
	})
	requireIntentFinding(f, intent, payments.FindingNone)
	f.RunSyncs()
	require.Equal(t, payments.Exceptions{Disputes: 1}, f.Exceptions())
}

func TestCharge_CatchesUpWithoutEvents(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	for _, adopted := range []bool{false, true} {
		order, key := f.PlaceWith("", payments.Method{PaymentMethod: pt.Visa, Capture: payments.CaptureManual})
		_, automatic := f.Place(pt.Visa)
		var intents []string
		for _, key := range []once.Key{key, automatic} {
			if adopted { // the changes below come after the charge has read Stripe
				confirmInStripe(f, createUnderKey(f, key, 3600))
				intents = append(intents, f.Succeed(key).ProviderRef)
			} else {
				intents = append(intents, f.LoseResponse(key, pt.ConfirmIntent).ProviderRef)
			}
		}
		f.CaptureInStripe(intents[0], 900)
		refund := f.RefundInStripe(intents[1], 100)
		f.SetDispute(intents[1], "needs_response", 500)
		if !adopted {
			f.Succeed(key)
			f.Succeed(automatic)
		}

		f.RunSyncs()
		require.EqualValues(t, 900, f.Order(order).AmountCaptured.Amount)
		require.Equal(t, 1, f.Count(`SELECT count(*) FROM refunds WHERE provider_ref = $1`, refund))
		require.Equal(t, 1, f.Count(`SELECT count(*) FROM disputes WHERE provider_ref = $1`, f.DisputeID(intents[1])))
	}
}

// The charge may have read Stripe before the change that the sync is for.
func TestSyncIntent_IsRetriedIfItOverlapsTheCharge(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	afterNextResponse(f, "POST /v1/payment_intents/", func() {
		assert.ErrorIs(t, f.Service.SyncIntent(t.Context(), f.IntentID(order)), payments.ErrNotRecorded)
	})
	f.Succeed(key)

	_, waiting := f.Place(pt.Visa)
	intent := f.LoseResponse(waiting, pt.ConfirmIntent).ProviderRef
	afterNextResponse(f, http.MethodGet, func() { f.Succeed(waiting) })
	require.ErrorIs(t, f.Service.SyncIntent(t.Context(), intent), payments.ErrNotRecorded)
	require.Empty(t, f.Orphans())
}

func TestCompareIntent_LeavesAnUnpaidIntentForItsOrderToCancel(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	unpaid := payOrderInStripe(f, order.PublicID, "metadata[generation]=1&payment_method="+pt.ThreeDSecure)
	requireIntentFinding(f, unpaid, payments.FindingNone)

	f.Succeed(key)
	require.EqualValues(t, "canceled", f.Intent(unpaid).Status, "the customer could still complete it")
}

func TestCompareIntent_LeavesAnUnpaidChargeAlone(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	_, key := f.Place(pt.Visa)
	f.Fault("invalid_request", pt.ConfirmIntent, 1)
	intent := f.Run(key).ProviderRef
	requireIntentFinding(f, intent, payments.FindingNone)

	f.API(http.MethodPost, "/v1/payment_intents/"+intent+"/cancel", nil, nil)
	requireIntentFinding(f, intent, payments.FindingStale)
	require.Equal(t, once.Stuck, f.Op(key).State, "only money at Stripe resumes a stuck charge")
}
