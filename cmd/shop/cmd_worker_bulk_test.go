package main

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
)

// A worker does the items of a bulk, and holds each against the limit of one
// person: one that moves more than was known when the bulk began is refused.
func TestAWorkerKnowsWhenASecondPersonIsNeeded(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	pool, url := dbtest.Open(t)
	quiet := slog.New(slog.NewTextHandler(io.Discard, nil))
	store, ops := orders.NewStore(pool), operations.NewStore(pool, operations.Options{Owner: "test", TTL: time.Minute})
	require.NoError(t, store.Seed(ctx, "usd"))
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, err := store.PlaceRequest(ctx, tx, orders.Request{Buyer: orders.Buyer{Email: "ada@example.com", Name: "Ada"},
			Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}}, Payment: json.RawMessage(`{"payment_method":"pm_card_visa"}`)})
		return err
	}))
	var payload []byte
	require.NoError(t, pool.QueryRow(ctx, `SELECT payload FROM outbox_messages`).Scan(&payload))
	charge, err := payments.ChargeIntent(payload)
	require.NoError(t, err)
	lease, _, err := ops.Claim(ctx, charge, operations.ClaimOptions{Outside: true})
	require.NoError(t, err)
	require.NoError(t, ops.Stick(ctx, lease, "a person must look", false))
	stuck, err := ops.Get(ctx, charge.Key)
	require.NoError(t, err)

	_, err = pool.Exec(ctx, `INSERT INTO users (id, email, name, role) VALUES ('usr_ada', 'ada@example.com', 'Ada', 'operator')`)
	require.NoError(t, err)
	ada := auth.Actor{ID: "usr_ada", Name: "Ada", Role: auth.Operator}
	bulks := actions.NewService(pool, ops, store, payments.NewEvents(pool, ops, quiet), actions.Config{}, nil, quiet)
	bulk := actions.NewBulkID()
	require.NoError(t, bulks.PlanBulk(ctx, bulk, actions.Replay, "by hand", []operations.Operation{stuck}, ada))
	require.NoError(t, bulks.StartBulk(ctx, bulk, ada, "it was mended", ""))

	var log lockedBuffer
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, []string{"worker", "--database-url", url, "--stripe-secret-key", "sk_test_x", "--stripe-api-base", simtest.Stripe(t),
			"--smtp-url", "smtp://127.0.0.1:1", "--second-person-above", "usd=1.00"}, io.Discard, &log)
	}()
	require.Eventually(t, func() bool {
		b, err := bulks.Bulk(ctx, bulk)
		return err == nil && b.State == "done"
	}, 60*time.Second, 20*time.Millisecond, "%s", log.String())
	var note string
	require.NoError(t, pool.QueryRow(ctx, `SELECT state || ': ' || note FROM bulk_items WHERE bulk_id = $1`, bulk).Scan(&note))
	require.Contains(t, note, "refused: ")
	require.Contains(t, note, "second person")
	stop()
	require.Equal(t, exitOK, <-ended, log.String())
}
