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
	RequestID string // identifies the request on the timeline
	// TTL is how long the result is replayed; 0 means forever. After the TTL, a duplicate replaces the operation and
	// runs again under the same key, unless [Kind.WithLocation] has bound the key to an object.
	TTL time.Duration
	// MaxWait is how long to wait for a concurrent duplicate to finish; default 2 seconds.
	MaxWait time.Duration
	// Fingerprint, if set, is stored and compared instead of the fingerprint of the parameters. The parameters can then
	// leave out data that must not be stored, and a duplicate that differs in that data is still refused.
	Fingerprint string
	// Tx, if set, is a READ COMMITTED transaction that the caller already has. RunTx then works in a savepoint of Tx
	// and needs no other connection. The operation is stored only when the caller commits Tx. Until then, a duplicate
	// waits for MaxWait and gets ErrInFlight.
	Tx pgx.Tx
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
// RunTx ends tx itself. tx.Commit returns an error and does nothing, and success after tx.Rollback is an error.
// A COMMIT or ROLLBACK statement makes the operation stuck. Savepoints from tx.Begin work as usual.
//
// Besides fn's errors, RunTx returns:
//
//   - ErrInFlight if a concurrent duplicate is still running after MaxWait.
//   - ErrInFlight, with the stored operation, if the operation exists but is unfinished.
//   - ErrFingerprint, with the stored operation, if the parameters differ.
//   - ErrExpired, with the stored operation, if the TTL has ended and [Kind.WithLocation] has bound the key.
func (k Kind[P, R]) RunTx(
	ctx context.Context, c *Client, params P, opts *TxOptions,
	fn func(ctx context.Context, tx pgx.Tx, key Key) (R, error),
) (TxResult[R], error) {
	op, err := k.encode(params)
	if err == nil && orZero(opts).Fingerprint == "" {
		// The fingerprint comes from the JSON. If JSON lost a field, requests that differ in it would look the same.
		_, err = k.checkParams(params, op)
	}
	if err != nil {
		return TxResult[R]{}, err
	}
	local := localRun{client: c, opts: orZero(opts), op: op}
	local.op.Fingerprint = cmp.Or(local.opts.Fingerprint, op.Fingerprint)
	last, runErr := local.run(context.WithValue(ctx, contextKey{}, op.Key), k.effectOf(fn))
	value, err := k.Result(last.op)
	return TxResult[R]{Operation: last.op, Value: value, Replayed: last.status == txReplayed}, cmp.Or(runErr, err)
}

// localEffect makes a change in tx, and returns op with its outcome and result.
type localEffect func(ctx context.Context, tx pgx.Tx, op Operation) (Operation, error)

func (k Kind[P, R]) effectOf(fn func(context.Context, pgx.Tx, Key) (R, error)) localEffect {
	return func(ctx context.Context, tx pgx.Tx, op Operation) (_ Operation, err error) {
		value, cause := fn(ctx, tx, op.Key)
		final, isFinal := decide[*FinalError](cause)
		if cause != nil && !isFinal {
			return op, cause
		}
		if op.Result, err = store.Marshal(value); err != nil {
			return op, fmt.Errorf("encoding the result of %s %s: %w", op.Kind, op.Key, err)
		}
		if isFinal {
			op.Outcome, op.Error = final.outcome(), store.CleanText(cause.Error())
			return op, nil
		}
		op.Outcome = Succeeded
		if k.location != nil {
			op.Location = k.location(value)
		}
		return op, nil
	}
}

// localRun is one call of RunTx.
type localRun struct {
	client *Client
	opts   TxOptions
	op     Operation // the fields that never change
}

// txAttempt is what one of RunTx's transactions did.
type txAttempt struct {
	status txStatus
	op     Operation
}

type txStatus int

const (
	txFailed   txStatus = iota // an error rolled the transaction back
	txStored                   // op was stored
	txReplayed                 // op was already done
	txRejected                 // op exists and cannot be replayed; the error says why
	txBusy                     // a duplicate is running
	txRefused                  // the effect was rolled back after a FinalError; op is not stored yet
)

// run performs or replays the operation.
func (r localRun) run(ctx context.Context, effect localEffect) (txAttempt, error) {
	last, err := r.poll(ctx, func(tx pgx.Tx, op Operation) (txAttempt, error) {
		return r.perform(ctx, tx, op, effect)
	})
	if last.status == txRefused {
		// The effect's changes have been rolled back, so storing the refusal takes a second transaction. If a duplicate
		// finishes between the two, the duplicate's result is replayed instead.
		refusal := last.op
		last, err = r.poll(ctx, func(tx pgx.Tx, _ Operation) (txAttempt, error) {
			return r.insertDone(ctx, tx, refusal)
		})
	}
	if last.status == txRejected {
		return last, err
	}
	if err != nil {
		return txAttempt{}, err
	}

	if last.status == txStored {
		countRun(ctx, last.op)
	} else if err := r.recordReplay(ctx); err != nil {
		r.client.config.Logger.WarnContext(ctx, "replay not counted", "error", err)
	}
	return last, r.client.hook(ctx, r.op.Kind, "commit.after")
}

