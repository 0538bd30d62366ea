package stats

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Repeated is how often operations of a kind were asked for again through one
// door, and the amount that each of those repeats would have moved.
type Repeated struct {
	Kind     string `db:"kind"`
	Source   string `db:"source"`
	Currency string `db:"currency"` // empty when their parameters name no amount
	Count    int64  `db:"count"`
	Saved    int64  `db:"saved"`  // those whose effect had happened, and would have happened again
	Amount   int64  `db:"amount"` // minor units, of the saved ones together
}

// repeatsSQL counts the repeats from @from up to, and without, @to. An operation
// is done before it is answered from its result, so its outcome stays what it is.
const repeatsSQL = `SELECT date_trunc('minute', e.at) AS minute, o.kind, coalesce(e.source, '') AS source, coalesce(o.params ->> 'currency', '') AS currency,
	count(*) AS count, count(*) FILTER (WHERE o.outcome = 'succeeded') AS saved,
	coalesce(sum(CASE WHEN o.outcome = 'succeeded' AND o.params ->> 'amount' ~ '^[0-9]{1,15}$' THEN (o.params ->> 'amount')::bigint END), 0)::bigint AS amount
	FROM operation_events e JOIN operations o USING (op_key) WHERE e.type = 'replayed' AND e.at >= @from AND e.at < @to GROUP BY 1, 2, 3, 4`

// countRepeats writes the minutes from one moment to another anew.
func countRepeats(ctx context.Context, tx pgx.Tx, args pgx.NamedArgs) error {
	if _, err := tx.Exec(ctx, `DELETE FROM stats_replays WHERE minute >= @from AND minute < @to`, args); err != nil {
		return fmt.Errorf("counting repeats again: %w", err)
	}
	if _, err := tx.Exec(ctx, `INSERT INTO stats_replays (minute, kind, source, currency, count, saved, amount) `+repeatsSQL, args); err != nil {
		return fmt.Errorf("counting repeats: %w", err)
	}
	return nil
}

// Repeats sums what was answered from stored results since a moment, which is
// rounded down to a minute. Minutes that may change no more are read as a Keeper
// counted them; the newest, and all where no Keeper runs, from the timeline.
func (r *Reader) Repeats(ctx context.Context, since time.Time) ([]Repeated, error) {
	var settled time.Time
	err := r.pool.QueryRow(ctx, `SELECT minute FROM stats_progress`).Scan(&settled)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return nil, fmt.Errorf("asking how far repeats are counted: %w", err)
	}
	since, settled = since.Truncate(time.Minute), settled.Truncate(time.Minute)
	if settled.Before(since) {
		settled = since
	}
	rows, _ := r.pool.Query(ctx, `SELECT kind, source, currency, sum(count)::bigint AS count, sum(saved)::bigint AS saved, sum(amount)::bigint AS amount
		FROM (SELECT * FROM stats_replays WHERE minute >= @since AND minute < @from UNION ALL `+repeatsSQL+`) minutes
		GROUP BY 1, 2, 3 ORDER BY 4 DESC, 1, 2, 3`, pgx.NamedArgs{"since": since, "from": settled, "to": "infinity"})
	found, err := pgx.CollectRows(rows, pgx.RowToStructByName[Repeated])
	if err != nil {
		return nil, fmt.Errorf("summing up repeats: %w", err)
	}
	return found, nil
}
