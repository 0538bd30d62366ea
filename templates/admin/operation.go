package admin

import (
	"encoding/json"
	"strings"
	"time"

	"shop/templates/ui"
)

// shellLine is a line for a shell that prints the digest of a text.
func shellLine(text string) string {
	return "printf '%s' '" + strings.ReplaceAll(text, "'", `'\''`) + "' | sha256sum"
}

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
func (r OperationRow) Tone() ui.NoticeKind {
	switch {
	case r.State == "stuck":
		return ui.NoticeDanger
	case r.State == "waiting":
		return ui.NoticeWarn
	case r.State == "done" && r.Outcome == "succeeded":
		return ui.NoticeOK
	case r.State == "running":
		return ui.NoticeInfo
	}
	return ""
}

// OperationView is one operation with its timeline, oldest event first.
type OperationView struct {
	Shell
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
	Actions        []ActionForm    // what can be done, and what cannot be done now with the reason
	Timeline       []TimelineEntry // oldest first
}

// possible splits actions into those that can be done now and the others.
func possible(all []ActionForm, now bool) (forms []ActionForm) {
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

func (e TimelineEntry) Tone() ui.NoticeKind {
	switch e.Type {
	case "completed", "order_paid":
		return ui.NoticeOK
	case "stuck", "fenced_off":
		return ui.NoticeDanger
	case "waiting", "lease_expired", "taken_over":
		return ui.NoticeWarn
	}
	if e.Bad {
		return ui.NoticeDanger
	}
	if e.own() {
		return ui.NoticeInfo
	}
	return ""
}

// InspectorView works out a key from a kind and an identity.
type InspectorView struct {
	Shell
	Kinds     []string
	Kind      string
	Identity  string // as it was typed
	Problem   string
	Canonical string
	Key       string
	Operation *OperationRow // nil when there is none
}
