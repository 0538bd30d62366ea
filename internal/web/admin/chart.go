package admin

import (
	"fmt"
	"strings"
	"time"

	"shop/internal/backoffice/stats"
	"shop/templates"
)

// The size of a drawing; see templates.ChartLine.
const (
	chartWidth  = 1000
	chartHeight = 200
)

// none is a value that is not there: no line is drawn through it.
const none = -1

// plot is one line before it is drawn.
type plot struct {
	name   string
	field  string // in the table's JSON
	whole  string
	values []int64
	zeros  bool  // 0 is something that was seen, and not that nothing was
	top    int64 // where the axis ends; 0 leaves it to the values
}

// draw makes a chart of plots over a span. unit prints a value.
func draw(id, title string, span stats.Span, unit func(int64) string, plots ...plot) templates.Chart {
	top, fixed := int64(0), int64(0)
	for _, p := range plots {
		for _, v := range p.values {
			top = max(top, v)
		}
		fixed = max(fixed, p.top)
	}
	c := templates.Chart{ID: id, Title: title, Empty: true}
	if top = niceTop(top); fixed > 0 {
		top = fixed
	}
	for _, p := range plots {
		for _, v := range p.values {
			c.Empty = c.Empty && (v == none || v == 0 && !p.zeros)
		}
		line := trace(p.values, top)
		line.Name, line.Whole = p.name, p.whole
		c.Lines = append(c.Lines, line)
	}
	for i := range int64(5) {
		c.YLabels = append(c.YLabels, unit(top*(4-i)/4))
	}
	for i := range 5 {
		c.XLabels = append(c.XLabels, axisMoment(span, i*span.Steps/4))
	}
	c.Table.Columns = []templates.Column{{Name: "from", Label: "From"}}
	for _, p := range plots {
		c.Table.Columns = append(c.Table.Columns, templates.Column{Name: p.field, Label: p.name, Number: true})
	}
	for i := range span.Steps {
		at := span.At(i)
		text := at.UTC().Format("2 Jan 15:04 UTC")
		row := []cell{{Value: at, Text: text, Moment: at}}
		for _, p := range plots {
			value := cell{}
			if v := p.values[i]; v != none {
				value = cell{Value: v, Text: unit(v)}
				text += ", " + p.name + " " + unit(v)
			}
			row = append(row, value)
		}
		c.Table.Rows = append(c.Table.Rows, row)
		x := i * chartWidth / span.Steps
		c.Steps = append(c.Steps, templates.ChartStep{X: x, Width: (i+1)*chartWidth/span.Steps - x, At: at, Text: text})
	}
	return c
}

// trace is the line through values, in the middle of each step.
func trace(values []int64, top int64) (l templates.ChartLine) {
	var path strings.Builder
	drawn := func(i int) bool { return i >= 0 && i < len(values) && values[i] != none }
	for i, v := range values {
		if !drawn(i) {
			continue
		}
		x, y := (2*i+1)*chartWidth/(2*len(values)), chartHeight-int(v*chartHeight/top)
		command := "L"
		if !drawn(i - 1) {
			command = "M"
		}
		if !drawn(i-1) && !drawn(i+1) {
			l.Dots = append(l.Dots, templates.ChartDot{X: x, Y: y})
			continue
		}
		fmt.Fprintf(&path, "%s%d %d", command, x, y)
	}
	l.Path = path.String()
	return l
}

// niceTop is the end of an axis: 4, or the next of 1, 2 and 4 times a power of
// ten, so that its quarters are whole.
func niceTop(v int64) int64 {
	for power := int64(1); power < 1e15; power *= 10 {
		for _, digit := range []int64{4, 8, 12, 20} {
			if v <= digit*power {
				return digit * power
			}
		}
	}
	return max(v, 4)
}

func axisMoment(s stats.Span, step int) templates.ChartMoment {
	at, layout := s.At(step), "15:04"
	if time.Duration(s.Steps)*s.Step > 48*time.Hour {
		layout = "Mon 15:04"
	}
	return templates.ChartMoment{At: at, Text: at.UTC().Format(layout)}
}

// milliseconds prints a length of time as short as it can be read.
func milliseconds(ms int64) string {
	switch {
	case ms < 1000:
		return fmt.Sprintf("%d ms", ms)
	case ms < 10_000:
		return fmt.Sprintf("%d.%d s", ms/1000, ms%1000/100)
	}
	return spell(time.Duration(ms) * time.Millisecond)
}

// perMille prints tenths of a percent.
func perMille(v int64) string {
	if v%10 == 0 {
		return fmt.Sprintf("%d %%", v/10)
	}
	return fmt.Sprintf("%d.%d %%", v/10, v%10)
}
