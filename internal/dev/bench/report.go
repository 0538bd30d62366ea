package bench

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// Report is what was measured.
type Report struct {
	At      time.Time `json:"at"`
	CPUs    int       `json:"cpus"`
	Few     int       `json:"few"`
	Many    int       `json:"many"`
	Rounds  int       `json:"rounds"`
	Records Records   `json:"records"` // in the larger database
	Rows    []Row     `json:"pages"`
}

// Records is how much there is in a database.
type Records struct {
	Operations int64 `json:"operations"`
	Events     int64 `json:"events"`
	Orders     int64 `json:"orders"`
	Bytes      int64 `json:"bytes"`
}

// Row is one page.
type Row struct {
	Page  string `json:"page"`
	Few   Times  `json:"few"`
	Many  Times  `json:"many"`
	Bytes int    `json:"bytes"` // compressed, the heaviest of all rounds
	Whole int    `json:"whole"` // with all that it loads
}

// Times are how long a page takes, until its last byte.
type Times struct {
	P50 time.Duration `json:"p50_ns"`
	P95 time.Duration `json:"p95_ns"`
	// Rows is how many lines the page shows, the most of all rounds.
	Rows int `json:"rows"`
}

// growth is how many hundredths of the time with few operations a page takes
// with many, in the middle: the p95 of one page on a busy machine says more
// about the machine.
func (r Row) growth() int64 {
	return int64(r.Many.P50 * 100 / max(r.Few.P50, 1))
}

// fuller says whether there is more on the page, not only behind it: with few
// operations there may be no fifty refunds to show.
func (r Row) fuller() bool { return r.Many.Rows*10 > r.Few.Rows*11 }

// faults are the demands that a page does not meet.
func (r Row) faults() (list []string) {
	if r.Many.P95 >= MostTime {
		list = append(list, "slow")
	}
	if r.growth() > MostGrowth && !r.fuller() {
		list = append(list, "grows")
	}
	if r.Whole >= MostWeight {
		list = append(list, "heavy")
	}
	return list
}

// Failed are the pages that do not meet every demand.
func (r *Report) Failed() (rows []Row) {
	for _, row := range r.Rows {
		if len(row.faults()) > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}

// Print writes the report for people, the slowest page first.
func (r *Report) Print(w io.Writer) error {
	rows := slices.Clone(r.Rows)
	slices.SortFunc(rows, func(a, b Row) int { return int(b.Many.P95 - a.Many.P95) })
	fmt.Fprintf(w, "%s, %d processors, each page %d times, in turn with %d operations and with %d (%d operations, %d events, %d orders, %d MB).\n\n",
		r.At.Format("2006-01-02 15:04 UTC"), r.CPUs, r.Rounds, r.Few, r.Many, r.Records.Operations, r.Records.Events, r.Records.Orders, r.Records.Bytes>>20)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "p50 few\tp50 many\tgrowth\tp95 few\tp95 many\trows few\trows many\tKB\twith assets\t\tpage")
	for _, row := range rows {
		fmt.Fprintf(t, "%s\t%s\t%d.%02d\t%s\t%s\t%d\t%d\t%d\t%d\t%s\t%s\n", ms(row.Few.P50), ms(row.Many.P50), row.growth()/100, row.growth()%100, ms(row.Few.P95), ms(row.Many.P95), row.Few.Rows, row.Many.Rows,
			(row.Bytes+1023)>>10, (row.Whole+1023)>>10, strings.Join(row.faults(), " and "), row.Page)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("printing the report: %w", err)
	}
	_, err := fmt.Fprintf(w, "\n%d of %d pages answer within %s at p95, take at most %d%% of their time with few operations unless they show more rows, and weigh less than %d KB.\n",
		len(r.Rows)-len(r.Failed()), len(r.Rows), MostTime, MostGrowth, MostWeight>>10)
	return err
}

// ms prints a time in milliseconds with one digit after the point.
func ms(d time.Duration) string {
	tenths := d.Round(100*time.Microsecond).Milliseconds()*10 + d.Round(100*time.Microsecond).Microseconds()%1000/100
	return fmt.Sprintf("%d.%d ms", tenths/10, tenths%10)
}
