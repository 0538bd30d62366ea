package once

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// TxOptions configures RunTx.
type TxOptions struct {
	Source    string // labels the request on the timeline, such as "http"
	RequestID string // likewise
	// TTL is how long the result is replayed; 0 means forever. After the TTL, a duplicate replaces the operation and
	// runs again under the same key, unless [Kind.WithLocation] has bound the key to an object.
	TTL time.Duration
	// MaxWait is how long to wait for a concurrent duplicate to finish; default 2 seconds.
	MaxWait time.Duration
}

// TxResult is the finished operation that RunTx returns.
type TxResult[R any] struct {
	Operation
	Value    R    // the decoded Result
	Replayed bool // the result was stored by an earlier call
}

// RunTx performs a local effect exactly once: fn's changes to tx and its result commit together. If the operation is
// already done, RunTx counts a replay and returns the stored result without calling fn. opts may be nil.
// Deriving the IDs of new objects from key makes them come out the same after a database restore.
//
// If fn returns a [FinalError], its changes are rolled back, and its result is stored with that outcome. RunTx then
// returns no error, so check Outcome. After any other error or a crash, nothing is stored and a retry starts over.
//
// RunTx returns ErrInFlight if a duplicate is still running after MaxWait, or, with the stored operation, if that was
// enqueued and is unfinished. It also returns the stored operation with ErrFingerprint if the parameters differ, and
// with ErrExpired after the TTL of a bound key.
func (k Kind[P, R]) RunTx(
	ctx context.Context, c *Client, params P, opts *TxOptions,
	fn func(ctx context.Context, tx pgx.Tx, key Key) (R, error),
) (result TxResult[R], _ error) {
	op, err := k.encode(params)
	if err != nil {
		return result, err
	}
	var refused bool // op holds a refusal whose changes have been rolled back
	run := localRun{client: c, opts: orZero(opts), op: &op, effect: func(ctx context.Context, tx pgx.Tx) error {
		if refused {
			return nil
		}
		value, cause := fn(ctx, tx, op.Key)
		final, isFinal := decide[*FinalError](cause)
		if cause != nil && !isFinal {
			return cause
		}
		if op.Result, err = store.Marshal(value); err != nil {
			return fmt.Errorf("encoding the result of %s %s: %w", op.Kind, op.Key, err)
		}
		if isFinal {
			op.Outcome, op.Error, op.Location, refused = final.Outcome, store.CleanText(cause.Error()), "", true
			return errRollback
		}
		if op.Outcome = Succeeded; k.location != nil {
			op.Location = k.location(value)
		}
		return nil
	}}

	runErr := run.poll(context.WithValue(ctx, contextKey{}, op.Key))
	result.Operation, result.Replayed = run.stored, run.replayed
	result.Value, err = k.Result(run.stored)
	if runErr != nil {
		return result, runErr
	}
	return result, err
}

var errRollback = errors.New("the effect was refused")

// localRun is one call of RunTx.
type localRun struct {
	client *Client
	opts   TxOptions
	op     *Operation                          // what to store
	effect func(context.Context, pgx.Tx) error // makes the change and sets op's outcome

	stored   Operation
	replayed bool
}

// poll retries instead of blocking on the key's lock, so that duplicates of a slow request cannot exhaust the pool.
func (r *localRun) poll(ctx context.Context) error {
	deadline := time.Now().Add(cmp.Or(r.opts.MaxWait, 2*time.Second))
	for retries := 0; ; retries++ {
		var existing Operation
		err := r.client.inTx(ctx, func(tx pgx.Tx) (err error) {
			existing, err = r.try(ctx, tx)
			return err
		})
		switch {
		case err == nil:
			if !r.replayed {
				countRun(ctx, r.stored)
			}
			return r.client.hook(ctx, r.op.Kind, "commit.after")
		case errors.Is(err, errRollback):
			continue // store the refusal in a new transaction; if a duplicate gets in between, its result wins
		case !errors.Is(err, errLocked) || time.Now().After(deadline):
			r.stored = existing
			return err
		}
		if err := store.Sleep(ctx, store.Backoff(10*time.Millisecond, 200*time.Millisecond, retries)); err != nil {
			return err
		}
	}
}

var errLocked = fmt.Errorf("a duplicate is running: %w", ErrInFlight)

