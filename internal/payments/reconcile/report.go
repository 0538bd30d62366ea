package reconcile

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"once"
	"once/onceadmin"
)

// Report is the result of one run. Its lists contain Stripe IDs.
type Report struct {
	Since    time.Time `json:"since"`
	Compared int       `json:"compared"` // PaymentIntents, refunds and disputes read
	Events   int       `json:"events"`   // events read

	// Workers bring these up to date.
	Missed   []string `json:"missed"`   // our events that no webhook had delivered, except redundant ones
	Charges  []string `json:"charges"`  // PaymentIntents whose charge or authorization is out of date
	Refunds  []string `json:"refunds"`  // PaymentIntents whose refunds are out of date
	Disputes []string `json:"disputes"` // disputes that are out of date

	// These need an operator. The first three also include objects created before Since.
	Attention        []onceadmin.AttentionGroup `json:"needs_attention"`
	Reviews          []string                   `json:"reviews"`
	Orphans          []string                   `json:"orphans"`
	RefundMismatches []RefundMismatch           `json:"refund_mismatches"`
	Duplicates       []Duplicate                `json:"duplicates"`
}

// newReport returns a Report whose lists encode as [] rather than null.
func newReport(since time.Time) Report {
	return Report{
		Since: since, Missed: []string{}, Charges: []string{}, Refunds: []string{}, Disputes: []string{},
		Attention: []onceadmin.AttentionGroup{}, Reviews: []string{}, Orphans: []string{},
		RefundMismatches: []RefundMismatch{}, Duplicates: []Duplicate{},
	}
}

// RefundMismatch is a refund whose amount or outcome differs at Stripe. Amounts are in minor units.
type RefundMismatch struct {
	Refund           string `json:"refund"` // public ID
	ProviderRefund   string `json:"provider_refund"`
	PaymentIntent    string `json:"payment_intent"`
	OrderID          int64  `json:"order_id"`
	Amount           int64  `json:"amount"`
	Currency         string `json:"currency"`
	State            string `json:"state"`
	ProviderAmount   int64  `json:"provider_amount"`
	ProviderCurrency string `json:"provider_currency"`
	ProviderStatus   string `json:"provider_status"`
}

func (m RefundMismatch) String() string {
	return fmt.Sprintf("refund %s is recorded as %d %s (%s), but %s at Stripe is %d %s (%s)",
		m.Refund, m.Amount, m.Currency, m.State,
		m.ProviderRefund, m.ProviderAmount, m.ProviderCurrency, m.ProviderStatus)
}

// Duplicate is a pair of refunds that were created for one operation and have not failed. A second payment for one
// order is an orphan instead.
type Duplicate struct {
	Operation once.Key `json:"operation"`
	Objects   []string `json:"objects"`
}

func (d Duplicate) String() string {
	return fmt.Sprintf("%s for operation %s", strings.Join(d.Objects, " and "), d.Operation)
}

func (r Report) mismatchedRefunds() (ids []string) {
	for _, m := range r.RefundMismatches {
		ids = append(ids, m.ProviderRefund)
	}
	return ids
}

// Err returns an error that lists what needs an operator on one line, or nil if nothing does.
func (r Report) Err() error {
	var parts []string
	add := func(label string, ids ...string) {
		if len(ids) > 0 {
			parts = append(parts, label+": "+strings.Join(ids, ", "))
		}
	}
	for _, g := range r.Attention {
		parts = append(parts, g.String())
	}
	add("amount mismatches", r.Reviews...)
	add("orphan payments", r.Orphans...)
	add("refund mismatches", r.mismatchedRefunds()...)
	for _, d := range r.Duplicates {
		add("duplicate", d.String())
	}
	if parts == nil {
		return nil
	}
	return errors.New("needs attention: " + strings.Join(parts, "; "))
}

// Print writes a summary for a terminal.
func (r Report) Print(w io.Writer) error {
	var unfinished int64
	for _, g := range r.Attention {
		unfinished += g.Count
	}
	text := fmt.Sprintf(`Objects compared: %d
Events read:      %d (%d missed)
Sync requested:   charges %d, refunds %d, disputes %d
Needs attention:  operations %d, amount mismatches %d, orphan payments %d, refund mismatches %d, duplicates %d
`,
		r.Compared, r.Events, len(r.Missed), len(r.Charges), len(r.Refunds), len(r.Disputes),
		unfinished, len(r.Reviews), len(r.Orphans), len(r.RefundMismatches), len(r.Duplicates))
	for _, m := range r.RefundMismatches {
		text += fmt.Sprintf("Order %d: %s.\n", m.OrderID, m)
	}
	_, err := io.WriteString(w, text)
	return err
}
