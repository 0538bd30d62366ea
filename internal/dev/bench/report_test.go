package bench

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDashboardReport_FlagsMissedTargets(t *testing.T) {
	t.Parallel()
	passing := DashboardPage{PageLatency: PageLatency{P95: maxP95 - 1}, TotalBytes: maxTotalBytes - 1}
	for target, change := range map[string]func(*DashboardPage){
		"latency": func(p *DashboardPage) { p.P95++ },
		"size":    func(p *DashboardPage) { p.TotalBytes++ },
	} {
		failing := passing
		change(&failing)
		require.Equal(t, []string{target}, failing.missedTargets())

		report := DashboardReport{Pages: []DashboardPage{passing, failing}}
		require.Equal(t, []DashboardPage{failing}, report.Failed())
		var out strings.Builder
		require.NoError(t, report.Print(&out))
		require.Contains(t, out.String(), "1 of 2 pages")
	}

	passing.Page, passing.P95 = unindexedPages[0], maxP95
	require.Empty(t, passing.missedTargets(), "an unindexed filter may be slower")
}

func TestSamples_Percentiles(t *testing.T) {
	t.Parallel()
	s := samples{latencies: []time.Duration{time.Hour}}
	require.Equal(t, PageLatency{P50: time.Hour, P95: time.Hour}, s.stats())

	s = samples{}
	for i := range time.Duration(100) {
		s.latencies = append(s.latencies, 100-i)
	}
	require.Equal(t, PageLatency{P50: 50, P95: 95}, s.stats())
}
