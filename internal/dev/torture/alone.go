package torture

import (
	"context"
	"sync"
	"time"

	"shop/internal/dev/testenv"
)

// How a kill alone is done.
const (
	aloneOrders = 6 // that are on their way when the worker dies
	// aloneSlow is how long each confirm takes meanwhile, so that the worker has
	// work in its hands.
	aloneSlow = time.Second
	// aloneSettle is the time after a lease by which everything has been taken up.
	aloneSettle = 3 * time.Second
)

// killAlone kills one worker after the other, each in the middle of orders and
// with nothing else wrong, and waits until its work has been taken up. It shows
// what a kill costs by itself: in a torrent of kills the next holder dies as well.
func (r *run) killAlone(ctx context.Context) {
	rnd := r.draw(1<<40 + 11)
	for i := range r.Alone {
		for _, worker := range r.w.Worker {
			if ctx.Err() != nil || worker.WaitReady(ctx, 30*time.Second) != nil {
				return
			}
		}
		r.storm.say("one kill -9 alone, %d of %d", i+1, r.Alone)
		slow := map[string]any{"kind": "slow_after", "delay_ms": aloneSlow.Milliseconds(), "count": aloneOrders, "match": map[string]any{"endpoint": "POST /v1/payment_intents/{id}/confirm"}}
		if post(ctx, r.w.StripeSim.URL()+"/_sim/faults", slow) != nil {
			return
		}
		var buyers sync.WaitGroup
		for range aloneOrders {
			buyers.Go(func() { r.buyOne(ctx) })
		}
		buyers.Wait()
		// Somewhere in the middle of the call: just after a lease was renewed, the next
		// holder waits longest.
		pause(ctx, span(rnd, aloneSlow))
		killed := time.Now()
		r.storm.alone(killed, r.Lease+aloneSettle)
		r.busiest(ctx).Kill()
		pause(ctx, r.Lease+aloneSettle)
		r.wantTakenUp(ctx, r.Lease+aloneSettle+r.watch.away(killed, time.Now()))
		_ = r.storm.calmSims(ctx) // what was not used up
	}
}

// wantTakenUp finds what nobody has taken up for so long. Recovery is measured from
// claim to claim, and would not see what died before its first.
func (r *run) wantTakenUp(ctx context.Context, since time.Duration) {
	var messages, operations int64
	if err := r.pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL AND created_at < clock_timestamp() - make_interval(secs => $1)),
		(SELECT count(*) FROM operations o WHERE created_at < clock_timestamp() - make_interval(secs => $1) AND state = 'pending' AND fence = 0 AND NOT (`+aboutStrangers+`))`,
		since.Seconds()).Scan(&messages, &operations); err != nil {
		r.book.wrongWith("looking for what one kill has left: %v", err)
	}
	if messages+operations > 0 {
		r.book.wrongWith("%s after one kill nobody had taken up %d messages and %d operations", since, messages, operations)
	}
}

// busiest is the worker that has most operations in its hands.
func (r *run) busiest(ctx context.Context) *testenv.Part {
	var pid int
	_ = r.pool.QueryRow(ctx, `SELECT substring(owner FROM '[0-9]+$')::int FROM operations WHERE state = 'running'
		GROUP BY owner ORDER BY count(*) DESC LIMIT 1`).Scan(&pid) // none: it is any worker
	for _, worker := range r.w.Worker {
		if lives := worker.Lives(); len(lives) > 0 && lives[len(lives)-1].PID == pid {
			return worker
		}
	}
	return r.w.Worker[0]
}

// buyOne places one more order, as a program.
func (r *run) buyOne(ctx context.Context) {
	i := r.book.number()
	rnd := r.draw(uint64(i))
	p := r.purchase(i, rnd)
	p.Browser, p.Held, p.Card, p.Paying = false, false, goodCard, true
	r.book.enter(p)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	r.buyAsProgram(ctx, p, rnd)
}
