package admin

import (
	"time"

	"shop/templates/ui"
)

// Table is a list of things as data: the page draws it, and the JSON and the
// CSV of the same address print its values.
type Table struct {
	Columns []Column
	Rows    [][]Cell // each as long as Columns
}

// Column says what its cells are about.
type Column struct {
	Name   string // in JSON and CSV: "lease_until"
	Label  string // above the column; empty for one that only programs see
	Number bool   // figures line up at the right
}

// shown are the columns that a page draws.
func (t Table) shown() []Column {
	var columns []Column
	for _, c := range t.Columns {
		if c.Label != "" {
			columns = append(columns, c)
		}
	}
	return columns
}

// namedCell is a cell with what its column says of it.
type namedCell struct {
	Cell
	Column
}

// cells are the cells of a row that a page draws.
func (t Table) cells(row []Cell) []namedCell {
	var cells []namedCell
	for i, c := range t.Columns {
		if c.Label != "" {
			cells = append(cells, namedCell{row[i], c})
		}
	}
	return cells
}

// Cell is one value of a table, as a program reads it and as a person does.
type Cell struct {
	Value any // for JSON and CSV: text, whole numbers, times, or nil for nothing

	Text  string        // the main line; empty shows a dash unless there is a moment
	URL   string        // where the main line leads
	Code  string        // a key or an id, in its own type, below or beside the main line
	Note  string        // a smaller line
	Tone  ui.NoticeKind // colours a badge
	Badge bool          // the main line is a state
	Extra string        // a second word in the badge
	Error bool          // the main line says what went wrong
	Copy  string        // an id to copy, whole where Code is not
	Usual bool          // says what is true of nearly every row: quieter, and left out on a telephone

	Moment     time.Time // the main line is this moment
	At         time.Time // a moment in the past, shown as its age
	Until      time.Time // a moment that is counted down to
	UntilLabel string    // what the countdown is about: "lease ends"
}

func (c Cell) empty() bool { return c.Text == "" && c.Code == "" && c.At.IsZero() && c.Until.IsZero() }

// FilterField is one control of the form above a list.
type FilterField struct {
	Name, Label string
	Value       string
	Any         string         // what a choice of nothing is called; a field with it is a choice
	Options     []FilterOption // of a choice
	Hint        string         // stands in an empty text field
	More        bool           // is folded away until it is used
}

// FilterOption is one choice; the first of a filter is to choose none.
type FilterOption struct{ Value, Label string }

// Stat is one figure above a list.
type Stat struct {
	Name  string // in JSON
	Value any    // in JSON
	Label string
	Text  string // the figure
	Note  string
	URL   string
	Tone  ui.NoticeKind

	Moment time.Time // the note is this moment
}

// Section is one table of a page with what leads to it.
type Section struct {
	Name    string // in JSON, and the id on the page
	Heading string // empty when the page's heading says it
	Lead    string
	Table   Table
	Empty   string // what it means that there is nothing
	Foot    ListFooter
}

// ListFooter leads from a table, which shows a part when there is more, to all of it.
type ListFooter struct {
	Total     string // how many there are: "1,204" or "about 1,000,000"
	BulkURL   string // acts on all that match; empty where nothing can be done
	CSVURL    string
	JSONURL   string
	NewestURL string // the first part; empty when this is it
	OlderURL  string // the next part; empty on the last
}

// ListView is a page of tables: operations, leases, messages, orders and
// all else that is listed.
type ListView struct {
	Shell
	Now      time.Time
	Title    string
	Lead     string
	Path     string // of the page; the filter asks it again
	Fields   []FilterField
	Filtered bool      // some filter is in force
	Notice   ui.Notice // what is wrong with the filter
	Stats    []Stat
	Sections []Section
}

// moreInUse says whether one of the folded fields is in force, or there is none.
func (v ListView) moreInUse() bool {
	for _, f := range v.Fields {
		if f.More && f.Value != "" {
			return true
		}
	}
	return false
}

func (v ListView) hasMore() bool {
	for _, f := range v.Fields {
		if f.More {
			return true
		}
	}
	return false
}

func sectionName(v ListView, s Section) string {
	if s.Heading != "" {
		return s.Heading
	}
	return v.Title
}

// DetailView is the page of one thing: an order, a message, a letter.
type DetailView struct {
	Shell
	Now      time.Time
	BackURL  string // the list that it is in
	Back     string
	Title    string
	Subject  string // after the title, quieter
	Badge    Cell   // its state
	Lead     string
	Stats    []Stat
	Sections []Section
	ID       string // to copy; empty without one that people pass on
	Texts    []TextBlock
	Actions  []ActionForm
	FrameURL string // a document to show within the page
	Frame    string // what it is
	Timeline []TimelineEntry
	JSONURL  string
}

// TextBlock is JSON or other text to be read as it is.
type TextBlock struct{ Name, Heading, Text string }
