package actions

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
)

// requestLife is how long an action or a bulk may wait for a second person:
// whoever approves it should still know what it was about.
const requestLife = 24 * time.Hour

// Waiting is an action, or a bulk, that a second person may approve.
type Waiting struct {
	ID            string    `db:"id"` // act_… or blk_…
	Action        Name      `db:"action"`
	OpKey         *string   `db:"op_key"` // nil for a bulk
	SubjectType   string    `db:"subject_type"`
	SubjectID     string    `db:"subject_id"`
	Amount        int64     `db:"amount"`   // minor units; of a bulk, Tally tells
	Currency      string    `db:"currency"` // empty for a bulk
	Reason        string    `db:"reason"`
	RequestedName string    `db:"requested_name"`
	RequestedAt   time.Time `db:"requested_at"`
	Late          bool      `db:"late"` // nobody can approve it any more; it can be rejected
}

// IsBulk says whether it is a bulk.
func (w Waiting) IsBulk() bool { return w.OpKey == nil }

// WaitingAfter is a place in the list of what waits; the zero value is its start.
type WaitingAfter struct {
	At time.Time
	ID string
}

// tooLate is true of what has waited for longer than requestLife.
var tooLate = fmt.Sprintf(`requested_at <= clock_timestamp() - interval '%d hours'`, requestLife/time.Hour)

// waitingSQL is everything that nobody has decided.
var waitingSQL = `(SELECT *, ` + tooLate + ` AS late FROM (
	SELECT action_id AS id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_name, requested_at
		FROM action_requests WHERE state = 'open'
	UNION ALL SELECT id, action, NULL, 'bulk', id, 0, '', reason, started_name, started_at
		FROM bulks WHERE state = 'asked') undecided) waiting`

// Waiting lists what waits for a second person, the oldest first. What has waited for
// longer than requestLife stays on the list until somebody rejects it: whoever asked
// for it should learn that it was not done.
func (s *Service) Waiting(ctx context.Context, after WaitingAfter, limit int) ([]Waiting, error) {
	rows, _ := s.pool.Query(ctx, `SELECT id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_name, requested_at, late
		FROM `+waitingSQL+` WHERE (requested_at, id) > (@at, @id) ORDER BY requested_at, id LIMIT @limit`,
		pgx.NamedArgs{"at": after.At, "id": after.ID, "limit": limit})
	all, err := pgx.CollectRows(rows, pgx.RowToStructByName[Waiting])
	if err != nil {
		return nil, fmt.Errorf("listing what waits for a second person: %w", err)
	}
	return all, nil
}

// CountWaiting counts what a second person can still approve, up to a most.
func (s *Service) CountWaiting(ctx context.Context, most int) (n int, err error) {
	if err := s.pool.QueryRow(ctx, `SELECT count(*) FROM (SELECT 1 FROM `+waitingSQL+` WHERE NOT late LIMIT $1) counted`, most).Scan(&n); err != nil {
		return 0, fmt.Errorf("counting what waits for a second person: %w", err)
	}
	return n, nil
}

// askedBack is how much of the payment of a charge waits for a second person to give it
// back, in minor units.
func askedBack(ctx context.Context, q operations.Querier, charge operations.Key) (asked int64, err error) {
	rows, _ := q.Query(ctx, `SELECT coalesce(sum(amount), 0)::bigint FROM action_requests
		WHERE op_key = $1 AND action = $2 AND state = 'open' AND NOT (`+tooLate+`)`, charge, Refund)
	if asked, err = pgx.CollectExactlyOneRow(rows, pgx.RowTo[int64]); err != nil {
		return 0, fmt.Errorf("adding up the refunds that wait for a second person: %w", err)
	}
	return asked, nil
}

// waitedTooLong says whether what was asked for at a moment is over.
func waitedTooLong(ctx context.Context, q operations.Querier, asked time.Time) (late bool, err error) {
	rows, _ := q.Query(ctx, `SELECT `+tooLate+` FROM (SELECT $1::timestamptz AS requested_at) asked`, asked)
	if late, err = pgx.CollectExactlyOneRow(rows, pgx.RowTo[bool]); err != nil {
		return false, fmt.Errorf("reading the database clock: %w", err)
	}
	return late, nil
}
