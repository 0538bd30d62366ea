package once_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

func TestRun_RunsOnceUnderContention(t *testing.T) {
	f := optest.New(t)
	for round := range 20 {
		key := f.Enqueue(round)
		var runs atomic.Int32
		f := f.Handling(func(context.Context, *once.Op, optest.Params) (string, error) {
			runs.Add(1)
			return "ok", nil
		})
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				op, err := f.Run(ctx, key, nil)
				if !errors.Is(err, once.ErrLeaseHeld) && assert.NoError(t, err) {
					assert.JSONEq(t, `"ok"`, string(op.Result))
				}
			})
		}
		wg.Wait()
		require.EqualValues(t, 1, runs.Load())
	}
}

// https://github.com/TryGhost/Ghost/issues/12065
func TestRun_ClaimRules(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	finish := func(cause error) func(once.Lease) error {
		return func(op once.Lease) error { return op.Finish(ctx, nil, cause) }
	}
	running := func(once.Lease) error { return nil }
	waiting, stuck := finish(once.Snooze(time.Hour)), finish(once.MarkStuck(nil))
	stuckUnknown := finish(&once.StuckError{OutcomeUnknown: true})
	for i, tc := range []struct {
		prepare func(once.Lease) error
		opts    optest.RunOptions
		want    error
	}{
		{running, optest.RunOptions{Early: true, Force: true}, once.ErrLeaseHeld},
		{waiting, optest.RunOptions{}, once.ErrNotDue},
		{waiting, optest.RunOptions{Early: true}, nil},
		{stuck, optest.RunOptions{Early: true}, once.ErrNotDue},
		{stuck, optest.RunOptions{Force: true}, nil},
		{stuckUnknown, optest.RunOptions{}, once.ErrNotDue},
		{stuckUnknown, optest.RunOptions{Early: true}, nil},
	} {
		key := f.Enqueue(i)
		require.NoError(t, tc.prepare(f.Lease(key)))
		op, err := f.RunWith(ctx, key, tc.opts)
		require.ErrorIs(t, err, tc.want, "case %d", i)
		require.Equal(t, !once.IsSkipped(err), op.Succeeded(), "case %d", i)
	}
	_, err := f.Run(ctx, "missing", nil)
	require.ErrorIs(t, err, once.ErrNotFound)
}

func TestRun_CountsReplaysButNotStatusChecks(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	for _, opts := range []optest.RunOptions{{}, {}, {Early: true}} {
		_, err := f.Handling(optest.Succeed).RunWith(ctx, key, opts)
		require.NoError(t, err)
	}
	require.EqualValues(t, 1, f.Read(key).Replays)
}

func TestRun_ExpiredLeaseMakesOutcomeUnknown(t *testing.T) {
	f := optest.New(t)
	for name, expire := range map[string]func(once.Key){
		"takeover": func(once.Key) {},
		"sweep":    func(once.Key) { sweep(f) },
		"retry": func(key once.Key) {
			require.NoError(t, f.Commands.Retry(ctx, f.Read(key), nil))
		},
	} {
		key := f.Enqueue(name)
		first := f.Lease(key)
		require.False(t, first.OutcomeUnknown)
		f.MakeDue(key)
		expire(key)

		next := f.Lease(key)
		require.True(t, next.OutcomeUnknown, name)
		require.Equal(t, []int{1, 1}, []int{next.Attempts, next.Expirations}, name)
		require.Equal(t, first.ClaimedAt, next.FirstSentAt, name)
		require.Equal(t, name == "takeover", slices.Contains(f.EventTypes(key), "taken_over"))

		require.NoError(t, next.Finish(ctx, nil, once.Snooze(time.Hour)))
		require.True(t, f.Read(key).OutcomeUnknown, "only a final result can resolve it")
	}
}

func TestRun_MarksStuckAfterConsecutiveFailures(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	broken := f.Handling(func(context.Context, *once.Op, optest.Params) (string, error) { panic("nil map") })
	for range 50 {
		_, err := broken.Run(ctx, key, nil)
		require.ErrorContains(t, err, "nil map")
		f.MakeDue(key)
	}
	op, err := broken.Run(ctx, key, nil)
	require.NoError(t, err)
	require.EqualValues(t, "too_many_failures", op.Reason)
	require.Contains(t, op.Error, "nil map")
	require.True(t, op.OutcomeUnknown)

	require.NoError(t, f.Commands.Retry(ctx, op, nil))
	op, err = f.Handling(optest.Succeed).Run(ctx, key, nil)
	require.NoError(t, err)
	require.True(t, op.Succeeded())
}

func TestRun_IsolatesOperationsThatKeepCrashing(t *testing.T) {
	f := optest.New(t)
	crash := func(id, times int) once.Key {
		key := f.Enqueue(id)
		for range times {
			f.Lease(key)
			f.MakeDue(key)
		}
		return key
	}
	first, second, takenOver := crash(1, 3), crash(2, 3), crash(3, 1)
	transfer.Handle(f.Client, func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
		if op.Key == first {
			postponed := f.MustRun(second)
			assert.Equal(t, []any{once.Waiting, 3}, []any{postponed.State, postponed.Failures})
			assert.True(t, f.MustRun(takenOver).Succeeded())

			timeline := f.EventTypes(second)
			for range 5 {
				f.Advance(time.Second)
				assert.Equal(t, 1, f.MustSweep())
			}
			assert.Equal(t, timeline, f.EventTypes(second), "waiting for a turn leaves no events")
			assert.EqualValues(t, 3, f.Read(second).Claims)
		}
		return "ok", nil
	})
	require.True(t, f.MustRun(first).Succeeded())
	f.Advance(time.Second)
	require.True(t, f.MustRun(second).Succeeded())
}

