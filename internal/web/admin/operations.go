package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"once"
	"once/onceadmin"
	"shop/internal/effects"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
	"shop/internal/webhooks"
	views "shop/templates/admin"
	"shop/templates/ui"
)

// stateNeedsAttention is the option of the state filter that selects opstore.Filter.NeedsAttention.
const stateNeedsAttention = "needs_attention"

var (
	operationStates = []string{"pending", "running", "waiting", "stuck", "done"}

	outcomeOptions = optionsOf("succeeded", "declined", "failed", "canceled")
	sortOptions    = []views.FilterOption{
		{Value: "oldest", Label: "Oldest first"}, {Value: "due", Label: "Due first"},
		{Value: "claims", Label: "Most claims"}, {Value: "replays", Label: "Most replays"},
	}
	ageOptions = []views.FilterOption{
		{Value: "30s", Label: "Over 30 seconds"}, {Value: "5m", Label: "Over 5 minutes"},
		{Value: "1h", Label: "Over 1 hour"}, {Value: "24h", Label: "Over 1 day"}, {Value: "168h", Label: "Over 7 days"},
	}
	abandonOptions = []views.FilterOption{{Value: "too_late", Label: "Too late, last day"}}
	claimOptions   = []views.FilterOption{
		{Value: "2", Label: "2 or more"}, {Value: "3", Label: "3 or more"}, {Value: "10", Label: "10 or more"},
	}
)

func (a *Admin) operationsList() listing {
	return listing{
		path: "operations", title: "Operations", read: a.readOperations, extend: a.addOrders, tabs: a.stateTabs,
		lead: "Charges, refunds, emails and other effects, each with its own idempotency key. " +
			"Handled Stripe events are hidden by default.",
	}
}

func (a *Admin) readOperations(ctx context.Context, q query) (r listResult, err error) {
	f, fields, err := a.operationFilter(ctx, q)
	if err != nil {
		return r, err
	}
	ops, next, err := a.listOperations(ctx, f, q.limit)
	if err != nil {
		return r, err
	}
	section, err := a.operationsSection(ctx, "", ops)
	if err != nil {
		return r, err
	}

	r = listResult{fields: fields, next: next, sections: []views.Section{section}}
	err = r.setTotal(q, "operation", func() (int64, bool, error) { return opstore.NewQueries(a.Pool).Count(ctx, f) })
	return r, err
}

// stateTabs returns a tab for each state, keeping the other active filters. If there are any, the tabs have no
// counts, because each count could read every operation.
func (a *Admin) stateTabs(ctx context.Context, active url.Values) (tabs []views.Tab, err error) {
	others := maps.Clone(active)
	others.Del("state")
	var counts map[string]string
	if len(others) == 0 {
		if counts, err = a.stateCounts(ctx); err != nil {
			return nil, err
		}
	}

	for _, state := range append([]string{"", stateNeedsAttention}, operationStates...) {
		values := maps.Clone(others)
		if state != "" {
			values.Set("state", state)
		}
		if state == string(once.Done) {
			values.Del("age") // does not apply
		}
		tabs = append(tabs, views.Tab{
			Label: ui.Label(cmp.Or(state, "all")), Count: counts[state],
			URL: withQuery("/admin/operations", values), Current: state == active.Get("state"),
		})
	}
	return tabs, nil
}

// stateCounts returns a formatted count for each value of the state filter. Estimates start with a tilde.
func (a *Admin) stateCounts(ctx context.Context) (map[string]string, error) {
	unfinished, err := opstore.NewQueries(a.Pool).CountUnfinished(ctx)
	if err != nil {
		return nil, err
	}
	counts := map[string]string{}
	for _, state := range operationStates {
		counts[state] = ui.Thousands(unfinished[once.State(state)])
	}

	for state, f := range map[string]opstore.Filter{
		"":                  {OmitSucceeded: payments.EventKind},
		"done":              {OmitSucceeded: payments.EventKind, State: once.Done},
		stateNeedsAttention: {NeedsAttention: true},
	} {
		n, exact, err := opstore.NewQueries(a.Pool).Count(ctx, f)
		if err != nil {
			return nil, err
		}
		if counts[state] = ui.Thousands(n); !exact {
			counts[state] = "~" + counts[state]
		}
	}
	return counts, nil
}

