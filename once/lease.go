package once

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

// Lease is a worker's exclusive, time-limited right to run an operation. Once it has expired, every write returns
// ErrLeaseLost and changes nothing. A Lease is not safe for concurrent use.
type Lease struct {
	Operation      // as of the claim or the latest write
	Early     bool // claimed with DoOptions.Early

	store *Store
	// deadline is the expiry on the local monotonic clock. It is measured from before the claim or renewal was
	// sent, so it is never later than the expiry in the database.
	deadline time.Time
	started  time.Time  // when the claim returned, on the local clock
	called   bool       // the provider was called under this lease
	calls    []newEvent // timeline events to insert with the next write
}

// TxFunc makes changes that commit together with an operation's new state. It may be called again if the
// transaction is retried.
type TxFunc func(ctx context.Context, tx pgx.Tx) error

var errInvalidParams = errors.New("cannot decode the stored parameters")

// DecodeParams decodes the operation's parameters into v. If the handler returns the error, Do marks the
// operation stuck.
func (l *Lease) DecodeParams(v any) error {
	if err := json.Unmarshal(l.Params, v); err != nil {
		return fmt.Errorf("%w: %w", errInvalidParams, err)
	}
	return nil
}

// Age returns the time from the operation's creation to the lease's latest write, on the database clock.
//
// If Age exceeds the time for which the provider keeps idempotency keys, look the effect up before sending it, even
// when Attempts is 0: a database restore may have erased an earlier attempt.
func (l *Lease) Age() time.Duration { return l.UpdatedAt.Sub(l.CreatedAt) }

// Renew extends the lease by a full TTL. [Lease.Call] and [Lease.SaveCheckpoint] renew it automatically.
func (l *Lease) Renew(ctx context.Context) error {
	start := time.Now()
	tag, err := l.store.pool.Exec(ctx, `UPDATE operations SET `+setRenewed+` WHERE `+leaseHeld,
		pgx.NamedArgs{"key": l.Key, "fence": l.Fence, "claimed_at": l.ClaimedAt, "ttl": l.store.ttl})
	if err == nil && tag.RowsAffected() == 0 {
		err = ErrLeaseLost
	}
	if err != nil {
		return l.writeFailed(ctx, "renewing", err)
	}
	l.deadline = start.Add(l.store.ttl)
	return nil
}

// Checkpoint is progress that survives a crash. Zero fields keep their stored values.
type Checkpoint struct {
	ProviderRef string // the provider's ID for the effect
	Data        any    // stored as JSON in Operation.Checkpoint
}

// SaveCheckpoint stores progress for the next lease holder and renews the lease.
func (l *Lease) SaveCheckpoint(ctx context.Context, c Checkpoint) error {
	data, err := Canonical(c.Data)
	if err != nil {
		return l.writeFailed(ctx, "checkpointing", err)
	}
	start := time.Now()
	err = l.update(ctx, setRenewed+`, `+setCheckpoint+`, provider_ref = coalesce(nullif(@ref, ''), provider_ref)`,
		pgx.NamedArgs{"ttl": l.store.ttl, "ref": c.ProviderRef, "data": data}, nil)
	if err != nil {
		return l.writeFailed(ctx, "checkpointing", err)
	}
	l.deadline = start.Add(l.store.ttl)
	return fault.At(ctx, l.Kind, "checkpoint", "after")
}

// Completion is the final result of an operation.
type Completion struct {
	Outcome     Outcome
	Result      any    // stored as JSON and returned to every replay
	ProviderRef string // empty keeps the checkpointed value
	Error       string // explains an outcome other than Succeeded; must not contain secrets
	// Location identifies the object that a LocalEffect created, and binds the key to it. See RunOptions.TTL.
	// Only RunTx stores it.
	Location string
}

