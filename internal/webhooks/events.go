package webhooks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

// Event is a published event.
type Event struct {
	PublicID string // evt_…; also the webhook-id header
	Merchant string
	Type     string
	Body     string // JSON
}

const eventColumns = `public_id, merchant, type, body`

// TypeMissed is the apperr.Error.Type for a cursor that is older than the retained events.
const TypeMissed = "events-missed"

var errEventNotFound error = apperr.New(apperr.NotFound, "Event not found.")

// insertEvents stores drafts in order and returns the events that are new.
func insertEvents(ctx context.Context, tx pgx.Tx, drafts []draft) (inserted []Event, err error) {
	records := make([]map[string]any, len(drafts))
	for i, d := range drafts {
		records[i] = map[string]any{
			"public_id": d.id, "message_id": d.message.ID, "merchant": d.order.Merchant,
			"type": d.message.Topic, "body": d.body,
		}
	}

	var batch pgx.Batch
	// Lock in a separate statement, or a sequence number could be drawn before the lock is granted.
	batch.Queue(`SELECT pg_advisory_xact_lock(hashtextextended('merchant_events', 0))`)
	batch.Queue(`
		INSERT INTO merchant_events (public_id, message_id, merchant, type, body)
		SELECT public_id, message_id, merchant, type, body
		FROM json_populate_recordset(NULL::merchant_events, $1) WITH ORDINALITY
		ORDER BY ordinality
		ON CONFLICT (public_id) DO NOTHING
		RETURNING `+eventColumns, records,
	).Query(func(rows pgx.Rows) (err error) {
		inserted, err = pgx.CollectRows(rows, pgx.RowToStructByName[Event])
		return err
	})
	if err := tx.SendBatch(ctx, &batch).Close(); err != nil {
		return nil, fmt.Errorf("publishing %d events: %w", len(drafts), err)
	}
	return inserted, nil
}

func findEvent(ctx context.Context, db postgres.DB, merchant, id string) (Event, error) {
	rows, _ := db.Query(ctx, `
		SELECT `+eventColumns+`
		FROM merchant_events
		WHERE merchant = $1 AND public_id = $2`, merchant, id)
	event, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Event])
	if errors.Is(err, pgx.ErrNoRows) {
		return event, errEventNotFound
	}
	if err != nil {
		return event, fmt.Errorf("reading event %s: %w", id, err)
	}
	return event, nil
}

// Events returns up to limit of a merchant's events, oldest first, starting after the given event ID, if any.
// It returns apperr.NotFound for an unknown ID, and an error of type TypeMissed if later events were purged.
func Events(ctx context.Context, db postgres.DB, merchant, after string, limit int) ([]Event, error) {
	seq, err := resolveCursor(ctx, db, merchant, after)
	if err != nil {
		return nil, err
	}
	rows, _ := db.Query(ctx, `
		SELECT `+eventColumns+`
		FROM merchant_events
		WHERE merchant = $1 AND seq > $2
		ORDER BY seq
		LIMIT $3`, merchant, seq, limit)
	events, err := pgx.CollectRows(rows, pgx.RowToStructByName[Event])
	if err != nil {
		return nil, fmt.Errorf("listing the events of %s: %w", merchant, err)
	}
	return events, nil
}

// resolveCursor returns the sequence number after which a page starts. The last purged event remains a valid
// cursor, because a client that stopped there has missed nothing.
func resolveCursor(ctx context.Context, db postgres.DB, merchant, after string) (int64, error) {
	var seq, purgedSeq int64
	var purgedID string
	err := db.QueryRow(ctx, `
		SELECT coalesce(e.seq, 0), coalesce(p.seq, 0), coalesce(p.public_id, '')
		FROM (SELECT) one
		LEFT JOIN merchant_events e ON e.merchant = $1 AND e.public_id = $2
		LEFT JOIN last_purged_events p ON p.merchant = $1`, merchant, after).Scan(&seq, &purgedSeq, &purgedID)
	switch {
	case err != nil:
		return 0, fmt.Errorf("resolving cursor %s: %w", after, err)
	case seq > purgedSeq:
		return seq, nil
	case after == "" || after == purgedID:
		return purgedSeq, nil
	case purgedID == "":
		return 0, errEventNotFound
	}
	return 0, apperr.New(apperr.Invalid, "Events are kept for 30 days, and some after this cursor have been deleted. "+
		"Start again without a cursor, and list orders to catch up.").WithType(TypeMissed)
}

// PurgeEvents deletes up to limit events that were published more than age ago, and returns the number deleted.
func PurgeEvents(ctx context.Context, db postgres.DB, age time.Duration, limit int) (n int, err error) {
	err = db.QueryRow(ctx, `
		WITH expired AS (
			SELECT public_id
			FROM merchant_events
			WHERE created_at < (SELECT clock_timestamp() - $1::interval)
			ORDER BY created_at
			LIMIT $2
			FOR UPDATE SKIP LOCKED
		), deleted AS (
			DELETE FROM merchant_events
			WHERE public_id IN (SELECT public_id FROM expired)
			RETURNING merchant, seq, public_id
		), cursors AS (
			INSERT INTO last_purged_events AS p (merchant, seq, public_id)
			SELECT DISTINCT ON (merchant) merchant, seq, public_id
			FROM deleted
			ORDER BY merchant, seq DESC
			ON CONFLICT (merchant) DO UPDATE SET seq = excluded.seq, public_id = excluded.public_id
			WHERE p.seq < excluded.seq
		)
		SELECT count(*) FROM deleted`, age, limit).Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("purging events: %w", err)
	}
	return n, nil
}
