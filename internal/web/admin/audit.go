package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/money"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
	"shop/templates/ui"
)

func auditURL(id int64) string { return fmt.Sprintf("/admin/audit/%d", id) }

// auditActionOptions lists the values of audit.Entry.Action.
func auditActionOptions() (options []views.FilterOption) {
	add := func(names ...string) {
		for _, name := range names {
			options = append(options, views.FilterOption{Value: name, Label: views.ActionTitle(name)})
		}
	}
	for _, step := range []string{"", "request.", "approve.", "reject."} {
		for _, name := range actions.All {
			add(step + string(name))
		}
		add(step+string(actions.EraseCustomer), step+string(actions.MarkSettled), step+string(actions.UndoSettlement))
	}
	add("charge", string(actions.RetryAll), string(actions.Republish), string(actions.ChangeEmail))
	add("product.update", "product.import", "alert.dismiss")
	add("job.retry", "job.cancel", "job.delete", "queue.pause", "queue.resume")
	add("sign_in")
	for _, step := range []string{"sign_in.", "reauthentication."} {
		add(step+"wrong_password", step+"wrong_code", step+"throttled")
	}
	add("user.add", "user.role", "user.disable", "user.enable", "user.password")
	add("user.second_factor", "user.sign_out_everywhere", "key.add", "key.revoke")
	return options
}

func (a *Admin) readAudit(ctx context.Context, q query) (result listResult, err error) {
	result.fields = filters(
		selectField(q, "action", "Action", "Any action", auditActionOptions()),
		textField(q, "subject", "Subject", "order 1042"),
		collapsed(textField(q, "actor", "User ID", "usr_…")),
		collapsed(textField(q, "operation", "Operation key", "")),
	)
	value := func(name string) string { return strings.TrimSpace(q.Get(name)) }
	filter := audit.Filter{
		Action: value("action"), ActorID: value("actor"), OpKey: value("operation"),
		Before: q.afterID(), Limit: q.limit + 1,
	}
	if subjectType, id, ok := parseSubject(value("subject")); ok {
		filter.SubjectType, filter.SubjectID = subjectType, id
	} else if value("subject") != "" {
		q.reject("subject", "Enter a type and an ID, such as order 1042.")
	}

	entries, err := audit.List(ctx, a.Pool, filter)
	entries, result.next = paginateByID(entries, q.limit, func(e audit.Entry) int64 { return e.ID })
	result.sections = oneSection("entries", tableOf(entries, auditFields), "No audit entries yet.")
	return result, err
}

func auditFields(e audit.Entry) []field {
	actor := linkCell(e.ActorName, "/admin/audit?actor="+url.QueryEscape(e.ActorID))
	subject := subjectCell(e.SubjectType, e.SubjectID)
	subject.URL = auditSubjectURL(e)
	return []field{
		col("action", "Action", cell{Value: e.Action, Text: views.ActionTitle(e.Action), URL: auditURL(e.ID)}),
		data("id", e.ID),
		col("actor", "User", withNote(actor, e.ActorRole)),
		data("actor_id", e.ActorID), data("role", e.ActorRole),
		col("subject", "Subject", subject),
		data("operation", e.OpKey),
		col("reason", "Reason", textCell(e.Reason)),
		data("request", e.RequestID), data("before", e.Before), data("after", e.After),
		num("at", "Age", ageCell(e.At)),
	}
}

func auditSubjectURL(e audit.Entry) string {
	switch {
	case e.SubjectType == "message":
		return "/admin/outbox/" + e.SubjectID
	case e.SubjectType == "product":
		return productURL(e.SubjectID)
	case e.SubjectType == "key":
		return keysPath
	case e.SubjectType == "user":
		return usersPath
	case e.SubjectType == orders.SubjectType || e.OpKey != "":
		return subjectURL(e.SubjectType, e.SubjectID)
	case e.After["repaid"] != nil:
		return settlementSubjectURL(e.SubjectType, e.SubjectID)
	case e.SubjectType == payments.SubjectPaymentIntent:
		return returnURL(e.SubjectID)
	}
	return ""
}

func (a *Admin) loadAuditEntry(c *gin.Context) (audit.Entry, error) {
	id, err := strconv.ParseInt(c.Param("id"), 10, 64)
	if err != nil {
		return audit.Entry{}, audit.ErrNotFound
	}
	return audit.Get(c.Request.Context(), a.Pool, id)
}

func (a *Admin) auditEntryJSON(c *gin.Context) error {
	e, err := a.loadAuditEntry(c)
	if err != nil {
		return err
	}
	return writeJSON(c, fieldsObject(auditFields(e)))
}

