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
	"once/onceadmin"
)

func TestDo_RunsOnceUnderContention(t *testing.T) {
	f := newFixture(t)
	for round := range 20 {
		key := f.plan(round)
		var runs atomic.Int32
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				op, err := f.Do(ctx, key, once.RunOptions{}, func(ctx context.Context, l *once.Op) error {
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
	running := func(*once.Op) error { return nil }
	waiting := func(l *once.Op) error {
		return l.Wait(ctx, once.WaitParams{After: time.Hour, Reason: "busy"})
	}
	stuck := func(l *once.Op) error { return l.MarkStuck(ctx, once.StuckParams{Error: "x"}, nil) }
	stuckUnknown := func(l *once.Op) error {
		return l.MarkStuck(ctx, once.StuckParams{Error: "x", OutcomeUnknown: true}, nil)
	}
	for i, tc := range []struct {
		prepare func(*once.Op) error
		opts    once.RunOptions
		want    error
	}{
		{running, once.RunOptions{Early: true, Force: true}, once.ErrLeaseHeld},
		{waiting, once.RunOptions{}, once.ErrNotDue},
		{waiting, once.RunOptions{Early: true}, nil},
		{stuck, once.RunOptions{Early: true}, once.ErrNotDue},
		{stuck, once.RunOptions{Force: true}, nil},
		{stuckUnknown, once.RunOptions{}, once.ErrNotDue},
		{stuckUnknown, once.RunOptions{Early: true}, nil},
	} {
		key := f.plan(i)
		require.NoError(t, tc.prepare(f.claim(key)))
		op, err := f.Do(ctx, key, tc.opts, complete)
		require.ErrorIs(t, err, tc.want, "case %d", i)
		require.Equal(t, !once.IsSkipped(err), op.Succeeded(), "case %d", i)
	}
	_, err := f.Do(ctx, "missing", once.RunOptions{}, complete)
	require.ErrorIs(t, err, once.ErrNotFound)
}

func TestDo_CountsReplaysButNotStatusChecks(t *testing.T) {
	f := newFixture(t)
	key := f.plan(1)
	for _, opts := range []once.RunOptions{{}, {}, {Early: true}} {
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
			require.NoError(t, onceadmin.NewCommands(f.pool).Requeue(ctx, f.get(key)))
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
	broken := func(context.Context, *once.Op) error { panic("nil map") }
	for range once.MaxFailures {
		_, err := f.Do(ctx, key, once.RunOptions{}, broken)
		require.ErrorContains(t, err, "nil map")
		f.makeDue(key)
	}
	op, err := f.Do(ctx, key, once.RunOptions{}, broken)
	require.NoError(t, err)
	require.Equal(t, once.ReasonTooManyFailures, op.Reason)
	require.Contains(t, op.Error, "nil map")
	require.True(t, op.OutcomeUnknown)

	require.NoError(t, onceadmin.NewCommands(f.pool).Requeue(ctx, op))
	op, err = f.Do(ctx, key, once.RunOptions{}, complete)
	require.NoError(t, err)
	require.True(t, op.Succeeded())
}

func TestDo_MarksStuckOnInvalidParams(t *testing.T) {
	f := newFixture(t)
	op, err := f.Do(ctx, f.plan(1), once.RunOptions{}, func(_ context.Context, l *once.Op) error {
		return l.DecodeParams(new(string))
	})
	require.NoError(t, err)
	require.Equal(t, once.ReasonInvalidParams, op.Reason)
	require.Nil(t, op.FirstSentAt)
}
