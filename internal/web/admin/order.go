package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/receipts"
	"shop/internal/web/httpx"
	"shop/templates"
)

// wholeOrder is an order with all that belongs to it.
type wholeOrder struct {
	orders.Order
	sections []templates.Section
	timeline []entryLine
}

func (a *Admin) readOrder(ctx context.Context, number string) (wholeOrder, error) {
	id, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return wholeOrder{}, apperr.New(apperr.NotFound, "There is no such order.")
	}
	o := wholeOrder{}
	if o.Order, err = a.Orders.OrderByID(ctx, id); err != nil {
		return o, err
	}
	ops, err := a.Ops.BySubject(ctx, orders.SubjectType, strconv.FormatInt(id, 10))
	if err != nil {
		return o, err
	}
	of := url.Values{"order": {strconv.FormatInt(id, 10)}}
	paid, err := a.Payments.Payments(ctx, payments.ListFilter{OrderID: id, Limit: pageSize + 1})
	if err != nil {
		return o, err
	}
	paid, morePaid := part(paid, pageSize, func(p payments.Booked) int64 { return p.ID })
	back, err := a.Payments.Refunds(ctx, payments.ListFilter{OrderID: id, Limit: pageSize + 1})
	if err != nil {
		return o, err
	}
	back, moreBack := part(back, pageSize, func(r payments.RefundEntry) int64 { return r.ID })
	letters, err := a.Receipts.List(ctx, receipts.ListFilter{OrderID: id, Limit: pageSize + 1})
	if err != nil {
		return o, err
	}
	letters, moreLetters := part(letters, pageSize, func(s receipts.Sent) int64 { return s.ID })
	var exceptions found
	if err := exceptions.begin(ctx, query{Values: of}, a.reviewsList(), a.disputesList()); err != nil {
		return o, err
	}
	holds, err := payments.Captures(ctx, a.Pool, id)
	if err != nil {
		return o, err
	}
	messages, err := a.Outbox.List(ctx, outbox.Filter{SubjectType: orders.SubjectType, SubjectID: strconv.FormatInt(id, 10), Limit: pageSize + 1})
	if err != nil {
		return o, err
	}
	messages, moreMessages := part(messages, pageSize, func(e outbox.Entry) int64 { return e.ID })
	o.sections = []templates.Section{
		{Name: "operations", Heading: "Operations", Table: operationTable(ops), Empty: "None yet: the relay plans the charge when it moves order.placed on."},
		{Name: "lines", Heading: "Lines", Table: lineTable(o.Order)},
		{Name: "payments", Heading: "Payments", Table: a.paymentTable(paid), Empty: "Nothing was paid.", Foot: a.paymentsList().foot(of, morePaid)},
		{Name: "refunds", Heading: "Refunds", Table: a.refundTable(back), Empty: "Nothing was given back.", Foot: a.refundsList().foot(of, moreBack)},
		{Name: "receipts", Heading: "Receipts", Table: receiptTable(letters), Empty: "No receipt was sent.", Foot: a.receiptsList().foot(of, moreLetters)},
		{Name: "messages", Heading: "Messages", Table: messageTable(messages), Empty: "No message is kept.", Foot: a.outboxList().foot(of, moreMessages)}}
	if len(holds) > 0 {
		o.sections = append(o.sections, captureSection(holds))
	}
	for _, s := range exceptions.sections {
		if len(s.Table.Rows) > 0 {
			o.sections = append([]templates.Section{s}, o.sections...) // what went wrong comes first
		}
	}
	for i := range o.sections {
		if foot := &o.sections[i].Foot; foot.OlderURL != "" {
			foot.Total = fmt.Sprintf("The newest %d are shown.", pageSize)
		}
	}
	o.timeline, err = a.orderTimeline(ctx, o.Order, ops)
	return o, err
}

// orderTimeline is everything that happened to an order and its operations.
func (a *Admin) orderTimeline(ctx context.Context, o orders.Order, ops []operations.Operation) ([]entryLine, error) {
	about := operations.Operation{SubjectType: orders.SubjectType, SubjectID: strconv.FormatInt(o.ID, 10)}
	var lines []entryLine
	for _, read := range []func(context.Context, operations.Operation) ([]entryLine, error){a.orderLines, a.messageLines} {
		more, err := read(ctx, about)
		if err != nil {
			return nil, err
		}
		lines = append(lines, more...)
	}
	seen := map[string]bool{}
	for _, op := range ops {
		// Each event names the payment, also when it is about a refund of it.
		if ref := text(op.ProviderRef); !seen[ref] && strings.HasPrefix(ref, "pi_") {
			seen[ref] = true
			events, err := a.eventLines(ctx, movement{intent: ref})
			if err != nil {
				return nil, err
			}
			lines = append(lines, events...)
		}
		for _, read := range []func(context.Context, operations.Operation) ([]entryLine, error){a.ownLines, a.jobLines} {
			more, err := read(ctx, op)
			if err != nil {
				return nil, err
			}
			for _, l := range more {
				if l.URL == "" {
					l.URL, l.Title = operationURL(op.Key), templates.Capital(op.Kind)+": "+templates.Words(l.Type)
				}
				lines = append(lines, l)
			}
		}
	}
	slices.SortStableFunc(lines, func(x, y entryLine) int { return x.At.Compare(y.At) })
	return lines, nil
}

