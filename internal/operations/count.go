package operations

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
)

// Count says how many operations a filter selects; exact is false for the
// planner's estimate, which is told above 10,000, and of a text in errors always:
// no index holds it, so to count them is to read every one.
func (s *Store) Count(ctx context.Context, f Filter) (n int64, exact bool, err error) {
	where, args := f.where()
	if f.Error != "" {
		n, err = postgres.EstimateRows(ctx, s.pool, `SELECT FROM operations WHERE `+where, args)
		return n, false, err
	}
	n, exact, err = postgres.CountUpTo(ctx, s.pool, `SELECT FROM operations WHERE `+where, args)
	if err != nil {
		return 0, false, fmt.Errorf("counting operations: %w", err)
	}
	return n, exact, nil
}

// StateCount is how many operations are in a state.
type StateCount struct {
	State State `db:"state"`
	Count int64 `db:"count"`
}

// OpenCounts counts the operations that are not done, by state, through the
// index that holds no others.
func (s *Store) OpenCounts(ctx context.Context) ([]StateCount, error) {
	rows, _ := s.pool.Query(ctx, `SELECT state, count(*) AS count FROM operations WHERE state <> 'done' GROUP BY state ORDER BY state`)
	counts, err := pgx.CollectRows(rows, pgx.RowToStructByName[StateCount])
	if err != nil {
		return nil, fmt.Errorf("counting open operations: %w", err)
	}
	return counts, nil
}
