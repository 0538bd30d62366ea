package admin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	views "shop/templates/admin"
)

// highLag is the outbox lag above which its figures are highlighted.
const highLag = 10 * time.Second

func (a *Admin) outboxList() listing {
	return listing{
		path: "outbox", title: "Outbox", read: a.readOutbox, extend: a.addBacklog,
		lead: "Messages commit with the change they describe, and the relay publishes them at least once.",
	}
}

func (a *Admin) readOutbox(ctx context.Context, q query) (listResult, error) {
	order, number := orderField(q)
	status := selectField(q, "status", "Status", "All statuses",
		optionsOf(outbox.StatusPending, outbox.StatusParked, outbox.StatusPublished))
	f := outbox.Filter{Status: status.Value, After: q.afterID(), Limit: q.limit + 1}
	if number > 0 {
		f.SubjectType, f.SubjectID = orders.SubjectType, strconv.FormatInt(number, 10)
	}
	list, err := outbox.NewQueries(a.Pool).List(ctx, f)
	list, next := paginateByID(list, q.limit, func(m outbox.Entry) int64 { return m.ID })

	sections := oneSection("messages", tableOf(list, messageFields), "No recent messages.")
	return listResult{fields: filters(order, status), next: next, sections: sections}, err
}

func (a *Admin) addBacklog(ctx context.Context, _ query, r *listResult) error {
	b, err := outbox.NewQueries(a.Pool).Backlog(ctx)
	pending, parked := countStat("pending", "Pending", b.Pending), countStat("parked", "Parked", b.Parked)
	pending.URL = "/admin/outbox?status=pending"
	parked.URL, parked.Note, parked.Tone = "/admin/outbox?status=parked", "failed, awaiting retry", warnIf(b.Parked > 0)
	lag := views.Stat{
		Name: "lag_ms", Label: "Lag", Value: b.Lag.Milliseconds(), Text: formatDuration(b.Lag),
		Note: "oldest pending message", Tone: warnIf(b.Lag > highLag),
	}
	r.stats = []views.Stat{pending, lag, parked}
	return err
}

func messageFields(m outbox.Entry) []field {
	name := linkCell(string(m.Topic), messageURL(m.ID))
	name.Code = strconv.FormatInt(m.ID, 10)
	status, published := badgeCell(m.Status()), optionalAgeCell(m.DispatchedAt)
	if m.DispatchedAt == nil {
		status = withCountdown(status, "retry", m.NotBefore)
	} else {
		published.Note = formatDuration(m.Lag()) + " lag"
	}
	return []field{
		col("topic", "Message", name),
		data("id", m.ID),
		col("subject", "Subject", subjectCell(m.SubjectType, m.SubjectID)),
		col("status", "Status", status),
		num("attempts", "Failures", counterCell(int64(m.Attempts), 0)),
		col("last_error", "Last error", errorCell(m.LastError)),
		data("not_before", m.NotBefore),
		num("published_at", "Published", published),
		num("created_at", "Created", ageCell(m.CreatedAt)),
		col("request_id", "Request", shortIDCell(m.RequestID, searchURL(m.RequestID))),
	}
}

// readMessage returns the message named in the path, or a NotFound error.
func (a *Admin) readMessage(c *gin.Context) (outbox.Entry, error) {
	m, err := outbox.NewQueries(a.Pool).Get(c.Request.Context(), numericParam(c, "id"))
	if errors.Is(err, outbox.ErrNotFound) {
		err = apperr.New(apperr.NotFound, "Message not found. It may have been purged.")
	}
	return m, err
}

func (a *Admin) message(c *gin.Context) error {
	m, err := a.readMessage(c)
	if err != nil {
		return err
	}
	ops, err := onceadmin.NewQueries(a.Pool).BySubject(c.Request.Context(), m.SubjectType, m.SubjectID)
	if err != nil {
		return err
	}
	related, err := a.operationsSection(c.Request.Context(), "Related operations", ops)
	if err != nil {
		return err
	}
	forms := []views.ActionForm{publishForm(m, actorOf(c))}

	if isAPI(c) {
		return writeJSON(c, append(fieldsObject(messageFields(m)), object{
			{"payload", m.Payload}, {"operations", rowObjects(related.Table)}, {"actions", actionsJSON(forms)},
		}...))
	}
	return a.renderDetail(c, views.DetailView{
		Shell: a.shell(c), BackURL: "/admin/outbox", Back: "Outbox",
		Title: fmt.Sprintf("Message %d", m.ID), Subject: string(m.Topic), Badge: badgeCell(m.Status()), Actions: forms,
		Sections: []views.Section{
			{Name: "message", Heading: "Delivery", Table: tableOf([]outbox.Entry{m}, messageFields)}, related,
		},
		Texts: []views.TextBlock{{Name: "payload", Heading: "Payload", Text: indent(m.Payload)}},
	})
}
