package torture

import (
	"context"
	"fmt"
	"time"
)

// How long the parts of a run may take, so that it ends by itself whatever hangs.
// None of them is near its end on the slowest machine.
const (
	// stallAfter is how long nothing may move while orders are placed.
	stallAfter = 10 * time.Minute
	// healPatience is how long every trouble is tried to be taken away.
	healPatience = 3 * time.Minute
	// lastKills is how long the killing may go on after the last order.
	lastKills = 3 * time.Minute
	// aloneEach is what one kill alone may take.
	aloneEach = 4 * time.Minute
	// judgePatience is how long the judge may read.
	judgePatience = 30 * time.Minute
	// lastWords is what a part may take to end that was told to: shoppers see their
	// purchase through.
	lastWords = patience + time.Minute
)

// part does a part of the run. One that does not end after its context did is left
// behind, and the error says which; whoever called the run ends the process, and
// with it all that hangs.
func part(ctx context.Context, what string, words time.Duration, do func(context.Context)) error {
	done := make(chan struct{})
	go func() {
		defer close(done)
		do(ctx)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	select {
	case <-done:
		return nil
	case <-time.After(words):
		return fmt.Errorf("%s was told to end and did not within %s", what, words)
	}
}

// within does a part that may take so long.
func within(ctx context.Context, most time.Duration, what string, do func(context.Context)) error {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	return part(ctx, what, lastWords, do)
}

// place places the orders, and gives that up when nothing moves any more.
func (r *run) place(ctx context.Context) error {
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	go r.watchForStall(ctx, stallAfter, giveUp)
	return part(ctx, "the placing of orders", lastWords, r.placeAndDestroy)
}

// watchForStall calls giveUp when for so long no order was begun or answered and
// nothing was killed. The run then goes on to its judge, who is told.
func (r *run) watchForStall(ctx context.Context, most time.Duration, giveUp func()) {
	moved, last := time.Now(), int64(-1)
	for ; ctx.Err() == nil; pause(ctx, most/100) {
		now := int64(r.book.begun()) + r.book.answered.Load() + int64(r.storm.kills())
		if now != last {
			moved, last = time.Now(), now
		}
		if time.Since(moved) > most {
			r.book.wrongWith("for %s no order was begun or answered and nothing was killed, so the placing was given up", most)
			giveUp()
			return
		}
	}
}
