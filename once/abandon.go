package once

import (
	"cmp"
	"errors"
	"fmt"
)

// This file decides how an operation ends after an operator has abandoned it, which sets CancelRequested. See "Abandon
// and consent" in once/DESIGN.md.
//
// The operation cannot simply be marked canceled. Its effect may have happened, even if our records show no request,
// because a database restore can erase them. So the handler runs again: its steps ask the provider instead of sending,
// and it registers its OnFailure changes. The functions here keep three rules for that run:
//
//   - The run causes no effect, whether through a request or through OnCommit.
//   - The operation succeeds only if its effect has already happened.
//   - The library cancels the operation only if there is no sign of an effect, or of a request that could still take
//     effect. Where the provider cannot settle this, an operator can give consent: a statement that they have checked,
//     and that no request has taken effect or still can.
//
// If neither outcome would be true, the operation becomes stuck. Step.abandon decides for one step. Once the handler
// has returned, abandonedSuccess checks a success and whenAbandoned checks an error.

// Names of checkpoint values.
const (
	effectName      = "once:effect"  // a step or an adapter has had its effect
	pausedAfterName = "paused_after" // see notePause
)

var errAbandoned = errors.New("abandoned by an operator")

// neverDue reports whether the operation was abandoned and claimed before its RunAt. No run can send before that time,
// so the effect cannot have happened, whatever a restore has erased. There is no need to ask the provider.
func (op *Op) neverDue() bool { return op.CancelRequested && op.Age() < 0 }

// notePause stores how many steps had finished when the run paused, that is, ended by snoozing or becoming stuck.
//
// Suppose that a handler sends a warning, snoozes for a week, and then closes the account in OnCommit. An operator
// abandons the operation during that week. The next run gets the warning's result from the checkpoint, and may return
// success. Without the stored count, abandonedSuccess would assume that the OnCommit changes only record the warning,
// and would let them close the account.
func (op *Op) notePause(cause error) {
	// A handler without steps can show that it has had an effect by setting ProviderRef, the provider's ID for the
	// effect. Ignore that ID while an adapter is responsible for Abandon (op.accepted). An adapter may set the ID
	// before the effect happens, as for a payment that is created first and confirmed later.
	hasReference := !op.accepted && cmp.Or(op.providerRef, op.ProviderRef) != ""
	if _, chosen := errors.AsType[decision](cause); chosen && (len(op.steps) > 0 || hasReference) {
		op.store(pausedAfterName, len(op.steps))
	}
}

// hasEffect reports whether this run or an earlier one has seen part of the effect happen. A provider's reference
// counts as an effect. So does a checkpoint value that cannot be decoded, because a wrong "no" could cancel an
// operation whose effect has happened.
func (op *Op) hasEffect() (stored bool) {
	return op.load(effectName, &stored) != nil || stored || len(op.steps) > 0 ||
		cmp.Or(op.providerRef, op.ProviderRef) != ""
}

// abandonedSuccess checks the success of an abandoned operation's handler, just before the OnCommit changes run. It
// returns nil if the changes only record an effect that has happened at a provider. Otherwise the changes would
// themselves be the effect that the operator has called off, so it returns an error to replace the success.
func (op *Op) abandonedSuccess() error {
	pausedAfter := -1
	if err := op.load(pausedAfterName, &pausedAfter); err != nil {
		return err
	}
	// Either of two signs shows that an earlier run may have sent a request:
	//
	//   - Attempts exceeds the number of expired leases. Each expired lease adds one attempt, so any further attempt is
	//     a run that called the provider.
	//   - A lease has expired, and there is a checkpoint. A step is recorded in the checkpoint before it is sent, so
	//     the run that lost the lease may have sent a step.
	expired := op.Expirations
	earlierRunSent := op.Attempts > expired || expired > 0 && op.Checkpoint != nil
	switch {
	case op.neverDue():
		// Nothing can have been sent, and the OnCommit changes must not run before RunAt.
		return Cancel(errAbandoned)
	case len(op.steps) <= pausedAfter:
		// The handler paused after an effect, and has finished no further step since. See notePause.
		return errPartlyDone
	case len(op.steps) == 0 && op.accepted && !op.ownProtocol:
		// An adapter's step has definitely failed, as after a decline, and the handler has ignored the error. The
		// step's requests and ProviderRef are no evidence of an effect, and no other step has had an effect.
		return Cancel(errAbandoned)
	case len(op.steps) > 0, op.tracked, op.accepted, op.ProviderRef != "":
		// Let the success stand, because there is evidence of an effect at the provider. In the order of the
		// conditions:
		//
		//   - A step has a result.
		//   - Adapter.Track let a request through before this run saw the Abandon.
		//   - An adapter is responsible for Abandon, and may succeed only if the effect has happened.
		//   - The provider's ID for the effect is stored.
		return nil
	case earlierRunSent:
		// This run has succeeded without asking the provider what became of an earlier run's request.
		return op.cannotAsk()
	}
	// There is no sign of any request, so the OnCommit changes would be the whole effect.
	return Cancel(errAbandoned)
}

