package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/url"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/actions"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	views "shop/templates/admin"
	"shop/templates/ui"
)

const settlementsPath = "/admin/payments/settlements"

// intentURL and settlementURL are the prefixes of actions' URLs. They are not pages.
func intentURL(intentID string) string { return "/admin/payments/" + url.PathEscape(intentID) }
func settlementURL(id int64) string    { return fmt.Sprintf("%s/%d", settlementsPath, id) }

// settlementSubjectURL returns the order's page or, for an orphan, the page that lists orphans and settlements.
func settlementSubjectURL(subjectType, id string) string {
	if subjectType == payments.SubjectPaymentIntent {
		return "/admin/payments#orphans"
	}
	return subjectURL(subjectType, id)
}

// actionCell links to the form of an action.
func actionCell(targetURL string, name actions.Name) cell {
	form := targetURL + "/actions/" + string(name)
	return cell{Value: form, Text: name.Label(), URL: form}
}

func (a *Admin) loadSettleAction(c *gin.Context) (page actionPage, err error) {
	intentID := c.Param("intent")
	action, u, err := a.Actions.DescribeSettle(c.Request.Context(), intentID, actorOf(c))
	if err != nil {
		return page, err
	}
	refunds, err := payments.RefundsByOrder(c.Request.Context(), a.Pool, u.OrderID)

	page.List, page.ListURL, page.target = "Payments", "/admin/payments", member{"payment_intent", intentID}
	page.Operation = views.OperationRow{Kind: "payment", Subject: intentID, URL: page.ListURL}
	if u.OrderID != 0 {
		page.Operation = views.OperationRow{Kind: "order", Subject: fmt.Sprint(u.OrderID), URL: orderURL(u.OrderID)}
	}
	page.Action = actionForm(intentURL(intentID), action)
	page.Action.Settles, page.Action.MaxAmount = true, u.MaxRepaid
	page.Order.Refunds, page.SeveralFailed = refundRows(refunds[u.OrderID], intentID), len(u.FailedRefunds) > 1
	page.perform = func(ctx context.Context, tx pgx.Tx) (actions.Result, error) {
		if action.Unavailable != "" { // there may be no currency to parse the amount in
			return actions.Result{}, apperr.New(apperr.Conflict, "%s", action.Unavailable)
		}
		amount := formOf(c).Get("amount")
		if u.MaxRepaid.Amount == 0 {
			amount = cmp.Or(amount, "0") // the form has no such field
		}
		repaid, err := parseAmount(amount, u.Amount.Currency)
		if err != nil {
			return actions.Result{}, err
		}
		params := actions.SettlementParams{PaymentIntent: intentID, Repaid: repaid}
		return a.Actions.Settle(ctx, tx, settlementRequest(c, params))
	}
	return page, err
}

func (a *Admin) loadUndoAction(c *gin.Context) (page actionPage, err error) {
	s, err := payments.FindSettlement(c.Request.Context(), a.Pool, numericParam(c, "id"))
	if err != nil {
		return page, err
	}
	action, err := a.Actions.DescribeUndo(c.Request.Context(), s, actorOf(c))

	page.List, page.ListURL, page.target = "Settlements", settlementsPath, member{"settlement", s.ID}
	page.Operation = views.OperationRow{
		Kind: "payment", Subject: s.PaymentIntent, URL: settlementsPath, State: settlementStateCell(s).Text,
	}
	if s.OrderID != 0 {
		page.Operation.URL = orderURL(s.OrderID)
	}
	page.Action = actionForm(settlementURL(s.ID), action)
	page.perform = func(ctx context.Context, tx pgx.Tx) (actions.Result, error) {
		return a.Actions.Undo(ctx, tx, settlementRequest(c, actions.SettlementParams{ID: s.ID}))
	}
	return page, err
}

// settlementRequest returns the request that the submitted form makes with params.
func settlementRequest(c *gin.Context, params actions.SettlementParams) actions.Request {
	form := formOf(c)
	return actions.Request{
		ID: form.Get(tokenField), Actor: actorOf(c), Reason: form.Get("reason"), Version: form.Get("version"),
		Settlement: params,
	}
}

// repaymentReminder says who must pay a settlement's repayment, if it has one. The settlement has ended the alert, so
// nothing else will remind them. It names the payer because an approver sees it too, and must not pay as well.
func repaymentReminder(s payments.Settlement) ui.Notice {
	switch {
	case s.Repaid.Amount == 0:
		return ui.Notice{}
	case s.UndoneAt != nil:
		return ui.Notice{Kind: ui.NoticeWarn, Title: "Do not pay", Text: "This settlement has been undone."}
	}
	return ui.Notice{
		Kind: ui.NoticeWarn, Title: fmt.Sprintf("%s must repay %s, unless that is done", s.SettledBy, s.Repaid),
		Text: "If that is you, pay the customer now. If it is not, tell " + s.SettledBy + ", and do not pay. " +
			"The shop sends no money and no further reminder.",
	}
}

// reminderForRequest tells the requester of a repayment whether to pay. It is empty for other requests.
func (a *Admin) reminderForRequest(ctx context.Context, r actions.Approval) (ui.Notice, error) {
	switch {
	case r.Action != actions.MarkSettled || r.Settlement.Repaid == 0 || r.State == actions.ApprovalRejected:
		return ui.Notice{}, nil
	case r.State == actions.ApprovalPending:
		return ui.Notice{Kind: ui.NoticeWarn, Title: "Do not pay yet", Text: r.RequestedName +
			" must wait, and pay the customer only once this page shows that the request is approved."}, nil
	}
	// An approval stores the decision and then the settlement, in one transaction.
	s, err := payments.FirstSettlementSince(ctx, a.Pool, r.Settlement.PaymentIntent, *r.DecidedAt)
	return repaymentReminder(s), err
}
