package admin

import (
	"time"

	"shop/templates/ui"
)

// OverviewView is the data of OverviewPage.
type OverviewView struct {
	Shell
	Now        time.Time
	Health     ui.Notice
	Stats      []Stat
	Attention  []Section // items that need an operator; empty sections are hidden
	Invariants []InvariantView
	CheckedAt  time.Time // zero until the first invariant check finishes
	CheckNote  string    // check interval and last error
	Ranges     []RangeLink
	Funnel     []FunnelStep
	Charts     []Chart
	Processes  Section // Stripe request statistics by process
	JSONURL    string
}

// InvariantView is the result of checking an invariant.
type InvariantView struct {
	ID, Title  string
	State      string // holds, pending, broken or unknown
	Checked    string // such as "120 checked"
	Violations []Violation
	More       string // such as "and 3 more"
}

func (i InvariantView) tone() ui.NoticeKind {
	switch i.State {
	case "holds":
		return ui.NoticeOK
	case "pending":
		return ui.NoticeWarn
	case "broken":
		return ui.NoticeDanger
	}
	return ""
}

// Violation is an object that violates an invariant.
type Violation struct{ Subject, URL, Detail string }

// RangeLink selects the charts' time range.
type RangeLink struct {
	Label, URL string
	Current    bool
}

// FunnelStep counts the orders that reached a stage.
type FunnelStep struct {
	Label string
	Count int64
	Share int // percentage of the first step, at most 100
	Note  string
}

// Chart is a time series chart with an equivalent table.
type Chart struct {
	ID, Title string
	Lines     []ChartLine
	Buckets   []ChartBucket
	YLabels   []string // top to bottom
	XLabels   []ChartTick
	Table     Table
	Empty     bool
}

// ChartLine is a series in a 1000 by 200 view box.
type ChartLine struct {
	Name    string
	Summary string // sum or percentile over the whole range
	Path    string // SVG path data
	Dots    []ChartDot
}

// ChartDot is an isolated point, which a line cannot show.
type ChartDot struct{ X, Y int }

// ChartTick is a label on the time axis, in UTC.
type ChartTick struct {
	At   time.Time
	Text string
}

// ChartBucket is the hover area and tooltip of the interval that starts at At.
type ChartBucket struct {
	X, Width int
	At       time.Time
	Text     string
}
