package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"shop/templates/ui"
)

// TimelineEntry is an event of an operation or a related object.
type TimelineEntry struct {
	At       time.Time `json:"at"`
	Category string    `json:"category"` // such as "outbox", "job" or "provider"
	Type     string    `json:"type"`
	Title    string    `json:"title"`
	Note     string    `json:"note,omitempty"`
	Facts    []string  `json:"facts,omitempty"`
	URL      string    `json:"url,omitempty"`
	Ref      string    `json:"ref,omitempty"` // request ID
	RefURL   string    `json:"ref_url,omitempty"`
	Failed   bool      `json:"failed,omitempty"`
	Error    string    `json:"error,omitempty"` // raw message, shown on request
	Detail   string    `json:"-"`               // Data, formatted for display

	Data json.RawMessage `json:"detail,omitempty"`

	group string // set by keyEvents: what the entries that this one stands for have in common
}

// liveKey identifies one of the entry's expandable parts across live updates, which can add entries anywhere.
func (e TimelineEntry) liveKey(part string) string {
	identity := cmp.Or(e.group, fmt.Sprint(e.At.UnixMicro(), e.Type, e.Note, e.URL, e.Facts, e.Detail))
	return fmt.Sprintf("%s-%x", part, crc32.ChecksumIEEE([]byte(identity)))
}

// isPrimary reports whether the event belongs to the operation itself.
func (e TimelineEntry) isPrimary() bool {
	switch e.Category {
	case "operation", "provider", "operator", "replay":
		return true
	}
	return false
}

func (e TimelineEntry) tone() ui.NoticeKind {
	if e.Failed {
		return ui.NoticeDanger
	}
	switch e.Type {
	case "completed", "order_paid":
		return ui.NoticeOK
	case "stuck", "fenced_off":
		return ui.NoticeDanger
	case "waiting", "lease_expired", "taken_over":
		return ui.NoticeWarn
	}
	if e.isPrimary() {
		return ui.NoticeInfo
	}
	return ""
}

// keyEvents omits routine entries. It collapses recurring entries, such as retries, into the latest with a count.
func keyEvents(entries []TimelineEntry) (key []TimelineEntry) {
	types := []string{
		"order_placed", "lease_expired", "taken_over", "fenced_off", "waiting", "stuck", "completed", "replayed",
		"operator_action", "related",
	}
	id := func(e TimelineEntry) [3]string { return [3]string{e.Title, e.Note, e.URL} }
	counts := map[[3]string]int{}
	for _, e := range slices.Backward(entries) {
		if slices.Contains(types, e.Type) || e.Failed && e.Category != "job" {
			if counts[id(e)]++; counts[id(e)] == 1 {
				key = append(key, e)
			}
		}
	}
	for i, e := range key {
		key[i].Detail, key[i].group = "", fmt.Sprint(id(e))
		if n := counts[id(e)]; n > 1 {
			key[i].Title += fmt.Sprintf(" (%d times)", n)
		}
	}
	slices.Reverse(key)
	return key
}

// Waterfall is a chart of leases and provider calls. Positions are percentages of its width.
type Waterfall struct {
	Summary string // describes the latest takeover, if any
	Ticks   []WaterfallTick
	Rows    []*WaterfallRow
}

// WaterfallTick is a label on the time axis.
type WaterfallTick struct {
	X     float64
	Label string
}

// WaterfallRow is a lane, or a row nested in one. Label and Note are the text alternative of its marks.
type WaterfallRow struct {
	Heading, URL string // set on an operation's first row if the chart has several operations
	Label, Note  string
	Nested       bool
	Marks        []Mark
}

// Shape determines how a Mark is drawn.
type Shape string

// Shapes of marks.
const (
	ShapeLease    Shape = "lease"
	ShapeExpired  Shape = "expired" // from a worker's last recorded activity to the expiry of its lease
	ShapeCall     Shape = "call"
	ShapePoint    Shape = "point"
	ShapeRejected Shape = "rejected"
	ShapeTakeover Shape = "handover" // a vertical line from an expired lease to its successor
)

// Mark is an interval or an instant in a Waterfall.
type Mark struct {
	Shape    Shape
	Tone     ui.NoticeKind
	X, Width float64
	Labels   []string // alternatives, longest first
	Title    string   // tooltip
}

// Approximate widths of the chart in characters, in the two layouts of timeline.css.
const narrowChart, wideChart = 50, 76

// label returns the first label that fits in the mark.
func (m Mark) label(chartWidth float64) string {
	for _, label := range m.Labels {
		if float64(len([]rune(label))+1) <= m.Width/100*chartWidth {
			return label
		}
	}
	return ""
}

func svgPercent(x float64) string { return fmt.Sprintf("%.2f%%", x) }
