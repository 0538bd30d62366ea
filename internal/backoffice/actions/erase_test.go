package actions_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
)

var root = auth.Actor{ID: "usr_root", Name: "Root", Role: auth.Admin}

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

func TestErase_CannotBlankTextThatAnAddressQuotes(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	earlier, planted, other := f.Paid(), f.Paid(), f.Paid()
	f.Exec(`UPDATE orders SET shipping_address = '{"line1": "ticket 4711", "line2": "ok"}' WHERE id = $1`, planted.ID)
	f.Exec(`UPDATE orders SET email = 'other@example.com' WHERE id = $1`, other.ID)

	f.perform(request(actions.Retry, chargeOf(earlier)))
	f.perform(request(actions.Retry, chargeOf(planted)))
	mention := request(actions.Retry, chargeOf(other))
	mention.Reason = planted.Email
	f.perform(mention)
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)

	f.InTx(func(tx pgx.Tx) error {
		_, err := actions.Erase(t.Context(), tx,
			actions.Erasure{Email: planted.Email, Actor: root, Reason: "asked", Confirmed: true})
		return err
	})
	require.Equal(t, 1, f.audited(`reason = '[erased]' AND subject_id = $1`, planted.SubjectID()))
	require.Equal(t, 1, f.audited(`reason ~ 'erased'`))
}
