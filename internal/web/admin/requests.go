package admin

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/web/httpx"
	"shop/templates"
)

// requestsList is what waits for a second person.
func (a *Admin) requestsList() listing {
	return listing{path: "requests", title: "Approvals", read: a.readRequests,
		lead: "Actions and bulks that move more than one person may move alone. Somebody else approves them, within a day."}
}

func (a *Admin) readRequests(ctx context.Context, q query) (found, error) {
	at, id := q.place()
	open, err := a.Actions.Waiting(ctx, actions.WaitingAfter{At: at, ID: id}, q.limit+1)
	if err != nil {
		return found{}, err
	}
	out := found{}
	open, out.next = cut(open, q.limit, func(one actions.Waiting) string { return writePlace(one.RequestedAt, one.ID) })
	t, err := a.waitingTable(ctx, open)
	out.sections = []templates.Section{{Name: "requests", Table: t, Empty: "Nothing waits for a second person."}}
	return out, err
}

func (a *Admin) waitingTable(ctx context.Context, list []actions.Waiting) (templates.Table, error) {
	t := templates.Table{Columns: []templates.Column{{Name: "action", Label: "Action"}, {Name: "request"}, {Name: "amount", Label: "Amount", Number: true},
		{Name: "currency"}, {Name: "moves"}, {Name: "operations"}, {Name: "subject", Label: "About"}, {Name: "operation"}, {Name: "requested_by", Label: "Asked for by"},
		{Name: "reason", Label: "Reason"}, {Name: "requested_at", Label: "Age", Number: true}}}
	for _, one := range list {
		name := linkCell(string(one.Action), "/admin/requests/"+one.ID)
		name.Text = templates.Capital(string(one.Action))
		if one.Late {
			name.Note = "too late to approve"
		}
		moves, count := []money.Money{{Amount: one.Amount, Currency: one.Currency}}, 1
		amount, currency := moneyCell(moves[0]), dataCell(orNil(one.Currency))
		about := subjectCell(one.SubjectType, one.SubjectID)
		if one.IsBulk() {
			tally, err := a.Actions.Tally(ctx, one.ID)
			if err != nil {
				return t, err
			}
			name.URL, about.URL = "/admin/bulk/"+one.ID, "/admin/bulk/"+one.ID
			about.Note = counted(int64(tally.Open), true, "operation", "operations")
			moves, count = tally.Moves, tally.Open
			amount, currency = cell{Text: movesWords(moves)}, cell{}
			if len(moves) == 1 { // sums of several currencies are no one amount
				amount.Value, currency = moves[0].Amount, dataCell(moves[0].Currency)
			}
		}
		t.Rows = append(t.Rows, []cell{name, dataCell(one.ID), amount, currency, dataCell(sumsJSON(moves)), dataCell(count), about, dataCell(orNil(text(one.OpKey))),
			textCell(one.RequestedName), textCell(one.Reason), ageCell(one.RequestedAt)})
	}
	return t, nil
}

// whyNotApprove says why somebody may not approve what was asked for; empty when they may.
func (a *Admin) whyNotApprove(ctx context.Context, who auth.Actor, name actions.Name, askedBy string, askedAt time.Time) (string, error) {
	err := a.Actions.MayApprove(ctx, who, name, askedBy, askedAt)
	if refusal, ok := errors.AsType[*apperr.Error](err); ok {
		return refusal.Message, nil
	}
	return "", err
}

func askedRow(one actions.Asked) templates.AskedRow {
	r := templates.AskedRow{ID: one.ID, URL: "/admin/requests/" + one.ID, Action: string(one.Action), Amount: one.Moves().String(),
		Subject: one.SubjectType + " " + one.SubjectID, OperationURL: "/admin/operations/" + string(one.OpKey), Reason: one.Reason,
		RequestedBy: one.RequestedName, RequestedAt: one.RequestedAt, State: one.State, Late: one.Late, DecidedBy: text(one.DecidedName), Decision: text(one.Decision)}
	if one.Action == actions.GiveBack {
		r.OperationURL = giveBackURL(one.SubjectID)
	}
	if one.DecidedAt != nil {
		r.DecidedAt = *one.DecidedAt
	}
	return r
}

// requestJSON is the page of a request for programs.
func (a *Admin) requestJSON(c *gin.Context) error {
	one, err := a.Actions.Asked(c.Request.Context(), c.Param("id"))
	if err != nil {
		return err
	}
	t, err := a.waitingTable(c.Request.Context(), []actions.Waiting{one.Waiting()})
	if err != nil {
		return err
	}
	whyNot, err := a.whyNotApprove(c.Request.Context(), actorOf(c), one.Action, one.RequestedBy, one.RequestedAt)
	if err != nil {
		return err
	}
	return writeJSON(c, append(rowObject(t, t.Rows[0]), member{"state", one.State}, member{"why_not_approve", orNil(whyNot)}, member{"decided_by", orNil(text(one.DecidedName))},
		member{"decided_at", timeOrNil(one.DecidedAt)}, member{"decision", orNil(text(one.Decision))}))
}

func (a *Admin) request(c *gin.Context) error { return a.requestPage(c, http.StatusOK, "", nil) }

func (a *Admin) requestPage(c *gin.Context, status int, why string, problems []templates.FieldError) error {
	one, err := a.Actions.Asked(c.Request.Context(), c.Param("id"))
	if err != nil {
		return err
	}
	v := templates.AdminRequestView{AdminShell: a.shell(c), Row: askedRow(one), Why: why, Errors: problems}
	v.EventsURL += "?about=" + aboutOperation + "+" + string(one.OpKey)
	if v.WhyNot, err = a.whyNotApprove(c.Request.Context(), actorOf(c), one.Action, one.RequestedBy, one.RequestedAt); err != nil {
		return err
	}
	return httpx.Render(c, status, templates.AdminRequestPage(v))
}

// decide approves or rejects a request.
func (a *Admin) decide(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	decision := form.Get("decision")
	if decision != "approve" && decision != "reject" {
		return apperr.New(apperr.Invalid, "Choose whether to approve or to reject.")
	}
	res, err := a.Actions.Decide(c.Request.Context(), c.Param("id"), actorOf(c), decision == "approve", form.Get("why"), httpx.RequestID(c))
	if wrong, ok := errors.AsType[*apperr.Error](err); ok && (wrong.Kind == apperr.Invalid || wrong.Kind == apperr.Conflict) {
		return a.requestPage(c, statusFor(wrong), form.Get("why"), []templates.FieldError{{Field: "why", Message: firstProblem(wrong)}})
	}
	if err != nil {
		return err
	}
	if decision == "reject" {
		return httpx.SeeOther(c, "/admin/requests/"+c.Param("id"))
	}
	return a.afterAction(c, res, c.Param("id"))
}

func statusFor(err *apperr.Error) int {
	if err.Kind == apperr.Conflict {
		return http.StatusConflict
	}
	return http.StatusUnprocessableEntity
}

// firstProblem is what a person reads of an error about one field.
func firstProblem(err *apperr.Error) string {
	if len(err.Fields) > 0 {
		return err.Fields[0].Problem
	}
	return err.Message
}
