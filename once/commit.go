package once

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// changeError wraps the error of an endFunc, so that Op.end can tell it from a failure of the library's own statements.
type changeError struct{ error }

func (e changeError) Unwrap() error { return e.error }

// endFunc runs in the transaction that ends a lease, and receives the operation as that transaction has updated it.
// txCtx is canceled if the transaction stalls; see stall.go.
type endFunc func(txCtx context.Context, tx pgx.Tx, updated Operation) error

// end ends the lease. It runs the statement sql, which is completeSQL or releaseSQL, with the new values in c. If fn is
// not nil, end then calls fn in the same transaction, and returns any error from fn unchanged. action, such as
// "completing", describes the write in other errors.
//
// If the transaction cannot get a lock, it is rolled back and retried. The retries stop when the lease is lost, when
// ctx is done, or when they have taken as long as the kind's timeout.
func (op *Op) end(ctx context.Context, action, sql string, c change, fn endFunc) (err error) {
	if op.ended != nil {
		return op.ended
	}
	if c.Stored, err = op.encodeValues(); err != nil {
		return err
	}
	encoded, err := store.Marshal(op.withLease(c))
	if err != nil {
		return err
	}

	updated, err := ending{op: op, sql: sql, encoded: string(encoded), fn: fn}.run(ctx)
	if failed, ok := errors.AsType[changeError](err); ok {
		return failed.error
	}
	if err != nil {
		return op.writeFailed(ctx, action, err)
	}
	op.lease.expire()
	op.Operation, op.calls, op.values = updated, nil, nil
	return nil
}

// ending is the transaction that ends a lease.
type ending struct {
	op           *Op
	sql, encoded string
	fn           endFunc // may be nil
}

// These set how long tryBriefly waits for a lock. A waiting commit occupies a connection, which a small pool can hardly
// spare. So the wait depends on the semaphore Client.commits, which has more slots in a larger pool. It is
// lockWaitPerSlot for each slot, but at most maxBriefLockWait.
const lockWaitPerSlot, maxBriefLockWait = 5 * time.Millisecond, 50 * time.Millisecond

// run runs the transaction. If a lock that it needs is taken, the client's line (see line.go) retries it.
func (e ending) run(ctx context.Context) (Operation, error) {
	op, c := e.op, e.op.client
	updated, err := e.tryBriefly(ctx)
	if !store.IsLocked(err) {
		return updated, err
	}
	// Have the heartbeat renew the lease, so that it does not expire during the retries. A handler's lease is already
	// being renewed, but a lease from Client.Claim is not.
	if !op.held {
		_, release := op.hold(ctx)
		defer func() { release(); op.held = false }()
	}
	return store.RetryLocked(ctx, c.Timeout(op.Kind), func() (Operation, error) { return c.line.retry(ctx, e) })
}

// tryBriefly runs the transaction on the client's pool, and gives up on a lock almost at once.
func (e ending) tryBriefly(ctx context.Context) (updated Operation, err error) {
	c := e.op.client
	lockWait := min(lockWaitPerSlot*time.Duration(cap(c.commits)), maxBriefLockWait)
	if e.fn == nil {
		err = e.retryStalled(ctx, c.pool, func(ctx context.Context) (err error) {
			updated, err = e.send(ctx, c.db, lockWait)
			return err
		})
		return updated, err
	}
	if len(e.op.onCommit)+len(e.op.onFailure) > 0 {
		release, err := c.commitSlot(ctx)
		if err != nil {
			return updated, err
		}
		defer release()
	}
	err = e.retryStalled(ctx, c.pool, func(ctx context.Context) error {
		return c.inTx(ctx, func(tx pgx.Tx) (err error) {
			updated, err = e.apply(ctx, tx, lockWait)
			return err
		})
	})
	return updated, err
}

