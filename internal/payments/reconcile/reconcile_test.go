package reconcile_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/oncestripe"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
)

func newReconciler(f *paymentstest.Fixture) *reconcile.Reconciler {
	return reconcile.New(f.Pool, f.Ops, f.Gateway, f.Installation, f.Log)
}

func run(f *paymentstest.Fixture) reconcile.Report {
	f.T.Helper()
	report, err := newReconciler(f).Run(f.T.Context())
	require.NoError(f.T, err)
	return report
}

func TestRun_FetchesMissedEvents(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.ThreeDSecure)
	f.Authenticate(f.Run(key).ProviderRef, "approve")

	first := run(f)
	require.Positive(t, first.Events)
	require.Len(t, first.Missed, first.Events)

	require.Zero(t, f.Count(`SELECT count(*) FROM event_bodies`), "no payload is recorded")

	checks := f.Messages(payments.TopicCheck)
	for _, e := range f.StripeEvents() {
		require.EqualValues(t, 1, f.Receive(e).Replays, "a late webhook is a duplicate")
	}
	require.Equal(t, checks, f.Messages(payments.TopicCheck))
	f.RunSyncs()
	f.RequirePaidOnce(order, key)

	const activity = `SELECT (SELECT sum(replays) FROM operations) + (SELECT count(*) FROM operation_events)`
	before := f.Count(activity)
	second := run(f)
	require.Equal(t, before, f.Count(activity), "stored events are left alone")
	require.Equal(t, first.Events, second.Events, "runs overlap")
	require.Empty(t, second.Missed)
}

func TestRun_CatchesUpAndThenReadsIncrementally(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	for range 3 {
		f.Paid()
		f.Advance(49 * time.Hour)
	}
	f.Fault("error_500_without_effect", "GET /v1/events", 1)
	report, err := newReconciler(f).Run(t.Context())
	require.Error(t, err)
	require.Equal(t, 3, report.Compared)

	report = run(f)
	require.Zero(t, report.Compared)
	require.Equal(t, 6, report.Events, "two events per charge")
	require.Empty(t, report.Missed, "the payments are already recorded")
	require.Zero(t, run(f).Events)

	report, err = newReconciler(f).All(t.Context())
	require.NoError(t, err)
	require.Equal(t, 3, report.Compared)
}

func TestRun_ResumesInterruptedScan(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	f.Paid()
	windows := make(chan string, 100)
	f.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v1/refunds" {
			return false
		}
		if windows <- r.URL.Query().Get("created[gte]"); len(windows) != 2 {
			return false
		}
		w.WriteHeader(http.StatusBadGateway)
		return true
	})

	report, err := newReconciler(f).Run(t.Context())
	require.ErrorAs(t, err, new(*oncestripe.Error))
	require.Positive(t, report.Events, "events are fetched regardless")

	require.Equal(t, 1, run(f).Compared)
	require.Equal(t, 1, run(f).Compared, "runs overlap")
	first, failed, resumed := <-windows, <-windows, <-windows
	require.NotEqual(t, first, failed)
	require.Equal(t, failed, resumed)
}

// Billing, Payment Links and other installations may use the same account.
func TestRun_IgnoresOtherUsersOfAccount(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	for _, owner := range []string{"metadata[installation]=", "metadata[installation]=other&metadata[order_id]=ord_1"} {
		f.PayInStripe(owner)
		f.PayInStripe(owner + "&capture_method=manual")
		f.RefundInStripe(f.PayInStripe(owner), 100)
		f.DisputeID(f.PayInStripe(owner + "&payment_method=pm_card_createDispute"))
	}

	var types []string
	for _, e := range f.StripeEvents() {
		types = append(types, e.Type)
		require.Regexp(t, `"ignored": ?true`, string(f.Receive(e).Result), e.Type)
	}
	require.Subset(t, types, []string{"payment_intent.succeeded", "charge.refunded", "charge.dispute.created"})

	for _, report := range []reconcile.Report{run(f), compareAll(f)} {
		require.NoError(t, report.Err())
		require.Empty(t, report.Refunds)
		require.Empty(t, report.Disputes)
	}
	require.Zero(t, f.Count(`SELECT count(*) FROM outbox_messages`))
	require.Zero(t, f.Exceptions())
	f.RequireInvariants()
}
