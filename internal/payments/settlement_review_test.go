package payments_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
)

func TestUndoSettlement_ReopensOnlyItsOwnReviews(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	intent, original := f.IntentID(order), f.Succeed(f.RequestRefund(order, "rfd_1", 100)).Key
	var duplicate string
	var latest payments.Settlement
	for range 2 {
		duplicate = refundNaming(f, intent, 100, original, "rfd_1")
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
		latest = settle(f, intent, 0)
	}

	require.NoError(t, undo(f, latest))
	reviews := f.Reviews()
	require.Len(t, reviews, 1)
	require.Equal(t, duplicate, reviews[0].ProviderRef)
}
