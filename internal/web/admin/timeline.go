package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/templates"
)

// Jobs tells which jobs of the queue carried an operation.
type Jobs interface {
	Deliveries(ctx context.Context, key operations.Key) ([]operations.Delivery, error)
}

type entryLine = templates.TimelineEntry

// timeline is one story from the shopper's request to the receipt: what the
// operation itself went through, and beside it the order, the messages, the
// jobs, the events of the provider and the other operations of its subject.
func (a *Admin) timeline(ctx context.Context, op operations.Operation) ([]entryLine, error) {
	lines, err := a.ownLines(ctx, op)
	if err != nil {
		return nil, err
	}
	for _, read := range []func(context.Context, operations.Operation) ([]entryLine, error){
		a.orderLines, a.requestLines, a.messageLines, a.jobLines, a.webhookLines, a.siblingLines} {
		more, err := read(ctx, op)
		if err != nil {
			return nil, err
		}
		lines = append(lines, more...)
	}
	slices.SortStableFunc(lines, func(x, y entryLine) int { return x.At.Compare(y.At) })
	return lines, nil
}

// lanes say which part of the program an event is about.
var lanes = map[string]string{"provider_call": "provider", "operator_action": "operator", "replayed": "repeat"}

func (a *Admin) ownLines(ctx context.Context, op operations.Operation) ([]entryLine, error) {
	events, err := a.Ops.Timeline(ctx, op.Key)
	if err != nil {
		return nil, err
	}
	var lines []entryLine
	for _, e := range events {
		lane := lanes[e.Type]
		if lane == "" {
			lane = "operation"
		}
		l := entryLine{At: e.At, Lane: lane, Type: e.Type, Title: templates.Capital(e.Type), Detail: indent(e.Detail), Data: e.Detail}
		if source := text(e.Source); source != "" {
			l.Facts = append(l.Facts, "by "+source)
		}
		l.Facts = append(l.Facts, "fence "+strconv.FormatInt(e.Fence, 10))
		if owner := text(e.Owner); owner != "" {
			l.Facts = append(l.Facts, owner)
		}
		switch e.Type {
		case "provider_call":
			a.describeCall(&l, e.Detail)
		case "completed", "replayed":
			describeRequest(&l, e.Detail)
		}
		lines = append(lines, l)
	}
	return lines, nil
}

// describeCall says what was asked of the provider and what it answered.
func (a *Admin) describeCall(l *entryLine, detail json.RawMessage) {
	var call operations.Call
	if json.Unmarshal(detail, &call) != nil {
		return
	}
	l.Note = call.Name
	if call.Result != "" {
		l.Note += " → " + call.Result
	}
	if call.Problem != "" {
		l.Note, l.Bad = call.Name+": "+call.Problem, true
	}
	if call.Status != 0 {
		l.Facts = append(l.Facts, fmt.Sprintf("HTTP %d", call.Status))
	}
	if call.Replayed {
		l.Facts = append(l.Facts, "answered from the provider's own record")
	}
	if call.DurationMS > 0 {
		l.Facts = append(l.Facts, fmt.Sprintf("%d ms", call.DurationMS))
	}
	if call.RequestID != "" {
		l.Ref, l.RefURL = call.RequestID, a.requestURL(call.RequestID)
	}
}

func (a *Admin) orderLines(ctx context.Context, op operations.Operation) ([]entryLine, error) {
	order, err := a.subjectOrder(ctx, op)
	if err != nil || order == nil {
		return nil, err
	}
	lines := []entryLine{{At: order.PlacedAt, Lane: "request", Type: "order_placed", Title: "Order placed", URL: orderURL(order.ID),
		Note: fmt.Sprintf("order %d over %s", order.ID, order.Total.Format())}}
	if order.PaidAt != nil {
		lines = append(lines, entryLine{At: *order.PaidAt, Lane: "order", Type: "order_paid", Title: "Order paid", URL: orderURL(order.ID)})
	}
	return lines, nil
}

