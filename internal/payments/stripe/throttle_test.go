package stripe

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once/oncestripe"
)

// These tests run on synctest's fake clock, so time.Sleep returns immediately.

var (
	errOutage = &oncestripe.Error{Message: "EOF"}
)

// simulate passes n requests with the given result through the throttle, and returns how many were sent.
func simulate(g *Gateway, n int, result *oncestripe.Error) (sent int) {
	for range n {
		_ = g.throttle.do(func() *oncestripe.Error { sent++; return result })
	}
	return sent
}

func TestBreaker_OpensAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGateway(Config{})
		require.Equal(t, breakerThreshold, simulate(g, 10, errOutage))
		require.Equal(t, BreakerOpen, g.Breaker())

		_, call, err := g.RetrieveIntent(t.Context(), "pi_1")
		require.True(t, oncestripe.AsError(err).Throttled())
		require.ErrorContains(t, err, "because "+oncestripe.AsError(errOutage).Cause())
		require.Zero(t, call)

		time.Sleep(breakerTimeout + 1)
		require.Equal(t, BreakerHalfOpen, g.Breaker())
		require.Panics(t, func() { _ = g.throttle.do(func() *oncestripe.Error { panic("probe") }) })
		require.Equal(t, BreakerOpen, g.Breaker(), "a panic counts as a failed probe")

		time.Sleep(breakerTimeout + 1)
		require.Equal(t, 10, simulate(g, 10, nil))
		require.Equal(t, BreakerClosed, g.Breaker())
	})
}

func TestRetryBudget_LimitsOnlyRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGateway(Config{})
		unauthorized := oncestripe.AsError(&sdk.Error{HTTPStatusCode: 401}) // does not open the breaker
		simulate(g, maxRetryTokens-1, unauthorized)
		require.NoError(t, g.AllowRetry())

		for name, refill := range map[string]func(){
			"successes": func() { simulate(g, 11, nil) },
			"time":      func() { time.Sleep(time.Second) },
		} {
			require.Equal(t, 5, simulate(g, 5, unauthorized), "first attempts are still sent")
			require.True(t, oncestripe.AsError(g.AllowRetry()).Throttled())
			require.ErrorContains(t, g.AllowRetry(), "because Stripe rejected the API key")
			refill()
			require.NoError(t, g.AllowRetry(), name)
		}
	})
}

func TestHealth_CountsRecentFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGateway(Config{})
		for range 7 {
			time.Sleep(time.Minute)
			simulate(g, 1, errOutage)
			simulate(g, 2, oncestripe.AsError(&sdk.Error{HTTPStatusCode: 429, Code: "lock_timeout"})) // not a failure
		}
		want := Health{Breaker: BreakerClosed, BreakerAge: 7 * time.Minute, Calls: 15, Failures: 5, LastError: "EOF"}
		require.Equal(t, want, g.Health())

		time.Sleep(HealthWindow)
		require.Zero(t, g.Health().Calls)
	})
}
