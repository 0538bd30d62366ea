package verify

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"once/onceadmin"
)

const (
	maxListed  = 50 // per list in a Result
	maxPrinted = 5  // per list in Report.Print
)

// Report is the result of one run.
type Report struct {
	CheckedAt time.Time `json:"checked_at"` // start of the run, on the database clock
	Drained   bool      `json:"drained"`    // nothing was open except stuck operations and unmatched events
	Open      Open      `json:"open"`
	Results   []Result  `json:"results"`

	Attention []onceadmin.AttentionGroup `json:"needs_attention"` // not violations, so Err ignores them
}

// Open counts unfinished work.
type Open struct {
	Operations     int64 `json:"operations"`     // will proceed automatically
	Authenticating int64 `json:"authenticating"` // charges waiting for 3D Secure
	Messages       int64 `json:"messages"`       // not dispatched yet
	Stuck          int64 `json:"stuck"`          // need an operator
}

// Result is the outcome for one invariant. The counts are complete; each list holds at most 50 entries.
type Result struct {
	Invariant
	OK           bool        `json:"ok"`
	Checked      int64       `json:"checked"` // records examined
	Failed       int64       `json:"failed"`
	Pending      int64       `json:"pending"` // differences that work in progress may still resolve
	Violations   []Violation `json:"violations"`
	PendingItems []Violation `json:"pending_items"`
	Notes        []string    `json:"notes"`
}

// Violation describes one record that breaks an invariant.
type Violation struct {
	Subject string `json:"subject"` // "order 1042", "operation <key>", "message 7" or a Stripe ID
	Detail  string `json:"detail"`  // amounts are in minor units
}

func (r *Result) addViolation(v Violation) {
	if r.Failed++; r.Failed <= maxListed {
		r.Violations = append(r.Violations, v)
	}
}

func (r *Result) addPending(v Violation) {
	if r.Pending++; r.Pending <= maxListed {
		r.PendingItems = append(r.PendingItems, v)
	}
}

func (r *Result) addNote(note string) {
	if len(r.Notes) < maxListed {
		r.Notes = append(r.Notes, note)
	}
}

// Violated returns the results that have violations.
func (r Report) Violated() []Result {
	return slices.DeleteFunc(slices.Clone(r.Results), func(result Result) bool { return result.OK })
}

// Err returns an error with the first violation of each violated invariant, or nil if all hold.
func (r Report) Err() error {
	var parts []string
	for _, result := range r.Violated() {
		part := result.Title
		if len(result.Violations) > 0 {
			part += fmt.Sprintf(" (%s: %s)", result.Violations[0].Subject, result.Violations[0].Detail)
		}
		if result.Failed > 1 {
			part += fmt.Sprintf(" and %d more", result.Failed-1)
		}
		parts = append(parts, part)
	}
	if parts == nil {
		return nil
	}
	return fmt.Errorf("%d of %d invariants violated: %s", len(parts), len(r.Results), strings.Join(parts, "; "))
}

// Print writes the report as a text table.
func (r Report) Print(w io.Writer) error {
	var b strings.Builder
	list := func(label string, total int64, items []Violation) {
		for _, v := range items[:min(len(items), maxPrinted)] {
			fmt.Fprintf(&b, "    %s: %s: %s\n", label, v.Subject, v.Detail)
		}
		if total > maxPrinted {
			fmt.Fprintf(&b, "    %s: and %d more\n", label, total-maxPrinted)
		}
	}
	for _, result := range r.Results {
		status := "ok"
		if !result.OK {
			status = "VIOLATED"
		} else if result.Pending > 0 {
			status = "pending"
		}
		fmt.Fprintf(&b, "%-8s  %-22s %7d checked\n", status, result.Title, result.Checked)
		list("violation", result.Failed, result.Violations)
		list("pending", result.Pending, result.PendingItems)
		for _, note := range result.Notes {
			fmt.Fprintf(&b, "    note: %s\n", note)
		}
	}

	if r.Drained {
		b.WriteString("No work is in progress.\n")
	} else {
		fmt.Fprintf(&b, "Operations in progress: %d. Waiting for 3D Secure: %d. Pending messages: %d.\n",
			r.Open.Operations, r.Open.Authenticating, r.Open.Messages)
	}
	for _, g := range r.Attention {
		fmt.Fprintf(&b, "Needs attention: %s\n", g)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
