package stripesim

import "slices"

// disputeStatuses says of each status whether the dispute is closed, and whether its amount is withdrawn from the
// merchant's balance. The warning_* statuses belong to an inquiry, and the others to a chargeback.
var disputeStatuses = map[string]struct{ closed, withdrawn bool }{
	"warning_needs_response": {},
	"warning_under_review":   {},
	"warning_closed":         {closed: true},
	"needs_response":         {withdrawn: true},
	"under_review":           {withdrawn: true},
	"won":                    {closed: true},
	"lost":                   {closed: true, withdrawn: true},
}

// evidenceTime is how long a merchant has to submit evidence, in seconds.
const evidenceTime = 7 * 24 * 60 * 60

// apiDispute is the API representation of a chargeback or an inquiry.
type apiDispute struct {
	ID                   string                  `json:"id"`
	Object               string                  `json:"object"`
	Amount               int64                   `json:"amount"`
	BalanceTransactions  []apiBalanceTransaction `json:"balance_transactions"`
	Charge               string                  `json:"charge"`
	Created              int64                   `json:"created"`
	Currency             string                  `json:"currency"`
	Evidence             map[string]string       `json:"evidence"`
	EvidenceDetails      evidenceDetails         `json:"evidence_details"`
	IsChargeRefundable   bool                    `json:"is_charge_refundable"`
	Livemode             bool                    `json:"livemode"`
	Metadata             map[string]string       `json:"metadata"`
	PaymentIntent        string                  `json:"payment_intent"`
	PaymentMethodDetails disputeMethod           `json:"payment_method_details"`
	Reason               string                  `json:"reason"`
	Status               string                  `json:"status"`
}

type evidenceDetails struct {
	DueBy           int64 `json:"due_by"`
	HasEvidence     bool  `json:"has_evidence"`
	PastDue         bool  `json:"past_due"`
	SubmissionCount int64 `json:"submission_count"`
}

type disputeMethod struct {
	Card disputeCard `json:"card"`
	Type string      `json:"type"`
}

type disputeCard struct {
	Brand             string  `json:"brand"`
	NetworkReasonCode *string `json:"network_reason_code"`
}

type dispute struct{ apiDispute }

func (d *dispute) id() string       { return d.ID }
func (d *dispute) createdAt() int64 { return d.Created }
func (d *dispute) kind() string     { return kindDispute }
func (d *dispute) wire() any        { return &d.apiDispute }

// openDispute disputes a captured charge if its test card triggers disputes.
func (c *call) openDispute(stored *charge, card *testCard) {
	if card.dispute != "" {
		c.setDisputeStatus(*c.newDispute(stored, card.dispute), "needs_response")
	}
}

// newDispute marks a charge as disputed, and builds a dispute of the captured amount that has no status yet.
func (c *call) newDispute(stored *charge, reason string) *dispute {
	ch := *stored
	ch.Disputed = true
	c.put(&ch)
	return &dispute{apiDispute{
		ID:                  newID("du_1", 23),
		Object:              "dispute",
		Amount:              ch.AmountCaptured,
		BalanceTransactions: []apiBalanceTransaction{},
		Charge:              ch.ID,
		Created:             c.now,
		Currency:            ch.Currency,
		Evidence:            map[string]string{},
		EvidenceDetails:     evidenceDetails{DueBy: c.now + evidenceTime},
		Metadata:            map[string]string{},
		PaymentIntent:       ch.PaymentIntent,
		Reason:              reason,
		PaymentMethodDetails: disputeMethod{
			Type: "card",
			Card: disputeCard{Brand: ch.PaymentMethodDetails.Card.Brand, NetworkReasonCode: new("10.4")},
		},
	}}
}

// setDisputeStatus stores d with the status, and withdraws or reinstates funds to match.
func (c *call) setDisputeStatus(d dispute, status string) *dispute {
	isNew, next := d.Status == "", disputeStatuses[status]
	d.Status, d.IsChargeRefundable = status, !next.withdrawn

	var adjustment int64
	if next.withdrawn {
		adjustment = -d.Amount
	}
	for _, earlier := range d.BalanceTransactions {
		adjustment -= earlier.Amount
	}
	if adjustment != 0 {
		txn := c.acct.txns.get(*c.recordTransaction(adjustment, d.Currency, "adjustment", d.ID, 0))
		d.BalanceTransactions = append(slices.Clip(d.BalanceTransactions), txn.apiBalanceTransaction)
	}
	c.put(&d)

	if isNew {
		c.emit("charge.dispute.created", &d)
	}
	if next.closed {
		c.emit("charge.dispute.closed", &d)
	} else if !isNew {
		c.emit("charge.dispute.updated", &d)
	}
	if adjustment < 0 {
		c.emit("charge.dispute.funds_withdrawn", &d)
	} else if adjustment > 0 {
		c.emit("charge.dispute.funds_reinstated", &d)
	}
	return &d
}

// disputeOf returns the dispute of a charge, or nil.
func (c *call) disputeOf(ch *charge) *dispute {
	for _, d := range c.acct.disputes.rows {
		if d.Charge == ch.ID {
			return d
		}
	}
	return nil
}

func (c *call) listDisputes() (any, *apiError) {
	ch, pi := c.reader.str("charge"), c.reader.str("payment_intent")
	return listOf(c, &c.acct.disputes, "dispute", func(d *dispute) bool {
		return matchesFilter(ch, d.Charge) && matchesFilter(pi, d.PaymentIntent)
	})
}

// closeDispute accepts a dispute, which marks it as lost.
func (c *call) closeDispute() (any, *apiError) {
	stored := c.acct.disputes.get(c.id)
	if stored == nil {
		return nil, noSuch("dispute", c.id)
	}
	if disputeStatuses[stored.Status].closed {
		return nil, executionError("", "", "This dispute is already closed.")
	}
	return c.setDisputeStatus(*stored, "lost").wire(), nil
}
