package onceadmin

import (
	"context"
	"fmt"
	"time"
)

// CountReplaysParams are the parameters of [Queries.CountReplays].
type CountReplaysParams struct {
	From, To time.Time // To is exclusive
	GroupBy  string    // optional member of Operation.Params to group by, such as "currency"
	Sum      string    // optional member of Operation.Params to add up; only nonnegative integers count
}

// ReplayCount counts the replays of one minute that have the same kind, source and group.
type ReplayCount struct {
	Minute    time.Time
	Kind      string
	Source    string
	Group     string
	Count     int64
	Succeeded int64 // replays of an operation that succeeded
	Sum       int64 // over the Succeeded replays
}

// CountReplays returns the number of replays per minute.
func (q Queries) CountReplays(ctx context.Context, p CountReplaysParams) ([]ReplayCount, error) {
	return queryAll[ReplayCount](ctx, q.db, "counting replays", `
		SELECT date_trunc('minute', e.at) AS minute, o.kind, coalesce(e.source, '') AS source,
			coalesce(o.params ->> $3::text, '') AS "group",
			count(*), count(*) FILTER (WHERE o.outcome = 'succeeded') AS succeeded,
			coalesce(sum((o.params ->> $4::text)::bigint)
				FILTER (WHERE o.outcome = 'succeeded' AND o.params ->> $4 ~ '^[0-9]{1,12}$'), 0)::bigint AS sum
		FROM operation_events e
		JOIN operations o USING (op_key)
		WHERE e.type = 'replayed' AND e.at >= $1 AND e.at < $2
		GROUP BY 1, 2, 3, 4`, p.From, p.To, p.GroupBy, p.Sum)
}

// Version returns an opaque value that changes when an event is added to any timeline.
func (q Queries) Version(ctx context.Context) (version string, err error) {
	// IDs are assigned before commit, so max(id) would miss an event that commits late.
	err = q.db.QueryRow(ctx, `
		SELECT coalesce(sum(id), 0)::text
		FROM (SELECT id FROM operation_events ORDER BY at DESC LIMIT 100) latest`).Scan(&version)
	if err != nil {
		return "", fmt.Errorf("reading the timeline version: %w", err)
	}
	return version, nil
}
