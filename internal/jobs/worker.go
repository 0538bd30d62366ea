package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivertype"

	"once/onceriver"
	"once/oncestripe"
	"shop/internal/effects"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/backoff"
)

const (
	// fetchCooldown is the minimum time between fetches from one queue. Under load, many jobs share one fetch.
	fetchCooldown = 40 * time.Millisecond
	// emailWorkers sends 160 emails per second to a server that takes 300 ms. It is below Postfix's default limit of
	// 50 connections per client (smtpd_client_connection_count_limit).
	emailWorkers  = 48
	maxRetryDelay = 30 * time.Minute
	// shutdownGrace is how long running jobs get to finish before they are canceled. The sweeper recovers the rest.
	shutdownGrace = 3 * time.Second
	// reindexTimeout lets River's nightly REINDEX CONCURRENTLY outlast a backup, for which it has to wait. A reindex
	// that times out leaves an invalid index behind, and River skips the original from then on:
	// https://github.com/riverqueue/river/issues/1301
	reindexTimeout = time.Hour
)

// Config configures a Worker. Zero fields take their defaults.
type Config struct {
	Workers int    // concurrent payment jobs; default 200
	Wake    func() // called after a job, which may have appended to the outbox

	// SessionPool is where River listens for, fetches and completes jobs. It must not lead to a transaction pooler.
	// River opens one connection beyond the pool's size. The default is the queue's pool.
	SessionPool *pgxpool.Pool

	Zone              *time.Location // defines the days of payment reminders; default UTC
	OrderTTL          time.Duration  // how long an unpaid order stays open; default 72 hours
	ResponseRetention time.Duration  // how long stored API responses are kept; default 25 hours
	VerifyInterval    time.Duration  // between runs of Services.Monitor; default 1 hour
	DisablePeriodic   bool           // for tests
}

func (c Config) withDefaults() Config {
	c.Workers = cmp.Or(c.Workers, 200)
	c.Zone = cmp.Or(c.Zone, time.UTC)
	c.OrderTTL = cmp.Or(c.OrderTTL, 72*time.Hour)
	c.ResponseRetention = cmp.Or(c.ResponseRetention, 25*time.Hour)
	c.VerifyInterval = cmp.Or(c.VerifyInterval, time.Hour)
	if c.Wake == nil {
		c.Wake = func() {}
	}
	return c
}

// Worker runs jobs and the sweeper. Any number of workers can share a database.
type Worker struct {
	queue    *Queue
	services Services
	config   Config
	client   *river.Client[pgx.Tx]
}

// NewWorker returns a Worker for every type of job. It registers the services' handlers, so call it once per Queue.
// It returns an error if one of q.Routes then lacks a handler.
func NewWorker(ctx context.Context, q *Queue, services Services, config Config) (*Worker, error) {
	w := &Worker{queue: q, services: services, config: config.withDefaults()}
	services.register(q.ops)
	if err := checkHandlers(q.ops, q.Routes); err != nil {
		return nil, err
	}
	if !config.DisablePeriodic {
		if err := services.Reconciler.FetchInBackground(ctx, q.ops); err != nil {
			return nil, err
		}
	}

	workers := river.NewWorkers()
	river.AddWorker(workers, operationWorker{onceriver.NewWorker(q.ops), w.config.Wake})
	river.AddWorker(workers, river.WorkFunc(w.watchSync))
	river.AddWorker(workers, &periodicWorker{worker: w})

	timeout := q.ops.Config().Timeout // for sync jobs; the others have their own
	var err error
	w.client, err = river.NewClient(riverpgxv5.New(cmp.Or(config.SessionPool, q.pool)), &river.Config{
		Logger:            q.log,
		Workers:           workers,
		Queues:            w.queues(),
		FetchCooldown:     fetchCooldown,
		FetchPollInterval: 2 * time.Second, // a fallback: inserts notify the workers
		JobTimeout:        timeout,
		// Only River's rescuer recovers a dead worker's sync jobs, so use the minimum that River allows.
		RescueStuckJobsAfter: timeout,
		RetryPolicy:          retryPolicy{},
		SoftStopTimeout:      shutdownGrace,
		ReindexerTimeout:     reindexTimeout,
		PeriodicJobs:         w.periodicJobs(),
		Middleware:           []rivertype.Middleware{observeJobs(q.log)},
	})
	if err != nil {
		return nil, fmt.Errorf("creating the worker: %w", err)
	}
	return w, nil
}

