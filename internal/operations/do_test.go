package operations_test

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

	"shop/internal/operations"
)

func TestDo_RunsOnceUnderContention(t *testing.T) {
	f := newFixture(t)
	for round := range 20 {
		key := f.plan(round)
		var runs atomic.Int32
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				op, err := f.Do(ctx, key, operations.DoOptions{}, func(ctx context.Context, l *operations.Lease) error {
					runs.Add(1)
					return complete(ctx, l)
				})
				if !errors.Is(err, operations.ErrLeaseHeld) && assert.NoError(t, err) {
					assert.JSONEq(t, `"ok"`, string(op.Result))
				}
			})
		}
		wg.Wait()
		require.EqualValues(t, 1, runs.Load())
	}
}

func TestDo_ClaimRules(t *testing.T) {
	f := newFixture(t)
	running := func(*operations.Lease) error { return nil }
	waiting := func(l *operations.Lease) error {
		return l.Wait(ctx, operations.WaitParams{After: time.Hour, Reason: "busy"})
	}
	stuck := func(l *operations.Lease) error { return l.MarkStuck(ctx, operations.StuckParams{Error: "x"}, nil) }
	stuckUnknown := func(l *operations.Lease) error {
		return l.MarkStuck(ctx, operations.StuckParams{Error: "x", OutcomeUnknown: true}, nil)
	}
	for i, tc := range []struct {
		prepare func(*operations.Lease) error
		opts    operations.DoOptions
		want    error
	}{
		{running, operations.DoOptions{Early: true, Force: true}, operations.ErrLeaseHeld},
		{waiting, operations.DoOptions{}, operations.ErrNotDue},
		{waiting, operations.DoOptions{Early: true}, nil},
		{stuck, operations.DoOptions{Early: true}, operations.ErrStuck},
		{stuck, operations.DoOptions{Force: true}, nil},
		{stuckUnknown, operations.DoOptions{}, operations.ErrStuck},
		{stuckUnknown, operations.DoOptions{Early: true}, nil},
	} {
		key := f.plan(i)
		require.NoError(t, tc.prepare(f.claim(key)))
		op, err := f.Do(ctx, key, tc.opts, complete)
		require.ErrorIs(t, err, tc.want, "case %d", i)
		require.Equal(t, !operations.IsSkipped(err), op.Succeeded(), "case %d", i)
	}
	_, err := f.Do(ctx, "missing", operations.DoOptions{}, complete)
	require.ErrorIs(t, err, operations.ErrNotFound)
}

func TestDo_CountsReplaysButNotStatusChecks(t *testing.T) {
	f := newFixture(t)
	key := f.plan(1)
	for _, opts := range []operations.DoOptions{{}, {}, {Early: true}} {
		_, err := f.Do(ctx, key, opts, complete)
		require.NoError(t, err)
	}
	require.EqualValues(t, 1, f.get(key).Replays)
}

func TestDo_ExpiredLeaseMakesOutcomeUnknown(t *testing.T) {
	f := newFixture(t)
	for name, expire := range map[string]func(operations.Key){
		"takeover": func(operations.Key) {},
		"sweep":    func(operations.Key) { f.sweep() },
		"requeue": func(key operations.Key) {
			require.NoError(t, operations.NewCommands(f.pool).Requeue(ctx, f.get(key)))
		},
	} {
		key := f.plan(name)
		first := f.claim(key)
		require.False(t, first.OutcomeUnknown)
		f.makeDue(key)
		expire(key)

		next := f.claim(key)
		require.True(t, next.OutcomeUnknown, name)
		require.Equal(t, []int{1, 1}, []int{next.Attempts, next.Expirations}, name)
		require.Equal(t, first.ClaimedAt, next.FirstSentAt, name)
		require.Equal(t, name == "takeover", slices.Contains(f.eventTypes(key), "taken_over"))

		require.NoError(t, next.Wait(ctx, operations.WaitParams{After: time.Hour, Reason: "busy"}))
		require.True(t, f.get(key).OutcomeUnknown, "only a provider call can resolve it")
	}
}

func TestDo_MarksStuckAfterConsecutiveFailures(t *testing.T) {
	f := newFixture(t)
	key := f.plan(1)
	broken := func(context.Context, *operations.Lease) error { panic("nil map") }
	for range operations.MaxFailures {
		_, err := f.Do(ctx, key, operations.DoOptions{}, broken)
		require.ErrorContains(t, err, "nil map")
		f.makeDue(key)
	}
	op, err := f.Do(ctx, key, operations.DoOptions{}, broken)
	require.NoError(t, err)
	require.Equal(t, operations.ReasonTooManyFailures, op.Reason)
	require.Contains(t, op.Error, "nil map")
	require.True(t, op.OutcomeUnknown)

	require.NoError(t, operations.NewCommands(f.pool).Requeue(ctx, op))
	op, err = f.Do(ctx, key, operations.DoOptions{}, complete)
	require.NoError(t, err)
	require.True(t, op.Succeeded())
}

func TestDo_MarksStuckOnInvalidParams(t *testing.T) {
	f := newFixture(t)
	op, err := f.Do(ctx, f.plan(1), operations.DoOptions{}, func(_ context.Context, l *operations.Lease) error {
		return l.DecodeParams(new(string))
	})
	require.NoError(t, err)
	require.Equal(t, operations.ReasonInvalidParams, op.Reason)
	require.Nil(t, op.FirstSentAt)
}
