package oncestripe

import (
	"context"
	"sync"
	"time"

	"once/internal/store"
)

const (
	minRate       = 3   // requests per second
	rateDecrease  = 0.9 // share of the accepted rate that is kept after a 429
	pacingPeriod  = time.Minute
	maxPacingWait = 30 * time.Second
)

// errPaced is the error of a request that has given up waiting for its turn.
var errPaced = &Error{Message: "requests are delayed because of Stripe's rate limit", throttled: true}

// pacer spaces requests for a minute after a 429. Like TCP's congestion control, it drops to just below the rate that
// Stripe accepted and then speeds up, slowly at first. Processes therefore share the account's rate limit without
// coordination or configuration.
//
// A waiting request occupies its worker, so a backlog stays in the database, where it costs nothing.
type pacer struct {
	turn chan struct{} // held by the next request to be sent
	// Requests that start a payment have a line of their own, and the two lines take turns. With a single line, a
	// payment that had waited to create its PaymentIntent would wait behind the whole backlog again to confirm it.
	starting, others chan struct{} // each is held by the first request in its line

	mu         sync.Mutex
	nextAt     time.Time   // when the next request may be sent
	active     int         // requests that are waiting or in flight
	overlapped time.Time   // the last time at which more than one request was seen to be active
	accepted   []time.Time // when the last second's responses arrived, apart from 429s
	slowedAt   time.Time
	baseRate   float64 // requests per second at slowedAt
}

func newPacer() *pacer {
	return &pacer{turn: make(chan struct{}, 1), starting: make(chan struct{}, 1), others: make(chan struct{}, 1)}
}

// do calls send when it is the request's turn, or returns errPaced if ctx ends or maxPacingWait passes first.
// starts says whether the request starts a payment.
func (p *pacer) do(ctx context.Context, starts bool, send func() *Error) *Error {
	p.count(1)
	defer p.count(-1)
	if p.interval() > 0 && !p.wait(ctx, starts) {
		return errPaced
	}
	failure := send()
	if failure == nil || !failure.throttled {
		p.record(failure != nil && failure.RateLimited())
	}
	return failure
}

func (p *pacer) count(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.active += n; p.active > 1 {
		p.overlapped = time.Now()
	}
}

func (p *pacer) wait(ctx context.Context, starts bool) bool {
	patience := maxPacingWait
	if end, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(end)/2) // leave time for the request
	}
	deadline := time.Now().Add(patience)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	line := p.others
	if starts {
		line = p.starting
	}
	for _, slot := range []chan struct{}{line, p.turn} {
		select {
		case slot <- struct{}{}:
			defer func() { <-slot }()
		case <-ctx.Done():
			return false
		}
	}
	for delay := p.reserve(); delay > 0; delay = p.reserve() {
		if store.Sleep(ctx, delay) != nil {
			return false
		}
	}
	return time.Now().Before(deadline.Round(0)) // wall clock: timers stop while a machine is suspended
}

// reserve takes the next time slot if it has come, and otherwise returns the time until it does.
func (p *pacer) reserve() time.Duration {
	interval := p.interval()
	p.mu.Lock()
	defer p.mu.Unlock()
	delay := time.Until(p.nextAt)
	if delay <= 0 {
		// Count the next slot from when this slot was due, not from now, or late timers would lower the rate. Make up
		// for at most one interval, so that an idle period does not allow a burst.
		p.nextAt = time.Now().Add(max(delay, -interval) + interval)
	}
	return delay
}

// interval returns the minimum time between requests, or 0 if there was no recent 429.
func (p *pacer) interval() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	elapsed := time.Since(p.slowedAt)
	if elapsed >= pacingPeriod {
		return 0
	}
	// The rate stays near the limit for a few seconds, and then rises quickly in case other processes have stopped.
	t := elapsed.Seconds()
	return time.Duration(float64(time.Second) / (p.baseRate + t*t + t*t*t/10))
}

// record adjusts the rate to a response.
func (p *pacer) record(limited bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for len(p.accepted) > 0 && now.Sub(p.accepted[0]) > time.Second {
		p.accepted = p.accepted[1:]
	}

	// The first second after slowing down is special, because its responses belong to requests that were sent at the
	// old rate. Further 429s are therefore ignored. Further successes raise baseRate: Stripe answers more slowly with a
	// success than with a 429, so they were still in flight when we first counted how many it had accepted.
	justSlowed := now.Sub(p.slowedAt) < time.Second
	switch {
	case !limited:
		p.accepted = append(p.accepted, now)
	case now.Sub(p.overlapped) > time.Second:
		// A 429 while requests are sent one at a time needs no pacing. The operation's own backoff is enough.
	case !justSlowed:
		if now.Sub(p.slowedAt) >= pacingPeriod && len(p.accepted) > 0 {
			// Pacing is only now beginning, and the last second's requests have used up Stripe's limit. Send nothing
			// until the oldest of them is a second old.
			p.nextAt = p.accepted[0].Add(time.Second)
		}
		p.slowedAt, p.baseRate, justSlowed = now, minRate, true
	}
	if justSlowed {
		p.baseRate = max(p.baseRate, rateDecrease*float64(len(p.accepted)))
	}
}
