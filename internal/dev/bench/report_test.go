package bench

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestReport_FlagsMissedTargets(t *testing.T) {
	t.Parallel()
	passing := PageResult{Stats: Stats{P95: maxP95 - 1}, TotalBytes: maxTotalBytes - 1}
	for target, change := range map[string]func(*PageResult){
		"latency": func(p *PageResult) { p.P95++ },
		"size":    func(p *PageResult) { p.TotalBytes++ },
	} {
		failing := passing
		change(&failing)
		require.Equal(t, []string{target}, failing.missedTargets())

		report := Report{Pages: []PageResult{passing, failing}}
		require.Equal(t, []PageResult{failing}, report.Failed())
		var out strings.Builder
		require.NoError(t, report.Print(&out))
		require.Contains(t, out.String(), "1 of 2 pages")
	}

	passing.Page, passing.P95 = unindexedPages[0], maxP95
	require.Empty(t, passing.missedTargets(), "an unindexed filter may be slower")
}

func TestSamples_PercentilesExcludeWarmUps(t *testing.T) {
	t.Parallel()
	s := samples{latencies: []time.Duration{time.Hour}}
	require.Equal(t, Stats{P50: time.Hour, P95: time.Hour}, s.stats(0))

	for i := range time.Duration(100) {
		s.latencies = append(s.latencies, 100-i)
	}
	require.Equal(t, Stats{P50: 50, P95: 95}, s.stats(1))
}
