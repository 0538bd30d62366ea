package onceadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"once"
	"once/internal/store"
)

var (
	// ErrStateChanged means that the operation's current state does not allow the command: it is done, a worker holds
	// its lease, or it has changed since it was read. The wrapping error says which.
	ErrStateChanged = errors.New("operation state has changed")
	// ErrUnknownParams means that the operation is waiting for a worker that knows all of its parameters.
	ErrUnknownParams = errors.New("the handler lacks a field of the operation's parameters; it runs within a minute " +
		"of a deployment that has the field. Otherwise resolve it")
	// ErrLocked means that another transaction has kept the operation locked for two seconds.
	ErrLocked = store.ErrLocked
)

// Retry makes op due immediately, with the same key and parameters. The sweeper then delivers it.
//
// If op is stuck with once.ReasonKeyExpired, Retry records the operator's consent to send the request, so check at the
// provider first. If op has been abandoned, Retry withdraws that, and op waits again if its RunAt has yet to come.
//
// Retry returns once.ErrNotDue for any other operation before its RunAt, and ErrUnknownParams, ErrStateChanged,
// ErrLocked or once.ErrNotFound.
func (c Commands) Retry(ctx context.Context, op once.Operation) error {
	return c.command(ctx, "retrying", op, refuseRetry, `
		UPDATE /* schema */operations
		SET state = CASE WHEN created_at > now THEN 'waiting' ELSE 'pending' END,
			reason = CASE WHEN created_at > now THEN 'scheduled' ELSE reason END,
			deadline_at = greatest(deadline_at, created_at + interval '30 minutes'),
			due_at = greatest(created_at, now), updated_at = now, owner = NULL, cancel_requested = false,
			woken_fence = NULL,
			consented_at = CASE WHEN state = 'stuck' AND reason = 'key_expired' THEN now ELSE consented_at END,
			outcome_unknown = outcome_unknown OR state = 'running',
			attempts = attempts + (state = 'running')::int,
			expirations = expirations + (state = 'running')::int,
			failures = failures + (state = 'running')::int,
			first_sent_at = coalesce(first_sent_at, CASE WHEN state = 'running' THEN claimed_at END)
		FROM clock_timestamp() now
		WHERE op_key = (SELECT op_key FROM /* schema */operations WHERE op_key = $1 FOR NO KEY UPDATE SKIP LOCKED)
			AND fence = $2 AND state = $3 AND cancel_requested = $4
			AND (state <> 'running' OR due_at <= now)`, op.CancelRequested)
}

func refuseRetry(op once.Operation, now time.Time) error {
	if err := refuseWithoutHandler(op, now); err != nil {
		return err
	}
	switch {
	case op.CancelRequested:
	case op.CreatedAt.After(now):
		return fmt.Errorf("%w until %s", once.ErrNotDue, op.CreatedAt.UTC().Format(time.RFC3339))
	case op.State == once.Waiting && op.Reason == once.ReasonUnknownParams:
		return ErrUnknownParams
	}
	return refuseLiveLease(op, now)
}

// refuseWithoutHandler refuses an operation that RunTx has left stuck, which no worker would ever run.
func refuseWithoutHandler(op once.Operation, _ time.Time) error {
	if op.Reason == "transaction_ended" {
		return fmt.Errorf("%w: it has no handler, so it can only be resolved", ErrStateChanged)
	}
	return nil
}

func refuseLiveLease(op once.Operation, now time.Time) error {
	if op.State == once.Running && op.DueAt.After(now) {
		return fmt.Errorf("%w: %s is running it", ErrStateChanged, op.Owner)
	}
	return nil
}

// Abandon asks a worker to cancel op, and never causes its effect. A handler that is running is interrupted within
// about a second.
//
// Once op has been due, our own records cannot show that its effect has not happened, because a database restore may
// have erased an attempt. The handler therefore asks the provider, through once.Call or an adapter. The operation is
// canceled, or succeeds if the effect has already happened, or is stuck if that cannot be known.
//
// Abandon returns ErrStateChanged, ErrLocked or once.ErrNotFound.
func (c Commands) Abandon(ctx context.Context, op once.Operation) error {
	// A lease, even an expired one, is left to its holder or the sweeper to end.
	return c.command(ctx, "abandoning", op, refuseWithoutHandler, `
		UPDATE /* schema */operations
		SET cancel_requested = true, consented_at = NULL, updated_at = clock_timestamp(),
			state = CASE state WHEN 'running' THEN state ELSE 'pending' END,
			due_at = CASE state WHEN 'running' THEN due_at ELSE clock_timestamp() END
		WHERE op_key = (SELECT op_key FROM /* schema */operations WHERE op_key = $1 FOR NO KEY UPDATE SKIP LOCKED)
			AND fence = $2 AND state = $3`)
}

