//go:build slow

package receipts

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
	for name, f := range map[string]ListFilter{"everything": {}, "receipts": {Kind: "paid"}, "of refunds": {Kind: "refund"}, "none": {Kind: "reminder"}, "an order": {OrderID: 1042}} {
		for _, after := range []int64{0, 5000} {
			f.After, f.Limit = after, 51
			sql, args := f.listSQL()
			t.Run(name, func(t *testing.T) { dbtest.ReadsNoTableWhole(t, pool, sql, args, "receipts") })
		}
	}
}
