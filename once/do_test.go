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

	"shop/once"
)

func TestDo_RunsOnceUnderContention(t *testing.T) {
	f := newFixture(t)
	for round := range 20 {
		key := f.plan(round)
		var runs atomic.Int32
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				op, err := f.Do(ctx, key, once.DoOptions{}, func(ctx context.Context, l *once.Lease) error {
					runs.Add(1)
					return complete(ctx, l)
				})
				if !errors.Is(err, once.ErrLeaseHeld) && assert.NoError(t, err) {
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
	running := func(*once.Lease) error { return nil }
	waiting := func(l *once.Lease) error {
		return l.Wait(ctx, once.WaitParams{After: time.Hour, Reason: "busy"})
	}
	stuck := func(l *once.Lease) error { return l.MarkStuck(ctx, once.StuckParams{Error: "x"}, nil) }
	stuckUnknown := func(l *once.Lease) error {
		return l.MarkStuck(ctx, once.StuckParams{Error: "x", OutcomeUnknown: true}, nil)
	}
	for i, tc := range []struct {
		prepare func(*once.Lease) error
		opts    once.DoOptions
		want    error
	}{
		{running, once.DoOptions{Early: true, Force: true}, once.ErrLeaseHeld},
		{waiting, once.DoOptions{}, once.ErrNotDue},
		{waiting, once.DoOptions{Early: true}, nil},
		{stuck, once.DoOptions{Early: true}, once.ErrStuck},
		{stuck, once.DoOptions{Force: true}, nil},
		{stuckUnknown, once.DoOptions{}, once.ErrStuck},
		{stuckUnknown, once.DoOptions{Early: true}, nil},
	} {
		key := f.plan(i)
		require.NoError(t, tc.prepare(f.claim(key)))
		op, err := f.Do(ctx, key, tc.opts, complete)
		require.ErrorIs(t, err, tc.want, "case %d", i)
		require.Equal(t, !once.IsSkipped(err), op.Succeeded(), "case %d", i)
	}
	_, err := f.Do(ctx, "missing", once.DoOptions{}, complete)
	require.ErrorIs(t, err, once.ErrNotFound)
}

func TestDo_CountsReplaysButNotStatusChecks(t *testing.T) {
	f := newFixture(t)
	key := f.plan(1)
	for _, opts := range []once.DoOptions{{}, {}, {Early: true}} {
		_, err := f.Do(ctx, key, opts, complete)
		require.NoError(t, err)
	}
	require.EqualValues(t, 1, f.get(key).Replays)
}

func TestDo_ExpiredLeaseMakesOutcomeUnknown(t *testing.T) {
	f := newFixture(t)
	for name, expire := range map[string]func(once.Key){
		"takeover": func(once.Key) {},
		"sweep":    func(once.Key) { f.sweep() },
		"requeue": func(key once.Key) {
			require.NoError(t, once.NewCommands(f.pool).Requeue(ctx, f.get(key)))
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

		require.NoError(t, next.Wait(ctx, once.WaitParams{After: time.Hour, Reason: "busy"}))
		require.True(t, f.get(key).OutcomeUnknown, "only a provider call can resolve it")
	}
}

func TestDo_MarksStuckAfterConsecutiveFailures(t *testing.T) {
	f := newFixture(t)
	key := f.plan(1)
	broken := func(context.Context, *once.Lease) error { panic("nil map") }
	for range once.MaxFailures {
		_, err := f.Do(ctx, key, once.DoOptions{}, broken)
		require.ErrorContains(t, err, "nil map")
		f.makeDue(key)
	}
	op, err := f.Do(ctx, key, once.DoOptions{}, broken)
	require.NoError(t, err)
	require.Equal(t, once.ReasonTooManyFailures, op.Reason)
	require.Contains(t, op.Error, "nil map")
	require.True(t, op.OutcomeUnknown)

	require.NoError(t, once.NewCommands(f.pool).Requeue(ctx, op))
	op, err = f.Do(ctx, key, once.DoOptions{}, complete)
	require.NoError(t, err)
	require.True(t, op.Succeeded())
}

func TestDo_MarksStuckOnInvalidParams(t *testing.T) {
	f := newFixture(t)
	op, err := f.Do(ctx, f.plan(1), once.DoOptions{}, func(_ context.Context, l *once.Lease) error {
		return l.DecodeParams(new(string))
	})
	require.NoError(t, err)
	require.Equal(t, once.ReasonInvalidParams, op.Reason)
	require.Nil(t, op.FirstSentAt)
}
