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

// Targets for each page with the large database.
const (
	maxP95        = 50 * time.Millisecond
	maxGrowth     = 1.5 // p50 relative to the small database
	maxTotalBytes = 100 << 10
)

// Report is the result of a benchmark.
type Report struct {
	At      time.Time    `json:"at"`
	CPUs    int          `json:"cpus"`
	Small   int          `json:"small"` // operations requested for each database
	Large   int          `json:"large"`
	Rounds  int          `json:"rounds"`
	Records Records      `json:"records"` // in the large database
	Pages   []PageResult `json:"pages"`
}

// Records holds a database's row counts and size on disk.
type Records struct {
	Operations int64 `json:"operations"`
	Events     int64 `json:"events"`
	Orders     int64 `json:"orders"`
	Bytes      int64 `json:"bytes"`
}

// PageResult holds the measurements of one page.
type PageResult struct {
	Page       string `json:"page"` // URL pattern
	Small      Stats  `json:"small"`
	Large      Stats  `json:"large"`
	Bytes      int    `json:"bytes"`       // largest response, gzipped
	TotalBytes int    `json:"total_bytes"` // including styles, scripts and images
}

// Stats summarizes a page's time to last byte with one database.
type Stats struct {
	P50  time.Duration `json:"p50_ns"`
	P95  time.Duration `json:"p95_ns"`
	Rows int           `json:"rows"` // approximate number of rows displayed
}

// growth compares medians, because p95 is too noisy on a busy machine.
func (p PageResult) growth() float64 { return float64(p.Large.P50) / float64(max(p.Small.P50, 1)) }

func (p PageResult) missedTargets() (missed []string) {
	if p.Large.P95 >= maxP95 {
		missed = append(missed, "latency")
	}
	// Growth is expected if the small database has too few rows to fill the page.
	if similarRows := p.Large.Rows*10 <= p.Small.Rows*11; similarRows && p.growth() > maxGrowth {
		missed = append(missed, "growth")
	}
	if p.TotalBytes >= maxTotalBytes {
		missed = append(missed, "size")
	}
	return missed
}

// Failed returns the pages that missed a target.
func (r *Report) Failed() []PageResult {
	return slices.DeleteFunc(slices.Clone(r.Pages), func(p PageResult) bool { return len(p.missedTargets()) == 0 })
}

// Print writes the report as a table, slowest page first.
func (r *Report) Print(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "%s, %d CPUs, %d requests per page\n", r.At.Format("2006-01-02 15:04 UTC"), r.CPUs, r.Rounds)
	fmt.Fprintf(t, "Small: %d operations. Large: %d operations, %d events, %d orders, %d MB.\n\n",
		r.Small, r.Records.Operations, r.Records.Events, r.Records.Orders, r.Records.Bytes>>20)

	fmt.Fprintln(t, "p50 small\tp50 large\tgrowth\tp95 small\tp95 large\t"+
		"rows small\trows large\tKB\twith assets\tmissed\t  page")
	slowestFirst := func(a, b PageResult) int { return cmp.Compare(b.Large.P95, a.Large.P95) }
	for _, p := range slices.SortedFunc(slices.Values(r.Pages), slowestFirst) {
		fmt.Fprintf(t, "%s\t%s\t%.2f\t%s\t%s\t%d\t%d\t%d\t%d\t%s\t  %s\n",
			ms(p.Small.P50), ms(p.Large.P50), p.growth(), ms(p.Small.P95), ms(p.Large.P95), p.Small.Rows, p.Large.Rows,
			kb(p.Bytes), kb(p.TotalBytes), strings.Join(p.missedTargets(), ", "), p.Page)
	}

	fmt.Fprintf(t, "\n%d of %d pages met all targets: p95 < %s, growth ≤ %.1f at equal row counts, size < %d KB.\n",
		len(r.Pages)-len(r.Failed()), len(r.Pages), maxP95, maxGrowth, kb(maxTotalBytes))
	return t.Flush()
}

func ms(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }
func kb(bytes int) int          { return (bytes + 1023) / 1024 }
