package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"once"
	"once/onceadmin"
	"once/oncehttp"
	"shop/internal/jobs"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
	"shop/internal/requests"
	views "shop/templates/admin"
	"shop/templates/ui"
)

// Jobs lists the jobs that delivered an operation. It is implemented by *jobs.Queue.
type Jobs interface {
	Jobs(ctx context.Context, key once.Key) ([]jobs.Job, error)
}

type timelineEntry = views.TimelineEntry

// timeline merges the events of operations with the related requests, messages, jobs and webhooks.
type timeline struct {
	*Admin
	order     *orders.Order // nil if the subject is not an order
	entries   []timelineEntry
	histories []history
	messages  []outbox.Entry   // of order
	requests  []once.Operation // the stored HTTP requests that created messages
}

func (t *timeline) add(e timelineEntry) {
	e.Title = cmp.Or(e.Title, ui.Label(e.Type))
	t.entries = append(t.entries, e)
}

func (t *timeline) sorted() []timelineEntry {
	slices.SortStableFunc(t.entries, func(a, b timelineEntry) int { return a.At.Compare(b.At) })
	return t.entries
}

// operationTimeline returns an operation and its timeline, or a NotFound error.
func (a *Admin) operationTimeline(ctx context.Context, key once.Key) (once.Operation, *timeline, error) {
	op, err := a.Ops.Get(ctx, key)
	if errors.Is(err, once.ErrNotFound) {
		err = apperr.New(apperr.NotFound, "Operation not found.")
	}
	if err != nil {
		return op, nil, err
	}
	scope, err := a.webhookScope(ctx, op)
	if err != nil {
		return op, nil, err
	}

	t := &timeline{Admin: a}
	return op, t, errors.Join(t.addEvents(ctx, op), t.addJobs(ctx, key), t.addWebhooks(ctx, scope),
		t.addSubject(ctx, op), t.addRequestResult(ctx, op))
}

// orderTimeline returns the combined timeline of an order and its operations.
func (a *Admin) orderTimeline(ctx context.Context, o orderData) (*timeline, error) {
	t := &timeline{Admin: a}
	seen := map[string]bool{}
	for _, op := range o.ops {
		own := &timeline{Admin: a}
		if err := errors.Join(own.addEvents(ctx, op), own.addJobs(ctx, op.Key)); err != nil {
			return nil, err
		}
		t.histories = append(t.histories, own.histories...)
		for _, e := range own.entries {
			e.URL, e.Title = operationURL(op.Key), operationLabel(op)+": "+strings.ToLower(e.Title)
			t.add(e)
		}

		if intent := op.ProviderRef; strings.HasPrefix(intent, "pi_") && !seen[intent] {
			seen[intent] = true
			if err := t.addWebhooks(ctx, eventScope{intent: intent}); err != nil {
				return nil, err
			}
		}
	}
	t.addDebts(o.debts, o.settlements)
	return t, t.addOrder(ctx, o.Order)
}

func nonEmpty(values ...string) []string {
	return slices.DeleteFunc(values, func(s string) bool { return s == "" })
}

func (t *timeline) addJobs(ctx context.Context, key once.Key) error {
	if t.Jobs == nil {
		return nil
	}
	list, err := t.Jobs.Jobs(ctx, key)
	for _, job := range list {
		add := func(e timelineEntry, facts ...string) {
			e.Category, e.Facts = "job", append([]string{fmt.Sprintf("job %d", job.ID)}, facts...)
			t.add(e)
		}
		attempt := func(n int) string { return fmt.Sprintf("attempt %d of %d", n, job.MaxAttempts) }

		add(timelineEntry{At: job.CreatedAt, Type: "job_queued"}, job.Queue+" queue")
		for _, e := range job.Errors {
			add(timelineEntry{At: e.At, Type: "job_failed", Error: e.Error, Failed: true}, attempt(e.Attempt))
		}
		if n := len(job.AttemptedBy); job.AttemptedAt != nil && n > 0 {
			add(timelineEntry{At: *job.AttemptedAt, Type: "job_started"}, attempt(job.Attempt), job.AttemptedBy[n-1])
		}
		if job.FinalizedAt != nil {
			add(timelineEntry{
				At: *job.FinalizedAt, Type: "job_ended", Note: job.State, Failed: job.State == "discarded",
			})
		}
	}
	return err
}

