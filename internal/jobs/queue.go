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

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"

	"once"
	"once/onceadmin"
	"once/onceriver"
	"shop/internal/outbox"
	"shop/internal/webhooks"
)

// Queue inserts and reads jobs. It does not run them.
type Queue struct {
	pool   *pgxpool.Pool
	ops    *once.Client
	client *river.Client[pgx.Tx]
	log    *slog.Logger
}

// NewQueue returns a Queue, and makes ops deliver its operations through it.
func NewQueue(pool *pgxpool.Pool, ops *once.Client, log *slog.Logger) (*Queue, error) {
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Logger: log,
		// River sends at most one notification per queue in this period. Other inserts wait for the next poll.
		FetchCooldown: river.FetchCooldownMin,
	})
	if err != nil {
		return nil, fmt.Errorf("creating the job queue: %w", err)
	}
	names := map[string]string{}
	for name, kind := range registry {
		names[name] = kind.queue
	}
	ops.SetQueue(onceriver.Queue{Client: client, Names: names})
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
	if err := q.submit(ctx, tx, onceadmin.SourceRelay, b); err != nil {
		return err
	}

	// Publish comes last, because it takes a lock that other relays wait for.
	deliveries, err := webhooks.Publish(ctx, tx, messages)
	if err != nil {
		return err
	}
	return q.submit(ctx, tx, onceadmin.SourceRelay, batch{specs: deliveries})
}

// submit plans the batch's operations and inserts its jobs. A finished operation gets no job.
func (q *Queue) submit(ctx context.Context, tx pgx.Tx, source string, b batch) error {
	if _, err := q.ops.Plan(ctx, tx, source, b.specs...); err != nil {
		return err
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
