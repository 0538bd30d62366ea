package stripesim

// evidenceTime is how long a merchant has to submit evidence, in seconds.
const evidenceTime = 7 * 24 * 60 * 60

// apiDispute is the API representation of a chargeback.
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
	if card.dispute == "" {
		return
	}

	ch := *stored
	ch.Disputed = true
	d := &dispute{apiDispute{
		ID:              newID("du_1", 23),
		Object:          "dispute",
		Amount:          ch.AmountCaptured,
		Charge:          ch.ID,
		Created:         c.now,
		Currency:        ch.Currency,
		Evidence:        map[string]string{},
		EvidenceDetails: evidenceDetails{DueBy: c.now + evidenceTime},
		Metadata:        map[string]string{},
		PaymentIntent:   ch.PaymentIntent,
		Reason:          card.dispute,
		Status:          "needs_response",
		PaymentMethodDetails: disputeMethod{
			Type: "card",
			Card: disputeCard{Brand: ch.PaymentMethodDetails.Card.Brand, NetworkReasonCode: new("10.4")},
		},
	}}
	id := c.recordTransaction(-d.Amount, d.Currency, "adjustment", d.ID, 0)
	d.BalanceTransactions = []apiBalanceTransaction{c.acct.txns.get(*id).apiBalanceTransaction}
	c.put(&ch)
	c.put(d)
	c.emit("charge.dispute.created", d)
	c.emit("charge.dispute.funds_withdrawn", d)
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
	if stored.Status == "lost" {
		return nil, executionError("", "", "This dispute is already closed.")
	}
	next := *stored
	next.Status = "lost"
	c.put(&next)
	c.emit("charge.dispute.closed", &next)
	return &next.apiDispute, nil
}
