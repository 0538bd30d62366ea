package onceadmin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
)

func TestCommands_RespectLeasesAndFencingTokens(t *testing.T) {
	f := newFixture(t)
	commands := onceadmin.NewCommands(f.pool)
	cancel := once.AbandonParams{Outcome: once.Canceled, Error: "no longer needed"}
	key := f.plan(1)
	outdated := f.get(key)
	lease := f.claim(key)
	require.ErrorIs(t, commands.Requeue(ctx, f.get(key)), onceadmin.ErrStateChanged)
	require.ErrorIs(t, commands.Abandon(ctx, f.get(key), cancel), onceadmin.ErrStateChanged)

	require.NoError(t, lease.MarkStuck(ctx, once.StuckParams{Error: "timeout", OutcomeUnknown: true}, nil))
	require.ErrorIs(t, commands.Abandon(ctx, outdated, cancel), onceadmin.ErrStateChanged)
	require.NoError(t, commands.Abandon(ctx, f.get(key), cancel))
	require.Equal(t, once.Canceled, f.get(key).Outcome)
	require.ErrorIs(t, commands.Requeue(ctx, f.get(key)), onceadmin.ErrStateChanged)
}

func TestCommands_RequestCancelLeavesTheOutcomeToTheHandler(t *testing.T) {
	f := newFixture(t)
	commands, key := onceadmin.NewCommands(f.pool), f.plan(1)
	outdated := f.get(key)
	lease := f.claim(key)
	require.ErrorIs(t, commands.Abandon(ctx, f.get(key)), onceadmin.ErrStateChanged)
	require.NoError(t, lease.MarkStuck(ctx, once.StuckParams{Error: "timeout", OutcomeUnknown: true}, nil))
	require.ErrorIs(t, commands.Abandon(ctx, outdated), onceadmin.ErrStateChanged)
	require.False(t, f.get(key).CancelRequested)

	require.NoError(t, commands.Abandon(ctx, f.get(key)))
	require.Equal(t, once.Pending, f.get(key).State)
	lease = f.claim(key)
	require.True(t, lease.CancelRequested)
	require.True(t, lease.OutcomeUnknown)

	require.NoError(t, complete(ctx, lease))
	require.True(t, f.get(key).Succeeded())
	require.True(t, f.get(key).CancelRequested)
	require.ErrorIs(t, commands.Abandon(ctx, f.get(key)), onceadmin.ErrStateChanged)
}

func TestCommands_RescheduleSelectsByReason(t *testing.T) {
	f := newFixture(t)
	for _, reason := range []once.Reason{"outage", "processing"} {
		require.NoError(t, f.claim(f.plan(reason)).Wait(ctx, once.WaitParams{After: time.Hour, Reason: reason}))
	}
	_, err := onceadmin.NewCommands(f.pool).
		Reschedule(ctx, onceadmin.RescheduleParams{Reasons: []once.Reason{"outage"}})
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
		op, err := onceadmin.NewCommands(f.pool).SwapResult(ctx, key, "ok", replacement)
		require.NoError(t, err)
		require.JSONEq(t, `"first"`, string(op.Result))
	}
}
