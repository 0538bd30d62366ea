package onceadmin_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

var unneeded = onceadmin.Resolution{Outcome: once.Canceled, Note: "unneeded"}

func TestCommands_RespectLeasesAndFencingTokens(t *testing.T) {
	f := optest.New(t)
	commands := f.Commands
	key := f.Enqueue(1)
	outdated := f.Read(key)
	lease := f.Lease(key)
	require.ErrorIs(t, commands.Retry(ctx, f.Read(key)), onceadmin.ErrStateChanged)
	require.ErrorIs(t, commands.Resolve(ctx, f.Read(key), unneeded), onceadmin.ErrStateChanged)

	require.NoError(t, lease.Finish(ctx, nil, &once.StuckError{OutcomeUnknown: true}))
	require.ErrorIs(t, commands.Resolve(ctx, outdated, unneeded), onceadmin.ErrStateChanged)
	require.NoError(t, commands.Resolve(ctx, f.Read(key), unneeded))
	require.Equal(t, once.Canceled, f.Read(key).Outcome)
	require.ErrorIs(t, commands.Retry(ctx, f.Read(key)), onceadmin.ErrStateChanged)
}

func TestCommands_ExplainARefusal(t *testing.T) {
	f := optest.New(t)
	outdated := f.Read(f.Enqueue("outdated"))
	f.Finish(outdated.Key, once.MarkStuck(nil))
	done, locked := f.Finish(f.Enqueue("done"), nil), f.Read(f.Enqueue("locked"))
	f.Lock(locked.Key)

	for name, command := range map[string]func(once.Operation) error{
		"retry":   func(op once.Operation) error { return f.Commands.Retry(ctx, op) },
		"abandon": func(op once.Operation) error { return f.Commands.Abandon(ctx, op) },
		"resolve": func(op once.Operation) error { return f.Commands.Resolve(ctx, op, unneeded) },
	} {
		require.ErrorContains(t, command(outdated), "it is now stuck", name)
		require.ErrorContains(t, command(done), "it is done", name)
		require.ErrorIs(t, command(locked), onceadmin.ErrLocked, name)
		require.ErrorIs(t, command(once.Operation{Key: "missing"}), once.ErrNotFound, name)
	}
}

func TestRetry_IsRefusedBeforeRunAt(t *testing.T) {
	f := optest.New(t)
	scheduled := f.Read(f.EnqueueAt(1, time.Now().AddDate(0, 0, 7)))
	require.ErrorIs(t, f.Commands.Retry(ctx, scheduled), once.ErrNotDue)
	_, err := f.Commands.Reschedule(ctx, onceadmin.RescheduleParams{Reasons: []once.Reason{scheduled.Reason}})
	require.NoError(t, err)
	require.Equal(t, scheduled, f.Read(scheduled.Key))

	// Withdrawing a request to abandon restores the schedule.
	require.NoError(t, f.Commands.Abandon(ctx, scheduled))
	require.NoError(t, f.Commands.Retry(ctx, f.Read(scheduled.Key)))
	withdrawn := f.Read(scheduled.Key)
	withdrawn.UpdatedAt = scheduled.UpdatedAt
	require.Equal(t, scheduled, withdrawn)
}

// https://github.com/mosquito-cr/mosquito/issues/149
func TestCommands_AfterAParameterIsRemoved(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	key := f.Enqueue(1)
	f.Exec(`UPDATE operations SET params = params || '{"removed": 5}'`)
	waiting := f.MustRun(key)
	require.ErrorIs(t, f.Commands.Retry(ctx, waiting), onceadmin.ErrUnknownParams)
	require.NoError(t, f.Commands.Abandon(ctx, waiting))
	require.Equal(t, once.Stuck, f.MustRun(key).State, "a lookup without the field proves nothing")
}

func TestCommands_LeaveALocalEffectToResolve(t *testing.T) {
	f, params := optest.New(t), optest.Params{ID: "1"}
	_, err := optest.Transfer.RunTx(ctx, f.Client, params, nil,
		func(ctx context.Context, tx pgx.Tx, _ once.Key) (string, error) {
			_, err := tx.Exec(ctx, `COMMIT`)
			return "", err
		})
	require.Error(t, err)
	key, _ := optest.Transfer.Key(params)
	require.ErrorContains(t, f.Commands.Retry(ctx, f.Read(key)), "no handler")
	require.ErrorContains(t, f.Commands.Abandon(ctx, f.Read(key)), "no handler")
	require.NoError(t, f.Commands.Resolve(ctx, f.Read(key), unneeded))
}

func TestResolve_StoresTheResultOfASuccess(t *testing.T) {
	f := optest.New(t)
	stuck := f.Finish(f.Enqueue(1), once.MarkStuck(nil))
	require.ErrorContains(t, f.Commands.Resolve(ctx, stuck, onceadmin.Resolution{Outcome: once.Succeeded}), "Result")
	require.ErrorContains(t, f.Commands.Resolve(ctx, stuck, onceadmin.Resolution{Outcome: "paid"}), `"paid"`)

	require.NoError(t, f.Commands.Resolve(ctx, stuck, onceadmin.Resolution{Outcome: once.Succeeded, Result: "tr_1"}))
	result, err := optest.Transfer.Result(f.Read(stuck.Key))
	require.NoError(t, err)
	require.Equal(t, "tr_1", result)
	require.Equal(t, []string{"claimed", "stuck", "completed"}, f.EventTypes(stuck.Key))
}

func TestCommands_RescheduleSelectsByReason(t *testing.T) {
	f := optest.New(t)
	for _, reason := range []once.Reason{"outage", "processing"} {
		f.Finish(f.Enqueue(reason), &once.SnoozeError{After: time.Hour, Reason: reason})
	}
	_, err := f.Commands.Reschedule(ctx, onceadmin.RescheduleParams{Reasons: []once.Reason{"outage"}})
	require.NoError(t, err)
	require.Equal(t, 1, f.Count(`operations WHERE due_at < clock_timestamp()`))
	require.Equal(t, 1, f.Count(`operations WHERE due_at < clock_timestamp() AND reason = 'outage'`))
}
