package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/actions"
	"shop/internal/orders"
	"shop/internal/payments"
	views "shop/templates/admin"
	"shop/templates/ui"
)

func (a *Admin) order(c *gin.Context) error {
	ctx := c.Request.Context()
	o, err := a.Orders.OrderByID(ctx, numericParam(c, "number"))
	if err != nil {
		return err
	}
	status, err := a.orderStatus(ctx, o.ID)
	if err != nil {
		return err
	}
	ops, err := onceadmin.NewQueries(a.Pool).BySubject(ctx, orders.SubjectType, o.SubjectID())
	if err != nil {
		return err
	}
	sections, err := a.orderSections(ctx, o, ops)
	if err != nil {
		return err
	}
	t, err := a.orderTimeline(ctx, o, ops)
	if err != nil {
		return err
	}
	ship, err := a.shipForms(c, o, ops)
	if err != nil {
		return err
	}

	if isAPI(c) {
		body, nextPages := fieldsObject(orderFields(status)), object{}
		for _, s := range sections {
			body = append(body, member{s.Name, rowObjects(s.Table)})
			if s.Footer.NextURL != "" {
				nextPages = append(nextPages, member{s.Name, jsonURL(s.Footer.NextURL)})
			}
		}
		return writeJSON(c, append(body, member{"more", nextPages}, member{"timeline", t.sorted()}))
	}
	v := views.DetailView{
		Shell: a.shell(c), BackURL: "/admin/orders", Back: "Orders",
		Title: "Order " + o.SubjectID(), Subject: o.Name, ID: o.PublicID, Badge: status.stateCell(),
		Sections: sections, Timeline: t.sorted(), Waterfall: t.waterfall(),
		Actions: append(ship, eraseForm(o, actorOf(c))),
		Stats: []views.Stat{
			{Label: "Total", Text: o.Total.Format()},
			customerStat(o),
			{Label: "Storefront", Text: "View order", URL: "/orders/" + o.PublicID},
			{Label: "Placed", Text: formatDuration(time.Since(o.PlacedAt)) + " ago", Time: o.PlacedAt},
		},
	}
	if slices.ContainsFunc(sections, func(s views.Section) bool { return s.Name == "owed" }) {
		v.Stats = append(v.Stats, views.Stat{Label: "Refund", Text: "Still owed", URL: "#owed", Tone: ui.NoticeDanger})
	}
	return a.renderDetail(c, v)
}

func customerStat(o orders.Order) views.Stat {
	if o.Erased() {
		return views.Stat{Label: "Customer", Text: "Erased"}
	}
	search := "/admin/orders?q=" + url.QueryEscape(o.Email)
	return views.Stat{Label: "Customer", Text: o.Name, Note: o.Email, URL: search}
}

// orderSections returns the tables on an order's page. Exceptions, settlements and requests that await approval come
// first, if there are any.
func (a *Admin) orderSections(
	ctx context.Context, o orders.Order, ops []once.Operation,
) ([]views.Section, error) {
	var r listResult
	q := newQuery(url.Values{"order": {o.SubjectID()}}, pageSize)
	if err := r.embed(ctx, q, a.exceptionLists()...); err != nil {
		return nil, err
	}
	pending, err := a.Actions.OrderApprovals(ctx, o)
	if err != nil {
		return nil, err
	}
	r.sections = append(r.sections,
		views.Section{Name: "approvals", Heading: "Awaiting approval", Table: tableOf(pending, approvalFields)})
	r.sections = slices.DeleteFunc(r.sections, func(s views.Section) bool { return len(s.Table.Rows) == 0 })

	operations, err := a.operationsSection(ctx, "Operations", ops)
	if err != nil {
		return nil, err
	}
	r.sections = append(r.sections,
		views.Section{Name: "shipping", Heading: "Shipping", Table: tableOf([]orders.Order{o}, shippingFields)},
		operations,
		views.Section{Name: "lines", Heading: "Items", Table: tableOf(o.Lines, lineFields)})
	if err := r.embed(ctx, q, a.paymentsList(), a.refundsList(), a.receiptsList(), a.outboxList()); err != nil {
		return nil, err
	}
	refundRequested := slices.ContainsFunc(pending, func(a actions.Approval) bool { return a.Action == actions.Refund })
	for i := range r.sections {
		s := &r.sections[i]
		s.Lead = ""
		if s.Name == "refunds" && refundRequested {
			s.Empty = "A refund awaits approval."
		}
		if s.Footer.NextURL != "" {
			s.Footer.Total = fmt.Sprintf("Showing the latest %d.", pageSize)
		}
	}

	captures, err := payments.Captures(ctx, a.Pool, o.ID)
	if len(captures) > 0 {
		r.sections = append(r.sections,
			views.Section{Name: "captures", Heading: "Captures and voids", Table: tableOf(captures, captureFields)})
	}
	return r.sections, err
}

func lineFields(l orders.Line) []field {
	return []field{
		col("name", "Product", cell{Value: l.Name, Text: l.Name, Code: l.SKU}),
		data("sku", l.SKU),
		num("quantity", "Quantity", numberCell(int64(l.Quantity))),
		num("unit_price", "Unit price", moneyCell(l.UnitPrice)),
		num("total", "Total", moneyCell(l.Total)),
		data("currency", l.Total.Currency),
	}
}

// shipForms returns the Ship action of the order's successful charge, until the order has shipped.
func (a *Admin) shipForms(c *gin.Context, o orders.Order, ops []once.Operation) ([]views.ActionForm, error) {
	last, _, err := payments.LastCharge(c.Request.Context(), a.Pool, o.ID)
	if err != nil {
		return nil, err
	}
	for _, op := range ops {
		if op.Key == last.OpKey && op.Succeeded() && o.Shipment.State != orders.Shipped {
			action, err := a.Actions.Describe(c.Request.Context(), op, actions.Ship, actorOf(c))
			return []views.ActionForm{actionForm(operationURL(op.Key), action)}, err
		}
	}
	return nil, nil
}

func shippingFields(o orders.Order) []field {
	return []field{
		col("address", "Address", textCell(cmp.Or(strings.Join(o.Address.Lines(), ", "), "No address"))),
		col("state", "State", badgeCell(cmp.Or(o.Shipment.State, "unshipped"))),
		col("tracking", "Tracking", textCell(o.Shipment.Tracking.String())),
		num("shipped_at", "Shipped", optionalAgeCell(o.Shipment.ShippedAt)),
	}
}