// listOperations returns one page of operations and the cursor of the next, if there is one.
func (a *Admin) listOperations(
	ctx context.Context, f opstore.Filter, limit int,
) ([]once.Operation, string, error) {
	f.Limit = limit + 1
	ops, err := opstore.NewQueries(a.Pool).List(ctx, f)
	ops, next := paginate(ops, limit, func(last once.Operation) string {
		return formatCursor(opstore.CursorOf(last, f.Sort))
	})
	return ops, next, err
}

const operationSearchHelp = "Search by order number, full email address, the beginning of a buyer's name, " +
	"the first six or more characters of a key, or an ID that starts with ord_, pi_, re_, evt_ or req_."

// operationFilter parses the filters of the operations list.
func (a *Admin) operationFilter(ctx context.Context, q query) (opstore.Filter, []views.FilterField, error) {
	var (
		search  = searchField(q, "Order, name, email, key, pi_… or req_…", operationSearchHelp)
		state   = stateField(q, append([]string{stateNeedsAttention}, operationStates...)...)
		kind    = selectField(q, "kind", "Kind", "All kinds", optionsOf(effects.KindNames()...))
		subject = collapsed(textField(q, "subject", "Subject", "order 1042"))
		outcome = collapsed(selectField(q, "outcome", "Outcome", "All outcomes", outcomeOptions))
		age     = collapsed(selectField(q, "age", "Time in state", "Any", ageOptions))
		claims  = collapsed(selectField(q, "claims", "Claims", "Any", claimOptions))
		due     = collapsed(selectField(q, "due", "Due", "Any time", optionsOf("overdue")))
		abandon = selectField(q, "abandon", "Abandon request", "Any", abandonOptions)
		message = collapsed(textField(q, "error", "Error contains", "connection reset"))
		reason  = collapsed(textField(q, "reason", "Reason code", "outcome_unknown"))
		events  = collapsed(selectField(q, "events", "Handled Stripe events", "Only in searches", optionsOf("shown")))
		sort    = collapsed(selectField(q, "sort", "Sort", "Newest first", sortOptions))
	)
	state.Hidden = true                  // set by the tabs
	abandon.Hidden = abandon.Value == "" // set by a link on the overview
	f := opstore.Filter{
		State: once.State(state.Value), Kind: kind.Value, Outcome: once.Outcome(outcome.Value),
		Error: message.Value, Overdue: due.Value != "", Sort: opstore.Sort(sort.Value), After: q.cursor(),
		Reason: once.Reason(reason.Value),
	}
	if cmp.Or(events.Value, search.Value, subject.Value, kind.Value) == "" {
		f.OmitSucceeded = payments.EventKind
	}
	if state.Value == stateNeedsAttention {
		f.State, f.NeedsAttention = "", true
	}
	if abandon.Value != "" {
		f.CancelRequested, f.Outcome, f.DoneWithin = true, cmp.Or(f.Outcome, once.Succeeded), tooLateWindow
	}
	f.InState, _ = time.ParseDuration(age.Value) // selectField has validated both values
	f.MinClaims, _ = strconv.ParseInt(claims.Value, 10, 64)

	if f.InState > 0 && f.State == once.Done {
		q.reject(age.Name, "This filter does not apply to finished operations.")
	}
	if subjectType, id, ok := parseSubject(subject.Value); ok {
		restrictSubjects(&f, subjectType, id)
	} else if subject.Value != "" {
		q.reject(subject.Name, "Enter a type and an ID, such as order 1042.")
	}
	err := a.applySearch(ctx, search.Value, &f)
	fields := filters(search, state, kind, abandon, subject, outcome, age, claims, due, message, reason, events, sort)
	return f, fields, err
}

