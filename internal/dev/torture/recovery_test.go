package torture

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Work that nobody claims is not recovered, however often it is sent round. Only
// the death of whoever had taken it lets the clock begin anew.
func TestALossLastsUntilTheNextClaim(t *testing.T) {
	t.Parallel()
	r := &run{Config: Config{Lease: 5 * time.Second}}
	died := time.Now()
	at := func(seconds int) time.Time { return died.Add(time.Duration(seconds) * time.Second) }
	loss := func(claimed int, lost ...lostJob) int {
		return int(r.loss(died, at(5), at(claimed), lost) / time.Second)
	}
	require.Equal(t, 69, loss(69))
	require.Equal(t, 7, loss(13, lostJob{taken: at(6), lost: at(6)}))
	require.Equal(t, 6, loss(9, lostJob{taken: at(6), lost: at(7)}), "the first part is the longer one")
	require.Equal(t, 12, loss(12, lostJob{taken: at(11), lost: at(13)}), "it lived when the work was claimed")
	require.Equal(t, 12, loss(12, lostJob{taken: at(4), lost: at(6)}), "it could not have the work yet")
	r.watch.spans = []spell{{at(1), at(9)}} // nobody there: the lease had to pass anyway
	require.Equal(t, 8, loss(12))
}

// The database hears of a death when the way to it is free again.
func TestALossBeginsWhenTheDatabaseHasHeardOfTheDeath(t *testing.T) {
	t.Parallel()
	died := time.Now()
	at := func(seconds int) time.Time { return died.Add(time.Duration(seconds) * time.Second) }
	s := &storm{cutOff: []spell{{at(-9), at(-7)}, {at(-1), at(2)}, {at(1), at(4)}}}
	require.Equal(t, at(2), s.lastWord(died))
	require.Equal(t, at(-5), s.lastWord(at(-5)))
}

func TestTheClockOfTheDatabaseIsReadBack(t *testing.T) {
	t.Parallel()
	start := time.Now()
	c := &clocks{jumps: []jump{{start, start, 5 * time.Second}, {start.Add(10 * time.Second), start.Add(10 * time.Second), 9 * time.Second}}}
	for _, after := range []time.Duration{-time.Second, 0, 3 * time.Second, 10 * time.Second, time.Hour} {
		real, ahead := start.Add(after), time.Duration(0)
		for _, j := range c.jumps {
			if !real.Before(j.from) {
				ahead = j.ahead
			}
		}
		require.Equal(t, real, c.real(real.Add(ahead)), after)
	}
	require.True(t, c.moved(start.Add(time.Second), start.Add(11*time.Second)))
	require.False(t, c.moved(start.Add(time.Second), start.Add(9*time.Second)))
	require.True(t, c.moved(start.Add(10*time.Second+time.Millisecond), start.Add(11*time.Second)), "a claim that was under way")
}

// While a lease lasts nobody else may have the work, unless it was given back.
func TestTwoHoldersAtOnceAreFound(t *testing.T) {
	t.Parallel()
	r := &run{Config: Config{Lease: 5 * time.Second}}
	start := time.Now()
	for _, tc := range []struct {
		first holding
		after time.Duration
		found int
	}{{holding{key: "a"}, 200 * time.Millisecond, 1}, {holding{key: "a"}, 5 * time.Second, 0}, {holding{key: "a", ended: true}, 200 * time.Millisecond, 0}, {holding{key: "b"}, 0, 0}} {
		tc.first.at = start
		var rep Report
		r.judgeHolders(&rep, []holding{tc.first, {key: "a", at: start.Add(tc.after)}})
		require.Len(t, rep.Problems, tc.found, "%+v", tc)
	}
}
