package postgres_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/postgres"
)

func TestOpen_DiscardsReadOnlyConnections(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	_, url := dbtest.Open(t)
	pool, err := postgres.Open(ctx, url, postgres.Options{})
	require.NoError(t, err)
	defer pool.Close()

	const demote = `SET default_transaction_read_only = on`
	_, err = pool.Exec(ctx, demote)
	require.NoError(t, err)
	require.NoError(t, postgres.CheckWritable(ctx, pool), "an idle connection is replaced")

	conn, err := pool.Acquire(ctx)
	require.NoError(t, err)
	defer conn.Release()
	_, err = conn.Exec(ctx, demote)
	require.NoError(t, err)
	require.ErrorIs(t, postgres.CheckWritable(ctx, conn), postgres.ErrReadOnly)
	_, err = conn.Exec(ctx, `CREATE TABLE rejected ()`)
	require.True(t, postgres.IsTransient(err), err)
	require.True(t, conn.Conn().IsClosed())
}
