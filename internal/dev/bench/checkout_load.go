package bench

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"shop/internal/platform/backoff"
)

const (
	stallTimeout     = 3 * time.Minute
	progressInterval = 2 * time.Second

	orderSKU  = "enamel-mug"
	orderBody = `{"email": "customer%d@example.com", "name": "Ada", "payment_method": "pm_card_visa",
		"lines": [{"sku": "` + orderSKU + `", "quantity": 2}]}`
)

// process places n orders, whose IDs follow lastOrder. It returns the time until every receipt is sent and every
// webhook is processed.
func (c *checkout) process(ctx context.Context, n, lastOrder int) (time.Duration, error) {
	start := time.Now()
	g, groupCtx := errgroup.WithContext(ctx)
	g.Go(func() error { return c.place(groupCtx, n) })
	g.Go(func() error { return c.drainOrders(groupCtx, n, lastOrder) })
	if err := g.Wait(); err != nil {
		return 0, err
	}
	if err := c.drainEffects(ctx); err != nil {
		return 0, err
	}
	elapsed := time.Since(start)

	// River records completions in delayed batches. They are part of an order's cost, but not of its duration.
	return elapsed, c.drain(ctx, "jobs", func() (open int, err error) {
		err = c.db.QueryRow(ctx, `SELECT count(*) FROM river_job WHERE state IN ('available', 'running')`).Scan(&open)
		return open, err
	})
}

// drainOrders waits until n orders after lastOrder have a receipt.
func (c *checkout) drainOrders(ctx context.Context, n, lastOrder int) error {
	return c.drain(ctx, "orders", func() (int, error) {
		finished, err := c.countFinished(ctx, lastOrder)
		return n - finished, err
	})
}

// drainEffects waits until every webhook, operation and outbox message is processed.
func (c *checkout) drainEffects(ctx context.Context) error {
	err := c.drain(ctx, "webhooks", func() (int, error) {
		stats, err := c.stripeStats(ctx)
		return stats.Undelivered, err
	})
	if err != nil {
		return err
	}
	return c.drain(ctx, "operations and outbox messages", func() (open int, err error) {
		err = c.db.QueryRow(ctx, `
			SELECT (SELECT count(*) FROM once_operations WHERE state <> 'done' AND created_at >= $1) +
				(SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL AND created_at >= $1)`,
			c.since).Scan(&open)
		return open, err
	})
}

// place creates n orders without waiting for payment. At a fixed rate, a slow response does not delay the next order.
func (c *checkout) place(ctx context.Context, n int) error {
	g, ctx := errgroup.WithContext(ctx)
	var interval time.Duration
	if c.Rate > 0 {
		interval = time.Second / time.Duration(c.Rate)
	} else {
		g.SetLimit(c.Clients)
	}

	start := time.Now()
	for i := range n {
		if backoff.Sleep(ctx, time.Duration(i)*interval-time.Since(start)) != nil || ctx.Err() != nil {
			_ = g.Wait()
			return context.Cause(ctx) // the first failed request, or the caller's cancellation
		}
		g.Go(func() error {
			return c.call(ctx, http.MethodPost, c.env.Web[0].URL()+"/api/v1/orders", fmt.Sprintf(orderBody, i), nil)
		})
	}
	return g.Wait()
}

// countFinished counts the orders after lastOrder that have a receipt. It returns an error if any has failed.
func (c *checkout) countFinished(ctx context.Context, lastOrder int) (finished int, err error) {
	var failed int
	err = c.db.QueryRow(ctx, `
		SELECT (SELECT count(*) FROM receipts WHERE order_id > $1 AND kind = 'paid'),
			(SELECT count(*) FROM orders WHERE id > $1 AND state <> 'paid' AND state <> 'placed')`,
		lastOrder).Scan(&finished, &failed)
	if failed > 0 {
		return 0, fmt.Errorf("%d failed", failed)
	}
	return finished, err
}

// drain polls count until it returns zero, and fails if the result does not change for stallTimeout.
func (c *checkout) drain(ctx context.Context, name string, count func() (int, error)) error {
	changed, printed, previous := time.Now(), time.Now(), 0
	for {
		remaining, err := count()
		switch {
		case err != nil:
			return fmt.Errorf("waiting for %s: %w", name, err)
		case remaining == 0:
			return nil
		case remaining != previous:
			changed, previous = time.Now(), remaining
		case time.Since(changed) > stallTimeout:
			return fmt.Errorf("%d %s made no progress for %s", remaining, name, stallTimeout)
		}
		if time.Since(printed) >= progressInterval {
			fmt.Fprintf(c.Out, "%7d %s remaining\n", remaining, name)
			printed = time.Now()
		}

		// Polling competes for the CPU, so it is frequent only near the end.
		if err := backoff.Sleep(ctx, min(time.Second, time.Duration(20+remaining/2)*time.Millisecond)); err != nil {
			return err
		}
	}
}

// call sends a request to the API or a simulator, and decodes the response into result unless it is nil.
func (c *checkout) call(ctx context.Context, method, url, body string, result any) error {
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+c.env.APIKey)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", rand.Text())
	resp, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	data, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s returned %s: %s", method, url, resp.Status, data)
	}
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(data, result)
}
