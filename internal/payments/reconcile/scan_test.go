package reconcile_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
	"shop/internal/platform/apperr"
)

func compareSince(f *paymentstest.Fixture, since time.Time) reconcile.Report {
	f.T.Helper()
	report, err := newReconciler(f).Since(f.T.Context(), since)
	require.NoError(f.T, err)
	return report
}

func compareAll(f *paymentstest.Fixture) reconcile.Report { return compareSince(f, time.Time{}) }

// recheck reconciles a period that starts after every object was created.
func recheck(f *paymentstest.Fixture) reconcile.Report {
	return compareSince(f, time.Now().AddDate(1, 0, 0))
}

// https://github.com/woocommerce/woocommerce-gateway-stripe/issues/5691
func TestReconcile_FinishesChargeWithoutWebhooks(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.Visa)
	intent := f.LoseResponse(key, paymentstest.ConfirmIntent).ProviderRef

	require.Equal(t, []string{intent}, compareAll(f).Charges)
	f.RunSyncs()
	f.RequirePaidOnce(order, key)

	report := compareAll(f)
	require.Empty(t, report.Charges)
	require.NoError(t, report.Err())
	require.Zero(t, f.Count(`SELECT count(*) FROM payment_reviews`), "a matching payment is never under review")
}

func TestReconcile_SyncsCapture(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order := f.Authorized()
	require.Empty(t, compareAll(f).Charges)

	f.CaptureInStripe(f.IntentID(order), 900)
	require.Equal(t, []string{f.IntentID(order)}, compareAll(f).Charges)
	f.RunSyncs()
	require.Equal(t, 900, f.Count(`SELECT amount_captured FROM orders`))

	report := compareAll(f)
	require.Empty(t, report.Charges)
	require.Empty(t, report.Refunds, "the released remainder is not a refund")
}

// https://github.com/Automattic/woocommerce-payments/issues/1195
func TestReconcile_FollowsAPendingRefundOfAnyAge(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	_, key := f.Place("pm_card_pendingRefund")
	intent := f.Succeed(key).ProviderRef
	f.RefundInStripe(intent, 100)
	require.Equal(t, []string{intent}, compareAll(f).Refunds)
	f.RunSyncs()
	require.Empty(t, compareAll(f).Refunds)

	f.Advance(time.Minute)
	require.Equal(t, []string{intent}, recheck(f).Refunds)
	f.RunSyncs()
	require.Equal(t, 1, f.Messages(payments.TopicRefunded))
	f.RequireInvariants()
}

func TestReconcile_SyncsNewAndFailedRefunds(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	_, key := f.Place("pm_card_refundFail")
	intent := f.Succeed(key).ProviderRef
	f.RefundInStripe(intent, 100)
	f.RefundInStripe(intent, 100)

	for _, state := range []string{payments.StateSucceeded, payments.StateFailed} {
		require.Equal(t, []string{intent}, compareAll(f).Refunds)
		f.RunSyncs()
		require.Equal(t, 200, f.Count(`SELECT sum(amount) FROM refunds WHERE state = $1`, state))
		require.Empty(t, compareAll(f).Refunds)
		f.Advance(time.Minute)
	}
}

func TestReconcile_SyncsDisputes(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	_, key := f.Place("pm_card_createDispute")
	dispute := f.DisputeID(f.Succeed(key).ProviderRef)

	require.Equal(t, []string{dispute}, compareAll(f).Disputes)
	f.RunSyncs()
	require.Empty(t, compareAll(f).Disputes)

	f.API(http.MethodPost, "/v1/disputes/"+dispute+"/close", nil, nil)
	require.Equal(t, []string{dispute}, compareAll(f).Disputes)
	require.Equal(t, []string{dispute}, recheck(f).Disputes)
}

func TestReconcile_ReportsOrphansUntilFundsAreReturned(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	paid := f.PayInStripe("payment_method=pm_card_refundFail")
	authorized := f.PayInStripe("capture_method=manual")
	disputed := f.PayInStripe("payment_method=pm_card_createDispute")
	f.PayInStripe("confirm=false")
	f.PayInStripe("metadata[installation]=other")
	f.PayInStripe("metadata[installation]=")
	requireOrphans := func(want ...string) {
		t.Helper()
		require.ElementsMatch(t, want, recheck(f).Orphans)
		require.ElementsMatch(t, want, compareAll(f).Orphans)
		require.Len(t, f.Orphans(), len(want))
	}

	require.ErrorContains(t, compareAll(f).Err(), paid)
	require.Equal(t, 3*777, f.Count(`SELECT sum(amount) FROM unclaimed_intents`))
	require.Zero(t, f.Count(`SELECT count(*) FROM payments`))

	f.API(http.MethodPost, "/v1/payment_intents/"+authorized+"/cancel", nil, nil)
	requireOrphans(paid, disputed)
	f.API(http.MethodPost, "/v1/disputes/"+f.DisputeID(disputed)+"/close", nil, nil)
	f.RefundInStripe(paid, 700)
	requireOrphans(paid)
	f.RefundInStripe(paid, 77)
	requireOrphans()

	f.Advance(time.Minute) // the refunds fail
	compareAll(f)
	requireOrphans(paid)
}

