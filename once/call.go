package once

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"once/internal/store"
)

// Step describes a request to a provider that must take effect at most once. T is stored as JSON.
// Its functions run while the lease is being renewed, so they must not call an Op method that takes a context.
type Step[T any] struct {
	// Name identifies the step within its operation, such as "send". It must be unique there, and is part of
	// the idempotency key.
	Name string

	// Send sends the request with the idempotency key call.Key. It must send the same request every time, and needs a
	// timeout of its own. A plain error means that the request may have taken effect. If the provider has definitely
	// not executed it, return Decline, Fail, Snooze or MarkStuck.
	Send func(ctx context.Context, call *CallInfo) (T, error)

	// Lookup, if not nil, asks the provider whether the step has taken effect, for example by searching for call.Key in
	// its metadata. Its answer must be up to date. With it, the step is safe at any age and after a database restore.
	Lookup func(ctx context.Context, call *CallInfo) (result T, found bool, err error)

	// KeyLifetime is how long the provider remembers an idempotency key. The default is 24 hours.
	KeyLifetime time.Duration
}

// CallInfo describes one request to a provider, for the timeline. It must not contain secrets or personal data.
// [Call] sets Name, Key, Error, Lost and DurationMS, and the other fields are optional.
type CallInfo struct {
	Name       string `json:"call"`                  // such as "create"; empty if nothing was sent
	Key        string `json:"key"`                   // idempotency key
	RequestID  string `json:"request_id,omitempty"`  // the provider's request ID
	Status     int    `json:"status,omitempty"`      // HTTP status; 0 if there was no response
	Replayed   bool   `json:"replayed,omitempty"`    // the provider replayed a stored response
	Error      string `json:"error,omitempty"`       // redacted error message
	Result     string `json:"result,omitempty"`      // summary of the response, such as an object's status
	Lost       bool   `json:"lost,omitempty"`        // it failed, but may have taken effect
	DurationMS int64  `json:"duration_ms,omitempty"` // time until the response
	Note       string `json:"note,omitempty"`        // explanation for operators
}

// settleTime is how long a request whose response was lost may still take effect at its provider.
const settleTime = 10 * time.Minute

var errAbandoned = errors.New("abandoned by an operator")

// Call performs a step and checkpoints its result, which later runs of the handler get without a request.
// The handler should return Call's error.
//
// With a Lookup, Call looks before every send, because only the provider knows what has happened: its key may have
// expired, it may replay an error that hides a success, and a restore may have erased an earlier attempt. Without one,
// Call relies on the key alone. When the operation's age nears KeyLifetime, it marks the operation stuck instead of
// risking a duplicate, and an operator's retry then sends that step's request.
//
// If an operator has asked to abandon the operation, Call sends nothing. It returns the result if Lookup finds one,
// and otherwise cancels the operation. Without a Lookup, or after an earlier step has taken effect, it marks the
// operation stuck.
func Call[T any](ctx context.Context, op *Op, step Step[T]) (result T, err error) {
	if step.Name == "" || step.Send == nil {
		return result, MarkStuck(errors.New("a step needs a Name and a Send function"))
	}
	if slices.Contains(op.steps, step.Name) {
		return result, MarkStuck(fmt.Errorf("the step %q is repeated; use another name or operation", step.Name))
	}
	defer func() {
		if err == nil {
			op.steps = append(op.steps, step.Name)
		}
	}()
	var saved struct {
		Done   bool `json:"done"`
		Result T    `json:"result"`
	}
	name := "step:" + step.Name
	if err := op.Load(name, &saved); err != nil || saved.Done {
		return saved.Result, err
	}

	info := CallInfo{Name: step.Name, Key: op.Key.Call(step.Name)}
	if step.Lookup != nil {
		find := CallInfo{Name: "find", Key: info.Key}
		err := op.track(ctx, find, func(ctx context.Context, call *CallInfo) (err error) {
			saved.Result, saved.Done, err = step.Lookup(ctx, call)
			call.Key = "" // a read has no idempotency key
			return err
		})
		if err != nil {
			return result, err
		}
	}
	if !saved.Done {
		if err := op.checkSend(step.Name, step.Lookup != nil, cmp.Or(step.KeyLifetime, 24*time.Hour)); err != nil {
			return result, err
		}
		// A crash after the request leaves an effect that only the provider knows about.
		err := op.track(ctx, info, func(ctx context.Context, call *CallInfo) (err error) {
			saved.Result, err = step.Send(ctx, call)
			return err
		})
		if err != nil {
			return result, err
		}
	}
	saved.Done = true
	op.Store(name, saved)
	return saved.Result, op.Save(ctx)
}

