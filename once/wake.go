package once

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// Wake stores a request for a status check, for example after a webhook. An operation that is waiting, or stuck with an
// unknown outcome, becomes pending and is delivered at once. One that is running does so when that run ends in either
// way, because it may have read the status too soon. The client needs no handlers.
//
// The check is not an operator's retry: its handler sees no Reason if the operation was stuck. Wake gives no consent,
// and keeps the backoff and the deadline for attention. It does nothing before the operation's RunAt, or if the
// operation is pending, done, or stuck with a known outcome.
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

// wakeSQL records a wake-up of the operation $1 under its current fencing token, by which releaseSQL tells whether a
// run began before or after it. The sweeper takes over after $2. The idle timeout releases the row if the process
// freezes.
//
// A pending operation is left alone, because it has yet to read the status and may stand for an operator's retry. A
// stuck one loses its reason, from which a handler could infer such a retry. If RunTx has left it stuck, it has no
// claims and no handler.
//
// A bare condition on state would let the planner scan operations_unfinished, if it believes that to be empty.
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
			AND (created_at <= now OR cancel_requested)
		RETURNING state
	)
	SELECT kind, coalesce(traceparent, '') AS traceparent,
		state <> 'done' AND NOT EXISTS (SELECT FROM unlocked) AS locked,
		EXISTS (SELECT FROM woken WHERE state = 'pending') AS deliver
	FROM /* schema */operations
	WHERE op_key = $1`
