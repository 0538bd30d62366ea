package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/opstore"
	"shop/templates/ui"
)

// Stored states are history. An order stays "paid" after a refund, and a refund's operation stays "succeeded" if the
// bank later rejects the money. This file derives the present state, which pages show first. A cell's Value, which
// exports and filters use, remains the stored state.

// orderStatus is an order with the facts that decide its present state.
type orderStatus struct {
	orders.Order
	refunds  []payments.Refund
	disputes payments.Disputes

	refunded, fullyRefunded bool // see payments.RefundedOrders
	goodsRefunded           bool // see payments.GoodsRefunded
	onHold                  bool // see payments.OnHold
	shipmentAbandoned       bool
}

// orderStatuses returns the status of each order. The number of queries does not depend on the number of orders.
func (a *Admin) orderStatuses(ctx context.Context, list ...orders.Order) ([]orderStatus, error) {
	numbers, failedShipments := make([]int64, len(list)), []once.Key{}
	for i, o := range list {
		numbers[i] = o.ID
		if o.Shipment.State == orders.ShipmentFailed {
			failedShipments = append(failedShipments, payments.ShipmentKey(o.PublicID))
		}
	}
	refunds, refundsErr := payments.RefundsByOrder(ctx, a.Pool, numbers...)
	refunded, refundedErr := payments.RefundedOrders(ctx, a.Pool, numbers)
	disputes, disputesErr := payments.DisputesByOrder(ctx, a.Pool, numbers...)
	held, heldErr := orders.Numbers(ctx, a.Pool,
		orders.Filter{IDs: numbers, Condition: payments.OnHold, Limit: len(list)})
	goodsRefunded, goodsErr := orders.Numbers(ctx, a.Pool,
		orders.Filter{IDs: numbers, Condition: payments.GoodsRefunded, Limit: len(list)})
	shipments, shipmentsErr := opstore.NewQueries(a.Pool).List(ctx, opstore.Filter{Keys: failedShipments})

	statuses := make([]orderStatus, len(list))
	for i, o := range list {
		s := orderStatus{Order: o, refunds: refunds[o.ID], disputes: disputes[o.ID]}
		s.fullyRefunded, s.refunded = refunded[o.ID]
		s.goodsRefunded = slices.Contains(goodsRefunded, o.SubjectID())
		s.onHold = slices.Contains(held, o.SubjectID())
		s.shipmentAbandoned = slices.ContainsFunc(shipments, func(op once.Operation) bool {
			return op.SubjectID == o.SubjectID() && op.State == once.Done && !op.Succeeded()
		})
		statuses[i] = s
	}
	return statuses, errors.Join(refundsErr, refundedErr, disputesErr, heldErr, goodsErr, shipmentsErr)
}

// orderStatus returns the status of the order with the given number, or a NotFound error.
func (a *Admin) orderStatus(ctx context.Context, number int64) (orderStatus, error) {
	o, err := a.Orders.OrderByID(ctx, number)
	if err != nil {
		return orderStatus{}, err
	}
	statuses, err := a.orderStatuses(ctx, o)
	return statuses[0], err
}

// stateCell shows the order's state, with a note about its refunds and disputes.
func (o orderStatus) stateCell() cell {
	c := withNote(badgeCell(string(o.State)), o.Reason)
	stuck := slices.ContainsFunc(o.refunds, func(r payments.Refund) bool { return r.Stuck })
	owed := slices.ContainsFunc(o.refunds, func(r payments.Refund) bool { return r.PaymentOwes })
	switch {
	case stuck && owed:
		c.Note, c.NoteTone = "refund stuck, refund owed", ui.NoticeDanger
	case stuck:
		c.Note, c.NoteTone = "refund stuck", ui.NoticeDanger
	case owed:
		c.Note, c.NoteTone = "refund owed", ui.NoticeDanger
	case o.fullyRefunded:
		c.Note = "refunded"
	case slices.ContainsFunc(o.refunds, func(r payments.Refund) bool { return r.State == payments.StateRequested }):
		c.Note = "refund pending"
	case o.refunded:
		c.Note = "partially refunded"
	}
	return withDispute(c, o.disputes)
}

// shipmentHeld reports whether something keeps the order from shipping, even if nobody has tried to ship it yet.
func (o orderStatus) shipmentHeld() bool {
	if o.Shipment.State == orders.Shipped || o.shipmentAbandoned {
		return false
	}
	return o.Shipment.State == orders.ShipmentFailed || !o.undone() && (o.onHold || o.disputes.CheckShipment() != nil)
}