// try replays or performs the operation. It returns the existing operation if that is the reason for an error.
func (r *localRun) try(ctx context.Context, tx pgx.Tx) (existing Operation, _ error) {
	op, db := r.op, r.client.schema.On(tx)
	state, err := r.client.lockKey(ctx, tx, op.Key)
	live := state.exists && !state.expired()
	switch {
	case err != nil:
	case live && state.stored.Fingerprint != op.Fingerprint:
		err = ErrFingerprint
	case live && state.stored.State != Done:
		err = ErrInFlight
	case live:
		r.stored, r.replayed = state.stored, true
		return existing, store.RecordReplay(ctx, db, op.Key, r.opts.Source, r.opts.RequestID)
	case state.stored.Location != "":
		err = ErrExpired
	case !state.locked:
		state.stored, err = existing, errLocked
	case state.exists:
		err = deleteOperation(ctx, db, op.Key)
	}
	if err != nil {
		return state.stored, fmt.Errorf("claiming %s %s: %w", op.Kind, op.Key, err)
	}

	op.CreatedAt = state.now
	if err := r.effect(ctx, tx); err != nil {
		return existing, err
	}
	if r.stored, err = r.insertDone(ctx, db); err != nil {
		return existing, fmt.Errorf("completing %s %s: %w", op.Kind, op.Key, err)
	}
	return existing, r.client.hook(ctx, op.Kind, "commit.before")
}

// keyState is what RunTx finds under a key.
type keyState struct {
	locked bool // this transaction holds the key's lock
	exists bool
	stored Operation
	now    time.Time
}

func (k keyState) expired() bool {
	return k.stored.ExpiresAt != nil && !k.stored.ExpiresAt.After(k.now)
}

// lockKey tries to lock a key for the rest of tx and reads its operation. The read is a separate statement so that
// it sees what the previous lock holder committed. The clock is read last, so a purged result is always expired.
func (c *Client) lockKey(ctx context.Context, tx pgx.Tx, key Key) (k keyState, err error) {
	var batch pgx.Batch
	batch.Queue(`SELECT pg_try_advisory_xact_lock(hashtextextended($1, 0))`, key).
		QueryRow(func(row pgx.Row) error { return row.Scan(&k.locked) })
	batch.Queue(c.schema.Qualify(`SELECT `+store.Columns+` FROM /* schema */operations WHERE op_key = $1`), key).
		Query(func(rows pgx.Rows) (err error) {
			if k.exists = rows.Next(); k.exists {
				k.stored, err = pgx.RowToStructByName[Operation](rows)
			}
			return err
		})
	batch.Queue(`SELECT clock_timestamp()`).QueryRow(func(row pgx.Row) error { return row.Scan(&k.now) })
	err = tx.SendBatch(ctx, &batch).Close()
	return k, err
}

// deleteOperation deletes an operation and its timeline. Like PurgeExpired, it locks the operation first.
func deleteOperation(ctx context.Context, db store.DB, key Key) error {
	_, err := db.Exec(ctx, `
		WITH deleted AS (
			DELETE FROM /* schema */operations WHERE op_key = $1 RETURNING op_key
		)
		DELETE FROM /* schema */operation_events WHERE op_key IN (SELECT op_key FROM deleted)`, key)
	if err != nil {
		return fmt.Errorf("deleting expired operation %s: %w", key, err)
	}
	return nil
}

// insertDone writes the finished operation. The primary key is what guarantees a single effect; the advisory lock
// only avoids wasted work. On a conflict insertDone returns errLocked, which rolls the effect back.
func (r *localRun) insertDone(ctx context.Context, db store.DB) (Operation, error) {
	op := r.op
	done, err := store.QueryOne[Operation](ctx, db, `
		WITH done AS (
			INSERT INTO /* schema */operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
				state, fence, claims, outcome, result, location, error, traceparent,
				created_at, finished_at, expires_at)
			VALUES (@key, @kind, @identity::text::jsonb, @subject_type, @subject_id,
				@params::text::jsonb, @fingerprint,
				'done', 1, 1, @outcome, @result::text::jsonb, nullif(@location, ''),
				nullif(@error, ''), nullif(@traceparent, ''),
				@created_at, clock_timestamp(), clock_timestamp() + nullif(@ttl::interval, '0'))
			ON CONFLICT (op_key) DO NOTHING
			RETURNING `+store.Columns+`
		), event AS (
			INSERT INTO /* schema */operation_events (op_key, type, at, fence, owner, source, detail)
			SELECT op_key, 'completed', finished_at, fence, @owner, nullif(@source, ''), jsonb_strip_nulls(
				jsonb_build_object('outcome', outcome, 'request_id', nullif(@request_id, '')))
			FROM done
		)
		SELECT * FROM done`,
		pgx.NamedArgs{
			"key": op.Key, "kind": op.Kind, "identity": string(op.Identity), "params": string(op.Params),
			"subject_type": op.SubjectType, "subject_id": op.SubjectID, "fingerprint": op.Fingerprint,
			"outcome": op.Outcome, "result": string(op.Result), "error": op.Error, "location": op.Location,
			"created_at": op.CreatedAt, "ttl": r.opts.TTL, "owner": r.client.config.Owner, "source": r.opts.Source,
			"request_id": r.opts.RequestID, "traceparent": traceparent(ctx),
		})
	if errors.Is(err, ErrNotFound) {
		return done, errLocked
	}
	return done, err
}
