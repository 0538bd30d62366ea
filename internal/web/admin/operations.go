package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"shop/internal/backoffice/actions"
	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/webhooks"
	"shop/templates"
)

var (
	states = []string{"pending", "running", "waiting", "stuck", "done"}
	kinds  = append([]string{payments.ChargeKind, payments.RefundKind, payments.CaptureKind, payments.VoidKind, payments.ReturnKind, payments.EventKind, idempotency.Kind,
		webhooks.DeliveryKind, webhooks.NoticeKind, actions.BulkKind}, receipts.Kinds()...)
	outcomes = []string{"succeeded", "declined", "failed", "canceled"}
	sorts    = []templates.FilterOption{{Value: "oldest", Label: "Oldest first"}, {Value: "due", Label: "Due first"},
		{Value: "claims", Label: "Most claims"}, {Value: "replays", Label: "Most replays"}}
	ages = []templates.FilterOption{{Value: "30s", Label: "Over 30 s"}, {Value: "5m", Label: "Over 5 min"}, {Value: "1h", Label: "Over 1 h"},
		{Value: "24h", Label: "Over 1 d"}, {Value: "168h", Label: "Over 7 d"}}
	claims = []templates.FilterOption{{Value: "2", Label: "2 and more"}, {Value: "3", Label: "3 and more"}, {Value: "10", Label: "10 and more"}}
	dues   = []templates.FilterOption{{Value: "overdue", Label: "Overdue"}}
)

// errorsLooked is among how many errors one page looks for a text.
const errorsLooked = 500

// operationsList is every operation, and the search of the dashboard.
func (a *Admin) operationsList() listing {
	return listing{path: "operations", title: "Operations", lead: "Each row is one effect that must happen once.", read: a.readOperations}
}

func (a *Admin) readOperations(ctx context.Context, q query) (found, error) {
	f, fields, err := a.operationFilter(ctx, q)
	if err != nil {
		return found{}, err
	}
	ops, next, err := a.operationsPart(ctx, f, q.limit)
	if err != nil {
		return found{}, err
	}
	out := found{fields: fields, next: next}
	if f.Error != "" && out.next != "" {
		out.total = fmt.Sprintf("Looked through at most %s errors; the next page looks further.", grouped(errorsLooked))
	} else if f.After == nil {
		n, exact := int64(len(ops)), true
		if out.next != "" { // what is on one page is counted already
			if n, exact, err = a.Ops.Count(ctx, f); err != nil {
				return found{}, err
			}
		}
		out.total = counted(n, exact, "operation", "operations")
	}
	section := templates.Section{Name: "operations", Empty: "No operation yet. The first appears when someone buys something.",
		Table: operationTable(ops)}
	out.sections = []templates.Section{section}
	return out, nil
}

// operationsPart reads a part of what a filter selects, and the cursor of the next
// part; an empty one on the last.
func (a *Admin) operationsPart(ctx context.Context, f operations.Filter, limit int) (ops []operations.Operation, next string, err error) {
	f.Limit, f.Looks = limit+1, errorsLooked
	if ops, err = a.Ops.List(ctx, f); err != nil {
		return nil, "", err
	}
	if len(ops) > limit {
		return ops[:limit], writeCursor(operations.CursorOf(ops[limit-1], f.Sort)), nil
	}
	beyond, err := a.Ops.Beyond(ctx, f)
	if beyond != nil {
		next = writeCursor(*beyond)
	}
	return ops, next, err
}

// operationFilter reads a filter from an address, in which it is kept whole.
func (a *Admin) operationFilter(ctx context.Context, q query) (operations.Filter, []templates.FilterField, error) {
	search := entry(q, "q", "Search", "Order, e-mail, pi_…, key, req_…")
	state := choice(q, "state", "State", "Any state", named(states...))
	kind := choice(q, "kind", "Kind", "Any kind", named(kinds...))
	outcome := choice(q, "outcome", "Outcome", "Any outcome", named(outcomes...))
	subject := entry(q, "subject", "Subject", "order 1042")
	age := choice(q, "age", "In its state", "For any time", ages)
	claimed := choice(q, "claims", "Claims", "Any number", claims)
	due := choice(q, "due", "Due", "At any time", dues)
	problem := entry(q, "error", "Error contains", "connection reset")
	sort := choice(q, "sort", "Sort", "Newest first", sorts)
	fields := []templates.FilterField{search, state, kind, folded(subject), folded(outcome), folded(age), folded(claimed), folded(due), folded(problem), folded(sort)}

	f := operations.Filter{State: operations.State(state.Value), Kind: kind.Value, Outcome: operations.Outcome(outcome.Value),
		Error: problem.Value, Overdue: due.Value != "", Sort: operations.Sort(sort.Value), After: q.cursor()}
	// Both are choices, so they can be read.
	f.InState, _ = time.ParseDuration(age.Value)
	f.MinClaims, _ = strconv.ParseInt(claimed.Value, 10, 64)
	if f.InState > 0 && f.State == operations.Done {
		q.refuse(age.Name, "What is done waits for nothing more. Choose another state, or any.")
	}
	if subjectType, id, ok := readSubject(subject.Value); ok {
		belongTo(&f, subjectType, id)
	} else if subject.Value != "" {
		q.refuse(subject.Name, "Write what it is and its id, like order 1042 or merchant store.")
	}
	return f, fields, a.search(ctx, search.Value, &f)
}