// addSubject adds op's order, if it has one, and one entry for each of the order's other operations.
func (t *timeline) addSubject(ctx context.Context, op once.Operation) error {
	if op.SubjectType != orders.SubjectType {
		return nil
	}
	order, err := t.Orders.OrderByID(ctx, parseOrderNumber(op.SubjectID))
	if apperr.KindOf(err) == apperr.NotFound {
		return nil
	}
	if err != nil {
		return err
	}

	related, err := onceadmin.NewQueries(t.Pool).BySubject(ctx, op.SubjectType, op.SubjectID)
	if err != nil {
		return err
	}
	for _, other := range related {
		if other.Key != op.Key {
			t.add(timelineEntry{
				At: stateSince(other), Category: "related", Type: "related", Title: operationLabel(other),
				Note: cmp.Or(string(other.Outcome), string(other.State)), URL: operationURL(other.Key),
			})
		}
	}
	return t.addOrder(ctx, order)
}

// addOrder adds an order, its outbox messages and the HTTP requests that created them.
func (t *timeline) addOrder(ctx context.Context, o orders.Order) error {
	t.order = &o
	url := orderURL(o.ID)
	t.add(timelineEntry{At: o.PlacedAt, Category: "order", Type: "order_placed", Note: o.Total.Format(), URL: url})
	if o.PaidAt != nil {
		t.add(timelineEntry{At: *o.PaidAt, Category: "order", Type: "order_paid", URL: url})
	}

	messages, err := outbox.NewQueries(t.Pool).BySubject(ctx, orders.SubjectType, o.SubjectID())
	t.messages = messages
	seen := map[string]bool{}
	for _, m := range messages {
		if m.RequestID != "" && !seen[m.RequestID] {
			seen[m.RequestID] = true
			if err := t.addRequest(ctx, m); err != nil {
				return err
			}
		}
		t.addMessage(m)
	}
	return err
}

func (t *timeline) addMessage(m outbox.Entry) {
	e := timelineEntry{
		At: m.CreatedAt, Category: "outbox", Type: "message_created", Note: string(m.Topic), URL: messageURL(m.ID),
		Facts: []string{"message " + strconv.FormatInt(m.ID, 10)},
	}
	t.add(e)
	switch {
	case m.DispatchedAt != nil:
		e.At, e.Type, e.Facts = *m.DispatchedAt, "message_published", append(e.Facts, formatDuration(m.Lag())+" lag")
		t.add(e)
	case m.NotBefore != nil:
		e.At, e.Type, e.Error, e.Failed = *m.NotBefore, "message_retry_due", m.LastError, true
		t.add(e)
	}
}

func storesRequest(op once.Operation) bool {
	return op.Kind == requests.RequestKind || op.Kind == requests.FormKind
}

// addRequest adds the HTTP request that created a message, with a link to its stored response.
func (t *timeline) addRequest(ctx context.Context, m outbox.Entry) error {
	keys, err := opstore.NewQueries(t.Pool).KeysByRequestID(ctx, m.RequestID)
	if err != nil {
		return err
	}
	ops, err := opstore.NewQueries(t.Pool).List(ctx, opstore.Filter{Keys: keys})

	e := timelineEntry{
		At: m.CreatedAt, Category: "request", Type: "http_request", Ref: m.RequestID, RefURL: searchURL(m.RequestID),
	}
	if i := slices.IndexFunc(ops, storesRequest); i >= 0 {
		op := ops[i]
		t.requests = append(t.requests, op)
		e.At, e.Title, e.URL = op.CreatedAt, operationLabel(op), operationURL(op.Key)
		e.Note = decodeOrZero[oncehttp.Identity](op.Identity).Endpoint
		e.Facts = []string{op.SubjectType + " " + op.SubjectID}
	}
	t.add(e)
	return err
}

