//go:build slow

package orders

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/seed"
	"shop/internal/dev/testutil/dbtest"
)

func TestList_UsesIndexes(t *testing.T) {
	t.Parallel()
	pool := dbtest.NewWithoutAutovacuum(t)
	require.NoError(t, seed.Run(t.Context(), pool, seed.Size{Operations: 30_000}, func(int) {}))

	for _, f := range []Filter{
		{}, {State: Paid}, {State: Placed}, {State: Expired}, {Text: "1042"}, {Text: "ord_x"},
		{Text: "BUYER42@example.com"}, {Email: "unknown@example.com"}, {State: Expired, Email: "buyer42@example.com"},
		{Text: "buyer 1"}, {Text: "buyer 4242"}, {Text: "nobody"},
	} {
		f.Limit = 51
		for _, f.Merchant = range []string{"", DefaultMerchant} {
			for _, f.After = range []int64{0, 5000} {
				sql, args := f.query(columnsWithLines)
				t.Run(fmt.Sprint(f), func(t *testing.T) { dbtest.AssertNoSeqScan(t, pool, sql, args, "orders") })
			}
		}
	}
}
