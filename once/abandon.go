package once

import (
	"errors"
	"fmt"
	"time"
)

// An abandoned operation's handler still runs, because only its steps can ask the provider whether the effect has
// happened, and because it registers the OnFailure changes. The functions here keep that run from having an effect.

// settleTime is how long a request whose response was lost may still take effect at its provider.
const settleTime = 10 * time.Minute

// settledAtName is the checkpoint value that holds the end of that time.
const settledAtName = "settled_at"

var errAbandoned = errors.New("abandoned by an operator")

// AcceptAbandon declares that the handler carries out CancelRequested itself: it then causes no effect, and succeeds
// only if the effect has already happened. It is for adapters with a protocol of their own, such as package oncestripe.
// Without it, [Op.Track] sends nothing for an abandoned operation.
func (op *Op) AcceptAbandon() { op.accepted = true }

// neverDue reports whether the operation's RunAt has yet to come. Its effect then cannot have happened, whatever a
// restore has erased. Only an abandoned operation is claimed that early.
func (op *Op) neverDue() bool { return op.CancelRequested && op.Age() < 0 }

// abandonedSuccess returns nil if the success of an abandoned operation's handler stands for an external effect.
// Otherwise the success would cause the effect, through OnCommit, so it returns the error that replaces it.
func (op *Op) abandonedSuccess() error {
	earlierRunSent := op.Attempts > op.Expirations || op.Expirations > 0 && op.Checkpoint != nil
	switch {
	case op.neverDue():
		return Cancel(errAbandoned)
	case len(op.steps) > 0, op.tracked, op.accepted, op.ProviderRef != "":
		return nil
	case earlierRunSent:
		return errCannotAsk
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
	case stuck, op.reachedStep:
		return cause
	}
	return &StuckError{Reason: reasonAbandoned, OutcomeUnknown: !snoozed, Err: fmt.Errorf(
		"abandoned, but the handler stopped before it asked the provider; abandon it again or resolve it: %w", cause)}
}

// abandon returns the error for a step of an abandoned operation whose effect has not been found.
func (s Step[T]) abandon(op *Op) error {
	if len(op.steps) > 0 || op.ProviderRef != "" {
		return errPartlyDone
	}
	if s.Lookup == nil {
		return errCannotAsk
	}

	// Cancel once no earlier request can still be in flight.
	settledAt := op.UpdatedAt.Add(settleTime)
	if err := op.Load(settledAtName, &settledAt); err != nil {
		return err
	}
	if !op.OutcomeUnknown || !op.UpdatedAt.Before(settledAt) {
		return Cancel(errAbandoned)
	}
	op.Store(settledAtName, settledAt)
	return &SnoozeError{After: settledAt.Sub(op.UpdatedAt), Reason: ReasonOutcomeUnknown, ExpectedUntil: settledAt}
}

var errCannotAsk = &StuckError{Reason: reasonAbandoned, Err: errors.New(
	"abandoned, but only the provider can confirm that nothing happened; check there and resolve it, or retry it")}

var errPartlyDone = &StuckError{Reason: reasonAbandoned, Err: errors.New(
	"abandoned, but an earlier step has happened; resolve it, or retry it to continue")}
