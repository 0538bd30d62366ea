//go:build slow

package payments

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/seed"
	"shop/internal/dev/testutil/dbtest"
)

func TestListsReadNoTableWhole(t *testing.T) {
	t.Parallel()
	pool := dbtest.Untended(t)
	require.NoError(t, seed.Run(context.Background(), pool, seed.Size{Operations: 30_000, Events: 1}, func(int) {}))
	for name, f := range map[string]ListFilter{"everything": {}, "captured": {State: "captured"}, "held": {State: "authorized"}, "an order": {OrderID: 1042}} {
		for _, after := range []int64{0, 5000} {
			f.After, f.Limit = after, 51
			sql, args := f.paymentsSQL()
			t.Run(name, func(t *testing.T) { dbtest.ReadsNoTableWhole(t, pool, sql, args, "payments") })
		}
	}
	// Refunds are rare in the past; with so few a scan would be the best plan.
	for _, sql := range []string{`INSERT INTO refunds (public_id, order_id, payment_id, provider_ref, amount, currency, state, reason, requested_by, finalized_at)
		SELECT 'more' || id, order_id, id, 're_more' || id, 100, currency, 'succeeded', 'many', 'Seed', created_at FROM payments`, `VACUUM ANALYZE refunds`} {
		_, err := pool.Exec(context.Background(), sql)
		require.NoError(t, err)
	}
	for _, state := range []string{"", "requested", "succeeded", "failed"} {
		for _, after := range []int64{0, 100} {
			sql, args := ListFilter{State: state, After: after, Limit: 51}.refundsSQL()
			t.Run("refunds "+state, func(t *testing.T) { dbtest.ReadsNoTableWhole(t, pool, sql, args, "refunds") })
		}
	}
	dbtest.ReadsNoTableWhole(t, pool, paymentSQL+`p.op_key = @key`, map[string]any{"key": "3f"}, "payments", "refunds")
}
