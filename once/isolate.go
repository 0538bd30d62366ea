package once

import (
	"context"
	"errors"
	"fmt"
	"time"

	"once/internal/store"
)

// An operation that crashes the process also ends every run beside it. Their leases expire together, so they are
// retried together and crash again, until all of them are stuck. To prevent this, an operation whose leases keep
// expiring is isolated: a process runs only one such operation of each kind at a time, so the harmless operations can
// finish. The limit is per kind so that a kind that hangs does not hold up the others. See "An operation's life" in
// once/DESIGN.md.

// isolateAfter is the number of consecutive expired leases after which an operation is isolated.
const isolateAfter = 3

// needsIsolation reports whether op's next run must be isolated, because isolateAfter leases in a row have expired.
// If op is running, the count includes its current lease, which must expire before another worker can take over.
func needsIsolation(op Operation) bool {
	return op.Failures >= isolateAfter || op.State == Running && op.Failures+1 >= isolateAfter
}

// runIsolated runs op if no other isolated operation of its kind is running, and otherwise postpones it. A postponed
// operation holds no lease, so a crash in the meantime does not add to its Failures. Nor does it occupy a worker.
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
	ctx, cancel := context.WithTimeout(ctx, unleasedTimeout)
	defer cancel()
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

// postponeSQL makes the operation with the key $1 wait for the interval $3, without claiming it. $2 is the fencing
// token that the caller has read. If the token has changed, another worker has claimed the operation, and the statement
// does nothing.
//
// If the operation has an expired lease, the statement ends that lease and adds a lease_expired event with the source
// $4 to the timeline. The wait itself gets no event.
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
