package stripesim

import (
	"cmp"
	"slices"
	"time"
)

// apiRefund is the API representation of a refund. Unlike most objects, it has no livemode field.
type apiRefund struct {
	ID                     string             `json:"id"`
	Object                 string             `json:"object"`
	Amount                 int64              `json:"amount"`
	BalanceTransaction     *string            `json:"balance_transaction"`
	Charge                 string             `json:"charge"`
	Created                int64              `json:"created"`
	Currency               string             `json:"currency"`
	FailureReason          *string            `json:"failure_reason,omitempty"`
	FailureTransaction     *string            `json:"failure_balance_transaction,omitempty"`
	DestinationDetails     destinationDetails `json:"destination_details"`
	Metadata               map[string]string  `json:"metadata"`
	PaymentIntent          *string            `json:"payment_intent"`
	Reason                 *string            `json:"reason"`
	ReceiptNumber          *string            `json:"receipt_number"`
	SourceTransferReversal *string            `json:"source_transfer_reversal"`
	Status                 string             `json:"status"`
	TransferReversal       *string            `json:"transfer_reversal"`
}

type destinationDetails struct {
	Card destinationCard `json:"card"`
	Type string          `json:"type"`
}

type destinationCard struct {
	ReferenceStatus string `json:"reference_status"`
	ReferenceType   string `json:"reference_type"`
	Type            string `json:"type"`
}

// refund is a stored Refund with its internal state.
type refund struct {
	apiRefund
	Sim refundSim `json:"_sim"`
}

type refundSim struct {
	NextStatus string `json:"next_status,omitempty"` // scheduled next status
	At         int64  `json:"at,omitempty"`          // when that status applies, in Unix seconds
	Released   bool   `json:"released,omitempty"`    // releases an uncaptured amount

	FeeRefunded bool `json:"fee_refunded,omitempty"` // refund_application_fee was set
}

func (f *refund) id() string       { return f.ID }
func (f *refund) createdAt() int64 { return f.Created }
func (f *refund) kind() string     { return kindRefund }
func (f *refund) wire() any        { return &f.apiRefund }

// reversed reports whether the refund's funds have returned to the merchant.
func (f *refund) reversed() bool { return f.Status == "failed" || f.Status == canceled }

var createRefundSchema = accepts(
	"amount", "charge", "payment_intent", "metadata[*]", "reason", "instructions_email", "refund_application_fee",
	"reverse_transfer",
)

// createRefund refunds a charge. The remaining amount is checked and updated under one lock, so concurrent refunds
// cannot exceed it.
func (c *call) createRefund() (any, *apiError) {
	r := &c.reader
	amount, sent := r.int("amount")
	reason := r.oneOf("reason", "duplicate", "fraudulent", "requested_by_customer")
	metadata := r.metadata(nil)
	refundFee, reverseTransfer := r.bool("refund_application_fee"), r.bool("reverse_transfer")
	if sent && r.err == nil && amount < 1 {
		r.fail(badInteger("amount", "Invalid positive integer"))
	}
	if r.err != nil {
		return nil, r.err
	}

	stored, err := c.chargeToRefund()
	if err != nil {
		return nil, err
	}

	behavior := c.acct.methods.get(stored.PaymentMethod).card().refund
	left := stored.Amount - stored.AmountRefunded // AmountRefunded includes any released authorization
	switch {
	case !stored.Paid || !stored.Captured && !stored.Refunded:
		return nil, executionError("", "", "This charge has not been captured, so it cannot be refunded. Cancel "+
			"its PaymentIntent instead.")
	case left <= 0:
		return nil, executionError("charge_already_refunded", "", "Charge "+stored.ID+" has already been refunded.")
	case stored.Disputed && !c.disputeOf(stored).IsChargeRefundable:
		return nil, executionError("charge_disputed", "",
			"Charge "+stored.ID+" has been charged back; cannot issue a refund.")
	case behavior == refundRefused:
		return nil, executionError("charge_not_refundable", "", "Charge "+stored.ID+" cannot be refunded.")
	case behavior == refundFails && c.hasFailedRefund(stored):
		return nil, executionError("", "",
			"A previous attempt to refund charge "+stored.ID+" to card "+stored.PaymentMethod+" failed.")
	case amount > left:
		return nil, executionError("", "amount", "Refund amount ("+formatMoney(amount, stored.Currency)+
			") is greater than unrefunded amount on charge ("+formatMoney(left, stored.Currency)+")")
	case reverseTransfer && stored.destination() == "":
		return nil, executionError("", "reverse_transfer", "Charge "+stored.ID+" has no transfer to reverse.")
	case refundFee && stored.fee() == 0:
		return nil, executionError("", "refund_application_fee",
			"Charge "+stored.ID+" has no application fee to refund.")
	case !sent:
		amount = left
	}

	ch := *stored
	f := c.newRefund(&ch, amount, reason)
	f.Metadata = metadata
	f.schedule(behavior, c.now)
	if f.Sim.NextStatus == "failed" {
		c.srv.tickAfter(refundDelay * time.Second)
	}
	f.Sim.FeeRefunded = refundFee
	if reverseTransfer {
		f.TransferReversal = new(newID("trr_1", 23))
	}
	f.BalanceTransaction = c.recordTransaction(-amount, ch.Currency, "refund", f.ID, 0)
	c.put(f)
	c.put(&ch)
	c.emit("charge.refunded", &ch)
	c.emit("refund.created", f)
	c.emit("charge.refund.updated", f)
	return &f.apiRefund, nil
}

