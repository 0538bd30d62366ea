package payments_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
)

// shipAgain requests a shipment and runs it as a worker would, which is not a status check.
func shipAgain(f *pt.Fixture, order orders.Order) once.Operation {
	op, err := f.Ops.Run(f.T.Context(), f.RequestShipment(order), nil)
	require.NoError(f.T, err)
	return op
}

// https://github.com/Automattic/woocommerce-payments/issues/1195
func TestShipment_IsRefusedAfterAPendingRefundInStripe(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, charge := f.Place("pm_card_pendingRefund")
	f.RefundInStripe(f.Succeed(charge).ProviderRef, 3600)

	op := f.Run(f.RequestShipment(order)) // no event has arrived
	require.Equal(t, payments.ReasonNotPaid, op.Reason)
	require.Contains(t, op.Error, "fully refunded")
	require.ErrorContains(t, tryShip(f, order), "fully refunded")
	require.Zero(t, f.Messages(orders.TopicShipped))
	f.RequireInvariants()
}

func TestShipment_IsHeldOnceForEachNewRefundInStripe(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	intent := f.IntentID(order)
	f.RefundInStripe(intent, 100)
	f.Notify("charge.refunded", intent) // known before the request

	key := f.RequestShipment(order)
	first := f.RefundInStripe(intent, 200)
	op := f.Run(key)
	require.Equal(t, payments.ReasonPaymentInDoubt, op.Reason)
	require.Contains(t, op.Error, first)
	require.NoError(t, onceadmin.NewCommands(f.Pool).Retry(t.Context(), op, nil))
	op, err := f.Ops.Run(t.Context(), key, nil)
	require.NoError(t, err)
	require.Equal(t, once.Stuck, op.State, "only a new request accepts it")

	second := f.RefundInStripe(intent, 300)
	f.Notify("charge.refunded", intent)
	require.Contains(t, shipAgain(f, order).Error, second)

	f.Succeed(f.RequestRefund(order, "rfd_1", 400))
	require.True(t, shipAgain(f, order).Succeeded())
	f.RequireInvariants()
}

func TestShipment_IsHeldForADoubtfulPaymentIntent(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	for reason, response := range map[string]struct {
		status int
		body   string
	}{
		"35.00": {200, `{"id": "pi_1", "amount_received": 3500, "currency": "usd"}`},
		"prv_1": {200, `{"id": "pi_1", "amount_received": 3600, "currency": "usd", "review": "prv_1"}`},
		"fraudulent": {200, `{"id": "pi_1", "amount_received": 3600, "currency": "usd",
			"latest_charge": {"id": "ch_1", "fraud_details": {"user_report": "fraudulent"}}}`},
		"ch_2": {200, `{"id": "pi_1", "amount_received": 3600, "currency": "usd",
			"latest_charge": {"id": "ch_2", "fraud_details": {"stripe_report": "fraudulent"}}}`},
		"not find": {404, `{"error": {"type": "invalid_request_error", "code": "resource_missing"}}`},
	} {
		f.Intercept(func(http.ResponseWriter, *http.Request) bool { return false })
		order := f.Paid()
		f.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Request-Id", "req_1")
			w.WriteHeader(response.status)
			_, _ = w.Write([]byte(response.body))
			return true
		})
		op := f.Run(f.RequestShipment(order))
		require.Equal(t, payments.ReasonPaymentInDoubt, op.Reason, op.Error)
		require.Contains(t, op.Error, reason)
		require.ErrorContains(t, tryShip(f, order), "on hold", "a client's retry does not accept the doubt")
		require.True(t, shipAgain(f, order).Succeeded())
	}
}

func TestShipment_MakesOneRequest(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	key := f.RequestShipment(f.Paid())
	before := len(f.Requests())
	f.Succeed(key)
	require.Len(t, f.Requests(), before+1)
}

func TestShipment_IsHeldIfLessWasCapturedInStripe(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	key := f.RequestShipment(order)
	f.CaptureInStripe(f.IntentID(order), 100)
	f.Run(latestCapture(f, order))

	op := f.Run(key)
	require.Equal(t, payments.ReasonPaymentInDoubt, op.Reason, op.Error)
	require.Contains(t, op.Error, "Only $1.00 of $36.00")

	f.RequestShipment(order)
	require.NoError(t, tryShip(f, order), "a client's retry is a duplicate of the operator's request")
	require.Equal(t, once.Stuck, f.Run(key).State, "a status check shows the doubts again")
	require.True(t, shipAgain(f, order).Succeeded())
}

func TestShipment_IsHeldForARefundThatARestoreErased(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	key := f.RequestShipment(order)
	restore := f.Backup()
	f.Succeed(f.RequestRefund(order, "rfd_1", 3500))
	restore()

	op := f.Run(key)
	require.Equal(t, payments.ReasonPaymentInDoubt, op.Reason, op.Error)
	require.Contains(t, op.Error, "$35.00")
}

func TestShipment_WaitsForNeitherACanceledNorARunningRefund(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, intent := playStory(f, "pm_card_pendingRefund", "")
	key, refund := f.RequestShipment(order), f.RefundInStripe(intent, 3600)
	f.Notify("refund.created", intent)
	f.SetRefundStatus(refund, "canceled", "") // no event arrives
	f.Succeed(key)

	order = f.Paid()
	key = f.RequestShipment(order)
	f.SetRefundStatus(f.Succeed(f.RequestRefund(order, "rfd_1", 3500)).ProviderRef, "canceled", "")
	running := f.RequestRefund(order, "rfd_2", 100)
	refundWithMetadata(f, order, running, 100)
	_, err := f.Ops.Claim(t.Context(), running, nil)
	require.NoError(t, err)
	f.Succeed(key)
}

func TestShipment_DoesNotAcceptADoubtThatAnotherReasonHasHidden(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	key := f.RequestShipment(order)
	run := func() once.Reason { // unlike f.Run, not as a status check
		op, err := f.Ops.Run(t.Context(), key, nil)
		require.NoError(t, err)
		return op.Reason
	}
	f.RefundInStripe(f.IntentID(order), 100)
	require.Equal(t, payments.ReasonPaymentInDoubt, run())

	rest := f.RequestRefund(order, "rfd_1", 3500)
	require.NoError(t, onceadmin.NewCommands(f.Pool).Retry(t.Context(), f.Op(key), nil))
	require.Equal(t, payments.ReasonNotPaid, run())
	f.Abandon(rest)

	f.RequestShipment(order)
	require.Equal(t, payments.ReasonPaymentInDoubt, run())
}
