package actions_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/orders"
)

func TestErasure_WarnsOnlyAboutOrdersThatCanStillShip(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	shipped, refunded, unshipped := f.Paid(), f.Paid(), f.Paid()
	f.Succeed(f.RequestShipment(shipped))
	f.Succeed(f.RequestRefund(refunded, "rfd_1", 0))

	action, err := actions.DescribeErasure(t.Context(), f.Pool, unshipped.Email)
	require.NoError(t, err)
	require.Contains(t, action.Description, "3 orders")
	require.Contains(t, action.Warning, ": "+unshipped.SubjectID()+".")

	f.InTx(func(tx pgx.Tx) error { return orders.EraseBuyer(t.Context(), tx, []int64{unshipped.ID}) })
	require.Contains(t, f.describe(actions.Ship, chargeOf(unshipped)).Unavailable, "erased")

	action, err = actions.DescribeErasure(t.Context(), f.Pool, shipped.Email)
	require.NoError(t, err)
	require.Empty(t, action.Warning)
}