// checkSend returns an error if a step whose effect has not been found must not be sent.
func (op *Op) checkSend(step string, lookedUp bool, keyLifetime time.Duration) error {
	const expiredName = "expired_step"
	var expired string
	if err := op.Load(expiredName, &expired); err != nil {
		return err
	}
	// An operator's retry covers one lease. If that expired, its request may have taken effect since they checked.
	retriedByOperator := op.Reason == ReasonKeyExpired && expired == step && op.Failures == 0 && !op.Early && !op.forced

	switch {
	case op.CancelRequested && (len(op.steps) > 0 || op.ProviderRef != ""):
		return MarkStuck(fmt.Errorf("abandoned before the step %q, but an earlier one has happened; resolve it", step))
	case op.CancelRequested && lookedUp:
		return op.cancelWhenSettled()
	case op.CancelRequested:
		return MarkStuck(errors.New(
			"only the provider can confirm that nothing happened; check there, then resolve it"))
	case !lookedUp && op.Age() > keyLifetime-keyLifetime/6 && !retriedByOperator:
		op.Store(expiredName, step)
		return &StuckError{Reason: ReasonKeyExpired, OutcomeUnknown: true, Err: fmt.Errorf(
			"the provider may have dropped the key of the step %q, which lasts %s; check there before retrying",
			step, keyLifetime)}
	}
	return nil
}

// cancelWhenSettled cancels the operation once no earlier request can still be in flight.
func (op *Op) cancelWhenSettled() error {
	const name = "settled_at"
	settledAt := op.UpdatedAt.Add(settleTime)
	if err := op.Load(name, &settledAt); err != nil {
		return err
	}
	if !op.OutcomeUnknown || !op.UpdatedAt.Before(settledAt) {
		return Cancel(errAbandoned)
	}
	op.Store(name, settledAt)
	return &SnoozeError{After: settledAt.Sub(op.UpdatedAt), Reason: ReasonOutcomeUnknown, ExpectedUntil: settledAt}
}

// track is Track for a function that fills in only the optional fields of its call.
func (op *Op) track(ctx context.Context, call CallInfo, fn func(context.Context, *CallInfo) error) error {
	return op.Track(ctx, func(ctx context.Context) (CallInfo, error) {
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

// Track runs fn, which sends one request to a provider, and returns its error. It is for requests that are safe to
// repeat, such as reads, and for adapters with a protocol of their own. Otherwise use [Call].
//
// The returned CallInfo is added to the timeline with the next write, and makes the outcome unknown if it is Lost.
// The lease is renewed while fn runs, so fn needs a timeout of its own. If renewal fails, fn's context is canceled no
// later than the lease's expiry. Track returns ErrLeaseLost if a renewal finds that the lease is gone.
// Of op's methods, fn may call only Save and those that take no context.
func (op *Op) Track(ctx context.Context, fn func(ctx context.Context) (CallInfo, error)) error {
	if op.crash != nil {
		return op.crash
	}
	if op.untilRenewal() <= 0 {
		if err := op.Renew(ctx); err != nil {
			return err
		}
	}
	callCtx, cancel := context.WithCancelCause(ctx)
	var renewal sync.WaitGroup
	renewer := *op // a copy, because fn may call Save
	renewal.Go(func() { cancel(renewer.keepAlive(callCtx)) })
	stop := func() { cancel(nil); renewal.Wait(); op.deadline = renewer.deadline }
	defer stop() // in case fn panics

	start := time.Now()
	call, err := fn(callCtx)
	op.observeCall(ctx, call, start)
	stop()
	if cause := context.Cause(callCtx); errors.Is(cause, ErrLeaseLost) {
		op.calls = nil // the renewer has recorded them
		return cause
	}
	if call.Name == "" {
		return err
	}

	for _, text := range []*string{&call.RequestID, &call.Error, &call.Result, &call.Note} {
		*text = store.CleanText(*text)
	}
	op.called, op.OutcomeUnknown = true, op.OutcomeUnknown || call.Lost
	op.calls = append(op.calls, event{"provider_call", time.Since(op.started).Microseconds(), call})
	if crash := op.hook(ctx, call.Name+".after"); crash != nil {
		return crash
	}
	return err
}

// untilRenewal returns the time until half of the lease has elapsed.
// It also checks the wall clock, because the monotonic clock stops while the host is suspended.
func (op *Op) untilRenewal() time.Duration {
	return min(time.Until(op.deadline), time.Until(op.deadline.Round(0))) - op.client.config.LeaseTTL/2
}

// keepAlive renews the lease until ctx is done, the lease is lost, or it expires because the database is unreachable.
func (op *Op) keepAlive(ctx context.Context) error {
	for {
		leaseCtx, cancel := context.WithDeadline(ctx, op.deadline)
		err := store.Sleep(leaseCtx, max(op.untilRenewal(), op.client.config.LeaseTTL/10))
		if err == nil {
			if renewErr := op.Renew(leaseCtx); errors.Is(renewErr, ErrLeaseLost) {
				err = renewErr
			}
		}
		cancel()
		if err != nil {
			return err
		}
	}
}
