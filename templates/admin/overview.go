package admin

import (
	"time"

	"shop/templates/ui"
)

// OverviewView is the first page of the dashboard: is anything stuck, do
// the invariants hold, how fast is it.
type OverviewView struct {
	Shell
	Now        time.Time
	Verdict    ui.Notice // the answer in one glance
	Stats      []Stat
	Waiting    Section // what waits for a person, oldest first
	Invariants []InvariantView
	CheckedAt  time.Time // zero before the first check ended
	CheckNote  string    // how often it is checked, and what went wrong the last time
	Ranges     []RangeLink
	Funnel     []FunnelStep
	Charts     []Chart
	Processes  Section // how calls to the provider go, by process
	JSONURL    string
}

// InvariantView is one row of the scoreboard.
type InvariantView struct {
	ID, Title string
	State     string // holds, pending, broken or unknown
	Checked   string // how many things were looked at
	Offenders []Violation
	More      string // how many are not listed
}

func (i InvariantView) Tone() ui.NoticeKind {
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

// Violation is a thing that is not as it should be.
type Violation struct{ Subject, URL, Detail string }

// RangeLink chooses how far back the charts look.
type RangeLink struct {
	Label, URL string
	Current    bool
}

// FunnelStep is one step of an order's journey, with how many came so far.
type FunnelStep struct {
	Label string
	Count int64
	Share int // of the first step, in percent, 100 at most
	Note  string
}

// Chart is a picture of numbers over time, with the numbers.
type Chart struct {
	ID, Title string
	Lines     []ChartLine
	Steps     []ChartBucket
	YLabels   []string    // five, from the top
	XLabels   []ChartTick // five, from the left
	Table     Table
	Empty     bool // there is nothing to draw
}

// ChartLine is one line. The drawing is 1000 wide and 200 high, y from the top.
type ChartLine struct {
	Name  string
	Whole string // its value over the whole time: a sum, or a percentile
	Path  string // SVG path data
	Dots  []ChartDot
}

// ChartDot is a value without neighbours, which a line would not show.
type ChartDot struct{ X, Y int }

// ChartTick is a place on the axis of time. Its text is UTC.
type ChartTick struct {
	At   time.Time
	Text string
}

// ChartBucket is a stretch of time that says its numbers when it is pointed at.
type ChartBucket struct {
	X, Width int
	At       time.Time // where it begins
	Text     string
}
