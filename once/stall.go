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

// This file keeps a run from waiting on a dead connection: one that stays open but will never answer, as after a
// failover from a hung primary. The heartbeat reconnects and goes on renewing the run's lease, so nobody would take the
// operation over before the kind's timeout, which may be hours away.
//
// A single statement of ours simply has a time limit. The transaction that ends a lease cannot have one, because its
// OnCommit functions may be slow. But that transaction locks the operation's row with its first statement. If the
// heartbeat keeps finding the row unlocked, the primary is not running the transaction. We call the transaction
// stalled, cancel it and try again. Trying again is safe: if it did commit, the fence rejects the second try.

var errStalled = errors.New("the transaction got no answer from the database")

// unleasedTimeout limits the statements that follow a failed claim, such as reading the operation to find out why the
// claim failed. It includes the wait for a connection. No run has begun, so the kind's timeout does not apply, and a
// dead connection could otherwise block the caller indefinitely.
const unleasedTimeout = 30 * time.Second

// patience returns how long to wait before suspecting a dead connection. It leaves time to retry under the same lease.
//
// A wait for a busy pool looks the same as a dead connection, and a retry goes to the back of the pool's queue. Callers
// therefore double their patience with each retry, so that they reach the front in the end.
func (c *Client) patience() time.Duration { return max(c.config.LeaseTTL/3, time.Second) }

// stallWatch asks the heartbeat to cancel one transaction if it stalls.
type stallWatch struct {
	key      Key
	started  time.Time
	patience time.Duration
	cancel   context.CancelCauseFunc

	unlockedSince time.Time // zero unless the latest check found the row unlocked; only the heartbeat uses it
}

// retryStalled calls try, which runs the ending's transaction on pool. Whenever the transaction stalls, retryStalled
// cancels try's context and calls try again.
func (e ending) retryStalled(ctx context.Context, pool *pgxpool.Pool, try func(context.Context) error) error {
	c := e.op.client
	for patience := c.patience(); ; patience *= 2 {
		err := c.heartbeat.watchForStall(ctx, e.op.Key, patience, try)
		if !errors.Is(err, errStalled) {
			return err
		}
		c.config.Logger.WarnContext(ctx, "retrying a stalled commit", "kind", e.op.Kind, "op_key", e.op.Key)
		c.discardDeadConns(ctx, pool)
	}
}

// watchForStall calls try. It returns errStalled if the heartbeat has canceled try, and try may be called again.
func (h *heartbeat) watchForStall(
	ctx context.Context, key Key, patience time.Duration, try func(context.Context) error,
) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w := &stallWatch{key: key, started: time.Now(), patience: patience, cancel: cancel}
	h.mu.Lock()
	h.watches[w] = struct{}{}
	h.startLocked()
	h.mu.Unlock()
	defer func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.watches, w)
	}()

	err := try(ctx)
	// An OnCommit function must not be called again if it may have committed changes itself, or is still running.
	repeatable := !errors.Is(err, errTxEnded) && !errors.Is(err, errLeftBehind)
	if err != nil && repeatable && errors.Is(context.Cause(ctx), errStalled) {
		return errStalled
	}
	return err
}

// cancelStalled cancels the watched transactions that have stalled.
//
// Checks begin when a transaction has run for half of stallWatch.patience. A normal commit has finished by then, and
// needs no query. The transaction is canceled if, for another half of that duration, every check finds the operation's
// row unlocked. One check would not be enough, because the row is also unlocked while the answer to a successful COMMIT
// is on its way.
func (h *heartbeat) cancelStalled(db store.DB) error {
	var (
		slow []*stallWatch
		keys []string
	)
	h.mu.Lock()
	for w := range h.watches {
		if time.Since(w.started) >= w.patience/2 {
			slow, keys = append(slow, w), append(keys, string(w.key))
		}
	}
	h.mu.Unlock()
	if len(slow) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), h.client.config.LeaseTTL/5)
	defer cancel()
	sentAt := time.Now()
	rows, _ := db.Query(ctx, lockedSQL, keys)
	locked, err := pgx.CollectRows(rows, pgx.RowTo[Key])
	if err != nil {
		return fmt.Errorf("checking for stalled commits: %w", err)
	}
	for _, w := range slow {
		switch {
		case slices.Contains(locked, w.key):
			w.unlockedSince = time.Time{}
		case w.unlockedSince.IsZero():
			w.unlockedSince = time.Now()
		case sentAt.Sub(w.unlockedSince) >= w.patience/2:
			w.cancel(errStalled)
		}
	}
	return nil
}

// lockedSQL returns those keys in $1 whose row is locked by a transaction. SKIP LOCKED returns nothing for both a
// locked row and a missing row, so the statement also checks that the row exists. A row can be missing after a
// failover, and its commit must then count as stalled.
const lockedSQL = `
	SELECT key
	FROM unnest($1::text[]) key
	WHERE key = (SELECT op_key FROM /* schema */operations WHERE op_key = key)
		AND (SELECT op_key FROM /* schema */operations WHERE op_key = key FOR NO KEY UPDATE SKIP LOCKED) IS NULL`

// acquire waits for a connection from the client's pool until ctx is done. The pool pings an idle connection before
// handing it out, by default without a time limit, so acquire starts over whenever it runs out of patience.
func (c *Client) acquire(ctx context.Context) (*pgxpool.Conn, error) {
	for patience := c.patience(); ; patience *= 2 {
		limited, cancel := context.WithTimeout(ctx, patience)
		conn, err := c.pool.Acquire(limited)
		timedOut := limited.Err() != nil && ctx.Err() == nil
		cancel()
		if err == nil || !timedOut {
			return conn, err
		}
		c.discardDeadConns(ctx, c.pool)
	}
}

// discardDeadConns pings all of pool's idle connections at once, which closes those that do not answer. A failover
// kills every connection, and retries would otherwise run into them one after another.
func (c *Client) discardDeadConns(ctx context.Context, pool *pgxpool.Pool) {
	ctx, cancel := context.WithTimeout(ctx, c.patience()/4)
	defer cancel()
	var pings sync.WaitGroup
	for _, conn := range pool.AcquireAllIdle(ctx) {
		pings.Go(func() {
			defer conn.Release()
			_ = conn.Ping(ctx)
		})
	}
	pings.Wait()
}
