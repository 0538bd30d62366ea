// Package jobs connects the outbox and operations to the River job queue.
//
// [Queue.Dispatch] turns outbox messages into planned operations and jobs, and a [Worker] runs the jobs. To add an
// operation kind, add a row to each of the two tables in registry.go.
//
// There are three types of job. An operation job only wakes an operation, so a duplicate is harmless and the sweeper
// replaces a lost one. A sync job fetches an object's current state from Stripe. A periodic job runs a maintenance
// task. All three are idempotent.
package jobs

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivertype"

	"shop/internal/outbox"
	"shop/internal/webhooks"
	"shop/once"
)

const (
	// River runs lower numbers first.
	priorityRecovery = 1
	priorityNormal   = 2
)

// Queue inserts and reads jobs. It does not run them.
type Queue struct {
	pool   *pgxpool.Pool
	ops    *once.Store
	client *river.Client[pgx.Tx]
	log    *slog.Logger
}

// NewQueue returns a Queue for the operations in ops.
func NewQueue(pool *pgxpool.Pool, ops *once.Store, log *slog.Logger) (*Queue, error) {
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Logger: log,
		// River sends at most one notification per queue in this period. Other inserts wait for the next poll.
		FetchCooldown: river.FetchCooldownMin,
	})
	if err != nil {
		return nil, fmt.Errorf("creating the job queue: %w", err)
	}
	return &Queue{pool: pool, ops: ops, client: client, log: log}, nil
}

// batch collects the work for one transaction.
type batch struct {
	specs []once.Spec // each is planned and gets a job
	jobs  []river.InsertManyParams
}

// Dispatch is the shop's outbox.Dispatch. The operations and jobs that the messages call for commit together with
// the relay's transaction, so a crash leaves either all of them or pending messages.
func (q *Queue) Dispatch(ctx context.Context, tx pgx.Tx, messages []outbox.Message) error {
	var b batch
	for _, m := range messages {
		route, ok := routes[m.Topic]
		if !ok {
			return fmt.Errorf("dispatching message %d: no route for topic %q", m.ID, m.Topic)
		}
		if err := route(&b, m); err != nil {
			return fmt.Errorf("dispatching %s message %d: %w", m.Topic, m.ID, err)
		}
	}
	if err := q.submit(ctx, tx, once.SourceRelay, b); err != nil {
		return err
	}

	// Publish comes last, because it takes a lock that other relays wait for.
	deliveries, err := webhooks.Publish(ctx, tx, messages)
	if err != nil {
		return err
	}
	return q.submit(ctx, tx, once.SourceRelay, batch{specs: deliveries})
}

// submit plans the batch's operations and inserts its jobs. A finished operation gets no job.
func (q *Queue) submit(ctx context.Context, tx pgx.Tx, source once.Source, b batch) error {
	planned, err := q.ops.Plan(ctx, tx, source, b.specs...)
	if err != nil {
		return err
	}
	for i, op := range planned {
		if !op.Done {
			args := operationArgs{Key: op.Key, OpKind: b.specs[i].Kind, Traceparent: b.specs[i].Traceparent}
			b.jobs = append(b.jobs, river.InsertManyParams{Args: args})
		}
	}
	return q.insert(ctx, tx, b.jobs)
}

func (q *Queue) insert(ctx context.Context, tx pgx.Tx, jobs []river.InsertManyParams) error {
	if len(jobs) == 0 {
		return nil
	}
	if _, err := q.client.InsertManyFastTx(ctx, tx, jobs); err != nil {
		return fmt.Errorf("inserting %d jobs: %w", len(jobs), err)
	}
	return nil
}

func (q *Queue) sweeper() *once.Sweeper {
	kinds := slices.Collect(maps.Keys(registry))
	return once.NewSweeper(q.ops, once.SweeperConfig{Kinds: kinds, Enqueue: q.redeliver})
}

// redeliver inserts jobs for the sweeper. River's unique jobs cannot deduplicate them, because the job of a dead
// worker still counts as running.
func (q *Queue) redeliver(ctx context.Context, tx pgx.Tx, overdue []once.Overdue) (err error) {
	var jobs []river.InsertManyParams
	latency := map[string]time.Duration{}

	for _, op := range overdue {
		priority := priorityNormal
		waited := op.UpdatedAt.Sub(op.PreviousUpdatedAt)

		switch {
		// The lease expired. Recovery jobs skip the backlog, so any earlier recovery job must have been lost.
		case op.Failures > 0:
			priority = priorityRecovery

		// An operation that has been pending for about a lease TTL was already enqueued. A newly requeued one was not.
		case op.PreviousState == once.Pending && waited > q.ops.LeaseTTL()*3/4:
			queue := registry[op.Kind].queue
			if _, ok := latency[queue]; !ok {
				if latency[queue], err = q.latency(ctx, tx, queue); err != nil {
					return err
				}
			}
			// If the backlog is about as old, the job is probably still queued, and a duplicate would add load.
			// Otherwise a worker fetched the job and crashed before claiming the operation.
			if latency[queue] > waited*3/4 {
				continue
			}
			priority = priorityRecovery
		}

		jobs = append(jobs, river.InsertManyParams{
			Args:       operationArgs{Key: op.Key, OpKind: op.Kind, Traceparent: op.Traceparent},
			InsertOpts: &river.InsertOpts{Priority: priority},
		})
	}
	return q.insert(ctx, tx, jobs)
}

// latency returns how long the oldest available job in a queue has been waiting, or 0 if there is none.
func (q *Queue) latency(ctx context.Context, tx pgx.Tx, queue string) (time.Duration, error) {
	oldest, err := q.client.JobListTx(ctx, tx, river.NewJobListParams().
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
