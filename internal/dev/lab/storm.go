package lab

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sony/gobreaker/v2"
)

const (
	crowd  = 24              // clients that want to pay
	outage = 1 * time.Second // how long Stripe is away
)

var storm = Lesson{Name: "storm", Title: "A retry storm, or backoff with a breaker",
	Question: "Stripe is away for a second. What do twenty-four clients send meanwhile?",
	Columns:  []string{"requests_while_down", "requests", "charges", "all_paid_ms"},
	Why:      "Whoever repeats at once keeps down what is trying to get up; waiting longer each time, at random, behind a breaker that lets one probe through, costs the clients little.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("Repeating at once sent %d requests into the outage; backoff with jitter and a breaker sent %d, and everybody had paid once after %d ms.",
			v[0].Numbers["requests_while_down"], v[1].Numbers["requests_while_down"], v[1].Numbers["all_paid_ms"])
	},
	variants: []variant{{"repeat at once", false, stormy}, {"backoff, jitter, breaker", true, polite}}}

func stormy(ctx context.Context, s *stage, t *tape) error {
	return s.duringOutage(ctx, t, func(ctx context.Context, try func() bool, _ int) {
		for ctx.Err() == nil && !try() {
			wait(ctx, time.Millisecond) // a round trip of a near data centre
		}
	})
}

func polite(ctx context.Context, s *stage, t *tape) error {
	breaker := gobreaker.NewCircuitBreaker[struct{}](gobreaker.Settings{MaxRequests: 1, Timeout: 200 * time.Millisecond,
		ReadyToTrip:   func(c gobreaker.Counts) bool { return c.ConsecutiveFailures >= 5 },
		OnStateChange: func(_ string, from, to gobreaker.State) { t.step("breaker", plain, "%s, it was %s", to, from) }})
	return s.duringOutage(ctx, t, func(ctx context.Context, try func() bool, attempt int) {
		for n := 0; ctx.Err() == nil; n++ {
			_, err := breaker.Execute(func() (struct{}, error) {
				if try() {
					return struct{}{}, nil
				}
				return struct{}{}, fmt.Errorf("no answer")
			})
			if err == nil {
				return
			}
			ceiling := min(20*time.Millisecond<<min(n, 5), 400*time.Millisecond)
			wait(ctx, ceiling/2+rand.N(ceiling/2))
		}
	})
}

// duringOutage lets a crowd pay, each with a key of its own, while Stripe is away.
func (s *stage) duringOutage(ctx context.Context, t *tape, client func(ctx context.Context, try func() bool, n int)) error {
	if err := s.control(ctx, http.MethodPost, "/_sim/faults", map[string]any{"kind": "unavailable"}, nil); err != nil {
		return err
	}
	t.step(provider, bad, "is away")
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	var down, sent atomic.Int64
	var up atomic.Bool
	began := time.Now()
	var wg sync.WaitGroup
	for n := range crowd {
		key := derived("charge", fmt.Sprint("storm", n))
		wg.Go(func() {
			client(ctx, func() bool {
				sent.Add(1)
				if !up.Load() {
					down.Add(1)
				}
				return s.send(ctx, http.MethodPost, "/v1/payment_intents", oneCall(price), key).ok()
			}, n)
		})
	}
	wait(ctx, outage)
	err := s.control(ctx, http.MethodDelete, "/_sim/faults", nil, nil)
	up.Store(true)
	t.step(provider, good, "is back; %d requests came meanwhile", down.Load())
	wg.Wait()
	t.step("clients", effect, "everybody has paid, after %d requests", sent.Load())
	t.add("requests_while_down", down.Load())
	t.add("requests", sent.Load())
	t.add("all_paid_ms", time.Since(began).Milliseconds())
	return err
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
