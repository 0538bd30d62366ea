package bench

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
	"once/stripesim"
)

var (
	payments  = flag.Int("payments", 1000, "number of payments in BenchmarkOldBacklog")
	rateLimit = flag.Int("rate-limit", 100, "Stripe's limit on reads and on writes per second; 0 is unlimited")
)

// BenchmarkOldBacklog compares a backlog of fresh payments with one that is older than the key window. The payments
// have no customer, so an old one must be looked for in the account's list.
func BenchmarkOldBacklog(b *testing.B) {
	for b.Loop() {
		fresh, old := chargeBacklog(b, 0), chargeBacklog(b, 21*time.Hour)
		for name, cost := range map[string]backlogCost{"fresh": fresh, "old": old} {
			b.ReportMetric(cost.elapsed.Seconds(), name+"-s")
			b.ReportMetric(float64(cost.requests), name+"-requests")
			b.ReportMetric(float64(cost.lists), name+"-lists")
			b.ReportMetric(100*float64(cost.limited)/float64(cost.requests+cost.limited), name+"-%429")
			writesPerSecond := float64(cost.requests-cost.reads) / cost.elapsed.Seconds()
			b.ReportMetric(100*writesPerSecond/float64(*rateLimit), name+"-%limit")
		}
		b.ReportMetric(float64(old.requests)/float64(fresh.requests), "ratio-requests")
		b.ReportMetric(old.elapsed.Seconds()/fresh.elapsed.Seconds(), "ratio-time")
	}
	b.ReportMetric(0, "ns/op")
}

// backlogCost counts the requests within the rate limit, apart from limited.
type backlogCost struct {
	elapsed                         time.Duration
	requests, reads, lists, limited int64
}

// chargeBacklog has two clients charge payments that became due age ago.
func chargeBacklog(b *testing.B, age time.Duration) backlogCost {
	db, sim := newDatabase(b), newStripe(b)
	enqueue(b, db, charge, *payments)

	start := time.Now()
	for range 2 {
		worker := once.NewClient(newPool(b, db, nil), &once.Config{Logger: slog.New(slog.DiscardHandler)})
		charges, err := oncestripe.New("sk_test_bench", "bench", &oncestripe.Config{
			URL: sim.url, HTTPClient: &http.Client{Transport: sim},
		})
		require.NoError(b, err)
		charge.Handle(worker, func(ctx context.Context, op *once.Op, order int) (string, error) {
			_, err := charges.Charge(ctx, op, oncestripe.Payment{
				ID: fmt.Sprint(order), Since: start.Add(-age),
				Amount: 1800, Currency: "usd", PaymentMethod: "pm_card_visa",
			})
			return "", err
		})
		defer startSweeper(b, worker)()
	}
	elapsed := waitForSuccess(b, db, *payments).Sub(start)
	return backlogCost{elapsed, sim.requests.Load(), sim.reads.Load(), sim.lists.Load(), sim.limited.Load()}
}

// countedStripe is a simulator, and a transport that counts the requests that it accepts.
type countedStripe struct {
	url                             string
	transport                       http.Transport
	requests, reads, lists, limited atomic.Int64
}

func newStripe(b *testing.B) *countedStripe {
	sim, err := stripesim.New(stripesim.Config{RateLimit: *rateLimit, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(b, err)
	server := httptest.NewServer(sim.Handler())
	b.Cleanup(func() {
		server.Close()
		require.NoError(b, sim.Close())
	})

	return &countedStripe{url: server.URL, transport: http.Transport{MaxIdleConnsPerHost: 1000}}
}

func (s *countedStripe) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := s.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusTooManyRequests {
		s.limited.Add(1)
		return response, nil
	}
	s.requests.Add(1)
	if r.Method == http.MethodGet {
		s.reads.Add(1)
	}
	if r.Method == http.MethodGet && r.URL.Path == "/v1/payment_intents" {
		s.lists.Add(1)
	}
	return response, nil
}
