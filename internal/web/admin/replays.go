package admin

import (
	"cmp"
	"context"
	"errors"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"once"
	"once/oncehttp"
	"shop/internal/backoffice/stats"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/opstore"
	views "shop/templates/admin"
)

func (a *Admin) replaysList() listing {
	return listing{
		path: "replays", title: "Replays", read: a.readReplays,
		lead: "Operations that arrived more than once. Each duplicate got the stored result, and nothing ran again.",
		extend: func(ctx context.Context, q query, r *listResult) error {
			err := r.embed(ctx, q, a.replaySourcesList())
			hideIfEmpty(r.sections[1:])
			return err
		},
	}
}

func (a *Admin) readReplays(ctx context.Context, q query) (listResult, error) {
	ops, next, err := a.listOperations(ctx, opstore.Filter{Replayed: true, After: q.cursor()}, q.limit)
	if err != nil {
		return listResult{}, err
	}
	table, err := a.replayTable(ctx, ops)
	return listResult{next: next, sections: oneSection("replays", table, "No replays yet.")}, err
}

// replayTable returns a row for each of ops that was replayed.
func (a *Admin) replayTable(ctx context.Context, ops []once.Operation) (_ views.Table, err error) {
	var rows []replayRow
	for _, op := range ops {
		if op.Replays > 0 {
			rows = append(rows, newReplayRow(op))
		}
	}
	if len(rows) > 0 {
		err = errors.Join(a.findReplayOrders(ctx, rows), a.findReplayTransfers(ctx, rows))
	}
	return tableOf(rows, replayFields), err
}

// replayRow is a replayed operation, with the order and the money that it is about.
type replayRow struct {
	once.Operation
	order    int64          // 0 if it has none
	transfer once.Operation // the charge, capture or refund that was not repeated; zero if none

	// How a request or Stripe event, whose subject is not an order, refers to one. Each may be empty.
	orderID        string
	related        once.Key // the operation that it is about
	started        once.Key // the operation that it started
	startedAttempt int      // the attempt at the initial charge that it started
}

var (
	orderIDPattern = regexp.MustCompile(`ord_[0-9a-z]{26}`)
	keyPattern     = regexp.MustCompile(`[0-9a-f]{64}`)
)

func newReplayRow(op once.Operation) replayRow {
	r := replayRow{Operation: op}
	switch {
	case op.SubjectType == orders.SubjectType:
		r.order = parseOrderNumber(op.SubjectID)
	case op.Kind == payments.EventKind:
		event := decodeOrZero[stripe.Event](op.Params)
		r.orderID, r.related = event.Order, event.Operation
	case storesRequest(op):
		request, response := decodeOrZero[oncehttp.Identity](op.Identity), decodeOrZero[oncehttp.Response](op.Result)
		body := decodeOrZero[struct{ Order, Operation string }]([]byte(response.Body))
		r.orderID = orderIDPattern.FindString(cmp.Or(body.Order, response.Location, op.Location, request.Endpoint))
		r.related = once.Key(keyPattern.FindString(request.Endpoint))
		if op.Succeeded() {
			r.started, r.startedAttempt = once.Key(path.Base(body.Operation)), attemptStartedBy(request)
		}
	}
	return r
}

// attemptStartedBy returns the attempt at an order's initial charge that a request starts, or 0.
func attemptStartedBy(request oncehttp.Identity) int {
	switch {
	case request.Endpoint == "POST /checkout", request.Endpoint == "POST /api/v1/orders":
		return 1
	case strings.HasSuffix(request.Endpoint, "/pay"):
		failed, _ := strconv.Atoi(request.Key) // the form's key is the attempt that failed
		return failed + 1
	}
	return 0
}

// findReplayOrders sets the order of the rows that refer to one by its public ID or through another operation.
func (a *Admin) findReplayOrders(ctx context.Context, rows []replayRow) error {
	ids, keys := make([]string, len(rows)), make([]once.Key, len(rows))
	for i, r := range rows {
		ids[i], keys[i] = r.orderID, r.related
	}
	list, err := a.Orders.List(ctx, orders.Filter{PublicIDs: ids, Limit: len(ids)})
	if err != nil {
		return err
	}
	related, err := opstore.NewQueries(a.Pool).List(ctx, opstore.Filter{Keys: keys})
	if err != nil {
		return err
	}

	for i, r := range rows {
		if j := slices.IndexFunc(list, func(o orders.Order) bool { return o.PublicID == r.orderID }); j >= 0 {
			rows[i].order = list[j].ID
		}
		j := slices.IndexFunc(related, func(op once.Operation) bool { return op.Key == r.related })
		if j >= 0 && related[j].SubjectType == orders.SubjectType {
			rows[i].order = parseOrderNumber(related[j].SubjectID)
		}
	}
	return nil
}

