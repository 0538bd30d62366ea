package admin

import (
	"slices"
	"strconv"

	"shop/templates/ui"
)

func bulkTitle(v BulkView) string {
	if v.Stuck != "" {
		return "Stuck"
	}
	return ui.Label(v.State)
}

func bulkButton(v BulkView) string {
	if v.RequiresApproval {
		return "Request approval"
	}
	if v.MaxAmount != "" {
		return v.Action + " " + strconv.Itoa(v.Pending) + " (up to " + v.MaxAmount + ")"
	}
	return v.Action + " " + strconv.Itoa(v.Pending)
}

func bulkProgress(v BulkView) string {
	text := strconv.Itoa(v.Done) + " done, " + strconv.Itoa(v.Rejected) + " rejected"
	if v.Failed > 0 {
		text += ", " + strconv.Itoa(v.Failed) + " failed"
	}
	if v.Skipped > 0 {
		text += ", " + strconv.Itoa(v.Skipped) + " skipped"
	}
	if v.Pending > 0 {
		text += ", " + strconv.Itoa(v.Pending) + " remaining"
	}
	return text + "."
}

// BulkNewView is the data of BulkNewPage.
type BulkNewView struct {
	Shell
	BulkID      string // deduplicates form submissions
	Filter      string // query string, such as "state=waiting&kind=charge"
	ListURL     string
	Total       string // such as "37 operations"
	Rows        []OperationRow
	After       string         // cursor of this page; empty on the first
	Next        string         // cursor of the next page; empty on the last
	Selected    []string       // operation keys, across all pages
	Elsewhere   []OperationRow // selected on other pages
	MaxSelected int
	Actions     []BulkChoice
	Action      string // selected action
	Notice      ui.Notice
}

func (v BulkNewView) selected(r OperationRow) bool { return slices.Contains(v.Selected, r.Key) }

// BulkChoice is an action that can be applied in bulk.
type BulkChoice struct{ Name, Label, Description string }

// BulkView is the data of BulkPage.
type BulkView struct {
	Shell
	ID           string
	Action       string
	State        string
	Selection    string
	Reason       string
	By           string
	Approver     string
	Plan         []string // summary sentences
	MaxAmount    string   // formatted; empty if no money moves
	OperationURL string   // empty until started
	Stuck        string   // the operation's error, if it is stuck

	Items, Pending, Done, Rejected, Failed, Skipped int

	Rows     []BulkRow
	NextURL  string
	FirstURL string

	CanAct           bool // the current user is an operator
	RequiresApproval bool
	CannotApprove    string // reason; empty if the current user can approve
	ReasonInput      string
	Errors           []ui.FieldError
}

// percent returns the share of items that have been processed.
func (v BulkView) percent() int {
	if v.Items == 0 {
		return 0
	}
	return 100 * (v.Items - v.Pending) / v.Items
}

// BulkRow is an item of a bulk action.
type BulkRow struct {
	Key      string
	Subject  string
	Plan     string
	Amount   string
	State    string
	Note     string
	EntryURL string // audit log entry; empty until done
}

func (r BulkRow) tone() ui.NoticeKind {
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
