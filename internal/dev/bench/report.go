package bench

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// Targets for each page.
const (
	maxP95          = 100 * time.Millisecond
	maxUnindexedP95 = 2 * time.Second // for unindexedPages
	maxTotalBytes   = 100 << 10
)

// DashboardReport is the result of [Dashboard].
type DashboardReport struct {
	At      time.Time        `json:"at"`
	CPUs    int              `json:"cpus"`
	Rounds  int              `json:"rounds"`
	Records DashboardRecords `json:"records"`
	Pages   []DashboardPage  `json:"pages"`
}

// DashboardRecords holds a database's row counts and size on disk.
type DashboardRecords struct {
	Operations int64 `json:"operations"`
	Events     int64 `json:"events"`
	Orders     int64 `json:"orders"`
	Bytes      int64 `json:"bytes"`
}

// DashboardPage holds the measurements of one page.
type DashboardPage struct {
	Page string `json:"page"` // URL pattern
	PageLatency
	Bytes      int `json:"bytes"`       // largest response, gzipped
	TotalBytes int `json:"total_bytes"` // including styles, scripts and images
}

// PageLatency summarizes a page's time to last byte.
type PageLatency struct {
	P50 time.Duration `json:"p50_ns"`
	P95 time.Duration `json:"p95_ns"`
}

func (p DashboardPage) missedTargets() (missed []string) {
	limit := maxP95
	if slices.Contains(unindexedPages, p.Page) {
		limit = maxUnindexedP95
	}
	if p.P95 >= limit {
		missed = append(missed, "latency")
	}
	if p.TotalBytes >= maxTotalBytes {
		missed = append(missed, "size")
	}
	return missed
}

// Failed returns the pages that missed a target.
func (r *DashboardReport) Failed() []DashboardPage {
	passed := func(p DashboardPage) bool { return len(p.missedTargets()) == 0 }
	return slices.DeleteFunc(slices.Clone(r.Pages), passed)
}

// Print writes the report as a table, slowest page first.
func (r *DashboardReport) Print(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "%s, %d CPUs, %d requests per page (%d if unindexed)\n",
		r.At.Format("2006-01-02 15:04 UTC"), r.CPUs, r.Rounds, min(r.Rounds, unindexedRounds))
	fmt.Fprintf(t, "%d operations, %d events, %d orders, %d MB.\n\n",
		r.Records.Operations, r.Records.Events, r.Records.Orders, r.Records.Bytes>>20)

	fmt.Fprintln(t, "p50\tp95\tKB\twith assets\tmissed\t  page")
	slowestFirst := func(a, b DashboardPage) int { return cmp.Compare(b.P95, a.P95) }
	for _, p := range slices.SortedFunc(slices.Values(r.Pages), slowestFirst) {
		fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%s\t  %s\n",
			ms(p.P50), ms(p.P95), kb(p.Bytes), kb(p.TotalBytes), strings.Join(p.missedTargets(), ", "), p.Page)
	}

	fmt.Fprintf(t, "\n%d of %d pages met all targets: p95 < %s (%s for unindexed filters), size < %d KB.\n",
		len(r.Pages)-len(r.Failed()), len(r.Pages), maxP95, maxUnindexedP95, kb(maxTotalBytes))
	return t.Flush()
}

func ms(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }
func kb(bytes int) int          { return (bytes + 1023) / 1024 }
