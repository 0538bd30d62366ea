package actions_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/requests"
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

func (f *fixture) requestErasure(order orders.Order) (id string, err error) {
	r := request(actions.EraseCustomer, "")
	r.Actor = root
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)
	return r.ID, pgx.BeginFunc(f.T.Context(), f.Pool, func(tx pgx.Tx) error {
		_, err := f.actions.RequestErasure(f.T.Context(), tx, order.ID, r)
		return err
	})
}

func TestRequestErasure_WaitsForApprovalAndLeavesNoCopy(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	order := f.Paid()
	for _, body := range []string{`{"id": %q, "email": %q}`, `{"order": %q, "reason": %q}`} {
		response := oncehttp.Response{Body: fmt.Sprintf(body, order.PublicID, order.Email)}
		stored := f.Op(f.markStuck(f.plan(requests.RequestKind, struct{}{})))
		require.NoError(t, onceadmin.NewCommands(f.Pool).Resolve(t.Context(), stored,
			onceadmin.Resolution{Outcome: once.Succeeded, Result: response, Note: "an API response"}))
	}
	id, err := f.requestErasure(order)
	require.NoError(t, err)
	require.False(t, f.Order(order).Erased())
	require.NoError(t, f.correctEmail(order.ID, order.Email), "the same address redirects nothing")

	require.NoError(t, f.step(f.approve, id, bob))
	require.NotContains(t, dbtest.Dump(t, f.Pool), order.Email)
	require.True(t, f.Order(order).Erased())
	require.Equal(t, 1, f.audited(`action = 'erase_customer' AND after ->> 'approved_by' = 'Bob'`))
	require.Zero(t, f.audited(`after ? 'amount'`))

	_, err = f.requestErasure(order)
	require.ErrorIs(t, err, actions.ErrNoCustomer)
	_, err = actions.DescribeErasure(t.Context(), f.Pool, order.Email)
	require.ErrorIs(t, err, actions.ErrNoCustomer)
}

func TestRequestErasure_WaitsForWorkInFlight(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order := f.Authorized()
	shown, err := actions.DescribeErasure(t.Context(), f.Pool, order.Email)
	require.NoError(t, err)
	require.Contains(t, shown.Unavailable, "pending order.placed message")
	for _, state := range []orders.State{orders.NeedsReview, orders.Authorized} {
		f.Exec(`UPDATE orders SET state = $1`, state)
		_, err = f.requestErasure(order)
		requireConflict(t, "has the state "+string(state), err)
	}

	f.Succeed(f.RequestCapture(order, "cap_1", 0))
	key := f.RequestRefund(order, "rfd_1", 100)
	_, err = f.requestErasure(order)
	requireConflict(t, "pending refund operation", err)

	f.Succeed(key)
	_, err = f.requestErasure(order)
	require.NoError(t, err)
	require.True(t, f.Order(order).Erased())
}
