package once

import "context"

// Adapter has the methods of an [Op] that can defeat its safeguards. Get one from [Op.Adapter].
type Adapter struct{ op *Op }

// Adapter is for code that implements its own protocol with a provider, as package oncestripe does. Such code is itself
// responsible for not repeating an effect. A handler should use [Call] instead.
//
// A minor release may change the Adapter's methods.
func (op *Op) Adapter() Adapter { return Adapter{op} }

// Client returns the client that has claimed the operation.
func (a Adapter) Client() *Client { return a.op.client }

// Track runs fn, which sends one request to a provider, and returns fn's error. Unlike [Call], it does nothing to keep
// the request from being repeated.
//
// The CallInfo that fn returns is added to the timeline with the next write, and makes the outcome unknown if it is
// Lost. Track returns an error without calling fn if the lease is lost. It also does so if the operation is abandoned,
// unless the caller has taken that over with [Adapter.BeginStep] or [Adapter.AcceptAbandon].
func (a Adapter) Track(ctx context.Context, fn func(ctx context.Context) (CallInfo, error)) error {
	op := a.op
	if op.neverDue() && !op.accepted {
		return Cancel(errAbandoned)
	}
	if op.CancelRequested && !op.accepted {
		return op.cannotAsk()
	}
	op.tracked = true
	return op.track(ctx, fn)
}

// BeginStep makes an adapter's method a step, like those of [Call]. The method must defer end with its error, and call
// [Adapter.RecordStep] before it sends. If CancelRequested is set, the method must cause no effect, and succeed only if
// the effect has already happened.
//
// BeginStep does nothing if the handler has called [Adapter.AcceptAbandon].
func (a Adapter) BeginStep(name string) (end func(*error)) {
	op := a.op
	if op.ownProtocol {
		return func(*error) {}
	}
	op.accepted, op.adapterStep = true, adapterStepPrefix+name
	op.reach(op.adapterStep)
	return func(err *error) {
		if *err == nil {
			op.accepted, op.steps = false, append(op.steps, "")
			op.store(op.adapterStep, true)
			op.store(effectName, true)
		}
	}
}

// RecordStep adds the current step to the checkpoint, unless the operation is abandoned. If isNew is true, the caller
// must write the checkpoint, with [Op.Save] or [Adapter.Renew], before the step's effect can happen.
//
// It returns a StuckError with [ReasonStepSkipped] if this run has passed over a step that an earlier run recorded.
func (a Adapter) RecordStep() (isNew bool, _ error) {
	op := a.op
	if op.ownProtocol || op.CancelRequested {
		return false, nil
	}
	var recorded bool
	if err := op.load(op.adapterStep, &recorded); err != nil || recorded {
		return false, err
	}
	if err := op.checkReached(); err != nil {
		return false, err
	}
	op.store(op.adapterStep, true)
	return true, nil
}

// AcceptAbandon declares that the whole handler follows a protocol of its own, so adapters record no steps for it. The
// handler must keep its runs from repeating an effect. If CancelRequested is set, it must cause no effect, and succeed
// only if the effect has already happened.
func (a Adapter) AcceptAbandon() { a.op.accepted, a.op.ownProtocol = true, true }

// LookupFailed returns the error for a step that could not ask its provider whether the effect has happened. That is
// err itself, unless err is a StuckError and an operator has abandoned the operation with consent. The operator's
// statement then replaces the provider's answer.
func (a Adapter) LookupFailed(err error) error { return a.op.lookupFailed(err) }

// Renew writes the checkpoint, renews the lease and refreshes CancelRequested. Call it just before a request, because
// it returns ErrLeaseLost if another worker may have taken over. Unlike [Op.Save], it does not call Hooks.Fault.
func (a Adapter) Renew(ctx context.Context) error { return a.op.write(ctx) }

// Load is [Op.Load] for the values of [Adapter.Store].
func (a Adapter) Load(name string, v any) error { return a.op.load(name, v) }

// Store is [Op.Store] for an adapter's values, which cannot collide with a handler's. They share their names with the
// library's own values and those of other adapters, so start name with the adapter's name.
func (a Adapter) Store(name string, value any) { a.op.store(name, value) }

// OnRelease sets a function that replaces the error of a run that leaves the operation unfinished. Unlike a wrapper
// around the handler, replace also sees the errors of OnCommit. It must return a SnoozeError, a StuckError or a plain
// error.
func (a Adapter) OnRelease(replace func(cause error) error) { a.op.onRelease = replace }
