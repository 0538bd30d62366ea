package once

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// Options configures how an operation is enqueued. They have no effect if the operation already exists.
type Options struct {
	// RunAt is when the operation is due. Its effect never happens earlier. The default is now.
	//
	// Pass the time that the schedule or the message gives, even if it is in the past. RunAt becomes the operation's
	// CreatedAt, from which the age of its idempotency keys is measured. If a database restore erases the operation and
	// it is enqueued again with the default, its keys look new although the provider may have dropped them.
	RunAt time.Time
	// Source labels where the request came from, such as "http". It is used only if the operation is already done. The
	// request is then listed under this label, as a replay, on the operation's timeline (its history of events).
	Source string
	// Traceparent is a W3C traceparent header. Every run of the operation adds its span to that trace. The default is
	// the trace of the context with which the operation is enqueued.
	Traceparent string
}

// EnqueueTx records an operation in tx, so that it commits together with the change that requires it. opts may be nil.
// If the operation already exists, EnqueueTx returns its key and does not start it over. If that operation is done, the
// duplicate is counted in Operation.Replays.
//
// It returns ErrFingerprint if the operation exists with different parameters. tx is then still usable.
func (k Kind[P, R]) EnqueueTx(ctx context.Context, c *Client, tx pgx.Tx, params P, opts *Options) (Key, error) {
	results, err := c.EnqueueManyTx(ctx, tx, k.Request(params, opts))
	if err != nil {
		return "", err
	}
	return results[0].Key, results[0].Err
}

// Enqueue is EnqueueTx in a transaction of its own.
func (k Kind[P, R]) Enqueue(ctx context.Context, c *Client, params P, opts *Options) (key Key, err error) {
	if err := c.hook(ctx, k.name, "enqueue.before"); err != nil {
		return "", err
	}
	err = c.inTx(ctx, func(tx pgx.Tx) (err error) {
		key, err = k.EnqueueTx(ctx, c, tx, params, opts)
		return err
	})
	return key, err
}

// Request is an operation for [Client.EnqueueManyTx].
type Request struct {
	Options
	op  Operation
	err error
}

// Request returns the request to enqueue an operation. opts may be nil.
func (k Kind[P, R]) Request(params P, opts *Options) Request {
	op, err := k.encode(params)
	if err == nil {
		err = k.checkRoundTrip(params, op)
	}
	return Request{Options: orZero(opts), op: op, err: err}
}

// Key returns the key of the requested operation, or the reason why the request is invalid.
func (r Request) Key() (Key, error) { return r.op.Key, r.err }

// checkRoundTrip returns an error if the parameters, once stored as JSON and decoded for the handler, would have other
// values or give another key.
func (k Kind[P, R]) checkRoundTrip(params P, op Operation) error {
	decoded, err := k.checkParams(params, op)
	if err != nil {
		return err
	}
	if err := k.checkFields(op); err != nil {
		return fmt.Errorf("decoding the parameters of a %q operation: %w", k.name, err)
	}
	if key, err := k.Key(decoded); err != nil || key != op.Key {
		return fmt.Errorf("the identity of a %q operation depends on something that its parameters' JSON does not keep",
			k.name)
	}
	return nil
}

// Enqueued reports what [Client.EnqueueManyTx] did with one request.
type Enqueued struct {
	Key     Key
	Created bool  // this request created the operation
	Done    bool  // the operation had already finished
	Err     error // the request is invalid, or ErrFingerprint; it changed nothing
}

// EnqueueManyTx is [Kind.EnqueueTx] for several operations of any kinds. It returns one result per request, in order.
// A request that is refused does not affect the others, so check each result's Err.
func (c *Client) EnqueueManyTx(ctx context.Context, tx pgx.Tx, requests ...Request) ([]Enqueued, error) {
	db := c.schema.On(tx)
	created, err := c.insert(ctx, db, requests, c.sweepAfterTx(tx))
	if err != nil {
		return nil, fmt.Errorf("enqueueing %d operations: %w", len(requests), err)
	}

	results := make([]Enqueued, len(requests))
	var deliveries []Delivery
	for i, r := range requests {
		state, isNew := created[r.op.Key]
		results[i] = Enqueued{Key: r.op.Key, Err: r.err}
		switch {
		case r.err != nil:
			continue
		case isNew:
			results[i].Created = true
			delete(created, r.op.Key) // a second request with this key is a duplicate
		default:
			if state, err = duplicate(ctx, db, r, &results[i]); err != nil {
				return nil, err
			}
		}
		if state == Pending {
			deliveries = append(deliveries, Delivery{
				Key: r.op.Key, Kind: r.op.Kind, Traceparent: cmp.Or(r.Traceparent, traceparent(ctx)),
			})
		}
	}
	return results, c.deliver(ctx, tx, deliveries)
}

