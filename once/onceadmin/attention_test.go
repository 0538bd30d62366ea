package onceadmin_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/platform/postgres"
)

// attentionAfter moves the clock and returns the summary, which must agree with the list filter.
func (f fixture) attentionAfter(d time.Duration) []onceadmin.AttentionGroup {
	f.t.Helper()
	require.NoError(f.t, postgres.MakeClockMovable(ctx, f.pool))
	require.NoError(f.t, postgres.MoveClock(ctx, f.pool, d))
	groups, err := f.Queries().Attention(ctx)
	require.NoError(f.t, err)

	var total int
	for _, g := range groups {
		total += int(g.Count)
	}
	listed, err := f.Queries().List(ctx, onceadmin.Filter{NeedsAttention: true})
	require.NoError(f.t, err)
	require.Len(f.t, listed, total)
	return groups
}

func TestAttention_CoversEveryUnfinishedState(t *testing.T) {
	f := newFixture(t)
	pending := f.plan("pending")
	f.claim(f.plan("running"))
	wait := once.WaitParams{After: time.Hour, Reason: "busy", Error: "status 503"}
	require.NoError(t, f.claim(f.plan("waiting")).Wait(ctx, wait))
	require.NoError(t, f.claim(f.plan("stuck")).MarkStuck(ctx, once.StuckParams{Error: "invalid"}, nil))
	require.NoError(t, complete(ctx, f.claim(f.plan("done"))))
	require.Len(t, f.attentionAfter(25*time.Minute), 1)

	groups := f.attentionAfter(5 * time.Minute)
	require.Len(t, groups, 3)
	require.Equal(t, pending, groups[0].OldestKey)
	require.Regexp(t, `^transfer: 2 past deadline .*: waiting for a worker`, groups[0])
	require.Regexp(t, `1 past deadline .*: status 503$`, groups[1])
	require.Regexp(t, `1 stuck .*: invalid$`, groups[2])
}

func TestAttention_ExpectedWaitExtendsDeadlineWithinBounds(t *testing.T) {
	f := newFixture(t)
	key := f.plan(1)
	run := func(fn once.Handler) error {
		_, err := f.Do(ctx, key, once.RunOptions{Early: true}, fn)
		return err
	}
	wait := func(p once.WaitParams) {
		require.NoError(t, run(func(ctx context.Context, l *once.Op) error { return l.Wait(ctx, p) }))
	}
	expected := once.WaitParams{After: 5 * time.Hour, Reason: "slow", ExpectedUntil: time.Now().AddDate(0, 0, 1)}
	failed := once.WaitParams{After: time.Minute, Reason: "busy"}

	wait(expected)
	require.Empty(t, f.attentionAfter(5*time.Hour))
	require.NotEmpty(t, f.attentionAfter(30*time.Minute), "no worker made the next check")

	wait(expected)
	wait(failed)
	require.Empty(t, f.attentionAfter(20*time.Minute))
	wait(failed)
	require.NotEmpty(t, f.attentionAfter(10*time.Minute), "errors end the extension")

	wait(expected)
	require.ErrorIs(t, run(func(context.Context, *once.Op) error { return io.EOF }), io.EOF)
	require.NotEmpty(t, f.attentionAfter(30*time.Minute), "a crash ends the extension")

	f.attentionAfter(24 * time.Hour)
	wait(expected)
	require.NotEmpty(t, f.attentionAfter(0), "the wait is no longer expected")

	require.NoError(t, run(complete))
	require.Empty(t, f.attentionAfter(0))
}