// search narrows a filter to what a person has in hand: the number or the public
// id of an order, an e-mail address, an id of the provider, a request of ours or of
// the provider, an event, or the first digits of a key.
func (a *Admin) search(ctx context.Context, text string, f *operations.Filter) error {
	text = strings.TrimSpace(text)
	number, isNumber := orderNumber(text)
	switch {
	case text == "":
		return nil
	case isNumber:
		belongTo(f, orders.SubjectType, number)
	case strings.HasPrefix(text, "ord_"), strings.Contains(text, "@"):
		ids, err := a.Orders.Numbers(ctx, text, 1000)
		belongTo(f, orders.SubjectType, ids...)
		return err
	case strings.HasPrefix(text, "req_"):
		keys, err := a.keysOfRequest(ctx, text)
		f.Keys = keys
		return err
	case strings.HasPrefix(text, "evt_"):
		key, _, err := operations.Derive(payments.EventKind, map[string]string{"eventId": text})
		f.KeyPrefix = string(key)
		return err
	case isKeyPrefix(text):
		f.KeyPrefix = strings.ToLower(text)
	default:
		f.About = text // pi_…, re_…, a Message-ID, or nothing that is known
	}
	return nil
}

// readSubject reads a type and an id, as in "merchant store". An id may hold
// spaces; a type has none, though pages show "payment intent" and "webhook endpoint".
func readSubject(text string) (subjectType, id string, ok bool) {
	text = strings.NewReplacer("payment intent ", "payment_intent ", "webhook endpoint ", webhooks.EndpointSubject+" ").Replace(strings.TrimSpace(text))
	subjectType, id, _ = strings.Cut(text, " ")
	return subjectType, strings.TrimSpace(id), strings.TrimSpace(id) != ""
}

// belongTo narrows a filter to what belongs to one of some things. What it was
// narrowed to before stays a bound, so that a search within a subject finds
// nothing outside of it.
func belongTo(f *operations.Filter, subjectType string, ids ...string) {
	switch {
	case f.SubjectType == "":
	case f.SubjectType != subjectType:
		ids = nil
	default:
		ids = slices.DeleteFunc(ids, func(id string) bool { return !slices.Contains(f.SubjectIDs, id) })
	}
	f.SubjectType, f.SubjectIDs = subjectType, append([]string{}, ids...)
}

// orderNumber reads "1042", "#1042" and "order 1042".
func orderNumber(text string) (string, bool) {
	text = strings.TrimSpace(strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(text), "order"), "#"))
	n, err := strconv.ParseInt(text, 10, 64)
	return fmt.Sprint(n), err == nil && n > 0 && len(text) < 12
}

// isKeyPrefix says whether text can begin a key: six hex digits at least.
func isKeyPrefix(text string) bool {
	return len(text) >= 6 && len(text) <= 64 && strings.Trim(strings.ToLower(text), "0123456789abcdef") == ""
}

func operationTable(ops []operations.Operation) templates.Table {
	t := templates.Table{Columns: []templates.Column{
		{Name: "kind", Label: "Operation"}, {Name: "key"}, {Name: "subject", Label: "Subject"},
		{Name: "state", Label: "State"}, {Name: "since"}, {Name: "outcome"}, {Name: "reason"},
		{Name: "owner", Label: "Holder"}, {Name: "lease_until"}, {Name: "due_at"},
		{Name: "fence", Label: "Fence", Number: true}, {Name: "claims", Label: "Claims", Number: true},
		{Name: "replays", Label: "Replays", Number: true}, {Name: "error", Label: "Last error"},
		{Name: "provider_ref"}, {Name: "created_at", Label: "Age", Number: true}}}
	for _, op := range ops {
		t.Rows = append(t.Rows, operationRow(op))
	}
	return t
}

func operationRow(op operations.Operation) []cell {
	return []cell{operationCell(op.Kind, op.Key), dataCell(op.Key), subjectCell(op.SubjectType, op.SubjectID),
		stateCell(op), dataCell(op.Since()), dataCell(op.Outcome), dataCell(orNil(text(op.WaitReason))),
		holderCell(op), dataCell(timeOrNil(op.LeaseUntil)), dataCell(timeOrNil(op.DueAt)),
		usualCell(op.Fence, 1), usualCell(op.Claims, 1), usualCell(op.Replays, 0), errorCell(text(op.Error)),
		dataCell(orNil(text(op.ProviderRef))), ageCell(op.CreatedAt)}
}

// stateCell is the state with its outcome or its reason, and what comes next.
func stateCell(op operations.Operation) cell {
	c := badgeCell(string(op.State))
	c.Extra, c.Note = text(op.Outcome), text(op.WaitReason)
	if op.State != operations.Done {
		c.At = op.Since()
	}
	switch {
	case op.Succeeded():
		c.Tone = templates.NoticeOK
	case op.State == operations.Waiting && op.RetryAt != nil:
		c.Until, c.UntilLabel = *op.RetryAt, "next try"
	}
	return c
}

func holderCell(op operations.Operation) cell {
	c := textCell(text(op.Owner))
	if op.LeaseUntil != nil {
		c.Until, c.UntilLabel = *op.LeaseUntil, "lease ends"
	}
	return c
}