func (c *call) hasFailedRefund(ch *charge) bool {
	return slices.ContainsFunc(c.acct.refunds.rows, func(f *refund) bool {
		return f.Charge == ch.ID && f.Status == "failed"
	})
}

// newRefund builds a succeeded refund and adds its amount to ch.
func (c *call) newRefund(ch *charge, amount int64, reason string) *refund {
	ch.AmountRefunded += amount
	ch.Refunded = ch.AmountRefunded == ch.Amount
	return &refund{apiRefund: apiRefund{
		ID:            newID("re_3", 23),
		Object:        "refund",
		Amount:        amount,
		Charge:        ch.ID,
		Created:       c.now,
		Currency:      ch.Currency,
		Metadata:      map[string]string{},
		PaymentIntent: optional(ch.PaymentIntent),
		Reason:        optional(reason),
		Status:        "succeeded",
		DestinationDetails: destinationDetails{
			Type: "card",
			Card: destinationCard{
				ReferenceStatus: "pending",
				ReferenceType:   "acquirer_reference_number",
				Type:            "refund",
			},
		},
	}}
}

// release voids an uncaptured amount. Before API version 2025-03-31, Stripe represents this as a Refund even
// though no funds are returned.
func (c *call) release(ch *charge, amount int64, reason string) {
	f := c.newRefund(ch, amount, reason)
	f.Sim.Released = true
	if ch.Captured {
		f.BalanceTransaction = c.recordTransaction(-amount, ch.Currency, partialCaptureReversal, f.ID,
			c.acct.methods.get(ch.PaymentMethod).card().fundsDelay())
	}
	c.put(f)
	c.put(ch)
	c.emit("charge.refunded", ch)
	c.emit("charge.refund.updated", f)
}

// chargeToRefund finds the charge by its ID or by its PaymentIntent.
func (c *call) chargeToRefund() (*charge, *apiError) {
	chargeID, intentID := c.reader.str("charge"), c.reader.str("payment_intent")
	switch {
	case chargeID == "" && intentID == "":
		return nil, invalid("",
			"One of the following params should be provided for this request: payment_intent or charge.")
	case chargeID != "":
		ch := c.acct.charges.get(chargeID)
		if ch == nil {
			return nil, noSuch("charge", chargeID)
		}
		if intentID != "" && ch.PaymentIntent != intentID {
			return nil, executionError("", "", "Charge "+chargeID+" does not belong to PaymentIntent "+intentID+".")
		}
		return ch, nil
	}

	pi := c.acct.intents.get(intentID)
	if pi == nil {
		return nil, noSuch("payment_intent", intentID)
	}
	if pi.LatestCharge == nil || pi.Status != succeeded && pi.Status != needsCapture {
		return nil, executionError("", "",
			"This PaymentIntent ("+intentID+") does not have a successful charge to refund.")
	}
	return c.acct.charges.get(*pi.LatestCharge), nil
}

func (c *call) updateRefund() (any, *apiError) {
	stored := c.acct.refunds.get(c.id)
	if stored == nil {
		return nil, noSuch("refund", c.id)
	}
	next := *stored
	next.Metadata = c.reader.metadata(next.Metadata)
	if c.reader.err != nil {
		return nil, c.reader.err
	}
	c.put(&next)
	c.emit("charge.refund.updated", &next)
	return &next.apiRefund, nil
}

func (c *call) listRefunds() (any, *apiError) {
	ch, pi := c.reader.str("charge"), c.reader.str("payment_intent")
	return listOf(c, &c.acct.refunds, "refund", func(f *refund) bool {
		return matchesFilter(ch, f.Charge) && matchesFilter(pi, deref(f.PaymentIntent))
	})
}

// refundDelay is how long an asynchronous refund takes, in seconds.
const refundDelay = 30

// schedule sets up the status change, if any, that the test card triggers.
func (f *refund) schedule(behavior refundBehavior, now int64) {
	switch behavior {
	case refundSucceeds:
		f.Status, f.Sim = "pending", refundSim{NextStatus: "succeeded", At: now + refundDelay}
	case refundFails, refundFailsRepeatedly:
		f.Sim = refundSim{NextStatus: "failed", At: now + refundDelay}
	}
}

// finalizeRefunds applies the refund status changes that are due.
func (c *call) finalizeRefunds() {
	for i := len(c.acct.refunds.rows) - 1; i >= 0; i-- {
		if f := c.acct.refunds.rows[i]; f.Sim.NextStatus != "" && f.Sim.At <= c.now {
			c.setRefundStatus(*f, f.Sim.NextStatus, "")
		}
	}
}

// setRefundStatus stores f with the status, and drops any scheduled change. By default, a refund fails because the card
// is closed.
func (c *call) setRefundStatus(f refund, status, failureReason string) *refund {
	f.Status, f.Sim.NextStatus, f.Sim.At = status, "", 0
	if status == "failed" {
		failureReason = cmp.Or(failureReason, "expired_or_canceled_card")
	}
	if f.reversed() {
		ch := *c.acct.charges.get(f.Charge)
		ch.AmountRefunded -= f.Amount
		ch.Refunded = false
		c.put(&ch)
		f.FailureReason = optional(failureReason)
		f.FailureTransaction = c.recordTransaction(f.Amount, f.Currency, "refund_failure", f.ID, 0)
	}

	c.put(&f)
	c.emit("charge.refund.updated", &f)
	c.emit("refund.updated", &f)
	if f.Status == "failed" {
		c.emit("refund.failed", &f)
	}
	return &f
}
