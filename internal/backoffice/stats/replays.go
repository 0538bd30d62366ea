package stats

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once/onceadmin"
	"shop/internal/platform/postgres"
)

// ReplayTotal counts the replays that have the same kind, source and currency.
type ReplayTotal struct {
	Kind      string
	Source    string
	Currency  string // empty if the operations have no amount
	Count     int64
	Prevented int64 // replays of a successful operation, each of which prevented a duplicate effect
	Amount    int64 // total of the prevented duplicates, in minor units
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
		SELECT kind, source, currency, sum(count)::bigint, sum(prevented)::bigint, sum(amount)::bigint
		FROM (
			SELECT * FROM stats_replays WHERE minute >= $1 AND minute < $2
			UNION ALL
			SELECT * FROM jsonb_populate_recordset(NULL::stats_replays, $3)
		) minutes
		GROUP BY 1, 2, 3
		ORDER BY 4 DESC, 1, 2, 3`, since, final, recent)
	totals, err := pgx.CollectRows(rows, pgx.RowToStructByPos[ReplayTotal])
	if err != nil {
		return nil, fmt.Errorf("totaling replays: %w", err)
	}
	return totals, nil
}

// countReplays returns the rows of stats_replays for [from, to).
func countReplays(ctx context.Context, db postgres.DB, from, to time.Time) ([]map[string]any, error) {
	counts, err := onceadmin.NewQueries(db).CountReplays(ctx,
		onceadmin.CountReplaysParams{From: from, To: to, GroupBy: "currency", Sum: "amount"})
	records := make([]map[string]any, len(counts))
	for i, c := range counts {
		records[i] = map[string]any{
			"minute": c.Minute, "kind": c.Kind, "source": c.Source, "currency": c.Group,
			"count": c.Count, "prevented": c.Succeeded, "amount": c.Sum,
		}
	}
	return records, err
}
