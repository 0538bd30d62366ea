package actions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// SettlementParams are the parameters of MarkSettled and UndoSettlement. An approval request stores them.
type SettlementParams struct {
	ID            int64  `json:"id,omitempty"` // of the settlement to undo
	PaymentIntent string `json:"payment_intent,omitempty"`
	Repaid        int64  `json:"repaid,omitempty"` // outside Stripe, in minor units
}

// DescribeSettle returns the MarkSettled action for a PaymentIntent, and what it would settle.
func (s *Service) DescribeSettle(
	ctx context.Context, intentID string, by auth.Actor,
) (Action, payments.Unsettled, error) {
	a := Action{Name: MarkSettled}
	u, err := payments.FindUnsettled(ctx, s.config.Pool, intentID)
	if err == nil {
		a, err = settleAction(ctx, s.config.Pool, u)
	}
	a.Unavailable, err = conflictMessage(err)
	if a = s.restrict(a, by); !a.RequiresApproval && s.exceedsLimit(a.counted(u.AtStake(u.MaxRepaid.Amount))) {
		// Repaying only the debt needs no approval, but repaying more could. Show the most that needs none.
		a.ApprovalThreshold = u.Owed
		a.ApprovalThreshold.Amount += s.config.DualApprovalAbove[u.Owed.Currency] - a.counted(a.Amount).Amount
	}
	return a, u, err
}

// Settle marks a PaymentIntent as settled, or submits that for dual approval. It uses r's ID, Actor, Version and
// Settlement, and its Reason as the note. The caller must roll tx back after an error.
func (s *Service) Settle(ctx context.Context, tx pgx.Tx, r Request) (Result, error) {
	if err := r.authorize(auth.Operator); err != nil {
		return Result{}, err
	}
	u, err := payments.LockUnsettled(ctx, tx, r.Settlement.PaymentIntent)
	if err != nil {
		return Result{}, err
	}
	a, err := settleAction(ctx, tx, u)
	if err != nil {
		return Result{}, err
	}
	if r.Version != a.Version {
		return Result{}, r.errOutdated()
	}

	r.Reason = strings.TrimSpace(r.Reason)
	request := payments.SettleRequest{
		PaymentIntent: u.PaymentIntent, Version: r.Version, Repaid: r.Settlement.Repaid,
		Note: r.Reason, Actor: r.Actor.Name,
	}
	if err := u.Check(request); err != nil {
		return Result{}, err
	}
	a.Amount = u.AtStake(request.Repaid)
	return s.changeSettlement(ctx, tx, r, a, u.OrderID, func() (payments.Settlement, error) {
		return payments.Settle(ctx, tx, request)
	})
}

// DescribeUndo returns the UndoSettlement action for a settlement.
func (s *Service) DescribeUndo(ctx context.Context, settled payments.Settlement, by auth.Actor) (Action, error) {
	a, err := undoAction(ctx, s.config.Pool, settled)
	a.Unavailable, err = conflictMessage(err)
	return s.restrict(a, by), err
}

// Undo undoes a settlement, or submits that for dual approval. It uses r's ID, Actor, Reason and
// Version, and the ID of r.Settlement. The caller must roll tx back after an error.
func (s *Service) Undo(ctx context.Context, tx pgx.Tx, r Request) (Result, error) {
	if err := r.normalize(auth.Operator); err != nil {
		return Result{}, err
	}
	settled, err := payments.LockSettlement(ctx, tx, r.Settlement.ID)
	if err != nil {
		return Result{}, err
	}
	a, err := undoAction(ctx, tx, settled)
	if err != nil {
		return Result{}, err
	}
	if r.Version != a.Version {
		return Result{}, r.errOutdated()
	}

	r.Settlement.PaymentIntent, r.Settlement.Repaid = settled.PaymentIntent, settled.Repaid.Amount
	return s.changeSettlement(ctx, tx, r, a, settled.OrderID, func() (payments.Settlement, error) {
		return payments.UndoSettlement(ctx, tx, settled.ID, r.Actor.Name)
	})
}

