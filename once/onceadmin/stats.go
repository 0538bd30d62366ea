package onceadmin

import (
	"context"
	"fmt"
	"time"
)

// ReplayCount counts the replays of one minute that have the same kind and source.
type ReplayCount struct {
	Minute time.Time `json:"minute"`
	Kind   string    `json:"kind"`
	Source string    `json:"source"`
	Count  int64     `json:"count"`
}

// CountReplays returns the number of replays per minute in [from, to).
func (q Queries) CountReplays(ctx context.Context, from, to time.Time) ([]ReplayCount, error) {
	return queryAll[ReplayCount](ctx, q.db, "counting replays", `
		SELECT date_trunc('minute', e.at) AS minute, o.kind, coalesce(e.source, '') AS source, count(*)
		FROM /* schema */operation_events e
		JOIN /* schema */operations o USING (op_key)
		WHERE e.type = 'replayed' AND e.at >= $1 AND e.at < $2
		GROUP BY 1, 2, 3`, from, to)
}

// Version returns an opaque value that changes when an event is added to any timeline.
func (q Queries) Version(ctx context.Context) (version string, err error) {
	// IDs are assigned before commit, so max(id) would miss an event that commits late.
	err = q.db.QueryRow(ctx, `
		SELECT coalesce(sum(id), 0)::text
		FROM (SELECT id FROM /* schema */operation_events ORDER BY at DESC LIMIT 100) latest`).Scan(&version)
	if err != nil {
		return "", fmt.Errorf("reading the timeline version: %w", err)
	}
	return version, nil
}
