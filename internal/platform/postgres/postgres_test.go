package postgres_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/postgres"
)

func openWithShortIdleTimeout(t *testing.T, url string) *pgxpool.Pool {
	t.Helper()
	separator := "?"
	if strings.Contains(url, "?") {
		separator = "&"
	}
	url += separator + "idle_in_transaction_session_timeout=300ms"
	pool, err := postgres.Open(t.Context(), url, postgres.Options{})
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func TestInTx_RetriesAfterIdleTimeout(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	observer, url := dbtest.Open(t)
	pool := openWithShortIdleTimeout(t, url)
	_, err := pool.Exec(ctx, `CREATE TABLE done (pid integer)`)
	require.NoError(t, err)
	attempts := 0
	work := func(tx pgx.Tx) error {
		var pid int
		if err := tx.QueryRow(ctx, `INSERT INTO done VALUES (pg_backend_pid()) RETURNING pid`).Scan(&pid); err != nil {
			return err
		}
		if attempts++; attempts == 1 { // Stall until the server terminates the session.
			require.Eventually(t, func() bool {
				var exists bool
				const sql = `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1)`
				require.NoError(t, observer.QueryRow(ctx, sql, pid).Scan(&exists))
				return !exists
			}, time.Minute, 10*time.Millisecond)
		}
		return nil
	}
	require.NoError(t, postgres.InTx(ctx, pool, work))
	require.Equal(t, 2, attempts)
	var n int
	require.NoError(t, observer.QueryRow(ctx, `SELECT count(*) FROM done`).Scan(&n))
	require.Equal(t, 1, n)
}

func TestIdleTimeout_ReleasesLocks(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	pool, url := dbtest.Open(t)
	stalled := openWithShortIdleTimeout(t, url)
	_, err := pool.Exec(ctx, `CREATE TABLE held (n integer); INSERT INTO held VALUES (1)`)
	require.NoError(t, err)
	tx, err := stalled.Begin(ctx)
	require.NoError(t, err)
	defer tx.Rollback(ctx)
	_, err = tx.Exec(ctx, `UPDATE held SET n = 2`)
	require.NoError(t, err)

	waitCtx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err = pool.Exec(waitCtx, `UPDATE held SET n = n + 10`) // Blocks until the stalled transaction is aborted.
	require.NoError(t, err)
	var n int
	require.NoError(t, pool.QueryRow(ctx, `SELECT n FROM held`).Scan(&n))
	require.Equal(t, 11, n)
	require.Error(t, tx.Commit(ctx))
}

func TestOpen_SetsSessionTimeouts(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	setting := func(name string) time.Duration {
		var n int64
		err := pool.QueryRow(t.Context(), `SELECT setting::bigint FROM pg_settings WHERE name = $1`, name).Scan(&n)
		require.NoError(t, err)
		return time.Duration(n)
	}
	keepalive := setting("tcp_keepalives_idle") + setting("tcp_keepalives_interval")*setting("tcp_keepalives_count")

	for name, limit := range map[string]time.Duration{
		"idle transaction":    setting("idle_in_transaction_session_timeout") * time.Millisecond,
		"unacknowledged data": setting("tcp_user_timeout") * time.Millisecond,
		"keepalive":           keepalive * time.Second,
	} {
		require.Positive(t, limit, name)
		require.LessOrEqual(t, limit, 40*time.Second, name)
	}
}

func TestInspect_DirectConnectionKeepsPreparedStatements(t *testing.T) {
	t.Parallel()
	pool, url := dbtest.Open(t)
	server, err := postgres.Inspect(t.Context(), url)
	require.NoError(t, err)
	require.False(t, server.Pooler)
	require.Less(t, server.FreeConns, server.MaxConns)

	var prepared int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_prepared_statements`).Scan(&prepared))
	require.Positive(t, prepared)
}