// addRequestResult links a stored request to the order that it created or changed.
func (t *timeline) addRequestResult(ctx context.Context, op once.Operation) error {
	requestID := decodeOrZero[oncehttp.Response](op.Result).RequestID // empty once the response is purged
	if !storesRequest(op) || requestID == "" {
		return nil
	}
	number, err := t.requestOrder(ctx, requestID)
	if number != "" {
		url := subjectURL(orders.SubjectType, number)
		t.add(timelineEntry{
			At: stateSince(op), Category: "related", Type: "related", Title: "Order " + number, URL: url,
		})
	}
	return err
}

// eventScope selects the Stripe events that a timeline shows.
type eventScope struct {
	intent string                  // PaymentIntent ID; empty selects nothing
	match  func(stripe.Event) bool // nil selects all of the PaymentIntent's events
}

func (t *timeline) addWebhooks(ctx context.Context, scope eventScope) error {
	if scope.intent == "" {
		return nil
	}
	ops, err := onceadmin.NewQueries(t.Pool).BySubject(ctx, payments.SubjectPaymentIntent, scope.intent)
	for _, op := range ops {
		event := decodeOrZero[stripe.Event](op.Params)
		if op.Kind == payments.EventKind && (scope.match == nil || scope.match(event)) {
			t.add(timelineEntry{
				At: op.CreatedAt, Category: "webhook", Type: "webhook_received", Note: event.Type,
				URL: operationURL(op.Key), Facts: []string{event.ID, stripeEventStatus(op)},
			})
		}
	}
	return err
}

// operationScope selects all events for an operation on a PaymentIntent, but only its own for a refund.
func operationScope(op once.Operation) eventScope {
	if strings.HasPrefix(op.ProviderRef, "pi_") {
		return eventScope{intent: op.ProviderRef}
	}
	intent := decodeOrZero[payments.RefundParams](op.Params).PaymentIntent
	return eventScope{intent, matchRefund(op.ProviderRef, op.Key)}
}

// matchRefund recognizes a refund's events by its Stripe ID, its metadata or the request's idempotency key.
func matchRefund(stripeID string, key once.Key) func(stripe.Event) bool {
	return func(e stripe.Event) bool {
		return stripeID != "" && e.Object == stripeID ||
			key != "" && (e.Operation == key || strings.Contains(e.RequestKey, string(key)))
	}
}

// webhookScope is like operationScope, but for a receipt it selects the events that confirm the payment or refund.
func (a *Admin) webhookScope(ctx context.Context, op once.Operation) (scope eventScope, err error) {
	chargeID, refundID, isReceipt := receipts.References(op)
	filter := payments.ListFilter{OrderID: parseOrderNumber(op.SubjectID), Limit: maxPageSize}
	if !isReceipt || filter.OrderID == 0 {
		return operationScope(op), nil
	}

	var refundedPayment int64
	scope.match = func(e stripe.Event) bool { return e.Type == "payment_intent.succeeded" }
	if refundID != "" {
		refunds, err := payments.ListRefunds(ctx, a.Pool, filter)
		i := slices.IndexFunc(refunds, func(r payments.Refund) bool { return r.PublicID == refundID })
		if i < 0 {
			return scope, err
		}
		refundedPayment, scope.match = refunds[i].PaymentID, matchRefund(refunds[i].ProviderRef, refunds[i].OpKey)
	}

	list, err := payments.ListPayments(ctx, a.Pool, filter)
	for _, p := range list { // newest first, so the initial payment is last
		if p.ID == refundedPayment || p.PublicID == chargeID || chargeID == "" && refundID == "" {
			scope.intent = p.ProviderRef
		}
	}
	return scope, err
}
