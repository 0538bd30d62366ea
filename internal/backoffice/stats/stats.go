// Package stats computes the throughput, latency and replay statistics that the dashboard shows.
//
// An [Aggregator] rolls events up by minute and hour, and [Read] and [Replays] query the rollups. Except for the
// circuit breaker samples, rollups can be rebuilt from the source tables at any time.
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

// Series, and the latency that each one measures.
const (
	Placed   Series = "placed"   // orders placed; no latency
	Paid     Series = "paid"     // orders paid; from placed to paid
	Receipts Series = "receipts" // receipts sent; from paid to sent
	Messages Series = "messages" // outbox messages dispatched; their lag
	Calls    Series = "calls"    // Stripe requests; their duration
	Breaker  Series = "breaker"  // samples of each process's circuit breaker; failed unless closed
)

// boundsMS are the upper bounds of the latency buckets. One more bucket holds everything slower.
var boundsMS = [...]int64{
	1, 2, 3, 5, 7, 10, 15, 20, 30, 50, 70, 100, 150, 200, 300, 500, 700, 1000, 1500, 2000, 3000, 5000, 7000,
	10_000, 15_000, 20_000, 30_000, 60_000, 120_000, 300_000, 600_000, 1_800_000, 3_600_000, 14_400_000, 86_400_000,
}

// Span is a time range divided into equal steps.
type Span struct {
	From  time.Time
	Step  time.Duration // whole minutes
	Steps int
}

// NewSpan returns the span of the given length whose last step contains now.
func NewSpan(now time.Time, length, step time.Duration) Span {
	end := now.Truncate(step).Add(step)
	return Span{From: end.Add(-length), Step: step, Steps: int(length / step)}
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
	all := []Series{Placed, Paid, Receipts, Messages, Calls, Breaker}
	for _, series := range all {
		r.ByStep[series], r.Total[series] = make([]Histogram, s.Steps), &Histogram{}
	}

	table := "stats_minutes"
	if s.Step%time.Hour == 0 {
		table = "stats_hours"
	}
	rows, _ := db.Query(ctx, `
		SELECT series, date_bin($3, minute, $1), bucket, sum(count)::bigint, sum(failed)::bigint
		FROM `+table+`
		WHERE minute >= $1 AND minute < $2 AND series = ANY($4)
		GROUP BY 1, 2, 3`, s.From, s.At(s.Steps), s.Step, all)
	rollups, err := pgx.CollectRows(rows, pgx.RowToStructByPos[rollup])
	if err != nil {
		return r, fmt.Errorf("reading %s: %w", table, err)
	}
	for _, row := range rollups {
		r.ByStep[row.Series][row.Minute.Sub(s.From)/s.Step].add(row)
		r.Total[row.Series].add(row)
	}
	return r, nil
}

// rollup is a row of stats_minutes or stats_hours.
type rollup struct {
	Series Series    `json:"series"`
	Minute time.Time `json:"minute"`
	Bucket int       `json:"bucket"`
	Count  int64     `json:"count"`
	Failed int64     `json:"failed"`
}

// Histogram counts events by latency.
type Histogram struct {
	Count, Failed int64
	buckets       [len(boundsMS) + 1]int64
}

func (h *Histogram) add(r rollup) {
	h.Count += r.Count
	h.Failed += r.Failed
	h.buckets[min(r.Bucket, len(boundsMS))] += r.Count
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
