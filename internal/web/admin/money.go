package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/money"
	"shop/internal/receipts"
	"shop/templates"
)

func sortedKeys(m map[string]int64) []string { return slices.Sorted(maps.Keys(m)) }

func (a *Admin) ordersList() listing {
	return listing{path: "orders", title: "Orders", lead: "What was bought, and whether it is paid.", read: a.readOrders}
}

func (a *Admin) readOrders(ctx context.Context, q query) (found, error) {
	search := entry(q, "q", "Search", "Number, ord_…, req_… or e-mail")
	state := choice(q, "state", "State", "Any state", named("placed", "authorized", "paid", "payment_failed", "expired", "canceled", "needs_review"))
	f := orders.Filter{State: orders.State(state.Value), Text: search.Value, After: q.afterID(), Limit: q.limit + 1}
	if strings.HasPrefix(f.Text, "req_") {
		var err error
		if f.Text, err = a.orderOfRequest(ctx, f.Text); err != nil {
			return found{}, err
		}
	}
	list, err := a.Orders.ListAll(ctx, f)
	if err != nil {
		return found{}, err
	}
	out := found{fields: []templates.FilterField{search, state}}
	list, out.next = part(list, q.limit, func(o orders.Order) int64 { return o.ID })
	if f.After == 0 {
		n, exact := int64(len(list)), true
		if out.next != "" { // what is on one page is counted already
			if n, exact, err = a.Orders.Count(ctx, f); err != nil {
				return found{}, err
			}
		}
		out.total = counted(n, exact, "order", "orders")
	}
	t := templates.Table{Columns: []templates.Column{{Name: "number", Label: "Order"}, {Name: "id"}, {Name: "name", Label: "Buyer"}, {Name: "email"},
		{Name: "state", Label: "State"}, {Name: "note"}, {Name: "total", Label: "Total", Number: true}, {Name: "currency"}, {Name: "paid_at", Label: "Paid", Number: true},
		{Name: "placed_at", Label: "Placed", Number: true}}}
	ids := make([]int64, len(list))
	for i, o := range list {
		ids[i] = o.ID
	}
	givenBack, err := a.Payments.GivenBack(ctx, ids)
	if err != nil {
		return found{}, err
	}
	for _, o := range list {
		number := linkCell(strconv.FormatInt(o.ID, 10), orderURL(o.ID))
		number.Value, number.Code, number.Copy = o.ID, shortKey(o.PublicID), o.PublicID
		buyer := textCell(o.Name)
		buyer.Note = o.Email
		standing := standingCell(o, givenBack)
		t.Rows = append(t.Rows, []cell{number, dataCell(o.PublicID), buyer, dataCell(o.Email), standing, dataCell(orNil(standing.Note)), moneyCell(o.Total),
			dataCell(o.Total.Currency), momentCell(o.PaidAt), ageCell(o.PlacedAt)})
	}
	out.sections = []templates.Section{{Name: "orders", Table: t, Empty: "No order yet."}}
	return out, nil
}

// standingCell is the state of an order, and whether its money went back.
func standingCell(o orders.Order, givenBack map[int64]bool) cell {
	c := badgeCell(string(o.State))
	c.Note = o.Reason
	if whole, some := givenBack[o.ID]; whole {
		c.Note = "refunded"
	} else if some {
		c.Note = "partly refunded"
	}
	return c
}

func (a *Admin) paymentsList() listing {
	return listing{path: "payments", title: "Payments", lead: "Money that came in or is held, and what did not come or stay as agreed.", read: a.readPayments}
}

func (a *Admin) readPayments(ctx context.Context, q query) (found, error) {
	state, order := choice(q, "state", "State", "Any state", named("authorized", "captured")), orderOf(q)
	list, err := a.Payments.Payments(ctx, payments.ListFilter{OrderID: order, State: state.Value, After: q.afterID(), Limit: q.limit + 1})
	if err != nil {
		return found{}, err
	}
	out := found{fields: []templates.FilterField{entry(q, "order", "Order", "1042"), state}}
	list, out.next = part(list, q.limit, func(p payments.Booked) int64 { return p.ID })
	out.sections = []templates.Section{{Name: "payments", Heading: "In the books", Table: a.paymentTable(list), Empty: "No payment yet."}}
	if q.after() != "" {
		return out, nil
	}
	lists := []listing{a.reviewsList(), a.disputesList()}
	if order == 0 {
		lists = append(lists, a.orphansList())
	}
	err = out.begin(ctx, q, lists...)
	return out, err
}

func keyCell(key operations.Key) cell {
	c := idCell(string(key), operationURL(key))
	c.Code = shortKey(c.Code)
	return c
}

func orderOf(q query) int64 {
	text := q.Get("order")
	if text == "" {
		return 0
	}
	number, isNumber := orderNumber(text)
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || !isNumber {
		q.refuse("order", fmt.Sprintf("%q is not the number of an order; write it like 1042.", text))
		return 0
	}
	return n
}