func (r localRun) recordReplay(ctx context.Context) error {
	record := func(db store.DB) error { return store.RecordReplay(ctx, db, r.op.Key, r.opts.Source, r.opts.RequestID) }
	if r.opts.Tx == nil {
		return record(r.client.db)
	}
	return r.inTx(ctx, func(tx pgx.Tx) error { return record(r.client.schema.On(tx)) })
}

// inTx runs fn in a new transaction, or in a savepoint of the caller's transaction.
func (r localRun) inTx(ctx context.Context, fn func(pgx.Tx) error) error {
	if r.opts.Tx == nil {
		return r.client.inTx(ctx, fn)
	}
	return store.InSavepoint(ctx, r.opts.Tx, fn)
}

// txWrite stores a new operation in a transaction that holds its key's lock.
type txWrite func(tx pgx.Tx, op Operation) (txAttempt, error)

// poll repeats the transaction while a duplicate holds the key's lock, for up to MaxWait. Blocking on the lock would
// hold a connection, so duplicates of a slow request could exhaust the pool.
func (r localRun) poll(ctx context.Context, write txWrite) (txAttempt, error) {
	deadline := time.Now().Add(cmp.Or(r.opts.MaxWait, 2*time.Second))
	for retries := 0; ; retries++ {
		attempt, err := r.transact(ctx, write)
		if attempt.status != txBusy || time.Now().After(deadline) {
			return attempt, err
		}
		if err := store.Sleep(ctx, store.Backoff(10*time.Millisecond, 200*time.Millisecond, retries)); err != nil {
			return txAttempt{}, err
		}
	}
}

func (r localRun) transact(ctx context.Context, write txWrite) (attempt txAttempt, err error) {
	err = r.inTx(ctx, func(tx pgx.Tx) (err error) {
		attempt, err = r.try(ctx, tx, write)
		return err
	})
	return attempt, err
}

// try calls write if no operation has the key. It also does so after deleting an operation whose TTL has ended, unless
// that operation has a Location. Otherwise it reports what is in the way: a stored operation or a running duplicate.
func (r localRun) try(ctx context.Context, tx pgx.Tx, write txWrite) (txAttempt, error) {
	op := r.op
	claiming := func(err error) error { return fmt.Errorf("claiming %s %s: %w", op.Kind, op.Key, err) }
	state, err := r.client.lockKey(ctx, tx, op.Key)
	if err != nil {
		return txAttempt{}, claiming(err)
	}

	live := state.exists && !state.expired()
	switch {
	case live && state.stored.Fingerprint != op.Fingerprint:
		return txAttempt{txRejected, state.stored}, claiming(ErrFingerprint)
	case live && state.stored.State != Done:
		return txAttempt{txRejected, state.stored}, claiming(ErrInFlight)
	case live:
		return txAttempt{txReplayed, state.stored}, nil
	case state.stored.Location != "":
		return txAttempt{txRejected, state.stored}, claiming(ErrExpired)
	case !state.locked:
		return txAttempt{status: txBusy}, claiming(ErrInFlight)
	}

	if state.exists {
		if err := deleteOperation(ctx, r.client.schema.On(tx), op.Key); err != nil {
			return txAttempt{}, err
		}
	}
	op.CreatedAt = state.now
	return write(tx, op)
}

