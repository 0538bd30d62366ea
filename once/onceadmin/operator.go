package onceadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"once"
	"once/internal/store"
)

// See "Abandon and consent" in once/DESIGN.md for how a worker carries out these commands.

// Retry makes op due immediately, with the same key and parameters. The sweeper then delivers it. If op has been
// abandoned, Retry withdraws the Abandon. An abandoned operation whose RunAt is still in the future does not run now,
// but waits for its RunAt again.
//
// With consent, the handler sends its request although the outcome of an earlier request is unknown. Pass nil unless
// [Available] says that Retry accepts consent.
//
// Retry returns once.ErrNotDue before op's RunAt, unless op has been abandoned. It can also return ErrNeedsConsent,
// ErrUnknownParams, ErrStateChanged, ErrLocked or once.ErrNotFound.
func (c Commands) Retry(ctx context.Context, op once.Operation, consent *Consent) error {
	allow := func(a Availability) error { return a.Retry.Check(consent) }
	return c.command(ctx, "retrying", op, allow, runAgainSQL, consent.name(), consent.time(), false)
}

// Resume makes op due immediately. Unlike [Commands.Retry], it does not withdraw an Abandon, and it neither needs nor
// gives consent. Use it when the provider's state may have changed. If nothing has changed, the handler marks op stuck
// again. Unlike once.Client.Wake, it also applies if op is stuck with a known outcome.
//
// Resume returns the errors of Retry, except ErrNeedsConsent.
func (c Commands) Resume(ctx context.Context, op once.Operation) error {
	allow := func(a Availability) error { return a.Resume.Err }
	return c.command(ctx, "resuming", op, allow, runAgainSQL, "", nil, op.CancelRequested)
}

// runAgainSQL implements Retry and Resume. $5 and $6 are the operator's name and the time of their consent, if any. $7
// is whether the operation stays abandoned. An expired lease is counted as the sweeper would count it.
const runAgainSQL = `
	WITH changed AS (
		UPDATE /* schema */operations
		SET state = CASE WHEN created_at > now AND NOT $7 THEN 'waiting' ELSE 'pending' END,
			reason = CASE WHEN created_at > now THEN 'scheduled' ELSE reason END,
			deadline_at = greatest(deadline_at, created_at + interval '30 minutes'),
			due_at = CASE WHEN $7 THEN now ELSE greatest(created_at, now) END,
			updated_at = now, owner = NULL, woken_fence = NULL,
			cancel_requested = $7, consented_at = CASE WHEN $5 <> '' THEN least($6, now) END,
			` + store.CountExpiredLease + `
		FROM clock_timestamp() now
		WHERE ` + unchanged + `
			AND (state <> 'running' OR due_at <= now)
		RETURNING op_key, fence
	)` + recordConsent

// unchanged is a WHERE condition that matches the operation with the key $1. It matches nothing if another transaction
// has locked the row, or if the row no longer has the values that the caller has read ($2 to $4).
//
// IS TRUE hides the condition on state from PostgreSQL's planner. If the planner believed a partial index for that
// state to be empty, it would scan that whole index instead of looking up the key.
const unchanged = `op_key = (SELECT op_key FROM /* schema */operations WHERE op_key = $1 FOR NO KEY UPDATE SKIP LOCKED)
			AND (fence = $2 AND state = $3 AND cancel_requested = $4) IS TRUE`

// recordConsent ends a statement whose WITH clause defines "changed". If $5 names an operator, it adds their consent to
// the timeline.
const recordConsent = `, consent AS (
		INSERT INTO /* schema */operation_events (op_key, type, fence, source, detail)
		SELECT op_key, 'operator_action', fence, 'operator', jsonb_build_object(
			'action', 'consent', 'by', $5::text, 'reason', 'No earlier request has taken effect, or still can.')
		FROM changed
		WHERE $5 <> ''
	)
	SELECT FROM changed`

