package stats

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/opstore"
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
	recent, err := opstore.NewQueries(db).CountReplays(ctx, final, now)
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
