package once

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// This file keeps a run from skipping a step that an earlier run has sent. See "Steps" in once/DESIGN.md.
//
// Suppose that a run sends the step "send" and crashes, and a release then renames the step to "notify". The name is
// part of the idempotency key, so the provider would take the next request for a new one, and repeat the effect.
//
// Each step is therefore recorded in the checkpoint before it is sent. A run must reach every recorded step, by calling
// it again, before the run may send a new step or finish the operation. If a step is gone for good, an operator can
// waive it by retrying with consent. Runs need not reach a waived step.

// Names of checkpoint values.
const (
	stepPrefix        = "step:"    // followed by the name of a step of Call
	adapterStepPrefix = "adapter:" // followed by the name of an adapter's step
	waivedPrefix      = "waived:"  // followed by a waived step's prefix and name, as in "waived:step:send"
	// consentForName names the value that says what the operation last asked an operator to consent to. We call that
	// the subject of the consent. It has one of two forms:
	//
	//   - A step's name, such as "send", asks to send that step although its idempotency key may have expired.
	//   - A waiver's name, such as "waived:step:send", asks to go on without a step that the run has skipped.
	consentForName = "expired_step"
)

// reach notes that this run has called a step. value is the step's name in the checkpoint, such as "step:send". Any
// waiver of the step ends, because the step may now be sent again.
func (op *Op) reach(value string) {
	op.reached = append(op.reached, value)
	op.forget(waivedPrefix + value)
}

// checkReached returns a StuckError that asks for consent if the checkpoint has a step that this run has not reached.
// If an operator has already given consent for that step, checkReached waives it instead. Each skipped step needs a
// consent of its own.
func (op *Op) checkReached() error {
	var values map[string]json.RawMessage
	_ = json.Unmarshal(op.Checkpoint, &values) // fails if there is no checkpoint yet, which leaves nothing to check
	for _, key := range slices.Sorted(maps.Keys(values)) {
		prefix, name, _ := strings.Cut(key, ":")
		isStep, waiver := prefix+":" == stepPrefix || prefix+":" == adapterStepPrefix, waivedPrefix+key
		isRecorded, isWaived := isStep && string(values[key]) != "null", string(values[waiver]) == "true"
		if !isRecorded || isWaived || slices.Contains(op.reached, key) {
			continue
		}
		if op.consentFor(waiver) != nil {
			op.store(waiver, true)
			op.forget(consentForName)
			continue
		}
		op.store(consentForName, waiver)
		return &StuckError{Reason: ReasonStepSkipped, NeedsConsent: true, Err: fmt.Errorf(
			"an earlier run sent the step %q, but this one has not reached it; if a release has renamed or moved it, "+
				"undo that and retry. Consent to a retry goes on without that step, even if that repeats its effect",
			name)}
	}
	return nil
}

// consentFor returns when an operator consented to subject, which is the name of a step or of a waiver (see
// consentForName). It returns nil if nobody has consented, or if the operation asked for consent to another subject.
// The operator has checked only what the operation asked about, so consent for one step must not apply to another.
func (op *Op) consentFor(subject string) *time.Time {
	var asked string
	if op.load(consentForName, &asked) != nil || asked != subject {
		return nil
	}
	return op.ConsentedAt
}

// forget removes a value that is already in the stored checkpoint. Writes merge into the checkpoint and cannot delete
// from it, so the next write sets the value to null, which counts as absent. If this run has stored a new value under
// name and not written it yet, the new value is kept.
func (op *Op) forget(name string) {
	var value any
	if op.load(name, &value) == nil && value != nil && op.values[name] == nil {
		op.store(name, nil)
	}
}
