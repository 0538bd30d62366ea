package admin

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"shop/internal/orders"
	"shop/internal/payments"
	"shop/templates/ui"
)

func (a *Admin) ordersList() listing {
	return listing{path: "orders", title: "Orders", lead: "Orders from the storefront and the API.", read: a.readOrders}
}

func (a *Admin) readOrders(ctx context.Context, q query) (r listResult, err error) {
	search := searchField(q, "Number, name, email, ord_… or req_…",
		"Search by order number, full email address, the beginning of a buyer's name, "+
			"or an ID that starts with ord_ or req_.")
	state := stateField(q, "placed", "authorized", "paid", "payment_failed", "expired", "canceled", "needs_review")
	f := orders.Filter{State: orders.State(state.Value), Text: search.Value, After: q.afterID(), Limit: q.limit + 1}
	shipment := selectField(q, "shipment", "Shipment", "All orders", optionsOf("unshipped"))
	if shipment.Value != "" {
		f.Condition = payments.Unshipped
	}
	if strings.HasPrefix(f.Text, "req_") {
		number, err := a.requestOrder(ctx, f.Text)
		if err != nil {
			return r, err
		}
		f.Text = cmp.Or(number, f.Text)
	}

	list, err := a.Orders.List(ctx, f)
	if err != nil {
		return r, err
	}
	list, r.next = paginateByID(list, q.limit, func(o orders.Order) int64 { return o.ID })
	returns, err := a.orderReturns(ctx, list...)
	if err != nil {
		return r, err
	}

	table := tableOf(list, func(o orders.Order) []field { return orderFields(o, returns) })
	r.fields, r.sections = filters(search, state, shipment), oneSection("orders", table, "No orders yet.")
	err = r.setTotal(q, "order", func() (int64, bool, error) { return a.Orders.Count(ctx, f) })
	return r, err
}

// orderReturns holds the refunds and disputes of some orders, by order number.
type orderReturns struct {
	refunding []int64        // orders with a pending refund
	refunded  map[int64]bool // see payments.RefundedOrders
	disputes  map[int64]payments.Disputes
}

func (a *Admin) orderReturns(ctx context.Context, list ...orders.Order) (r orderReturns, err error) {
	numbers := make([]int64, len(list))
	for i, o := range list {
		numbers[i] = o.ID
	}
	if r.refunded, err = payments.RefundedOrders(ctx, a.Pool, numbers); err != nil {
		return r, err
	}
	if r.refunding, err = payments.OrdersWithPendingRefunds(ctx, a.Pool, numbers); err != nil {
		return r, err
	}
	r.disputes, err = payments.DisputesByOrder(ctx, a.Pool, numbers...)
	return r, err
}

func orderFields(o orders.Order, returns orderReturns) []field {
	number, state := orderCell(o.ID), orderStateCell(o, returns)
	number.Code, number.Copy = ui.ShortKey(o.PublicID), o.PublicID
	return []field{
		col("number", "Order", number),
		data("id", o.PublicID),
		col("name", "Customer", withNote(textCell(cmp.Or(o.Name, "Erased")), o.Email)),
		data("email", o.Email),
		col("state", "State", state),
		data("note", state.Note),
		disputeField(returns.disputes[o.ID]),
		col("shipment", "Shipment", shipmentCell(o.Shipment)),
		num("total", "Total", moneyCell(o.Total)),
		data("currency", o.Total.Currency),
		num("paid_at", "Paid", optionalAgeCell(o.PaidAt)),
		num("placed_at", "Placed", ageCell(o.PlacedAt)),
	}
}

// orderStateCell adds a note about refunds and disputes, because the order keeps the state "paid".
func orderStateCell(o orders.Order, returns orderReturns) cell {
	note := o.Reason
	if fully, ok := returns.refunded[o.ID]; fully {
		note = "refunded"
	} else if slices.Contains(returns.refunding, o.ID) {
		note = "refund pending"
	} else if ok {
		note = "partially refunded"
	}
	return withDispute(withNote(badgeCell(string(o.State)), note), returns.disputes[o.ID])
}

func shipmentCell(s orders.Shipment) cell {
	if s.State == "" {
		return textCell("")
	}
	return badgeCell(s.State)
}
