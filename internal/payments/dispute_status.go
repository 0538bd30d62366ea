package payments

import (
	"maps"
	"slices"
	"strings"
)

// disputeStatus is what one of Stripe's dispute statuses means for the shop.
type disputeStatus struct {
	inquiry       bool // the customer's bank has only asked about the payment
	needsResponse bool
	taken         bool // Stripe has taken the disputed amount from the balance
	closed        bool
	cleared       bool // it has closed in the merchant's favor
}

// disputeStatuses defines each status of https://docs.stripe.com/api/disputes/object. An unknown status counts as open,
// and blocks shipment.
//
// The SQL view chargebacks lists the statuses with taken set, for the triggers that compute debts. Keep both the same.
var disputeStatuses = map[string]disputeStatus{
	"warning_needs_response": {inquiry: true, needsResponse: true},
	"warning_under_review":   {inquiry: true},
	"warning_closed":         {inquiry: true, closed: true, cleared: true},
	"needs_response":         {taken: true, needsResponse: true},
	"under_review":           {taken: true},
	"lost":                   {taken: true, closed: true},
	"won":                    {closed: true, cleared: true},
	"charge_refunded":        {closed: true},
	"prevented":              {closed: true},
}

// SQL conditions on the column state of a dispute.
var (
	needsResponse    = stateIn(func(s disputeStatus) bool { return s.needsResponse })
	isInquiry        = stateIn(func(s disputeStatus) bool { return s.inquiry })
	isOpenChargeback = stateIn(func(s disputeStatus) bool { return s.taken && !s.closed })
)

func stateIn(match func(disputeStatus) bool) string {
	names := slices.Sorted(maps.Keys(disputeStatuses))
	names = slices.DeleteFunc(names, func(name string) bool { return !match(disputeStatuses[name]) })
	return "state IN ('" + strings.Join(names, "', '") + "')"
}

// IsInquiry reports whether the customer's bank has only asked about the payment. An inquiry takes no money, but can
// become a chargeback.
func (d Dispute) IsInquiry() bool { return disputeStatuses[d.State].inquiry }

// HasTakenFunds reports whether the dispute is an open or lost chargeback.
func (d Dispute) HasTakenFunds() bool { return disputeStatuses[d.State].taken }

// BlocksShipment reports whether the money is at risk or gone: the dispute is neither won, nor an inquiry that closed
// without a chargeback.
func (d Dispute) BlocksShipment() bool { return !disputeStatuses[d.State].cleared }
