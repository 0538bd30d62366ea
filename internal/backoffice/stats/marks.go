package stats

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Marks say how far everything has come that the dashboard shows. While they stay
// the same, a page that was true is still true, but for the time that passes.
type Marks struct {
	Events  int64  `db:"events"`  // of operations
	Waiting string `db:"waiting"` // for a second person
	Others  string `db:"others"`  // what people did, bulks, messages that are not published, breakers
}

// marksSQL reads the ends of indexes, however long they are. An id is drawn before
// its row commits, so a lower one can appear after a higher one: the newest hundred
// are summed up, which changes with each, and not only the last is read.
const marksSQL = `SELECT
	(SELECT coalesce(sum(id), 0)::bigint FROM (SELECT id FROM operation_events ORDER BY id DESC LIMIT 100) newest) AS events,
	concat_ws(' ', (SELECT string_agg(action_id, ' ') FROM (SELECT action_id FROM action_requests WHERE state = 'open' ORDER BY requested_at DESC LIMIT 100) newest),
		(SELECT string_agg(id, ' ') FROM (SELECT id FROM bulks WHERE state = 'asked' ORDER BY started_at DESC, id DESC LIMIT 100) newest)) AS waiting,
	concat((SELECT sum(id) FROM (SELECT id FROM audit_entries ORDER BY id DESC LIMIT 100) newest), '/',
		(SELECT string_agg(concat(id, '.', state, '.', items), ' ') FROM (SELECT id, state,
			(SELECT string_agg(concat(state, items), ' ' ORDER BY plan, state, currency) FROM bulk_counts WHERE bulk_id = bulks.id) AS items
			FROM bulks ORDER BY created_at DESC, id DESC LIMIT 10) newest), '/',
		(SELECT string_agg(concat(id, '.', attempts), ' ') FROM (SELECT id, attempts FROM outbox_messages WHERE dispatched_at IS NULL ORDER BY id DESC LIMIT 100) newest), '/',
		(SELECT string_agg(concat(owner, ' ', breaker, ' ', paused_until > clock_timestamp()), ' ' ORDER BY owner)
			FROM provider_health WHERE seen_at > clock_timestamp() - interval '30 s')) AS others`

// Marks reads them in one statement.
func (r *Reader) Marks(ctx context.Context) (Marks, error) {
	rows, _ := r.pool.Query(ctx, marksSQL)
	m, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Marks])
	if err != nil {
		return Marks{}, fmt.Errorf("reading how far everything has come: %w", err)
	}
	return m, nil
}
