package once

import (
	"context"
	"time"

	"once/internal/store"
)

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

// track calls fn, which sends one request, provided that the lease is still held. The request is added to the timeline
// with the next write.
func (op *Op) track(ctx context.Context, fn func(ctx context.Context) (CallInfo, error)) error {
	if store.IsWithoutEffects(ctx) {
		return invalidStep("a Sync handler must read with your own SDK, and enqueue an operation for any effect")
	}
	if err := op.checkLease(ctx); err != nil {
		return err
	}
	callCtx := ctx
	if !op.held { // the lease comes from Client.Claim, so nothing is renewing it yet
		var release func()
		callCtx, release = op.hold(ctx)
		defer func() { release(); op.held = false }()
	}

	start := time.Now()
	call, err := fn(callCtx)
	op.observeCall(ctx, call, start)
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

// checkLease returns an error if no request may be sent. If less than half of the lease is left, the process may have
// been frozen, and another worker may be about to take over. checkLease then renews the lease, which fails if it is
// lost.
func (op *Op) checkLease(ctx context.Context) error {
	switch {
	case op.ended != nil:
		return op.ended
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case op.lease.remaining() < op.client.config.LeaseTTL/2:
		return op.writeFailed(ctx, "renewing", op.checkpoint(ctx, change{}))
	}
	return nil
}