// Complete stores the result and calls fn, if not nil, in the same transaction. Use fn for the domain change and
// its outbox message. If the lease is lost, fn is not called.
//
// A crash before the commit stores nothing. The next lease holder retries the provider call with the same key.
func (l *Lease) Complete(ctx context.Context, c Completion, fn TxFunc) error {
	result, err := Canonical(c.Result)
	if err != nil {
		return fmt.Errorf("encoding the result of %s %s: %w", l.Kind, l.Key, err)
	}
	beforeCommit := func(ctx context.Context, tx pgx.Tx) error {
		if fn != nil {
			if err := fn(ctx, tx); err != nil {
				return err
			}
		}
		return fault.At(ctx, l.Kind, "complete", "before")
	}
	err = l.update(ctx, setReleased+`,
		state = 'done', outcome = @outcome, result = @result, finished_at = clock_timestamp(),
		provider_ref = coalesce(nullif(@ref, ''), provider_ref),
		due_at = NULL, reason = NULL, checkpoint = NULL, outcome_unknown = false`,
		pgx.NamedArgs{"outcome": c.Outcome, "result": result, "ref": c.ProviderRef, "error": CleanText(c.Error)},
		beforeCommit, newEvent{Type: EventCompleted, Detail: EventDetail{Outcome: c.Outcome}})
	if err != nil {
		return l.writeFailed(ctx, "completing", err)
	}
	return fault.At(ctx, l.Kind, "complete", "after")
}

// WaitParams are the parameters of [Lease.Wait].
type WaitParams struct {
	After  time.Duration // delay before the retry
	Reason Reason        // required
	Error  string        // optional; must not contain secrets
	// OutcomeUnknown means that this or an earlier attempt may have taken effect. If the lease made no call, an
	// unknown outcome stays unknown regardless of this field.
	OutcomeUnknown bool
	// ExpectedUntil marks a wait that is normal until that time, such as for a customer. The deadline moves to 30
	// minutes after the retry or ExpectedUntil, whichever is first. Pass the same time on every wait.
	ExpectedUntil time.Time
	// Checkpoint, if not nil, replaces Operation.Checkpoint in the same write.
	Checkpoint any
}

// Wait releases the lease and schedules a retry.
func (l *Lease) Wait(ctx context.Context, p WaitParams) error {
	data, err := Canonical(p.Checkpoint)
	if err != nil {
		return l.writeFailed(ctx, "rescheduling", err)
	}
	detail := EventDetail{
		Reason: p.Reason, Error: CleanText(p.Error), Unknown: l.stillUnknown(p.OutcomeUnknown),
		AfterMS: p.After.Milliseconds(),
	}
	err = l.update(ctx, setReleased+`, `+setCheckpoint+`,
		state = 'waiting', due_at = clock_timestamp() + @after::interval,
		reason = nullif(@reason, ''), outcome_unknown = @unknown,
		deadline_at = greatest(deadline_at, least(@until, clock_timestamp() + @after::interval) + `+gracePeriod+`)`,
		pgx.NamedArgs{
			"after": p.After, "reason": p.Reason, "error": detail.Error, "unknown": detail.Unknown,
			"until": p.ExpectedUntil, "data": data,
		},
		nil, newEvent{Type: EventWaiting, Detail: detail})
	return l.writeFailed(ctx, "rescheduling", err)
}

// StuckParams are the parameters of [Lease.MarkStuck].
type StuckParams struct {
	Reason         Reason
	Error          string // required; tells the operator what happened and what to do
	OutcomeUnknown bool   // as in WaitParams
	Checkpoint     any    // as in WaitParams
}

// MarkStuck releases the lease and stops automatic retries. It calls fn, if not nil, in the same transaction.
func (l *Lease) MarkStuck(ctx context.Context, p StuckParams, fn TxFunc) error {
	data, err := Canonical(p.Checkpoint)
	if err != nil {
		return l.writeFailed(ctx, "marking stuck", err)
	}
	detail := EventDetail{Reason: p.Reason, Error: CleanText(p.Error), Unknown: l.stillUnknown(p.OutcomeUnknown)}
	err = l.update(ctx, setReleased+`, `+setCheckpoint+`,
		state = 'stuck', due_at = NULL, reason = nullif(@reason, ''), outcome_unknown = @unknown`,
		pgx.NamedArgs{"reason": p.Reason, "error": detail.Error, "unknown": detail.Unknown, "data": data},
		fn, newEvent{Type: EventStuck, Detail: detail})
	return l.writeFailed(ctx, "marking stuck", err)
}

