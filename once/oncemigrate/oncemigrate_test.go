package oncemigrate_test

import (
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once/internal/testdb"
	"once/oncemigrate"
)

func TestUp_CanRepeatAndRunConcurrently(t *testing.T) {
	pool, ctx := testdb.New(t), t.Context()
	for _, schema := range []string{"Billing $1", ""} {
		var wg sync.WaitGroup
		for range 6 {
			wg.Go(func() { assert.NoError(t, oncemigrate.Up(ctx, pool, schema)) })
		}
		wg.Wait()
		require.NoError(t, oncemigrate.Up(ctx, pool, schema))
	}

	rows, _ := pool.Query(ctx, `SELECT schemaname FROM pg_tables WHERE tablename = 'operations'`)
	schemas, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	require.ElementsMatch(t, []string{"Billing $1", "public"}, schemas)
}

func TestUp_RefusesChangedMigration(t *testing.T) {
	pool, ctx := testdb.New(t), t.Context()
	require.NoError(t, oncemigrate.Up(ctx, pool, ""))
	_, err := pool.Exec(ctx, `UPDATE once_migrations SET checksum = 'other'`)
	require.NoError(t, err)
	require.ErrorIs(t, oncemigrate.Up(ctx, pool, ""), oncemigrate.ErrIncompatible)
}