// undone reports whether the sale has been reversed, so that there is nothing to ship.
func (o orderStatus) undone() bool {
	lost := slices.ContainsFunc(o.disputes, func(d payments.Dispute) bool { return d.State == "lost" })
	return lost || o.goodsRefunded || o.State == orders.Canceled
}

const willNotShip = "will not ship"

// shipmentCell is empty for an order that is unpaid or awaits packing.
func (o orderStatus) shipmentCell() cell {
	c := badgeCell(o.Shipment.State)
	switch {
	case o.shipmentAbandoned:
		c.Text, c.Tone = "abandoned", ""
	case o.shipmentHeld():
		c.Text, c.Badge, c.Tone = "held", true, ui.NoticeDanger
	case o.Shipment.State == "" && o.undone():
		c.Text, c.Badge = willNotShip, true
	}
	return c
}

// badges returns the order's state and that of its shipment, for a header.
func (o orderStatus) badges() []cell {
	shipment := o.shipmentCell()
	if !shipment.Badge {
		return []cell{o.stateCell()}
	}
	if o.Shipment.State != orders.Shipped && shipment.Text != willNotShip {
		shipment.Text = "shipment " + shipment.Text
	}
	return []cell{o.stateCell(), shipment}
}

// refundStateCell shows a refund's present state, and why it failed if it did. It does not say whether the refund is
// owed: a debt belongs to the payment, and this refund may already have been made up for.
func refundStateCell(r payments.Refund) cell {
	c := withNote(badgeCell(r.State), r.FailureMessage)
	switch {
	case r.Stuck:
		c.Text, c.Tone = "stuck", ui.NoticeDanger
	case r.Overdue:
		c.Note = "pending in Stripe for over a week"
	case r.Canceled(), r.Abandoned:
		c.Text, c.Tone = "canceled", ""
	}
	return c
}

// operationStatus is an operation with what has since become of its effect.
type operationStatus struct {
	once.Operation
	// failedRefund is set for a refund that did not reach the customer, unless an operator abandoned it.
	failedRefund *payments.Refund
}

// operationStatuses returns the status of each operation, with one query.
func (a *Admin) operationStatuses(ctx context.Context, ops ...once.Operation) ([]operationStatus, error) {
	var numbers []int64
	for _, op := range ops {
		if op.Kind == payments.RefundKind {
			numbers = append(numbers, parseOrderNumber(op.SubjectID))
		}
	}
	refunds, err := payments.RefundsByOrder(ctx, a.Pool, numbers...)

	statuses := make([]operationStatus, len(ops))
	for i, op := range ops {
		statuses[i].Operation = op
		for _, r := range refunds[parseOrderNumber(op.SubjectID)] {
			if r.OpKey == op.Key && r.State == payments.StateFailed && !r.Abandoned {
				statuses[i].failedRefund = &r
			}
		}
	}
	return statuses, err
}

func (a *Admin) operationStatus(ctx context.Context, op once.Operation) (operationStatus, error) {
	statuses, err := a.operationStatuses(ctx, op)
	return statuses[0], err
}

func (op operationStatus) stateCell() cell {
	if op.failedRefund == nil {
		return stateCell(op.Operation)
	}
	c := refundStateCell(*op.failedRefund)
	c.Value, c.Note = string(op.State), ""
	if op.Succeeded() {
		c.Note = "Accepted by Stripe at first"
	}
	return c
}

// explain says what state an operation's effect is in, and what happens next or what an operator should do.
func (a *Admin) explain(ctx context.Context, op operationStatus, now time.Time) (state, next string, err error) {
	r := op.failedRefund
	if r == nil {
		disputes, err := a.explainDisputes(ctx, op.Operation)
		return explainState(op.Operation, now) + disputes, explainNextStep(op.Operation, now.In(ui.Zone(ctx))), err
	}

	state = sentence("The refund of "+r.Amount.Format()+" did not reach the customer", r.FailureMessage)
	if op.Succeeded() {
		state += " Stripe had accepted it at first, and the stored result still says so."
	}
	next = "Nothing is listed as owed. The order's page shows any later refund, repayment or chargeback."
	debts, err := payments.Debts(ctx, a.Pool, payments.ExceptionFilter{OrderID: r.OrderID, Limit: maxPageSize})
	for _, d := range debts {
		if d.Payment == r.Payment {
			next = "The customer is owed " + d.Amount.Format() + ". Open the order to resolve that. " + d.Advice()
		}
	}
	return state, next, err
}