// subjectOrder is the order that an operation belongs to; nil when it belongs to something else.
func (a *Admin) subjectOrder(ctx context.Context, op operations.Operation) (*orders.Order, error) {
	id, err := strconv.ParseInt(op.SubjectID, 10, 64)
	if op.SubjectType != orders.SubjectType || err != nil {
		return nil, nil
	}
	order, err := a.Orders.OrderByID(ctx, id)
	if apperr.KindOf(err) == apperr.NotFound {
		return nil, nil
	}
	return &order, err
}

func (a *Admin) messageLines(ctx context.Context, op operations.Operation) ([]entryLine, error) {
	if op.SubjectType != orders.SubjectType {
		return nil, nil
	}
	messages, err := a.Outbox.BySubject(ctx, op.SubjectType, op.SubjectID)
	if err != nil {
		return nil, err
	}
	var lines []entryLine
	for _, m := range messages {
		url := fmt.Sprintf("/admin/outbox/%d", m.ID)
		lines = append(lines, entryLine{At: m.CreatedAt, Lane: "outbox", Type: "message_written", Title: "Message written", Note: string(m.Topic),
			URL: url, Facts: []string{fmt.Sprintf("message %d", m.ID), "committed with its cause"}})
		switch {
		case m.DispatchedAt != nil:
			lines = append(lines, entryLine{At: *m.DispatchedAt, Lane: "outbox", Type: "message_published", Title: "Message published", Note: string(m.Topic), URL: url,
				Facts: []string{fmt.Sprintf("message %d", m.ID), spell(m.Lag()) + " later"}})
		case m.LastError != nil && m.NotBefore != nil:
			lines = append(lines, entryLine{At: *m.NotBefore, Lane: "outbox", Type: "message_parked", Title: "Message parked until here", Note: *m.LastError, URL: url, Bad: true})
		}
	}
	return lines, nil
}

func (a *Admin) jobLines(ctx context.Context, op operations.Operation) ([]entryLine, error) {
	if a.Jobs == nil {
		return nil, nil
	}
	deliveries, err := a.Jobs.Deliveries(ctx, op.Key)
	if err != nil {
		return nil, err
	}
	var lines []entryLine
	for _, d := range deliveries {
		job := fmt.Sprintf("job %d", d.ID)
		add := func(at time.Time, kind, title, note string, bad bool, facts ...string) {
			lines = append(lines, entryLine{At: at, Lane: "job", Type: kind, Title: title, Note: note, Bad: bad, Facts: append([]string{job}, facts...)})
		}
		add(d.CreatedAt, "job_queued", "Job queued", d.Kind, false)
		for _, e := range d.Errors {
			add(e.At, "job_failed", "Job attempt failed", e.Error, true, fmt.Sprintf("attempt %d of %d", e.Attempt, d.MaxAttempts))
		}
		if d.AttemptedAt != nil {
			facts := []string{fmt.Sprintf("attempt %d of %d", d.Attempt, d.MaxAttempts)}
			if d.Rescues > 0 {
				facts = append(facts, fmt.Sprintf("taken from a dead process %s", times(int64(d.Rescues))))
			}
			if n := len(d.AttemptedBy); n > 0 {
				facts = append(facts, d.AttemptedBy[n-1])
			}
			add(*d.AttemptedAt, "job_started", "Job started", d.Kind, false, facts...)
		}
		if d.FinalizedAt != nil {
			add(*d.FinalizedAt, "job_ended", "Job "+d.State, d.Kind, d.State == "discarded")
		}
	}
	return lines, nil
}

// siblingLines are the other operations of the same order: a receipt, a refund,
// an earlier attempt.
func (a *Admin) siblingLines(ctx context.Context, op operations.Operation) ([]entryLine, error) {
	if op.SubjectType != orders.SubjectType {
		return nil, nil
	}
	siblings, err := a.Ops.BySubject(ctx, op.SubjectType, op.SubjectID)
	if err != nil {
		return nil, err
	}
	var lines []entryLine
	for _, s := range siblings {
		if s.Key == op.Key {
			continue
		}
		l := entryLine{At: s.UpdatedAt, Lane: "related", Type: "related", Title: templates.Capital(s.Kind) + " " + string(s.State), Note: text(s.Outcome), URL: operationURL(s.Key)}
		if s.FinishedAt != nil {
			l.At, l.Title = *s.FinishedAt, templates.Capital(s.Kind)
		}
		lines = append(lines, l)
	}
	return lines, nil
}
