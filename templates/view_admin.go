package templates

import (
	"encoding/json"
	"time"
)

// AdminShell is what the frame around the dashboard's pages shows.
type AdminShell struct {
	Demo      bool
	SignedIn  bool
	Name      string // of who is signed in
	Role      string // viewer, operator or admin
	Path      string // of the page, to mark it in the navigation
	Waiting   string // how many actions wait for a second person, "3" or "99+"; empty for none
	EventsURL string // tells when the page has changed; empty where nothing tells it
}

// AdminSignInState says why the sign-in page is shown.
type AdminSignInState string

// The states of the sign-in page.
const (
	SignInNeeded      AdminSignInState = "needed"
	SignInLinkUsed    AdminSignInState = "used"
	SignInLinkExpired AdminSignInState = "expired"
	SignInCode        AdminSignInState = "code" // the password was right, the code comes next
)

// OperationRow is one operation as the list shows it.
type OperationRow struct {
	Key        string // 64 hex digits
	URL        string
	Kind       string
	Subject    string // such as "order 1042"
	SubjectURL string // empty when the subject has no page
	State      string // pending, running, waiting, done or stuck
	Reason     string // why it waits or is stuck
	Outcome    string // succeeded, declined, failed or canceled; only when done
	Owner      string
	LeaseUntil time.Time // zero when nobody holds it
	Fence      int64
	Claims     int64
	Replays    int64
	LastError  string
	CreatedAt  time.Time
}

// tone colours the badge of a state.
func (r OperationRow) tone() NoticeKind {
	switch {
	case r.State == "stuck":
		return NoticeDanger
	case r.State == "waiting":
		return NoticeWarn
	case r.State == "done" && r.Outcome == "succeeded":
		return NoticeOK
	case r.State == "running":
		return NoticeInfo
	}
	return ""
}

// AdminOperationView is one operation with its timeline, oldest event first.
type AdminOperationView struct {
	AdminShell
	Now            time.Time
	Operation      OperationRow
	Next           string // what happens by itself, and when
	DueAt          time.Time
	Identity       string // JSON, as is everything below that says so
	Params         string // JSON
	Result         string // JSON; empty before there is one
	Event          string // JSON, of an event of the provider as it came; empty for other operations
	Fingerprint    string
	ProviderRef    string
	ProviderURL    string
	FirstSentAt    time.Time
	OutcomeUnknown bool
	Why            string // in words, why it stands where it stands
	ShopURL        string // what the shopper sees of the order; empty without one
	JSONURL        string
	Actions        []AdminActionForm // what can be done, and what cannot be done now with the reason
	Timeline       []TimelineEntry   // oldest first
}

// possible splits actions into those that can be done now and the others.
func possible(all []AdminActionForm, now bool) (forms []AdminActionForm) {
	for _, f := range all {
		if (f.Why == "") == now {
			forms = append(forms, f)
		}
	}
	return forms
}

// TimelineEntry is one thing that happened to an operation or around it.
type TimelineEntry struct {
	At     time.Time `json:"at"`
	Lane   string    `json:"lane"` // request, order, outbox, job, operation, provider, webhook, related, replay or operator
	Type   string    `json:"type"`
	Title  string    `json:"title"`
	Note   string    `json:"note,omitempty"`
	Facts  []string  `json:"facts,omitempty"`
	URL    string    `json:"url,omitempty"`
	Ref    string    `json:"ref,omitempty"` // a request: the provider's name for one to it, ours for one to us
	RefURL string    `json:"ref_url,omitempty"`
	Bad    bool      `json:"failed,omitempty"`
	Detail string    `json:"-"` // JSON, laid out for reading; may be empty

	Data json.RawMessage `json:"detail,omitempty"` // the same as it is
}

// own says whether the event belongs to the operation itself.
func (e TimelineEntry) own() bool {
	switch e.Lane {
	case "operation", "provider", "operator", "replay":
		return true
	}
	return false
}

func (e TimelineEntry) tone() NoticeKind {
	switch e.Type {
	case "completed", "order_paid":
		return NoticeOK
	case "stuck", "fenced_off":
		return NoticeDanger
	case "waiting", "lease_expired", "taken_over":
		return NoticeWarn
	}
	if e.Bad {
		return NoticeDanger
	}
	if e.own() {
		return NoticeInfo
	}
	return ""
}
