package onceadmin_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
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
	require.ErrorIs(t, commands.Retry(ctx, f.Read(key), nil), onceadmin.ErrStateChanged)
	require.ErrorIs(t, commands.Resolve(ctx, f.Read(key), unneeded), onceadmin.ErrStateChanged)

	require.NoError(t, lease.Finish(ctx, nil, &once.StuckError{OutcomeUnknown: true}))
	require.ErrorIs(t, commands.Resolve(ctx, outdated, unneeded), onceadmin.ErrStateChanged)
	require.NoError(t, commands.Resolve(ctx, f.Read(key), unneeded))
	require.Equal(t, once.Canceled, f.Read(key).Outcome)
	require.ErrorIs(t, commands.Retry(ctx, f.Read(key), nil), onceadmin.ErrStateChanged)
}

func TestCommands_ExplainARefusal(t *testing.T) {
	f := optest.New(t)
	outdated := f.Read(f.Enqueue("outdated"))
	f.Finish(outdated.Key, once.MarkStuck(nil))
	done, locked := f.Finish(f.Enqueue("done"), nil), f.Finish(f.Enqueue("locked"), once.MarkStuck(nil))
	f.Lock(locked.Key)

	var waiting sync.WaitGroup // each command waits for the lock for two seconds
	defer waiting.Wait()
	for name, command := range map[string]func(once.Operation) error{
		"retry":   func(op once.Operation) error { return f.Commands.Retry(ctx, op, nil) },
		"resume":  func(op once.Operation) error { return f.Commands.Resume(ctx, op) },
		"abandon": func(op once.Operation) error { return f.Commands.Abandon(ctx, op, nil) },
		"resolve": func(op once.Operation) error { return f.Commands.Resolve(ctx, op, unneeded) },
	} {
		require.ErrorContains(t, command(outdated), "it is now stuck", name)
		require.ErrorContains(t, command(done), "it is done", name)
		waiting.Go(func() { assert.ErrorIs(t, command(locked), onceadmin.ErrLocked, name) })
		require.ErrorIs(t, command(once.Operation{Key: "missing"}), once.ErrNotFound, name)
	}
}

func TestResolve_IsRefusedUntilTheOperationNeedsAttention(t *testing.T) {
	f := optest.New(t)
	authenticating := &once.SnoozeError{After: 15 * time.Minute, ExpectedUntil: time.Now().Add(15 * time.Minute)}
	waiting := f.Finish(f.Enqueue(1), authenticating)
	f.Advance(40 * time.Minute)
	require.ErrorContains(t, f.Commands.Resolve(ctx, waiting, unneeded), "needs no attention")
	f.Advance(10 * time.Minute)
	require.NoError(t, f.Commands.Resolve(ctx, waiting, unneeded))
}

func TestConsent_IsExplicitAndEndsWithTheNextCommand(t *testing.T) {
	f := optest.New(t)
	type command func(context.Context, once.Operation, *onceadmin.Consent) error
	resume := func(ctx context.Context, op once.Operation, _ *onceadmin.Consent) error {
		return f.Commands.Resume(ctx, op)
	}
	for i, give := range []command{f.Commands.Retry, f.Commands.Abandon} {
		for j, next := range []command{f.Commands.Retry, f.Commands.Abandon, resume} {
			op := f.Finish(f.Enqueue([]int{i, j}), &once.StuckError{Reason: "unconfirmed_fax", NeedsConsent: true})
			require.ErrorIs(t, give(ctx, op, nil), onceadmin.ErrNeedsConsent)
			require.ErrorContains(t, give(ctx, op, &onceadmin.Consent{}), "name")
			ada := f.Consent(op.Key)
			require.NoError(t, give(ctx, op, ada))
			require.NotNil(t, f.Read(op.Key).ConsentedAt)

			require.ErrorIs(t, give(ctx, f.Read(op.Key), ada), onceadmin.ErrStateChanged, "a request may be on its way")
			require.NoError(t, next(ctx, f.Read(op.Key), nil))
			require.Nil(t, f.Read(op.Key).ConsentedAt)
		}
	}
	require.Equal(t, 6, f.Count(`operation_events WHERE detail @> '{"action": "consent", "by": "ada"}'`))
}

func TestConsent_DatesFromWhenTheOperationWasShown(t *testing.T) {
	f := optest.New(t)
	unconfirmed := &once.StuckError{NeedsConsent: true}
	key := f.Finish(f.Enqueue(1), unconfirmed).Key
	refused := func(consent *onceadmin.Consent, reason string) {
		op := f.Read(key)
		for _, err := range []error{f.Commands.Retry(ctx, op, consent), f.Commands.Abandon(ctx, op, consent)} {
			require.ErrorIs(t, err, onceadmin.ErrNeedsConsent)
			require.ErrorContains(t, err, reason)
		}
		require.Equal(t, op, f.Read(key))
	}
	refused(&onceadmin.Consent{By: "ada"}, "missing")
	refused(&onceadmin.Consent{By: "ada", Token: "1"}, "earlier release")

	shown := f.Consent(key)
	require.NoError(t, f.Commands.Resume(ctx, f.Read(key)))
	f.Finish(key, unconfirmed)
	refused(shown, "has run or changed")
	f.Exec(`UPDATE operations SET fence = 1`) // after a restore, another run gets the same fencing token
	refused(shown, "has run or changed")

	shown = f.Consent(key)
	f.Advance(2 * time.Hour)
	later := f.Consent(key)
	f.Advance(19 * time.Hour)
	refused(shown, "expired")
	require.NoError(t, f.Commands.Retry(ctx, f.Read(key), later))
	op := f.Read(key)
	require.WithinDuration(t, op.UpdatedAt.Add(-19*time.Hour), *op.ConsentedAt, time.Minute)
}

func TestResume_KeepsARequestToAbandon(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	key := f.EnqueueAt(1, time.Now().AddDate(0, 0, 7))
	require.NoError(t, f.Commands.Abandon(ctx, f.Read(key), nil))
	require.NoError(t, f.Commands.Resume(ctx, f.Read(key)))
	require.Equal(t, 1, f.MustSweep())
	require.Equal(t, once.Canceled, f.Read(key).Outcome)
}

func TestRetry_IsRefusedBeforeRunAt(t *testing.T) {
	f := optest.New(t)
	scheduled := f.Read(f.EnqueueAt(1, time.Now().AddDate(0, 0, 7)))
	require.ErrorIs(t, f.Commands.Retry(ctx, scheduled, nil), once.ErrNotDue)
	_, err := f.Commands.Reschedule(ctx, onceadmin.RescheduleParams{Reasons: []once.Reason{scheduled.Reason}})
	require.NoError(t, err)
	require.Equal(t, scheduled, f.Read(scheduled.Key))

	// Withdrawing a request to abandon restores the schedule.
	require.NoError(t, f.Commands.Abandon(ctx, scheduled, nil))
	require.NoError(t, f.Commands.Retry(ctx, f.Read(scheduled.Key), nil))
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
	require.ErrorIs(t, f.Commands.Retry(ctx, waiting, nil), onceadmin.ErrUnknownParams)
	require.NoError(t, f.Commands.Abandon(ctx, waiting, nil))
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
	require.ErrorContains(t, f.Commands.Retry(ctx, f.Read(key), nil), "can only be resolved")
	require.ErrorContains(t, f.Commands.Abandon(ctx, f.Read(key), nil), "can only be resolved")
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
