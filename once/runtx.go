package once

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/backoff"
	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
	"shop/internal/platform/telemetry"
)

// RunOptions configures RunTx.
type RunOptions struct {
	Source    Source
	RequestID string // optional; recorded on the timeline
	// TTL is how long the result is replayed; 0 means forever. After the TTL, a duplicate replaces the operation and
	// runs again under the same key, unless Completion.Location has bound the key to an object.
	TTL time.Duration
	// MaxWait is how long to wait for a concurrent duplicate to finish; default 2 seconds.
	MaxWait time.Duration
}

// RunResult is the finished operation that RunTx returns.
type RunResult struct {
	Operation
	Replayed bool // the result was stored by an earlier call
}

// A LocalEffect makes changes in tx only. Deriving the IDs of new objects from key makes them come out the same
// when the request is retried after a database restore.
type LocalEffect func(ctx context.Context, tx pgx.Tx, key Key) (Completion, error)

var inFlightBackoff = backoff.Policy{Base: 10 * time.Millisecond, Max: 200 * time.Millisecond}

// RunTx performs a local effect exactly once: fn's changes and its result commit in one transaction. If the
// operation is already done, RunTx records a replay and returns the stored result without calling fn.
// If fn fails or the process crashes before the commit, nothing is stored and a retry starts over.
//
// RunTx returns ErrInFlight if a duplicate is still running after MaxWait, and ErrPlanned if the operation belongs
// to Do. If the parameters differ from the stored ones, it returns the stored operation and ErrFingerprint.
// After the TTL of a bound key, it returns the stored operation and ErrExpired, whatever the parameters.
func (s *Store) RunTx(ctx context.Context, spec Spec, opts RunOptions, fn LocalEffect) (RunResult, error) {
	op, err := spec.encode()
	if err != nil {
		return RunResult{}, err
	}
	ctx = fault.WithOperation(ctx, string(op.Key))
	deadline := time.Now().Add(cmp.Or(opts.MaxWait, 2*time.Second))

	// Poll instead of blocking on the lock, so that duplicates of a slow request cannot exhaust the pool.
	for retries := 0; ; retries++ {
		var result RunResult
		err := postgres.InTx(ctx, s.pool, func(tx pgx.Tx) (err error) {
			result, err = s.runOnce(ctx, tx, op, opts, fn)
			return err
		})
		if err == nil {
			if !result.Replayed {
				countRun(ctx, result.Operation)
			}
			return result, fault.At(ctx, op.Kind, "commit", "after")
		}
		if !errors.Is(err, ErrInFlight) || time.Now().After(deadline) {
			return result, err
		}
		if err := backoff.Sleep(ctx, inFlightBackoff.Delay(retries)); err != nil {
			return RunResult{}, err
		}
	}
}

