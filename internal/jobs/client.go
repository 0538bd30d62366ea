package jobs

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivertype"

	"shop/internal/backoffice/actions"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// Config of a worker.
type Config struct {
	Workers int           // jobs at a time; more than connections, because most of a job is waiting
	Timeout time.Duration // the longest that one job may take
	Rescue  time.Duration // after which River takes a running job for dead; longer than Timeout
	Wake    func()        // tells the relay of this process that a message may have committed
}

// Money moves in River's default queue, and nothing else does: each thing that may
// hang or take long has workers of its own, so that it holds up only its like.
// What a dead worker held has workers that wait for nothing else: all others may be
// busy with a provider that hangs, and somebody has waited for a lease already.
const (
	queueLost     = "lost"         // money that a dead worker held
	queueLostMail = "lost_letters" // and letters
	queueLetters  = "letters"      // a mail server may be silent for as long as a lease
	queueWebhooks = "webhooks"     // so may the servers of merchants
	queueUpkeep   = "upkeep"       // comparisons, bulks and tidying take long by themselves
)

// upkeep is how periodic work is queued. One that fails or dies is not tried again: the
// next time is near, and whoever becomes the leader begins with one.
var upkeep = river.InsertOpts{Queue: queueUpkeep, MaxAttempts: 1}

// How many jobs of such a queue one process runs at a time.
const (
	lostWorkers    = 64 // of money, and as many of letters; to take something up is quick
	letterWorkers  = 16
	webhookWorkers = 16
	upkeepWorkers  = 4
)

// lostPoll is how often a worker looks for what a dead one held. Somebody has waited
// for a lease already, and when processes die a notification is easily lost with them.
const lostPoll = 200 * time.Millisecond

const (
	// maxAttempts is how often River tries a job that fails. After that the sweeper
	// sends its operation round again.
	maxAttempts = 3
	// maxLostAttempts is the same for what a dead worker held, which is tried more often.
	maxLostAttempts = 10
	// maxLooks is the same for a job that has no operation, so that nobody else
	// would repeat it: about three weeks by River's pauses.
	maxLooks = 25
)

// NewInserter returns a client that queues jobs and works none.
func NewInserter(pool *pgxpool.Pool, log *slog.Logger) (*river.Client[pgx.Tx], error) {
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{Logger: log, MaxAttempts: maxAttempts, Hooks: byTheDatabase,
		// River tells workers of new jobs once in this time, and forgets to tell of those that come in between.
		FetchCooldown: 10 * time.Millisecond})
	if err != nil {
		return nil, fmt.Errorf("preparing the job queue: %w", err)
	}
	return client, nil
}

// patience is when River tries a job again that failed.
type patience struct{ river.ClientRetryPolicy }

// NextRetry lets what a dead worker held wait no second for a connection that broke:
// it has waited for a lease. After its last attempt the sweeper sends it round again.
func (p patience) NextRetry(job *rivertype.JobRow) time.Time {
	if job.Queue == queueLost || job.Queue == queueLostMail {
		return time.Now().Add(time.Duration(len(job.Errors)+1) * lostPoll)
	}
	return p.ClientRetryPolicy.NextRetry(job)
}

// Services do the work of the jobs.
type Services struct {
	Payments   *payments.Service
	Refunds    *payments.Refunds
	Holds      *payments.Holds
	Disputes   *payments.Disputes
	Events     *payments.Events
	Reconciler *payments.Reconciler
	Receipts   *receipts.Service
	Webhooks   *webhooks.Service
	Notices    *webhooks.Notices
	Actions    *actions.Service
	Tidier     *Tidier
	Reminder   *Reminder
}

// NewWorker returns a client that works every kind of job there is.
func NewWorker(pool *pgxpool.Pool, c Config, s Services, log *slog.Logger) (*river.Client[pgx.Tx], error) {
	workers := river.NewWorkers()
	lanes := newLanes()
	s.Webhooks.OnAnswer(lanes.answered)
	river.AddWorker(workers, &chargeOrder{payments: s.Payments, wake: c.Wake})
	river.AddWorker(workers, &sendReceipt{receipts: s.Receipts})
	river.AddWorker(workers, &applyEvent{events: s.Events, wake: c.Wake})
	river.AddWorker(workers, &refundPayment{refunds: s.Refunds, wake: c.Wake})
	river.AddWorker(workers, &returnOrphan{refunds: s.Refunds})
	river.AddWorker(workers, &syncRefunds{refunds: s.Refunds, wake: c.Wake})
	river.AddWorker(workers, &capturePayment{holds: s.Holds, wake: c.Wake})
	river.AddWorker(workers, &voidPayment{holds: s.Holds, wake: c.Wake})
	river.AddWorker(workers, &syncDispute{disputes: s.Disputes, wake: c.Wake})
	river.AddWorker(workers, &lookAtHolds{holds: s.Holds, wake: c.Wake})
	river.AddWorker(workers, &syncHold{holds: s.Holds, wake: c.Wake})
	river.AddWorker(workers, &reconcile{reconciler: s.Reconciler, wake: c.Wake})
	river.AddWorker(workers, &deliverWebhook{webhooks: s.Webhooks, lanes: lanes})
	river.AddWorker(workers, &notifyMerchant{notices: s.Notices})
	river.AddWorker(workers, &runBulk{actions: s.Actions, wake: c.Wake})
	river.AddWorker(workers, &tidyUp{tidier: s.Tidier, wake: c.Wake})
	river.AddWorker(workers, &remindUnpaid{reminder: s.Reminder})
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Logger:  log,
		Hooks:   byTheDatabase,
		Workers: workers,
		Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: c.Workers}, queueLost: {MaxWorkers: lostWorkers, FetchPollInterval: lostPoll},
			queueLostMail: {MaxWorkers: lostWorkers, FetchPollInterval: lostPoll}, queueLetters: {MaxWorkers: letterWorkers},
			queueWebhooks: {MaxWorkers: webhookWorkers}, queueUpkeep: {MaxWorkers: upkeepWorkers}},
		// A wake-up comes by notification; polling is only the net.
		FetchCooldown:     2 * time.Millisecond,
		FetchPollInterval: 500 * time.Millisecond,
		JobTimeout:        c.Timeout,
		// Recovery is the sweeper's business and takes a lease, not an hour.
		// This only clears away the rows of jobs whose process died.
		RescueStuckJobsAfter: c.Rescue,
		// What a job could not do, the sweeper sends round again.
		MaxAttempts: maxAttempts,
		RetryPolicy: patience{&river.DefaultClientRetryPolicy{}},
		// Every process names the same jobs: only the leader's are run.
		PeriodicJobs: []*river.PeriodicJob{tidyUpPeriodically(), reconcilePeriodically(), lookAtHoldsPeriodically(), remindPeriodically()},
	})
	if err != nil {
		return nil, fmt.Errorf("preparing the worker: %w", err)
	}
	return client, nil
}
