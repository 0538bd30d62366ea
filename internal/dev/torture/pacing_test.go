package torture

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/supervisor"
)

func TestPacing_KillsStayJustAheadOfOrders(t *testing.T) {
	t.Parallel()
	for _, c := range []Config{
		{Orders: 10_000, Kills: 1000, Clients: 12}, {Orders: 3, Kills: 50}, {Orders: 99, Kills: 1},
	} {
		r := newRun(c)
		for started := range c.Orders {
			require.Greater(t, r.killsAllowed(started), r.killsBefore(started+1), "the next order would wait: %+v", c)
		}
		require.GreaterOrEqual(t, r.killsAllowed(c.Orders), c.Kills)
		require.LessOrEqual(t, r.killsAllowed(c.Orders/2), c.Kills*51/100+1)
	}
	require.Equal(t, 1000, newRun(Config{Orders: 10_000, Kills: 1000, Duration: time.Minute}).killsAllowed(0))
}

func TestPacing_OrdersWaitWhileTheBacklogIsLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, start := newRun(Config{}), time.Now()
		r.backlog.Store(maxBacklog)
		time.AfterFunc(time.Minute, func() { r.backlog.Add(-1) })
		require.True(t, r.waitForWorkers(t.Context()))
		require.InDelta(t, 60, time.Since(start).Seconds(), 1)
	})
}

func TestKillsByTenth(t *testing.T) {
	t.Parallel()
	var starts []time.Time
	for n := range int64(20) {
		starts = append(starts, time.Unix(10*(n+1), 0))
	}
	var kills []supervisor.Lifetime
	for _, second := range []int64{5, 25, 35, 999} {
		kills = append(kills, supervisor.Lifetime{End: time.Unix(second, 0)})
	}
	require.Equal(t, [10]int{0: 2, 1: 1, 9: 1}, killsByTenth(kills, starts))
}
