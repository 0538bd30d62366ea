package admin

import (
	"cmp"
	"slices"
	"time"

	"shop/templates/ui"
)

// Table is tabular data that can be rendered as HTML, JSON or CSV.
type Table struct {
	Columns []Column
	Rows    [][]Cell
}

// Column describes a table column.
type Column struct {
	Name   string // JSON key and CSV header
	Label  string // empty hides the column in HTML
	Number bool   // right-aligned
}

func (t Table) visibleColumns() []Column {
	var columns []Column
	for _, c := range t.Columns {
		if c.Label != "" {
			columns = append(columns, c)
		}
	}
	return columns
}

type namedCell struct {
	Cell
	Column
}

func (t Table) cells(row []Cell) []namedCell {
	var cells []namedCell
	for i, c := range t.Columns {
		if c.Label != "" {
			cells = append(cells, namedCell{row[i], c})
		}
	}
	return cells
}

// Cell is a table value and its presentation.
type Cell struct {
	Value any // for JSON and CSV: a string, integer, time or nil

	Text  string
	URL   string
	Code  string        // monospaced key or ID
	Note  string        // secondary line
	Copy  string        // value of a copy button
	Badge bool          // render Text as a badge
	Tone  ui.NoticeKind // badge color
	Extra string        // badge suffix
	Error bool          // Text is an error message
	Muted bool          // de-emphasized, and hidden on narrow screens

	NoteTone ui.NoticeKind // if set, Note is a second badge of this color

	Time       time.Time // the time that Text represents
	At         time.Time // shown as an age
	Until      time.Time // shown as a countdown
	UntilLabel string    // precedes the countdown
}

func (c Cell) empty() bool { return c.Text == "" && c.Code == "" && c.At.IsZero() && c.Until.IsZero() }

// FilterField is a control in a list's filter form.
type FilterField struct {
	Name, Label string
	Value       string
	Any         string // label of the empty option; if set, the field is a select
	Options     []FilterOption
	Hint        string // placeholder
	Help        string // what can be searched for; shown if the field has a value and nothing matches
	More        bool   // collapsed under "More filters"
	Hidden      bool   // submitted with the form, but not shown
}

// Tab is a link to a subset of a list.
type Tab struct {
	Label, URL string
	Count      string // formatted; optional
	Current    bool
}

// FilterOption is an option of a select filter.
type FilterOption struct{ Value, Label string }

// Stat is a summary metric.
type Stat struct {
	Name  string // JSON key
	Value any    // JSON value
	Label string
	Text  string // formatted value
	Note  string
	Time  time.Time // shown as a note
	URL   string
	Tone  ui.NoticeKind
}

// Section is a table with a heading and a footer.
type Section struct {
	Name     string // JSON key and element ID
	Heading  string
	Lead     string
	Table    Table
	Empty    string  // shown if the table has no rows
	Scenario ui.Link // offered with Empty; set by a hook
	Hidden   bool    // omitted from ListPage
	OnTop    bool    // shown before the other sections of ListPage
	Footer   ListFooter
}

// ListFooter holds a table's export and pagination links.
type ListFooter struct {
	Total    string // formatted, possibly an estimate
	CSVURL   string
	JSONURL  string
	FirstURL string // empty on the first page
	NextURL  string // empty on the last page
}

// ListView is the data of ListPage.
type ListView struct {
	Shell
	Now      time.Time
	Title    string
	Lead     string
	Path     string
	Tabs     []Tab
	Fields   []FilterField
	Filtered bool
	Notice   ui.Notice
	Stats    []Stat
	Sections []Section
}

// moreInUse reports whether a collapsed filter has a value.
func (v ListView) moreInUse() bool {
	return slices.ContainsFunc(v.Fields, func(f FilterField) bool { return f.More && f.Value != "" })
}

func (v ListView) hasMore() bool {
	return slices.ContainsFunc(v.Fields, func(f FilterField) bool { return f.More })
}

func sectionName(v ListView, s Section) string { return cmp.Or(s.Heading, v.Title) }

// DetailView is the data of DetailPage.
type DetailView struct {
	Shell
	Now       time.Time
	BackURL   string
	Back      string // breadcrumb label
	Title     string
	Subject   string // subtitle
	Badge     Cell
	Lead      string
	Sections  []Section
	Texts     []TextBlock
	Actions   []ActionForm
	FrameURL  string // document to embed in a sandboxed iframe
	Frame     string // title of the iframe
	Timeline  []TimelineEntry
	Waterfall Waterfall
	JSONURL   string
}

// TextBlock is preformatted text or JSON.
type TextBlock struct{ Name, Heading, Text string }
