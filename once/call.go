package once

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"once/internal/store"
)

// See "Steps" in once/DESIGN.md for the protocol that this file implements.

// Step describes a request to a provider that must take effect at most once.
//
// T is stored as JSON, and must come back from it unchanged. It cannot have a value in an unexported field, or a number
// other than a float64 in an interface. A field tagged `json:"-"` is always returned empty.
type Step[T any] struct {
	// Name identifies the step within its operation, such as "send". It must be unique there, and is part of
	// the idempotency key.
	Name string

	// Send sends the request with the idempotency key call.Key. It must send the same request every time. A plain error
	// means that the request may have taken effect. If the provider has definitely not executed it, return Decline,
	// Fail, Snooze or MarkStuck.
	Send func(ctx context.Context, call *CallInfo) (T, error)

	// Lookup, if not nil, asks the provider whether the step has taken effect, for example by searching for call.Key in
	// its metadata. Its answer must be up to date. With it, the step is safe at any age and after a database restore.
	Lookup func(ctx context.Context, call *CallInfo) (result T, found bool, err error)

	// KeyLifetime is how long the provider remembers an idempotency key. The default is 24 hours.
	KeyLifetime time.Duration
}

// savedStep is the checkpoint of a step. It is stored before the step is sent, and again with its result.
type savedStep[T any] struct {
	Done   bool `json:"done"`
	Result T    `json:"result,omitzero"`
}

// Call performs a step and checkpoints its result, which later runs of the handler get without a request. Every run
// gets the result as it is decoded from the checkpoint. If JSON would lose part of it, Call marks the operation stuck.
//
// A step begins only when the run's previous step has succeeded, so the handler should return Call's error. If it goes
// on instead:
//
//   - It may try the failed step again. A step that is tried again under the same Name, in this run or a later run,
//     must go to the same provider. The first request may still take effect, and a second provider would not recognize
//     its key. Call cannot detect a change of provider.
//   - Any other step is blocked: it sends nothing and is logged. The run then ends with the failed step's error,
//     whatever the handler returns. If that error is a [Decline] or a [Fail], the operation becomes stuck as
//     [ReasonInvalidStep] instead.
//   - If it begins no other step, it may return an error of its own. It may return success only if the step's error is
//     a [FinalError].
//
// Running two steps at the same time also makes the operation stuck as [ReasonInvalidStep].
//
// If the step has a Lookup, Call uses it before every send, because only the provider knows what has happened. The
// idempotency key may have expired, the provider may replay an error that hides a success, and a database restore may
// have erased an earlier attempt.
//
// Without a Lookup, Call relies on the key alone. Once the operation is older than five sixths of KeyLifetime (20 hours
// by default), Call marks it stuck as [ReasonKeyExpired] instead of risking a duplicate. An operator can then check at
// the provider and give consent: a statement that no earlier request has taken effect, or still can. For this step, the
// period then starts again.
//
// Every run of a handler must call the same steps in the same order. Call remembers each step that it has sent, unless
// the provider definitely refused it. A later run must call those steps again before it sends a new step or finishes.
// Otherwise the operation becomes stuck as [ReasonStepSkipped], as happens when a release renames a step.
//
// If an operator has abandoned the operation, Call sends nothing. It returns the step's result if the checkpoint has it
// or Lookup finds it. If no request can have taken effect, or still can, Call's error cancels the operation. Otherwise
// the error leaves the operation stuck for the operator to decide; see [Kind.Handle].
func Call[T any](ctx context.Context, op *Op, step Step[T]) (result T, err error) {
	err = op.runCall(ctx, step.Name, func() (err error) {
		result, err = step.call(ctx, op)
		return err
	})
	return result, err
}

// runCall is like runStep, but also refuses a name that has already succeeded in this run. A second step of that name
// would get the first step's result from the checkpoint, and never be sent.
func (op *Op) runCall(ctx context.Context, name string, fn func() error) error {
	return op.runStep(ctx, stepPrefix+name, func() error {
		if slices.Contains(op.usedNames, name) {
			return invalidStep("the step %q is repeated; use another name or operation", name)
		}
		if err := fn(); err != nil {
			return err
		}
		op.usedNames = append(op.usedNames, name)
		return nil
	})
}

// call returns the step's result from the checkpoint, after performing the step if there is none yet.
func (s Step[T]) call(ctx context.Context, op *Op) (none T, _ error) {
	switch {
	case s.Name == "" || s.Send == nil:
		return none, invalidStep("a step needs a Name and a Send function")
	case op.neverDue():
		return none, Cancel(errAbandoned)
	}
	op.inStep = true
	op.reach(s.checkpointName())

	var saved *savedStep[T]
	if err := op.load(s.checkpointName(), &saved); err != nil {
		return none, err
	}
	if saved == nil || !saved.Done {
		result, err := s.perform(ctx, op, saved != nil)
		if err != nil {
			return none, err
		}
		if saved, err = s.save(ctx, op, result); err != nil {
			return none, err
		}
	}
	op.inStep = false
	if !slices.Contains(op.steps, s.Name) { // a step of WrapCall can fail after this point, and be tried again
		op.steps = append(op.steps, s.Name)
	}
	return saved.Result, nil
}