func TestRun_IsolatesEachKindByItself(t *testing.T) {
	f := optest.New(t)
	email := once.NewKind[optest.Params, string]("email", func(p optest.Params) once.ID { return once.ID{"id": p.ID} })
	hung, err := email.Enqueue(ctx, f.Client, params(1, 1), nil)
	require.NoError(t, err)
	charge := f.Enqueue(1)
	f.Exec(`UPDATE operations SET failures = 3`)
	transfer.Handle(f.Client, optest.Succeed)
	email.Handle(f.Client, func(context.Context, *once.Op, optest.Params) (string, error) {
		assert.True(t, f.MustRun(charge).Succeeded())
		return "ok", nil
	})
	require.True(t, f.MustRun(hung).Succeeded())
}

func TestRun_MarksStuckOnInvalidParams(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	key := f.Enqueue(1)
	f.Exec(`UPDATE operations SET params = '{"amount": "many"}'`)
	op := f.MustRun(key)
	require.Equal(t, once.ReasonInvalidParams, op.Reason)
	require.Nil(t, op.FirstSentAt)
}

func TestRun_LeavesANewKindToNewerWorkers(t *testing.T) {
	idle := optest.New(t)
	key := idle.Enqueue(1)
	enqueued := idle.Read(key)
	old := idle.With(idle.Config())
	once.NewKind[optest.Params, string]("older", nil).Handle(old.Client, optest.Succeed)

	for _, f := range []optest.Fixture{idle, old} {
		_, err := f.Run(ctx, key, nil)
		require.ErrorIs(t, err, once.ErrUnknownKind)
		require.True(t, once.IsSkipped(err))
		require.Zero(t, f.MustSweep())
		require.Equal(t, enqueued, f.Read(key))
	}
	idle.Handling(optest.Succeed).MustSweep()
	require.True(t, idle.Read(key).Succeeded())
}

func TestRun_LeavesANewParameterToNewerWorkers(t *testing.T) {
	f := optest.New(t).Handling(func(context.Context, *once.Op, optest.Params) (string, error) { return "", nil })
	key := f.Enqueue(1)
	f.Exec(`UPDATE operations SET params = params || '{"discount": 5}'`)
	for range 10 {
		f.Advance(48 * time.Hour)
		op := f.MustRun(key)
		require.Equal(t, once.Waiting, op.State)
		require.Contains(t, op.Error, "discount")
		require.WithinDuration(t, op.UpdatedAt, *op.DueAt, time.Minute+time.Second)
	}
}

func TestRun_AnInterruptedHandlerCannotFail(t *testing.T) {
	f := optest.New(t)
	for i, tc := range []struct {
		returns error
		want    string
	}{
		{once.Fail(context.Canceled), "waiting outcome_unknown"},
		{once.Decline(nil), "waiting outcome_unknown"},
		{errSnoozed, "waiting snoozed"},
		{errReview, "stuck review"},
	} {
		running, stop := context.WithCancel(ctx)
		op, err := f.Handling(func(ctx context.Context, op *once.Op, _ optest.Params) (string, error) {
			_ = callStep(ctx, op, "pay", func() error { stop(); return context.Canceled })
			return "", tc.returns
		}).Run(running, f.Enqueue(i), nil)
		stop()
		require.NoError(t, err)
		require.Equal(t, []any{tc.want, true}, []any{describeRow(op), op.OutcomeUnknown}, tc.returns)
	}
}

func TestRun_NeverCallsTheHandlerAfterItsChangesMayHaveCommitted(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	key := f.Finish(f.Enqueue(1), &once.StuckError{Reason: once.ReasonTransactionEnded, OutcomeUnknown: true}).Key
	op, err := f.Run(ctx, key, &once.RunOptions{Early: true})
	require.NoError(t, err)
	require.Equal(t, "stuck transaction_ended", describeRow(op))
}

func TestClaim_EarlyIsAStatusCheck(t *testing.T) {
	f := optest.New(t)
	for _, early := range []bool{false, true} {
		lease, err := f.Claim(ctx, f.Enqueue(early), &once.RunOptions{Early: early})
		require.NoError(t, err)
		require.Equal(t, early, lease.IsStatusCheck())
	}
}

func TestRun_IsolationRespectsALiveLease(t *testing.T) {
	f := optest.New(t)
	held, isolated := f.Lease(f.Enqueue(1)).Key, f.Enqueue(2)
	f.Exec(`UPDATE operations SET failures = 3`)
	transfer.Handle(f.Client, func(context.Context, *once.Op, optest.Params) (string, error) {
		_, err := f.Run(ctx, held, nil)
		assert.ErrorIs(t, err, once.ErrLeaseHeld, "during another operation's turn")
		return "ok", nil
	})
	_, err := f.Run(ctx, held, nil)
	require.ErrorIs(t, err, once.ErrLeaseHeld)
	require.True(t, f.MustRun(isolated).Succeeded())
}

func TestClient_RefusesInvalidRegistrations(t *testing.T) {
	f := optest.New(t).Handling(optest.Succeed)
	require.Panics(t, func() { transfer.Handle(f.Client, optest.Succeed) })
	require.Panics(t, func() { f.Every("scan", 0, func(context.Context) error { return nil }) })
}

func TestRun_TreatsAPanicOutsideTheHandlerAsACrash(t *testing.T) {
	f := optest.New(t).Handling(func(_ context.Context, op *once.Op, _ optest.Params) (string, error) {
		op.Adapter().OnRelease(func(error) error { panic("nil map") })
		return "", errSnoozed
	})
	op, err := f.Run(ctx, f.Enqueue(1), nil)
	require.ErrorContains(t, err, "nil map")
	require.Equal(t, once.Running, f.Read(op.Key).State)
}
