package once_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
)

func TestBatch_SharesOneCallBetweenClaimableOperations(t *testing.T) {
	f := newFixture(t)
	done, held, lost, kept := f.plan(1), f.plan(2), f.plan(3), f.plan(4)
	require.NoError(t, complete(ctx, f.claim(done)))
	f.claim(held)
	batch, err := f.ClaimBatch(ctx, onceadmin.SourceQueue, done, lost, held, kept, lost)
	require.NoError(t, err)
	require.Len(t, batch, 2)

	calls := 0
	count := func(ctx context.Context) (once.CallInfo, error) { calls++; return send(ctx) }
	require.NoError(t, batch.Call(ctx, count))
	require.Equal(t, 1, calls)

	f.makeDue(lost)
	require.ErrorIs(t, complete(ctx, batch[0]), once.ErrLeaseLost)
	require.NoError(t, complete(ctx, batch[1]))
	require.Contains(t, f.eventTypes(kept), onceadmin.EventProviderCall)
}

func TestBatch_RenewsEveryLease(t *testing.T) {
	f := newFixture(t).withTTL(10 * time.Second)
	batch, err := f.ClaimBatch(ctx, onceadmin.SourceQueue, f.plan(1), f.plan(2))
	require.NoError(t, err)
	require.Len(t, batch, 2)
	require.NoError(t, batch.Call(ctx, func(ctx context.Context) (once.CallInfo, error) {
		for _, lease := range batch {
			renewed := func() bool { return f.get(lease.Key).DueAt.After(*lease.DueAt) }
			require.Eventually(t, renewed, time.Minute, 50*time.Millisecond)
		}
		return send(ctx)
	}))
}
