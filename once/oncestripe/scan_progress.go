package oncestripe

import (
	"context"
	"math"
	"time"

	"once"
	"once/internal/store"
)

// This file decides when the scan advances, and who does the work: a charge that needs it, or a background task.
// scan.go introduces the terms. See also "The search and the scan" in once/DESIGN.md.

const (
	// maxScanWait is how long a charge works on the scan, or waits for it, before it gives up its worker.
	maxScanWait = 20 * time.Second
	// scanInterval is how often the background task checks the scan's age.
	scanInterval = 10 * time.Minute
)

// keepCurrent has this process's sweeper keep the account's scan current from now on, so that later charges do not wait
// for it. By default that costs one request every two hours, plus one for each hundred PaymentIntents, however many
// processes there are.
//
// Each account has its own task. Only one process runs a task in each interval, and that process may not know the
// connected accounts that other processes have charged.
func (s scanner) keepCurrent() {
	background := scanner{Client: s.Client, db: s.db} // without op, because the task outlives this run
	s.op.Adapter().Client().Driver().AddTask("stripe-scan:"+s.scope, scanInterval, func(ctx context.Context) error {
		return background.reach(ctx, ctx, goal{maxAge: background.config.KeyWindow / 10})
	})
}

// goal is how far the scan must get. Zero fields ask for nothing.
type goal struct {
	maxAge time.Duration // the latest finished forward pass must have started at most this long ago
	pass   int64         // the number of the forward pass that must have finished
	from   int64         // the earliest creation time that must have been read
}

// isCurrent reports whether g needs no further forward pass. It may still need a backward pass.
func (g goal) isCurrent(s scan) bool {
	return s.PassesFinished >= g.pass && (g.maxAge == 0 || s.Now.Sub(s.CurrentAt) <= g.maxAge)
}

func (g goal) isMet(s scan) bool { return g.isCurrent(s) && (g.from == 0 || s.ReadFrom <= g.from) }

// await advances the scan until it meets a charge's goal. After maxScanWait, it returns a SnoozeError instead.
func (s scanner) await(ctx context.Context, g goal) error {
	s.needsScan.Store(true)
	s.keepCurrent()
	limit, cancel := context.WithTimeout(ctx, maxScanWait)
	defer cancel()
	return s.reach(ctx, limit, g)
}

// reach advances the scan until it meets g. Callers in one process take turns, and each turn reads one pass. A caller
// that has waited for its turn usually finds that another caller's pass has met its goal too.
//
// When the context limit is done, reach returns a SnoozeError. Requests use ctx, so limit does not interrupt them.
func (s scanner) reach(ctx, limit context.Context, g goal) error {
	state, err := s.load(ctx)
	if err == nil && !state.InUse {
		// This is the account's first use of the scan, so store the scan's row even if there is nothing to read. The
		// row tells attempt.awaitOtherCustomers, in every process, that this account uses the scan.
		err = s.save(ctx, state.Version, state, nil)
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

// readPass reads to the end of the unfinished pass, or of a new pass, and returns the scan's new state. It stops early
// if limit is done or g is met. The caller must hold s.scanning, which readPass releases.
func (s scanner) readPass(ctx, limit context.Context, g goal) (scan, error) {
	defer func() { <-s.scanning }()
	state, err := s.load(ctx)
	if err == nil && !g.isMet(state) && time.Now().Before(s.restUntil) {
		_ = store.Sleep(limit, time.Until(s.restUntil))
		state, err = s.load(ctx)
	}
	for err == nil && !g.isMet(state) && limit.Err() == nil {
		from := int64(math.MaxInt64) // read forward first, and backward only once the scan is current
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
