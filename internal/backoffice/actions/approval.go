package actions

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Approval states.
const (
	ApprovalPending  = "pending"
	ApprovalApproved = "approved"
	ApprovalRejected = "rejected"
)

// Approval is a request for a second operator to approve an action.
type Approval struct {
	ID          string // Request.ID
	Action      Name
	OpKey       once.Key // empty unless the action is on an operation
	SubjectType string
	SubjectID   string
	money.Money
	Reason   string
	Tracking orders.Tracking // for Ship; not set in lists
	Consent  string          // see Request; not set in lists
	Version  string          // of the target when it was requested; not set in lists

	Settlement SettlementParams // not set in lists

	RequestedBy   string // user ID
	RequestedName string
	RequestedAt   time.Time
	Expired       bool // not decided within 24 hours

	State       string
	DecidedName string
	DecidedAt   *time.Time
	Decision    string // the reason for approving or rejecting
}

// auditFields describes what was requested.
func (a Approval) auditFields() audit.Fields {
	if a.IsErasure() {
		return audit.Fields{"request": a.ID}
	}
	fields := audit.Fields{"request": a.ID, "amount": a.Amount, "currency": a.Currency}
	if a.IsSettlement() {
		fields["payment_intent"], fields["repaid"] = a.Settlement.PaymentIntent, a.Settlement.Repaid
	}
	return fields
}

// IsSettlement reports whether the approval is for marking a payment as settled, or for undoing that.
func (a Approval) IsSettlement() bool { return a.Action == MarkSettled || a.Action == UndoSettlement }

// IsErasure reports whether the approval is for erasing the customer of an order. It then has no amount.
func (a Approval) IsErasure() bool { return a.Action == EraseCustomer }

// OrderID returns the number of the order that an erasure names.
func (a Approval) OrderID() int64 {
	id, _ := strconv.ParseInt(a.SubjectID, 10, 64)
	return id
}

const (
	approvalCutoff  = `clock_timestamp() - interval '24 hours'`
	approvalColumns = `id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_by,
		requested_name, requested_at, state, state = 'pending' AND requested_at <= ` + approvalCutoff + ` AS expired`
)

// DualApprovalEnabled reports whether any action can require approval.
func (s *Service) DualApprovalEnabled() bool { return len(s.config.DualApprovalAbove) > 0 }

func (s *Service) exceedsLimit(m money.Money) bool {
	return s.DualApprovalEnabled() && m.Amount > s.config.DualApprovalAbove[m.Currency]
}

// Approve approves a pending action and performs it in the requester's name. It fails if the request is outdated,
// the action is unavailable or the requester is no longer an operator. The caller must then roll tx back.
func (s *Service) Approve(ctx context.Context, tx pgx.Tx, id string, by auth.Actor, reason string) (Result, error) {
	a, err := lockPendingApproval(ctx, tx, id)
	if err != nil {
		return Result{}, err
	}
	if err := CheckApprover(a, by); err != nil {
		return Result{}, err
	}
	if err := decide(ctx, tx, a, ApprovalApproved, by, reason); err != nil {
		return Result{}, err
	}

	requester, err := auth.LockOperator(ctx, tx, a.RequestedBy)
	if err != nil {
		return Result{}, err
	}
	requester.RequestID = by.RequestID
	r := Request{
		ID: a.ID, Name: a.Action, Key: a.OpKey, PaymentIntent: a.SubjectID, Actor: requester, Reason: a.Reason,
		Amount: a.Amount, Tracking: a.Tracking, Consent: a.Consent, Settlement: a.Settlement, Confirmed: true,
		Version: a.Version, approvedBy: by.Name,
	}
	switch a.Action {
	case EraseCustomer:
		return s.RequestErasure(ctx, tx, a.OrderID(), r)
	case MarkSettled:
		return s.Settle(ctx, tx, r)
	case UndoSettlement:
		return s.Undo(ctx, tx, r)
	}
	return s.Perform(ctx, tx, r)
}

// Reject rejects a pending action. Any operator may do so, including the requester.
func (s *Service) Reject(ctx context.Context, tx pgx.Tx, id string, by auth.Actor, reason string) error {
	if err := by.Require(auth.Operator); err != nil {
		return err
	}
	a, err := lockPendingApproval(ctx, tx, id)
	if err != nil {
		return err
	}
	return decide(ctx, tx, a, ApprovalRejected, by, reason)
}

