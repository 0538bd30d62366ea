package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

func approvalURL(id string) string { return "/admin/approvals/" + id }

func (a *Admin) readApprovals(ctx context.Context, q query) (result listResult, err error) {
	at, id := q.timeCursor()
	pending, err := a.Actions.PendingApprovals(ctx, actions.ApprovalCursor{RequestedAt: at, ID: id}, q.limit+1)
	if err != nil {
		return result, err
	}
	pending, result.next = paginate(pending, q.limit, func(r actions.Approval) string {
		return formatTimeCursor(r.RequestedAt, r.ID)
	})
	result.sections = oneSection("approvals", tableOf(pending, approvalFields), "No pending approvals.")
	return result, nil
}

func approvalFields(r actions.Approval) []field {
	action := cell{Value: r.Action, Text: r.Action.Label(), URL: approvalURL(r.ID)}
	if r.Expired {
		action.Note = "expired; reject it"
	}
	amount := cell{Value: []any{moneyJSON(r.Money)}, Text: r.String()}
	if r.IsErasure() {
		amount = cell{Value: []any{}}
	}
	return []field{
		col("action", "Action", action),
		data("request", r.ID),
		num("amounts", "Amount", amount),
		col("subject", "Subject", subjectCell(r.SubjectType, r.SubjectID)),
		data("operation", r.OpKey),
		col("requested_by", "Requested by", textCell(r.RequestedName)),
		col("reason", "Reason", textCell(r.Reason)),
		num("requested_at", "Age", ageCell(r.RequestedAt)),
	}
}

func (a *Admin) decideApproval(c *gin.Context) error {
	id, decision := c.Param("id"), formOf(c).Get("decision")
	r, err := a.Actions.Approval(c.Request.Context(), id)
	if err != nil {
		return err
	}
	submit := func() error { return a.submitDecision(c, id, decision) }
	if r.IsErasure() && decision == "approve" {
		return a.reauthenticated(c, "Approve erasing the customer of", "order "+r.SubjectID, submit)
	}
	return submit()
}

func (a *Admin) submitDecision(c *gin.Context, id, decision string) error {
	reason := formOf(c).Get("reason")
	result, err := a.submitWithKey(c, decision, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		switch decision {
		case "approve":
			performed, err := a.Actions.Approve(ctx, tx, id, actorOf(c), reason)
			return redirectTo(auditURL(performed.AuditID) + doneNow), err
		case "reject":
			return redirectTo(approvalURL(id)), a.Actions.Reject(ctx, tx, id, actorOf(c), reason)
		}
		return oncehttp.Response{}, apperr.New(apperr.Invalid, "Select Approve or Reject.")
	})
	if err != nil {
		return a.renderApproval(c, err)
	}
	return a.finishAction(c, result)
}

func (a *Admin) renderApproval(c *gin.Context, submitErr error) error {
	problem, err := asFormError(submitErr)
	if err != nil {
		return err
	}
	r, err := a.Actions.Approval(c.Request.Context(), c.Param("id"))
	if err != nil {
		return err
	}
	outdated, err := a.Actions.IsOutdated(c.Request.Context(), r)
	if err != nil {
		return err
	}

	v := views.ApprovalView{
		Shell: a.shell(c), CannotApprove: approvalBlocker(c, r, outdated),
		ReasonInput: formOf(c).Get("reason"), Errors: problem.forField("reason"),
		Row: views.Approval{
			URL: approvalURL(r.ID), Action: r.Action.Label(), Amount: r.String(), Reason: r.Reason,
			Subject: r.SubjectType + " " + r.SubjectID, OperationURL: returnURL(r.SubjectID),
			RequestedBy: r.RequestedName, RequestedAt: r.RequestedAt, State: r.State, Expired: r.Expired,
			Outdated: outdated, DecidedBy: r.DecidedName, Decision: r.Decision,
		},
	}
	if r.IsErasure() {
		v.Row.Amount, v.Row.OperationURL = "", subjectURL(r.SubjectType, r.SubjectID)
	}
	if r.IsErasure() && r.State == actions.ApprovalPending {
		if v.Row.Effect, err = a.erasureEffect(c.Request.Context(), r); err != nil {
			return err
		}
	}
	if r.IsSettlement() {
		v.Row.Effect, v.Row.OperationURL = r.SettlementEffect(), settlementSubjectURL(r.SubjectType, r.SubjectID)
	}
	if v.Reminder, err = a.reminderForRequest(c.Request.Context(), r); err != nil {
		return err
	}
	if r.Consent != "" {
		v.Row.Effect = "Sends the request again, and withdraws any request to abandon it. " +
			"The requester has stated: “" + actions.ConsentStatement + "”"
	}
	if r.OpKey != "" {
		if err := a.addApprovalTarget(c, &v, r); err != nil {
			return err
		}
		v.EventsURL += "?subject=operation+" + string(r.OpKey)
	}
	return httpx.Render(c, problem.status, views.ApprovalPage(v))
}

// addApprovalTarget adds the facts about the request's order, and keeps a refund from being offered for approval while
// another is stuck.
func (a *Admin) addApprovalTarget(c *gin.Context, v *views.ApprovalView, r actions.Approval) error {
	ctx := c.Request.Context()
	op, err := a.Ops.Get(ctx, r.OpKey)
	if err != nil {
		return err
	}
	if v.Order, err = a.orderFacts(ctx, op, r.Action); err != nil {
		return err
	}
	// Among the earlier refunds, this request would look like its own duplicate.
	v.Order.Refunds = slices.DeleteFunc(v.Order.Refunds, func(r views.Refund) bool { return r.URL == v.Row.URL })
	v.Row.OperationURL = cmp.Or(v.Order.URL, operationURL(op.Key))

	action, err := a.Actions.Describe(ctx, op, r.Action, actorOf(c))
	if action.BlockedBy != "" {
		v.CannotApprove = cmp.Or(v.CannotApprove, action.Unavailable)
	}
	return err
}

func (a *Admin) approvalJSON(c *gin.Context) error {
	r, err := a.Actions.Approval(c.Request.Context(), c.Param("id"))
	if err != nil {
		return err
	}
	outdated, err := a.Actions.IsOutdated(c.Request.Context(), r)
	if err != nil {
		return err
	}
	return writeJSON(c, fieldsObject(append(approvalFields(r),
		data("state", r.State), data("approval_blocker", approvalBlocker(c, r, outdated)),
		data("decided_by", r.DecidedName), data("decided_at", r.DecidedAt), data("decision", r.Decision),
	)))
}

// approvalBlocker returns why the signed-in user cannot approve r, or "" if they can.
func approvalBlocker(c *gin.Context, r actions.Approval, outdated bool) string {
	if outdated {
		return actions.OutdatedMessage
	}
	if e, ok := errors.AsType[*apperr.Error](actions.CheckApprover(r, actorOf(c))); ok {
		return e.Message
	}
	return ""
}