// perform runs the effect in tx and, if it succeeds, stores the finished operation. If the effect ends in a FinalError,
// perform returns the status txRefused together with an error. The error rolls back the effect's changes, and
// localRun.run then stores the outcome in a new transaction.
func (r localRun) perform(ctx context.Context, tx pgx.Tx, op Operation, effect localEffect) (txAttempt, error) {
	lent := &store.WatchedTx{Tx: tx}
	done, err := effect(ctx, store.ManagedTx{Tx: lent}, op)
	if lent.EndedBySQL() {
		return txAttempt{}, r.insertStuck(context.WithoutCancel(ctx), tx, op)
	}
	if err != nil {
		return txAttempt{}, err
	}
	if !done.Succeeded() {
		return txAttempt{txRefused, done}, errors.New(done.Error)
	}
	if lent.RolledBack {
		return txAttempt{}, fmt.Errorf("completing %s %s: the function called Rollback but reported success",
			op.Kind, op.Key)
	}
	return r.insertDone(ctx, tx, done)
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

// lockKey tries to lock a key for the rest of tx and reads its operation. The read is a separate statement so that it
// sees what the previous lock holder committed.
//
// The clock is read last. Otherwise a result could expire and be purged after the clock was read, and RunTx would take
// the operation for unexpired and replay an empty result.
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

// deleteOperation deletes an operation and its timeline. It locks the operation before the timeline, as onceadmin's
// PurgeExpired does, so that the two cannot deadlock.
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

// insertDone inserts the finished operation. If another transaction has inserted the same key, insertDone returns
// ErrInFlight, which rolls the effect back. The table's primary key thus guarantees a single effect. The lock from
// lockKey only spares duplicates from doing work that would be rolled back.
func (r localRun) insertDone(ctx context.Context, tx pgx.Tx, op Operation) (txAttempt, error) {
	op.State, op.Fence, op.Claims, op.Traceparent = Done, 1, 1, traceparent(ctx)
	// The JSON is read back because jsonb normalizes it, and a replay must return the same bytes.
	err := r.client.schema.On(tx).QueryRow(ctx, `
		WITH moment AS (
			SELECT clock_timestamp()
		), done AS (
			INSERT INTO /* schema */operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
				state, fence, claims, outcome, result, location, error, traceparent,
				created_at, updated_at, finished_at, expires_at)
			VALUES (@key, @kind, @identity::text::jsonb, @subject_type, @subject_id,
				@params::text::jsonb, @fingerprint,
				'done', 1, 1, @outcome, @result::text::jsonb, nullif(@location, ''),
				nullif(@error, ''), nullif(@traceparent, ''),
				@created_at, (TABLE moment), (TABLE moment), (TABLE moment) + nullif(@ttl::interval, '0'))
			ON CONFLICT (op_key) DO NOTHING
			RETURNING *
		), event AS (
			INSERT INTO /* schema */operation_events (op_key, type, at, fence, owner, source, detail)
			SELECT op_key, 'completed', finished_at, fence, @owner, nullif(@source, ''), jsonb_strip_nulls(
				jsonb_build_object('outcome', outcome, 'request_id', nullif(@request_id, '')))
			FROM done
		)
		SELECT identity, params, result, created_at + interval '30 minutes', updated_at, finished_at, expires_at
		FROM done`,
		pgx.NamedArgs{
			"key": op.Key, "kind": op.Kind, "identity": string(op.Identity), "params": string(op.Params),
			"subject_type": op.SubjectType, "subject_id": op.SubjectID, "fingerprint": op.Fingerprint,
			"outcome": op.Outcome, "result": string(op.Result), "error": op.Error, "location": op.Location,
			"created_at": op.CreatedAt, "ttl": r.opts.TTL, "owner": r.client.config.Owner, "source": r.opts.Source,
			"request_id": r.opts.RequestID, "traceparent": op.Traceparent,
		}).Scan(&op.Identity, &op.Params, &op.Result, &op.DeadlineAt,
		&op.UpdatedAt, &op.FinishedAt, &op.ExpiresAt)
	if errors.Is(err, pgx.ErrNoRows) {
		return txAttempt{status: txBusy}, fmt.Errorf("completing %s %s: %w", op.Kind, op.Key, ErrInFlight)
	}
	if err != nil {
		return txAttempt{}, fmt.Errorf("completing %s %s: %w", op.Kind, op.Key, err)
	}
	return txAttempt{txStored, op}, r.client.hook(ctx, op.Kind, "commit.before")
}

// insertStuck stores the operation as stuck after RunTx's function has sent COMMIT or ROLLBACK. The function's changes
// may have committed without a result, and a retry would repeat them. The transaction has ended, so the INSERT commits
// by itself. insertStuck always returns an error, which explains this to RunTx's caller.
func (r localRun) insertStuck(ctx context.Context, tx pgx.Tx, op Operation) error {
	cause := errors.New("the function sent COMMIT or ROLLBACK; check for its changes and resolve the operation")
	_, err := r.client.schema.On(tx).Exec(ctx, `
		INSERT INTO /* schema */operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
			state, reason, outcome_unknown, error)
		VALUES ($1, $2, $3::text::jsonb, $4, $5, $6::text::jsonb, $7, 'stuck', 'transaction_ended', true, $8)
		ON CONFLICT (op_key) DO NOTHING`,
		op.Key, op.Kind, string(op.Identity), op.SubjectType, op.SubjectID, string(op.Params), op.Fingerprint,
		cause.Error())
	return fmt.Errorf("completing %s %s: %w", op.Kind, op.Key, errors.Join(cause, err))
}
