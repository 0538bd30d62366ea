package stripe

import (
	"sync"
	"time"

	"github.com/sony/gobreaker/v2"

	"once/oncestripe"
)

// Circuit breaker states.
const (
	BreakerClosed   = "closed"    // requests are sent
	BreakerHalfOpen = "half-open" // one probe is sent
	BreakerOpen     = "open"      // nothing is sent
)

// HealthWindow is the period over which [Health] counts requests.
const HealthWindow = 5 * time.Minute

const (
	breakerThreshold = 5               // consecutive failures that open the breaker
	breakerTimeout   = 5 * time.Second // time until an open breaker allows a probe

	// The retry budget follows gRPC's retry throttling (gRFC A6): a failure costs one token and a success earns
	// a fraction. It also refills over time, because after an outage there may be nothing but retries.
	maxRetryTokens   = 100
	tokensPerSuccess = 0.1
	tokensPerSecond  = 1
)

// throttle limits one process's requests while Stripe is unhealthy. It combines a circuit breaker for outages and
// a retry budget that gives first attempts priority.
type throttle struct {
	breaker *gobreaker.TwoStepCircuitBreaker[struct{}]
	changed chan struct{}

	mu          sync.Mutex // the breaker's callback takes it, so do not call the breaker while holding it
	stateSince  time.Time
	retryTokens float64
	refilledAt  time.Time
	buckets     [HealthWindow / time.Minute]bucket
	lastError   string
	lastErrorAt time.Time
	lastCause   string
}

// bucket counts the requests of one minute.
type bucket struct{ minute, calls, failures int64 }

func newThrottle() *throttle {
	t := &throttle{changed: make(chan struct{}, 1), stateSince: time.Now(), retryTokens: maxRetryTokens}
	t.breaker = gobreaker.NewTwoStepCircuitBreaker[struct{}](gobreaker.Settings{
		Timeout:     breakerTimeout,
		ReadyToTrip: func(c gobreaker.Counts) bool { return c.ConsecutiveFailures >= breakerThreshold },
		OnStateChange: func(_ string, _, to gobreaker.State) {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.stateSince = time.Now()
			if to == gobreaker.StateClosed {
				t.retryTokens = maxRetryTokens
			}
			t.notify()
		},
	})
	return t
}

// do calls request and records its result, unless the breaker is open.
func (t *throttle) do(request func() *oncestripe.Error) (failure *oncestripe.Error) {
	done, err := t.breaker.Allow()
	if err != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		return oncestripe.Throttled(2*breakerTimeout, "the circuit breaker is open because "+t.lastCause)
	}

	// Report a panic too. A half-open breaker would wait for its probe forever.
	failure = &oncestripe.Error{Message: "the request was interrupted"}
	defer func() {
		t.record(failure)
		if isOutage(failure) {
			done(failure)
		} else {
			done(nil)
		}
	}()
	return request()
}

func isOutage(e *oncestripe.Error) bool { return e != nil && e.Unavailable() }

// record updates the statistics and the retry budget. failure is nil after a success.
func (t *throttle) record(failure *oncestripe.Error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	minute := now.Unix() / 60
	current := &t.buckets[minute%int64(len(t.buckets))]
	if current.minute != minute {
		*current = bucket{minute: minute}
	}
	current.calls++

	if failure == nil {
		t.addTokens(tokensPerSuccess)
		return
	}
	if failure.Unavailable() || failure.RateLimited() || failure.Unauthorized() {
		current.failures++
		t.lastError, t.lastErrorAt, t.lastCause = failure.Error(), now, failure.Cause()
		t.addTokens(-1)
	}
}

// addTokens refills the retry budget for the elapsed time, adds n, and returns the balance.
func (t *throttle) addTokens(n float64) float64 {
	refilled := min(maxRetryTokens, t.retryTokens+time.Since(t.refilledAt).Seconds()*tokensPerSecond)
	t.retryTokens, t.refilledAt = max(0, refilled+n), time.Now()
	return t.retryTokens
}

func (t *throttle) notify() {
	select {
	case t.changed <- struct{}{}:
	default:
	}
}

// AllowRetry returns a throttled error if the retry budget is exhausted. Call it before retrying a failure.
func (g *Gateway) AllowRetry() error {
	g.throttle.mu.Lock()
	defer g.throttle.mu.Unlock()
	if g.throttle.addTokens(0) < 1 {
		return oncestripe.Throttled(breakerTimeout, "the retry budget is exhausted because "+g.throttle.lastCause)
	}
	return nil
}

// Breaker returns the circuit breaker's state.
func (g *Gateway) Breaker() string { return g.throttle.breaker.State().String() }

// HealthChanged signals one receiver when the breaker changes state.
func (g *Gateway) HealthChanged() <-chan struct{} { return g.throttle.changed }

// Health describes a gateway's recent requests. Times are relative, so they do not depend on the host's clock.
type Health struct {
	Breaker      string
	BreakerAge   time.Duration // time in that state
	Calls        int64         // within HealthWindow
	Failures     int64         // unknown outcomes, rate limits and rejected API keys among Calls
	LastError    string
	LastErrorAge time.Duration
}

// Health returns the gateway's current health.
func (g *Gateway) Health() Health {
	h := Health{Breaker: g.Breaker()}
	t := g.throttle
	t.mu.Lock()
	defer t.mu.Unlock()
	h.BreakerAge = time.Since(t.stateSince)
	if t.lastError != "" {
		h.LastError, h.LastErrorAge = t.lastError, time.Since(t.lastErrorAt)
	}
	for _, b := range t.buckets {
		if b.minute > time.Now().Add(-HealthWindow).Unix()/60 {
			h.Calls += b.calls
			h.Failures += b.failures
		}
	}
	return h
}
