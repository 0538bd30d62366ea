package admin

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// ActionTitle returns the display name of an audit log action.
func ActionTitle(action string) string {
	if title, ok := actionTitles[action]; ok {
		return title
	}
	verb, object, _ := strings.Cut(action, ".")
	switch verb {
	case "request":
		return "Approval requested: " + ui.Humanize(object)
	case "approve":
		return "Approved: " + ui.Humanize(object)
	case "reject":
		return "Rejected: " + ui.Humanize(object)
	}
	return ui.Label(verb + " " + object)
}

// actionTitles say "requested" wherever a worker may still have to carry the action out.
var actionTitles = map[string]string{
	"abandon":                  "Abandon requested",
	"alert.dismiss":            "Alert dismissed",
	"capture":                  "Capture requested",
	"change_email":             "Email address changed",
	"charge":                   "Additional charge requested",
	"check_status":             "Status check requested",
	"erase_customer":           "Customer erased",
	"job.cancel":               "Jobs canceled",
	"job.delete":               "Jobs deleted",
	"job.retry":                "Job retry requested",
	"key.add":                  "API key created",
	"key.revoke":               "API key revoked",
	"mark_as_delivered":        "Marked as delivered",
	"mark_as_settled":          "Marked as settled",
	"product.import":           "Products imported",
	"product.update":           "Product updated",
	"queue.pause":              "Queue paused",
	"queue.resume":             "Queue resumed",
	"recheck":                  "Recheck requested",
	"redeliver":                "Redelivery requested",
	"refund":                   "Refund requested",
	"release_lease":            "Lease released",
	"republish":                "Republish requested",
	"resend_receipt":           "Receipt resend requested",
	"resolve":                  "Operation resolved",
	"retry":                    "Retry requested",
	"retry_all":                "Retry requested for a group",
	"return_payment":           "Payment return requested",
	"ship":                     "Shipment requested",
	"sign_in":                  "Signed in",
	"sign_in.throttled":        "Sign-in rate limited",
	"sign_in.wrong_code":       "Two-factor authentication failed",
	"sign_in.wrong_password":   "Sign-in failed",
	"undo_settlement":          "Settlement undone",
	"user.add":                 "User added",
	"user.disable":             "User disabled",
	"user.enable":              "User enabled",
	"user.password":            "Password changed",
	"user.role":                "Role changed",
	"user.second_factor":       "Two-factor settings changed",
	"user.sign_out_everywhere": "Signed out everywhere",
	"void":                     "Void requested",

	"reauthentication.throttled":      "Reauthentication rate limited",
	"reauthentication.wrong_code":     "Reauthentication code rejected",
	"reauthentication.wrong_password": "Reauthentication failed",
}

// ActionForm describes an operator action.
type ActionForm struct {
	Name              string
	Label             string
	URL               string // GET shows the form and POST runs the action
	Description       string
	Warning           string
	Unavailable       string // reason; empty if the action is available
	BlockedByURL      string // the stuck operation that makes it unavailable, if any
	ActionID          string
	AsOf              string // when a group of operations was counted, in RFC 3339; otherwise empty
	Version           string // of what the form describes; optional
	Amount            string // decimal, such as "12.50"; see HasAmount
	MaxAmount         money.Money
	Outcomes          []string // options, if the action takes an outcome
	Outcome           string   // selected option
	Partial           bool     // asks how much of MaxAmount to move
	Result            bool     // asks for the result of a success
	Tracking          bool     // asks for a carrier and a tracking number
	Recipient         bool     // asks for a corrected email address
	Settles           bool     // asks for a note, and how much of MaxAmount to repay
	Irreversible      bool     // asks for confirmation
	Destructive       bool     // has a red button
	Consent           string   // the value of the consent checkbox; empty hides it
	ConsentStatement  string
	NeedsConsent      bool
	RequiresApproval  bool        // at MaxAmount
	ApprovalThreshold money.Money // amounts up to this need no approval
}

// HasAmount reports whether the form asks for an amount. A repayment has no default: only the operator knows it.
func (f ActionForm) HasAmount() bool { return f.Partial || f.Settles && f.MaxAmount.Amount > 0 }

// suggestedAction returns the index of the action to highlight, or -1. It skips actions that need consent, because
// they can repeat an effect.
func suggestedAction(forms []ActionForm) int {
	return slices.IndexFunc(forms, func(f ActionForm) bool { return !f.NeedsConsent })
}

// ActionView is the data of ActionPage. List and ListURL are its first breadcrumb.
type ActionView struct {
	Shell
	ListURL   string
	List      string
	Operation OperationRow
	Order     OrderFacts
	Action    ActionForm
	Reason    string
	Errors    []ui.FieldError

	Carrier, TrackingNumber string
	Recipient               string
	Result                  string
	RequiresReauth          bool
	SeveralFailed           bool // more than one refund of the payment to settle has failed
}

// backURL is where the form leads if nothing is submitted.
func (v ActionView) backURL() string { return cmp.Or(v.Order.URL, v.Operation.URL) }

func (v ActionView) errorFor(field string) string { return ui.ErrorFor(v.Errors, field) }

// AuditRow is an audit log entry.
type AuditRow struct {
	ID         int64
	At         time.Time
	Actor      string
	Role       string
	Action     string
	Reason     string
	Subject    string
	SubjectURL string
	OpKey      string
	RequestID  string
}

// AuditEntryView is the data of AuditEntryPage.
type AuditEntryView struct {
	Shell
	Reminder ui.Notice // optional; whether to repay the customer now
	Row      AuditRow
	Changes  []AuditChange
	Notice   ui.Notice
	Result   *OperationRow // the operation that the action created or changed, as it is now; may be nil
	Links    []ui.Link     // where to go next
}

// AuditChange is a field that an action changed.
type AuditChange struct{ Name, Before, After string }

// Approval is a request for a second operator to approve an action.
type Approval struct {
	URL          string
	Action       string
	Amount       string // optional
	Effect       string // optional; what approving would do
	Subject      string
	OperationURL string
	Reason       string
	RequestedBy  string
	RequestedAt  time.Time
	State        string // pending, approved or rejected
	Expired      bool
	Outdated     bool // its target has changed since it was requested
	DecidedBy    string
	Decision     string
}

// ApprovalView is the data of ApprovalPage.
type ApprovalView struct {
	Shell
	Reminder      ui.Notice // optional; whether to repay the customer now
	Row           Approval
	Order         OrderFacts
	CannotApprove string // reason; empty if the current user can approve
	ReasonInput   string
	Errors        []ui.FieldError
}

// JobsView is the data of JobsPage.
type JobsView struct {
	Shell
	Reason      string    // given for the current write access; empty if read-only
	Until       time.Time // when write access expires
	Minutes     int       // duration of write access
	ReasonInput string
	Errors      []ui.FieldError
}
