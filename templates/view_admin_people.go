package templates

import (
	"slices"
	"time"

	"shop/internal/platform/money"
)

// AdminSignInView is the page for those who are not signed in.
type AdminSignInView struct {
	AdminShell
	State  AdminSignInState
	Notice Notice // what was wrong with the last try
	Email  string // as it was typed
	Next   string // where to go afterwards, an address under /admin
}

// AdminActionForm is one action with all that its form needs.
type AdminActionForm struct {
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

// AdminActionView asks before an action is done.
type AdminActionView struct {
	AdminShell
	ListURL   string // where things like it are listed
	List      string // what that list is called
	Operation OperationRow
	Action    AdminActionForm
	Reason    string // as it was typed
	Errors    []FieldError
}

func (v AdminActionView) errorFor(field string) string { return messageFor(v.Errors, field) }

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

// AdminAuditEntryView is one entry, as the answer to a form or on its own.
type AdminAuditEntryView struct {
	AdminShell
	Row     AuditRow
	Changes []AuditChange
	Notice  Notice
}

// AuditChange is one thing that differs between before and after.
type AuditChange struct{ Name, Before, After string }

// AskedRow is an action that waits for a second person, or did.
type AskedRow struct {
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

// AdminRequestView is one request, with the form that decides it.
type AdminRequestView struct {
	AdminShell
	Row    AskedRow
	WhyNot string // why the one who looks may not approve; empty when they may
	Errors []FieldError
	Why    string // as it was typed
}

// AdminAccountView is the page about oneself.
type AdminAccountView struct {
	AdminShell
	Email         string
	HasPassword   bool
	HasApp        bool
	RecoveryLeft  int
	Notice        Notice
	Errors        []FieldError
	RecoveryCodes []string // shown once, right after the app was set up

	// PasswordForm, AppForm and SignOutForm are the ids of the forms, minted with the page.
	PasswordForm, AppForm, SignOutForm string
}

func (v AdminAccountView) errorFor(field string) string { return messageFor(v.Errors, field) }

// AdminAppView sets up an authenticator app.
type AdminAppView struct {
	AdminShell
	Picture string // of the QR code, a data: address
	Secret  string // to type where there is no camera
	Problem string

	ActionID string // of the form, minted with the page
}

// PersonRow is somebody who has an account.
type PersonRow struct {
	ID           string
	Email        string
	Name         string
	Role         string
	Active       bool
	SecondFactor bool
	Self         bool // the one who looks
	LastSignIn   time.Time
	ActionID     string // of the form that changes it, minted with the page
}

// AdminPeopleView lists who may come in.
type AdminPeopleView struct {
	AdminShell
	Now          time.Time
	Rows         []PersonRow
	MayChange    bool
	AsksPassword bool   // before a change is done
	ActionID     string // of the form that lets somebody in, minted with the page
	Notice       Notice
	Typed        PersonForm
	// NewName and NewPassword are shown once, to the admin who made the account.
	NewName, NewPassword string
}

// PersonForm is a form on the page of people as it was typed, after it was refused.
type PersonForm struct {
	ID                        string // of the account that it changes; empty when it lets somebody in
	Email, Name, Role, Reason string
}

// typed is what was typed into the form of an account, or into that of somebody new
// when id is empty.
func (v AdminPeopleView) typed(id string) PersonForm {
	if v.Typed.ID != id {
		return PersonForm{}
	}
	return v.Typed
}

// AdminProveView asks for the password before a form is done.
type AdminProveView struct {
	AdminShell
	URL     string // of the form
	What    string // it does, "Give the role admin to"
	Whom    string
	Email   string // of the account, for password managers
	Typed   []TypedField
	Problem string // what was wrong with the last try
}

// TypedField is a field of a form as it was sent.
type TypedField struct{ Name, Value string }

// AdminInspectorView works out a key from a kind and an identity.
type AdminInspectorView struct {
	AdminShell
	Kinds     []string
	Kind      string
	Identity  string // as it was typed
	Problem   string
	Canonical string
	Key       string
	Operation *OperationRow // nil when there is none
}

// AdminBulkNewView chooses what a bulk is about.
type AdminBulkNewView struct {
	AdminShell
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
	Notice    Notice
}

func (v AdminBulkNewView) ticked(r OperationRow) bool { return slices.Contains(v.Ticked, r.Key) }

// BulkChoice is an action that can be done to many.
type BulkChoice struct{ Name, Label, Does string }

// AdminBulkView is one bulk: its plan, and what has become of it.
type AdminBulkView struct {
	AdminShell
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
	Errors    []FieldError
	Why       string
	Operation string // its page; empty before it has begun
	Stuck     string // why its operation cannot go on; empty when it can
}

// Percent is how far a bulk has come.
func (v AdminBulkView) Percent() int {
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

func (r BulkRow) tone() NoticeKind {
	switch r.State {
	case "done":
		return NoticeOK
	case "rejected":
		return NoticeWarn
	case "failed":
		return NoticeDanger
	}
	return ""
}

// KeyRow is a key of a program.
type KeyRow struct {
	ID       string
	Merchant string
	Hint     string // the last characters of the secret
	ReadOnly bool
	MadeAt   time.Time
	UsedAt   time.Time // zero when it was never used
	Revoked  bool
}

// AdminKeysView lists the keys of programs.
type AdminKeysView struct {
	AdminShell
	Now          time.Time
	Rows         []KeyRow
	MayChange    bool
	AsksPassword bool   // before a key is made
	ActionID     string // of the form that makes a key, minted with the page
	Limited      bool   // large amounts take a second person at the dashboard
	OlderURL     string // empty on the last page
	Notice       Notice
	NewSecret    string // shown once, to the admin who made the key
	// Merchant, ReadOnly and Reason are the form as it was typed, after it was refused.
	Merchant string
	ReadOnly bool
	Reason   string
}

// AdminJobsView stands before the page of jobs.
type AdminJobsView struct {
	AdminShell
	Reason  string    // why the one who looks may change jobs now; empty when they have not said
	Until   time.Time // when that ends
	Minutes int       // for how long a reason holds
	Why     string    // as it was typed
	Errors  []FieldError
}