func captureSection(list []payments.Capture) templates.Section {
	t := templates.Table{Columns: []templates.Column{{Name: "id", Label: "Request"}, {Name: "action", Label: "What"}, {Name: "payment", Label: "Payment"}, {Name: "state", Label: "State"},
		{Name: "amount", Label: "Amount", Number: true}, {Name: "currency"}, {Name: "reason", Label: "Reason"}, {Name: "requested_by"}, {Name: "op_key"},
		{Name: "problem", Label: "Problem"}, {Name: "created_at", Label: "Asked", Number: true}}}
	for _, c := range list {
		id, action := idCell(c.ID, ""), "capture"
		if c.OpKey != nil {
			id.URL = operationURL(*c.OpKey)
		}
		if c.Void {
			action = "void"
		}
		id.Code = shortKey(c.ID)
		reason := textCell(c.Reason)
		reason.Note = "by " + c.RequestedBy
		t.Rows = append(t.Rows, []cell{id, textCell(action), codeCell(c.Payment, ""), badgeCell(c.State), someMoney(c.Amount), dataCell(c.Amount.Currency), reason,
			dataCell(c.RequestedBy), dataCell(c.OpKey), errorCell(c.Problem), ageCell(c.CreatedAt)})
	}
	return templates.Section{Name: "captures", Heading: "Captures and voids", Table: t}
}

func lineTable(o orders.Order) templates.Table {
	t := templates.Table{Columns: []templates.Column{{Name: "name", Label: "Product"}, {Name: "sku"}, {Name: "quantity", Label: "Pieces", Number: true},
		{Name: "unit_price", Label: "Price", Number: true}, {Name: "total", Label: "Total", Number: true}, {Name: "currency"}}}
	for _, l := range o.Lines {
		name := textCell(l.Name)
		name.Code = l.SKU
		t.Rows = append(t.Rows, []cell{name, dataCell(l.SKU), numberCell(int64(l.Quantity)), moneyCell(l.UnitPrice), moneyCell(l.Total), dataCell(l.Total.Currency)})
	}
	return t
}

func (a *Admin) order(c *gin.Context) error {
	o, err := a.readOrder(c.Request.Context(), c.Param("number"))
	if err != nil {
		return err
	}
	now, err := a.Ops.Now(c.Request.Context())
	if err != nil {
		return err
	}
	givenBack, err := a.Payments.GivenBack(c.Request.Context(), []int64{o.ID})
	if err != nil {
		return err
	}
	v := templates.AdminThingView{AdminShell: a.shell(c), Now: now, BackURL: "/admin/orders", Back: "Orders", Title: fmt.Sprintf("Order %d", o.ID),
		Subject: o.Name, ID: o.PublicID, Badge: standingCell(o.Order, givenBack), Sections: o.sections, Timeline: o.timeline, JSONURL: fmt.Sprintf("/admin/api/orders/%d", o.ID),
		Stats: []templates.Stat{{Label: "Total", Text: o.Total.Format()}, {Label: "Buyer", Text: o.Name, Note: o.Email, URL: address("/admin/orders", map[string][]string{"q": {o.Email}})},
			{Label: "In the shop", Text: "Order page", Note: "as the buyer sees it", URL: "/orders/" + o.PublicID},
			{Label: "Placed", Text: spell(now.Sub(o.PlacedAt)) + " ago", Moment: o.PlacedAt}}}
	return httpx.Render(c, http.StatusOK, templates.AdminThingPage(v))
}

func (a *Admin) orderJSON(c *gin.Context) error {
	o, err := a.readOrder(c.Request.Context(), c.Param("number"))
	if err != nil {
		return err
	}
	body := object{{"number", o.ID}, {"id", o.PublicID}, {"state", o.State}, {"reason", orNil(o.Reason)}, {"name", o.Name}, {"email", o.Email},
		{"total", o.Total.Amount}, {"currency", o.Total.Currency}, {"placed_at", o.PlacedAt}, {"paid_at", o.PaidAt}}
	more := object{}
	for _, s := range o.sections {
		body = append(body, member{s.Name, rowObjects(s.Table)})
		if rest, ok := strings.CutPrefix(s.Foot.OlderURL, "/admin/"); ok {
			more = append(more, member{s.Name, "/admin/api/" + rest})
		}
	}
	return writeJSON(c, append(body, member{"more", more}, member{"timeline", o.timeline}))
}
