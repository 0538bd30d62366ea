package admin

import (
	"strings"
	"time"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// ActionTitle turns the name of an action in the audit log into a title.
func ActionTitle(action string) string {
	known := map[string]string{
		"replay": "Replayed", "check_status": "Status checked", "release_lease": "Lease released",
		"abandon": "Abandoned",
		"refund":  "Refund asked for", "return_payment": "Orphan payment returned",
		"resend_receipt": "Receipt sent again", "recheck": "Event checked again",
		"redeliver": "Webhook delivered again", "republish": "Message republished",
		"sign_in": "Signed in", "sign_in.wrong_code": "Wrong code after the right password",
		"user.add": "Account added", "user.role": "Role changed", "user.disable": "Account disabled",
		"user.enable": "Account enabled", "user.password": "Password changed",
		"user.second_factor":       "Second factor changed",
		"user.sign_out_everywhere": "Signed out everywhere", "bulk": "Bulk started",
		"request.bulk": "Second person asked for: bulk", "bulk.stop": "Bulk stopped",
		"job.retry": "Jobs retried", "key.add": "API key made", "capture": "Capture asked for",
		"void": "Void asked for", "charge": "Further charge asked for", "key.revoke": "API key revoked",
		"job.cancel": "Jobs canceled", "job.delete": "Jobs deleted", "queue.pause": "Queue paused",
		"queue.resume": "Queue resumed",
	}
	if words := known[action]; words != "" {
		return words
	}
	verb, what, ok := strings.Cut(action, ".")
	if !ok {
		return ui.Label(strings.ReplaceAll(action, "_", " "))
	}
	what = strings.ReplaceAll(what, "_", " ")
	switch verb {
	case "request":
		return "Second person asked for: " + what
	case "approve":
		return "Approved: " + what
	case "reject":
		return "Rejected: " + what
	}
	return ui.Label(verb) + " " + what
}

// ActionForm is one action with all that its form needs.
type ActionForm struct {
	Name     string
	Label    string
	URL      string // of the form; both GET, which asks, and POST, which does
	Does     string // what it will do
	Why      string // why it cannot be done now; empty when it can
	ActionID string // minted with the page: the same form twice is one action
	// Amount is what the field holds at first, in whole units such as "12.50";
	// empty when the action takes no amount.
	Amount       string
	Moves        money.Money // at most; the field takes no more
	Outcomes     []string    // to choose from; empty when there is nothing to choose
	Outcome      string      // the one that was chosen; none at first
	Final        bool        // it cannot be undone
	SecondPerson bool        // somebody else has to approve it, if all of Moves is moved
	Alone        money.Money // up to this it is done at once all the same
}

// ActionView asks before an action is done.
type ActionView struct {
	Shell
	ListURL   string // where things like it are listed
	List      string // what that list is called
	Operation OperationRow
	Action    ActionForm
	Reason    string // as it was typed
	Errors    []ui.FieldError
}

func (v ActionView) errorFor(field string) string { return messageFor(v.Errors, field) }

// AuditRow is one entry of the audit log.
type AuditRow struct {
	ID         int64
	At         time.Time
	Actor      string
	Role       string
	Action     string
	Reason     string
	Subject    string
	SubjectURL string // empty when the subject has no page
	OpKey      string
	BulkID     string
	RequestID  string
}

// AuditEntryView is one entry, as the answer to a form or on its own.
type AuditEntryView struct {
	Shell
	Row     AuditRow
	Changes []AuditChange
	Notice  ui.Notice
}

// AuditChange is one thing that differs between before and after.
type AuditChange struct{ Name, Before, After string }

// Approval is an action that waits for a second person, or did.
type Approval struct {
	ID           string
	URL          string
	Action       string
	Amount       string // formatted
	Subject      string
	OperationURL string
	Reason       string
	RequestedBy  string
	RequestedAt  time.Time
	State        string // open, approved or rejected
	Late         bool   // it is open, and nobody can approve it any more
	DecidedBy    string
	DecidedAt    time.Time
	Decision     string
}

// ApprovalView is one request, with the form that decides it.
type ApprovalView struct {
	Shell
	Row    Approval
	WhyNot string // why the one who looks may not approve; empty when they may
	Errors []ui.FieldError
	Why    string // as it was typed
}

// JobsView stands before the page of jobs.
type JobsView struct {
	Shell
	Reason  string    // why the one who looks may change jobs now; empty when they have not said
	Until   time.Time // when that ends
	Minutes int       // for how long a reason holds
	Why     string    // as it was typed
	Errors  []ui.FieldError
}
