// Package outbox implements the transactional outbox pattern on PostgreSQL.
//
// [Append] stores a message in the caller's transaction, so the message exists if and only if the change it
// describes has committed. A [Relay] then dispatches it at least once, in no guaranteed order. Consumers must be
// idempotent. [Queries] reads messages for a dashboard.
//
// The package needs only the table in [Schema]. For what the shop does about each topic, see
// [shop/internal/effects].
package outbox

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
	"shop/internal/platform/telemetry"
)

// Schema is the SQL that creates this package's table. It is part of the baseline migration, so it cannot change.
//
//go:embed schema.sql
var Schema string

// Topic is the type of a message, such as "order.placed".
type Topic string

// Message is a stored message.
type Message struct {
	ID          int64 // a restore can reissue it, so do not derive idempotency keys from it
	Topic       Topic
	SubjectType string // type of the object that the message is about, such as "order"
	SubjectID   string
	Payload     json.RawMessage
	CreatedAt   time.Time
	Attempts    int    // failed dispatches
	Traceparent string // W3C trace context for consumers to continue; empty if Append was not traced
}

const messageColumns = `id, topic, subject_type, subject_id, payload, created_at, attempts,
	coalesce(traceparent, '') AS traceparent`

type requestIDKey struct{}

// WithRequestID returns a context in which Append tags messages with the ID of the request that caused them.
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}

// Append stores a message in tx. The payload is encoded as JSON.
func Append(ctx context.Context, tx pgx.Tx, topic Topic, subjectType, subjectID string, payload any) error {
	encoded, err := json.Marshal(payload)
	if err != nil {
		return fmt.Errorf("encoding the payload of %s: %w", topic, err)
	}
	requestID, _ := ctx.Value(requestIDKey{}).(string)
	_, err = tx.Exec(ctx, `
		INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, request_id, traceparent)
		VALUES ($1, $2, $3, $4, nullif($5, ''), nullif($6, ''))`,
		topic, subjectType, subjectID, encoded, requestID, telemetry.Traceparent(ctx))
	if err != nil {
		return fmt.Errorf("appending %s for %s %s: %w", topic, subjectType, subjectID, err)
	}
	return nil
}

// Republish makes a dispatched or parked message pending again. It returns the message's previous state,
// or ErrNotFound.
func Republish(ctx context.Context, tx pgx.Tx, id int64) (Entry, error) {
	previous, err := getEntry(ctx, tx, id, "FOR UPDATE")
	if err != nil {
		return previous, err
	}
	_, err = tx.Exec(ctx, `
		UPDATE outbox_messages
		SET dispatched_at = NULL, republished_at = clock_timestamp(), retry_at = '-infinity', attempts = 0
		WHERE id = $1`, id)
	if err != nil {
		return previous, fmt.Errorf("republishing message %d: %w", id, err)
	}
	return previous, nil
}

// Purge deletes up to limit messages that were dispatched more than age ago, and returns the number deleted.
func Purge(ctx context.Context, db postgres.DB, age time.Duration, limit int) (int, error) {
	tag, err := db.Exec(ctx, `
		DELETE FROM outbox_messages
		WHERE id IN (
			SELECT id
			FROM outbox_messages
			WHERE dispatched_at < (SELECT clock_timestamp() - $1::interval)
			ORDER BY dispatched_at
			LIMIT $2
			FOR UPDATE SKIP LOCKED
		)`, age, limit)
	if err != nil {
		return 0, fmt.Errorf("purging dispatched messages: %w", err)
	}
	return int(tag.RowsAffected()), nil
}
