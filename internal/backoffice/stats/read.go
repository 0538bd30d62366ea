package stats

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Reader reads what a Keeper has counted.
type Reader struct{ pool *pgxpool.Pool }

// NewReader returns a reader on a pool.
func NewReader(pool *pgxpool.Pool) *Reader { return &Reader{pool: pool} }

// Span is a stretch of time cut into equal steps.
type Span struct {
	From  time.Time
	Step  time.Duration // whole minutes
	Steps int
}

// NewSpan returns the stretch of the given length that ends with the step that
// is now under way. Steps begin at whole multiples of their length.
func NewSpan(now time.Time, length, step time.Duration) Span {
	end := now.Truncate(step).Add(step)
	return Span{From: end.Add(-length), Step: step, Steps: int(length / step)}
}

// At is when a step begins.
func (s Span) At(step int) time.Time { return s.From.Add(time.Duration(step) * s.Step) }

// Pulse is a span with the tallies of its steps, by series.
type Pulse struct {
	Span
	Tallies map[Series][]Tally // each as long as the span has steps
}

// Read sums the minutes of a span up to its steps, in one statement; its hours
// where steps are whole hours.
func (r *Reader) Read(ctx context.Context, s Span) (Pulse, error) {
	p := Pulse{Span: s, Tallies: map[Series][]Tally{}}
	for _, series := range all {
		p.Tallies[series] = make([]Tally, s.Steps)
	}
	table := "stats_minutes"
	if s.Step%time.Hour == 0 {
		table = "stats_hours"
	}
	rows, _ := r.pool.Query(ctx, `SELECT series, date_bin(@step, minute, @from), bucket, sum(count)::bigint, sum(failed)::bigint
		FROM `+table+` WHERE minute >= @from AND minute < @to GROUP BY 1, 2, 3`,
		pgx.NamedArgs{"from": s.From, "to": s.At(s.Steps), "step": s.Step})
	var series Series
	var at time.Time
	var bucket int
	var count, failed int64
	if _, err := pgx.ForEachRow(rows, []any{&series, &at, &bucket, &count, &failed}, func() error {
		step := int(at.Sub(s.From) / s.Step)
		if tallies := p.Tallies[series]; step >= 0 && step < len(tallies) {
			tallies[step].add(bucket, count, failed)
		}
		return nil
	}); err != nil {
		return Pulse{}, fmt.Errorf("reading the pulse: %w", err)
	}
	return p, nil
}

// Whole is the tally of a series over the whole span.
func (p Pulse) Whole(series Series) (whole Tally) {
	for _, t := range p.Tallies[series] {
		whole.join(t)
	}
	return whole
}

// Tally is how many events there were and how long they took.
type Tally struct {
	Count, Failed int64
	buckets       [64]int64
}

func (t *Tally) add(bucket int, count, failed int64) {
	if bucket < 0 || bucket > len(bounds) {
		return
	}
	t.Count, t.Failed = t.Count+count, t.Failed+failed
	t.buckets[bucket] += count
}

func (t *Tally) join(o Tally) {
	t.Count, t.Failed = t.Count+o.Count, t.Failed+o.Failed
	for i, n := range o.buckets {
		t.buckets[i] += n
	}
}

// Percentile is the time within which so many of a hundred events were done,
// as exact as the buckets are: within a third of it, interpolated. 0 when there
// was no event.
func (t Tally) Percentile(percent int64) time.Duration {
	if t.Count == 0 {
		return 0
	}
	rank := max((t.Count*percent+99)/100, 1) // of the event that is asked for, from 1
	for i, n := range t.buckets {
		if rank > n {
			rank -= n
			continue
		}
		low, high := int64(0), bounds[len(bounds)-1]
		if i > 0 {
			low = bounds[i-1]
		}
		if i < len(bounds) {
			high = bounds[i]
		}
		return time.Duration(low*1000+(high-low)*1000*rank/n) * time.Microsecond
	}
	return 0
}
