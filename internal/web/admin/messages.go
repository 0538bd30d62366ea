package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"shop/internal/operations"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

func (a *Admin) outboxList() listing {
	return listing{path: "outbox", title: "Outbox", lead: "Facts on their way. Each was committed together with its cause, and leads to an operation that recognises a repeat.", read: a.readOutbox}
}

func (a *Admin) readOutbox(ctx context.Context, q query) (found, error) {
	order := entry(q, "order", "Order", "1042")
	status := choice(q, "status", "Status", "Any status", named("pending", "parked", "published"))
	f := outbox.Filter{Status: status.Value, After: q.afterID(), Limit: q.limit + 1}
	if n := orderOf(q); n > 0 {
		f.SubjectType, f.SubjectID = "order", strconv.FormatInt(n, 10)
	}
	list, err := a.Outbox.List(ctx, f)
	if err != nil {
		return found{}, err
	}
	out := found{fields: []templates.FilterField{order, status}}
	list, out.next = part(list, q.limit, func(e outbox.Entry) int64 { return e.ID })
	backlog, err := a.Outbox.Backlog(ctx)
	if err != nil {
		return found{}, err
	}
	lag := backlog.Lag.Milliseconds()
	out.stats = []templates.Stat{
		{Name: "pending", Value: backlog.Pending, Label: "Pending", Text: grouped(backlog.Pending), URL: "/admin/outbox?status=pending"},
		{Name: "lag_ms", Value: lag, Label: "Lag", Text: spell(backlog.Lag), Note: "how long the oldest has waited", Tone: warnIf(lag > 10_000)},
		{Name: "parked", Value: backlog.Parked, Label: "Parked", Text: grouped(backlog.Parked), Note: "could not be dispatched; tried again by itself", Tone: warnIf(backlog.Parked > 0), URL: "/admin/outbox?status=parked"}}
	out.sections = []templates.Section{{Name: "messages", Table: messageTable(list), Empty: "No message. Published ones are kept for a while and deleted then."}}
	return out, nil
}

func messageTable(list []outbox.Entry) templates.Table {
	t := templates.Table{Columns: []templates.Column{{Name: "topic", Label: "Message"}, {Name: "id"}, {Name: "subject", Label: "Subject"}, {Name: "status", Label: "Status"},
		{Name: "attempts", Label: "Failures", Number: true}, {Name: "last_error", Label: "Last error"}, {Name: "not_before"},
		{Name: "published_at", Label: "Published", Number: true}, {Name: "created_at", Label: "Written", Number: true}, {Name: "request_id", Label: "Request"}}}
	for _, e := range list {
		name := linkCell(string(e.Topic), messageURL(e.ID))
		name.Code = strconv.FormatInt(e.ID, 10)
		status := badgeCell(e.Status())
		if e.DispatchedAt == nil && e.NotBefore != nil {
			status.Until, status.UntilLabel = *e.NotBefore, "next try"
		}
		published := momentCell(e.DispatchedAt)
		if e.DispatchedAt != nil {
			published.Note = "after " + spell(e.Lag())
		}
		t.Rows = append(t.Rows, []cell{name, dataCell(e.ID), subjectCell(e.SubjectType, e.SubjectID), status, usualCell(int64(e.Attempts), 0),
			errorCell(text(e.LastError)), dataCell(timeOrNil(e.NotBefore)), published, ageCell(e.CreatedAt), requestCell(text(e.RequestID))})
	}
	return t
}

func (a *Admin) readMessage(c *gin.Context) (outbox.Entry, error) {
	id, err := strconv.ParseInt(c.Param("id"), 10, 64)
	if err != nil {
		return outbox.Entry{}, apperr.New(apperr.NotFound, "There is no such message.")
	}
	return a.Outbox.Get(c.Request.Context(), id)
}

func (a *Admin) message(c *gin.Context) error {
	e, err := a.readMessage(c)
	if err != nil {
		return err
	}
	now, err := a.Ops.Now(c.Request.Context())
	if err != nil {
		return err
	}
	related, err := a.Ops.BySubject(c.Request.Context(), e.SubjectType, e.SubjectID)
	if err != nil {
		return err
	}
	return httpx.Render(c, http.StatusOK, templates.AdminThingPage(templates.AdminThingView{AdminShell: a.shell(c), Now: now,
		BackURL: "/admin/outbox", Back: "Outbox", Title: "Message " + strconv.FormatInt(e.ID, 10), Subject: string(e.Topic), Badge: badgeCell(e.Status()),
		Sections: []templates.Section{{Name: "message", Heading: "Where it stands", Table: messageTable([]outbox.Entry{e})},
			{Name: "operations", Heading: "Operations of the same subject", Table: operationTable(related), Empty: "None yet."}},
		Actions: []templates.AdminActionForm{publishForm(e, actorOf(c))},
		Texts:   []templates.TextBlock{{Name: "payload", Heading: "Payload", Text: indent(e.Payload)}}, JSONURL: "/admin/api/outbox/" + strconv.FormatInt(e.ID, 10)}))
}

