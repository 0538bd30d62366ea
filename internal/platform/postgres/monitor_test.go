package postgres_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/postgres"
)

func openMonitored(t *testing.T) *pgxpool.Pool {
	pool, err := postgres.Open(t.Context(), dbtest.Clone(t)+"&connect_timeout=60",
		postgres.Options{MaxConns: 1, Monitor: postgres.NewMonitor()})
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func TestWithWaitLimit_EndsEachWaitButNotTheContext(t *testing.T) {
	t.Parallel()
	pool := openMonitored(t)
	ctx := postgres.WithWaitLimit(t.Context(), 50*time.Millisecond)
	const forever = `SELECT pg_sleep(3600)`

	for name, wait := range map[string]func(*pgxpool.Conn) error{
		"connection": func(*pgxpool.Conn) error { return pool.Ping(ctx) },
		"statement":  func(c *pgxpool.Conn) error { return c.QueryRow(ctx, forever).Scan(nil) },
		"batch": func(c *pgxpool.Conn) error {
			var batch pgx.Batch
			batch.Queue(forever)
			return c.SendBatch(ctx, &batch).Close()
		},
	} {
		err := pool.AcquireFunc(t.Context(), wait)
		require.ErrorIs(t, err, context.DeadlineExceeded, name)
		require.True(t, postgres.IsTransient(err), name)
	}
	require.NoError(t, ctx.Err())
}

func TestMonitor_ClosesOnlyDirectConnectionsWhenTheServerChanges(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	url, monitor := dbtest.Clone(t)+"&connect_timeout=60", postgres.NewMonitor()
	pooler, err := postgres.Open(ctx, url, postgres.Options{Monitor: monitor, Pooler: true})
	require.NoError(t, err)
	t.Cleanup(pooler.Close)
	pooled, err := pooler.Acquire(ctx)
	require.NoError(t, err)
	defer pooled.Release()
	pool, err := postgres.Open(ctx, url, postgres.Options{Monitor: monitor})
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	// This function hides the built-in one, so that every probe seems to reach another server.
	probes, err := postgres.Open(ctx, url+"&search_path=public,pg_catalog", postgres.Options{})
	require.NoError(t, err)
	t.Cleanup(probes.Close)
	_, err = probes.Exec(ctx, `CREATE FUNCTION pg_postmaster_start_time() RETURNS timestamptz RETURN now()`)
	require.NoError(t, err)
	go monitor.Run(ctx, probes)

	_, err = pool.Exec(ctx, `SELECT pg_sleep(3600)`)
	require.NoError(t, ctx.Err())
	require.True(t, postgres.IsTransient(err), err)
	require.NoError(t, pooled.Ping(ctx))
}

func TestCheckDisk_WritesTemporaryFile(t *testing.T) {
	t.Parallel()
	pool := openMonitored(t)
	require.NoError(t, postgres.CheckDisk(t.Context(), pool))

	_, err := pool.Exec(t.Context(), `SELECT pg_stat_force_next_flush()`)
	require.NoError(t, err)
	var written int
	var workMem string
	require.NoError(t, pool.QueryRow(t.Context(), `
		SELECT temp_bytes, current_setting('work_mem')
		FROM pg_stat_database
		WHERE datname = current_database()`).Scan(&written, &workMem))
	require.Greater(t, written, 200_000)
	require.NotEqual(t, "64kB", workMem)
}
