package once

import (
	"cmp"
	"errors"
	"fmt"
)

// An abandoned operation's handler still runs, because only its steps can ask the provider whether the effect has
// happened, and because it registers the OnFailure changes. The functions here keep that run from having an effect.

// Names of checkpoint values.
const (
	effectName      = "once:effect"  // a step or an adapter has had its effect
	pausedAfterName = "paused_after" // see notePause
)

var errAbandoned = errors.New("abandoned by an operator")

// neverDue reports whether the operation's RunAt has yet to come. Its effect then cannot have happened, whatever a
// restore has erased. Only an abandoned operation is claimed that early.
func (op *Op) neverDue() bool { return op.CancelRequested && op.Age() < 0 }

// notePause stores how many steps had finished when the handler chose to wait or stop. What it does after such a pause
// is more than recording their effect, so it must not happen once the operation is abandoned.
func (op *Op) notePause(cause error) {
	hasReference := !op.accepted && cmp.Or(op.providerRef, op.ProviderRef) != ""
	if _, chosen := errors.AsType[decision](cause); chosen && (len(op.steps) > 0 || hasReference) {
		op.store(pausedAfterName, len(op.steps))
	}
}

// hasEffect reports whether this run or an earlier one has seen part of the effect happen.
func (op *Op) hasEffect() (stored bool) {
	return op.load(effectName, &stored) != nil || stored || len(op.steps) > 0 ||
		cmp.Or(op.providerRef, op.ProviderRef) != ""
}

// abandonedSuccess returns nil if the success of an abandoned operation's handler stands for an external effect.
// Otherwise the success would cause the effect, through OnCommit, so it returns the error that replaces it.
func (op *Op) abandonedSuccess() error {
	pausedAfter := -1
	if err := op.load(pausedAfterName, &pausedAfter); err != nil {
		return err
	}
	expired := op.Expirations
	earlierRunSent := op.Attempts > expired || expired > 0 && op.Checkpoint != nil
	switch {
	case op.neverDue():
		return Cancel(errAbandoned)
	case len(op.steps) <= pausedAfter:
		return errPartlyDone
	case len(op.steps) > 0, op.tracked, op.accepted, op.ProviderRef != "":
		return nil
	case earlierRunSent:
		return op.cannotAsk()
	}
	return Cancel(errAbandoned)
}

// whenAbandoned replaces the error of an abandoned operation's handler.
func (op *Op) whenAbandoned(cause error) error {
	final, isFinal := decide[*FinalError](cause)
	_, stuck := decide[*StuckError](cause)
	_, snoozed := decide[*SnoozeError](cause)
	switch {
	case isFinal && final.Outcome == Canceled && len(op.steps) > 0:
		return errPartlyDone
	case isFinal:
		return cause
	case op.accepted && !stuck: // it may be recording the request at its provider, which no restore can erase
		return cause
	case op.neverDue():
		return Cancel(errAbandoned)
	case op.accepted, op.inStep: // the adapter or the step has decided
		return cause
	case !op.lease.abandoned: // the request came during this run, so the next one starts at once
		return cause
	case (stuck || snoozed) && op.ConsentedAt != nil && op.handled && !op.hasEffect(): // it will never reach a step
		return Cancel(errAbandoned)
	case stuck:
		return cause
	case len(op.steps) > 0:
		return errPartlyDone
	}
	return &StuckError{Reason: ReasonAbandoned, OutcomeUnknown: !snoozed, Err: fmt.Errorf(
		"abandoned, but the handler stopped before it asked the provider; abandon it again or resolve it: %w", cause)}
}

// abandon returns the error for a step of an abandoned operation whose effect has not been found. A lookup shows that
// it has not happened yet, but an earlier request can still take effect, as after a 500.
func (s Step[T]) abandon(op *Op, recorded bool) error {
	if s.Lookup == nil || recorded || op.OutcomeUnknown || op.hasEffect() {
		return op.cannotAsk()
	}
	return Cancel(errAbandoned)
}

// lookupFailed returns err, unless the provider has refused to say whether an abandoned operation has had its effect,
// and an operator has answered in its place.
func (op *Op) lookupFailed(err error) error {
	if _, refused := decide[*StuckError](err); refused && op.CancelRequested && op.ConsentedAt != nil {
		return op.cannotAsk()
	}
	return err
}

// cannotAsk returns the error for an abandoned operation whose provider has not said that nothing happened.
func (op *Op) cannotAsk() error {
	switch {
	case op.hasEffect():
		return errPartlyDone
	case op.ConsentedAt != nil:
		return Cancel(errAbandoned)
	}
	return &StuckError{Reason: ReasonAbandoned, NeedsConsent: true, Err: errors.New(
		"abandoned, but an earlier request may have taken effect, or still can; check at the provider, and then " +
			"abandon it with consent, resolve it or retry it")}
}

var errPartlyDone = &StuckError{Reason: ReasonAbandoned, Err: errors.New(
	"abandoned, but an earlier step has happened; resolve it, or retry it to continue")}
