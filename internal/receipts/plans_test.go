//go:build slow

package receipts

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/seed"
	"shop/internal/dev/testutil/dbtest"
)

func TestList_UsesIndexes(t *testing.T) {
	t.Parallel()
	pool := dbtest.NewWithoutAutovacuum(t)
	require.NoError(t, seed.Run(t.Context(), pool, seed.Size{Operations: 30_000}, func(int) {}))
	for _, f := range []ListFilter{{}, {Kind: typePaid}, {Kind: typeRefund}, {Kind: typeReminder}, {OrderID: 1042}} {
		for _, after := range []int64{0, 5000} {
			f.After, f.Limit = after, 51
			sql, args := f.query()
			dbtest.AssertNoSeqScan(t, pool, sql, args, "receipts")
		}
	}
}
