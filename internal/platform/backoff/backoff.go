// Package backoff computes retry delays: exponential growth with jitter.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Policy is an exponential backoff schedule. Both durations must be positive.
type Policy struct {
	Base time.Duration // upper bound of the first delay
	Max  time.Duration // upper bound of every delay
}

// Delay returns how long to wait before a retry, given the number of earlier retries (0 for the first).
// The result is random between half of and the full min(Base·2^retries, Max). This is "equal jitter" in
// https://aws.amazon.com/blogs/architecture/exponential-backoff-and-jitter/.
func (p Policy) Delay(retries int) time.Duration {
	limit := p.Base
	for ; retries > 0 && limit < p.Max; retries-- {
		limit *= 2
	}
	limit = min(limit, p.Max)
	return limit/2 + rand.N(limit/2+1)
}

// Sleep waits for d. It returns ctx.Err() if ctx is done first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
