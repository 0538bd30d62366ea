package once_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

// accounts runs operations whose OnCommit updates one of the accounts 1 to 3.
type accounts struct {
	optest.Fixture
	running sync.WaitGroup
	tried   atomic.Int32 // operations whose OnCommit has started
}

func newAccounts(t *testing.T, connections int32, ttl time.Duration) *accounts {
	f := optest.New(t)
	f.Exec(`CREATE TABLE accounts AS SELECT id, 0 AS balance FROM generate_series(1, 3) id`)
	config := f.Pool.Config()
	config.MaxConns = connections
	pool, err := pgxpool.NewWithConfig(ctx, config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	f.Pool = pool

	a := &accounts{Fixture: f.With(once.Config{LeaseTTL: ttl})}
	t.Cleanup(a.running.Wait)
	transfer.Handle(a.Client, func(_ context.Context, op *once.Op, p optest.Params) (string, error) {
		count := sync.OnceFunc(func() { a.tried.Add(1) })
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			count()
			_, err := tx.Exec(ctx, `UPDATE accounts SET balance = balance + 1 WHERE id = $1`, p.Amount)
			return err
		})
		return "ok", nil
	})
	return a
}

// credit starts n operations on an account. Each must succeed under its first lease.
func (a *accounts) credit(account, n int) {
	for i := range n {
		key, err := transfer.Enqueue(ctx, a.Client, params(fmt.Sprint(account, "/", i), account), nil)
		require.NoError(a.T, err)
		a.running.Go(func() {
			op, err := a.Run(ctx, key, nil)
			assert.NoError(a.T, err)
			assert.True(a.T, op.Succeeded(), op.Error)
		})
	}
}

func (a *accounts) hold(account int) (release func()) {
	tx, err := a.DB.Begin(ctx)
	require.NoError(a.T, err)
	release = func() { _ = tx.Rollback(ctx) }
	a.T.Cleanup(release)
	_, err = tx.Exec(ctx, `SELECT FROM accounts WHERE id = $1 FOR UPDATE`, account)
	require.NoError(a.T, err)
	return release
}

// longWaiters counts the sessions that have been waiting for a lock for d.
func (a *accounts) longWaiters(d time.Duration) int {
	return a.Count(fmt.Sprintf(`pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'
		AND query_start < now() - interval '%d ms'`, d.Milliseconds()))
}

func TestLine_KeepsOnePlaceForEachBusyRow(t *testing.T) {
	for _, connections := range []int32{1, 2, 6} {
		t.Run(fmt.Sprint(connections, " connections"), func(t *testing.T) {
			a := newAccounts(t, connections, time.Hour)
			releaseFirst, releaseSecond := a.hold(1), a.hold(2)
			a.credit(1, 30)
			eventually(t, func() bool { return a.tried.Load() == 30 })
			a.credit(2, 1)
			eventually(t, func() bool { return a.longWaiters(time.Second) == 2 })

			a.credit(3, 1)
			eventually(t, func() bool { return a.Count(`accounts WHERE balance > 0`) == 1 })
			require.Positive(t, a.longWaiters(time.Second), "the unrelated commit has not waited for the others")
			releaseSecond()
			eventually(t, func() bool { return a.Count(`accounts WHERE balance > 0`) == 2 })
			releaseFirst()
			a.running.Wait()
			require.Equal(t, 1, a.Count(`accounts WHERE balance = 30`))
		})
	}
}

func TestLine_KeepsItsTurnAndItsLeaseForLongerThanTheTTL(t *testing.T) {
	const ttl = 2 * time.Second
	a := newAccounts(t, 2, ttl)
	release := a.hold(1)
	a.credit(1, 1)
	eventually(t, func() bool { return a.longWaiters(ttl) == 1 })
	require.Equal(t, 1, a.Count(`operations WHERE state = 'running' AND due_at > clock_timestamp()`))

	var balance int
	later := make(chan error, 1)
	go func() {
		later <- a.DB.QueryRow(ctx, `SELECT balance FROM accounts WHERE id = 1 FOR UPDATE`).Scan(&balance)
	}()
	eventually(t, func() bool { return a.longWaiters(0) == 2 })
	release()
	require.NoError(t, <-later)
	require.Equal(t, 1, balance, "the commit came first")
}

func TestLine_DoesNotRetryADisplacedChangeThatHasCommitted(t *testing.T) {
	const lock = `SELECT pg_advisory_xact_lock(1)`
	f := optest.New(t)
	f.Exec(`CREATE TABLE changes ()`)
	var finishing sync.WaitGroup
	defer finishing.Wait()
	holder, err := f.DB.Begin(ctx)
	require.NoError(t, err)
	defer holder.Rollback(ctx)
	_, err = holder.Exec(ctx, lock)
	require.NoError(t, err)

	// queued returns a lease whose change needs the lock. When the change first has a place in the line, which its
	// longer lock timeout shows, it closes placed and sends sql before it waits. Any later try does nothing.
	queued := func(sql string) (_ once.Lease, placed chan struct{}) {
		lease, placed, hasPlace := f.Lease(f.Enqueue(sql)), make(chan struct{}), false
		lease.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			if hasPlace {
				return nil
			}
			statements := lock
			row := tx.QueryRow(ctx, `SELECT current_setting('lock_timeout')::interval > '100ms'`)
			if assert.NoError(t, row.Scan(&hasPlace)) && hasPlace {
				close(placed)
				statements = sql + "; " + lock
			}
			_, err := tx.Conn().Exec(ctx, statements) // tx would refuse ROLLBACK
			return err
		})
		return lease, placed
	}
	older, placed := queued(`SET LOCAL lock_timeout = 0`)
	finishing.Go(func() { assert.NoError(t, complete(older)) })
	<-placed

	displaced, _ := queued(`ROLLBACK; INSERT INTO changes DEFAULT VALUES; COMMIT`)
	require.NoError(t, complete(displaced))
	require.Equal(t, []any{once.ReasonTransactionEnded, 1}, []any{displaced.Reason, f.Count(`changes`)})
}
