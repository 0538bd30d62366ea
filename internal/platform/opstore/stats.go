package opstore

import (
	"context"
	"time"

	"once"
)

// CountUnfinished returns the number of operations in each state other than Done.
func (q Queries) CountUnfinished(ctx context.Context) (map[once.State]int64, error) {
	return queryMap[once.State, int64](ctx, q.db, "counting unfinished operations",
		`SELECT state, count(*) FROM operations WHERE state <> 'done' GROUP BY state`)
}

// KindCount is the number of operations of one kind in one state.
type KindCount struct {
	Kind  string
	State once.State
	Count int64
}

// CountUnfinishedByKind is [Queries.CountUnfinished] for each kind.
func (q Queries) CountUnfinishedByKind(ctx context.Context) ([]KindCount, error) {
	return queryAll[KindCount](ctx, q.db, "counting unfinished operations",
		`SELECT kind, state, count(*) FROM operations WHERE state <> 'done' GROUP BY kind, state`)
}

// Holder summarizes the leases of one process.
type Holder struct {
	Owner      string
	Leases     int64
	Expired    int64 // how many of Leases have expired
	NextExpiry time.Time
	LastWrite  time.Time // latest claim or checkpoint
}

// Holders returns the processes that hold leases, sorted by name.
func (q Queries) Holders(ctx context.Context) ([]Holder, error) {
	return queryAll[Holder](ctx, q.db, "listing lease holders", `
		SELECT owner, count(*) AS leases, count(*) FILTER (WHERE due_at <= clock_timestamp()) AS expired,
			min(due_at) AS next_expiry, max(updated_at) AS last_write
		FROM operations
		WHERE `+isRunning+`
		GROUP BY owner
		ORDER BY owner`)
}

// AttentionSum is a subtotal of the onceadmin.AttentionGroup with the same Kind, Reason and Stuck.
type AttentionSum struct {
	Kind   string
	Reason once.Reason
	Stuck  bool
	Unit   string
	Sum    int64
}

// SumAttention totals a JSON member of Operation.Params, such as "amount", over the operations that need attention.
// Each value of the unit member, such as "currency", has its own sum. It skips operations without a unit,
// and values that are not nonnegative integers of at most 12 digits.
func (q Queries) SumAttention(ctx context.Context, member, unit string) ([]AttentionSum, error) {
	return queryAll[AttentionSum](ctx, q.db, "totaling operations that need attention", `
		SELECT kind, coalesce(reason, '') AS reason, state = 'stuck' AS stuck, params ->> $2::text AS unit,
			sum((params ->> $1::text)::bigint)::bigint
		FROM operations
		WHERE `+needsAttention+` AND params ->> $1 ~ '^[0-9]{1,12}$' AND params ->> $2 <> ''
		GROUP BY 1, 2, 3, 4
		ORDER BY unit`, member, unit)
}

// ReplayCount counts the replays of one minute that have the same kind and source. Package stats stores it as a row of
// stats_replays, so the JSON names must match that table's columns.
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
		FROM operation_events e
		JOIN operations o USING (op_key)
		WHERE e.type = 'replayed' AND e.at >= $1 AND e.at < $2
		GROUP BY 1, 2, 3`, from, to)
}