// Resolution is an outcome that an operator has established.
type Resolution struct {
	Outcome once.Outcome
	// Result is what the handler would have returned, and is stored as JSON. It is required for once.Succeeded.
	// Its type cannot be checked here, so pass the result type of the operation's Kind.
	Result any
	// Note says how the outcome was established. It becomes Operation.Error.
	Note string
	// ProviderRef, if not empty, replaces Operation.ProviderRef.
	ProviderRef string
}

// Resolve finishes op without running its handler or its OnCommit and OnFailure changes. Use it after checking with the
// provider, or if the outcome does not matter, as for an email. Pass a transaction to NewCommands to commit your own
// changes with it.
//
// Resolve returns ErrStateChanged, ErrLocked or once.ErrNotFound, or an error that says what r lacks.
func (c Commands) Resolve(ctx context.Context, op once.Operation, r Resolution) error {
	result, err := r.encodeResult()
	if err != nil {
		return fmt.Errorf("resolving %s %s: %w", op.Kind, op.Key, err)
	}
	return c.command(ctx, "resolving", op, refuseLiveLease, `
		WITH resolved AS (
			UPDATE /* schema */operations
			SET state = 'done', outcome = $4, result = $5::text::jsonb, error = $6, fence = fence + 1,
				owner = NULL, due_at = NULL, reason = NULL, checkpoint = NULL, outcome_unknown = false,
				provider_ref = coalesce(nullif($7, ''), provider_ref),
				finished_at = clock_timestamp(), updated_at = clock_timestamp()
			WHERE op_key = (SELECT op_key FROM /* schema */operations WHERE op_key = $1 FOR NO KEY UPDATE SKIP LOCKED)
				AND fence = $2 AND state = $3
				AND (state <> 'running' OR due_at <= clock_timestamp())
			RETURNING op_key, fence, outcome
		)
		INSERT INTO /* schema */operation_events (op_key, type, fence, source, detail)
		SELECT op_key, 'completed', fence, 'operator', jsonb_build_object('outcome', outcome)
		FROM resolved`, r.Outcome, string(result), store.CleanText(r.Note), store.CleanText(r.ProviderRef))
}

func (r Resolution) encodeResult() ([]byte, error) {
	if !slices.Contains([]once.Outcome{once.Succeeded, once.Declined, once.Failed, once.Canceled}, r.Outcome) {
		return nil, fmt.Errorf("the outcome %q is not succeeded, declined, failed or canceled", r.Outcome)
	}
	result, err := store.Marshal(r.Result)
	if r.Outcome == once.Succeeded && string(result) == "null" {
		return nil, errors.New("a success needs the Result that the handler would have returned, or else struct{}{}")
	}
	return result, err
}

// command runs an operator's command, unless op has changed or refuse returns an error for it. sql takes op's key,
// fencing token and state, and then args. It must affect no row if the operation is locked or has changed.
func (c Commands) command(
	ctx context.Context, action string, op once.Operation, refuse func(once.Operation, time.Time) error,
	sql string, args ...any,
) error {
	args = append([]any{op.Key, op.Fence, op.State}, args...)
	_, err := store.RetryLocked(ctx, store.LockWait, func() (none struct{}, _ error) {
		if err := c.check(ctx, op, refuse); err != nil {
			return none, err
		}
		tag, err := c.db.Exec(ctx, sql, args...)
		if err == nil && tag.RowsAffected() == 0 {
			err = ErrLocked // or it has just changed, which the next check finds
		}
		return none, err
	})
	if err != nil {
		return fmt.Errorf("%s %s %s: %w", action, op.Kind, op.Key, err)
	}
	return nil
}

// check returns the reason, if any, why a command does not apply to op as it is now.
func (c Commands) check(ctx context.Context, op once.Operation, refuse func(once.Operation, time.Time) error) error {
	var now time.Time
	if err := c.db.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now); err != nil {
		return err
	}
	current, err := store.Get[once.Operation](ctx, c.db, op.Key)
	switch {
	case err != nil:
		return err
	case current.State == once.Done:
		return fmt.Errorf("%w: it is done, with the outcome %s", ErrStateChanged, current.Outcome)
	case current.Fence != op.Fence || current.State != op.State || current.CancelRequested != op.CancelRequested:
		return fmt.Errorf("%w since it was read, and it is now %s; read it again", ErrStateChanged, current.State)
	}
	return refuse(current, now)
}
