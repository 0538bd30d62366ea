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

// abandonStep returns the error for a step of an abandoned operation whose effect has not been found.
func (op *Op) abandonStep(step string, lookedUp bool) error {
	if len(op.steps) > 0 || op.ProviderRef != "" {
		return MarkStuck(fmt.Errorf("abandoned before the step %q, but an earlier one has happened; "+
			"resolve it, or retry it to continue", step))
	}
	if !lookedUp {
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

var errCannotAsk = MarkStuck(errors.New("abandoned, but only the provider can confirm that nothing happened; " +
	"check there and resolve it, or retry it to continue"))
