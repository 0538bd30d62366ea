package payments_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/alerts"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

func settle(f *pt.Fixture, intent string, repaid int64) payments.Settlement {
	f.T.Helper()
	s, err := f.Settle(intent, repaid)
	require.NoError(f.T, err)
	return s
}

func requireNotSettled(f *pt.Fixture, intent string, repaid int64, why string) {
	f.T.Helper()
	_, err := f.Settle(intent, repaid)
	require.ErrorContains(f.T, err, why)
}

func undo(f *pt.Fixture, s payments.Settlement) error {
	return postgres.InTx(f.T.Context(), f.Pool, func(tx pgx.Tx) error {
		_, err := payments.UndoSettlement(f.T.Context(), tx, s.ID, "ada")
		return err
	})
}

// requireOneWarning checks that a refund in Stripe raises a warning, and that the warning stays dismissed.
func requireOneWarning(f *pt.Fixture, intent string) {
	f.T.Helper()
	f.RefundInStripe(intent, 100)
	for _, want := range []bool{true, false} {
		f.Notify("refund.created", intent)
		_, raised, err := alerts.Dismiss(f.T.Context(), f.Pool, "settled_payment_changed")
		require.NoError(f.T, err)
		require.Equal(f.T, want, raised)
	}
}

func TestSettle_RepaymentCountsAsRefunded(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	f.Exec(`UPDATE products SET stock = 2, supplied = 2 WHERE sku = 'enamel-mug'`)
	stock := func() int { return f.Count(`SELECT stock FROM products WHERE sku = 'enamel-mug'`) }
	order, intent := owe(f, 3600)
	requireNotSettled(f, intent, 3601, "invalid")
	reissue := f.RequestRefund(order, "rfd_1", 100)
	requireNotSettled(f, intent, 0, "in progress")
	f.Abandon(reissue)

	s := settle(f, intent, 3600)
	require.Zero(t, f.Exceptions())
	require.Equal(t, 2, stock())
	require.ErrorContains(t, tryRefund(f, order, "rfd_2", 1), "Only $0.00")
	require.ErrorContains(t, tryShip(f, order), "fully refunded")
	requireNotSettled(f, intent, 0, "Nothing is owed")
	f.RequireInvariants()

	require.NoError(t, undo(f, s))
	require.ErrorContains(t, undo(f, s), "already been undone")
	require.EqualValues(t, 3600, owedOn(f, intent))
	require.Zero(t, stock())

	settle(f, intent, 0) // the customer takes the goods
	require.Zero(t, f.Exceptions())
	f.Succeed(f.RequestShipment(order))
	requireOneWarning(f, intent)
}

func TestSettle_OrphanIsNeverReopenedReturnedOrAdopted(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	intent := losePaidOrder(f)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	returning, err := requestReturn(f, intent, "act_1")
	require.NoError(t, err)
	requireNotSettled(f, intent, 0, "being returned")
	f.Abandon(returning)
	require.NoError(t, undo(f, settle(f, intent, 0)))
	require.Len(t, f.Orphans(), 1)

	s := settle(f, intent, 0)
	f.Exec(`UPDATE unclaimed_intents SET finalized_at = NULL`) // as 0.5.0 does when it sees the funds
	requireOneWarning(f, intent)
	requireNotReturnable(f, intent)

	order, key := placeLostOrder(f)
	require.Equal(t, once.Canceled, f.Run(key).Outcome)
	f.RunSyncs()
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)
	f.InTx(func(tx pgx.Tx) error {
		_, err := payments.RequestRetry(t.Context(), tx, f.Ops, f.Orders, order, 1, payments.Method{})
		require.Equal(t, apperr.Conflict, apperr.KindOf(err))
		return nil
	})
	require.ErrorContains(t, undo(f, s), "charged twice")
	require.Equal(t, []int64{3600}, f.Charged())
	require.Zero(t, f.Exceptions())
	f.RequireInvariants()

	authorized := f.PayInStripe("capture_method=manual")
	require.NoError(t, f.Service.SyncIntent(t.Context(), authorized))
	requireNotSettled(f, authorized, 0, "only authorized")
}

func TestSettle_EndsAnAttemptThatAnOlderVersionAccepted(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	intent := losePaidOrder(f)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	settle(f, intent, 0)
	order, first := placeLostOrder(f)
	f.Run(first)

	f.Exec(`UPDATE settlements SET provider_ref = 'hidden'`) // 0.5.0 does not read settlements
	second := f.RequestRetry(f.Order(order), 1, pt.Visa)
	f.Exec(`UPDATE settlements SET provider_ref = $1`, intent)

	op := f.Run(second)
	require.Equal(t, once.Canceled, op.Outcome, op.Error)
	f.RunSyncs()
	require.Equal(t, []int64{3600}, f.Charged())
	require.Zero(t, f.Exceptions())
	f.RequireInvariants()
}

func TestSettle_WarnsWhenADisputeMovesAnOrphansMoney(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	intent := f.PayInStripe("")
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	settle(f, intent, 777)
	for _, status := range []string{"warning_needs_response", "needs_response", "under_review", "won"} {
		f.SetDispute(intent, status, 0)
		f.Notify("charge.dispute.updated", intent)
		_, raised, err := alerts.Dismiss(t.Context(), f.Pool, "settled_payment_changed")
		require.NoError(t, err)
		require.Equal(t, status != "under_review", raised, status)
	}
}
