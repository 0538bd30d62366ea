package admin

import (
	"strings"
	"time"

	"shop/templates/ui"
)

// hashCommand returns a shell command that prints the SHA-256 of text.
func hashCommand(text string) string {
	return "printf '%s' '" + strings.ReplaceAll(text, "'", `'\''`) + "' | sha256sum"
}

// OperationRow summarizes an operation.
type OperationRow struct {
	Key        string
	URL        string
	Kind       string
	Subject    string
	SubjectURL string
	State      string // pending, running, waiting, done or stuck; failed or canceled for a refund that was not paid
	Reason     string
	Outcome    string // follows State, such as "succeeded" or "sent"; empty until done
	Owner      string
	LeaseUntil time.Time
	Fence      int64
	Claims     int64
	Replays    int64
	LastError  string
	CreatedAt  time.Time
}

// Tone returns the color of the state badge.
func (r OperationRow) Tone() ui.NoticeKind {
	switch {
	case r.State == "stuck", r.State == "failed":
		return ui.NoticeDanger
	case r.State == "waiting":
		return ui.NoticeWarn
	case r.Outcome == "succeeded", r.Outcome == "sent":
		return ui.NoticeOK
	case r.State == "running":
		return ui.NoticeInfo
	}
	return ""
}

// OperationView is the data of OperationPage.
type OperationView struct {
	Shell
	Operation      OperationRow
	OrderBadges    []Cell // the present state of its order, if it has one
	Explanation    string // of the current state
	Next           string // the next automatic step
	TooLate        bool   // it succeeded although an operator asked to abandon it; Next is then a warning
	DueAt          time.Time
	Identity       string // JSON
	Params         string // JSON
	Result         string // JSON; empty until the operation is done
	Event          string // JSON; set for Stripe webhook events
	Fingerprint    string
	TraceID        string // empty unless the operation was traced
	TraceURL       string
	ProviderRef    string
	ProviderURL    string
	FirstSentAt    time.Time
	OutcomeUnknown bool
	ShopURL        string // the customer's order page, if any
	JSONURL        string
	Actions        []ActionForm
	Timeline       []TimelineEntry // oldest first
	Waterfall      Waterfall
}

func partitionActions(forms []ActionForm) (available, unavailable []ActionForm) {
	for _, f := range forms {
		if f.Unavailable == "" {
			available = append(available, f)
		} else {
			unavailable = append(unavailable, f)
		}
	}
	return available, unavailable
}

// InspectorView is the data of InspectorPage.
type InspectorView struct {
	Shell
	Kinds     []string
	Kind      string
	Identity  string
	Error     string
	Canonical string
	Key       string
	Operation *OperationRow // nil if no operation has the key
}
