//go:build slow

package orders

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
	for name, f := range map[string]ListFilter{"everything": {}, "paid": {State: Paid}, "expired": {State: Expired}, "a buyer": {Email: "BUYER42@example.com"},
		"nobody": {Email: "nobody@example.com"}, "a buyer who has not paid": {State: Expired, Email: "buyer42@example.com"}} {
		f.Merchant, f.Limit = House, 51
		sql, args := f.listSQL(1 << 62)
		t.Run("of a merchant, "+name, func(t *testing.T) { dbtest.ReadsNoTableWhole(t, pool, sql, args, "orders") })
	}
	for name, f := range map[string]Filter{"everything": {}, "paid": {State: Paid}, "placed": {State: Placed}, "expired": {State: Expired}, "a number": {Text: "1042"},
		"a public id": {Text: "ord_x"}, "a buyer": {Text: "BUYER42@example.com"}, "nobody": {Text: "nobody@example.com"}} {
		for _, after := range []int64{0, 5000} {
			f.After, f.Limit = after, 51
			sql, args := f.listSQL()
			t.Run(name, func(t *testing.T) { dbtest.ReadsNoTableWhole(t, pool, sql, args, "orders") })
		}
	}
}
