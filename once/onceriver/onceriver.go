package onceriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/rivertype"

	"once"
	"once/internal/store"
)

// PriorityNormal is the River priority of a first delivery or a retry. Lower numbers run first.
const PriorityNormal = 2

const priorityRecovery = 1

// Args are the arguments of a job.
type Args struct {
	Key         once.Key `json:"op_key"`
	OpKind      string   `json:"kind"`
	Early       bool     `json:"early,omitempty"` // call once.Client.Wake instead of running the operation
	Traceparent string   `json:"traceparent,omitempty"`
}

// Kind implements river.JobArgs.
func (Args) Kind() string { return "operation" }

// InsertOpts implements river.JobArgsWithInsertOpts. MaxAttempts limits only River's retries of a job, as after a
// database error. It does not limit the operation's retries: a handler's error is stored in the operation, the job
// succeeds, and the sweeper inserts a new job when the retry is due.
func (Args) InsertOpts() river.InsertOpts {
	return river.InsertOpts{Priority: PriorityNormal, MaxAttempts: 10}
}

// Worker is the River worker that runs operations. Add it with river.AddWorker.
type Worker struct {
	river.WorkerDefaults[Args]
	client *once.Client
}

// NewWorker returns a Worker for the handlers of client.
func NewWorker(client *once.Client) *Worker { return &Worker{client: client} }

// Timeout implements river.Worker. It is 30 seconds longer than the kind's timeout, so that a run that times out can
// record its error before River cancels the job.
func (w *Worker) Timeout(job *river.Job[Args]) time.Duration {
	return w.client.Timeout(job.Args.OpKind) + 30*time.Second
}

// Work implements river.Worker.
func (w *Worker) Work(ctx context.Context, job *river.Job[Args]) error {
	if job.Args.Early {
		err := w.client.Wake(ctx, job.Args.Key)
		if store.IsLocked(err) {
			return river.JobSnooze(time.Second)
		}
		return err
	}

	_, err := w.client.Run(ctx, job.Args.Key, &once.RunOptions{Source: "queue"})
	switch {
	case errors.Is(err, once.ErrUnknownKind):
		return river.JobSnooze(5 * time.Second) // during a rollout, a newer worker will fetch it
	case once.IsSkipped(err):
		return nil
	}
	return err
}

// Queue is a once.Queue that inserts River jobs. Pass it to once.Client.SetQueue.
type Queue struct {
	Client *river.Client[pgx.Tx] // must use the same database as the once.Client
	// Names maps operation kinds to River queues. Other kinds use the default queue.
	Names map[string]string
}

// DeliverTx implements once.Queue. It does not use River's unique jobs to prevent duplicates. The job of a dead worker
// still counts as running, so River would drop the new job that is meant to recover the operation.
func (q Queue) DeliverTx(ctx context.Context, tx pgx.Tx, deliveries []once.Delivery) (err error) {
	var jobs []river.InsertManyParams
	latency := map[string]time.Duration{}
	for _, d := range deliveries {
		opts := &river.InsertOpts{Queue: cmp.Or(q.Names[d.Kind], river.QueueDefault), Priority: PriorityNormal}
		if d.Recovery || d.Unclaimed > 0 {
			opts.Priority = priorityRecovery
		}

		// If d.Unclaimed is set, the operation got a job that long ago, and no worker has claimed the operation since.
		// That job is either lost or still queued. If the queue's oldest job has waited nearly as long, or longer, the
		// operation's job is probably still in the backlog, and a second job would only add load.
		//
		// A job that recovers an expired lease (d.Recovery) skips the backlog. If such a job has not run by now, it is
		// presumed lost and is always replaced.
		if !d.Recovery && d.Unclaimed > 0 {
			if _, ok := latency[opts.Queue]; !ok {
				if latency[opts.Queue], err = q.latency(ctx, tx, opts.Queue); err != nil {
					return err
				}
			}
			if latency[opts.Queue] > d.Unclaimed*3/4 {
				continue
			}
		}
		args := Args{Key: d.Key, OpKind: d.Kind, Traceparent: d.Traceparent}
		jobs = append(jobs, river.InsertManyParams{Args: args, InsertOpts: opts})
	}
	if len(jobs) == 0 {
		return nil
	}
	const minCopyJobs = 20 // COPY is faster than INSERT from about this many jobs
	if len(jobs) < minCopyJobs {
		_, err = q.Client.InsertManyTx(ctx, tx, jobs)
	} else {
		_, err = q.Client.InsertManyFastTx(ctx, tx, jobs)
	}
	if err != nil {
		return fmt.Errorf("inserting %d jobs: %w", len(jobs), err)
	}
	return nil
}

// latency returns how long the oldest available job in a queue has been waiting, or 0 if there is none.
func (q Queue) latency(ctx context.Context, tx pgx.Tx, queue string) (time.Duration, error) {
	oldest, err := q.Client.JobListTx(ctx, tx, river.NewJobListParams().
		Queues(queue).
		States(rivertype.JobStateAvailable).
		OrderBy(river.JobListOrderByScheduledAt, river.SortOrderAsc).
		First(1))
	if err != nil {
		return 0, fmt.Errorf("measuring the latency of queue %s: %w", queue, err)
	}
	if len(oldest.Jobs) == 0 {
		return 0, nil
	}
	return time.Since(oldest.Jobs[0].ScheduledAt), nil
}
