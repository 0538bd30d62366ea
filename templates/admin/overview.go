package admin

import (
	"fmt"
	"time"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// OverviewView is the data of OverviewPage.
type OverviewView struct {
	Shell
	Now         time.Time
	Health      ui.Notice
	Stats       []Stat
	Tasks       []Task
	CanAct      bool    // the current user is an operator
	Undelivered Section // hidden if empty
	Invariants  []InvariantView
	CheckedAt   time.Time // zero until the first invariant check finishes
	CheckNote   string    // check interval and last error
	Ranges      []RangeLink
	Totals      []Stat // of the selected range
	Charts      []Chart
	Processes   Section // Stripe request statistics by process
	JSONURL     string
}

// Task is a problem that needs an operator. Only Title and Advice are required.
type Task struct {
	Title   string        `json:"title"`
	Reason  string        `json:"reason,omitempty"`
	Cause   string        `json:"cause,omitempty"` // usually the latest error
	Advice  string        `json:"advice"`          // the recommended action
	Since   time.Time     `json:"since,omitzero"`
	Amounts []money.Money `json:"amounts,omitempty"` // one total per currency
	URL     string        `json:"url,omitempty"`

	RetryAllURL string `json:"-"` // set for a group of operations that can be retried together
	DismissURL  string `json:"-"` // set for alerts
}

// invariantSummary describes the invariants that are not broken, which the page collapses.
func (v OverviewView) invariantSummary() string {
	count := map[string]int{}
	for _, i := range v.Invariants {
		count[i.State]++
	}
	summary := fmt.Sprintf("%d of %d invariants hold", count["holds"], len(v.Invariants))
	switch {
	case count["unknown"] > 0:
		return "Invariants have not been checked yet"
	case count["pending"] > 0:
		return fmt.Sprintf("%s, %d pending", summary, count["pending"])
	}
	return summary
}

// InvariantView is the result of checking an invariant.
type InvariantView struct {
	Title      string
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

// Chart is a time series chart with an equivalent table.
type Chart struct {
	Zone      string // abbreviation, such as PST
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

// ChartTick is a label on the time axis.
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