func invalidStep(format string, args ...any) error {
	return &StuckError{Reason: ReasonInvalidStep, Err: fmt.Errorf(format, args...)}
}

func (s Step[T]) checkpointName() string { return stepPrefix + s.Name }

// perform finds the step's effect or sends its request. recorded means that an earlier request may have been sent.
func (s Step[T]) perform(ctx context.Context, op *Op, recorded bool) (result T, err error) {
	if s.Lookup != nil {
		var found bool
		find := CallInfo{Name: "find", Key: op.Key.Call(s.Name)}
		err := op.trackCall(ctx, find, func(ctx context.Context, call *CallInfo) (err error) {
			result, found, err = s.Lookup(ctx, call)
			call.Key = "" // a read has no idempotency key
			return err
		})
		if err != nil || found {
			return result, op.lookupFailed(err)
		}
	}
	if op.CancelRequested {
		return result, s.abandon(op, recorded)
	}
	if !recorded {
		if err := op.checkReached(); err != nil {
			return result, err
		}
	}
	return s.send(ctx, op, recorded)
}

// send records the step in the checkpoint, and then sends its request. After a crash, the record tells the next run
// that the request may have taken effect. send removes the record again if no request of this step can have done so.
func (s Step[T]) send(ctx context.Context, op *Op, recorded bool) (result T, err error) {
	// This write fails if the lease is lost. It also refreshes CancelRequested and UpdatedAt for the checks below.
	op.store(s.checkpointName(), savedStep[any]{})
	if err := op.write(ctx); err != nil {
		return result, err
	}

	if op.CancelRequested {
		err = s.abandon(op, recorded)
	} else if err = s.checkKey(op); err == nil {
		info := CallInfo{Name: s.Name, Key: op.Key.Call(s.Name)}
		err = op.trackCall(ctx, info, func(ctx context.Context, call *CallInfo) (err error) {
			result, err = s.Send(ctx, call)
			return err
		})
		// The step's record must stay if any of its requests may take effect. That is so if an earlier request was
		// recorded, or if this request's error leaves the outcome unknown. It is also so if ctx was canceled, because
		// Send may have mistaken the cancellation for the provider's refusal.
		d, decided := errors.AsType[decision](err)
		recorded = recorded || !decided || d.unknown() || ctx.Err() != nil
	}
	if !recorded {
		op.store(s.checkpointName(), nil)
	}
	return result, err
}

// checkKey returns an error if the step relies on an idempotency key that may have expired. It counts from the
// operation's creation, because a restore may have erased the record of the first send. The last sixth of the key's
// lifetime is a safety margin.
func (s Step[T]) checkKey(op *Op) error {
	if s.Lookup != nil {
		return nil
	}
	unusedUntil := *cmp.Or(op.consentFor(s.Name), &op.CreatedAt) // no request can have taken effect before this time
	lifetime := cmp.Or(s.KeyLifetime, 24*time.Hour)
	if op.UpdatedAt.Sub(unusedUntil) <= lifetime-lifetime/6 {
		return nil
	}
	op.store(consentForName, s.Name)
	return &StuckError{Reason: ReasonKeyExpired, OutcomeUnknown: true, NeedsConsent: true, Err: fmt.Errorf(
		"the provider may have dropped the key of the step %q, which lasts %s; check there for %s before retrying",
		s.Name, lifetime, op.Key.Call(s.Name))}
}

// save checkpoints the step's result, and returns it as a later run will see it.
func (s Step[T]) save(ctx context.Context, op *Op, result T) (saved *savedStep[T], _ error) {
	var decoded T
	encoded, err := store.Marshal(result)
	if err == nil {
		err = json.Unmarshal(encoded, &decoded)
	}
	if err == nil {
		err = checkLossless(result, decoded)
	}
	if err != nil {
		return saved, unstorable(fmt.Errorf("the step %q has taken effect, but %w", s.Name, err))
	}

	op.store(s.checkpointName(), savedStep[json.RawMessage]{Done: true, Result: encoded})
	op.store(effectName, true)
	// The effect has happened, so record it even if the run is being interrupted.
	ctx, cancel := withGrace(ctx, stopGrace)
	defer cancel()
	if err := op.Save(ctx); err != nil {
		return saved, err
	}
	err = op.load(s.checkpointName(), &saved)
	return saved, err
}

// trackCall sends a request through Op.track, and fills in the CallInfo's duration and error on behalf of fn.
func (op *Op) trackCall(ctx context.Context, call CallInfo, fn func(context.Context, *CallInfo) error) error {
	return op.track(ctx, func(ctx context.Context) (CallInfo, error) {
		start := time.Now()
		err := fn(ctx, &call)
		call.DurationMS = time.Since(start).Milliseconds()
		if err != nil {
			d, decided := errors.AsType[decision](err)
			call.Error, call.Lost = err.Error(), call.Key != "" && (!decided || d.unknown())
		}
		return call, err
	})
}