func (a *Admin) paymentTable(list []payments.Booked) templates.Table {
	t := templates.Table{Columns: []templates.Column{{Name: "id", Label: "Payment"}, {Name: "order", Label: "Order"}, {Name: "provider_ref", Label: "At the provider"}, {Name: "purpose", Label: "For"},
		{Name: "state", Label: "State"}, {Name: "authorized", Label: "Held", Number: true}, {Name: "amount", Label: "Taken", Number: true},
		{Name: "refunded", Label: "Given back", Number: true}, {Name: "returning"}, {Name: "currency"}, {Name: "op_key"}, {Name: "created_at", Label: "Booked", Number: true}}}
	for _, p := range list {
		id := idCell(p.PublicID, operationURL(p.OpKey))
		id.Code = shortKey(id.Code)
		purpose, held, back := textCell(p.Purpose), moneyCell(p.Authorized), someMoney(p.Refunded)
		if p.Returning.Amount > 0 {
			back.Note = p.Returning.Format() + " of it on its way"
		}
		purpose.Usual, held.Usual = p.Purpose == "order", p.Authorized == p.Amount
		t.Rows = append(t.Rows, []cell{id, orderCell(p.OrderID), idCell(p.ProviderRef, a.providerURL(p.ProviderRef)), purpose, badgeCell(p.State),
			held, someMoney(p.Amount), back, dataCell(p.Returning.Amount), dataCell(p.Amount.Currency), dataCell(p.OpKey), ageCell(p.CreatedAt)})
	}
	return t
}

// someMoney shows no amount as nothing.
func someMoney(m money.Money) cell {
	if m.Amount == 0 {
		return dataCell(int64(0))
	}
	return moneyCell(m)
}

func orderCell(id int64) cell {
	return cell{Value: id, Text: strconv.FormatInt(id, 10), URL: orderURL(id)}
}

func (a *Admin) refundsList() listing {
	return listing{path: "refunds", title: "Refunds", lead: "Money that goes back. A row is made when somebody asks, before the provider is asked.", read: a.readRefunds}
}

func (a *Admin) readRefunds(ctx context.Context, q query) (found, error) {
	state := choice(q, "state", "State", "Any state", named("requested", "succeeded", "failed"))
	list, err := a.Payments.Refunds(ctx, payments.ListFilter{OrderID: orderOf(q), State: state.Value, After: q.afterID(), Limit: q.limit + 1})
	if err != nil {
		return found{}, err
	}
	out := found{fields: []templates.FilterField{entry(q, "order", "Order", "1042"), state}}
	list, out.next = part(list, q.limit, func(r payments.RefundEntry) int64 { return r.ID })
	out.sections = []templates.Section{{Name: "refunds", Table: a.refundTable(list), Empty: "Nothing was given back yet."}}
	return out, nil
}

func (a *Admin) refundTable(list []payments.RefundEntry) templates.Table {
	t := templates.Table{Columns: []templates.Column{{Name: "id", Label: "Refund"}, {Name: "order", Label: "Order"}, {Name: "state", Label: "State"},
		{Name: "amount", Label: "Amount", Number: true}, {Name: "currency"}, {Name: "reason", Label: "Reason"}, {Name: "requested_by"},
		{Name: "provider_ref", Label: "At the provider"}, {Name: "op_key"}, {Name: "problem"}, {Name: "created_at", Label: "Asked", Number: true}, {Name: "finalized_at", Label: "Settled", Number: true}}}
	for _, r := range list {
		id := idCell(r.PublicID, "")
		id.Code = shortKey(r.PublicID)
		if r.OpKey != nil {
			id.URL = operationURL(*r.OpKey)
		}
		reason := textCell(r.Reason)
		reason.Note = "by " + r.RequestedBy
		ref, standing := text(r.ProviderRef), badgeCell(r.State)
		standing.Note = r.Problem
		t.Rows = append(t.Rows, []cell{id, orderCell(r.OrderID), standing, moneyCell(r.Amount), dataCell(r.Amount.Currency), reason,
			dataCell(r.RequestedBy), idCell(ref, a.providerURL(ref)), dataCell(orNil(text(r.OpKey))), dataCell(orNil(r.Problem)), ageCell(r.CreatedAt), momentCell(r.SettledAt)})
	}
	return t
}

func (a *Admin) receiptsList() listing {
	return listing{path: "receipts", title: "Receipts", lead: "The letters that left, each once.", read: a.readReceipts}
}

func (a *Admin) readReceipts(ctx context.Context, q query) (found, error) {
	kind := choice(q, "kind", "Letter", "Any letter", named("paid", "charge", "refund", "refund_failed", "reminder", "resend"))
	list, err := a.Receipts.List(ctx, receipts.ListFilter{OrderID: orderOf(q), Kind: kind.Value, After: q.afterID(), Limit: q.limit + 1})
	if err != nil {
		return found{}, err
	}
	out := found{fields: []templates.FilterField{entry(q, "order", "Order", "1042"), kind}}
	list, out.next = part(list, q.limit, func(s receipts.Sent) int64 { return s.ID })
	out.sections = []templates.Section{{Name: "receipts", Table: receiptTable(list), Empty: "No receipt was sent yet."}}
	return out, nil
}

func receiptTable(list []receipts.Sent) templates.Table {
	t := templates.Table{Columns: []templates.Column{{Name: "kind", Label: "Letter"}, {Name: "id"}, {Name: "order", Label: "Order"}, {Name: "about"}, {Name: "recipient", Label: "To"},
		{Name: "response", Label: "The server said"}, {Name: "message_id"}, {Name: "content_hash"}, {Name: "op_key", Label: "Operation"}, {Name: "sent_at", Label: "Sent", Number: true}}}
	for _, s := range list {
		name := cell{Value: s.Kind, Text: templates.Capital(s.Kind), URL: "/admin/receipts/" + strconv.FormatInt(s.ID, 10), Code: strconv.FormatInt(s.ID, 10)}
		t.Rows = append(t.Rows, []cell{name, dataCell(s.ID), orderCell(s.OrderID), dataCell(orNil(s.About)), textCell(s.Recipient), textCell(s.ProviderResponse),
			dataCell(s.MessageID), dataCell(s.ContentHash), keyCell(s.OpKey), ageCell(s.SentAt)})
	}
	return t
}
