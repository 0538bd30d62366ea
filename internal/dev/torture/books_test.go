//go:build slow

package torture

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/seed"
	"shop/internal/dev/testutil/dbtest"
)

func TestTheJudgeFindsARefundThatNobodyAskedFor(t *testing.T) {
	t.Parallel()
	r := &run{pool: dbtest.New(t)}
	require.NoError(t, seed.Run(t.Context(), r.pool, seed.Size{Operations: 30, Events: 1}, func(int) {}))
	var id string
	require.NoError(t, r.pool.QueryRow(t.Context(), `SELECT public_id FROM refunds`).Scan(&id))
	rep := &Report{}
	require.NoError(t, r.judgeRefunds(t.Context(), rep, nil))
	require.Equal(t, []string{"refund " + id + " is here, and nobody asked for it"}, rep.Problems)
	r.book.askForRefund(id)
	rep = &Report{}
	require.NoError(t, r.judgeRefunds(t.Context(), rep, nil))
	require.Empty(t, rep.Problems)
}
