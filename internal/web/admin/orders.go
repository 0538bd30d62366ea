package admin

import (
	"cmp"
	"context"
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
	if text := orders.NormalizeSearch(f.Text); strings.HasPrefix(text, "req_") {
		number, err := a.requestOrder(ctx, text)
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
	statuses, err := a.orderStatuses(ctx, list...)
	if err != nil {
		return r, err
	}

	table := tableOf(statuses, orderFields)
	r.fields, r.sections = filters(search, state, shipment), oneSection("orders", table, "No orders yet.")
	err = r.setTotal(q, "order", func() (int64, bool, error) { return a.Orders.Count(ctx, f) })
	return r, err
}

func orderFields(o orderStatus) []field {
	number, state := orderCell(o.ID), o.stateCell()
	number.Code, number.Copy = ui.ShortKey(o.PublicID), o.PublicID
	return []field{
		col("number", "Order", number),
		data("id", o.PublicID),
		col("name", "Customer", withNote(textCell(cmp.Or(o.Name, "Erased")), o.Email)),
		data("email", o.Email),
		col("state", "State", state),
		data("note", state.Note),
		disputeField(o.disputes),
		col("shipment", "Shipment", o.shipmentCell()),
		num("total", "Total", moneyCell(o.Total)),
		data("currency", o.Total.Currency),
		num("paid_at", "Paid", optionalAgeCell(o.PaidAt)),
		num("placed_at", "Placed", ageCell(o.PlacedAt)),
	}
}
