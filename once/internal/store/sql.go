package store

import (
	"context"
	"fmt"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

const (
	// GracePeriod is how long an operation may take, from its creation or the end of an expected wait.
	GracePeriod = `interval '30 minutes'`
	// DeadlineAt is when an unfinished operation starts to need attention.
	DeadlineAt = `coalesce(deadline_at, created_at + ` + GracePeriod + `)`
)

// Columns selects a once.Operation.
const Columns = `op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, due_at, fence,
	coalesce(owner, '') AS owner, coalesce(reason, '') AS reason, coalesce(error, '') AS error, outcome_unknown,
	coalesce(provider_ref, '') AS provider_ref, checkpoint, coalesce(outcome, '') AS outcome, result,
	cancel_requested, claims, attempts, expirations, failures, replays, ` + DeadlineAt + ` AS deadline_at,
	created_at, updated_at, claimed_at, first_sent_at, finished_at, expires_at,
	coalesce(location, '') AS location, coalesce(traceparent, '') AS traceparent`

// SetExpired is part of every UPDATE that can end an expired lease. The lease holder may have reached the provider,
// so the outcome becomes unknown. It changes nothing in a row that is not running.
const SetExpired = `
	outcome_unknown = outcome_unknown OR state = 'running',
	attempts = attempts + (state = 'running')::int,
	expirations = expirations + (state = 'running')::int,
	failures = failures + (state = 'running')::int,
	first_sent_at = coalesce(first_sent_at, CASE WHEN state = 'running' THEN claimed_at END)`

// Meter delegates to the global provider.
var Meter = otel.Meter("once")

// NewCounter defines a counter. Its name is a constant, so it is valid.
func NewCounter(name, help string) metric.Int64Counter {
	counter, _ := Meter.Int64Counter(name, metric.WithDescription(help))
	return counter
}

var replays = NewCounter("replays", "Duplicates served from a stored result.")

// RecordReplay counts a duplicate of a finished operation. It does nothing for any other operation.
func RecordReplay[K ~string](ctx context.Context, db DB, key K, source, requestID string) error {
	_, err := db.Exec(ctx, `
		WITH replayed AS (
			UPDATE /* schema */operations
			SET replays = replays + 1
			WHERE op_key = $1 AND state = 'done'
			RETURNING op_key, fence
		)
		INSERT INTO /* schema */operation_events (op_key, type, fence, source, detail)
		SELECT op_key, 'replayed', fence, nullif($2, ''),
			CASE WHEN $3 <> '' THEN jsonb_build_object('request_id', $3::text) END
		FROM replayed`, key, source, requestID)
	if err != nil {
		return fmt.Errorf("recording a replay of operation %s: %w", key, err)
	}
	replays.Add(ctx, 1, metric.WithAttributes(attribute.String("source", source)))
	return nil
}