// commitSlot waits for a slot in Client.commits. The slots keep commits from taking the pool's last connection, which
// their OnCommit functions may need for queries outside the transaction.
func (c *Client) commitSlot(ctx context.Context) (release func(), _ error) {
	select {
	case c.commits <- struct{}{}:
		return func() { <-c.commits }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// apply sends e.sql in tx and then calls e.fn. Every statement, including those of e.fn, waits at most lockWait for a
// lock.
func (e ending) apply(ctx context.Context, tx pgx.Tx, lockWait time.Duration) (Operation, error) {
	updated, err := e.send(ctx, e.op.client.schema.On(tx), lockWait)
	if err != nil || e.fn == nil {
		return updated, err
	}
	// tx has locked the operation, so the heartbeat cannot renew the lease, and no other worker can take it over.
	defer e.op.lease.pause()()
	if err := e.fn(ctx, store.ManagedTx{Tx: tx}, updated); err != nil {
		return updated, changeError{err}
	}
	return updated, nil
}

// send sends e.sql and returns the updated operation. It returns errFenced if the lease has been lost.
func (e ending) send(ctx context.Context, db store.DB, lockWait time.Duration) (Operation, error) {
	op := e.op
	o := op.Operation
	o.Owner = ""
	idleTimeout := strconv.FormatInt(op.client.config.LeaseTTL.Milliseconds(), 10)
	err := db.QueryRow(ctx, e.sql, e.encoded, idleTimeout, strconv.FormatInt(lockWait.Milliseconds(), 10)).Scan(
		&o.State, &o.DueAt, &o.DeadlineAt, &o.Reason, &o.Error, &o.OutcomeUnknown, &o.ProviderRef,
		(*[]byte)(&o.Checkpoint), &o.Outcome, (*[]byte)(&o.Result), &o.CancelRequested, &o.NeedsConsent,
		&o.ConsentedAt, &o.Attempts, &o.Failures, &o.Errors, &o.UpdatedAt,
		&o.FirstSentAt, &o.FinishedAt)
	if errors.Is(err, pgx.ErrNoRows) {
		return o, errFenced
	}
	return o, op.explain(err)
}

// completeSQL stores a final outcome. Its WHERE clause is the fence, which checkpointSQL explains.
//
// Before it locks the row, it sets two timeouts, in milliseconds, for the rest of the transaction. $3 limits each wait
// for a lock. $2 limits the time between statements: if an OnCommit function hangs or the process freezes, PostgreSQL
// ends the transaction and unlocks the row, so that another worker can take over.
const completeSQL = `
	WITH w AS (
		SELECT *, clock_timestamp() AS now,
			set_config('lock_timeout', $3, true), set_config('idle_in_transaction_session_timeout', $2, true)
		FROM jsonb_to_record($1::text::jsonb)
			AS (key text, token bigint, claimed timestamptz, holder text, called boolean, ref text, events jsonb,
				new_outcome text, new_result text, new_error text)
	), updated AS (
		UPDATE /* schema */operations
		SET state = 'done', outcome = w.new_outcome, result = w.new_result::jsonb, error = w.new_error,
			updated_at = now, finished_at = now,
			owner = NULL, due_at = NULL, reason = NULL, checkpoint = NULL, outcome_unknown = false,
			failures = 0, errors = 0, attempts = attempts + w.called::int,
			first_sent_at = coalesce(first_sent_at, CASE WHEN w.called THEN claimed_at END),
			provider_ref = coalesce(w.ref, provider_ref)
		FROM w
		WHERE op_key = w.key
			AND fence = w.token AND claimed_at = w.claimed AND owner IS NOT NULL AND due_at > clock_timestamp()
		RETURNING *
	), timeline AS (
		INSERT INTO /* schema */operation_events (op_key, type, at, fence, owner, detail)
		SELECT op_key, e.type, least(claimed_at + e.offset_us * interval '1 microsecond', updated_at),
			token, holder, e.detail
		FROM updated, jsonb_to_recordset(events) AS e (type text, offset_us bigint, detail jsonb)
	)
	SELECT state, due_at, deadline_at, '', coalesce(error, ''), outcome_unknown, coalesce(provider_ref, ''),
		checkpoint, outcome, result, cancel_requested, needs_consent, consented_at,
		attempts, failures, errors, updated_at, first_sent_at, finished_at
	FROM updated`

// releaseSQL makes an operation wait or marks it stuck. It has the same fence and timeouts as completeSQL.
//
// Someone may have abandoned or woken the operation while it ran, too late for the handler to notice. The operation
// then becomes pending instead, so that another run acts on the request at once. A run that ends as stuck ignores the
// wake-up in two cases. If the outcome is known, there is no status to check. If the reason is transaction_ended,
// another run could repeat committed changes.
//
// Client.Wake copies the current fencing token to the column woken_fence. If the column equals this run's token, the
// wake-up therefore arrived during this run. A lower value comes from a wake-up before the claim. This run has served
// that wake-up, so the statement clears the value.
const releaseSQL = `
	WITH w AS (
		SELECT *, clock_timestamp() AS now,
			set_config('lock_timeout', $3, true), set_config('idle_in_transaction_session_timeout', $2, true)
		FROM jsonb_to_record($1::text::jsonb)
			AS (key text, token bigint, claimed timestamptz, holder text, called boolean, ref text, events jsonb,
				abandoned boolean, unknown boolean, stored text, delay interval, until timestamptz,
				new_state text, new_reason text, new_error text, new_errors int, new_needs_consent boolean)
	), updated AS (
		UPDATE /* schema */operations
		SET (state, due_at, reason) = (
				SELECT CASE WHEN abandoned OR woken THEN 'pending' ELSE w.new_state END,
					CASE
						WHEN abandoned OR woken THEN now
						WHEN w.new_state = 'waiting' THEN now + w.delay
					END,
					CASE WHEN woken AND w.new_state = 'stuck' THEN NULL ELSE w.new_reason END
				FROM (
					SELECT cancel_requested <> w.abandoned AS abandoned,
						woken_fence = fence AND (w.new_state = 'waiting' OR outcome_unknown OR w.unknown)
							AND w.new_reason IS DISTINCT FROM 'transaction_ended' AS woken
				) since_claim
			),
			woken_fence = CASE WHEN woken_fence = fence THEN woken_fence END,
			deadline_at = greatest(deadline_at, least(w.until, now + w.delay) + interval '30 minutes'),
			consented_at = CASE WHEN w.new_state = 'waiting' THEN consented_at END,
			needs_consent = w.new_needs_consent,
			owner = NULL, error = w.new_error, updated_at = now,
			checkpoint = nullif(coalesce(checkpoint, '{}') || w.stored::jsonb, '{}'),
			outcome_unknown = outcome_unknown OR w.unknown,
			failures = 0, errors = w.new_errors, attempts = attempts + w.called::int,
			first_sent_at = coalesce(first_sent_at, CASE WHEN w.called THEN claimed_at END),
			provider_ref = coalesce(w.ref, provider_ref)
		FROM w
		WHERE op_key = w.key
			AND fence = w.token AND claimed_at = w.claimed AND owner IS NOT NULL AND due_at > clock_timestamp()
		RETURNING *
	), timeline AS (
		INSERT INTO /* schema */operation_events (op_key, type, at, fence, owner, detail)
		SELECT op_key, e.type, least(claimed_at + e.offset_us * interval '1 microsecond', updated_at),
			token, holder, e.detail
		FROM updated, jsonb_to_recordset(events) AS e (type text, offset_us bigint, detail jsonb)
	)
	SELECT state, due_at, deadline_at, coalesce(reason, ''), coalesce(error, ''), outcome_unknown,
		coalesce(provider_ref, ''), checkpoint, '', result, cancel_requested, needs_consent, consented_at,
		attempts, failures, errors, updated_at, first_sent_at, finished_at
	FROM updated`
