package onceadmin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

func TestCommands_RespectLeasesAndFencingTokens(t *testing.T) {
	f := optest.New(t)
	commands := f.Commands
	key := f.Enqueue(1)
	outdated := f.Read(key)
	lease := f.Lease(key)
	require.ErrorIs(t, commands.Retry(ctx, f.Read(key)), onceadmin.ErrStateChanged)
	require.ErrorIs(t, commands.Resolve(ctx, f.Read(key), once.Canceled, "unneeded"), onceadmin.ErrStateChanged)

	require.NoError(t, lease.Finish(ctx, nil, &once.StuckError{OutcomeUnknown: true}))
	require.ErrorIs(t, commands.Resolve(ctx, outdated, once.Canceled, "unneeded"), onceadmin.ErrStateChanged)
	require.NoError(t, commands.Resolve(ctx, f.Read(key), once.Canceled, "unneeded"))
	require.Equal(t, once.Canceled, f.Read(key).Outcome)
	require.ErrorIs(t, commands.Retry(ctx, f.Read(key)), onceadmin.ErrStateChanged)
}

func TestCommands_AbandonLeavesTheOutcomeToTheHandler(t *testing.T) {
	f := optest.New(t)
	commands, key := f.Commands, f.Enqueue(1)
	outdated := f.Read(key)
	lease := f.Lease(key)
	require.ErrorIs(t, commands.Abandon(ctx, f.Read(key)), onceadmin.ErrStateChanged)
	require.NoError(t, lease.Finish(ctx, nil, &once.StuckError{OutcomeUnknown: true}))
	require.ErrorIs(t, commands.Abandon(ctx, outdated), onceadmin.ErrStateChanged)
	require.False(t, f.Read(key).CancelRequested)

	require.NoError(t, commands.Abandon(ctx, f.Read(key)))
	require.Equal(t, once.Pending, f.Read(key).State)
	lease = f.Lease(key)
	require.True(t, lease.CancelRequested)
	require.True(t, lease.OutcomeUnknown)

	require.NoError(t, lease.Finish(ctx, "ok", nil))
	require.True(t, f.Read(key).Succeeded())
	require.True(t, f.Read(key).CancelRequested)
	require.ErrorIs(t, commands.Abandon(ctx, f.Read(key)), onceadmin.ErrStateChanged)
}

func TestCommands_RescheduleSelectsByReason(t *testing.T) {
	f := optest.New(t)
	for _, reason := range []once.Reason{"outage", "processing"} {
		f.Finish(f.Enqueue(reason), &once.SnoozeError{After: time.Hour, Reason: reason})
	}
	_, err := f.Commands.Reschedule(ctx, onceadmin.RescheduleParams{Reasons: []once.Reason{"outage"}})
	require.NoError(t, err)
	due, err := f.Queries.List(ctx, onceadmin.Filter{Overdue: true})
	require.NoError(t, err)
	require.Len(t, due, 1)
	require.EqualValues(t, "outage", due[0].Reason)
}

func TestCommands_FirstSwapResultWins(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	f.Finish(key, nil)
	for _, replacement := range []string{"first", "second"} {
		op, err := f.Commands.SwapResult(ctx, key, "ok", replacement)
		require.NoError(t, err)
		require.JSONEq(t, `"first"`, string(op.Result))
	}
}
