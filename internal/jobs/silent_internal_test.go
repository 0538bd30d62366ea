package jobs

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
)

// The database does not answer. The sweeper gives the batch up and can begin another.
func TestASilentConnectionDoesNotStopTheSweeper(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	ctx := context.Background()
	tx, err := pool.Begin(ctx)
	require.NoError(t, err)
	defer tx.Rollback(ctx)
	_, err = tx.Exec(ctx, `LOCK TABLE operations`)
	require.NoError(t, err)
	quiet := slog.New(slog.DiscardHandler)
	inserter, err := NewInserter(pool, quiet)
	require.NoError(t, err)
	ops := operations.NewStore(pool, operations.Options{Owner: "worker/1"})
	sweeper := NewSweeper(ops, NewDispatcher(ops, inserter), quiet)
	sweeper.limit = 200 * time.Millisecond
	_, err = sweeper.RunOnce(ctx)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NoError(t, tx.Rollback(ctx))
	sweeper.limit = time.Minute
	_, err = sweeper.RunOnce(ctx)
	require.NoError(t, err)
}
