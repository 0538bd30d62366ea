package payments_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
)

// named gives the world the gateway of a database with this name.
func (w *world) named(id string) {
	w.t.Helper()
	ctx := context.Background()
	_, err := w.pool.Exec(ctx, `UPDATE installation SET id = $1`, id)
	require.NoError(w.t, err)
	store, err := payments.ReadStore(ctx, w.pool)
	require.NoError(w.t, err)
	require.Equal(w.t, id, store.ID)
	w.gateway = payments.NewGateway(payments.GatewayConfig{SecretKey: secretKey, BaseURL: w.stripe, Timeout: patient, Store: id})
	w.pay = payments.NewService(w.ops, w.orders, w.gateway, payments.Policy{}, slog.New(slog.NewTextHandler(w.log, nil)))
}

// A database is given its name when it is made, and only one.
func TestADatabaseHasOneName(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	store, err := payments.ReadStore(context.Background(), w.pool)
	require.NoError(t, err)
	require.Regexp(t, `^[0-9a-f]{12}$`, store.ID)
	require.WithinDuration(t, time.Now(), store.Since, time.Hour)
	_, err = w.pool.Exec(context.Background(), `INSERT INTO installation (id) VALUES ('0123456789ab')`)
	require.Error(t, err)
}

// Two databases on one account, whose first orders have one number and so one
// key. Neither takes what the other has made for its own, not even when its own
// answer was lost and it has to look for it.
func TestTwoDatabasesOnOneAccountKeepApart(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	a, b := newWorld(t), newWorld(t)
	b.stripe = a.stripe
	a.named("aaaaaaaaaaaa")
	b.named("bbbbbbbbbbbb")
	orderA, keyA := a.place("pm_card_visa")
	orderB, keyB := b.place("pm_card_mastercard")
	require.Equal(t, keyA, keyB)
	a.charge(keyA)
	require.True(t, a.op(keyA).Succeeded())
	b.fault("html_502", createIntent, 1)
	b.charge(keyB)
	require.Equal(t, operations.Waiting, b.op(keyB).State)
	op := b.chargeUntilDone(keyB)
	require.True(t, op.Succeeded())
	require.NotEqual(t, *a.op(keyA).ProviderRef, *op.ProviderRef)
	require.Len(t, a.moved(), 2, "each order was charged by itself")
	require.Equal(t, orders.Paid, a.order(orderA.PublicID).State)
	require.Equal(t, orders.Paid, b.order(orderB.PublicID).State)
	for _, w := range []*world{a, b} {
		report, err := w.reconciler().Since(ctx, time.Time{})
		require.NoError(t, err)
		require.Empty(t, report.Orphans, "what is the other's is nobody's business here")
		require.Equal(t, 1, report.Compared)
	}
	seen := map[string]int{}
	for _, r := range a.requests() {
		if r.Method == "POST" && r.Executed {
			seen[r.Key]++
		}
	}
	require.Equal(t, map[string]int{"aaaaaaaaaaaa." + keyA.Call("create").String(): 1, "aaaaaaaaaaaa." + keyA.Call("confirm").String(): 1,
		"bbbbbbbbbbbb." + keyA.Call("create").String(): 1, "bbbbbbbbbbbb." + keyA.Call("confirm").String(): 1}, seen)

	// An event of the other's, which names an operation that is here as well.
	e := b.event("evt_1", "payment_intent.succeeded", *a.op(keyA).ProviderRef, keyA)
	e.Store = "aaaaaaaaaaaa"
	require.NoError(t, b.events().Receive(ctx, e))
	require.JSONEq(t, `{"ignored":true,"store":"aaaaaaaaaaaa"}`, string(b.eventOp("evt_1").Result))
	require.Zero(t, b.checks())
}
