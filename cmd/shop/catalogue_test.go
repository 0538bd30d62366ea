package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
)

// A price that cannot be charged is refused wherever the shop begins, not when
// somebody pays.
func TestAPriceThatCannotBeChargedStopsTheStart(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	pool := dbtest.New(t)
	require.NoError(t, orders.NewStore(pool).Seed(ctx, "kwd"))
	shop := func(args ...string) (int, string, string) {
		return runShop(t, append(args, "--database-url", pool.Config().ConnString())...)
	}
	code, _, problem := shop("migrate")
	require.Equal(t, exitOK, code, problem)
	_, err := pool.Exec(ctx, `UPDATE products SET price = 1005 WHERE sku = 'enamel-mug'`)
	require.NoError(t, err)
	for _, command := range [][]string{{"migrate"}, {"web", "--stripe-secret-key", "sk_test_x", "--stripe-publishable-key", "pk_test_x", "--addr", "127.0.0.1:0"},
		{"worker", "--stripe-secret-key", "sk_test_x", "--smtp-url", "smtp://127.0.0.1:1"}} {
		code, _, problem = shop(command...)
		require.Equal(t, exitFailed, code, command)
		require.Contains(t, problem, `the product "Enamel mug" (enamel-mug) costs`, command)
		require.Contains(t, problem, "1.005", command)
		require.Contains(t, problem, "price it at", command)
	}
	code, _, problem = shop("migrate", "--seed", "--currency", "kwd")
	require.Equal(t, exitOK, code, problem)
}
