package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"
)

// countLimit is how far a list is counted. Beyond it the planner's estimate is
// told: nobody acts upon the difference, and counting a million rows takes a
// second.
const countLimit = 10_000

// CountUpTo says how many rows a SELECT returns: exactly up to 10,000, and
// above that as the planner estimates it, with exact false. It asks the planner
// first, which reads no row, and counts only what may be few.
func CountUpTo(ctx context.Context, db DB, sql string, args pgx.NamedArgs) (n int64, exact bool, err error) {
	estimate, err := EstimateRows(ctx, db, sql, args)
	if err != nil || estimate > countLimit {
		return estimate, false, err
	}
	if err := db.QueryRow(ctx, `SELECT count(*) FROM (`+sql+` LIMIT `+strconv.Itoa(countLimit+1)+`) counted`, args).Scan(&n); err != nil {
		return 0, false, err
	}
	if n <= countLimit {
		return n, true, nil
	}
	return max(n, estimate), false, nil
}

// EstimateRows asks the planner how many rows a SELECT would return, without
// running it. It is as good as the statistics that autovacuum keeps.
func EstimateRows(ctx context.Context, db DB, sql string, args pgx.NamedArgs) (int64, error) {
	var out []byte
	if err := db.QueryRow(ctx, "EXPLAIN (FORMAT JSON) "+sql, args).Scan(&out); err != nil {
		return 0, fmt.Errorf("asking the planner: %w", err)
	}
	var plans []struct {
		Plan struct {
			Rows int64 `json:"Plan Rows"`
		}
	}
	if err := json.Unmarshal(out, &plans); err != nil {
		return 0, fmt.Errorf("reading the planner's answer: %w", err)
	}
	rows := int64(0)
	for _, p := range plans {
		rows += p.Plan.Rows
	}
	return rows, nil
}
