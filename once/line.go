package once

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/internal/store"
)

const (
	linePlaces     = 3               // how many commits may wait for a lock in PostgreSQL at once
	minLendingPool = 2 * linePlaces  // a smaller pool cannot spare the line's connections
	lineLockWait   = 5 * time.Second // how long they wait before starting over
	lineLinger     = time.Second     // how long the line's own pool stays open after its last use
)

// line retries the commits that could not get a lock, such as on a counter that every OnCommit function updates.
//
// Brief retries alone could fail forever: a lock that is always in demand goes only to transactions that wait in
// PostgreSQL's queue for it. But each waiting transaction occupies a connection, so if every commit waited, one busy
// row would use up the pool.
//
// The line therefore has a few places. A commit with a place waits in PostgreSQL, and loses its place if an older
// commit is waiting for the same lock. The commits without a place keep trying briefly, one at a time, which leaves the
// rest of the pool to other work.
type line struct {
	client   *Client
	places   chan struct{} // a semaphore with linePlaces slots
	retrying chan struct{} // a semaphore with one slot, for the commit that is trying briefly

	mu    sync.Mutex
	pool  *pgxpool.Pool // the line's own pool; see acquire
	users int           // the commits that are using pool, or did within lineLinger
	pids  []int32       // the server processes of the commits that have a place, oldest first
}

// retry runs e again. It waits for either a place in the line or a turn to try briefly, whichever comes first.
func (l *line) retry(ctx context.Context, e ending) (Operation, error) {
	select {
	case l.places <- struct{}{}:
		defer func() { <-l.places }()
		return l.wait(ctx, e)
	case l.retrying <- struct{}{}:
		defer func() { <-l.retrying }()
		return e.tryBriefly(ctx)
	case <-ctx.Done():
		return Operation{}, ctx.Err()
	}
}

// wait runs e, which has a place in the line, and lets it wait up to lineLockWait for each lock.
func (l *line) wait(ctx context.Context, e ending) (updated Operation, _ error) {
	pool, release, err := l.acquire(ctx)
	if err != nil {
		return updated, err
	}
	defer release()
	// The transaction below locks the operation's row, which keeps the heartbeat from renewing the lease. Extend the
	// lease first, so that it does not expire while the transaction waits for another lock.
	if err := e.op.reserve(ctx, lineLockWait); err != nil {
		return updated, err
	}

	err = e.retryStalled(ctx, pool, func(ctx context.Context) (err error) {
		updated, err = l.try(ctx, pool, e)
		return err
	})
	return updated, err
}

// try runs e's transaction on pool, as a member of the line. If the transaction could not start or was displaced, try
// returns store.ErrLocked, so that the commit is retried.
func (l *line) try(ctx context.Context, pool *pgxpool.Pool, e ending) (updated Operation, err error) {
	var connected, displaced bool
	err = l.client.config.Hooks.InTx(ctx, pool, func(tx pgx.Tx) (err error) {
		var pid int32
		if err := tx.QueryRow(ctx, `SELECT pg_backend_pid()`).Scan(&pid); err != nil {
			return err
		}
		connected = true
		leave := l.join(ctx, pid)
		defer func() { displaced = leave() }()
		updated, err = e.apply(ctx, tx, lineLockWait)
		return err
	})
	if errors.Is(err, errTxEnded) { // OnCommit may have committed changes, which a retry would repeat
		return updated, err
	}
	if err != nil && (displaced || !connected) { // the server may have no connection to spare
		return updated, fmt.Errorf("%w: %v", store.ErrLocked, err)
	}
	return updated, err
}

// join adds a commit to the line. pid is the PostgreSQL process that runs the commit's transaction.
//
// Until leave is called, a goroutine checks whether the commit is waiting for the same lock as an older one, and if so
// cancels its statement. Otherwise the commits for one busy row could take every place. leave reports whether the
// commit was displaced in this way.
func (l *line) join(ctx context.Context, pid int32) (leave func() (displaced bool)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pids = append(l.pids, pid)

	ctx, stop := context.WithCancel(ctx)
	displaced := make(chan bool, 1)
	go func() {
		for retries := 0; ; retries++ {
			stopped := store.Sleep(ctx, store.Backoff(10*time.Millisecond, 200*time.Millisecond, retries)) != nil
			if stopped || l.displace(ctx, pid) {
				displaced <- !stopped
				return
			}
		}
	}()
	return func() bool {
		stop()
		// Wait for the goroutine. Once the transaction has ended, pid may run someone else's statement, which a late
		// cancellation would hit.
		result := <-displaced
		l.mu.Lock()
		defer l.mu.Unlock()
		l.pids = slices.DeleteFunc(l.pids, func(other int32) bool { return other == pid })
		return result
	}
}

// displace cancels pid's statement if it is queued behind an older commit in the line. That is the case if the older
// commit is itself blocked, and pid is blocked either by the older commit or by a transaction that blocks both. If the
// check fails, pid keeps its place.
func (l *line) displace(ctx context.Context, pid int32) (canceled bool) {
	l.mu.Lock()
	older := slices.Clone(l.pids[:slices.Index(l.pids, pid)])
	l.mu.Unlock()
	if len(older) == 0 {
		return false
	}
	_ = l.client.pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
		// Once sent, this query may cancel the commit's statement. Wait for the query's answer even if ctx is done.
		// Otherwise the caller would not know that we caused the cancellation, and would report an error instead of
		// retrying the commit.
		ctx, cancel := withGrace(ctx, time.Second)
		defer cancel()
		return conn.QueryRow(ctx, `
			SELECT pg_cancel_backend($1)
			WHERE EXISTS (
				SELECT
				FROM unnest($2::int[]) older, pg_blocking_pids(older) blockers
				WHERE blockers <> '{}' AND pg_blocking_pids($1) && (blockers || older)
			)`, pid, older).Scan(&canceled)
	})
	return canceled
}

// acquire returns the pool on which a commit with a place may wait: the client's pool if it is large enough, and
// otherwise a separate one that the line opens. The caller calls release when its transaction has ended.
func (l *line) acquire(ctx context.Context) (_ *pgxpool.Pool, release func(), err error) {
	if c := l.client; c.pool.Stat().MaxConns() >= minLendingPool {
		release, err = c.commitSlot(ctx)
		return c.pool, release, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users == 0 {
		if l.pool, err = l.client.dedicatedPool(linePlaces); err != nil {
			return nil, nil, err
		}
	}
	l.users++
	return l.pool, func() { time.AfterFunc(lineLinger, l.close) }, nil
}

// close gives up one use of the line's own pool, and closes the pool if that was the last.
func (l *line) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users--; l.users == 0 {
		go l.pool.Close()
	}
}