// Abandon asks a worker to cancel op, and never causes its effect. A handler that is running is interrupted within
// about a second. An operation in which package oncestripe records a Stripe event is an exception: unless it is
// running, Abandon cancels it at once, without a worker.
//
// From op's RunAt onward, a request may have been sent. Our own records cannot rule that out, because a database
// restore may have erased the attempt. The handler therefore asks the provider, through once.Call or an adapter. If
// nothing has happened, the operation is canceled. If the effect has happened, it succeeds. If the provider cannot say,
// or only some steps have happened, it becomes stuck.
//
// With consent, the operator's word takes the place of an answer that the provider cannot give. Pass nil unless
// [Available] says that Abandon accepts consent.
//
// Abandon returns ErrNeedsConsent, ErrStateChanged, ErrLocked or once.ErrNotFound.
func (c Commands) Abandon(ctx context.Context, op once.Operation, consent *Consent) error {
	allow := func(a Availability) error { return a.Abandon.Check(consent) }
	// The record of a Stripe event has no provider to ask, so cancel it here. If its route has been removed, no worker
	// has a handler for it, and a request to abandon it would wait forever.
	if strings.HasPrefix(op.Kind, store.EventRecordPrefix) && op.State != once.Running {
		return c.command(ctx, "abandoning", op, allow, resolveSQL,
			once.Canceled, "null", "abandoned by an operator", "")
	}
	// A running operation keeps its state and its lease, even if the lease has expired. Its worker or the sweeper will
	// end the lease. Any other operation becomes pending, so that a worker carries out the Abandon now.
	return c.command(ctx, "abandoning", op, allow, `
		WITH changed AS (
			UPDATE /* schema */operations
			SET cancel_requested = true, updated_at = now,
				consented_at = CASE WHEN $5 <> '' THEN least($6, now) END,
				state = CASE state WHEN 'running' THEN state ELSE 'pending' END,
				due_at = CASE state WHEN 'running' THEN due_at ELSE now END
			FROM clock_timestamp() now
			WHERE `+unchanged+`
			RETURNING op_key, fence
		)`+recordConsent, consent.name(), consent.time())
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
// changes with it. It is refused for an operation that needs no attention, whose effect may still happen. Abandon such
// an operation instead.
//
// Resolve returns ErrStateChanged, ErrLocked or once.ErrNotFound, or an error that says what r lacks.
func (c Commands) Resolve(ctx context.Context, op once.Operation, r Resolution) error {
	result, err := r.encodeResult()
	if err != nil {
		return fmt.Errorf("resolving %s %s: %w", op.Kind, op.Key, err)
	}
	allow := func(a Availability) error { return a.Resolve.Err }
	return c.command(ctx, "resolving", op, allow, resolveSQL,
		r.Outcome, string(result), store.CleanText(r.Note), store.CleanText(r.ProviderRef))
}

const resolveSQL = `
	WITH resolved AS (
		UPDATE /* schema */operations
		SET state = 'done', outcome = $5, result = $6::text::jsonb, error = $7, fence = fence + 1,
			owner = NULL, due_at = NULL, reason = NULL, checkpoint = NULL, outcome_unknown = false,
			provider_ref = coalesce(nullif($8, ''), provider_ref),
			finished_at = now, updated_at = now
		FROM clock_timestamp() now
		WHERE ` + unchanged + `
			AND (state <> 'running' OR due_at <= now)
		RETURNING op_key, fence, outcome
	)
	INSERT INTO /* schema */operation_events (op_key, type, fence, source, detail)
	SELECT op_key, 'completed', fence, 'operator', jsonb_build_object('outcome', outcome)
	FROM resolved`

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

// command runs an operator's command, unless op has changed or allow returns an error. The statement sql receives op's
// key, fencing token, state and CancelRequested as $1 to $4, followed by args. It must affect no row if the operation
// is locked or has changed; the SQL condition named unchanged ensures this.
func (c Commands) command(
	ctx context.Context, action string, op once.Operation, allow func(Availability) error, sql string, args ...any,
) error {
	args = append([]any{op.Key, op.Fence, op.State, op.CancelRequested}, args...)
	_, err := store.RetryLocked(ctx, store.LockWait, func() (none struct{}, _ error) {
		if err := c.check(ctx, op, allow); err != nil {
			return none, err
		}
		tag, err := c.db.Exec(ctx, sql, args...)
		if err == nil && tag.RowsAffected() == 0 {
			// The row is either locked or has just changed. Assume a lock, which causes a retry. If the row has
			// changed, the retry's check reports that.
			err = ErrLocked
		}
		return none, err
	})
	if err != nil {
		return fmt.Errorf("%s %s %s: %w", action, op.Kind, op.Key, err)
	}
	return nil
}

// check returns the reason, if any, why a command does not apply to op as it is now.
func (c Commands) check(ctx context.Context, op once.Operation, allow func(Availability) error) error {
	var now time.Time
	if err := c.db.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now); err != nil {
		return err
	}
	current, err := store.Get[once.Operation](ctx, c.db, op.Key)
	if err != nil {
		return err
	}
	changed := current.Fence != op.Fence || current.State != op.State ||
		current.CancelRequested != op.CancelRequested
	if changed && current.State != once.Done {
		return fmt.Errorf("%w since it was read, and it is now %s; read it again", ErrStateChanged, current.State)
	}
	return allow(Available(current, now))
}
