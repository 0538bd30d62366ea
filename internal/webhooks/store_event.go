package webhooks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/outbox"
	"shop/internal/platform/apperr"
)

// eventRow is an event that is about to be written.
type eventRow struct {
	Event
	message outbox.Message
	orderID int64
}

// publishing is the advisory lock under which events get their numbers.
const publishing = 0x73686f7065767473 // "shopevts"

const eventColumns = `seq, public_id, merchant, type, body`

func scanEvent(row pgx.CollectableRow) (e Event, err error) {
	err = row.Scan(&e.Seq, &e.PublicID, &e.Merchant, &e.Type, &e.Body)
	return e, err
}

// insertEvents writes events in their order and returns those that are new.
func insertEvents(ctx context.Context, tx pgx.Tx, rows []eventRow) ([]Event, error) {
	batch := &pgx.Batch{}
	// The lock is a statement of its own: a number that is drawn in the same
	// statement could be drawn before the wait.
	batch.Queue(`SELECT pg_advisory_xact_lock($1)`, int64(publishing))
	var fresh []Event
	for _, r := range rows {
		batch.Queue(`INSERT INTO merchant_events (public_id, message_id, merchant, order_id, type, body, occurred_at)
			VALUES (@public_id, @message, @merchant, @order, @type, @body, @at) ON CONFLICT (message_id) DO NOTHING RETURNING `+eventColumns,
			pgx.NamedArgs{"public_id": r.PublicID, "message": r.message.ID, "merchant": r.Merchant, "order": r.orderID, "type": r.Type,
				"body": r.Body, "at": r.message.CreatedAt}).Query(func(found pgx.Rows) error {
			inserted, err := pgx.CollectRows(found, scanEvent)
			fresh = append(fresh, inserted...)
			return err
		})
	}
	if err := tx.SendBatch(ctx, batch).Close(); err != nil {
		return nil, fmt.Errorf("publishing %d events: %w", len(rows), err)
	}
	return fresh, nil
}

// TypeMissed is the type of the problem that events were missed.
const TypeMissed = "events-missed"

// placeSQL finds the event at which a reader has stopped, and the last one of
// the merchant's that was deleted.
const placeSQL = `SELECT e.seq, f.seq, coalesce(f.public_id = @after, false) FROM (SELECT) one
	LEFT JOIN merchant_events e ON e.merchant = @merchant AND e.public_id = @after
	LEFT JOIN last_purged_events f ON f.merchant = @merchant`

// place returns the number after which a reader goes on. Events are kept for a
// month; who stopped at the last one that was deleted has missed none.
func place(ctx context.Context, pool *pgxpool.Pool, merchant, after string) (int64, error) {
	var known, forgotten *int64
	var last bool
	if err := pool.QueryRow(ctx, placeSQL, pgx.NamedArgs{"merchant": merchant, "after": after}).Scan(&known, &forgotten, &last); err != nil {
		return 0, fmt.Errorf("looking for the event %s: %w", after, err)
	}
	switch {
	case last:
		return *forgotten, nil
	case known != nil && (forgotten == nil || *forgotten < *known):
		return *known, nil
	case forgotten == nil:
		return 0, noEvent()
	}
	return 0, apperr.New(apperr.Invalid, "Events that came after this one have been deleted: they are kept for 30 days. Begin again without after, and read the orders themselves for what was before.").
		OfType(TypeMissed)
}

// Events lists at most limit events of a merchant after the one with the given
// id, oldest first; after "" is the beginning. The error is NotFound when there
// is no such event, and Invalid with TypeMissed when one that came after it has
// been deleted.
func Events(ctx context.Context, pool *pgxpool.Pool, merchant, after string, limit int) ([]Event, error) {
	seq := int64(-1)
	if after != "" {
		var err error
		if seq, err = place(ctx, pool, merchant, after); err != nil {
			return nil, err
		}
	}
	// The beginning is behind what was deleted: one that was kept from before leads nowhere.
	rows, _ := pool.Query(ctx, `SELECT `+eventColumns+` FROM merchant_events WHERE merchant = $1
		AND seq > greatest($2::bigint, CASE WHEN $2::bigint < 0 THEN (SELECT seq FROM last_purged_events WHERE merchant = $1) END) ORDER BY seq LIMIT $3`,
		merchant, seq, limit)
	events, err := pgx.CollectRows(rows, scanEvent)
	if err != nil {
		return nil, fmt.Errorf("listing the events of %s: %w", merchant, err)
	}
	return events, nil
}

// querier is what a pool and a transaction have in common.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

func noEvent() error { return apperr.New(apperr.NotFound, "There is no such event.") }

func findEvent(ctx context.Context, q querier, publicID string) (Event, error) {
	rows, _ := q.Query(ctx, `SELECT `+eventColumns+` FROM merchant_events WHERE public_id = $1`, publicID)
	e, err := pgx.CollectExactlyOneRow(rows, scanEvent)
	if errors.Is(err, pgx.ErrNoRows) {
		return Event{}, noEvent()
	}
	if err != nil {
		return Event{}, fmt.Errorf("reading event %s: %w", publicID, err)
	}
	return e, nil
}

// forgetSQL deletes the oldest events and remembers the last of each merchant. An
// event whose message was published again stays as long as the message: another
// repeat of that would be told to merchants as something new.
const forgetSQL = `
WITH old AS (
	SELECT seq FROM merchant_events e WHERE created_at < (SELECT clock_timestamp() - make_interval(secs => $1))
		AND NOT EXISTS (SELECT FROM outbox_messages m WHERE m.id = e.message_id
			AND (dispatched_at IS NULL OR dispatched_at >= clock_timestamp() - make_interval(secs => $1)))
	ORDER BY created_at LIMIT $2 FOR UPDATE SKIP LOCKED
), gone AS (
	DELETE FROM merchant_events WHERE seq IN (SELECT seq FROM old) RETURNING merchant, seq, public_id
), remembered AS (
	INSERT INTO last_purged_events AS f (merchant, seq, public_id)
	SELECT DISTINCT ON (merchant) merchant, seq, public_id FROM gone ORDER BY merchant, seq DESC
	ON CONFLICT (merchant) DO UPDATE SET seq = excluded.seq, public_id = excluded.public_id WHERE f.seq < excluded.seq
)
SELECT count(*) FROM gone`

// ForgetEvents deletes at most limit events that were published so long ago. Who
// has read up to the last one of them can go on from there.
func ForgetEvents(ctx context.Context, pool *pgxpool.Pool, after time.Duration, limit int) (n int, err error) {
	if err := pool.QueryRow(ctx, forgetSQL, after.Seconds(), limit).Scan(&n); err != nil {
		return 0, fmt.Errorf("forgetting old events: %w", err)
	}
	return n, nil
}