// applySearch narrows f by an order number or ID, email address, request ID, key prefix or provider reference.
func (a *Admin) applySearch(ctx context.Context, text string, f *opstore.Filter) (err error) {
	text = orders.NormalizeSearch(text)
	switch number := parseOrderNumber(text); {
	case text == "":
	case number > 0:
		restrictSubjects(f, orders.SubjectType, strconv.FormatInt(number, 10))
	case strings.HasPrefix(text, "ord_"), strings.Contains(text, "@"):
		var numbers []string
		numbers, err = orders.Numbers(ctx, a.Pool, orders.Filter{Text: text, Limit: 1000})
		restrictSubjects(f, orders.SubjectType, numbers...)
	case strings.HasPrefix(text, "req_"):
		f.Keys, err = a.requestKeys(ctx, text)
	case strings.HasPrefix(text, "evt_"):
		var key once.Key
		key, err = payments.EventKey(text)
		f.Keys = []once.Key{key}
	case len(text) >= 6 && strings.Trim(text, "0123456789abcdefABCDEF") == "":
		f.KeyPrefix = strings.ToLower(text)
	default:
		f.ProviderRef, f.RefSubjectType = text, payments.SubjectPaymentIntent
	}
	return err
}

// addOrders adds the orders that match the search text, because the search box of every page leads to the operations
// list. Text such as "Deedee" can be both a name and a key prefix, so both are looked up.
func (a *Admin) addOrders(ctx context.Context, q query, r *listResult) error {
	text := strings.TrimSpace(q.Get("q"))
	if text == "" {
		return nil
	}
	list := a.ordersList()
	list.lead = "Orders that match your search. Other filters do not apply."
	q.Values = url.Values{"q": {text}}
	var found listResult
	if err := found.embed(ctx, q, list); err != nil {
		return err
	}
	if len(found.sections[0].Table.Rows) > 0 {
		hideIfEmpty(r.sections)
		r.sections[0].Heading, found.sections[0].OnTop = "Operations", true
		r.sections = append(r.sections, found.sections...)
	}
	return nil
}

// requestKeys returns the operations recorded under requestID, and those of any order that the request changed.
func (a *Admin) requestKeys(ctx context.Context, requestID string) ([]once.Key, error) {
	keys, err := opstore.NewQueries(a.Pool).KeysByRequestID(ctx, requestID)
	if err != nil {
		return nil, err
	}
	number, err := a.requestOrder(ctx, requestID)
	if err != nil || number == "" {
		return keys, err
	}
	ops, err := onceadmin.NewQueries(a.Pool).BySubject(ctx, orders.SubjectType, number)
	for _, op := range ops {
		keys = append(keys, op.Key)
	}
	return keys, err
}

// requestOrder returns the number of the order that an HTTP request created or changed, or "".
func (a *Admin) requestOrder(ctx context.Context, requestID string) (string, error) {
	messages, err := outbox.NewQueries(a.Pool).List(ctx, outbox.Filter{RequestID: requestID, Limit: pageSize})
	for _, m := range messages {
		if m.SubjectType == orders.SubjectType {
			return m.SubjectID, nil
		}
	}
	return "", err
}

// subjectAliases converts subject types as pages show them to their stored form.
var subjectAliases = strings.NewReplacer(
	"payment intent ", payments.SubjectPaymentIntent+" ", "webhook endpoint ", webhooks.EndpointSubject+" ")

// parseSubject parses a subject such as "order 1042". The ID may contain spaces.
func parseSubject(text string) (subjectType, id string, ok bool) {
	subjectType, id, ok = strings.Cut(subjectAliases.Replace(strings.TrimSpace(text)), " ")
	return subjectType, strings.TrimSpace(id), ok
}

