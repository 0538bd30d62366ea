package admin

import (
	"slices"
	"strconv"
	"time"

	"shop/templates/ui"
)

// bulkTitle says how a bulk stands.
func bulkTitle(v BulkView) string {
	if v.Stuck != "" {
		return "Stuck"
	}
	switch v.State {
	case "planning":
		return "The plan, which is not whole yet"
	case "planned":
		return "The plan"
	case "awaiting_approval":
		return "The plan, which waits for a second person"
	case "running":
		return "Under way"
	case "stopped":
		return "Stopped"
	}
	return "Done"
}

func bulkButton(v BulkView) string {
	if v.Second {
		return "Ask for approval"
	}
	if v.Moves != "" {
		return v.Action + " " + strconv.Itoa(v.Open) + ", moving at most " + v.Moves
	}
	return v.Action + " " + strconv.Itoa(v.Open)
}

// bulkProgress says in a sentence how far a bulk has come.
func bulkProgress(v BulkView) string {
	text := strconv.Itoa(v.Done) + " done, " + strconv.Itoa(v.Refused) + " rejected"
	if v.Failed > 0 {
		text += ", " + strconv.Itoa(v.Failed) + " failed"
	}
	if v.Skipped > 0 {
		text += ", " + strconv.Itoa(v.Skipped) + " skipped"
	}
	if v.Open > 0 {
		text += ", " + strconv.Itoa(v.Open) + " to go"
	}
	return text + "."
}

// BulkNewView chooses what a bulk is about.
type BulkNewView struct {
	Shell
	BulkID    string // minted with the page
	Filter    string // the query of the list, "state=waiting&kind=charge"
	ListURL   string
	Total     string         // how many match, "37 operations"
	Rows      []OperationRow // a part of those that match
	After     string         // the place in the list where that part begins; empty on the first page
	Next      string         // where the next begins; empty on the last
	Ticked    []string       // keys, also of what is on other pages
	Elsewhere []OperationRow // those of them that are on other pages
	Most      int            // how many can be ticked
	Actions   []BulkChoice
	Action    string // the one that is chosen
	Notice    ui.Notice
}

func (v BulkNewView) ticked(r OperationRow) bool { return slices.Contains(v.Ticked, r.Key) }

// BulkChoice is an action that can be done to many.
type BulkChoice struct{ Name, Label, Does string }

// BulkView is one bulk: its plan, and what has become of it.
type BulkView struct {
	Shell
	Now       time.Time
	ID        string
	Action    string
	State     string
	Selection string
	Reason    string
	By        string
	Approver  string
	Plan      []string // in words: "31 answer from the stored result"
	Items     int
	Open      int
	Done      int
	Refused   int
	Failed    int // for a fault of ours
	Skipped   int
	Moves     string // what it may move at most; empty when nothing
	Second    bool   // starting it takes a second person
	WhyNot    string // why the one who looks may not approve; empty when they may
	MayAct    bool   // the one who looks is an operator
	Rows      []BulkRow
	NextURL   string
	FirstURL  string
	Errors    []ui.FieldError
	Why       string
	Operation string // its page; empty before it has begun
	Stuck     string // why its operation cannot go on; empty when it can
}

// Percent is how far a bulk has come.
func (v BulkView) Percent() int {
	if v.Items == 0 {
		return 0
	}
	return 100 * (v.Items - v.Open) / v.Items
}

// BulkRow is one operation of a bulk.
type BulkRow struct {
	Position int
	Key      string
	Subject  string
	Plan     string // in words
	Amount   string
	State    string // open, done, refused, failed or skipped
	Note     string
	EntryURL string // of the audit log; empty before it is done
}

func (r BulkRow) Tone() ui.NoticeKind {
	switch r.State {
	case "done":
		return ui.NoticeOK
	case "rejected":
		return ui.NoticeWarn
	case "failed":
		return ui.NoticeDanger
	}
	return ""
}
