package devweb

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"once/onceadmin"
)

func TestSteps_ShowTakeoverAndShortenLongTimelines(t *testing.T) {
	t.Parallel()
	events := []onceadmin.Event{
		{Type: onceadmin.EventClaimed, Fence: 1},
		{Type: onceadmin.EventLeaseExpired, Fence: 1},
		{Type: onceadmin.EventClaimed, Fence: 2, Owner: "worker/host/42"},
	}
	got := steps(append(events, slices.Repeat([]onceadmin.Event{{Type: onceadmin.EventReplayed}}, 30)...))

	require.Len(t, got, headSteps+1+tailSteps)
	require.Equal(t, "worker 42 takes over with fencing token 2", got[2].Actor+" "+got[2].Text)
	require.Equal(t, "9 steps omitted", got[headSteps].Text)
}
