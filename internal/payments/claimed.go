package payments

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"shop/internal/operations"
	"shop/internal/platform/fault"
)

// claimed is an operation that we hold and that needs the provider.
type claimed struct {
	ops     *operations.Store
	gateway *Gateway
	lease   *operations.Lease
}

// leaseMargin is what must be left of a lease after the slowest call, to record its answer.
const leaseMargin = 2 * time.Second

// send makes one call inside the lease and records it; do returns the
// provider's name for the effect. No transaction is open. A crash before the
// answer leaves the key in use: the next holder repeats it. A crash between the
// answer and the record does the same.
func (c claimed) send(ctx context.Context, do func(context.Context) (ref string, call operations.Call, err error)) error {
	if time.Until(c.lease.Deadline) < c.gateway.Timeout()+leaseMargin {
		if err := c.ops.Heartbeat(ctx, c.lease); err != nil {
			return err
		}
	}
	callCtx, cancel := context.WithDeadline(ctx, c.lease.Deadline.Add(-leaseMargin))
	defer cancel()
	ref, call, err := do(callCtx)
	if lost := fault.At(ctx, c.lease.Kind, call.Name, "after"); lost != nil {
		ref, err = "", lost // done at the provider, and nobody here knows
	}
	if problem, ok := errors.AsType[*ProviderError](err); ok && problem.Paused {
		return err // nothing was sent, so there is nothing to record
	}
	if recordErr := c.ops.Progress(ctx, c.lease, call, ref); recordErr != nil {
		return recordErr
	}
	if err == nil {
		err = fault.At(ctx, c.lease.Kind, call.Name, "recorded")
	}
	return err
}

// tooOld says whether the keys were first sent so long ago that nothing is sent
// again under them.
func (c claimed) tooOld(p Policy) bool { return c.lease.UpdatedAt.Sub(*c.lease.FirstSentAt) > p.Resend }

// neverAnswered is the evidence with which a person gets an effect that was asked
// for and is not there: the provider's list was read to its end, and nothing is
// sent again under so old a key. So it is known that it did not happen, and the
// operation can be given up.
func (c claimed) neverAnswered(what string) string {
	text := fmt.Sprintf("the provider never answered whether it made %s: first sent at %s, tried %d times; it lists none with this operation in its metadata, and nothing is sent again under so old a key; give it up, and it can be asked for again",
		what, c.lease.FirstSentAt.UTC().Format(time.RFC3339), c.lease.Claims-c.lease.IdleClaims-1)
	if c.lease.Error != nil {
		text += "; the last problem was: " + *c.lease.Error
	}
	return text
}

// The reasons for which an operation waits for the provider.
const (
	waitBusy        = "provider busy"        // it refused for now; nothing happened
	waitUnknown     = "provider unknown"     // it may have happened
	waitUnavailable = "provider unavailable" // nothing was sent
)

// mayRepeat holds a repeat back when too many of them fail. A look that somebody
// asked for, and one after a holder died, is no repeat of a failure.
func (c claimed) mayRepeat(o operations.ClaimOptions) *ProviderError {
	if o.Early || !c.lease.SentBefore || c.lease.Error == nil {
		return nil
	}
	return c.gateway.pressure.admitRepeat()
}

// park gives the operation back until later, by what is known of its outcome.
func (c claimed) park(ctx context.Context, verdict Verdict, problem *ProviderError) error {
	w := operations.Wait{After: backoff(c.lease.Claims - c.lease.IdleClaims), Reason: waitBusy, Problem: problem.Error()}
	switch verdict {
	case VerdictPaused:
		// Nothing was sent: what was unknown before is unknown still. When the
		// breaker closes, all that wait like this are brought forward.
		w.After, w.Reason, w.Unknown, w.Idle = problem.RetryIn+rand.N(2*problem.RetryIn), waitUnavailable, c.lease.Unsure(), true
	case VerdictUnknown:
		w.Reason, w.Unknown = waitUnknown, true
	}
	return c.ops.Wait(ctx, c.lease, w)
}

// backoff is full jitter under a ceiling that grows from a second to a minute
// with the number of tries (Brooker, "Exponential Backoff And Jitter", AWS
// Architecture Blog 2015). Claims under which nothing was sent are no tries.
func backoff(tries int64) time.Duration {
	ceiling := min(time.Second<<min(max(tries-1, 0), 6), time.Minute)
	return minBackoff + rand.N(ceiling-minBackoff)
}

// minBackoff is the least pause between two tries.
const minBackoff = 100 * time.Millisecond
