package stats

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
)

// ReplayTotal counts the replays that have the same kind and source.
type ReplayTotal struct {
	Kind   string
	Source string
	Count  int64
}

// Replays returns the totals from the minute that contains since until now, largest first.
// Minutes whose rollups are missing or not yet final are counted from the timeline.
func Replays(ctx context.Context, db postgres.DB, since time.Time) ([]ReplayTotal, error) {
	since = since.Truncate(time.Minute)
	var final, now time.Time
	err := db.QueryRow(ctx, `
		SELECT greatest($1, date_trunc('minute', max(minute))), clock_timestamp()
		FROM stats_progress`, since).Scan(&final, &now)
	if err != nil {
		return nil, fmt.Errorf("reading the aggregator's progress: %w", err)
	}
	recent, err := countReplays(ctx, db, final, now)
	if err != nil {
		return nil, err
	}

	rows, _ := db.Query(ctx, `
		SELECT kind, source, sum(count)::bigint AS count
		FROM (
			SELECT * FROM stats_replays WHERE minute >= $1 AND minute < $2
			UNION ALL
			SELECT * FROM jsonb_populate_recordset(NULL::stats_replays, $3)
		) minutes
		GROUP BY 1, 2
		ORDER BY 3 DESC, 1, 2`, since, final, recent)
	totals, err := pgx.CollectRows(rows, pgx.RowToStructByName[ReplayTotal])
	if err != nil {
		return nil, fmt.Errorf("totaling replays: %w", err)
	}
	return totals, nil
}

// replayCount counts the replays of one minute that have the same kind and source. It is a row of stats_replays.
type replayCount struct {
	Minute time.Time `json:"minute"`
	Kind   string    `json:"kind"`
	Source string    `json:"source"`
	Count  int64     `json:"count"`
}

// countReplays returns the number of replays per minute in [from, to).
func countReplays(ctx context.Context, db postgres.DB, from, to time.Time) ([]replayCount, error) {
	rows, _ := db.Query(ctx, `
		SELECT date_trunc('minute', e.at) AS minute, o.kind, coalesce(e.source, '') AS source, count(*)
		FROM operation_events e
		JOIN operations o USING (op_key)
		WHERE e.type = 'replayed' AND e.at >= $1 AND e.at < $2
		GROUP BY 1, 2, 3`, from, to)
	counts, err := pgx.CollectRows(rows, pgx.RowToStructByName[replayCount])
	if err != nil {
		return nil, fmt.Errorf("counting replays: %w", err)
	}
	return counts, nil
}