// CheckApprover returns a Forbidden or Conflict error if the actor may not approve a.
func CheckApprover(a Approval, by auth.Actor) error {
	if err := by.Require(auth.Operator); err != nil {
		return err
	}
	if a.Expired {
		return conflict("This request expired after 24 hours. Reject it, and submit a new one if it is still needed.")
	}
	if by.ID == a.RequestedBy {
		return apperr.New(apperr.Forbidden, "You cannot approve your own request. Reject it to withdraw it.")
	}
	return nil
}

// Approval returns the approval request with the given ID, or a NotFound error.
func (s *Service) Approval(ctx context.Context, id string) (Approval, error) {
	return getApproval(ctx, s.config.Pool, id, "")
}

// ApprovalCursor is the last approval of the previous page. The zero value starts at the oldest.
type ApprovalCursor struct {
	RequestedAt time.Time
	ID          string
}

// PendingApprovals lists requests that await a decision, oldest first. They stay after they expire, so that they do
// not go unnoticed.
func (s *Service) PendingApprovals(ctx context.Context, after ApprovalCursor, limit int) ([]Approval, error) {
	return queryAll[Approval](ctx, s.config.Pool, "pending approvals", `
		SELECT `+approvalColumns+`
		FROM approval_requests
		WHERE state = 'pending' AND (requested_at, id) > ($1, $2)
		ORDER BY requested_at, id
		LIMIT $3`, after.RequestedAt, after.ID, limit)
}

// OrderApprovals lists an order's requests that await a decision, oldest first, including those that have expired.
func (s *Service) OrderApprovals(ctx context.Context, o orders.Order) ([]Approval, error) {
	return queryAll[Approval](ctx, s.config.Pool, "an order's pending approvals", `
		SELECT `+approvalColumns+`
		FROM approval_requests
		WHERE state = 'pending' AND subject_type = $1 AND subject_id = $2
		ORDER BY requested_at, id
		LIMIT $3`, orders.SubjectType, o.SubjectID(), maxPerOrder)
}

// CountPendingApprovals counts the requests that await a decision, up to limit. It includes those that have expired,
// because a request can hold its order's shipment until it is rejected.
func (s *Service) CountPendingApprovals(ctx context.Context, limit int) (n int, err error) {
	err = s.config.Pool.QueryRow(ctx, `
		SELECT count(*)
		FROM (
			SELECT
			FROM approval_requests
			WHERE state = 'pending'
			LIMIT $1
		) counted`, limit).Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("counting pending approvals: %w", err)
	}
	return n, nil
}

// ApprovalsVersion returns an opaque value that changes with the pending approvals.
func ApprovalsVersion(ctx context.Context, db postgres.DB) (version string, err error) {
	err = db.QueryRow(ctx, `
		SELECT ARRAY(
			SELECT id
			FROM approval_requests
			WHERE state = 'pending'
			ORDER BY requested_at DESC
			LIMIT 100
		)::text`).Scan(&version)
	if err != nil {
		return "", fmt.Errorf("reading the version of the pending approvals: %w", err)
	}
	return version, nil
}

func requestApproval(ctx context.Context, tx pgx.Tx, a Approval, by auth.Actor) (Result, error) {
	_, err := tx.Exec(ctx, `
		INSERT INTO approval_requests (id, action, op_key, subject_type, subject_id, amount, currency,
			reason, requested_by, requested_name, tracking, consent, settlement, version)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)`,
		a.ID, a.Action, a.OpKey, a.SubjectType, a.SubjectID, a.Amount, a.Currency,
		a.Reason, by.ID, by.Name, a.Tracking, a.Consent, a.Settlement, a.Version)
	if postgres.Code(err) == pgerrcode.UniqueViolation {
		return Result{}, ErrTokenReused
	}
	if err != nil {
		return Result{}, fmt.Errorf("requesting approval for %s: %w", a.ID, err)
	}

	auditID, err := by.Audit(ctx, tx, audit.Entry{
		Action: "request." + string(a.Action), Reason: a.Reason,
		SubjectType: a.SubjectType, SubjectID: a.SubjectID, OpKey: string(a.OpKey), After: a.auditFields(),
	})
	return Result{AuditID: auditID, AwaitingApproval: true}, err
}

