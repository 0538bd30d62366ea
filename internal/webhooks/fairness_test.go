package webhooks

import (
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/postgres"
)

func TestDeliver_LimitsOnlySlowEndpoints(t *testing.T) {
	t.Parallel()
	ctx, pool := t.Context(), dbtest.New(t)
	client, store := once.NewClient(pool, nil), orders.NewStore(pool)
	service := NewService(pool, Config{Guard: NewGuard(nil), Log: slog.New(slog.DiscardHandler)})
	service.Register(client)

	require.NoError(t, store.Seed(ctx, "usd"))
	_, err := pool.Exec(ctx, `
		INSERT INTO webhook_endpoints (id, merchant, url, secret)
		SELECT 'we_' || repeat(chr(96 + i), 26), 'store', 'http://127.0.0.1:9/', decode(repeat('ab', 24), 'hex')
		FROM generate_series(1, 2) i`)
	require.NoError(t, err)
	var deliveries []once.Enqueued
	require.NoError(t, postgres.InTx(ctx, pool, func(tx pgx.Tx) error {
		order, err := store.Place(ctx, tx, orders.Request{
			PublicID: "ord_" + orders.NewToken(), Merchant: "store", Payment: []byte(`{}`),
			Buyer: orders.Buyer{Email: "ada@example.com", Name: "Ada"},
			Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 1}},
		})
		require.NoError(t, err)
		requests, err := Publish(ctx, tx, []outbox.Message{{
			Topic: orders.TopicPlaced, SubjectType: orders.SubjectType, SubjectID: order.SubjectID(),
			Payload: []byte(`{}`),
		}})
		require.NoError(t, err)
		deliveries, err = client.EnqueueManyTx(ctx, tx, requests...)
		return err
	}))
	deliver := func(i int) once.Operation {
		op, err := client.Run(ctx, deliveries[i].Key, &once.RunOptions{Early: true})
		require.NoError(t, err)
		return op
	}

	first, err := client.Get(ctx, deliveries[0].Key)
	require.NoError(t, err)
	service.fairness.observe(Endpoint{ID: first.SubjectID}, slowDelivery+time.Second)
	slots := service.fairness.slotsOf("store")
	require.True(t, slots.TryAcquire(maxSlowDeliveries))

	limited := deliver(0)
	require.Equal(t, ReasonEndpointSlow, limited.Reason)
	require.Zero(t, limited.Attempts)
	require.Equal(t, 1, deliver(1).Attempts)

	slots.Release(1)
	require.Equal(t, 1, deliver(0).Attempts)
	require.True(t, slots.TryAcquire(1), "the slot was not released")
	require.Equal(t, 2, deliver(0).Attempts, "a quick response lifts the limit")
}