// whenAbandoned takes the error of an abandoned operation's handler, and returns the error that the run ends with. The
// order of the cases matters: each assumes that the cases above it do not apply.
func (op *Op) whenAbandoned(cause error) error {
	final, isFinal := decide[*FinalError](cause)
	_, stuck := decide[*StuckError](cause)
	_, snoozed := decide[*SnoozeError](cause)
	switch {
	case isFinal && final.Outcome == Canceled && len(op.steps) > 0:
		// The outcome "canceled" would say that nothing has happened, but a step has had its effect. For example, an
		// adapter returns Cancel for the second step without knowing that the first step has moved money.
		return errPartlyDone
	case isFinal:
		// The handler or a step has a definite outcome, which ends the operation as the operator has asked.
		return cause
	case op.accepted && !stuck:
		// An adapter is carrying out the Abandon, and needs another run. This comes before the next case because even
		// an operation that was never due may have to record its cancellation at the provider. Without that record, a
		// restore could erase the Abandon and revive the operation.
		return cause
	case op.neverDue():
		// Nothing can have been sent, so the handler's error does not matter.
		return Cancel(errAbandoned)
	case op.accepted, op.inStep:
		// The error comes from an adapter or a step. Both check for an Abandon themselves, so the error needs no
		// correction. For example, a lookup has timed out and must be retried, or the step is asking for consent.
		return cause
	case !op.lease.abandoned:
		// The Abandon arrived during this run, so the handler has not had a whole run in which to ask the provider.
		// releaseSQL makes the operation due again at once, and the next run decides.
		return cause
	case (stuck || snoozed) && op.ConsentedAt != nil && op.handled && !op.hasEffect():
		// The handler has snoozed or marked itself stuck before its first step, so it has not asked the provider. More
		// runs would stop at the same point. The operator's consent says that nothing has happened, so cancel.
		//
		// op.handled excludes a run that never called the handler, as when the parameters cannot be decoded. That run
		// has registered no OnFailure changes, so canceling would skip them.
		return Cancel(errAbandoned)
	case stuck:
		// An operator has to look anyway, and the original error tells them why.
		return cause
	case len(op.steps) > 0:
		// A step has had its effect, and the handler wants another run to do more.
		return errPartlyDone
	}
	// The handler has snoozed or failed before any step, so nobody has asked the provider. Retrying could go on forever
	// while the operator believes that the operation has been called off.
	return &StuckError{Reason: ReasonAbandoned, OutcomeUnknown: !snoozed, Err: fmt.Errorf(
		"abandoned, but the handler stopped before it asked the provider; abandon it again or resolve it: %w", cause)}
}

// abandon returns the error that a step of an abandoned operation returns instead of sending. Either the step has no
// Lookup, or its Lookup has found nothing. recorded means that the checkpoint shows an earlier request of this step.
//
// An empty lookup shows only that the effect has not happened yet. A request that timed out or got a 500 can still take
// effect later. So the lookup is enough to cancel only if there is no sign of such a request, or of an earlier step's
// effect.
func (s Step[T]) abandon(op *Op, recorded bool) error {
	if s.Lookup == nil || recorded || op.OutcomeUnknown || op.hasEffect() {
		return op.cannotAsk()
	}
	return Cancel(errAbandoned)
}

// lookupFailed returns the error for a step whose lookup has returned err, which may be nil. Normally the result is
// err.
//
// A StuckError means that retrying the lookup will not help, as when we have lost access to the account. The provider
// will then never confirm that nothing has happened, so an Abandon could never finish. If an operator has abandoned the
// operation with consent, lookupFailed therefore relies on the consent instead; see cannotAsk.
func (op *Op) lookupFailed(err error) error {
	if _, refused := decide[*StuckError](err); refused && op.CancelRequested && op.ConsentedAt != nil {
		return op.cannotAsk()
	}
	return err
}

// cannotAsk returns the error for an abandoned operation when the provider cannot rule out an effect. It cancels the
// operation if an operator has given consent, and otherwise asks for consent. Consent cannot overrule an effect that a
// run has seen.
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

// errPartlyDone stops an abandoned operation that has had part of its effect. Neither "succeeded" nor "canceled" would
// be true, so an operator must decide.
var errPartlyDone = &StuckError{Reason: ReasonAbandoned, Err: errors.New(
	"abandoned, but an earlier step has happened; resolve it, or retry it to continue")}
