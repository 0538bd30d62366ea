package dbtest

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Overlap runs first in a transaction, and keeps the transaction open while it starts the other functions in turn. Each
// must wait for a lock or return before the next starts. Overlap then commits, and returns the others' errors in order.
//
// If a lock is missing, the others therefore always read the data as it was before first changed it.
func Overlap(t testing.TB, pool *pgxpool.Pool, first func(pgx.Tx) error, others ...func() error) []error {
	t.Helper()
	ctx := t.Context()
	check := func(action string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", action, err)
		}
	}

	var running sync.WaitGroup
	defer running.Wait() // after the rollback, which releases the locks
	tx, err := pool.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.ReadCommitted})
	check("beginning the first transaction", err)
	defer tx.Rollback(context.Background())
	_, err = tx.Exec(ctx, `SET LOCAL idle_in_transaction_session_timeout = 0`)
	check("disabling the idle timeout", err)
	check("running the first transaction", first(tx))

	errs := make([]error, len(others))
	var unfinished atomic.Int64
	for i, other := range others {
		unfinished.Add(1)
		running.Go(func() {
			defer unfinished.Add(-1)
			errs[i] = other()
		})
		check("waiting for the others to block", awaitLockWaiters(ctx, pool, &unfinished))
	}
	check("committing the first transaction", tx.Commit(ctx))
	running.Wait()
	return errs
}

// awaitLockWaiters returns once at least n sessions of the pool's database are waiting for a lock. n may change.
func awaitLockWaiters(ctx context.Context, pool *pgxpool.Pool, n *atomic.Int64) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for tick := time.Tick(5 * time.Millisecond); ; <-tick {
		var waiting int64
		err := pool.QueryRow(ctx, `
			SELECT count(*)
			FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event_type = 'Lock'`).Scan(&waiting)
		if err != nil || waiting >= n.Load() {
			return err
		}
	}
}
