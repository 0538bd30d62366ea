package store

import (
	"context"
	"errors"
	"fmt"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Columns selects a once.Operation. Statements name their columns, because a prepared SELECT * fails when a later
// release adds a column.
const Columns = `op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, due_at, fence,
	coalesce(deadline_at, created_at + interval '30 minutes') AS deadline_at,
	coalesce(owner, '') AS owner, coalesce(reason, '') AS reason, coalesce(error, '') AS error, outcome_unknown,
	coalesce(provider_ref, '') AS provider_ref, checkpoint, coalesce(outcome, '') AS outcome, result,
	cancel_requested, needs_consent, consented_at, claims, attempts, expirations, failures, errors, replays,
	created_at, updated_at, claimed_at, first_sent_at, finished_at, expires_at,
	coalesce(location, '') AS location, coalesce(traceparent, '') AS traceparent`

// CountExpiredLease is part of the SET clause of an UPDATE that may end an expired lease. The lease's holder may have
// reached the provider, so the assignments count an attempt and make the outcome unknown. They change nothing unless
// the operation is running. The UPDATE must itself check that the lease has expired.
const CountExpiredLease = `outcome_unknown = outcome_unknown OR state = 'running',
	attempts = attempts + (state = 'running')::int,
	expirations = expirations + (state = 'running')::int,
	failures = failures + (state = 'running')::int,
	first_sent_at = coalesce(first_sent_at, CASE WHEN state = 'running' THEN claimed_at END)`

// NeedsAttention is the condition for an operation that is stuck or past its deadline. It is evaluated on read, so it
// holds even if no worker or sweeper is running.
//
// The condition is shaped so that PostgreSQL uses the index operations_attention:
//
//   - The CASE must be the same expression as in that index.
//   - The lower bound '-infinity' excludes nothing, but the planner expects fewer rows from a range with two bounds.
//   - There is no separate condition on state, which would let the planner choose the index operations_unfinished.
const NeedsAttention = `(CASE state WHEN 'done' THEN NULL WHEN 'stuck' THEN '-infinity'
	ELSE coalesce(deadline_at, timezone('UTC', timezone('UTC', created_at) + interval '30 minutes')) END
	BETWEEN '-infinity' AND (SELECT clock_timestamp()))`

// Meter creates the library's metrics. They record nothing until the program sets OpenTelemetry's global MeterProvider.
var Meter = otel.Meter("once")

// NewCounter defines a counter. It ignores the error for an invalid name, because every caller passes a constant.
func NewCounter(name, help string) metric.Int64Counter {
	counter, _ := Meter.Int64Counter(name, metric.WithDescription(help))
	return counter
}

var replays = NewCounter("replays", "Duplicates served from a stored result.")

// RecordReplay counts a duplicate of a finished operation. It stores nothing if the operation is unfinished. If the
// operation stays locked for LockWait, it gives up without an error: the count is not worth failing the duplicate.
func RecordReplay[K ~string](ctx context.Context, db DB, key K, source, requestID string) error {
	_, err := RetryLocked(ctx, LockWait, func() (locked bool, err error) {
		if err = db.QueryRow(ctx, replaySQL, key, source, requestID).Scan(&locked); locked {
			err = ErrLocked
		}
		return locked, err
	})
	if err != nil && !errors.Is(err, ErrLocked) {
		return fmt.Errorf("recording a replay of operation %s: %w", key, err)
	}
	replays.Add(ctx, 1, metric.WithAttributes(attribute.String("source", source)))
	return nil
}

// replaySQL counts a replay of the operation $1. It returns true if another transaction's lock kept it from doing so.
const replaySQL = `
	WITH replayed AS (
		UPDATE /* schema */operations
		SET replays = replays + 1
		WHERE op_key = (
			SELECT op_key
			FROM /* schema */operations
			WHERE op_key = $1 AND state = 'done'
			FOR NO KEY UPDATE SKIP LOCKED
		)
		RETURNING op_key, fence
	), event AS (
		INSERT INTO /* schema */operation_events (op_key, type, fence, source, detail)
		SELECT op_key, 'replayed', fence, nullif($2, ''),
			CASE WHEN $3 <> '' THEN jsonb_build_object('request_id', $3::text) END
		FROM replayed
	)
	SELECT NOT EXISTS (SELECT FROM replayed)
		AND EXISTS (SELECT FROM /* schema */operations WHERE op_key = $1 AND state = 'done')`

// InsertEvent adds an event to an operation's timeline. It returns ErrNotFound for an unknown key.
func InsertEvent[K ~string](ctx context.Context, db DB, key K, eventType, source string, detail any) error {
	encoded, err := Marshal(detail)
	if err != nil {
		return err
	}
	tag, err := db.Exec(ctx, `
		INSERT INTO /* schema */operation_events (op_key, type, fence, source, detail)
		SELECT op_key, $2, fence, $3, $4::text::jsonb
		FROM /* schema */operations
		WHERE op_key = $1`, key, eventType, source, string(encoded))
	if err == nil && tag.RowsAffected() == 0 {
		err = ErrNotFound
	}
	if err != nil {
		return fmt.Errorf("recording %s for operation %s: %w", eventType, key, err)
	}
	return nil
}
