package main

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
)

// A refusal names the entry that is meant, and says what would be right.
func TestARefusalNamesTheEntry(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	store := orders.NewStore(pool)
	require.NoError(t, store.Seed(t.Context(), "usd"))
	order, _, err := dbtest.InTx(t.Context(), pool, func(ctx context.Context, tx pgx.Tx, r orders.Request) (orders.Order, bool, error) {
		o, err := store.PlaceRequest(ctx, tx, r)
		return o, false, err
	}, orders.Request{Buyer: orders.Buyer{Email: "ada@example.com", Name: "Ada"}, Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 1}}})
	require.NoError(t, err)

	code, _, problem := runShop(t, "charge", order.PublicID, "--purpose", "tip", "--amount", "5.00", "--payment-method", "4242",
		"--database-url", pool.Config().ConnString())
	require.Equal(t, exitFailed, code)
	require.Contains(t, problem, "\n  payment_method: Give the id of a payment method, such as pm_card_visa.\n")
}
