package once

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A step is recorded in the checkpoint before it is sent. The functions here keep a later run from passing over it.

// Names of checkpoint values.
const (
	stepPrefix        = "step:"    // and the name of a step of Call
	adapterStepPrefix = "adapter:" // and the name of an adapter's step
	waivedPrefix      = "waived:"  // and either of those, if runs need not reach that step
	// consentForName holds what the operation last asked consent for: the name of a step whose key has expired, or the
	// value's name that would waive a step.
	consentForName = "expired_step"
)

// reach notes that this run has come to the step that has the given value in the checkpoint.
func (op *Op) reach(value string) {
	op.reached = append(op.reached, value)
	op.forget(waivedPrefix + value)
}

// checkReached returns an error if this run has passed over a step that an earlier one has recorded. Going on could
// repeat that step's effect under another name.
func (op *Op) checkReached() error {
	var values map[string]json.RawMessage
	_ = json.Unmarshal(op.Checkpoint, &values) // there may be none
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

// consentFor returns the time of an operator's consent, if that answers what the operation last asked about.
func (op *Op) consentFor(subject string) *time.Time {
	var asked string
	if op.load(consentForName, &asked) != nil || asked != subject {
		return nil
	}
	return op.ConsentedAt
}

// forget removes a value from the checkpoint with the next write, unless that has a new one.
func (op *Op) forget(name string) {
	var value any
	if op.load(name, &value) == nil && value != nil && op.values[name] == nil {
		op.store(name, nil)
	}
}