// stillUnknown keeps a handler from resolving an unknown outcome without having asked the provider.
func (l *Lease) stillUnknown(reported bool) bool {
	return reported || l.OutcomeUnknown && !l.called
}

const (
	// leaseHeld guards every write. The fencing token rejects a worker whose lease was taken over. The expiry
	// rejects one whose lease has expired but has not been taken over yet. The claim time tells two leases apart
	// when a failover has lost a claim and the same token is issued again.
	//
	// Only a running operation has an owner. With state = 'running', a plan cached while operations_unfinished was
	// nearly empty could scan that whole index instead of using the primary key.
	leaseHeld = `op_key = @key AND fence = @fence AND claimed_at = @claimed_at
		AND owner IS NOT NULL AND due_at > clock_timestamp()`

	setRenewed    = `due_at = clock_timestamp() + @ttl::interval`
	setCheckpoint = `checkpoint = coalesce(nullif(@data::jsonb, 'null'), checkpoint)`
	setReleased   = `
		owner = NULL, failures = 0, error = nullif(@error, ''),
		attempts = attempts + @called::boolean::int,
		first_sent_at = coalesce(first_sent_at, CASE WHEN @called THEN claimed_at END)`
)

// update applies the SET clause under the fencing token. The same statement adds the buffered calls and the given
// events to the timeline. If fn is not nil, it runs afterwards in the same transaction.
func (l *Lease) update(ctx context.Context, set string, args pgx.NamedArgs, fn TxFunc, events ...newEvent) error {
	args["key"], args["fence"], args["owner"], args["called"] = l.Key, l.Fence, l.store.owner, l.called
	args["claimed_at"], args["events"] = l.ClaimedAt, slices.Concat(l.calls, events)

	var updated Operation
	write := func(db postgres.DB) (err error) {
		// Events carry the writer's token rather than the row's, so that verification would detect a stale write.
		updated, err = queryOperation(ctx, db, `
			WITH updated AS (
				UPDATE operations
				SET updated_at = clock_timestamp(), `+set+`
				WHERE `+leaseHeld+`
				RETURNING `+columns+`
			), events AS (
				INSERT INTO operation_events (op_key, type, at, fence, owner, detail)
				SELECT op_key, e.type, least(claimed_at + e.offset_us * interval '1 microsecond', updated_at),
					@fence, @owner, e.detail
				FROM updated, jsonb_to_recordset(@events) AS e (type text, offset_us bigint, detail jsonb)
			)
			SELECT * FROM updated`, args)
		if errors.Is(err, ErrNotFound) {
			return ErrLeaseLost
		}
		return err
	}

	var err error
	if fn == nil {
		err = write(l.store.pool)
	} else {
		err = postgres.InTx(ctx, l.store.pool, func(tx pgx.Tx) error {
			if err := write(tx); err != nil {
				return err
			}
			return fn(ctx, tx)
		})
	}
	if err == nil {
		l.Operation, l.calls = updated, nil
	}
	return err
}

// writeFailed wraps err, if not nil, and adds a rejected write to the timeline.
func (l *Lease) writeFailed(ctx context.Context, action string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, ErrLeaseLost) {
		fencedWrites.Add(ctx, 1)
		l.store.log.WarnContext(ctx, "lease lost", "kind", l.Kind, "op_key", l.Key, "fence", l.Fence)

		// The rejected write did not store the buffered provider calls, so record them in the fenced_off event.
		detail := EventDetail{Refused: action}
		for _, e := range l.calls {
			at := l.ClaimedAt.Add(time.Duration(e.OffsetUS) * time.Microsecond)
			detail.Calls = append(detail.Calls, TimedCall{Call: e.Detail.(Call), At: at})
		}
		l.calls = nil

		// The event is informational, so a failure to insert it must not hide ErrLeaseLost.
		_, _ = l.store.pool.Exec(ctx, `
			INSERT INTO operation_events (op_key, type, fence, owner, detail)
			VALUES ($1, 'fenced_off', $2, $3, $4)`, l.Key, l.Fence, l.store.owner, detail)
	}
	return fmt.Errorf("%s %s %s with fencing token %d: %w", action, l.Kind, l.Key, l.Fence, err)
}
