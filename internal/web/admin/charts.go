package admin

import (
	"fmt"
	"strings"
	"time"

	"shop/internal/backoffice/stats"
	views "shop/templates/admin"
	"shop/templates/ui"
)

const (
	chartWidth, chartHeight = 1000, 200 // the SVG viewBox
	noData                  = -1        // a gap in a line
)

var percentiles = []int64{50, 95, 99}

// chartRange is a time range that the overview offers.
type chartRange struct {
	name, label  string
	length, step time.Duration
}

var chartRanges = []chartRange{
	{"20m", "20 min", 20 * time.Minute, time.Minute},
	{"1h", "1 hour", time.Hour, 2 * time.Minute},
	{"24h", "24 hours", 24 * time.Hour, time.Hour}, // whole hours are read from the smaller rollup table
	{"7d", "7 days", 7 * 24 * time.Hour, 4 * time.Hour},
}

// chart defines a line chart.
type chart struct {
	id, title string
	format    func(int64) string
	axisMax   func(largest int64) int64
	lines     []chartLine
}

type chartLine struct {
	name, label string // in JSON and in the legend
	series      stats.Series
	value       func(*stats.Histogram) int64
}

func overviewCharts(r stats.Report, zone *time.Location) []views.Chart {
	return []views.Chart{throughputChart(r.Step).draw(r, zone), timeToPaymentChart().draw(r, zone)}
}

func throughputChart(step time.Duration) chart {
	c := chart{
		id: "throughput", title: "Throughput per " + formatDuration(step), format: ui.Thousands, axisMax: axisMax,
	}
	count := func(h *stats.Histogram) int64 { return h.Count }
	for _, series := range []stats.Series{stats.Placed, stats.Paid, stats.Receipts} {
		c.lines = append(c.lines, chartLine{string(series), string(series), series, count})
	}
	return c
}

func timeToPaymentChart() chart {
	c := chart{id: "to-paid", title: "Time to payment", format: formatLatency, axisMax: latencyAxisMax}
	for _, percent := range percentiles {
		label := fmt.Sprintf("p%d", percent)
		c.lines = append(c.lines, chartLine{label + "_ms", label, stats.Paid, func(h *stats.Histogram) int64 {
			if h.Count == 0 {
				return noData
			}
			return h.Percentile(percent).Milliseconds()
		}})
	}
	return c
}

func (c chart) draw(r stats.Report, zone *time.Location) views.Chart {
	v := views.Chart{ID: c.id, Title: c.title, Zone: r.At(r.Steps).In(zone).Format("MST"), Empty: true}
	values := make([][]int64, len(c.lines))
	var largest int64
	clock := "15:04"
	if r.Step < time.Minute {
		clock = "15:04:05"
	}
	for step := range r.Steps {
		at := r.At(step)
		tooltip := at.In(zone).Format("Jan 2 " + clock + " MST")
		row := make([]cell, len(c.lines)+1)
		row[0] = cell{Value: at, Text: tooltip, Time: at}
		for i, line := range c.lines {
			value := line.value(&r.ByStep[line.series][step])
			values[i], largest = append(values[i], value), max(largest, value)
			if value != noData {
				row[i+1] = cell{Value: value, Text: c.format(value)}
				tooltip += ", " + line.label + " " + c.format(value)
			}
		}
		left, right := step*chartWidth/r.Steps, (step+1)*chartWidth/r.Steps
		v.Buckets = append(v.Buckets, views.ChartBucket{X: left, Width: right - left, At: at, Text: tooltip})
		v.Table.Rows = append(v.Table.Rows, row)
	}
	yMax := c.axisMax(largest)

	v.Table.Columns = []views.Column{{Name: "from", Label: "Time"}}
	for i, line := range c.lines {
		drawn := drawLine(values[i], yMax)
		drawn.Name, drawn.Summary = line.label, "–"
		if total := r.Total[line.series]; total.Count > 0 {
			drawn.Summary, v.Empty = c.format(line.value(total)), false
		}
		v.Lines = append(v.Lines, drawn)
		v.Table.Columns = append(v.Table.Columns, views.Column{Name: line.name, Label: line.label, Number: true})
	}

	if r.Step > time.Hour {
		clock = "Mon " + clock
	}
	for i := range 5 {
		at := r.At(i * r.Steps / 4)
		v.XLabels = append(v.XLabels, views.ChartTick{At: at, Text: at.In(zone).Format(clock)})
		v.YLabels = append(v.YLabels, c.format(yMax*int64(4-i)/4))
	}
	return v
}

// drawLine returns an SVG path through the center of each step. A value between two gaps becomes a dot.
func drawLine(values []int64, yMax int64) (line views.ChartLine) {
	var path strings.Builder
	present := func(i int) bool { return i >= 0 && i < len(values) && values[i] != noData }
	for i, value := range values {
		x, y := (2*i+1)*chartWidth/(2*len(values)), chartHeight-int(value*chartHeight/yMax)
		switch {
		case !present(i):
		case present(i - 1):
			fmt.Fprintf(&path, "L%d %d", x, y)
		case present(i + 1):
			fmt.Fprintf(&path, "M%d %d", x, y)
		default:
			line.Dots = append(line.Dots, views.ChartDot{X: x, Y: y})
		}
	}
	line.Path = path.String()
	return line
}

// axisMax rounds value up to a number whose quarters are round numbers.
func axisMax(value int64) int64 {
	for power := int64(1); ; power *= 10 {
		for _, factor := range []int64{4, 8, 12, 20} {
			if value <= factor*power {
				return factor * power
			}
		}
	}
}

// latencyAxisMax is axisMax for milliseconds. A label shows only whole units, so the step between gridlines is one
// whose first four multiples are all shown exactly.
func latencyAxisMax(ms int64) int64 {
	const second, minute, hour, day = 1000, 60_000, 3_600_000, 86_400_000
	if ms <= 40*second {
		return axisMax(ms)
	}
	for _, step := range []int64{
		15 * second, minute, 2 * minute, 5 * minute, 15 * minute, hour, 2 * hour, 6 * hour, 12 * hour,
	} {
		if ms <= 4*step {
			return 4 * step
		}
	}
	return axisMax((ms+day-1)/day) * day
}

// periodTotals counts what happened in the charts' period. The counts are not shares of each other: an order can be
// placed before the period and paid during it.
func periodTotals(r stats.Report) []views.Stat {
	return []views.Stat{
		{Label: "Orders placed", Text: ui.Thousands(r.Total[stats.Placed].Count)},
		{Label: "Orders paid", Text: ui.Thousands(r.Total[stats.Paid].Count)},
		{Label: "Receipts sent", Text: ui.Thousands(r.Total[stats.Receipts].Count)},
	}
}
