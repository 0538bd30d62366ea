package once

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// See "An operation's life" in once/DESIGN.md for the states between which a wake-up moves an operation.

// Wake stores a request for a status check: an extra run in which the handler can see what has changed at the provider,
// for example after a webhook. The client needs no handlers. What happens depends on the operation's state:
//
//   - If it is waiting, or stuck with an unknown outcome, it becomes pending and is delivered at once.
//   - If it is running, the handler may have asked the provider just before the change. Wake therefore takes effect
//     when the run ends, if the operation is then waiting, or stuck with an unknown outcome.
//   - If it is pending, done, or stuck with a known outcome, Wake does nothing. It also does nothing before the
//     operation's RunAt, unless the operation has been abandoned.
//
// A status check is not an operator's retry. If the operation was stuck, its handler sees an empty Reason. Wake gives
// no consent, and resets neither the backoff nor the deadline for attention.
//
// Wake returns ErrNotFound for an unknown key. It also fails if another transaction keeps the operation locked for two
// seconds. It is safe to repeat.
func (c *Client) Wake(ctx context.Context, key Key) error {
	_, err := store.RetryLocked(ctx, store.LockWait, func() (none struct{}, _ error) {
		return none, c.inTx(ctx, func(tx pgx.Tx) error { return c.wake(ctx, tx, key) })
	})
	if err != nil {
		return fmt.Errorf("waking operation %s: %w", key, err)
	}
	return nil
}

func (c *Client) wake(ctx context.Context, tx pgx.Tx, key Key) error {
	op, err := store.QueryOne[struct {
		Kind, Traceparent string
		Locked, Deliver   bool
	}](ctx, c.schema.On(tx), wakeSQL, key, c.sweepAfter())
	switch {
	case err != nil:
		return err
	case op.Locked:
		return store.ErrLocked
	case !op.Deliver:
		return nil
	}
	return c.deliver(ctx, tx, []Delivery{
		{Key: key, Kind: op.Kind, Traceparent: cmp.Or(traceparent(ctx), op.Traceparent)},
	})
}

// wakeSQL wakes the operation $1. It copies the current fencing token to woken_fence. If the two are still equal when a
// run ends, releaseSQL knows that the wake-up came during that run, and that another run is needed.
//
// If the operation becomes pending, the caller queues a job for it. In case that job is lost, the sweeper finds the
// operation after the interval $2.
//
// The statement also sets idle_in_transaction_session_timeout, so that PostgreSQL unlocks the row if this process
// freezes before committing.
//
// A pending operation is left alone. Its next run will read the status anyway, and may be an operator's retry, which
// must not turn into a status check. A stuck operation loses its reason, because a handler that saw the reason could
// conclude that an operator had retried it. "claims > 0" excludes an operation that RunTx has left stuck. Such an
// operation was never claimed, and has no handler to run.
//
// IS TRUE hides the condition on state from the planner. If the planner believed the partial index
// operations_unfinished to be empty, it could otherwise scan that whole index instead of using the primary key.
const wakeSQL = `
	WITH unlocked AS (
		SELECT op_key, set_config('idle_in_transaction_session_timeout', '2s', true)
		FROM /* schema */operations
		WHERE op_key = $1 AND finished_at IS NULL
		FOR NO KEY UPDATE SKIP LOCKED
	), woken AS (
		UPDATE /* schema */operations
		SET woken_fence = fence,
			state = CASE state WHEN 'running' THEN state ELSE 'pending' END,
			due_at = CASE state WHEN 'running' THEN due_at ELSE now + $2::interval END,
			updated_at = CASE state WHEN 'running' THEN updated_at ELSE now END,
			reason = CASE WHEN state <> 'stuck' THEN reason END
		FROM clock_timestamp() now
		WHERE op_key = (SELECT op_key FROM unlocked)
			AND (state IN ('running', 'waiting') OR state = 'stuck' AND outcome_unknown AND claims > 0) IS TRUE
			AND reason IS DISTINCT FROM 'transaction_ended' -- another run could repeat changes that have committed
			AND (created_at <= now OR cancel_requested)
		RETURNING state
	)
	SELECT kind, coalesce(traceparent, '') AS traceparent,
		state <> 'done' AND NOT EXISTS (SELECT FROM unlocked) AS locked,
		EXISTS (SELECT FROM woken WHERE state = 'pending') AS deliver
	FROM /* schema */operations
	WHERE op_key = $1`
