package lab

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/sony/gobreaker/v2"

	"shop/internal/platform/backoff"
)

const (
	stormClients = 24
	outage       = time.Second
)

var storm = Experiment{
	Name:     "storm",
	Title:    "Retry storm",
	Question: "Stripe is down for one second. How many requests do 24 clients send?",
	Columns:  []string{"requests_while_down", "requests", "charges", "all_paid_ms"},
	Explanation: "Immediate retries overload a service that is trying to recover. " +
		"Exponential backoff, jitter and a circuit breaker remove most of that load and add little delay.",
	scenarios: []scenario{{"immediate retries", retryImmediately}, {"backoff, jitter, breaker", retryWithBackoff}},
	summarize: func(v []Variant) string {
		return fmt.Sprintf("Clients sent %d requests during the outage with immediate retries, and %d with backoff. "+
			"With backoff, all payments completed within %d ms.",
			v[0].Numbers["requests_while_down"], v[1].Numbers["requests_while_down"], v[1].Numbers["all_paid_ms"])
	},
}

func retryImmediately(ctx context.Context, t *trial) error {
	return chargeDuringOutage(ctx, t, func(charge func() error) {
		for ctx.Err() == nil && charge() != nil {
			time.Sleep(time.Millisecond) // simulated network latency
		}
	})
}

func retryWithBackoff(ctx context.Context, t *trial) error {
	breaker := gobreaker.NewCircuitBreaker[any](gobreaker.Settings{
		Timeout:       200 * time.Millisecond,
		ReadyToTrip:   func(c gobreaker.Counts) bool { return c.ConsecutiveFailures >= 5 },
		OnStateChange: func(_ string, _, to gobreaker.State) { t.step("breaker", plain, "is %s", to) },
	})
	return chargeDuringOutage(ctx, t, func(charge func() error) {
		for delay := 10 * time.Millisecond; ; delay = min(2*delay, 200*time.Millisecond) {
			_, err := breaker.Execute(func() (any, error) { return nil, charge() })
			if err == nil || backoff.Sleep(ctx, delay+rand.N(delay)) != nil {
				return
			}
		}
	})
}

// chargeDuringOutage starts an outage and runs retryLoop once per client. Each client has its own idempotency key.
func chargeDuringOutage(ctx context.Context, t *trial, retryLoop func(charge func() error)) error {
	if err := t.control(ctx, http.MethodPost, "faults", `{"kind": "unavailable"}`, nil); err != nil {
		return err
	}
	t.step("Stripe", bad, "goes down")

	var clients sync.WaitGroup
	for n := range stormClients {
		clients.Go(func() {
			retryLoop(func() error {
				if r := t.charge(ctx, deriveKey(strconv.Itoa(n)), price); !r.ok() {
					t.add("requests_while_down", 1)
					return fmt.Errorf("charging the card: HTTP %d", r.httpStatus)
				}
				return nil
			})
		})
	}

	// Sleep in steps, so that a stalled process does not skip the outage.
	const steps = 50
	for range steps {
		_ = backoff.Sleep(ctx, outage/steps) // the next call reports cancellation
	}
	err := t.control(ctx, http.MethodDelete, "faults", "", nil)
	t.step("Stripe", good, "recovers")

	clients.Wait()
	t.step("clients", effect, "complete all %d payments", stormClients)
	t.add("all_paid_ms", time.Since(t.start).Milliseconds())
	return err
}