// changeSettlement calls apply and audits it, unless a needs approval first. orderID is 0 if there is no order.
func (s *Service) changeSettlement(
	ctx context.Context, tx pgx.Tx, r Request, a Action, orderID int64, apply func() (payments.Settlement, error),
) (Result, error) {
	subjectType, subjectID := payments.SubjectPaymentIntent, r.Settlement.PaymentIntent
	if orderID != 0 {
		subjectType, subjectID = orders.SubjectType, fmt.Sprint(orderID)
	}
	if r.approvedBy == "" && s.exceedsLimit(a.counted(a.Amount)) {
		return requestApproval(ctx, tx, Approval{
			ID: r.ID, Action: a.Name, SubjectType: subjectType, SubjectID: subjectID,
			Money: a.Amount, Reason: r.Reason, Settlement: r.Settlement, Version: a.Version,
		}, r.Actor)
	}

	settled, err := apply()
	if err != nil {
		return Result{}, err
	}
	after := audit.Fields{
		"settlement": settled.ID, "payment_intent": settled.PaymentIntent,
		"amount": a.Amount.Amount, "repaid": settled.Repaid.Amount, "currency": a.Amount.Currency,
	}
	if r.approvedBy != "" {
		after["approved_by"] = r.approvedBy
	}
	auditID, err := r.Actor.Audit(ctx, tx, audit.Entry{
		Action: string(a.Name), Reason: r.Reason, SubjectType: subjectType, SubjectID: subjectID, After: after,
	})
	return Result{AuditID: auditID}, err
}

// settleAction describes MarkSettled. It also returns a Conflict error if the action is unavailable.
func settleAction(ctx context.Context, db postgres.DB, u payments.Unsettled) (Action, error) {
	a := Action{
		Name: MarkSettled, Amount: u.Amount, Version: u.Version,
		Description: "Records that nothing more is owed on payment " + u.PaymentIntent + ". " +
			"Nothing is sent to Stripe, and no email is sent to the customer.",
	}
	switch {
	case u.Orphan:
		a.Description += fmt.Sprintf(" What the payment holds, now %s, stays in your Stripe balance, and can no "+
			"longer be returned from here or pay for an order.", u.MaxRepaid)
		a.Warning = "If this payment's order is unpaid, or was lost and is sent again, it takes no other card. " +
			"Once the order's charge has found the settlement, that cannot be undone."
	case u.Owed.Amount > 0:
		a.Description += fmt.Sprintf(" The customer is owed %s. What you enter counts as refunded.", u.Owed)
	}
	switch {
	case u.Dispute.IsInquiry():
		a.Warning = strings.TrimSpace("This payment has an open inquiry. If you repay the customer and the inquiry " +
			"becomes a chargeback, they are paid twice. " + a.Warning)
	case u.Dispute.State != "":
		a.Warning = strings.TrimSpace("This payment has an open dispute. Stripe has taken the disputed amount, so " +
			"do not repay it. It comes back only if you win. " + a.Warning)
	}
	for _, r := range u.Reviews {
		a.Description += fmt.Sprintf(" Accepts that Stripe shows %s for %s, where %s was expected.",
			r.Received, r.ProviderRef, r.Expected)
	}

	payment, _, err := payments.PaymentByIntent(ctx, db, u.PaymentIntent)
	if err != nil {
		return a, err
	}
	a.used = payment.Refunded.Amount // as for a refund
	a.Warning = strings.TrimSpace(repaidWarning(payment) + " " + a.Warning)
	return a, checkNoRequestPending(ctx, db, u.PaymentIntent, payment.OpKey)
}