func (s *Store) runOnce(
	ctx context.Context, tx pgx.Tx, op Operation, opts RunOptions, fn LocalEffect,
) (RunResult, error) {
	state, err := lockKey(ctx, tx, op.Key)
	switch {
	case err != nil:
		return RunResult{}, fmt.Errorf("claiming %s %s: %w", op.Kind, op.Key, err)
	case state.exists && !state.expired():
		return replay(ctx, tx, state.stored, op.Fingerprint, opts)
	case state.stored.Location != "":
		return RunResult{Operation: state.stored}, fmt.Errorf("replaying %s %s: %w", op.Kind, op.Key, ErrExpired)
	case !state.locked:
		return RunResult{}, fmt.Errorf("claiming %s %s: %w", op.Kind, op.Key, ErrInFlight)
	case state.exists:
		if err := deleteOperation(ctx, tx, op.Key); err != nil {
			return RunResult{}, err
		}
	}
	op.CreatedAt = state.now

	completion, err := fn(ctx, tx, op.Key)
	if err != nil {
		return RunResult{}, err
	}
	done, err := s.insertDone(ctx, tx, op, completion, opts)
	if err != nil {
		return RunResult{}, fmt.Errorf("completing %s %s: %w", op.Kind, op.Key, err)
	}
	return RunResult{Operation: done}, fault.At(ctx, op.Kind, "commit", "before")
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
func lockKey(ctx context.Context, tx pgx.Tx, key Key) (k keyState, err error) {
	var batch pgx.Batch
	batch.Queue(`SELECT pg_try_advisory_xact_lock(hashtextextended($1, 0))`, key).
		QueryRow(func(row pgx.Row) error { return row.Scan(&k.locked) })
	batch.Queue(`SELECT `+columns+` FROM operations WHERE op_key = $1`, key).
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

func replay(ctx context.Context, tx pgx.Tx, op Operation, fingerprint string, opts RunOptions) (RunResult, error) {
	switch {
	case op.Fingerprint != fingerprint:
		return RunResult{Operation: op}, fmt.Errorf("replaying %s %s: %w", op.Kind, op.Key, ErrFingerprint)
	case op.State != Done:
		return RunResult{Operation: op}, fmt.Errorf("replaying %s %s: %w", op.Kind, op.Key, ErrPlanned)
	}
	return RunResult{Operation: op, Replayed: true}, recordReplay(ctx, tx, op.Key, opts.Source, opts.RequestID)
}

// deleteOperation deletes an operation and its timeline. Like PurgeExpired, it locks the operation first.
func deleteOperation(ctx context.Context, tx pgx.Tx, key Key) error {
	_, err := tx.Exec(ctx, `
		WITH deleted AS (
			DELETE FROM operations WHERE op_key = $1 RETURNING op_key
		)
		DELETE FROM operation_events WHERE op_key IN (SELECT op_key FROM deleted)`, key)
	if err != nil {
		return fmt.Errorf("deleting expired operation %s: %w", key, err)
	}
	return nil
}

// insertDone writes the finished operation. The primary key is what guarantees a single effect; the advisory lock
// only avoids wasted work. On a conflict insertDone returns ErrInFlight, which rolls the effect back.
func (s *Store) insertDone(
	ctx context.Context, tx pgx.Tx, op Operation, c Completion, opts RunOptions,
) (Operation, error) {
	result, err := Canonical(c.Result)
	if err != nil {
		return Operation{}, err
	}
	done, err := queryOperation(ctx, tx, `
		WITH done AS (
			INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
				state, fence, claims, outcome, result, location, provider_ref, error, traceparent,
				created_at, finished_at, expires_at)
			VALUES (@key, @kind, @identity, @subject_type, @subject_id, @params, @fingerprint,
				'done', 1, 1, @outcome, @result, nullif(@location, ''),
				nullif(@ref, ''), nullif(@error, ''), nullif(@traceparent, ''),
				@created_at, clock_timestamp(), clock_timestamp() + nullif(@ttl::interval, '0'))
			ON CONFLICT (op_key) DO NOTHING
			RETURNING `+columns+`
		), event AS (
			INSERT INTO operation_events (op_key, type, at, fence, owner, source, detail)
			SELECT op_key, 'completed', finished_at, fence, @owner, nullif(@source, ''), @detail::jsonb FROM done
		)
		SELECT * FROM done`,
		pgx.NamedArgs{
			"key": op.Key, "kind": op.Kind, "identity": op.Identity, "params": op.Params,
			"subject_type": op.SubjectType, "subject_id": op.SubjectID, "fingerprint": op.Fingerprint,
			"outcome": c.Outcome, "result": result, "ref": c.ProviderRef, "error": CleanText(c.Error),
			"created_at": op.CreatedAt, "ttl": opts.TTL, "owner": s.owner, "source": opts.Source,
			"detail":      EventDetail{Outcome: c.Outcome, RequestID: opts.RequestID},
			"traceparent": telemetry.Traceparent(ctx), "location": c.Location,
		})
	if errors.Is(err, ErrNotFound) {
		return done, ErrInFlight
	}
	return done, err
}
