package onceadmin_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

// attentionAfter moves the clock and returns the summary, which must agree with the list filter.
func attentionAfter(f optest.Fixture, d time.Duration) []onceadmin.AttentionGroup {
	f.T.Helper()
	f.Advance(d)
	groups, err := f.Queries.Attention(ctx)
	require.NoError(f.T, err)

	var total int
	for _, g := range groups {
		total += int(g.Count)
	}
	listed, err := f.Queries.List(ctx, onceadmin.Filter{NeedsAttention: true})
	require.NoError(f.T, err)
	require.Len(f.T, listed, total)
	return groups
}

func TestAttention_CoversEveryUnfinishedState(t *testing.T) {
	f := optest.New(t)
	pending := f.Enqueue("pending")
	f.Lease(f.Enqueue("running"))
	f.Finish(f.Enqueue("waiting"), &once.SnoozeError{After: time.Hour, Reason: "busy", Err: errors.New("status 503")})
	f.Finish(f.Enqueue("stuck"), once.MarkStuck(errors.New("invalid")))
	f.Finish(f.Enqueue("done"), nil)
	require.Len(t, attentionAfter(f, 25*time.Minute), 1)

	groups := attentionAfter(f, 5*time.Minute)
	require.Len(t, groups, 3)
	require.Equal(t, pending, groups[0].OldestKey)
	require.Regexp(t, `^transfer: 2 past deadline .*: waiting for a worker`, groups[0])
	require.Regexp(t, `1 past deadline .*: status 503$`, groups[1])
	require.Regexp(t, `1 stuck .*: invalid$`, groups[2])
}

func TestAttention_ExpectedWaitExtendsDeadlineWithinBounds(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	wait := func(cause error) { f.Finish(key, cause) }
	expected := &once.SnoozeError{After: 5 * time.Hour, Reason: "slow", ExpectedUntil: time.Now().AddDate(0, 0, 1)}
	failed := &once.SnoozeError{After: time.Minute, Reason: "busy"}

	wait(expected)
	require.Empty(t, attentionAfter(f, 5*time.Hour))
	require.NotEmpty(t, attentionAfter(f, 30*time.Minute), "no worker made the next check")

	wait(expected)
	wait(failed)
	require.Empty(t, attentionAfter(f, 20*time.Minute))
	wait(failed)
	require.NotEmpty(t, attentionAfter(f, 10*time.Minute), "errors end the extension")

	wait(expected)
	f.Lease(key)
	require.NotEmpty(t, attentionAfter(f, 30*time.Minute), "a crash ends the extension")

	attentionAfter(f, 24*time.Hour)
	wait(expected)
	require.NotEmpty(t, attentionAfter(f, 0), "the wait is no longer expected")

	f.Finish(key, nil)
	require.Empty(t, attentionAfter(f, 0))
}
