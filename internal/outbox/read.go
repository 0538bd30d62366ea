package outbox

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/apperr"
)

// Reader tells what is in the outbox.
type Reader struct{ pool *pgxpool.Pool }

// NewReader returns a reader on a pool.
func NewReader(pool *pgxpool.Pool) *Reader { return &Reader{pool: pool} }

// Entry is a message with where it stands.
type Entry struct {
	Message
	DispatchedAt *time.Time `db:"dispatched_at"`
	NotBefore    *time.Time `db:"not_before"` // of one that is left alone for a while
	AgainAt      *time.Time `db:"again_at"`   // when a person last had it published again
	LastError    *string    `db:"last_error"`
	RequestID    *string    `db:"request_id"` // of the HTTP request in which it was written; nil when there was none
}

// Lag is how long the message waited until it was published, since it was written
// or a person asked for it again; 0 while it waits.
func (e Entry) Lag() time.Duration {
	if e.DispatchedAt == nil {
		return 0
	}
	since := e.CreatedAt
	if e.AgainAt != nil {
		since = *e.AgainAt
	}
	return e.DispatchedAt.Sub(since)
}

// Status is where a message stands, in one word: published, parked after a
// failure, or pending.
func (e Entry) Status() string {
	switch {
	case e.DispatchedAt != nil:
		return "published"
	case e.Attempts > 0:
		return "parked"
	}
	return "pending"
}

const entryColumns = `id, topic, subject_type, subject_id, payload, created_at, attempts, dispatched_at,
	nullif(not_before, '-infinity') AS not_before, again_at, last_error, request_id`

// BySubject returns the newest messages about one thing, oldest first.
func (r *Reader) BySubject(ctx context.Context, subjectType, id string) ([]Entry, error) {
	rows, _ := r.pool.Query(ctx, `SELECT * FROM (SELECT `+entryColumns+` FROM outbox_messages
		WHERE subject_type = $1 AND subject_id = $2 ORDER BY id DESC LIMIT 200) newest ORDER BY id`, subjectType, id)
	entries, err := pgx.CollectRows(rows, pgx.RowToStructByName[Entry])
	if err != nil {
		return nil, fmt.Errorf("reading the messages about %s %s: %w", subjectType, id, err)
	}
	return entries, nil
}

// Get reads one message; a NotFound error when there is none, or none any more.
func (r *Reader) Get(ctx context.Context, id int64) (Entry, error) {
	rows, _ := r.pool.Query(ctx, `SELECT `+entryColumns+` FROM outbox_messages WHERE id = $1`, id)
	e, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Entry])
	if errors.Is(err, pgx.ErrNoRows) {
		return e, apperr.New(apperr.NotFound, "There is no such message, or it was published long ago and has been deleted.")
	}
	if err != nil {
		return e, fmt.Errorf("reading message %d: %w", id, err)
	}
	return e, nil
}

// Filter selects messages for a list, newest first. Empty fields do not filter.
type Filter struct {
	Status                 string // "pending", "parked" or "published"
	SubjectType, SubjectID string
	After                  int64 // only ids below it; 0 starts at the newest
	Limit                  int
}

// listSQL is the statement of List, for it and for the test of its plans.
func (f Filter) listSQL() (string, pgx.NamedArgs) {
	where := "true"
	switch f.Status {
	case "pending":
		where = "dispatched_at IS NULL"
	case "parked":
		where = "dispatched_at IS NULL AND attempts > 0"
	case "published":
		where = "dispatched_at IS NOT NULL"
	}
	if f.SubjectType != "" {
		where += " AND subject_type = @subject_type AND subject_id = @subject_id"
	}
	if f.After > 0 {
		where += " AND id < @after"
	}
	return `SELECT ` + entryColumns + ` FROM outbox_messages WHERE ` + where + ` ORDER BY id DESC LIMIT @limit`,
		pgx.NamedArgs{"subject_type": f.SubjectType, "subject_id": f.SubjectID, "after": f.After, "limit": f.Limit}
}

// List returns the messages of a filter.
func (r *Reader) List(ctx context.Context, f Filter) ([]Entry, error) {
	sql, args := f.listSQL()
	rows, _ := r.pool.Query(ctx, sql, args)
	entries, err := pgx.CollectRows(rows, pgx.RowToStructByName[Entry])
	if err != nil {
		return nil, fmt.Errorf("listing messages: %w", err)
	}
	return entries, nil
}

// Backlog is what has not been published yet.
type Backlog struct {
	Pending int64         `db:"pending"` // of them, parked ones too
	Parked  int64         `db:"parked"`
	Lag     time.Duration `db:"lag"` // how long the oldest one has waited, parked ones left out
}

// Backlog counts what waits, through the index that holds nothing else.
func (r *Reader) Backlog(ctx context.Context) (b Backlog, err error) {
	err = r.pool.QueryRow(ctx, `SELECT count(*), count(*) FILTER (WHERE attempts > 0),
		coalesce(clock_timestamp() - min(coalesce(again_at, created_at)) FILTER (WHERE attempts = 0), '0')
		FROM outbox_messages WHERE dispatched_at IS NULL`).Scan(&b.Pending, &b.Parked, &b.Lag)
	if err != nil {
		return b, fmt.Errorf("counting pending messages: %w", err)
	}
	return b, nil
}
