package seed_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/seed"
	"shop/internal/dev/testutil/dbtest"
)

func TestRun_FillsOnlyAnEmptyDatabase(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	size := seed.Size{Operations: 3 * 2003} // the smallest size with a running charge
	var done, states int
	require.NoError(t, seed.Run(t.Context(), pool, size, func(n int) { done = n }))
	require.Equal(t, size.Operations, done)
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(DISTINCT state) FROM operations`).Scan(&states))
	require.Equal(t, 5, states)
	var exceptions []int
	require.NoError(t, pool.QueryRow(t.Context(),
		`SELECT ARRAY[(SELECT count(*) FROM debts), (SELECT count(*) FROM settlements)]`).Scan(&exceptions))
	require.Equal(t, []int{2, 1}, exceptions)

	require.ErrorIs(t, seed.Run(t.Context(), pool, size, nil), seed.ErrNotEmpty)
}
