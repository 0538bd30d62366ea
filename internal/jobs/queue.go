// Package jobs connects the outbox and operations to the River job queue.
//
// [Queue.Dispatch] turns outbox messages into operations and jobs, and a [Worker] runs the jobs. Package effects has
// the routes of each topic and the queue of each operation kind.
//
// There are three types of job. An operation job only delivers or wakes an operation, so a duplicate is harmless and
// the sweeper replaces a lost one. A sync job fetches an object's current state from Stripe. A periodic job runs a
// maintenance task. All three are idempotent.
package jobs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"

	"once"
	"once/onceadmin"
	"once/onceriver"
	"shop/internal/effects"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// Queue inserts and reads jobs. It does not run them.
type Queue struct {
	// Letterhead is given to the customer emails that are queued. Set it before the Queue is used.
	Letterhead receipts.Letterhead
	// Routes says which operations each message calls for. Set it before the Queue is used.
	Routes effects.Routes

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
	ops.SetQueue(onceriver.Queue{Client: client, Names: effects.Queues()})
	return &Queue{pool: pool, ops: ops, client: client, log: log}, nil
}

// batch collects the work that the messages of one transaction call for.
type batch struct {
	requests []once.Request
	sources  []source // of each request
	jobs     []river.InsertManyParams
}

func (b *batch) add(m outbox.Message, routes effects.Routes, h receipts.Letterhead) error {
	if jobFor, ok := jobRoutes[m.Topic]; ok {
		args, err := jobFor(m)
		b.jobs = append(b.jobs, river.InsertManyParams{Args: args})
		return err
	}

	if !effects.IsTopic(m.Topic) {
		return fmt.Errorf("no route for topic %q", m.Topic)
	}
	for _, route := range routes.For(m) {
		s := source{m, route}
		request, err := s.request(h)
		if errors.Is(err, receipts.ErrNoEmail) {
			continue
		}
		if err != nil {
			return err
		}
		b.requests, b.sources = append(b.requests, request), append(b.sources, s)
	}
	return nil
}

// source is a message and one of its routes.
type source struct {
	message outbox.Message
	route   effects.Route
}

func (s source) isCustomerEmail() bool { return s.route.Kind() == receipts.Kind }

// request returns the operation that s calls for. An email to a customer gets the letterhead h.
func (s source) request(h receipts.Letterhead) (request once.Request, err error) {
	m := s.message
	if s.isCustomerEmail() {
		if m.Payload, err = h.Stamp(m.Payload); err != nil {
			return request, err
		}
	}
	request, err = s.route.Request(m.Payload)
	// The operation's age counts from the message, because a restore may have erased an earlier dispatch.
	request.Options = once.Options{RunAt: m.CreatedAt, Source: opstore.SourceRelay, Traceparent: m.Traceparent}
	return request, err
}

// Dispatch is the shop's outbox.Dispatch. The operations, charges and jobs that the messages call for commit together
// with the relay's transaction, so a crash leaves either all of them or pending messages.
func (q *Queue) Dispatch(ctx context.Context, tx pgx.Tx, messages []outbox.Message) error {
	var b batch
	for _, m := range messages {
		if err := b.add(m, q.Routes, q.Letterhead); err != nil {
			return fmt.Errorf("dispatching %s message %d: %w", m.Topic, m.ID, err)
		}
	}
	if err := q.enqueueBatch(ctx, tx, b); err != nil {
		return err
	}
	if err := payments.InsertFirstAttempts(ctx, tx, messages); err != nil {
		return err
	}
	if err := q.insert(ctx, tx, b.jobs); err != nil {
		return err
	}

	// Publish comes last, because it takes a lock that other relays wait for.
	deliveries, err := webhooks.Publish(ctx, tx, messages)
	if err != nil {
		return err
	}
	return q.enqueue(ctx, tx, deliveries)
}

// enqueueBatch is like enqueue, but accepts the duplicate of an email that was queued with another letterhead.
func (q *Queue) enqueueBatch(ctx context.Context, tx pgx.Tx, b batch) error {
	results, err := q.ops.EnqueueManyTx(ctx, tx, b.requests...)
	for i, r := range results {
		if s := b.sources[i]; errors.Is(r.Err, once.ErrFingerprint) && s.isCustomerEmail() {
			r.Err = q.enqueueDuplicate(ctx, tx, s, r.Key)
		}
		err = errors.Join(err, r.Err)
	}
	return err
}

// enqueueDuplicate enqueues s's email with the letterhead that its operation has. Any other difference is refused.
func (q *Queue) enqueueDuplicate(ctx context.Context, tx pgx.Tx, s source, key once.Key) error {
	op, err := onceadmin.NewQueries(tx).Get(ctx, key)
	if err != nil {
		return err
	}
	request, err := s.request(receipts.LetterheadOf(op))
	if err != nil {
		return err
	}
	return q.enqueue(ctx, tx, []once.Request{request})
}

// enqueue records operations and inserts their jobs. It fails if any request is refused.
func (q *Queue) enqueue(ctx context.Context, tx pgx.Tx, requests []once.Request) error {
	results, err := q.ops.EnqueueManyTx(ctx, tx, requests...)
	for _, r := range results {
		err = errors.Join(err, r.Err)
	}
	return err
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
