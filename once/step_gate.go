package once

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// stepGate lets a step begin only when the run's previous step has succeeded. Without it, a handler that goes on after
// an error could send through a second provider while the first request is still taking effect. It could also record
// steps in an order that the next run cannot repeat. See "Steps" in once/DESIGN.md.
//
// Unlike the rest of an Op, the gate is safe for concurrent use. A step touches the Op only after the gate has let it
// in, so steps in goroutines do not race with each other. The run also waits for a running step before it ends the
// lease. This protection has limits:
//
//   - The wait is bounded. A handler or step that ignores its canceled context is left behind, and the lease ends while
//     it is still running; see Client.supervise.
//   - Only steps pass through the gate. Calling other methods from goroutines, such as Op.Store, is still a data race.
//   - A step that begins after the handler has returned is only refused and logged. It does not change how the run
//     ends, so the operation can succeed without that step.
//
// The gate identifies a step by the name of its value in the checkpoint.
type stepGate struct {
	kind string // a copy for the log, because ending the lease overwrites Op.Kind

	mu      sync.Mutex
	latest  string        // the step that was let in last
	running chan struct{} // closed when the latest step returns, and nil from then on
	failure stepFailure   // of the latest step
	verdict error         // replaces what the handler returns, once it has misused a step
	closed  bool          // the handler has returned
	blocked []string      // the steps that have been reported as blocked
}

// stepFailure describes a step's error. It is zero if the step has succeeded.
type stepFailure struct {
	err       error
	outcome   Outcome // empty unless err is a final answer
	abandoned bool    // an operator had abandoned the operation
}

const (
	adviceAfterError = "return a step's error at once. Give each independent item its own operation, and enqueue a " +
		"notice as another operation. Enqueue a fallback only in OnFailure, after the provider's definite refusal"
	adviceOneAtATime = "call steps one after another from the handler itself, or give each its own operation"
	adviceOptional   = "return the error. If the step is optional, enqueue it in OnCommit as a separate operation"
)

var errStepPanicked = errors.New("a step has panicked")

// runStep calls fn, which performs a step, unless the gate blocks that step.
func (op *Op) runStep(ctx context.Context, step string, fn func() error) (err error) {
	if err := op.gate.enter(step); err != nil {
		op.reportBlocked(ctx, step, err)
		return err
	}
	defer func() {
		failure := stepFailure{err: err, abandoned: err != nil && op.CancelRequested}
		// If the context was canceled, the step may have mistaken the cancellation for the provider's refusal. Its
		// request could still take effect, so the error does not count as final.
		if final, ok := decide[*FinalError](err); ok && ctx.Err() == nil {
			failure.outcome = final.outcome()
		} else if ok {
			failure.err = fmt.Errorf("%w: %v", context.Cause(ctx), err)
		}
		op.gate.leave(failure)
	}()
	// If fn panics, err keeps this value and the step counts as failed. A handler that recovers from the panic then
	// cannot go on to another step.
	err = errStepPanicked
	return fn()
}

// enter lets a step begin, or explains why it cannot. The error does not wrap an earlier step's error, which the
// handler could mistake for the provider's answer to this step.
func (g *stepGate) enter(step string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	notSent := func(format string, args ...any) error {
		return fmt.Errorf("the step %q was not sent, because %s", stepName(step), fmt.Sprintf(format, args...))
	}
	switch {
	case g.closed:
		return invalidStep("%w", notSent("its handler had returned; %s", adviceOneAtATime))
	case g.verdict != nil:
		return notSent("an earlier step of this run was blocked")
	case g.running != nil:
		err := notSent("the step %q was still running; %s", stepName(g.latest), adviceOneAtATime)
		g.verdict = invalidStep("%w", err)
		return err
	case g.failure.err != nil && step != g.latest:
		err := notSent("the step %q had not succeeded (%v); %s", stepName(g.latest), g.failure.err, adviceAfterError)
		g.verdict = g.failure.err
		// No retry follows a Decline or a Fail. If the run ended with that error, a blocked step that the handler still
		// wants, such as a notice of the decline, would never be sent. The operation becomes stuck instead, so that
		// someone sees the mistake.
		//
		// Cancel is final too, but it says that the operation is no longer wanted, so dropping the remaining steps is
		// what it asks for. The same holds for any outcome once an operator has abandoned the operation.
		if (g.failure.outcome == Declined || g.failure.outcome == Failed) && !g.failure.abandoned {
			g.verdict = invalidStep("%w", err)
		}
		return err
	}
	g.latest, g.running = step, make(chan struct{})
	return nil
}

func (g *stepGate) leave(failure stepFailure) {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.running)
	g.running, g.failure = nil, failure
}

// close blocks all further steps, and waits for a step that the handler has left running. If giveUp is closed before
// the step returns, close returns false. The step may then still be using the Op, so the caller must not use it.
//
// Leaving a step running makes the operation stuck, unless the handler's context, ctx, has been canceled.
func (g *stepGate) close(ctx context.Context, giveUp <-chan struct{}) bool {
	g.mu.Lock()
	running := g.running
	g.closed = true
	if running != nil && ctx.Err() == nil { // an interrupted handler is right to return at once
		g.verdict = cmp.Or(g.verdict, invalidStep(
			"the handler returned while the step %q was still running; %s", stepName(g.latest), adviceOneAtATime))
	}
	g.mu.Unlock()
	if running == nil {
		return true
	}
	select {
	case <-running:
		return true
	case <-giveUp:
		return false
	}
}

// overrule takes what the handler has returned, and returns what the run ends with.
func (op *Op) overrule(ctx context.Context, result any, cause error) (any, error) {
	g := op.gate
	g.mu.Lock()
	step, failure, verdict := g.latest, g.failure, g.verdict
	g.mu.Unlock()
	switch {
	case verdict != nil:
		return nil, verdict
	case cause == nil && failure.err != nil && failure.outcome == "":
		op.reportMisuse(ctx, "step error ignored", fmt.Errorf(
			"the handler ignored the error of the step %q (%v), but cannot succeed until that step has finished; %s",
			stepName(step), failure.err, adviceOptional))
		return nil, failure.err
	case cause == nil && failure.abandoned && failure.outcome == Canceled:
		return nil, failure.err // success would run OnCommit for an effect that an operator has prevented
	}
	return result, cause
}

// reportBlocked reports a blocked step, unless this run has already reported that step.
func (op *Op) reportBlocked(ctx context.Context, step string, err error) {
	g := op.gate
	g.mu.Lock()
	isNew := !slices.Contains(g.blocked, step)
	if isNew {
		g.blocked = append(g.blocked, step)
	}
	g.mu.Unlock()
	if isNew {
		op.reportMisuse(ctx, "step blocked", err)
	}
}

// reportMisuse logs a handler's misuse of a step, and calls Hooks.StepBlocked.
func (op *Op) reportMisuse(ctx context.Context, message string, err error) {
	config := &op.client.config
	config.Logger.WarnContext(ctx, message, "kind", op.gate.kind, "op_key", op.lease.key, "error", err)
	if config.Hooks.StepBlocked != nil {
		config.Hooks.StepBlocked(ctx, op.gate.kind, err)
	}
}

// stepName removes stepPrefix or adapterStepPrefix.
func stepName(step string) string {
	_, name, _ := strings.Cut(step, ":")
	return name
}
