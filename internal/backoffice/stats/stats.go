// Package stats computes the throughput, latency and replay statistics that the dashboard shows.
//
// An [Aggregator] rolls events up by minute and hour, and [Read] and [Replays] query the rollups. Rollups can be
// rebuilt from the source tables at any time.
package stats

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
)

// Series names a type of event.
type Series string

// Series. Only Paid has a latency.
const (
	Placed   Series = "placed"   // orders placed
	Paid     Series = "paid"     // orders paid, and the time since they were placed
	Receipts Series = "receipts" // receipts sent
)

// eventsSQL selects the events of every series. It takes boundsMS as @bounds.
const eventsSQL = `
	SELECT 'placed' AS series, placed_at AS at, 0 AS bucket, 1 AS count FROM orders
	UNION ALL
	SELECT 'paid', paid_at,
		width_bucket(ceil(extract(epoch FROM paid_at - placed_at) * 1000)::bigint - 1, @bounds::bigint[]), 1
	FROM orders
	UNION ALL
	SELECT 'receipts', sent_at, 0, 1 FROM (SELECT sent_at FROM receipts WHERE kind = 'paid') sent`

// boundsMS are the upper bounds of the latency buckets. One more bucket holds everything slower.
var boundsMS = [...]int64{
	1, 2, 3, 5, 7, 10, 15, 20, 30, 50, 70, 100, 150, 200, 300, 500, 700, 1000, 1500, 2000, 3000, 5000, 7000,
	10_000, 15_000, 20_000, 30_000, 60_000, 120_000, 300_000, 600_000, 1_800_000, 3_600_000, 14_400_000, 86_400_000,
}

// Span is a time range divided into equal steps.
type Span struct {
	From  time.Time
	Step  time.Duration // whole minutes, or a divisor of a minute
	Steps int
}

// NewSpan returns the span of the given length whose last step contains now.
func NewSpan(now time.Time, length, step time.Duration) Span {
	end := now.Truncate(step).Add(step)
	return Span{From: end.Add(-length), Step: step, Steps: int(length / step)}
}

// Zoom returns a span with steps of a few seconds if the first order is at most ten minutes old, and otherwise s.
// With steps of a minute, a new shop's orders would be a single point.
func Zoom(ctx context.Context, db postgres.DB, s Span, now time.Time) (Span, error) {
	var first *time.Time
	if err := db.QueryRow(ctx, `SELECT min(placed_at) FROM orders`).Scan(&first); err != nil {
		return s, fmt.Errorf("finding the first order: %w", err)
	}
	const steps = 40
	for _, step := range []time.Duration{2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second} {
		if zoomed := NewSpan(now, steps*step, step); first != nil && !first.Before(zoomed.From) {
			return zoomed, nil
		}
	}
	return s, nil
}

// At returns the start of a step.
func (s Span) At(step int) time.Time { return s.From.Add(time.Duration(step) * s.Step) }

// Report holds the histograms of every series over a span.
type Report struct {
	Span
	ByStep map[Series][]Histogram
	Total  map[Series]*Histogram
}

// Read returns the report for a span.
func Read(ctx context.Context, db postgres.DB, s Span) (Report, error) {
	r := Report{Span: s, ByStep: map[Series][]Histogram{}, Total: map[Series]*Histogram{}}
	for _, series := range []Series{Placed, Paid, Receipts} {
		r.ByStep[series], r.Total[series] = make([]Histogram, s.Steps), &Histogram{}
	}

	source := `SELECT series, minute AS at, bucket, count FROM stats_minutes`
	switch {
	case s.Step < time.Minute:
		source = eventsSQL
	case s.Step%time.Hour == 0:
		source = `SELECT series, minute AS at, bucket, count FROM stats_hours`
	}
	rows, _ := db.Query(ctx, `
		SELECT series, date_bin(@step, at, @from) AS at, bucket, sum(count)::bigint AS count
		FROM (`+source+`) events
		WHERE at >= @from AND at < @to
		GROUP BY 1, 2, 3`, pgx.NamedArgs{"from": s.From, "to": s.At(s.Steps), "step": s.Step, "bounds": boundsMS[:]})
	counts, err := pgx.CollectRows(rows, pgx.RowToStructByName[bucketCount])
	if err != nil {
		return r, fmt.Errorf("reading statistics: %w", err)
	}
	for _, c := range counts {
		r.ByStep[c.Series][c.At.Sub(s.From)/s.Step].add(c)
		r.Total[c.Series].add(c)
	}
	return r, nil
}

// bucketCount counts the events of the step that starts at At and that have a similar latency.
type bucketCount struct {
	Series Series
	At     time.Time
	Bucket int
	Count  int64
}

// Histogram counts events by latency.
type Histogram struct {
	Count   int64
	buckets [len(boundsMS) + 1]int64
}

func (h *Histogram) add(c bucketCount) {
	h.Count += c.Count
	h.buckets[min(c.Bucket, len(boundsMS))] += c.Count
}

// Percentile estimates a latency percentile by interpolating within its bucket. It returns 0 if h is empty.
func (h *Histogram) Percentile(percent int64) time.Duration {
	rank := max((h.Count*percent+99)/100, 1)
	var low int64
	for i, n := range h.buckets {
		high := boundsMS[min(i, len(boundsMS)-1)]
		if rank <= n {
			return time.Duration(low*1000+(high-low)*1000*rank/n) * time.Microsecond
		}
		rank, low = rank-n, high
	}
	return 0
}
