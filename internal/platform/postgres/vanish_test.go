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

// impatient is a pool whose transactions end after 300 ms of silence.
func impatient(t *testing.T, url string) *pgxpool.Pool {
	t.Helper()
	separator := "?"
	if strings.Contains(url, "?") {
		separator = "&"
	}
	pool, err := postgres.Open(context.Background(), url+separator+"idle_in_transaction_session_timeout=300ms", postgres.Options{})
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// A process that stood still in the middle of a transaction begins it again when it
// comes to: nothing of the first one has happened.
func TestAProcessThatStoodStillBeginsAgain(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	watch, url := dbtest.Open(t)
	pool := impatient(t, url)
	_, err := pool.Exec(ctx, `CREATE TABLE done (pid integer)`)
	require.NoError(t, err)
	tries := 0
	work := func(tx pgx.Tx) error {
		var pid int
		if err := tx.QueryRow(ctx, `INSERT INTO done VALUES (pg_backend_pid()) RETURNING pid`).Scan(&pid); err != nil {
			return err
		}
		if tries++; tries%2 == 1 { // it stands still until PostgreSQL has thrown it out
			require.Eventually(t, func() bool {
				var there bool
				require.NoError(t, watch.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1)`, pid).Scan(&there))
				return !there
			}, time.Minute, 10*time.Millisecond)
		}
		return nil
	}
	require.NoError(t, postgres.InTx(ctx, pool, work))
	require.Equal(t, 2, tries)
	var n int
	require.NoError(t, watch.QueryRow(ctx, `SELECT count(*) FROM done`).Scan(&n))
	require.Equal(t, 1, n)
}

// A holder of locks whose machine is gone says nothing any more, not even that it
// is gone. Its transaction ends by the server's clock, and its rows are free.
func TestTheTransactionOfAVanishedClientEnds(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	pool, url := dbtest.Open(t)
	gone := impatient(t, url)
	_, err := pool.Exec(ctx, `CREATE TABLE held (n integer); INSERT INTO held VALUES (1)`)
	require.NoError(t, err)
	tx, err := gone.Begin(ctx)
	require.NoError(t, err)
	defer tx.Rollback(ctx)
	_, err = tx.Exec(ctx, `UPDATE held SET n = 2`)
	require.NoError(t, err)
	patient, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	_, err = pool.Exec(patient, `UPDATE held SET n = n + 10`) // waits for the one that is gone
	require.NoError(t, err)
	var n int
	require.NoError(t, pool.QueryRow(ctx, `SELECT n FROM held`).Scan(&n))
	require.Equal(t, 11, n)
	require.Error(t, tx.Commit(ctx), "if it comes back it is told")
}

// Every connection has such limits, and none is longer than two leases or so.
func TestEveryConnectionShowsSignsOfLife(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	var idle, user, silent time.Duration
	require.NoError(t, pool.QueryRow(context.Background(), `SELECT current_setting('idle_in_transaction_session_timeout')::interval,
		make_interval(secs => (SELECT setting::integer / 1000 FROM pg_settings WHERE name = 'tcp_user_timeout')),
		make_interval(secs => (SELECT setting::integer FROM pg_settings WHERE name = 'tcp_keepalives_idle')
		  + (SELECT setting::integer FROM pg_settings WHERE name = 'tcp_keepalives_interval') * (SELECT setting::integer FROM pg_settings WHERE name = 'tcp_keepalives_count'))`).
		Scan(&idle, &user, &silent))
	for name, limit := range map[string]time.Duration{"idle in a transaction": idle, "an answer that nobody takes": user, "silence": silent} {
		require.Positive(t, limit, name)
		require.LessOrEqual(t, limit, 40*time.Second, name)
	}
}
