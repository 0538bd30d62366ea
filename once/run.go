package once

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"once/internal/store"
)

// See "An operation's life" in once/DESIGN.md for the path from a claim to a stored result.

const (
	// maxFailures is the number of consecutive expired leases after which an operation is marked stuck.
	maxFailures = 50

	// stopGrace is how long a handler has to return after its context is canceled.
	stopGrace = 3 * time.Second
)

// RunOptions are the options of [Client.Run] and [Client.Claim]. No option claims an operation before its RunAt.
type RunOptions struct {
	Source string // labels the delivery on the timeline, such as "queue"

	// Early makes the run a status check: an extra run in which the handler can see whether something has changed at
	// the provider. It can claim an operation whose retry is not due yet, or an operation that is stuck with an unknown
	// outcome. If the operation is done, no replay is counted.
	//
	// Prefer [Client.Wake], which stores a request for the same check and so survives a crash. Use Early only if the
	// caller needs the result of the check.
	Early bool

	force bool // also claim any stuck operation; see Driver.ForceRun
}

// Run claims the operation identified by key, calls its handler and records what that returns. It returns the
// operation in its new state. If the operation is already done, Run counts a replay and returns it. opts may be nil.
//
// If the handler has not returned three seconds after its context is canceled, Run records an unknown outcome and
// returns without it. Whatever the handler writes or sends through its Op after that is refused.
//
// Run returns ErrNotFound, ErrUnknownKind, ErrLeaseHeld or ErrNotDue without calling the handler. It returns
// ErrLeaseLost if the lease expired while the handler ran; in that case the result is not stored. See [IsSkipped].
func (c *Client) Run(ctx context.Context, key Key, opts *RunOptions) (Operation, error) {
	o := orZero(opts)
	op, err := c.claim(ctx, key, o, claimScope{kinds: c.kinds(), isolateAfter: isolateAfter})
	if errors.Is(err, ErrNotFound) {
		return c.runUnclaimed(ctx, key, o)
	}
	if err != nil {
		return Operation{}, err
	}
	return c.runClaimed(ctx, op)
}

func (c *Client) runClaimed(ctx context.Context, op *Op) (Operation, error) {
	ctx, end := op.observe(context.WithValue(ctx, contextKey{}, op.Key))
	op, err := c.admit(ctx, op)
	end(op, err)
	return op.Operation, err
}

// admit runs a claimed operation, and returns the Op that ended the lease (see supervise). In two cases it marks the
// operation stuck without calling the handler:
//
//   - An earlier run ended the library's transaction with its own SQL. Its changes may have committed, and another run
//     would repeat them.
//   - maxFailures leases in a row have expired, so the handler may be crashing the process.
func (c *Client) admit(ctx context.Context, op *Op) (*Op, error) {
	if op.Reason == ReasonTransactionEnded { // a status check has claimed it
		return op, op.markStuck(ctx, errTxEnded)
	}
	if op.Failures >= maxFailures {
		cause := fmt.Errorf("%d consecutive attempts crashed or outlasted their lease", op.Failures)
		if op.Error != "" {
			cause = fmt.Errorf("%w; last error: %s", cause, op.Error)
		}
		return op, op.finish(ctx, nil, &StuckError{Reason: ReasonTooManyFailures, Err: cause})
	}
	return c.supervise(ctx, op)
}

// supervise calls the handler, while the heartbeat renews the lease, and then ends the lease. It returns the Op that
// ended the lease, which is op or a copy of it. After a panic, the lease is left to expire.
func (c *Client) supervise(ctx context.Context, op *Op) (ended *Op, err error) {
	ctx, release := op.hold(ctx)
	defer release()
	ended = op
	defer func() {
		if cause := recover(); cause != nil {
			err = ended.panicked(ctx, cause)
		}
	}()
	if err := op.hook(ctx, "claim.after"); err != nil {
		return op, err
	}

	// A handler that ignores its canceled context is left behind, and may go on using op. Ending the lease through op
	// would then be a data race, so keep a copy for that case.
	spare := *op
	result, err := await(ctx, stopGrace, func() (any, error) {
		// Wait for any step that the handler has left running in a goroutine. This needs no time limit of its own,
		// because await gives up on this whole function once ctx is done and stopGrace has passed.
		defer op.gate.close(ctx, nil)
		return c.handlers[op.Kind].run(ctx, op)
	})
	if errors.Is(err, errLeftBehind) {
		ended, spare.called = &spare, true
	} else {
		result, err = op.overrule(ctx, result, err)
	}
	if err != nil && ctx.Err() != nil {
		err = ended.interrupted(context.Cause(ctx), err)
	}
	return ended, ended.finish(ctx, result, err)
}

// panicked logs a panic and returns it as an error.
func (op *Op) panicked(ctx context.Context, cause any) error {
	p, ok := cause.(awaitedPanic)
	if !ok {
		p = awaitedPanic{cause, debug.Stack()}
	}
	op.client.config.Logger.ErrorContext(ctx, "handler panicked", "op_key", op.Key, "stack", string(p.stack))
	err := fmt.Errorf("running %s %s: panic: %v", op.Kind, op.Key, p.value)
	// Show the error to operators if possible. Recovery does not depend on this write.
	_ = op.checkpoint(ctx, change{Error: store.CleanText(err.Error())})
	return err
}

// interrupted replaces err, the error of a handler whose context was canceled with the given cause. The handler may
// have mistaken the cancellation for a refusal, and returned Fail while its request is still taking effect. A
// FinalError therefore becomes a plain error, and the operation is retried.
func (op *Op) interrupted(cause, err error) error {
	op.OutcomeUnknown = op.OutcomeUnknown || errors.Is(cause, errTimeout)
	_, snoozed := decide[*SnoozeError](err)
	_, stuck := decide[*StuckError](err)
	if snoozed || stuck || errors.Is(err, cause) && !errors.As(err, new(*FinalError)) {
		return err
	}
	return fmt.Errorf("%w: %v", cause, err)
}

// runUnclaimed handles an operation that Run could not claim at once.
func (c *Client) runUnclaimed(ctx context.Context, key Key, opts RunOptions) (Operation, error) {
	limited, cancel := context.WithTimeout(ctx, unleasedTimeout)
	defer cancel()
	op, err := c.Get(limited, key)
	if err != nil {
		return op, err
	}
	switch {
	case op.State == Done && opts.Early:
		return op, nil
	case op.State == Done:
		return op, store.RecordReplay(limited, c.db, key, opts.Source, "")
	case c.handlers[op.Kind].run == nil:
		return op, fmt.Errorf("claiming %s %s: %w", op.Kind, key, ErrUnknownKind)
	case needsIsolation(op):
		return c.runIsolated(ctx, op, opts)
	}
	return op, whyUnclaimed(op, opts)
}
