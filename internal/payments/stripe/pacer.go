package stripe

import (
	"context"
	"sync"
	"time"

	"once/oncestripe"
	"shop/internal/platform/backoff"
)

const (
	minRate       = 3    // requests per second
	rateDecrease  = 0.9  // share of the accepted rate that is kept after a 429
	rateGrowth    = 0.25 // t seconds after a 429, the rate has grown by rateGrowth × t² requests per second
	pacingPeriod  = time.Minute
	maxPacingWait = 15 * time.Second
)

// pacer spaces requests for a minute after a 429. Like TCP's congestion control, it drops to just below the rate that
// Stripe accepted and then speeds up, slowly at first. Processes therefore share the account's rate limit without
// coordination or configuration.
//
// A waiting request occupies its worker, so a backlog stays in the job queue, where it costs nothing.
type pacer struct {
	turn     chan struct{} // held by the next request to be sent; guards lastSent
	lastSent time.Time

	mu       sync.Mutex
	accepted []time.Time // responses other than 429, within a second of the latest
	slowedAt time.Time
	baseRate float64 // requests per second at slowedAt
}

// wait blocks until a request may be sent. It returns false if ctx ends or maxPacingWait passes first.
func (p *pacer) wait(ctx context.Context) bool {
	if p.interval() == 0 {
		return true
	}
	deadline := time.Now().Add(maxPacingWait)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return false
	}
	if backoff.Sleep(ctx, time.Until(p.lastSent.Add(p.interval()))) != nil {
		return false
	}
	p.lastSent = time.Now()
	return p.lastSent.Before(deadline.Round(0)) // wall clock: timers stop while a machine is suspended
}

// interval returns the minimum time between requests, or 0 if there was no recent 429.
func (p *pacer) interval() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	elapsed := time.Since(p.slowedAt)
	if elapsed >= pacingPeriod {
		return 0
	}
	t := elapsed.Seconds()
	return time.Duration(float64(time.Second) / (p.baseRate + rateGrowth*t*t))
}

// record adjusts the rate to a request's result. failure is nil after a success.
func (p *pacer) record(failure *oncestripe.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for len(p.accepted) > 0 && now.Sub(p.accepted[0]) > time.Second {
		p.accepted = p.accepted[1:]
	}

	// For a second after slowing down, responses still belong to earlier requests. A 429 is faster than a success,
	// so the successes among them raise the estimate.
	justSlowed := now.Sub(p.slowedAt) < time.Second
	switch {
	case failure == nil || !failure.RateLimited():
		p.accepted = append(p.accepted, now)
	case !justSlowed:
		p.slowedAt, p.baseRate, justSlowed = now, minRate, true
	}
	if justSlowed {
		p.baseRate = max(p.baseRate, rateDecrease*float64(len(p.accepted)))
	}
}
