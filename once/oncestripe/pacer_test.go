package oncestripe

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"
)

// These tests run on synctest's fake clock.

var errRateLimit = &stripe.Error{HTTPStatusCode: http.StatusTooManyRequests, Code: "rate_limit"}

// limitedStripe accepts a number of requests in each second.
type limitedStripe struct {
	limit   int
	latency time.Duration

	mu                 sync.Mutex
	sent               map[int64]int // by second
	accepted, rejected int
}

func (s *limitedStripe) request() (*stripe.APIResponse, error) {
	s.mu.Lock()
	s.sent[time.Now().Unix()]++
	if s.sent[time.Now().Unix()] > s.limit {
		s.rejected++
		s.mu.Unlock()
		time.Sleep(5 * time.Millisecond)
		return nil, errRateLimit
	}
	s.accepted++
	s.mu.Unlock()
	time.Sleep(s.latency)
	return &stripe.APIResponse{StatusCode: http.StatusOK}, nil
}

func TestPacer_SharesTheRateLimit(t *testing.T) {
	const limit, seconds = 100, 80
	for _, processes := range []int{1, 2, 4} {
		for _, latency := range []time.Duration{5 * time.Millisecond, 300 * time.Millisecond} {
			s := &limitedStripe{limit: limit, latency: latency, sent: map[int64]int{}}
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(seconds*time.Second, cancel)
				var workers sync.WaitGroup
				for range processes {
					requests := mustNew("sk_test_unused", NoInstallation, nil).requests
					for i := range 200 {
						workers.Go(func() {
							time.Sleep(time.Duration(i) * 2 * time.Millisecond) // as the sweeper starts them
							for ctx.Err() == nil {
								_, _ = requests.Send(ctx, "find", &stripe.Params{}, s.request)
							}
						})
					}
				}
				workers.Wait()
			})
			require.Greater(t, s.accepted, limit*seconds*85/100, "%d processes, %s", processes, latency)
			require.Less(t, s.rejected, s.accepted/20, "%d processes, %s", processes, latency)
		}
	}
}

// slowed returns a pacer that has just had a 429 under load.
func slowed() *pacer {
	p := newPacer()
	p.overlapped = time.Now()
	p.record(true)
	return p
}

func TestPacer_NeitherNewNorStartedPaymentsWaitForABacklogOfTheOther(t *testing.T) {
	for _, backlog := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			p, sent := slowed(), make(chan bool, 11)
			var requests sync.WaitGroup
			for i := range 11 {
				starts := backlog == (i < 10)
				requests.Go(func() { _ = p.do(t.Context(), starts, func() *Error { sent <- i == 10; return nil }) })
				synctest.Wait()
			}
			requests.Wait()
			require.Equal(t, []bool{false, false, false, true}, []bool{<-sent, <-sent, <-sent, <-sent})
		})
	}
}

func TestPacer_TimesOutAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, send := slowed(), func() *Error { return nil }
		p.turn <- struct{}{}
		require.Equal(t, errPaced, p.do(t.Context(), false, send))

		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		began := time.Now()
		require.Equal(t, errPaced, p.do(ctx, false, send))
		require.Less(t, time.Since(began), 10*time.Second, "a wait must leave time for the request")

		time.Sleep(pacingPeriod)
		require.Nil(t, p.do(t.Context(), false, send))
	})
}

func TestPacer_LeavesOneRequestAtATimeAlone(t *testing.T) {
	p := newPacer()
	_ = p.do(t.Context(), false, func() *Error { return AsError(errRateLimit) })
	require.Zero(t, p.interval())
}
