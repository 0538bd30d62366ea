package payments_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
)

func TestCapture_PartialCaptureReleasesTheRest(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	intent := f.IntentID(order)
	require.Contains(t, string(f.Op(payments.InitialChargeKey(order.PublicID, 1)).Result), `"authorized"`)
	require.Empty(t, f.Charged())
	f.RequireInvariants()

	f.Succeed(f.RequestCapture(order, "cap_1", 2000))
	require.Equal(t, []int64{2000}, f.Charged())
	require.EqualValues(t, 2000, f.Order(order).AmountCaptured.Amount)
	require.Equal(t, 1, f.Messages(orders.TopicPaid))
	require.Equal(t, 1, f.Messages(payments.TopicCaptured))
	require.Zero(t, f.Intent(intent).AmountCapturable)
	require.Equal(t, apperr.Invalid, apperr.KindOf(tryRefund(f, order, "rfd_1", 2001)))

	// Stripe lists the released 1600 as a refund too. Only the real refund may be imported.
	f.RefundInStripe(intent, 1600)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	require.Equal(t, 1600, f.Count(`SELECT sum(amount) FROM refunds`))
	f.Succeed(f.RequestRefund(order, "rfd_1", 0))
	require.ElementsMatch(t, []int64{1600, 400}, f.Refunded())
	f.RequireInvariants()
}

func TestVoid_CancelsTheOrder(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	intent := f.Succeed(f.RequestVoid(order, "void_1")).ProviderRef
	require.Empty(t, f.Charged())
	require.Equal(t, orders.Canceled, f.Order(order).State)
	require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(intent).Status)
	require.Equal(t, 1, f.Messages(payments.TopicVoided))

	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	require.Zero(t, f.Count(`SELECT count(*) FROM refunds`))
	require.Equal(t, apperr.Conflict, apperr.KindOf(tryCapture(f, order, "cap_1", 0)))
	require.Equal(t, apperr.Conflict, apperr.KindOf(tryVoid(f, order, "void_2")))
	require.Equal(t, apperr.Conflict, apperr.KindOf(tryRefund(f, order, "rfd_1", 0)))
	f.RequireInvariants()
}

// https://github.com/reactioncommerce/reaction/issues/4726
func TestCapture_FailsAfterTheAuthorizationExpires(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	key := f.RequestCapture(order, "cap_1", 0)
	f.Advance(8 * 24 * time.Hour)

	require.Equal(t, once.Failed, f.Run(key).Outcome)
	require.Equal(t, 1, f.Messages(payments.TopicCaptureFailed))
	require.Equal(t, orders.Canceled, f.Order(order).State)
	require.Contains(t, f.Order(order).Reason, "expired")
	require.Equal(t, apperr.Conflict, apperr.KindOf(tryVoid(f, order, "void_1")))
	require.Empty(t, f.Charged())
	f.RequireInvariants()
}

func TestCapture_IsRetriedAfterTheKeyWindow(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	key := f.RequestCapture(order, "cap_1", 0)
	runWithFault(f, key, "error_500_without_effect", pt.CaptureIntent)
	f.Advance(21 * time.Hour)

	f.Succeed(key)
	require.Equal(t, []int64{3600}, f.Charged())
	f.RequireInvariants()
}

func TestCapture_InStripeIsRecordedOnce(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	unrecorded, charge := f.PlaceWith("", payments.Method{PaymentMethod: pt.Visa, Capture: payments.CaptureManual})
	runWithFault(f, charge, "drop_after", pt.ConfirmIntent)
	idle, voiding, capturing := f.Authorized(), f.Authorized(), f.Authorized()
	void, capture := f.RequestVoid(voiding, "void_1"), f.RequestCapture(capturing, "cap_1", 0)
	rejectWrites(f, "/capture", "Invalid request")
	require.Equal(t, once.Stuck, f.Run(capture).State)

	all := []orders.Order{unrecorded, idle, voiding, capturing}
	for _, order := range all {
		f.CaptureInStripe(f.IntentID(order), 900)
	}
	f.Succeed(charge)
	require.Equal(t, 1, f.Messages(payments.TopicSyncAuthorization))
	for _, order := range slices.Repeat(all, 2) {
		require.NoError(t, f.Service.SyncAuthorization(t.Context(), f.IntentID(order)))
		require.Equal(t, orders.Paid, f.Order(order).State)
		require.EqualValues(t, 900, f.Order(order).AmountCaptured.Amount)
	}
	require.Equal(t, once.Failed, f.Op(void).Outcome)
	require.Equal(t, once.Failed, f.Op(capture).Outcome)
	require.Equal(t, 4, f.Count(`SELECT count(*) FROM captures WHERE state = 'succeeded' AND op_key IS NULL`))
	f.RequireInvariants()
}

func TestCapture_OfTheSameAmountInStripeSucceeds(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	key := f.RequestCapture(order, "cap_1", 900)
	f.CaptureInStripe(f.IntentID(order), 900)

	f.Succeed(key)
	require.NoError(t, f.Service.SyncAuthorization(t.Context(), f.IntentID(order)))
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM captures`))
	require.Equal(t, 1, f.Messages(payments.TopicCaptured))
	require.EqualValues(t, 900, f.Order(order).AmountCaptured.Amount)
	f.RequireInvariants()
}

func TestCapture_OfAnotherAmountIsStuckUntilAbandoned(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	restore := f.Backup()
	f.Succeed(f.RequestCapture(order, "cap_1", 1200))
	restore()

	key := f.RequestCapture(order, "cap_1", 900)
	require.Equal(t, payments.ReasonAmountMismatch, f.Run(key).Reason)
	require.Equal(t, orders.Authorized, f.Order(order).State)

	op := f.Abandon(key)
	require.Equal(t, once.Failed, op.Outcome, op.Error)
	require.Contains(t, op.Error, "$12.00 was captured")
	require.EqualValues(t, 1200, f.Order(order).AmountCaptured.Amount)
	f.RequireInvariants()
}

func TestCapture_RefusalKeepsTheAuthorization(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	const body = `{"error": {"type": "invalid_request_error", "code": "amount_too_large", "message": "Too much"}}`
	f.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPost {
			http.Error(w, body, http.StatusBadRequest)
		}
		return r.Method == http.MethodPost
	})
	op := f.Run(f.RequestCapture(order, "cap_1", 0))
	require.Equal(t, once.Failed, op.Outcome)
	require.Contains(t, op.Error, "Too much")
	require.Equal(t, orders.Authorized, f.Order(order).State)
}

func TestSyncAuthorization_RecreatesOnlyACaptureThatTookEffect(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	intent := f.IntentID(order)
	f.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		fmt.Fprintf(w, `{"id": %q, "status": "canceled", "cancellation_reason": "expired", "currency": "usd",
			"metadata": {%q: "cap_1"}}`, intent, stripe.MetadataCapture)
		return true
	})
	require.NoError(t, f.Service.SyncAuthorization(t.Context(), intent))
	require.Equal(t, orders.Canceled, f.Order(order).State)
	captures, err := payments.Captures(t.Context(), f.Pool, order.ID)
	require.NoError(t, err)
	require.Len(t, captures, 1)
	require.True(t, captures[0].Void)
	require.Equal(t, "the authorization expired", captures[0].Reason)
}
