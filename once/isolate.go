package once

import (
	"context"
	"errors"
	"fmt"
	"time"

	"once/internal/store"
)

// isolateAfter is the number of consecutive expired leases after which an operation may be what crashes the process.
// A process runs one such operation of each kind at a time, so that the others finish, even if one kind hangs.
const isolateAfter = 3

// needsIsolation counts a running operation's lease, since that must expire before the operation can be claimed.
func needsIsolation(op Operation) bool {
	return op.Failures >= isolateAfter || op.State == Running && op.Failures+1 >= isolateAfter
}

// runIsolated runs op if no other isolated operation of its kind is running, and otherwise postpones it. While it waits
// it has no lease, so another's crash does not count against it, and it takes no worker.
func (c *Client) runIsolated(ctx context.Context, op Operation, opts RunOptions) (Operation, error) {
	if _, taken := c.isolated.LoadOrStore(op.Kind, nil); taken {
		return c.postpone(ctx, op, opts)
	}
	defer c.isolated.Delete(op.Kind)
	claimed, err := c.claim(ctx, op.Key, opts, claimScope{kinds: c.kinds()})
	if errors.Is(err, ErrNotFound) {
		return op, whyUnclaimed(op, opts)
	}
	if err != nil {
		return op, err
	}
	return c.runClaimed(ctx, claimed)
}

func (c *Client) postpone(ctx context.Context, op Operation, opts RunOptions) (Operation, error) {
	delay := store.Backoff(time.Second, time.Second, 0)
	postponed, err := store.QueryOne[Operation](ctx, c.db, postponeSQL,
		op.Key, op.Fence, delay, opts.Source)
	if errors.Is(err, ErrNotFound) {
		return op, whyUnclaimed(op, opts)
	}
	if err != nil {
		return op, fmt.Errorf("postponing %s %s: %w", op.Kind, op.Key, err)
	}
	return postponed, nil
}

// postponeSQL makes the operation $1 wait for $3 without claiming it, unless its fencing token is no longer $2. It ends
// an expired lease as sweepSQL does, and adds nothing else to the timeline.
const postponeSQL = `
	WITH unlocked AS (
		SELECT op_key AS key, owner AS previous_owner, due_at AS previous_due_at, clock_timestamp() AS now
		FROM /* schema */operations
		WHERE op_key = $1
		FOR NO KEY UPDATE SKIP LOCKED
	), postponed AS (
		UPDATE /* schema */operations
		SET state = 'waiting', reason = 'isolated', owner = NULL, updated_at = now, due_at = now + $3::interval,
			` + store.CountExpiredLease + `
		FROM unlocked
		WHERE op_key = key AND fence = $2 AND CASE state WHEN 'pending' THEN true ELSE due_at <= now END
		RETURNING *
	), event AS (
		INSERT INTO /* schema */operation_events (op_key, type, at, fence, owner, source, detail)
		SELECT op_key, 'lease_expired', now, fence, previous_owner, nullif($4, ''),
			jsonb_build_object('lease_until', previous_due_at)
		FROM postponed
		WHERE previous_owner IS NOT NULL
	)
	SELECT ` + store.Columns + `
	FROM postponed`
