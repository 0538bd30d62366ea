package operations

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
)

// The sweeper asks at least twice a second, in every process. What it reads must be what is
// overdue, and not all that waits.
func TestTheSweeperReadsOnlyWhatIsOverdue(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	pool := dbtest.New(t)
	_, err := pool.Exec(ctx, `INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, start_by, retry_at, wait_reason)
		SELECT encode(sha256(n::text::bytea), 'hex'), 'charge', '{}', 'test', n::text, '{}', repeat('a', 64), 'waiting', now(), now() + interval '1 day', 'x'
		FROM generate_series(1, 3000) n`)
	require.NoError(t, err)
	_, err = pool.Exec(ctx, `ANALYZE operations`)
	require.NoError(t, err)
	rows, err := pool.Query(ctx, "EXPLAIN "+fmt.Sprintf(sweepSQL, 0.05, Kinds{Only: []string{"charge"}}, 200, 15.0))
	require.NoError(t, err)
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	plan := strings.Join(lines, "\n")
	require.Contains(t, plan, "Index Cond: (due_at <", plan)
}
