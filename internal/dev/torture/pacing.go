package torture

import (
	"context"
	"slices"
	"time"

	"shop/internal/dev/supervisor"
)

// Orders and kills wait for each other, so that both last for the whole workload. They cannot both be waiting: an order
// needs at most the kills that are proportional to the orders before it, and killsAllowed is always more than that.

// killsBefore returns how many kills must precede the nth order, so that the orders cannot outrun the kills.
func (r *run) killsBefore(n int) int { return (n - r.Clients) * r.Kills / r.Orders }

func (r *run) waitForKills(ctx context.Context, n int) bool {
	for len(r.kills()) < n && sleep(ctx, 100*time.Millisecond) {
	}
	return ctx.Err() == nil
}

// killsAllowed returns how many kills may have happened once the given number of orders have started. The kills lead
// by 1%, so that orders do not wait for one that is slow to take effect. A timed run may never reach its number of
// orders, so its kills do not wait.
func (r *run) killsAllowed(started int) int {
	if r.Duration > 0 {
		return r.Kills
	}
	return started*r.Kills/r.Orders + r.Kills/100 + 1
}

// waitForOrders waits until another kill is allowed. It reports false if none is left, or if ctx is done.
func (r *run) waitForOrders(ctx context.Context) bool {
	for len(r.kills()) < r.Kills {
		if len(r.kills()) < r.killsAllowed(r.history.orderStarts.len()) {
			return true
		}
		if !sleep(ctx, 100*time.Millisecond) {
			break
		}
	}
	return false
}

// killsByTenth counts each kill in the tenth of the orders that holds the last order to start before it.
func killsByTenth(kills []supervisor.Lifetime, orderStarts []time.Time) (counts [10]int) {
	starts := slices.SortedFunc(slices.Values(orderStarts), time.Time.Compare)
	for _, kill := range kills {
		started, _ := slices.BinarySearchFunc(starts, kill.End, time.Time.Compare)
		counts[max(started-1, 0)*len(counts)/max(len(starts), 1)]++
	}
	return counts
}
