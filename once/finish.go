package once

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// This file turns what a handler has returned into the operation's next state. See "An operation's life" in
// once/DESIGN.md.

const (
	minRetryDelay = time.Second
	maxRetryDelay = 5 * time.Minute

	// finishGrace is how long finish outlives its context, so that a known outcome is stored during a shutdown.
	finishGrace = 10 * time.Second
)

// finish ends the lease according to a handler's result and error, as [Kind.Handle] describes. It returns nil once it
// has recorded them. Otherwise the lease expires, and the operation runs again.
func (op *Op) finish(ctx context.Context, result any, cause error) error {
	ctx, cancel := withGrace(ctx, finishGrace)
	defer cancel()

	// The code below has three stages: commit a success, commit a FinalError, or release the operation unfinished. If a
	// commit fails, its error becomes the cause for the stages that follow. For example, if an OnCommit function
	// returns Decline, the success is rolled back and the second stage stores the decline.
	if cause == nil {
		if cause = op.complete(ctx, result, Succeeded, nil); cause == nil {
			return nil
		}
		if errors.Is(cause, errAbandoned) {
			result = nil
		}
	} else if op.CancelRequested {
		cause = op.whenAbandoned(cause)
	}
	if final, ok := decide[*FinalError](cause); ok {
		if cause = op.complete(ctx, result, final.outcome(), cause); cause == nil {
			return nil
		}
	}

	// An OnCommit or OnFailure function that hung may have used up finishGrace. Allow extra time to release the lease.
	ctx, cancelRelease := withGrace(ctx, stopGrace)
	defer cancelRelease()
	err := op.release(ctx, cause)
	// release returns a StuckError if a checkpoint value cannot be stored. The unwritten values have then been dropped,
	// so a second write can mark the operation stuck.
	if unstorable, ok := decide[*StuckError](err); ok {
		return op.markStuck(ctx, unstorable)
	}
	return err
}

// decide returns err's outermost decision, if that is a T.
func decide[T decision](err error) (T, bool) {
	outermost, _ := errors.AsType[decision](err)
	d, ok := outermost.(T)
	return d, ok
}

// detail is the JSON stored with the timeline event that says how a run ended. onceadmin.EventDetail decodes it.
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
	// An operation must not finish while a step that an earlier run sent is unaccounted for. The exception is an
	// operation that was abandoned with consent and ends without success: the operator has checked all of its steps.
	if !op.CancelRequested || op.ConsentedAt == nil || outcome == Succeeded {
		if err := op.checkReached(); err != nil {
			return err
		}
	}
	encoded, err := store.Marshal(result)
	if err != nil {
		return unstorable(err)
	}
	err = op.end(ctx, "completing", completeSQL, change{
		Outcome: outcome, Result: string(encoded), Error: store.CleanText(textOf(cause, "")),
		Events: []event{{Type: "completed", Detail: detail{Outcome: outcome}}},
	}, func(txCtx context.Context, tx pgx.Tx, updated Operation) error {
		// This transaction has locked the row. An earlier Abandon is therefore visible here, even if the handler never
		// saw it, and a later Abandon will find the operation done.
		if outcome == Succeeded && updated.CancelRequested {
			if err := op.abandonedSuccess(); err != nil {
				return err
			}
		}
		err := runChange(txCtx, tx, func(tx pgx.Tx) error { return op.applyChanges(txCtx, tx, cause) })
		if err != nil {
			return err
		}
		return op.hook(ctx, "complete.before")
	})
	if err != nil {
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

// release ends the lease of an unfinished operation.
func (op *Op) release(ctx context.Context, cause error) error {
	if op.onRelease != nil {
		cause = op.onRelease(cause)
	}
	op.notePause(cause)
	if stuck, ok := decide[*StuckError](cause); ok {
		return op.markStuck(ctx, stuck)
	}
	snooze, ok := decide[*SnoozeError](cause)
	if !ok {
		delay := store.Backoff(minRetryDelay, maxRetryDelay, op.Errors)
		snooze = &SnoozeError{After: delay, Reason: ReasonOutcomeUnknown, Err: cause, OutcomeUnknown: true}
	}

	op.OutcomeUnknown = op.OutcomeUnknown || snooze.OutcomeUnknown
	c := change{
		Delay: interval(snooze.After), Until: snooze.ExpectedUntil,
		Reason: cmp.Or(snooze.Reason, "snoozed"), Error: store.CleanText(textOf(snooze.Err, "")),
	}
	if snooze.Err != nil {
		c.Errors = op.Errors + 1
	}
	return op.wait(ctx, c)
}

func (op *Op) wait(ctx context.Context, c change) error {
	c.State, c.Events = Waiting, []event{{Type: "waiting", Detail: detail{
		Reason: c.Reason, Error: c.Error, Unknown: op.OutcomeUnknown, AfterMS: time.Duration(c.Delay).Milliseconds(),
	}}}
	return op.end(ctx, "rescheduling", releaseSQL, c, nil)
}

func (op *Op) markStuck(ctx context.Context, e *StuckError) error {
	op.OutcomeUnknown = op.OutcomeUnknown || e.OutcomeUnknown
	// The checkpoint may still name a step for which an earlier run asked for consent. Remove that name, or an
	// operator's consent for the present error would count as consent for that step. If this run has just named a step,
	// forget leaves the new name in place.
	op.forget(consentForName)
	d := detail{Reason: e.Reason, Error: cmp.Or(store.CleanText(e.Error()), "marked stuck"), Unknown: op.OutcomeUnknown}
	var apply endFunc
	if e.OnCommit != nil {
		apply = func(ctx context.Context, tx pgx.Tx, updated Operation) error {
			if updated.State != Stuck { // abandoned or woken during the run, so releaseSQL has made it pending
				return nil
			}
			return runChange(ctx, tx, func(tx pgx.Tx) error { return e.OnCommit(ctx, tx) })
		}
	}
	c := change{
		State: Stuck, Reason: d.Reason, Error: d.Error, NeedsConsent: e.NeedsConsent,
		Events: []event{{Type: "stuck", Detail: d}},
	}
	return op.end(ctx, "marking stuck", releaseSQL, c, apply)
}
