package main

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
)

// refundedOrder pays an order of two mugs and gives ten dollars back.
func refundedOrder(t *testing.T, pool *pgxpool.Pool, stripe string) {
	ctx := context.Background()
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	gateway, err := newGateway(ctx, pool, stripeConfig{StripeSecretKey: "sk_test_cli", StripeAPIBase: stripe, StripeTimeout: duration(8 * time.Second)})
	require.NoError(t, err)
	store, ops := orders.NewStore(pool), operations.NewStore(pool, operations.Options{Owner: "test"})
	require.NoError(t, store.Seed(ctx, "usd"))
	plan := func(topic string, intent func([]byte) (operations.Intent, error)) operations.Key {
		var payload []byte
		require.NoError(t, pool.QueryRow(ctx, `SELECT payload FROM outbox_messages WHERE topic = $1`, topic).Scan(&payload))
		in, err := intent(payload)
		require.NoError(t, err)
		require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return ops.Plan(ctx, tx, operations.SourceRelay, in) }))
		return in.Key
	}
	var order orders.Order
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
		order, err = store.PlaceRequest(ctx, tx, orders.Request{Buyer: orders.Buyer{Email: "ada@example.com", Name: "Ada"},
			Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}}, Payment: json.RawMessage(`{"payment_method":"pm_card_visa"}`)})
		return err
	}))
	charge := plan("order.placed", payments.ChargeIntent)
	require.NoError(t, payments.NewService(ops, store, gateway, payments.Policy{}, log).Charge(ctx, charge, operations.ClaimOptions{}))
	_, _, err = dbtest.InTx(ctx, pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Amount: 1000, Reason: "test", Actor: "ada"})
	require.NoError(t, err)
	refund := plan("refund.requested", payments.RefundIntent)
	require.NoError(t, payments.NewRefunds(pool, ops, gateway, payments.Policy{}, log).Refund(ctx, refund, operations.ClaimOptions{}))
}

// The exit code is what a script reads: 0 while all is equal or put right by a
// look, 1 as long as a person has to decide.
func TestReconcileTellsByItsExitCodeWhatIsLeft(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	stripe := simtest.Stripe(t)
	pool := dbtest.New(t)
	refundedOrder(t, pool, stripe)
	reconcile := func(more ...string) (int, string, string) {
		return runShop(t, append([]string{"reconcile", "--all", "--stripe-secret-key", "sk_test_cli", "--stripe-api-base", stripe,
			"--database-url", pool.Config().ConnString()}, more...)...)
	}
	code, out, problems := reconcile()
	require.Equal(t, exitOK, code, problems)
	require.Contains(t, out, "Compared 2 objects")

	_, err := pool.Exec(ctx, `UPDATE refunds SET state = 'requested', finalized_at = NULL`)
	require.NoError(t, err)
	_, err = pool.Exec(ctx, `UPDATE operations SET state = 'waiting', outcome = NULL, finished_at = NULL, retry_at = clock_timestamp(), wait_reason = 'provider unknown' WHERE kind = 'refund'`)
	require.NoError(t, err)
	code, out, problems = reconcile()
	require.Equal(t, exitOK, code, problems)
	require.Contains(t, out, "1 payment has refunds that are not here", "a worker puts it right")

	_, err = pool.Exec(ctx, `UPDATE refunds SET amount = 900`)
	require.NoError(t, err)
	code, out, problems = reconcile()
	require.Equal(t, exitFailed, code)
	require.Contains(t, out, "gave back 1000 usd as re_")
	require.Contains(t, out, "and 900 usd is in the books as refund rfd_1")
	require.Contains(t, problems, "refunds that differ: re_")

	code, out, _ = reconcile("--json")
	require.Equal(t, exitFailed, code)
	var report payments.Reconciliation
	require.NoError(t, json.Unmarshal([]byte(out), &report), out)
	require.Len(t, report.Differ, 1)
	require.Equal(t, [2]int64{900, 1000}, [2]int64{report.Differ[0].Amount, report.Differ[0].ProviderAmount})

	_, err = pool.Exec(ctx, `UPDATE refunds SET amount = 1000`)
	require.NoError(t, err)
	_, err = pool.Exec(ctx, `DELETE FROM payment_reviews`)
	require.NoError(t, err)
	_, err = pool.Exec(ctx, `UPDATE operations SET state = 'stuck', retry_at = NULL, wait_reason = NULL, error = 'odd' WHERE kind = 'refund'`)
	require.NoError(t, err)
	code, _, problems = reconcile()
	require.Equal(t, exitFailed, code)
	require.Contains(t, problems, "stuck: re_")
}
