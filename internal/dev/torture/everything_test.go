package torture

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A long run in which one kind of fault never struck, or one button was never pressed,
// has not passed: nothing is known about it.
func TestALongRunWantsEverythingToHappen(t *testing.T) {
	t.Parallel()
	held := make([]Invariant, 8)
	for i := range held {
		held[i].OK = true
	}
	for _, asked := range []Config{{}, {Resend: true}} {
		all := asked.everything()
		require.Len(t, slices.Compact(slices.Sorted(slices.Values(all))), len(all), "something is wanted twice")
		for _, left := range append(all, "") {
			long := &Report{Orders: Orders{Paid: 1}, Kills: killsForEverything, Clicks: 1, Invariants: held, Faults: map[string]int{}}
			for _, kind := range all {
				if kind != left {
					long.Faults[kind] = 1
				}
			}
			short := *long
			short.Kills--
			long.conclude(asked)
			require.Equal(t, left == "", long.Passed, left)
			if left != "" {
				require.Equal(t, []string{"in 1000 kills this never happened, so the run says nothing about it: " + left}, long.Problems)
			}
			short.conclude(asked)
			require.True(t, short.Passed, "%v", short.Problems)
		}
	}
}
