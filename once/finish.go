package once

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

const (
	minRetryDelay = time.Second
	maxRetryDelay = 5 * time.Minute

	// finishGrace is how long Finish outlives its context, so that a known outcome is stored during a shutdown.
	finishGrace = 10 * time.Second
)

// Finish ends the lease according to a handler's result and error. [Client.Run] calls it; do so yourself only after
// [Client.Claim].
//
//   - Without an error, the operation succeeds. Its result and the OnCommit changes commit together.
//   - A [FinalError] ends it with that outcome. Its result and the OnFailure changes commit together.
//   - A [SnoozeError] schedules a retry, and a [StuckError] waits for an operator.
//   - Any other error makes the outcome unknown, and schedules a retry with a delay that grows from one second to
//     five minutes. After 30 minutes, the operation also needs attention.
//
// Finish returns nil once it has recorded one of these. Otherwise the lease expires, and the operation runs again.
func (op *Op) Finish(ctx context.Context, result any, cause error) error {
	finishCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(finishGrace, cancel) })()
	ctx = finishCtx

	// A change that fails to commit replaces the handler's error, so each step falls through to the next.
	if cause == nil {
		if cause = op.complete(ctx, result, Succeeded, nil); cause == nil {
			return nil
		}
	}
	if final, ok := decide[*FinalError](cause); ok {
		if cause = op.complete(ctx, result, cmp.Or(final.Outcome, Failed), cause); cause == nil {
			return nil
		}
	}
	if op.crash != nil {
		return op.crash
	}
	if errors.Is(cause, ErrLeaseLost) {
		return cause
	}
	err := op.release(ctx, cause)
	if unstorable, ok := decide[*StuckError](err); ok { // a stored value cannot be encoded, and has been dropped
		return op.markStuck(ctx, unstorable)
	}
	return err
}

// release ends the lease of an unfinished operation.
func (op *Op) release(ctx context.Context, cause error) error {
	if stuck, ok := decide[*StuckError](cause); ok {
		return op.markStuck(ctx, stuck)
	}
	snooze, ok := decide[*SnoozeError](cause)
	if !ok {
		delay := store.Backoff(minRetryDelay, maxRetryDelay, int(op.Claims-1))
		snooze = &SnoozeError{After: delay, Reason: ReasonOutcomeUnknown, Err: cause, OutcomeUnknown: true}
	}
	return op.wait(ctx, snooze)
}

// decide returns err's outermost decision, if that is a T.
func decide[T decision](err error) (T, bool) {
	outermost, _ := errors.AsType[decision](err)
	d, ok := outermost.(T)
	return d, ok
}

const setReleased = `
	owner = NULL, failures = 0, error = w.new_error,
	attempts = attempts + w.called::int,
	first_sent_at = coalesce(first_sent_at, CASE WHEN w.called THEN claimed_at END)`

// detail is the detail of an event that ends a lease.
type detail struct {
	Outcome Outcome `json:"outcome,omitempty"`
	Reason  Reason  `json:"reason,omitempty"`
	Error   string  `json:"error,omitempty"`
	Unknown bool    `json:"unknown,omitempty"`
	AfterMS int64   `json:"after_ms,omitempty"`
}

// complete stores the result. A crash before the commit stores nothing, and the next lease holder starts over from the
// checkpoint.
func (op *Op) complete(ctx context.Context, result any, outcome Outcome, cause error) error {
	encoded, err := store.Marshal(result)
	if err != nil {
		return unstorable(err)
	}
	var changeErr error
	apply := func(tx pgx.Tx) error {
		if changeErr = op.applyChanges(ctx, tx, cause); changeErr != nil {
			return changeErr
		}
		return op.hook(ctx, "complete.before")
	}
	err = op.update(ctx, setReleased+`,
		state = 'done', outcome = w.new_outcome, result = w.new_result::jsonb, finished_at = clock_timestamp(),
		due_at = NULL, reason = NULL, checkpoint = NULL, outcome_unknown = false`,
		change{
			Outcome: outcome, Result: string(encoded), Error: store.CleanText(textOf(cause, "")),
			Events: []event{{Type: "completed", Detail: detail{Outcome: outcome}}},
		}, apply)
	if err != nil {
		err = op.writeFailed(ctx, "completing", err)
		if changeErr != nil {
			return changeErr // as if the handler had returned it
		}
		return err
	}
	return op.hook(ctx, "complete.after")
}

func (op *Op) applyChanges(ctx context.Context, tx pgx.Tx, cause error) error {
	if cause == nil {
		for _, fn := range op.onCommit {
			if err := fn(ctx, tx); err != nil {
				return err
			}
		}
		return nil
	}
	for _, fn := range op.onFailure {
		if err := fn(ctx, tx, cause); err != nil {
			return err
		}
	}
	return nil
}

func (op *Op) wait(ctx context.Context, e *SnoozeError) error {
	op.OutcomeUnknown = op.OutcomeUnknown || e.OutcomeUnknown
	d := detail{
		Reason: cmp.Or(e.Reason, "snoozed"), Error: store.CleanText(textOf(e.Err, "")),
		Unknown: op.OutcomeUnknown, AfterMS: e.After.Milliseconds(),
	}
	err := op.update(ctx, setReleased+`, `+setCheckpoint+`,
		state = 'waiting', due_at = clock_timestamp() + w.delay, reason = w.new_reason,
		deadline_at = greatest(deadline_at,
			least(w.until, clock_timestamp() + w.delay) + `+store.GracePeriod+`)`,
		change{
			Delay: interval(e.After), Until: e.ExpectedUntil, Reason: d.Reason, Error: d.Error,
			Events: []event{{Type: "waiting", Detail: d}},
		}, nil)
	return op.writeFailed(ctx, "rescheduling", err)
}

func (op *Op) markStuck(ctx context.Context, e *StuckError) error {
	op.OutcomeUnknown = op.OutcomeUnknown || e.OutcomeUnknown
	d := detail{Reason: e.Reason, Error: cmp.Or(store.CleanText(e.Error()), "marked stuck"), Unknown: op.OutcomeUnknown}
	var apply func(pgx.Tx) error
	if e.OnCommit != nil {
		apply = func(tx pgx.Tx) error { return e.OnCommit(ctx, tx) }
	}
	err := op.update(ctx, setReleased+`, `+setCheckpoint+`,
		state = 'stuck', due_at = NULL, reason = w.new_reason`,
		change{Reason: d.Reason, Error: d.Error, Events: []event{{Type: "stuck", Detail: d}}}, apply)
	return op.writeFailed(ctx, "marking stuck", err)
}
