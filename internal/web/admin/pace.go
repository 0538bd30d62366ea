package admin

import (
	"context"
	"fmt"
	"sync"
	"time"

	"shop/internal/backoffice/stats"
	"shop/templates"
)

// lookback is how far the charts reach and how fine they are.
type lookback struct {
	name         string // in the address
	label        string
	length, step time.Duration
	fresh        time.Duration // how long what was read is shown to everybody
}

var lookbacks = []lookback{
	{"1h", "1 hour", time.Hour, 2 * time.Minute, 2 * time.Second},
	{"24h", "24 hours", 24 * time.Hour, 30 * time.Minute, 20 * time.Second},
	{"7d", "7 days", 7 * 24 * time.Hour, 4 * time.Hour, 2 * time.Minute},
}

// chosenLookback is the one that an address names, or the first.
func chosenLookback(name string) lookback {
	for _, l := range lookbacks {
		if l.name == name {
			return l
		}
	}
	return lookbacks[0]
}

// paceCache keeps what was read of each lookback for a moment, so that many
// people who look at once ask the database once.
type paceCache struct {
	mu   sync.Mutex
	read map[string]stats.Pulse
	at   map[string]time.Time
}

func (a *Admin) readPace(ctx context.Context, l lookback, now time.Time) (stats.Pulse, error) {
	a.pace.mu.Lock()
	defer a.pace.mu.Unlock()
	if p, ok := a.pace.read[l.name]; ok && time.Since(a.pace.at[l.name]) < l.fresh {
		return p, nil
	}
	p, err := a.Pulse.Read(ctx, stats.NewSpan(now, l.length, l.step))
	if err != nil {
		return p, err
	}
	if a.pace.read == nil {
		a.pace.read, a.pace.at = map[string]stats.Pulse{}, map[string]time.Time{}
	}
	a.pace.read[l.name], a.pace.at[l.name] = p, time.Now()
	return p, nil
}

// paceCharts are the charts of the overview.
func paceCharts(p stats.Pulse) []templates.Chart {
	counts := func(series stats.Series, name string) plot {
		out := plot{name: name, field: string(series), whole: grouped(p.Whole(series).Count)}
		for _, t := range p.Tallies[series] {
			out.values = append(out.values, t.Count)
		}
		return out
	}
	each := spell(p.Step)
	return []templates.Chart{
		draw("throughput", "Throughput, each "+each, p.Span, grouped, counts(stats.Placed, "placed"), counts(stats.Paid, "paid"), counts(stats.Receipts, "receipts")),
		draw("to-paid", "From placed to paid", p.Span, milliseconds, percentiles(p, stats.Paid)...),
		draw("to-receipt", "From paid to receipt", p.Span, milliseconds, percentiles(p, stats.Receipts)...),
		draw("outbox-lag", "Outbox lag, from written to published", p.Span, milliseconds, percentiles(p, stats.Messages)...),
		draw("provider-errors", "Calls to the provider that failed", p.Span, perMille, failureRate(p, stats.Calls, "failed", "failed_per_mille")),
		draw("provider-time", "How long the provider takes to answer", p.Span, milliseconds, percentiles(p, stats.Calls)...),
		draw("breaker", "Time for which the breaker held calls back", p.Span, perMille, failureRate(p, stats.Breaker, "held back", "held_back_per_mille")),
	}
}

func percentiles(p stats.Pulse, series stats.Series) (plots []plot) {
	whole := p.Whole(series)
	for _, percent := range []int64{50, 95, 99} {
		one := plot{name: fmt.Sprintf("p%d", percent), field: fmt.Sprintf("p%d_ms", percent), whole: "–"}
		if whole.Count > 0 {
			one.whole = milliseconds(whole.Percentile(percent).Milliseconds())
		}
		for _, t := range p.Tallies[series] {
			value := int64(none)
			if t.Count > 0 {
				value = t.Percentile(percent).Milliseconds()
			}
			one.values = append(one.values, value)
		}
		plots = append(plots, one)
	}
	return plots
}

// failureRate is how much of a series failed, in tenths of a percent.
func failureRate(p stats.Pulse, series stats.Series, name, field string) plot {
	rate := func(t stats.Tally) int64 {
		if t.Count == 0 {
			return none
		}
		return t.Failed * 1000 / t.Count
	}
	out := plot{name: name, field: field, whole: "–", zeros: true}
	whole := p.Whole(series)
	if whole.Count > 0 {
		out.whole = perMille(rate(whole))
	}
	if series == stats.Breaker {
		out.top = 1000 // open all the time
	} else if whole.Count > 0 {
		out.whole += " of " + grouped(whole.Count)
	}
	for _, t := range p.Tallies[series] {
		out.values = append(out.values, rate(t))
	}
	return out
}

// funnel follows the orders of a span: placed, charged, receipt sent.
func funnel(p stats.Pulse) []templates.FunnelStep {
	placed, paid, sent := p.Whole(stats.Placed).Count, p.Whole(stats.Paid).Count, p.Whole(stats.Receipts).Count
	share := func(n int64) int {
		if placed == 0 {
			return 0
		}
		return int(min(n*100/placed, 100))
	}
	note := func(n, of int64, what string) string {
		if of == 0 {
			return "none to count"
		}
		return fmt.Sprintf("%s of what was %s", perMille(n*1000/of), what)
	}
	return []templates.FunnelStep{
		{Label: templates.Noun(placed, "order placed", "orders placed"), Count: placed, Share: share(placed), Note: "every one is answered for"},
		{Label: templates.Noun(paid, "charge succeeded", "charges succeeded"), Count: paid, Share: share(paid), Note: note(paid, placed, "placed")},
		{Label: templates.Noun(sent, "receipt sent", "receipts sent"), Count: sent, Share: share(sent), Note: note(sent, paid, "paid")},
	}
}