// undoAction describes UndoSettlement. It also returns a Conflict error if the action is unavailable.
func undoAction(ctx context.Context, db postgres.DB, settled payments.Settlement) (Action, error) {
	version, err := payments.SettlementVersion(ctx, db, settled)
	if err != nil {
		return Action{}, err
	}
	a := Action{
		Name: UndoSettlement, Amount: settled.Amount, Version: digest(version),
		Description: fmt.Sprintf("Withdraws the settlement of %s by %s. Whatever is still unresolved needs attention "+
			"again. Nothing is sent to Stripe.", settled.Amount, settled.SettledBy),
		Warning: undoWarning(settled.Repaid),
	}
	if err := payments.CheckUndo(ctx, db, settled); err != nil {
		return a, err
	}
	payment, _, err := payments.PaymentByIntent(ctx, db, settled.PaymentIntent)
	if err != nil {
		return a, err
	}
	a.used = max(0, payment.Refunded.Amount-settled.Repaid.Amount) // a.Amount includes what was repaid

	switch refunded, err := refundedSince(ctx, db, settled); {
	case err != nil:
		return a, err
	case refunded:
		a.Warning = strings.TrimSpace(a.Warning + " The payment has been refunded since it was settled. " +
			"Without the settlement, that refund counts toward the debt, which may not return in full.")
	}
	return a, checkNoRequestPending(ctx, db, settled.PaymentIntent, payment.OpKey)
}

// refundedSince reports whether a settlement has ended a debt, and its payment has a later refund.
func refundedSince(ctx context.Context, db postgres.DB, settled payments.Settlement) (bool, error) {
	if settled.Orphan || settled.Owed.Amount == 0 {
		return false, nil
	}
	refunds, err := payments.ListRefunds(ctx, db, payments.ListFilter{OrderID: settled.OrderID, Limit: maxPerOrder})
	return slices.ContainsFunc(refunds, func(r payments.Refund) bool {
		return r.PaymentIntent == settled.PaymentIntent && r.CreatedAt.After(settled.SettledAt)
	}), err
}

// repaidWarning returns a warning for a form that can pay a customer who has been repaid before, and otherwise "".
func repaidWarning(p payments.Payment) string {
	if p.Repaid.Amount == 0 {
		return ""
	}
	return fmt.Sprintf("A repayment of %s outside Stripe is already recorded. Do not pay it twice.", p.Repaid)
}

func undoWarning(repaid money.Money) string {
	if repaid.Amount == 0 {
		return ""
	}
	return fmt.Sprintf("The %s recorded as repaid becomes refundable again. If the customer did receive it, "+
		"a refund would pay them twice.", repaid)
}

// SettlementEffect tells an approver what a request for MarkSettled or UndoSettlement would do.
func (a Approval) SettlementEffect() string {
	repaid := money.Money{Amount: a.Settlement.Repaid, Currency: a.Currency}
	if a.Action == UndoSettlement {
		return fmt.Sprintf("Withdraws the settlement of %s. %s", a.Settlement.PaymentIntent, undoWarning(repaid))
	}
	return fmt.Sprintf("Records a repayment of %s outside Stripe, and that nothing more is owed on %s.",
		repaid, a.Settlement.PaymentIntent)
}

// pendingSettlement returns a refusal for the Refund, Return and Ship forms if a request to settle a PaymentIntent
// awaits approval, and otherwise "". The customer has been promised a repayment or the goods, so the request
// counts even after it has expired.
//
// The condition is that of the view pending_settlements, with which package payments refuses the API and the CLI. This
// query reads the table, because its message names the requester.
func pendingSettlement(ctx context.Context, db postgres.DB, intentID string) (string, error) {
	pending, err := queryAll[Approval](ctx, db, "the pending settlements of "+intentID, `
		SELECT `+approvalColumns+`
		FROM approval_requests
		WHERE state = 'pending' AND action = $1 AND settlement ->> 'payment_intent' = $2
		LIMIT 1`, MarkSettled, intentID)
	if len(pending) == 0 {
		return "", err
	}
	return pending[0].decideFirst(), nil
}

// conflictMessage returns the message of a Conflict error. It returns any other error unchanged.
func conflictMessage(err error) (string, error) {
	if e, ok := errors.AsType[*apperr.Error](err); ok && e.Kind == apperr.Conflict {
		return e.Message, nil
	}
	return "", err
}
