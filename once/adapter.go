package once

import "context"

// See "Steps" and "Abandon and consent" in once/DESIGN.md for the rules that an adapter must keep.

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
// The CallInfo that fn returns is added to the timeline with the next write. If its Lost field is set, the operation's
// outcome becomes unknown.
//
// Track returns an error without calling fn if the lease is lost or the operation is abandoned. Inside
// [Adapter.RunStep] and after [Adapter.AcceptAbandon], it does call fn for an abandoned operation, so that the adapter
// can ask the provider what has happened.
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

// RunStep runs fn as a step, under the same rules as a step of [Call], and returns fn's error. If those rules block the
// step, RunStep returns an error without calling fn. An adapter's method must do all of its work in fn. A validation
// error outside fn would not block the next step, and using the Op outside fn could race with a step in another
// goroutine.
//
// fn must call [Adapter.RecordStep] before it sends. If CancelRequested is set, fn must cause no effect, and succeed
// only if the effect has already happened.
//
// If the handler has called [Adapter.AcceptAbandon], RunStep calls fn without applying any rule or recording a step.
func (a Adapter) RunStep(ctx context.Context, name string, fn func() error) error {
	op, step := a.op, adapterStepPrefix+name
	if op.ownProtocol {
		return fn()
	}
	return op.runStep(ctx, step, func() error {
		op.accepted, op.adapterStep = true, step
		op.reach(step)
		if err := fn(); err != nil {
			return err
		}
		op.accepted, op.steps = false, append(op.steps, "")
		op.store(step, true)
		op.store(effectName, true)
		return nil
	})
}

// WrapCall runs all of fn as one step, and returns fn's error. Use it for an adapter's method that does more than
// [Call], such as validating its arguments. An error in that extra work then blocks later steps, just as a failed
// request does.
//
// WrapCall returns an error without calling fn if the rules of [Call] block the step, or if a step with this name has
// already succeeded in this run.
//
// fn receives the function call, which it must use exactly once, in place of [Call]. That function sets Step.Name to
// the name given here.
func (a Adapter) WrapCall(
	ctx context.Context, name string, fn func(call func(Step[string]) (string, error)) error,
) error {
	return a.op.runCall(ctx, name, func() error {
		return fn(func(step Step[string]) (string, error) {
			step.Name = name
			return step.call(ctx, a.op)
		})
	})
}

// RecordStep notes in the checkpoint that the step running in [Adapter.RunStep] may be sent, so that later runs cannot
// skip it. It does nothing if the operation is abandoned, or after [Adapter.AcceptAbandon].
//
// isNew means that the note is not in the database yet. The caller must then write the checkpoint, with [Op.Save] or
// [Adapter.Renew], before it sends a request that can cause the effect.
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

// AcceptAbandon declares that the handler carries out an operator's Abandon itself. If CancelRequested is set, the
// handler must cause no effect, and succeed only if the effect has already happened.
//
// [Adapter.RunStep] then applies none of the rules for steps, and records no step. The handler needs a protocol of its
// own that keeps a later run from repeating an effect.
func (a Adapter) AcceptAbandon() { a.op.accepted, a.op.ownProtocol = true, true }

// LookupFailed returns the error for a step that could not ask its provider whether the effect has happened. Normally
// it returns err. If err is a StuckError and an operator has abandoned the operation with consent, the consent replaces
// the provider's answer. The returned error then cancels the operation, unless part of the effect is known to have
// happened.
func (a Adapter) LookupFailed(err error) error { return a.op.lookupFailed(err) }

// Renew writes the checkpoint, renews the lease and refreshes CancelRequested. Call it just before a request, because
// it returns ErrLeaseLost if another worker may have taken over. Unlike [Op.Save], it does not call Hooks.Fault.
func (a Adapter) Renew(ctx context.Context) error { return a.op.write(ctx) }

// Load is [Op.Load] for the values of [Adapter.Store].
func (a Adapter) Load(name string, v any) error { return a.op.load(name, v) }

// Store is like [Op.Store], but uses a namespace apart from the handler's values. The library and all adapters share
// this namespace, so start name with your adapter's name to avoid a collision.
func (a Adapter) Store(name string, value any) { a.op.store(name, value) }

// OnRelease lets an adapter decide what follows a run that leaves the operation unfinished, such as how long to wait
// before the retry. Just before the lease is released, replace receives the run's error and returns the error to act
// on: a SnoozeError, a StuckError or a plain error.
//
// replace also receives errors from OnCommit functions. A wrapper around the handler would miss these errors, because
// they occur after the handler has returned.
func (a Adapter) OnRelease(replace func(cause error) error) { a.op.onRelease = replace }