// restrictSubjects intersects f's subjects with the given ones.
func restrictSubjects(f *opstore.Filter, subjectType string, ids ...string) {
	both := []string{} // nil would match every subject
	for _, id := range ids {
		if f.SubjectType == "" || f.SubjectType == subjectType && slices.Contains(f.SubjectIDs, id) {
			both = append(both, id)
		}
	}
	f.SubjectType, f.SubjectIDs = subjectType, both
}

func (a *Admin) operationsSection(ctx context.Context, heading string, ops []once.Operation) (views.Section, error) {
	statuses, err := a.operationStatuses(ctx, ops...)
	return views.Section{
		Name: "operations", Heading: heading, Table: tableOf(statuses, operationFields), Empty: "No operations yet.",
	}, err
}

// identifyOperation returns the fields that start every row about an operation.
func identifyOperation(op once.Operation) []field {
	name := operationCell(op.Kind, op.Key)
	name.Text = operationLabel(op)
	return []field{
		col("kind", "Operation", name),
		data("key", op.Key),
		col("subject", "Subject", subjectCell(op.SubjectType, op.SubjectID)),
	}
}

// stateSince returns when an operation entered its current state.
func stateSince(op once.Operation) time.Time {
	switch claimedAt := op.ClaimedAt; {
	case op.State == once.Running && claimedAt != nil:
		return *claimedAt
	case op.FinishedAt != nil:
		return *op.FinishedAt
	}
	return op.UpdatedAt
}

func operationFields(s operationStatus) []field {
	op, amount := s.Operation, amountOf(s.Params)
	return append(identifyOperation(op),
		num("amount", "Amount", optionalMoneyCell(amount)),
		data("currency", amount.Currency),
		col("state", "State", s.stateCell()),
		data("since", stateSince(op)),
		data("outcome", op.Outcome),
		data("reason", currentReason(op)),
		data("cancel_requested", op.CancelRequested),
		col("owner", "Worker", withCountdown(textCell(op.Owner), "lease expires", dueAtIf(op, once.Running))),
		data("due_at", op.DueAt),
		data("fence", op.Fence),
		num("claims", "Claims", counterCell(op.Claims, 1)),
		num("replays", "Replays", counterCell(op.Replays, 0)),
		col("error", "Last error", errorCell(op.Error)),
		data("provider_ref", op.ProviderRef),
		num("created_at", "Age", ageCell(op.CreatedAt)),
	)
}

// amountOf returns the amount in an operation's parameters, or zero if they have none.
func amountOf(params json.RawMessage) money.Money {
	if m := decodeOrZero[money.Money](params); m.Currency != "" {
		return m
	}
	return money.Money{}
}

func stateCell(op once.Operation) cell {
	c := withCountdown(badgeCell(string(op.State)), "retry", dueAtIf(op, once.Waiting))
	c.Extra, c.Note = string(op.Outcome), statusLabel(op)
	if awaitsAuthentication(op) {
		c.UntilLabel = "cancellation"
	}
	if op.State != once.Done {
		c.At = stateSince(op)
	}
	if tooLateToAbandon(op) {
		c.Tone = ui.NoticeWarn
	} else if op.Succeeded() {
		c.Tone = ui.NoticeOK
	}
	if op.Kind == receipts.Kind && op.Succeeded() {
		c.Extra = "sent" // "succeeded" would seem to describe the payment or refund that the email is about
	}
	return c
}

// dueAtIf returns op.DueAt if op is in the given state: the lease expiry if running, or the retry time if waiting.
func dueAtIf(op once.Operation, state once.State) *time.Time {
	if op.State != state {
		return nil
	}
	return op.DueAt
}

// currentReason hides the reason that a pending or running operation keeps from its last wait.
func currentReason(op once.Operation) once.Reason {
	if op.State != once.Waiting && op.State != once.Stuck {
		return ""
	}
	return op.Reason
}
