package operations

import (
	"cmp"
	"context"
	"encoding/json"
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
	// TTL is how long the result is replayed; 0 means forever. After the TTL, the same identity starts a new
	// operation, the next generation, with a new key. With a TTL, the identity must be a JSON object that has no
	// "generation" member.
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
	latest, err := lockLatest(ctx, tx, op.Key)
	switch {
	case err != nil:
		return RunResult{}, fmt.Errorf("claiming %s %s: %w", op.Kind, op.Key, err)
	case latest.liveKey != "":
		return replay(ctx, tx, latest.liveKey, op.Fingerprint, opts)
	case !latest.locked:
		return RunResult{}, fmt.Errorf("claiming %s %s: %w", op.Kind, op.Key, ErrInFlight)
	case latest.number > 0:
		if op, err = startGeneration(ctx, tx, op, latest.number+1); err != nil {
			return RunResult{}, err
		}
	}
	op.CreatedAt = latest.now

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

// generation describes the latest operation with a given identity.
type generation struct {
	number  int64 // 0 if the identity has never been used
	liveKey Key   // empty if there is no operation, or it has expired
	locked  bool  // this transaction holds the identity's lock
	now     time.Time
}

// lockLatest tries to lock an identity for the rest of tx and reads its latest generation. The read is a separate
// statement so that it sees what the previous lock holder committed.
func lockLatest(ctx context.Context, tx pgx.Tx, firstKey Key) (g generation, err error) {
	var batch pgx.Batch
	batch.Queue(`SELECT pg_try_advisory_xact_lock(hashtextextended($1, 0))`, firstKey).
		QueryRow(func(row pgx.Row) error { return row.Scan(&g.locked) })
	batch.Queue(`
		SELECT now, coalesce(g.generation, (o.op_key IS NOT NULL)::int),
			CASE WHEN o.op_key IS NULL OR o.expires_at <= now THEN '' ELSE o.op_key END
		FROM (SELECT $1::text AS first_key, clock_timestamp() AS now) request
		LEFT JOIN operation_generations g USING (first_key)
		LEFT JOIN operations o ON o.op_key = coalesce(g.op_key, first_key)`, firstKey).
		QueryRow(func(row pgx.Row) error { return row.Scan(&g.now, &g.number, &g.liveKey) })
	err = tx.SendBatch(ctx, &batch).Close()
	return g, err
}

func replay(ctx context.Context, tx pgx.Tx, key Key, fingerprint string, opts RunOptions) (RunResult, error) {
	op, err := NewQueries(tx).Get(ctx, key)
	switch {
	case err != nil:
		return RunResult{}, err
	case op.Fingerprint != fingerprint:
		return RunResult{Operation: op}, fmt.Errorf("replaying %s %s: %w", op.Kind, key, ErrFingerprint)
	case op.State != Done:
		return RunResult{Operation: op}, fmt.Errorf("replaying %s %s: %w", op.Kind, key, ErrPlanned)
	}
	return RunResult{Operation: op, Replayed: true}, recordReplay(ctx, tx, key, opts.Source, opts.RequestID)
}

// startGeneration adds the generation number to op's identity, which gives it a new key.
func startGeneration(ctx context.Context, tx pgx.Tx, op Operation, number int64) (_ Operation, err error) {
	var identity map[string]any
	if err := json.Unmarshal(op.Identity, &identity); err != nil {
		return op, fmt.Errorf("reusing the identity of %s %s: %w", op.Kind, op.Key, err)
	}
	identity["generation"] = number
	firstKey := op.Key
	if op.Key, op.Identity, err = Derive(op.Kind, identity); err != nil {
		return op, err
	}
	_, err = tx.Exec(ctx, `
		INSERT INTO operation_generations (first_key, generation, op_key)
		VALUES ($1, $2, $3)
		ON CONFLICT (first_key) DO UPDATE SET generation = $2, op_key = $3`, firstKey, number, op.Key)
	if err != nil {
		return op, fmt.Errorf("starting generation %d of %s %s: %w", number, op.Kind, firstKey, err)
	}
	return op, nil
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
				state, fence, claims, outcome, result, provider_ref, error, traceparent,
				created_at, finished_at, expires_at)
			VALUES (@key, @kind, @identity, @subject_type, @subject_id, @params, @fingerprint,
				'done', 1, 1, @outcome, @result, nullif(@ref, ''), nullif(@error, ''), nullif(@traceparent, ''),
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
			"traceparent": telemetry.Traceparent(ctx),
		})
	if errors.Is(err, ErrNotFound) {
		return done, ErrInFlight
	}
	return done, err
}
