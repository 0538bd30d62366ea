package oncestripe

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"once"
)

// A Sync handler reads Stripe with the service's own SDK, so the client's pacer never sees its requests. After a
// restore or a backfill, thousands of subjects are due at once. The code here keeps their reads within Config.SyncRate.

const reasonSyncPaced once.Reason = "sync_paced" // the run has to wait because of Config.SyncRate

// admittedName names the checkpoint value that is true once a run of the operation has called the Sync handler.
const admittedName = "oncestripe:admitted"

// admitRead decides whether op may call its Sync handler at the time now. If so, the caller must call done when the
// handler returns. Otherwise admitRead returns a SnoozeError, so that the operation waits without holding a worker.
func (ev *Events) admitRead(ctx context.Context, op *once.Op, rec record, now time.Time) (done func(), _ error) {
	if ev.ops.Driver().PacingDisabled() {
		return func() {}, nil
	}
	limiter := &ev.eventReads
	switch rec.variant() {
	case serviceRequest:
		limiter = &ev.serviceReads
	case visitorRequest:
		limiter = &ev.visitorReads
	}
	// Each limiter gets at most a quarter of the workers, but at least one. Otherwise a backlog of slow reads could
	// occupy every worker, and all other operations would wait behind it.
	perSecond := ev.client.config.SyncRate
	atOnce := max(min(perSecond/2, ev.ops.Config().Concurrency/4), 1)
	if delay := limiter.acquire(now, perSecond, atOnce); delay > 0 {
		return nil, waitForLimit(op, now, delay)
	}
	op.Adapter().Store(admittedName, true)
	done = sync.OnceFunc(limiter.release)
	context.AfterFunc(ctx, done) // a handler that ignores its timeout must not keep its place
	return done, nil
}

// waitForLimit returns the error that makes op try again after delay.
func waitForLimit(op *once.Op, now time.Time, delay time.Duration) error {
	var admitted bool
	if err := op.Adapter().Load(admittedName, &admitted); err != nil {
		return err
	}
	snooze := &once.SnoozeError{After: delay, Reason: reasonSyncPaced}
	switch {
	case !admitted && op.Expirations == 0:
		// A long backfill is no reason to page anyone, so the wait for a first read moves the deadline for attention.
		// Later waits do not, or a read that keeps failing would never be reported.
		snooze.ExpectedUntil = now.Add(delay)
	case op.Error != "":
		snooze.Err = errors.New(op.Error) // a snooze without an error would reset the backoff, and hide the cause
	}
	return snooze
}

// readLimiter limits how many reads begin per second, and how many run at once. It is a token bucket on the database's
// clock, which is the clock by which snoozed operations become due.
type readLimiter struct {
	mu      sync.Mutex
	running int
	fullAt  time.Time // when the bucket will be full again; each read adds 1/SyncRate seconds
	lastDue time.Time // when the latest operation that was turned away will return
}

// acquire returns 0 if a read may begin, in which case the caller must call release. Otherwise it returns how long to
// wait. Successive delays end one interval apart, so a backlog returns at the allowed rate instead of all at once.
func (l *readLimiter) acquire(now time.Time, perSecond, atOnce int) (delay time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	interval := time.Second / time.Duration(perSecond)
	if l.running < atOnce && l.fullAt.Sub(now) < time.Second { // the bucket holds one second's reads
		l.running++
		l.fullAt = maxTime(l.fullAt, now).Add(interval)
		return 0
	}
	l.lastDue = maxTime(l.lastDue, now).Add(interval)
	return l.lastDue.Sub(now)
}

func (l *readLimiter) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running--
}

func maxTime(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }
