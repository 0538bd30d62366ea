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

// maxBacklog is the number of unfinished charges at which clients stop placing orders. Without a limit, the workers of
// a slow machine fall behind, and much of their work runs only after the faults have stopped.
const maxBacklog = 200

// backlogSQL counts the charges that the shop has yet to finish, including those that the relay has not enqueued. It
// leaves out those that wait for a person.
const backlogSQL = `
	SELECT (SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL AND topic = 'order.placed') + count(*)
	FROM operations
	WHERE kind = 'charge' AND state <> 'done' AND state <> 'stuck' AND reason IS DISTINCT FROM 'requires_action'`

// watchBacklog keeps r.backlog up to date until ctx is done. While the database is down, it keeps the last value.
func (r *run) watchBacklog(ctx context.Context) {
	for sleep(ctx, time.Second) {
		var n int64
		if r.pool.QueryRow(ctx, backlogSQL).Scan(&n) == nil {
			r.backlog.Store(n)
		}
	}
}

// waitForWorkers waits while the backlog is too long. It reports false if ctx is done.
func (r *run) waitForWorkers(ctx context.Context) bool {
	for r.backlog.Load() >= maxBacklog && sleep(ctx, 100*time.Millisecond) {
	}
	return ctx.Err() == nil
}

// countUnderFaults records how many charge operations have finished. Call it just before the faults stop.
func (r *run) countUnderFaults(ctx context.Context) error {
	return r.pool.QueryRow(ctx, `
		SELECT count(*) FILTER (WHERE state = 'done'),
			count(*) + (SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL AND topic = 'order.placed')
		FROM operations
		WHERE kind = 'charge'`).Scan(&r.underFaults.Finished, &r.underFaults.Requested)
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
