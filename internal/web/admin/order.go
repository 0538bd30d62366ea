package admin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

// order serves an order's page. From the top, it has the order's state, what needs attention, the actions, the items
// and address, the timeline and the records.
func (a *Admin) order(c *gin.Context) error {
	ctx := c.Request.Context()
	o, err := a.readOrder(ctx, numericParam(c, "number"))
	if err != nil {
		return err
	}

	v := views.OrderView{
		Now: o.now, Title: "Order " + o.SubjectID(), ID: o.PublicID, PlacedAt: o.PlacedAt,
		Customer: cmp.Or(o.Name, "Erased"), Email: o.Email, Badges: o.badges(),
		Stats:  []views.Stat{o.paymentStat(), o.refundStat(), o.shipmentStat(), o.receiptStat()},
		CanAct: actorOf(c).Role.Covers(auth.Operator), Erase: eraseForm(o.Order, actorOf(c)),
	}
	if v.Tasks, err = a.orderTasks(ctx, o); err != nil {
		return err
	}
	if v.Actions, err = a.orderActions(ctx, o, actorOf(c)); err != nil {
		return err
	}
	v.Items, v.Address = itemsOf(o.Order), addressOf(o.Order)
	v.Waterfall, v.Timeline = o.timeline.waterfall(), o.timeline.sorted()
	if v.Records, err = a.orderRecords(ctx, o); err != nil {
		return err
	}

	if isAPI(c) {
		return writeJSON(c, orderJSON(o, v))
	}
	v.Shell, v.JSONURL = a.shell(c), jsonURL(orderURL(o.ID))
	return httpx.Render(c, http.StatusOK, views.OrderPage(v))
}

// orderData is what several parts of an order's page need.
type orderData struct {
	orderStatus
	now         time.Time
	ops         []once.Operation   // oldest first
	payments    []payments.Payment // oldest first
	debts       []payments.Debt
	settlements []payments.Settlement
	exceptions  payments.Exceptions
	approvals   []actions.Approval // undecided
	receipt     once.Key           // see receipts.ReceiptKey
	timeline    *timeline
}

func (a *Admin) readOrder(ctx context.Context, number int64) (o orderData, err error) {
	if o.orderStatus, err = a.orderStatus(ctx, number); err != nil {
		return o, err
	}
	if o.now, err = postgres.Now(ctx, a.Pool); err != nil {
		return o, err
	}
	if o.ops, err = onceadmin.NewQueries(a.Pool).BySubject(ctx, orders.SubjectType, o.SubjectID()); err != nil {
		return o, err
	}
	all := payments.ListFilter{OrderID: o.ID, Limit: maxPageSize}
	if o.payments, err = payments.ListPayments(ctx, a.Pool, all); err != nil {
		return o, err
	}
	slices.Reverse(o.payments)
	o.debts, err = payments.Debts(ctx, a.Pool, payments.ExceptionFilter{OrderID: o.ID, Limit: maxPageSize})
	if err != nil {
		return o, err
	}
	if o.settlements, err = payments.Settlements(ctx, a.Pool, all); err != nil {
		return o, err
	}
	if o.exceptions, err = payments.OrderExceptions(ctx, a.Pool, o.Order); err != nil {
		return o, err
	}
	if o.approvals, err = a.Actions.OrderApprovals(ctx, o.Order); err != nil {
		return o, err
	}
	if o.receipt, err = receipts.ReceiptKey(o.Order, ""); err != nil {
		return o, err
	}
	o.timeline, err = a.orderTimeline(ctx, o)
	return o, err
}

// orderActions returns the forms of an order's payments and receipts, including those that are unavailable now.
func (a *Admin) orderActions(ctx context.Context, o orderData, by auth.Actor) (forms []views.ActionForm, _ error) {
	for _, p := range o.payments {
		own, err := a.paymentForms(ctx, o, p, by)
		if err != nil {
			return nil, err
		}
		for _, form := range own {
			if len(o.payments) > 1 && form.Name != string(actions.Ship) {
				form.Label += " (" + describePayment(p) + ")"
			}
			forms = append(forms, form)
		}
	}
	// Of the refunds' receipts, offer only the latest one whose refund has not failed since.
	for _, op := range slices.Backward(o.ops) {
		_, refundID, _ := receipts.References(op)
		wasPaid := func(r payments.Refund) bool { return r.PublicID == refundID && r.State == payments.StateSucceeded }
		if receipts.IsReceipt(op) && slices.ContainsFunc(o.refunds, wasPaid) && !o.Erased() {
			action, err := a.Actions.Describe(ctx, op, actions.ResendReceipt, by)
			form := actionForm(operationURL(op.Key), action)
			form.Label = "Resend refund receipt"
			return append(forms, form), err
		}
	}
	return forms, nil
}

