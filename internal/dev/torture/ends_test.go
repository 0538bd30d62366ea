package torture

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testenv"
)

// A shop that never comes up is killed and bought from no more: the clients would
// wait for kills, and the kills for somebody to kill.
func TestARunInWhichNothingMovesEnds(t *testing.T) {
	t.Parallel()
	r := &run{w: &testenv.World{}}
	r.storm.prepare(r)
	ctx, giveUp := context.WithCancel(t.Context())
	r.watchForStall(ctx, 50*time.Millisecond, giveUp)
	require.Error(t, ctx.Err())
	require.Contains(t, r.book.wrong[0], "the placing was given up")
}

// What does not heed its context is left behind, and named.
func TestAPartThatHangsIsLeftBehind(t *testing.T) {
	t.Parallel()
	over, hang := t.Context(), make(chan struct{})
	defer close(hang)
	over, cancel := context.WithCancel(over)
	cancel()
	err := part(over, "the healing", time.Millisecond, func(context.Context) { <-hang })
	require.ErrorContains(t, err, "the healing was told to end and did not")
	require.NoError(t, part(t.Context(), "the healing", time.Millisecond, func(context.Context) {}))
}