func decide(ctx context.Context, tx pgx.Tx, a Approval, state string, by auth.Actor, reason string) error {
	_, err := tx.Exec(ctx, `
		UPDATE approval_requests
		SET state = $2, decided_by = $3, decided_name = $4, decided_at = clock_timestamp(), decision = $5
		WHERE id = $1`, a.ID, state, by.ID, by.Name, strings.TrimSpace(reason))
	if err != nil {
		return fmt.Errorf("deciding approval request %s: %w", a.ID, err)
	}

	after := a.auditFields()
	after["state"], after["requested_by"] = state, a.RequestedName
	verb := map[string]string{ApprovalApproved: "approve.", ApprovalRejected: "reject."}[state]
	_, err = by.Audit(ctx, tx, audit.Entry{
		Action: verb + string(a.Action), Reason: reason,
		SubjectType: a.SubjectType, SubjectID: a.SubjectID, OpKey: string(a.OpKey),
		Before: audit.Fields{"state": a.State}, After: after,
	})
	return err
}

func lockPendingApproval(ctx context.Context, tx pgx.Tx, id string) (Approval, error) {
	a, err := getApproval(ctx, tx, id, "FOR UPDATE")
	if err == nil && a.State != ApprovalPending {
		err = conflict("%s has already %s this request.", a.DecidedName, a.State)
	}
	return a, err
}

func getApproval(ctx context.Context, db postgres.DB, id, lockClause string) (Approval, error) {
	found, err := queryAll[Approval](ctx, db, "an approval request", `
		SELECT `+approvalColumns+`, tracking, consent, settlement, version,
			coalesce(decided_name, '') AS decided_name, decided_at, coalesce(decision, '') AS decision
		FROM approval_requests
		WHERE id = $1 `+lockClause, id)
	if err != nil {
		return Approval{}, err
	}
	if len(found) == 0 {
		return Approval{}, apperr.New(apperr.NotFound, "Approval request not found.")
	}
	return found[0], nil
}

// refundsAwaitingApproval totals the requests to refund a charge that can still be approved, in minor units. undecided
// reports whether any request awaits a decision, including one that has expired.
func refundsAwaitingApproval(
	ctx context.Context, db postgres.DB, charge once.Key,
) (amount int64, undecided bool, err error) {
	err = db.QueryRow(ctx, `
		SELECT coalesce(sum(amount) FILTER (WHERE requested_at > `+approvalCutoff+`), 0), count(*) > 0
		FROM approval_requests
		WHERE op_key = $1 AND action = $2 AND state = 'pending'`, charge, Refund).Scan(&amount, &undecided)
	if err != nil {
		return 0, false, fmt.Errorf("summing refunds awaiting approval: %w", err)
	}
	return amount, undecided, nil
}

// checkNoErasurePending returns a Conflict if an erasure that names the locked order awaits approval. The order's email
// address decides whom it erases.
func checkNoErasurePending(ctx context.Context, tx pgx.Tx, orderID int64) error {
	var pending bool
	err := tx.QueryRow(ctx, `
		SELECT EXISTS (
			SELECT
			FROM approval_requests
			WHERE action = $1 AND subject_id = $2 AND state = 'pending' AND requested_at > `+approvalCutoff+`
		)`, EraseCustomer, fmt.Sprint(orderID)).Scan(&pending)
	if err != nil {
		return fmt.Errorf("finding the erasure requests of order %d: %w", orderID, err)
	}
	if pending {
		return conflict("A request to erase this customer awaits approval. Reject it before changing the address.")
	}
	return nil
}

// checkNoRequestPending returns a Conflict if a refund, return or settlement of a PaymentIntent awaits approval.
// Approving such a refund after a repayment would pay the customer twice. charge is empty for an orphan.
//
// An expired request cannot be approved, so this check ignores it. pendingSettlement does not.
func checkNoRequestPending(ctx context.Context, db postgres.DB, intentID string, charge once.Key) error {
	pending, err := queryAll[Approval](ctx, db, "the pending approvals of "+intentID, `
		SELECT action, requested_name
		FROM approval_requests
		WHERE state = 'pending' AND requested_at > `+approvalCutoff+`
			AND ($1 IN (subject_id, settlement ->> 'payment_intent') OR action = $2 AND op_key = $3)
		LIMIT 1`, intentID, Refund, charge)
	if len(pending) == 0 {
		return err
	}
	return conflict("%s", pending[0].decideFirst())
}

// decideFirst returns the message that is shown when this request blocks another action on its payment.
func (a Approval) decideFirst() string {
	if a.Expired {
		return fmt.Sprintf("%s has requested “%s” for this payment, but that has expired. Reject the request. "+
			"If it is still needed, request it again.", a.RequestedName, a.Action.Label())
	}
	return fmt.Sprintf("%s has requested “%s” for this payment. Approve or reject that request first.",
		a.RequestedName, a.Action.Label())
}
