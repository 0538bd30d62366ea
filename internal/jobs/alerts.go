package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/riverqueue/river"

	"shop/internal/platform/alerts"
)

const (
	syncAlertAttempts = 10 // about three minutes of retries
	alertTimeout      = 2 * time.Second
)

var errPanicked = errors.New("the job panicked; see the worker logs")

// watch runs a job that is not an operation, and so has no deadline of its own, and passes its result to report.
// It does so even after a panic or timeout, but not during shutdown.
func (w *Worker) watch(ctx context.Context, run func() error, report func(context.Context, error) error) (err error) {
	err = errPanicked
	defer func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			return
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), alertTimeout)
		defer cancel()
		if err := report(ctx, err); err != nil {
			w.queue.log.ErrorContext(ctx, "updating an alert failed", "error", err)
		}
	}()
	return run()
}

// watchPeriodic runs a periodic task. Two consecutive failures raise an alert, and the next success clears it.
func (w *Worker) watchPeriodic(ctx context.Context, task string, run func() error) error {
	return w.watch(ctx, run, func(ctx context.Context, err error) error {
		code := "periodic_" + task
		if err == nil {
			return alerts.Clear(ctx, w.queue.pool, code)
		}
		return alerts.Raise(ctx, w.queue.pool, alerts.Alert{
			Code: code, TTL: retention, MinCount: 2,
			Message: fmt.Sprintf("The periodic job %q keeps failing: %v", task, err),
		})
	})
}

// watchSync runs a sync job, and raises an alert if it keeps failing or will not be retried. A success clears
// nothing, because it says nothing about other objects.
func (w *Worker) watchSync(ctx context.Context, job *river.Job[syncArgs]) error {
	return w.watch(ctx, func() error { return w.runSync(ctx, job) }, func(ctx context.Context, err error) error {
		if err == nil {
			return nil
		}
		object := cmp.Or(job.Args.Request.Dispute, job.Args.Request.PaymentIntent)
		cancellation, canceled := errors.AsType[*river.JobCancelError](err)
		if canceled {
			err = cancellation.Unwrap()
		}

		switch {
		case canceled || job.Attempt >= job.MaxAttempts:
			return alerts.Raise(ctx, w.queue.pool, alerts.Alert{
				Code: "sync_dropped", TTL: 72 * time.Hour,
				Message: fmt.Sprintf("Syncing %s from Stripe failed and will not be retried: %v", object, err),
			})
		case job.Attempt >= syncAlertAttempts:
			return alerts.Raise(ctx, w.queue.pool, alerts.Alert{
				Code: "sync_failing", TTL: maxRetryDelay + 5*time.Minute,
				Message: fmt.Sprintf("Syncing %s from Stripe keeps failing: %v", object, err),
			})
		}
		return nil
	})
}