// metadataOf returns the parameters that make a PaymentIntent the second generation of an order's initial payment.
func metadataOf(order orders.Order) string {
	return "metadata[generation]=2&metadata[order_id]=" + order.PublicID + "&metadata[payment_id]=" + order.PublicID
}

func TestReconcile_AdoptsPaymentOfAbandonedCharge(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.Visa)
	f.Abandon(key)
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)
	intent := f.PayInStripe("amount=3600&" + metadataOf(order))

	report := compareAll(f)
	require.Equal(t, []string{intent}, report.Charges)
	require.Empty(t, report.Orphans)
	require.Equal(t, intent, f.Succeed(payments.InitialChargeKey(order.PublicID, 2)).ProviderRef)
	require.Equal(t, orders.Paid, f.Order(order).State)
	require.Equal(t, []int64{3600}, f.Charged())
	require.NoError(t, compareAll(f).Err())
}

func TestReconcile_ReportsDuplicates(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	restore := f.Backup()
	order, key := f.Place(paymentstest.Visa)
	charge := f.Succeed(key)
	refund := f.Succeed(f.RequestRefund(order, "rfd_1", 500))
	require.NoError(t, compareAll(f).Err())
	f.Advance(48 * time.Hour)

	var secondRefund struct{ ID string }
	f.API(http.MethodPost, "/v1/refunds", url.Values{
		"payment_intent": {charge.ProviderRef}, "amount": {"500"}, "metadata[operation]": {string(refund.Key)},
		"metadata[refund_id]": {"rfd_1"}, "metadata[order_id]": {order.PublicID},
	}, &secondRefund)
	require.ErrorContains(t, compareAll(f).Err(), secondRefund.ID)
	f.RunSyncs()
	require.Equal(t, 1000, f.Count(`SELECT sum(amount) FROM refunds WHERE state = 'succeeded'`))

	secondIntent := f.PayInStripe(metadataOf(order))
	want := []reconcile.Duplicate{{Operation: refund.Key, Objects: []string{refund.ProviderRef, secondRefund.ID}}}
	report := compareSince(f, time.Now().Add(time.Hour))
	require.Equal(t, want, report.Duplicates, "the originals are outside the period")
	require.Equal(t, []string{secondIntent}, report.Orphans)
	require.Equal(t, "duplicate of "+charge.ProviderRef, f.Orphans()[0].Note)

	restore()
	report = compareAll(f)
	require.Len(t, report.Duplicates, 1, "the operations are lost")
	require.ElementsMatch(t, []string{charge.ProviderRef, secondIntent}, report.Orphans)
}

func TestReconcile_ReportsChargeWithWrongAmount(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.Visa)
	intent := f.PayInStripe("")
	f.Exec(`
		UPDATE operations
		SET provider_ref = $2, checkpoint = jsonb_build_object('charge', jsonb_build_object('payment_intent', $2::text))
		WHERE op_key = $1`, key, intent)

	require.Equal(t, []string{intent}, compareAll(f).Charges)
	f.RunSyncs()
	require.Equal(t, orders.NeedsReview, f.Order(order).State)
	require.Zero(t, f.Count(`SELECT count(*) FROM payments`))

	require.Empty(t, compareAll(f).Charges)
	require.Regexp(t, "^needs attention: charge: 1 stuck .*; amount mismatches: "+intent+"$", recheck(f).Err())
}

func TestReconcile_ReportsPaymentMismatchUntilCorrected(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order := f.Paid()
	f.Exec(`UPDATE payments SET amount = 3500`)

	require.Equal(t, []string{f.IntentID(order)}, compareAll(f).Reviews)
	require.Error(t, recheck(f).Err())
	require.Equal(t, "Stripe captured $36.00, but $35.00 is recorded", f.Reviews()[0].Note)
	require.Equal(t, orders.Paid, f.Order(order).State)

	f.Exec(`UPDATE payments SET amount = 3600`)
	require.NoError(t, recheck(f).Err())
}

func TestReconcile_ReportsRefundMismatchWithoutRepairingIt(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order := f.Paid()
	refund := f.Succeed(f.RequestRefund(order, "rfd_1", 1000))

	for state, amount := range map[string]int64{payments.StateSucceeded: 900, payments.StateFailed: 1000} {
		f.Exec(`UPDATE refunds SET state = $1, amount = $2`, state, amount)
		report := compareAll(f)
		require.Equal(t, []reconcile.RefundMismatch{{
			Refund: "rfd_1", ProviderRefund: refund.ProviderRef, PaymentIntent: f.IntentID(order), OrderID: order.ID,
			Amount: amount, Currency: "usd", State: state,
			ProviderAmount: 1000, ProviderCurrency: "usd", ProviderStatus: "succeeded",
		}}, report.RefundMismatches)
		require.EqualError(t, report.Err(), "needs attention: refund mismatches: "+refund.ProviderRef)
		require.Empty(t, report.Refunds)

		require.Len(t, f.Reviews(), 1)
		require.Equal(t, refund.Key, f.Reviews()[0].OpKey)
		require.EqualValues(t, amount, f.Count(`SELECT amount FROM refunds WHERE state = $1`, state))
	}

	_, err := f.Settle(f.IntentID(order), 0)
	require.NoError(t, err)
	require.NoError(t, compareAll(f).Err())
}

func TestReconcile_ReportsADuplicateRefundUntilItFailsOrIsSettled(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order := f.Paid()
	intent, key := f.IntentID(order), f.Succeed(f.RequestRefund(order, "rfd_1", 500)).Key
	duplicate := func(intent, installation string) string {
		var refund struct{ ID string }
		f.API(http.MethodPost, "/v1/refunds", url.Values{
			"payment_intent": {intent}, "amount": {"500"},
			"metadata[operation]": {string(key)}, "metadata[installation]": {installation},
		}, &refund)
		return refund.ID
	}
	f.RefundInStripe(intent, 100)
	f.RefundInStripe(intent, 100)
	duplicate(f.PayInStripe("metadata[installation]=other"), "other")
	f.SetRefundStatus(duplicate(intent, f.Installation.ID), "failed", "declined")
	require.NoError(t, compareAll(f).Err())

	id := duplicate(intent, f.Installation.ID)
	f.RunSyncs()
	f.Exec(`DELETE FROM payment_reviews WHERE provider_ref = $1`, id) // as if the sync had crashed after the import
	report := compareAll(f)
	require.Len(t, report.Duplicates, 1)
	require.Equal(t, []string{id}, report.Reviews)

	_, err := f.Settle(intent, 1)
	require.Equal(t, apperr.Invalid, apperr.KindOf(err), "nothing is owed, so nothing can have been repaid")
	_, err = f.Settle(intent, 0)
	require.NoError(t, err)
	require.NoError(t, compareAll(f).Err())
}

func TestRun_KeepsAnExceptionThatItCannotRecheck(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	intent := f.IntentID(f.Paid())
	reviewed, pending := f.RefundInStripe(intent, 100), f.RefundInStripe(intent, 100)
	f.SetRefundStatus(pending, "pending", "")
	f.SetDispute(intent, "needs_response", 0)
	compareAll(f)
	f.RunSyncs()
	f.Exec(`UPDATE refunds SET state = 'failed' WHERE provider_ref = $1`, reviewed)
	compareAll(f)
	before := f.Exceptions()
	require.EqualValues(t, 1, before.Reviews)
	f.SetRefundStatus(reviewed, "pending", "") // only the recheck retrieves it now

	for _, id := range []string{reviewed, pending, f.DisputeID(intent)} {
		for status, code := range map[int]string{http.StatusNotFound: "resource_missing", http.StatusBadRequest: ""} {
			f.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				if !strings.HasSuffix(r.URL.Path, id) {
					return false
				}
				w.Header().Set("Request-Id", "req_1")
				w.WriteHeader(status)
				fmt.Fprintf(w, `{"error": {"type": "invalid_request_error", "code": %q}}`, code)
				return true
			})
			_, err := newReconciler(f).All(t.Context())
			require.Equal(t, status == http.StatusNotFound, err == nil, "%d for %s: %v", status, id, err)
			require.Equal(t, before, f.Exceptions())
		}
	}
}
