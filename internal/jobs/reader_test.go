package jobs_test

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/jobs"
	"shop/internal/operations"
)

// docs/peers.md row 97: a job that was taken from a dead process says so, and
// every attempt that failed is told.
func TestRow97_TheJobsOfAnOperationTellTheirAttempts(t *testing.T) {
	t.Parallel()
	pool, ctx := dbtest.New(t), context.Background()
	client, err := jobs.NewInserter(pool, slog.New(slog.NewTextHandler(io.Discard, nil)))
	require.NoError(t, err)
	mine, other := operations.Key(strings.Repeat("a", 64)), operations.Key(strings.Repeat("b", 64))
	for _, key := range []operations.Key{mine, other, mine} {
		_, err := client.Insert(ctx, jobs.ChargeOrderArgs{OpKey: key}, nil)
		require.NoError(t, err)
	}
	_, err = pool.Exec(ctx, `UPDATE river_job SET state = 'retryable', attempt = 2, attempted_at = now(), attempted_by = '{worker-1,worker-2}',
		metadata = '{"river:rescue_count": 1}', errors = ARRAY['{"at":"2026-11-30T10:00:00Z","attempt":1,"error":"reset"}'::jsonb]
		WHERE id = (SELECT min(id) FROM river_job)`)
	require.NoError(t, err)
	found, err := jobs.NewReader(pool).Deliveries(ctx, mine)
	require.NoError(t, err)
	require.Len(t, found, 2, "the jobs of this operation and no other")
	first, second := found[0], found[1]
	require.Equal(t, "charge_order", first.Kind)
	require.Equal(t, "retryable", first.State)
	require.Equal(t, 1, first.Rescues)
	require.Equal(t, []string{"worker-1", "worker-2"}, first.AttemptedBy)
	require.Len(t, first.Errors, 1)
	require.Equal(t, "reset", first.Errors[0].Error)
	require.Less(t, first.ID, second.ID)
	require.Equal(t, "available", second.State)
	require.Empty(t, second.Errors)
	none, err := jobs.NewReader(pool).Deliveries(ctx, operations.Key(strings.Repeat("c", 64)))
	require.NoError(t, err)
	require.Empty(t, none)
}