func (a *Admin) auditEntryPage(c *gin.Context) error {
	e, err := a.loadAuditEntry(c)
	if err != nil {
		return err
	}
	v := views.AuditEntryView{
		Shell: a.shell(c), Changes: changedFields(e.Before, e.After),
		Row: views.AuditRow{
			ID: e.ID, At: e.At, Actor: e.ActorName, Role: e.ActorRole, Action: e.Action, Reason: e.Reason,
			Subject: e.SubjectType + " " + e.SubjectID, SubjectURL: auditSubjectURL(e),
			OpKey: e.OpKey, RequestID: e.RequestID,
		},
	}
	switch "?" + c.Request.URL.RawQuery {
	case doneNow:
		v.Notice = ui.Notice{Kind: ui.NoticeOK, Title: "Action recorded", Text: nextStepText(e)}
	case doneBefore:
		v.Notice = alreadySubmitted("")
	}
	if actions.Name(e.Action) == actions.MarkSettled && !v.Notice.Empty() { // a confirmation, not a visit to the log
		id, _ := strconv.ParseInt(fmt.Sprint(e.After["settlement"]), 10, 64)
		settled, err := payments.FindSettlement(c.Request.Context(), a.Pool, id)
		if err != nil {
			return err
		}
		v.Reminder = repaymentReminder(settled)
	}
	if v.Result, err = a.actionResult(c.Request.Context(), e); err != nil {
		return err
	}
	if e.SubjectType == orders.SubjectType {
		v.Links = append(v.Links, ui.Link{Text: "Back to order " + e.SubjectID, URL: v.Row.SubjectURL})
	}
	if actions.Name(e.Action) == actions.Ship {
		v.Links = append(v.Links, ui.Link{Text: "Unshipped orders", URL: "/admin/orders?shipment=unshipped"})
	}
	return httpx.Render(c, http.StatusOK, views.AuditEntryPage(v))
}

// actionResult returns the operation that an action created, or else the one that it changed. It returns nil if there
// is none, or if the operation has expired.
func (a *Admin) actionResult(ctx context.Context, e audit.Entry) (*views.OperationRow, error) {
	if !slices.Contains(actions.All, actions.Name(e.Action)) {
		return nil, nil // a request for approval also names an operation, but has not changed it
	}
	created, _ := e.After["created_operation"].(string)
	op, err := a.Ops.Get(ctx, once.Key(cmp.Or(created, e.OpKey)))
	if errors.Is(err, once.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	status, err := a.operationStatus(ctx, op)
	return new(operationSummary(status)), err
}

func nextStepText(e audit.Entry) string {
	switch name := actions.Name(e.Action); {
	case name == actions.Retry && e.Before["state"] == string(once.Done):
		return "The stored result was returned. Nothing was sent."
	case name == actions.RetryAll:
		return fmt.Sprintf("Retried %v and skipped %v. Any that still need attention are on the overview.",
			e.After["retried"], e.After["skipped"])
	case name == actions.EraseCustomer:
		return "The customer's name, email and address were removed."
	case name == actions.MarkSettled:
		return "The payment is settled. Nothing was sent to Stripe."
	case name == actions.UndoSettlement:
		return "Whatever is still unresolved is on the overview again. Nothing was sent to Stripe."
	case name == actions.MarkDelivered:
		return "The email is recorded as sent. Nothing was sent again."
	case name == actions.Resolve:
		return "The outcome is recorded. Nothing was sent, and the handler's own changes were not made."
	case name == actions.Abandon && e.After["state"] == string(once.Done):
		return "The operation has ended and will not be retried."
	case name == actions.Abandon:
		return "The operation is not canceled yet. A worker will check with the provider, and cancel it unless it " +
			"is too late. Open the operation to see the result."
	}
	return "A worker carries it out, so it may not have finished yet."
}

// changedFields returns the fields that differ, sorted by name.
func changedFields(before, after audit.Fields) (changes []views.AuditChange) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if from, to := formatAuditField(before, name), formatAuditField(after, name); from != to {
			label := ui.Humanize(name)
			if name == "fence" {
				label = "fencing token"
			}
			changes = append(changes, views.AuditChange{Name: label, Before: from, After: to})
		}
	}
	return changes
}

// formatAuditField returns a field's value for display. Amounts are stored in minor units of the field "currency".
func formatAuditField(fields audit.Fields, name string) string {
	if fields[name] == nil {
		return ""
	}
	text := fmt.Sprint(fields[name])
	if currency, _ := fields["currency"].(string); currency != "" && (name == "amount" || name == "repaid") {
		if amount, err := strconv.ParseInt(text, 10, 64); err == nil {
			return money.Money{Amount: amount, Currency: currency}.Format()
		}
	}
	return text
}
