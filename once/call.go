package once

import (
	"context"
	"errors"
	"sync"
	"time"

	"shop/internal/platform/backoff"
	"shop/internal/platform/fault"
)

// Call describes one request to a provider, for the timeline. It must not contain secrets or personal data.
type Call struct {
	Name       string `json:"call"`                  // such as "create"; empty if nothing was sent
	Key        string `json:"key"`                   // idempotency key
	RequestID  string `json:"request_id,omitempty"`  // the provider's request ID
	Status     int    `json:"status,omitempty"`      // HTTP status; 0 if there was no response
	Replayed   bool   `json:"replayed,omitempty"`    // the provider replayed a stored response
	Error      string `json:"error,omitempty"`       // redacted error message
	Result     string `json:"result,omitempty"`      // summary of the response, such as an object's status
	Lost       bool   `json:"lost,omitempty"`        // the request was sent but no response arrived
	DurationMS int64  `json:"duration_ms,omitempty"` // time until the response
	Note       string `json:"note,omitempty"`        // explanation for operators
}

func (c Call) clean() Call {
	c.RequestID, c.Error = CleanText(c.RequestID), CleanText(c.Error)
	c.Result, c.Note = CleanText(c.Result), CleanText(c.Note)
	return c
}

// Call runs fn, which sends one request to the provider, and returns its error. The returned [Call] is added to
// the timeline with the lease's next write.
//
// The lease is renewed while fn runs, so fn needs a timeout of its own. If renewal fails, fn's context is canceled
// no later than the lease's expiry. Call returns ErrLeaseLost if a renewal finds that the lease is gone.
// fn may read the lease but must not call its methods.
func (l *Lease) Call(ctx context.Context, fn func(ctx context.Context) (Call, error)) error {
	if l.untilRenewal() <= 0 {
		if err := l.Renew(ctx); err != nil {
			return err
		}
	}
	callCtx, cancel := context.WithCancelCause(ctx)
	var renewal sync.WaitGroup
	renewal.Go(func() { cancel(l.keepAlive(callCtx)) })
	stop := func() { cancel(nil); renewal.Wait() }
	defer stop() // in case fn panics

	start := time.Now()
	call, err := fn(callCtx)
	l.observeCall(ctx, call, start)
	stop()
	if cause := context.Cause(callCtx); errors.Is(cause, ErrLeaseLost) {
		return cause
	}
	if call.Name == "" {
		return err
	}
	l.called = true
	offset := time.Since(l.started).Microseconds()
	l.calls = append(l.calls, newEvent{Type: EventProviderCall, OffsetUS: offset, Detail: call.clean()})
	if injected := fault.At(ctx, l.Kind, call.Name, "after"); injected != nil {
		return injected
	}
	return err
}

// untilRenewal returns the time until half of the lease has elapsed.
// It also checks the wall clock, because the monotonic clock stops while the host is suspended.
func (l *Lease) untilRenewal() time.Duration {
	return min(time.Until(l.deadline), time.Until(l.deadline.Round(0))) - l.store.ttl/2
}

// keepAlive renews the lease until ctx is done, the lease is lost, or it expires because the database is unreachable.
func (l *Lease) keepAlive(ctx context.Context) error {
	for {
		leaseCtx, cancel := context.WithDeadline(ctx, l.deadline)
		err := backoff.Sleep(leaseCtx, max(l.untilRenewal(), l.store.ttl/10))
		if err == nil {
			if renewErr := l.Renew(leaseCtx); errors.Is(renewErr, ErrLeaseLost) {
				err = renewErr
			}
		}
		cancel()
		if err != nil {
			return err
		}
	}
}
