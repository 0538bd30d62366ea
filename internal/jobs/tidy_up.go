package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"

	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/webhooks"
)

// How long things are kept.
const (
	// An HTTP request with an Idempotency-Key is answered from its store for a
	// day; without the answer it is kept longer, for whoever looks into it.
	keepRequests = 30 * 24 * time.Hour
	keepEvents   = 30 * 24 * time.Hour // an event of the provider; as long as Stripe can send it again
	keepMessages = 30 * 24 * time.Hour // a message that was dispatched
	keepTold     = 30 * 24 * time.Hour // an event as merchants are told, and its deliveries
	keepCarts    = 30 * 24 * time.Hour // a cart that nobody touches
)

// requestKind is the kind of an HTTP request with an Idempotency-Key.
const requestKind = "http-request"

const (
	tidyEvery = 10 * time.Minute
	// tidyBatch is how many rows one statement deletes, so that none of them holds locks for long.
	tidyBatch = 500
)

// TidyUpArgs asks for what is over to be given up and deleted.
type TidyUpArgs struct{}

// Kind names the job.
func (TidyUpArgs) Kind() string { return "tidy_up" }

// InsertOpts puts the job into its queue.
func (TidyUpArgs) InsertOpts() river.InsertOpts { return upkeep }

type tidyUp struct {
	river.WorkerDefaults[TidyUpArgs]
	tidier *Tidier
	wake   func()
}

// Work does one round.
func (w *tidyUp) Work(ctx context.Context, _ *river.Job[TidyUpArgs]) error {
	defer w.wake()
	return w.tidier.RunOnce(ctx)
}

// tidyUpPeriodically lets one process insert the job; two that do it change nothing more.
func tidyUpPeriodically() *river.PeriodicJob {
	return river.NewPeriodicJob(river.PeriodicInterval(tidyEvery), func() (river.JobArgs, *river.InsertOpts) {
		return TidyUpArgs{}, nil
	}, &river.PeriodicJobOpts{ID: "tidy_up", RunOnStart: true})
}

// Tidier gives up what nobody will finish and deletes what nobody needs.
type Tidier struct {
	steps []tidyStep
	log   *slog.Logger
}

type tidyStep struct {
	what string
	do   func(ctx context.Context, limit int) (int, error)
}

// TidyTimes are the times that an operator may set.
type TidyTimes struct {
	ExpireAfter time.Duration // how long an order whose payment was refused is kept for another card
	// KeepAnswers is how long the answer of a request with an Idempotency-Key is
	// kept; 0 means 25 hours. It is longer than the 24 for which it is given.
	KeepAnswers time.Duration
}

// NewTidier returns a tidier over the stores.
func NewTidier(pool *pgxpool.Pool, os *orders.Store, ops *operations.Store, people *auth.Store, times TidyTimes, log *slog.Logger) *Tidier {
	keepAnswers := cmp.Or(times.KeepAnswers, 25*time.Hour)
	return &Tidier{log: log, steps: []tidyStep{
		{"unpaid orders", func(ctx context.Context, n int) (int, error) { return os.ExpireUnpaid(ctx, times.ExpireAfter, n) }},
		{"idle carts", func(ctx context.Context, n int) (int, error) { return os.DeleteIdleCarts(ctx, keepCarts, n) }},
		{"answers to requests", func(ctx context.Context, n int) (int, error) { return ops.DropAnswers(ctx, keepAnswers, n) }},
		{"requests", func(ctx context.Context, n int) (int, error) { return ops.Forget(ctx, requestKind, keepRequests, n) }},
		{"events of the provider", func(ctx context.Context, n int) (int, error) {
			return ops.Forget(ctx, payments.EventKind, keepEvents, n)
		}},
		{"dispatched messages", func(ctx context.Context, n int) (int, error) { return outbox.Forget(ctx, pool, keepMessages, n) }},
		{"events of merchants", func(ctx context.Context, n int) (int, error) { return webhooks.ForgetEvents(ctx, pool, keepTold, n) }},
		{"deliveries of webhooks", func(ctx context.Context, n int) (int, error) {
			return ops.Forget(ctx, webhooks.DeliveryKind, keepTold, n)
		}},
		{"links and sessions", people.Forget},
	}}
}

// RunOnce does every step until it finds nothing more, batch by batch. A step
// that fails does not hold up the others; what is left is done the next time.
// Any number of processes may do it at once: each takes rows that no other holds.
func (t *Tidier) RunOnce(ctx context.Context) error {
	var failed []error
	for _, step := range t.steps {
		total, err := step.run(ctx)
		if total > 0 {
			t.log.InfoContext(ctx, "tidied up", "what", step.what, "count", total)
		}
		if err != nil {
			failed = append(failed, fmt.Errorf("tidying up %s: %w", step.what, err))
		}
	}
	return errors.Join(failed...)
}

// run does batches until one is not full. A crash between two leaves the rest
// for the next round.
func (s tidyStep) run(ctx context.Context) (total int, err error) {
	for {
		n, err := s.do(ctx, tidyBatch)
		if total += n; err != nil || n < tidyBatch {
			return total, err
		}
	}
}