// findReplayTransfers assigns each transfer to one row, so that the amounts can be added up: to its own row if it was
// replayed, and otherwise to the request that started it.
func (a *Admin) findReplayTransfers(ctx context.Context, rows []replayRow) error {
	numbers := []string{}
	for _, r := range rows {
		if storesRequest(r.Operation) {
			numbers = append(numbers, strconv.FormatInt(r.order, 10))
		}
	}
	ops, err := opstore.NewQueries(a.Pool).List(ctx,
		opstore.Filter{SubjectType: orders.SubjectType, SubjectIDs: numbers})
	if err != nil {
		return err
	}

	var keys []once.Key
	for _, op := range ops {
		keys = append(keys, op.Key)
	}
	for _, r := range rows {
		keys = append(keys, r.Key)
	}
	charges, err := payments.ChargesByKey(ctx, a.Pool, keys...)
	if err != nil {
		return err
	}

	for i, r := range rows {
		op := r.Operation
		j := slices.IndexFunc(ops, func(op once.Operation) bool { return r.hasStarted(op, charges[op.Key]) })
		if j >= 0 && ops[j].Replays == 0 {
			op = ops[j]
		}
		// An authorization moves no money; its capture does.
		if transferType(op) != "" && charges[op.Key].Capture != payments.CaptureManual {
			rows[i].transfer = op
		}
	}
	return nil
}

// hasStarted reports whether r has started op. charge is op's, or the zero value.
func (r replayRow) hasStarted(op once.Operation, charge payments.Charge) bool {
	return op.Key == r.started || charge.Attempt > 0 && charge.OrderID == r.order && charge.Attempt == r.startedAttempt
}

// transferType returns "charge" for a successful charge or capture, "refund" for a successful refund, and otherwise "".
func transferType(op once.Operation) string {
	switch {
	case !op.Succeeded():
		return ""
	case op.Kind == payments.RefundKind:
		return "refund"
	case op.Kind == payments.CaptureKind, op.Kind == payments.ChargeKind:
		return "charge"
	}
	return ""
}

var preventedNotes = map[string]string{"charge": "charged only once", "refund": "refunded only once"}

func replayFields(r replayRow) []field {
	name := operationCell(r.Kind, r.Key)
	name.Text = operationLabel(r.Operation)
	var order cell
	if r.order != 0 {
		order = orderCell(r.order)
	}
	// After a restore, a refund can adopt one whose amount differs from the request's.
	amount, prevented := cmp.Or(amountOf(r.transfer.Result), amountOf(r.transfer.Params)), transferType(r.transfer)
	return []field{
		col("kind", "Operation", name),
		data("key", r.Key),
		col("order", "Order", order),
		num("duplicates", "Duplicates", numberCell(r.Replays)),
		num("amount", "Amount", withNote(optionalMoneyCell(amount), preventedNotes[prevented])),
		data("currency", amount.Currency),
		data("prevented", prevented),
		data("outcome", r.Outcome),
		num("created_at", "Age", ageCell(r.CreatedAt)),
	}
}

func (a *Admin) replaySourcesList() listing {
	return listing{
		path: "replays/sources", title: "Replays by source", lead: "Totals for the last 24 hours.",
		read: a.readReplaySources,
	}
}

func (a *Admin) readReplaySources(ctx context.Context, q query) (listResult, error) {
	totals, err := stats.Replays(ctx, a.Pool, q.now.Add(-eventWindow))
	table := tableOf(totals, func(t stats.ReplayTotal) []field {
		return []field{
			col("source", "Source", textCell(t.Source)),
			col("kind", "Kind", cell{Value: t.Kind, Text: kindLabel(t.Kind)}),
			num("count", "Duplicates", numberCell(t.Count)),
		}
	})
	return listResult{sections: oneSection("sources", table, "No replays.")}, err
}