// paymentForms returns the forms of a payment's debt, charge and receipt.
func (a *Admin) paymentForms(
	ctx context.Context, o orderData, p payments.Payment, by auth.Actor,
) (forms []views.ActionForm, _ error) {
	if slices.ContainsFunc(o.debts, func(d payments.Debt) bool { return d.Payment == p.PublicID }) {
		action, _, err := a.Actions.DescribeSettle(ctx, p.ProviderRef, by)
		if err != nil {
			return nil, err
		}
		forms = append(forms, actionForm(intentURL(p.ProviderRef), action))
	}
	for _, op := range o.ops {
		chargeID, _, _ := receipts.References(op)
		isReceipt := p.IsInitial() && op.Key == o.receipt || chargeID == p.PublicID
		if op.Key != p.OpKey && (!isReceipt || o.Erased()) {
			continue
		}
		list, err := a.Actions.List(ctx, op, by)
		if err != nil {
			return nil, err
		}
		for _, action := range list {
			if slices.Contains(orderActionNames, action.Name) {
				forms = append(forms, actionForm(operationURL(op.Key), action))
			}
		}
	}
	return forms, nil
}

// orderRecords returns the tables at the end of an order's page.
func (a *Admin) orderRecords(ctx context.Context, o orderData) ([]views.Section, error) {
	q := newQuery(url.Values{"order": {o.SubjectID()}}, pageSize)
	var exceptions, lists listResult
	exceptionsErr := exceptions.embed(ctx, q, a.exceptionLists()...)
	replays, replaysErr := a.replayTable(ctx, slices.Concat(o.timeline.requests, o.ops))
	captures, capturesErr := payments.Captures(ctx, a.Pool, o.ID)
	operations, operationsErr := a.operationsSection(ctx, "Operations", o.ops)
	listsErr := lists.embed(ctx, q, a.paymentsList(), a.refundsList(), a.receiptsList(), a.outboxList())

	// Most orders have none of these, so they appear only if they have rows.
	uncommon := append(exceptions.sections,
		views.Section{Name: "approvals", Heading: "Awaiting approval", Table: tableOf(o.approvals, approvalFields)},
		views.Section{Name: "replays", Heading: "Replays", Table: replays},
		views.Section{Name: "captures", Heading: "Captures and voids", Table: tableOf(captures, captureFields)})
	uncommon = slices.DeleteFunc(uncommon, func(s views.Section) bool { return len(s.Table.Rows) == 0 })

	return slices.Concat(uncommon, []views.Section{operations}, lists.sections),
		errors.Join(exceptionsErr, replaysErr, capturesErr, operationsErr, listsErr)
}

func orderJSON(o orderData, v views.OrderView) object {
	body, nextPages := fieldsObject(orderFields(o.orderStatus)), object{}
	for _, s := range v.Records {
		body = append(body, member{s.Name, rowObjects(s.Table)})
		if s.Footer.NextURL != "" {
			nextPages = append(nextPages, member{s.Name, jsonURL(s.Footer.NextURL)})
		}
	}
	return append(body, object{
		{"shipping", rowObjects(tableOf([]orders.Order{o.Order}, shippingFields))},
		{"lines", rowObjects(tableOf(o.Lines, lineFields))},
		{"tasks", v.Tasks}, {"actions", actionsJSON(v.Actions)}, {"more", nextPages}, {"timeline", v.Timeline},
	}...)
}

func lineFields(l orders.Line) []field {
	return []field{
		data("name", l.Name), data("sku", l.SKU), data("quantity", l.Quantity),
		data("unit_price", l.UnitPrice.Amount), data("total", l.Total.Amount), data("currency", l.Total.Currency),
	}
}

func shippingFields(o orders.Order) []field {
	return []field{
		data("address", strings.Join(addressOf(o), ", ")), data("state", cmp.Or(o.Shipment.State, "unshipped")),
		data("tracking", o.Shipment.Tracking.String()), data("shipped_at", o.Shipment.ShippedAt),
	}
}
