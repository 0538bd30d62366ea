package payments_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
)

// refundFinding compares a refund's current state in Stripe with the shop's record.
func refundFinding(f *pt.Fixture, id string) payments.Finding {
	f.T.Helper()
	remote, _, err := f.Gateway.RetrieveRefund(f.T.Context(), id)
	require.NoError(f.T, err)
	finding, _, err := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log).CompareRefund(f.T.Context(), remote)
	require.NoError(f.T, err)
	return finding
}

func TestCompareRefund_ReviewLastsWhileTheOutcomesDiffer(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, intent := playStory(f, pt.Visa, "")
	key := f.RequestRefund(order, "rfd_1", 500)
	id := refundNaming(f, intent, 500, key, "rfd_1")
	f.SetRefundStatus(id, "pending", "")
	require.Equal(t, payments.FindingStale, refundFinding(f, id), "its operation is unfinished")
	outdated, _, err := f.Gateway.RetrieveRefund(t.Context(), id)
	require.NoError(t, err)
	f.SetRefundStatus(id, "succeeded", "")
	f.Succeed(key)
	require.Equal(t, payments.FindingNone, refundFinding(f, id))

	f.Exec(`UPDATE refunds SET state = 'failed', failure_code = 'declined'`)
	require.Equal(t, payments.FindingMismatch, refundFinding(f, id))
	comparer := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log)
	for _, status := range []string{"succeeded", "failed"} {
		f.SetRefundStatus(id, status, "")
		resolved, err := comparer.RecheckReview(t.Context(), f.Reviews()[0])
		require.NoError(t, err)
		require.Equal(t, status == "failed", resolved)
	}

	finding, _, err := comparer.CompareRefund(t.Context(), outdated)
	require.NoError(t, err)
	require.Equal(t, payments.FindingNone, finding)
	require.Empty(t, f.Reviews())
}

func TestCompareIntent_IgnoresAChargeThatIsRunning(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	intent := f.LoseResponse(key, pt.ConfirmIntent).ProviderRef
	afterNextResponse(f, http.MethodGet, func() {
		comparer := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log)
		finding, err := comparer.CompareIntent(t.Context(), f.Intent(intent))
		assert.NoError(t, err)
		assert.Equal(t, payments.FindingNone, finding)
	})
	f.Run(key)
	f.RequirePaidOnce(order, key)
}