// queues returns the queues that the worker polls, which include that of every kind.
func (w *Worker) queues() map[string]river.QueueConfig {
	queues := map[string]river.QueueConfig{}
	for _, name := range effects.Queues() {
		queues[name] = river.QueueConfig{MaxWorkers: 16}
	}
	queues[queuePayments] = river.QueueConfig{MaxWorkers: w.config.Workers, FetchPollInterval: time.Second}
	queues[queueEmail] = river.QueueConfig{MaxWorkers: emailWorkers}
	queues[queueMaintenance] = river.QueueConfig{MaxWorkers: 4}
	return queues
}

// Run works until ctx is done, and then shuts down gracefully. It returns an error only if it cannot start.
func (w *Worker) Run(ctx context.Context) error {
	detached := context.WithoutCancel(ctx)
	if err := w.client.Start(detached); err != nil {
		return fmt.Errorf("starting the worker: %w", err)
	}
	w.queue.ops.RunSweeper(ctx)

	stopCtx, cancel := context.WithTimeout(detached, shutdownGrace+2*time.Second)
	defer cancel()
	if err := w.client.Stop(stopCtx); err != nil {
		w.queue.log.Warn("worker did not stop cleanly", "error", err)
	}
	return nil
}

// retryPolicy schedules the retries of failed jobs.
type retryPolicy struct{}

func (retryPolicy) NextRetry(job *rivertype.JobRow) time.Time {
	policy := backoff.Policy{Base: 500 * time.Millisecond, Max: maxRetryDelay}
	return time.Now().Add(policy.Delay(len(job.Errors)))
}

type operationWorker struct {
	*onceriver.Worker
	wake func()
}

func (o operationWorker) Work(ctx context.Context, job *river.Job[onceriver.Args]) error {
	if effects.KindNamed(job.Args.OpKind).Queue != effects.QueueEmail { // emails append no messages
		defer o.wake()
	}
	return o.Worker.Work(ctx, job)
}

// syncArgs is an outbox message that asks for an object to be fetched from Stripe.
type syncArgs struct {
	Topic       outbox.Topic         `json:"topic"`
	Request     payments.SyncRequest `json:"payload"`
	Traceparent string               `json:"traceparent,omitempty"`
}

func (syncArgs) Kind() string { return "sync" }

// InsertOpts allows about two weeks of retries, because the sweeper does not redeliver a sync.
func (syncArgs) InsertOpts() river.InsertOpts {
	return river.InsertOpts{Queue: queuePayments, Priority: onceriver.PriorityNormal, MaxAttempts: 1000}
}

func (w *Worker) runSync(ctx context.Context, job *river.Job[syncArgs]) error {
	defer w.config.Wake()

	var err error
	switch request := job.Args.Request; job.Args.Topic {
	case payments.TopicSyncIntent:
		err = w.services.Payments.SyncIntent(ctx, request.PaymentIntent)
	case payments.TopicSyncAuthorization:
		err = w.services.Payments.SyncAuthorization(ctx, request.PaymentIntent)
	case payments.TopicSyncDispute:
		err = w.services.Payments.SyncDispute(ctx, request)
	default:
		err = fmt.Errorf("unknown sync topic %q", job.Args.Topic)
	}

	if _, ok := errors.AsType[*oncestripe.Error](err); ok && !oncestripe.IsRetryable(err) {
		return river.JobCancel(err) // for example, an unknown object; reconciliation reports any difference
	}
	return err
}
