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
	linePlaces     = 3
	minLendingPool = 2 * linePlaces // a smaller pool cannot spare the line's connections
	lineLockWait   = 5 * time.Second
	lineLinger     = time.Second // how long the connections stay open after their last use
)

// line retries the commits that have found a lock taken.
//
// A lock that is always in demand goes only to those who stay in PostgreSQL's queue for it, which takes a connection.
// So a few commits wait there, and only one for each lock. The others keep trying briefly, one at a time, so that they
// hardly delay a commit that needs no such lock.
type line struct {
	client   *Client
	places   chan struct{} // a slot for each connection
	retrying chan struct{} // one slot, for a retry on the client's pool

	mu    sync.Mutex
	pool  *pgxpool.Pool // only if the client's is small; open while it has users
	users int
	pids  []int32 // the server processes of the commits that have a place, oldest first
}

// retry runs e once, in whichever way is free first.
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

// wait runs e on one of the line's connections.
func (l *line) wait(ctx context.Context, e ending) (updated Operation, _ error) {
	pool, release, err := l.acquire(ctx)
	if err != nil {
		return updated, err
	}
	defer release()
	// The transaction locks the operation, so the heartbeat cannot renew the lease until it ends.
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
	if errors.Is(err, errTxEnded) { // a retry could repeat changes
		return updated, err
	}
	if err != nil && (displaced || !connected) { // the server may have no connection to spare
		return updated, fmt.Errorf("%w: %v", store.ErrLocked, err)
	}
	return updated, err
}

// join adds the server process pid to the line. Until leave is called, its statement is canceled if it waits behind an
// older commit, so that one busy row cannot take every place. leave reports whether that has happened.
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
		result := <-displaced // before the transaction ends, after which the process may serve someone else
		l.mu.Lock()
		defer l.mu.Unlock()
		l.pids = slices.DeleteFunc(l.pids, func(other int32) bool { return other == pid })
		return result
	}
}

// displace cancels the statement of pid if an older commit is waiting, and pid is blocked by that commit or by the same
// transaction. After an error, pid keeps its place.
func (l *line) displace(ctx context.Context, pid int32) (canceled bool) {
	l.mu.Lock()
	older := slices.Clone(l.pids[:slices.Index(l.pids, pid)])
	l.mu.Unlock()
	if len(older) == 0 {
		return false
	}
	_ = l.client.pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
		ctx, cancel := withGrace(ctx, time.Second) // the caller needs the answer to a statement that was sent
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

// acquire returns the pool on which a commit may wait until it calls release.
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

func (l *line) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users--; l.users == 0 {
		go l.pool.Close()
	}
}
