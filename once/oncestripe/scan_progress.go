package oncestripe

import (
	"context"
	"math"
	"time"

	"once"
	"once/internal/store"
)

const (
	// maxScanWait is how long a charge works on the scan, or waits for it, before it gives up its worker.
	maxScanWait = 20 * time.Second
	// scanInterval is how often the background task checks the scan's age.
	scanInterval = 10 * time.Minute
)

// keepCurrent has this process's sweeper keep the account's scan current from now on, so that later charges do not wait
// for it. That costs one request every two hours, plus one for each hundred PaymentIntents, however many processes
// there are. Each account has its own task, because the process that gets a turn may not know the others' accounts.
func (s scanner) keepCurrent() {
	background := scanner{Client: s.Client, db: s.db} // the task must not keep the operation
	s.op.Adapter().Client().Driver().AddTask("stripe-scan:"+s.scope, scanInterval, func(ctx context.Context) error {
		return background.reach(ctx, ctx, goal{maxAge: background.config.KeyWindow / 10})
	})
}

// goal is how far the scan must get. Zero fields ask for nothing.
type goal struct {
	maxAge time.Duration // since the start of the latest finished forward pass
	pass   int64         // the forward pass that must have finished
	from   int64         // the earliest creation time that must have been read
}

func (g goal) isCurrent(s scan) bool {
	return s.PassesFinished >= g.pass && (g.maxAge == 0 || s.Now.Sub(s.CurrentAt) <= g.maxAge)
}

func (g goal) isMet(s scan) bool { return g.isCurrent(s) && (g.from == 0 || s.ReadFrom <= g.from) }

// await is reach for a charge, which snoozes after maxScanWait.
func (s scanner) await(ctx context.Context, g goal) error {
	s.needsScan.Store(true)
	s.keepCurrent()
	limit, cancel := context.WithTimeout(ctx, maxScanWait)
	defer cancel()
	return s.reach(ctx, limit, g)
}

// reach advances the scan until it meets g. A process runs one pass at a time, and those who wait for their turn
// usually find that it has done their work. When limit is done, reach returns a snooze, without interrupting a request.
func (s scanner) reach(ctx, limit context.Context, g goal) error {
	state, err := s.load(ctx)
	if err == nil && !state.InUse {
		err = s.save(ctx, state.Version, state, nil) // for awaitOtherCustomers
	}
	for err == nil && !g.isMet(state) {
		select {
		case s.scanning <- struct{}{}:
			state, err = s.readPass(ctx, limit, g)
		case <-limit.Done():
			if state, err = s.load(ctx); err != nil || g.isMet(state) {
				return err
			}
			return &once.SnoozeError{After: store.Backoff(5*time.Second, 5*time.Second, 0), Reason: ReasonSearching}
		}
	}
	return err
}

// readPass finishes or runs one pass, unless limit ends or g is met first. It returns the scan's new state, and
// gives up the caller's turn.
func (s scanner) readPass(ctx, limit context.Context, g goal) (scan, error) {
	defer func() { <-s.scanning }()
	state, err := s.load(ctx)
	if err == nil && !g.isMet(state) && time.Now().Before(s.restUntil) {
		_ = store.Sleep(limit, time.Until(s.restUntil))
		state, err = s.load(ctx)
	}
	for err == nil && !g.isMet(state) && limit.Err() == nil {
		from := int64(math.MaxInt64) // the present comes before the past
		if g.isCurrent(state) {
			from = g.from
		}
		if err := s.advance(ctx, state, from); err != nil {
			return state, err
		}
		if state, err = s.load(ctx); state.Pass == nil {
			break
		}
	}
	return state, err
}
