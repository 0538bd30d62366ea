package operations_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
)

func TestCommands_RespectLeasesAndFencingTokens(t *testing.T) {
	f := newFixture(t)
	commands := operations.NewCommands(f.pool)
	cancel := operations.AbandonParams{Outcome: operations.Canceled, Error: "no longer needed"}
	key := f.plan(1)
	outdated := f.get(key)
	lease := f.claim(key)
	require.ErrorIs(t, commands.Requeue(ctx, f.get(key)), operations.ErrStateChanged)
	require.ErrorIs(t, commands.Abandon(ctx, f.get(key), cancel), operations.ErrStateChanged)

	require.NoError(t, lease.MarkStuck(ctx, operations.StuckParams{Error: "timeout", OutcomeUnknown: true}, nil))
	require.ErrorIs(t, commands.Abandon(ctx, outdated, cancel), operations.ErrStateChanged)
	require.NoError(t, commands.Abandon(ctx, f.get(key), cancel))
	require.Equal(t, operations.Canceled, f.get(key).Outcome)
	require.ErrorIs(t, commands.Requeue(ctx, f.get(key)), operations.ErrStateChanged)
}

func TestCommands_RequestCancelLeavesTheOutcomeToTheHandler(t *testing.T) {
	f := newFixture(t)
	commands, key := operations.NewCommands(f.pool), f.plan(1)
	outdated := f.get(key)
	lease := f.claim(key)
	require.ErrorIs(t, commands.RequestCancel(ctx, f.get(key)), operations.ErrStateChanged)
	require.NoError(t, lease.MarkStuck(ctx, operations.StuckParams{Error: "timeout", OutcomeUnknown: true}, nil))
	require.ErrorIs(t, commands.RequestCancel(ctx, outdated), operations.ErrStateChanged)
	require.False(t, f.get(key).CancelRequested)

	require.NoError(t, commands.RequestCancel(ctx, f.get(key)))
	require.Equal(t, operations.Pending, f.get(key).State)
	lease = f.claim(key)
	require.True(t, lease.CancelRequested)
	require.True(t, lease.OutcomeUnknown)

	require.NoError(t, complete(ctx, lease))
	require.True(t, f.get(key).Succeeded())
	require.True(t, f.get(key).CancelRequested)
	require.ErrorIs(t, commands.RequestCancel(ctx, f.get(key)), operations.ErrStateChanged)
}

func TestCommands_RescheduleSelectsByReason(t *testing.T) {
	f := newFixture(t)
	for _, reason := range []operations.Reason{"outage", "processing"} {
		require.NoError(t, f.claim(f.plan(reason)).Wait(ctx, operations.WaitParams{After: time.Hour, Reason: reason}))
	}
	_, err := operations.NewCommands(f.pool).
		Reschedule(ctx, operations.RescheduleParams{Reasons: []operations.Reason{"outage"}})
	require.NoError(t, err)
	due := f.sweep()
	require.Len(t, due, 1)
	require.EqualValues(t, "outage", due[0].Reason)
}

func TestCommands_FirstSwapResultWins(t *testing.T) {
	f := newFixture(t)
	key := f.plan(1)
	require.NoError(t, complete(ctx, f.claim(key)))
	for _, replacement := range []string{"first", "second"} {
		op, err := operations.NewCommands(f.pool).SwapResult(ctx, key, "ok", replacement)
		require.NoError(t, err)
		require.JSONEq(t, `"first"`, string(op.Result))
	}
}