// deliver arranges for pending operations to run once tx commits, through the queue or by notifying the sweepers.
func (c *Client) deliver(ctx context.Context, tx pgx.Tx, deliveries []Delivery) error {
	switch {
	case len(deliveries) == 0:
		return nil
	case c.queue == nil, isForeign(tx):
		return notify(ctx, tx)
	}
	return c.queue.DeliverTx(ctx, tx, deliveries)
}

// sweepAfter returns how long the sweeper leaves a newly pending operation to the queue, before delivering it itself.
func (c *Client) sweepAfter() time.Duration {
	if c.queue == nil {
		return 0
	}
	return c.config.LeaseTTL // in case the delivery is lost
}

// sweepAfterTx is like sweepAfter, but returns 0 if the queue cannot insert a job in tx. No job will deliver the
// operation then, so the sweeper has no reason to wait.
func (c *Client) sweepAfterTx(tx pgx.Tx) time.Duration {
	if isForeign(tx) {
		return 0
	}
	return c.sweepAfter()
}

// isForeign reports whether tx comes from database/sql. A queue cannot insert jobs in such a transaction, so delivery
// is left to the sweeper.
func isForeign(tx pgx.Tx) bool {
	_, ok := tx.(store.ForeignTx)
	return ok
}

// duplicate fills in the result for a request whose operation exists, and returns that operation's state.
//
// It needs a statement of its own. The INSERT may have waited for a concurrent transaction, whose row is not visible
// in the INSERT's snapshot.
func duplicate(ctx context.Context, db store.DB, r Request, result *Enqueued) (State, error) {
	existing, err := store.Get[Operation](ctx, db, r.op.Key)
	switch {
	case err != nil:
		return "", err
	case existing.Fingerprint != r.op.Fingerprint:
		result.Err = fmt.Errorf("enqueueing %s %s: %w", r.op.Kind, r.op.Key, ErrFingerprint)
		return "", nil
	case existing.State == Done:
		result.Done = true
		return Done, store.RecordReplay(ctx, db, r.op.Key, r.Source, "")
	}
	return existing.State, nil
}

// insert inserts the operations that do not exist yet, and returns their states by key.
func (c *Client) insert(
	ctx context.Context, db store.DB, requests []Request, sweepAfter time.Duration,
) (map[Key]State, error) {
	var records []map[string]any
	for _, r := range requests {
		if r.err != nil {
			continue
		}
		record := map[string]any{
			"op_key": r.op.Key, "kind": r.op.Kind, "identity": r.op.Identity, "params": r.op.Params,
			"fingerprint": r.op.Fingerprint, "subject_type": r.op.SubjectType, "subject_id": r.op.SubjectID,
			"traceparent": cmp.Or(r.Traceparent, traceparent(ctx)),
		}
		if !r.RunAt.IsZero() {
			record["created_at"] = r.RunAt
		}
		records = append(records, record)
	}
	if len(records) == 0 {
		return nil, nil
	}
	encoded, err := store.Marshal(records)
	if err != nil {
		return nil, err
	}

	rows, _ := db.Query(ctx, `
		INSERT INTO /* schema */operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
			traceparent, created_at, updated_at, deadline_at, state, reason, due_at)
		SELECT op_key, kind, identity, subject_type, subject_id, coalesce(params, 'null'), fingerprint,
			nullif(traceparent, ''), coalesce(created_at, now), now,
			greatest(created_at, now) + interval '30 minutes',
			CASE WHEN created_at > now THEN 'waiting' ELSE 'pending' END,
			CASE WHEN created_at > now THEN 'scheduled' END,
			CASE WHEN created_at > now THEN created_at ELSE now + $2::interval END
		FROM (
			SELECT *, clock_timestamp() AS now
			FROM jsonb_populate_recordset(NULL::/* schema */operations, $1::text::jsonb)
		) requests
		ON CONFLICT (op_key) DO NOTHING
		RETURNING op_key, state`, string(encoded), sweepAfter)
	var (
		key     Key
		state   State
		created = map[Key]State{}
	)
	_, err = pgx.ForEachRow(rows, []any{&key, &state}, func() error { created[key] = state; return nil })
	return created, err
}