func (a *Admin) messageJSON(c *gin.Context) error {
	e, err := a.readMessage(c)
	if err != nil {
		return err
	}
	related, err := a.Ops.BySubject(c.Request.Context(), e.SubjectType, e.SubjectID)
	if err != nil {
		return err
	}
	t := messageTable([]outbox.Entry{e})
	return writeJSON(c, append(rowObject(t, t.Rows[0]), member{"payload", e.Payload}, member{"operations", rowObjects(operationTable(related))},
		member{"actions", actionsJSON([]templates.AdminActionForm{publishForm(e, actorOf(c))})}))
}

func (a *Admin) webhooksList() listing {
	return listing{path: "webhooks", title: "Webhook inbox", read: a.readWebhooks,
		lead: "What the provider reported. Only signed events come in; each is handled once, and none is believed: the provider is asked how it stands."}
}

// inbox are the places where an event can stand, as eventStanding names them.
var inbox = named("handled", "parked", "stuck", "orphan", "canceled")

func (a *Admin) readWebhooks(ctx context.Context, q query) (found, error) {
	search := entry(q, "q", "Search", "evt_… or pi_…")
	standing := choice(q, "standing", "Standing", "Anywhere", inbox)
	f := operations.Filter{Kind: payments.EventKind, After: q.cursor(), Limit: q.limit + 1}
	switch standing.Value {
	case "handled":
		f.Outcome = operations.Succeeded
	case "parked":
		f.Open = true
	case "stuck":
		f.State = operations.Stuck
	case "orphan":
		f.Outcome = operations.Failed
	case "canceled":
		f.Outcome = operations.Canceled
	}
	if err := a.search(ctx, search.Value, &f); err != nil {
		return found{}, err
	}
	ops, err := a.Ops.List(ctx, f)
	if err != nil {
		return found{}, err
	}
	out := found{fields: []templates.FilterField{search, standing}}
	if len(ops) > q.limit {
		ops = ops[:q.limit]
		out.next = writeCursor(operations.CursorOf(ops[q.limit-1], f.Sort))
	}
	t := templates.Table{Columns: []templates.Column{{Name: "type", Label: "Event"}, {Name: "id"}, {Name: "key"}, {Name: "payment_intent", Label: "About"},
		{Name: "standing", Label: "Standing"}, {Name: "retry_at"}, {Name: "led_to", Label: "Led to"}, {Name: "api_version"}, {Name: "replays", Label: "Repeats", Number: true},
		{Name: "error", Label: "Problem"}, {Name: "made_at", Label: "Made", Number: true}, {Name: "received_at", Label: "Came in", Number: true}}}
	for _, op := range ops {
		t.Rows = append(t.Rows, a.webhookRow(op))
	}
	out.sections = []templates.Section{{Name: "webhooks", Table: t, Empty: "No event came in yet. Without a webhook endpoint the shop asks the provider by itself."}}
	return out, nil
}

func (a *Admin) webhookRow(op operations.Operation) []cell {
	var e payments.Event
	var result struct {
		Charge operations.Key `json:"charge"`
	}
	// What cannot be read is shown as it is on the operation's own page.
	_, _ = json.Unmarshal(op.Params, &e), json.Unmarshal(op.Result, &result)
	name := linkCell(e.Type, operationURL(op.Key))
	name.Code, name.Copy = e.ID, e.ID
	ledTo := cell{}
	if result.Charge != "" {
		ledTo = keyCell(result.Charge)
	}
	standing := badgeCell(eventStanding(op))
	if standing.Text == "handled" {
		standing.Tone = templates.NoticeOK
	}
	if op.RetryAt != nil {
		standing.Until, standing.UntilLabel = *op.RetryAt, "next try"
	}
	version := e.APIVersion
	if e.Foreign() {
		standing.Note = "API version " + version + ", not ours"
	}
	made := cell{}
	if e.Created > 0 {
		made = ageCell(unixTime(e.Created))
	}
	return []cell{name, dataCell(orNil(e.ID)), dataCell(op.Key), idCell(e.PaymentIntent, a.providerURL(e.PaymentIntent)), standing, dataCell(timeOrNil(op.RetryAt)), ledTo, dataCell(orNil(version)),
		usualCell(op.Replays, 0), errorCell(text(op.Error)), made, ageCell(op.CreatedAt)}
}

// eventStanding says where an event stands. The filter of the list selects by the
// same rule.
func eventStanding(op operations.Operation) string {
	switch {
	case op.Succeeded():
		return "handled"
	case op.State == operations.Done && *op.Outcome == operations.Canceled:
		return "canceled" // by a person
	case op.State == operations.Done:
		return "orphan"
	case op.State == operations.Stuck:
		return "stuck"
	}
	return "parked"
}
