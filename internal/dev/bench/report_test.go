package bench

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAPageIsHeldToEachDemand(t *testing.T) {
	t.Parallel()
	fine := Row{Page: "/", Few: Times{P50: 10 * time.Millisecond, P95: 20 * time.Millisecond, Rows: 50}, Many: Times{P50: 15 * time.Millisecond, P95: 49 * time.Millisecond, Rows: 50}, Whole: MostWeight - 1}
	require.Empty(t, fine.faults())
	for fault, change := range map[string]func(r *Row){"slow": func(r *Row) { r.Many.P95 = MostTime }, "grows": func(r *Row) { r.Many.P50 = 16 * time.Millisecond }, "heavy": func(r *Row) { r.Whole = MostWeight }} {
		bad := fine
		change(&bad)
		require.Equal(t, []string{fault}, bad.faults())
		report := Report{Rows: []Row{fine, bad}}
		require.Equal(t, []Row{bad}, report.Failed())
		var printed bytes.Buffer
		require.NoError(t, report.Print(&printed))
		require.Contains(t, printed.String(), fault)
		require.Contains(t, printed.String(), "1 of 2 pages")
	}
	fuller := fine
	fuller.Many.P50, fuller.Few.Rows = time.Minute/1000, 8
	fuller.Many.P95 = 49 * time.Millisecond
	require.Empty(t, fuller.faults(), "a page with eight rows is no measure for one with fifty")
}

func TestPercentilesAreThoseOfARequest(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	for i := range 100 {
		took = append(took, time.Duration(100-i)*time.Millisecond)
	}
	got := summarize(took, 7)
	require.Equal(t, Times{P50: 50 * time.Millisecond, P95: 95 * time.Millisecond, Rows: 7}, got)
	require.Equal(t, Times{P50: time.Second, P95: time.Second}, summarize([]time.Duration{time.Second}, 0))
	require.Equal(t, "12.3 ms", ms(12_345*time.Microsecond))
}
