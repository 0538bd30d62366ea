package bench

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"time"

	"shop/internal/dev/supervisor"
	"shop/internal/platform/postgres"
)

// BacklogCost is what it took to pay a backlog of orders, from the start of the workers. It includes their background
// work, and excludes rate-limited requests.
type BacklogCost struct {
	Elapsed  time.Duration `json:"elapsed_ns"`
	Requests int64         `json:"stripe_requests"`
	Lists    int64         `json:"stripe_lists"` // the requests that list PaymentIntents
}

// measureBacklog places the orders while the workers are stopped, lets them age, and starts the workers.
func (c *checkout) measureBacklog(ctx context.Context) (*CheckoutReport, error) {
	resume := supervisor.Suspend(c.env.Worker...)
	before, err := c.readCounters(ctx)
	if err != nil {
		return nil, err
	}
	listsBefore, err := c.countLists(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.place(ctx, c.Orders); err != nil {
		return nil, err
	}
	if err := c.advanceClocks(ctx, *c.BacklogAge); err != nil {
		return nil, err
	}

	start := time.Now()
	resume()
	err = c.drain(ctx, "unpaid orders", func() (unpaid int, err error) {
		err = c.db.QueryRow(ctx, `SELECT count(*) FROM orders WHERE id > $1 AND state = 'placed'`,
			before.lastOrder).Scan(&unpaid)
		return unpaid, err
	})
	if err != nil {
		return nil, err
	}
	elapsed := time.Since(start)

	stats, err := c.stripeStats(ctx)
	if err != nil {
		return nil, err
	}
	lists, err := c.countLists(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.drainOrders(ctx, c.Orders, before.lastOrder); err != nil {
		return nil, err
	}
	return &CheckoutReport{
		Config: c.CheckoutConfig, CPUs: runtime.NumCPU(),
		StripeRateLimited: stats.RateLimited - before.stripe.RateLimited,
		Backlog: BacklogCost{
			Elapsed: elapsed, Requests: stats.Accepted - before.stripe.Accepted, Lists: lists - listsBefore,
		},
	}, c.drainEffects(ctx)
}

// advanceClocks moves the clocks of the database and the Stripe simulator.
func (c *checkout) advanceClocks(ctx context.Context, by time.Duration) error {
	if err := postgres.MoveClock(ctx, c.db, by); err != nil {
		return err
	}
	return c.call(ctx, http.MethodPost, c.env.StripeSim.URL()+"/_sim/clock", fmt.Sprintf(`{"advance": %q}`, by), nil)
}

// countLists counts the accepted requests to list PaymentIntents in the simulator's log, which holds at least the
// last 100,000 requests.
func (c *checkout) countLists(ctx context.Context) (n int64, _ error) {
	var log struct{ Requests []struct{ Status int } }
	url := c.env.StripeSim.URL() + "/_sim/requests?endpoint=GET+/v1/payment_intents&limit=1000000"
	if err := c.call(ctx, http.MethodGet, url, "", &log); err != nil {
		return 0, err
	}
	for _, request := range log.Requests {
		if request.Status != http.StatusTooManyRequests {
			n++
		}
	}
	return n, nil
}
