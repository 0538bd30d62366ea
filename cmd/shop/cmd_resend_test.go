package main

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/receipts"
)

func TestResendEntersOneLetterForARequest(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	pool := dbtest.New(t)
	url := pool.Config().ConnString()
	store := orders.NewStore(pool)
	require.NoError(t, store.Seed(ctx, "usd"))
	var order orders.Order
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
		order, err = store.PlaceRequest(ctx, tx, orders.Request{Buyer: orders.Buyer{Email: "ada@example.com", Name: "Ada"},
			Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 1}}})
		return err
	}))
	args := []string{"resend", order.PublicID, "--database-url", url, "--reason", "lost", "--id", "rsd_1"}

	code, _, problem := runShop(t, args...)
	require.Equal(t, exitFailed, code)
	require.Contains(t, problem, "There is no such receipt.")

	in, err := receipts.Intent([]byte(fmt.Sprintf(`{"order_id":%d}`, order.ID)))
	require.NoError(t, err)
	ops := operations.NewStore(pool, operations.Options{Owner: "test"})
	lease, _, err := ops.Claim(ctx, in, operations.ClaimOptions{})
	require.NoError(t, err)
	require.NoError(t, ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Succeeded}, nil))

	code, out, problem := runShop(t, args...)
	require.Equal(t, exitOK, code, problem)
	require.Contains(t, out, "is entered; a worker sends it to ada@example.com")
	code, out, _ = runShop(t, args...)
	require.Equal(t, exitOK, code)
	require.Contains(t, out, "asked for already")
	var planned, told int
	require.NoError(t, pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM operations WHERE kind = 'receipt-resend' AND state = 'pending'),
		(SELECT count(*) FROM outbox_messages WHERE topic = 'receipt.resend_requested')`).Scan(&planned, &told))
	require.Equal(t, [2]int{1, 1}, [2]int{planned, told})
	var entries int
	require.NoError(t, pool.QueryRow(ctx, `SELECT count(*) FROM audit_entries WHERE action = 'resend_receipt' AND reason = 'lost' AND actor_id = 'command-line'`).Scan(&entries))
	require.Equal(t, 1, entries, "what failed and what was a repeat are not written down")
}
