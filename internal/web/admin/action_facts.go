package admin

import (
	"cmp"
	"context"
	"slices"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/orders"
	"shop/internal/payments"
	views "shop/templates/admin"
)

// orderActionNames are the actions on an operation that concern its order, and that the order's page offers.
var orderActionNames = []actions.Name{
	actions.Ship, actions.Capture, actions.Void, actions.Refund, actions.ResendReceipt,
}

// orderFacts returns what an operator must know about an order to decide on an action on one of its operations. It
// returns the zero value for an action that concerns only the operation, such as Retry.
func (a *Admin) orderFacts(ctx context.Context, op once.Operation, name actions.Name) (f views.OrderFacts, _ error) {
	if op.SubjectType != orders.SubjectType || !slices.Contains(orderActionNames, name) {
		return f, nil
	}
	o, err := a.orderStatus(ctx, parseOrderNumber(op.SubjectID))
	if err != nil {
		return f, err
	}

	f = views.OrderFacts{Title: "Order " + o.SubjectID(), URL: orderURL(o.ID), Customer: o.Name, Badges: o.badges()}
	switch name {
	case actions.ResendReceipt:
		f.Original, f.Recipient = operationSummary(operationStatus{Operation: op}), cmp.Or(o.Email, "Erased")
	case actions.Ship:
		f.Items, f.Address, f.Refunds = itemsOf(o.Order), addressOf(o.Order), refundRows(o.refunds, "")
	case actions.Refund:
		f.Items, f.Refunds = itemsOf(o.Order), refundRows(o.refunds, op.ProviderRef)
	default:
		f.Items = itemsOf(o.Order)
	}

	requests, err := a.Actions.OrderApprovals(ctx, o.Order)
	for _, r := range requests {
		if r.Action == actions.Refund && (name == actions.Ship || r.OpKey == op.Key) {
			f.Refunds = append(f.Refunds, views.Refund{
				Amount: r.Money, State: badgeCell("awaiting_approval"), CreatedAt: r.RequestedAt, Reason: r.Reason,
				URL: approvalURL(r.ID),
			})
		}
	}
	return f, err
}

func itemsOf(o orders.Order) (items []views.Item) {
	for _, l := range o.Lines {
		items = append(items,
			views.Item{Name: l.Name, SKU: l.SKU, Quantity: l.Quantity, UnitPrice: l.UnitPrice, Total: l.Total})
	}
	return items
}

func addressOf(o orders.Order) []string {
	if o.Address == nil {
		return []string{"No address"}
	}
	return o.Address.Lines()
}

// refundRows returns the refunds of one PaymentIntent, or all of them if intentID is empty.
func refundRows(refunds []payments.Refund, intentID string) (rows []views.Refund) {
	for _, r := range refunds {
		if intentID == "" || r.PaymentIntent == intentID {
			rows = append(rows, views.Refund{
				Amount: r.Amount, State: refundStateCell(r), CreatedAt: r.CreatedAt, Reason: r.Reason,
				URL: operationURL(r.OpKey),
			})
		}
	}
	return rows
}
