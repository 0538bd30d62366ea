package orders_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// https://github.com/woocommerce/woocommerce-gateway-stripe/issues/902
func TestMarkPaid_IsFinal(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	id := f.place(f.checkout()).ID

	require.NoError(t, f.inTx(func(tx pgx.Tx) error {
		require.NoError(t, f.MarkPaid(ctx, tx, id, 6000))
		require.NoError(t, f.MarkPaymentFailed(ctx, tx, id, "late"))
		require.NoError(t, f.MarkCanceled(ctx, tx, id, "late"))
		require.NoError(t, f.MarkNeedsReview(ctx, tx, id))
		require.Error(t, f.MarkAuthorized(ctx, tx, id))
		require.Error(t, f.MarkPaid(ctx, tx, id, 4000))
		reopened, err := f.Reopen(ctx, tx, id)
		require.False(t, reopened)
		return err
	}))
	require.Error(t, f.inTx(func(tx pgx.Tx) error { return f.AddCaptured(ctx, tx, id, 4001) }), "exceeds the total")

	require.Equal(t, "paid 6000", f.text(`SELECT concat_ws(' ', state, amount_captured, state_message) FROM orders`))
	require.Equal(t, "order.placed 10000, order.paid 6000",
		f.text(`SELECT string_agg(concat(topic, ' ', payload -> 'amount'), ', ' ORDER BY id) FROM outbox_messages`))
}

func TestStateChange_CarriesPublicIDAndTransition(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	id := f.place(f.checkout()).ID

	require.NoError(t, f.inTx(func(tx pgx.Tx) error {
		require.NoError(t, f.MarkPaymentFailed(ctx, tx, id, "declined"))
		_, err := f.Reopen(ctx, tx, id)
		require.NoError(t, err)
		return f.MarkPaymentFailed(ctx, tx, id, "declined")
	}))
	expired, err := f.ExpireUnpaid(ctx, 0, 10)
	require.NoError(t, err)
	require.Equal(t, 1, expired)
	require.NoError(t, f.inTx(func(tx pgx.Tx) error { return f.MarkPaid(ctx, tx, id, 10000) }))

	const want = "order.placed, order.payment_failed 1, order.payment_failed 3, order.expired 4, order.paid"
	require.Equal(t, want, f.text(`
		SELECT string_agg(concat_ws(' ', topic, payload ->> 'transition'), ', ' ORDER BY m.id)
		FROM outbox_messages m
		JOIN orders ON public_id = payload ->> 'public_id'`))
}
