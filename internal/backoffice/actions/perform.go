package actions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// Request is a request to perform one action.
type Request struct {
	// ID is the form token. The ID of a new refund, capture, void, return, resend or redelivery is derived from it,
	// so a form resubmitted after a database restore reaches the same idempotency key at the provider.
	ID            string
	Name          Name
	Key           once.Key
	PaymentIntent string // replaces Key for ReturnPayment
	Actor         auth.Actor
	Reason        string

	Amount    int64           // minor units, for Refund and Capture; 0 means all that is available
	Outcome   once.Outcome    // for Abandon and Resolve, if Action.Outcomes is set
	Result    string          // for Resolve as succeeded; optional JSON
	Tracking  orders.Tracking // for Ship
	Recipient string          // for ResendReceipt; if not empty, it becomes the order's email address
	Confirmed bool            // the actor acknowledged that the action is irreversible
	Consent   string          // Action.Consent, if the actor makes the ConsentStatement
	Version   string          // the Action.Version that the actor was shown; optional for Perform

	Settlement SettlementParams // for MarkSettled and UndoSettlement

	approvedBy string // the approver's name, after dual approval
}

// authorize checks that the actor has the role, and that the form token is valid.
func (r *Request) authorize(role auth.Role) error {
	if err := r.Actor.Require(role); err != nil {
		return err
	}
	return CheckID(r.ID)
}

// normalize authorizes r, and validates the fields that do not depend on the target.
func (r *Request) normalize(role auth.Role) (err error) {
	if err := r.authorize(role); err != nil {
		return err
	}
	if r.Reason, err = audit.ParseReason(r.Reason); err != nil {
		return err
	}
	return r.Tracking.Normalize()
}

// Result is the result of [Service.Perform].
type Result struct {
	AuditID int64
	// AwaitingApproval means that the action was not performed, but stored as an Approval with the request's ID.
	AwaitingApproval bool
}

// Perform performs an action in tx, or submits it for dual approval.
// It returns a Conflict error if the action is unavailable. The caller must roll tx back after an error.
func (s *Service) Perform(ctx context.Context, tx pgx.Tx, r Request) (Result, error) {
	if err := r.normalize(auth.Operator); err != nil {
		return Result{}, err
	}
	t, err := s.lockTarget(ctx, tx, r)
	if err != nil {
		return Result{}, err
	}
	c := change{Service: s, Request: r, target: t, tx: tx, admin: onceadmin.NewCommands(tx)}
	if err := c.checkNotRefunded(ctx); err != nil {
		return Result{}, err
	}

	if r.approvedBy != "" {
		t.awaitingApproval = 0 // among competing refunds, the first one approved wins
	}
	d := definitionOf(r.Name)
	action := d.on(t)
	amount, err := action.validate(r)
	if err != nil {
		return Result{}, err
	}
	if r.approvedBy == "" && s.exceedsLimit(action.counted(amount)) {
		return requestApproval(ctx, tx, Approval{
			ID: r.ID, Action: r.Name, OpKey: t.Key, SubjectType: t.SubjectType, SubjectID: t.SubjectID,
			Money: amount, Reason: r.Reason, Tracking: r.Tracking, Consent: r.Consent, Version: action.Version,
		}, r.Actor)
	}

	c.Amount = amount.Amount
	created, err := d.perform(ctx, c)
	if err != nil {
		return Result{}, explainRefusal(err)
	}
	auditID, err := record(ctx, tx, r, t.Operation, created, amount)
	return Result{AuditID: auditID}, err
}

// Republish makes an outbox message pending again. This is always safe, because consumers are idempotent.
func (s *Service) Republish(ctx context.Context, tx pgx.Tx, id int64, by auth.Actor, reason string) (Result, error) {
	if err := by.Require(auth.Operator); err != nil {
		return Result{}, err
	}
	m, err := outbox.Republish(ctx, tx, id)
	if err != nil {
		return Result{}, err
	}
	auditID, err := by.Audit(ctx, tx, audit.Entry{
		Action: string(Republish), Reason: reason, SubjectType: "message", SubjectID: fmt.Sprint(id),
		Before: audit.Fields{"topic": m.Topic, "state": m.Status(), "attempts": m.Attempts, "last_error": m.LastError},
		After:  audit.Fields{"topic": m.Topic, "state": outbox.StatusPending, "attempts": 0},
	})
	return Result{AuditID: auditID}, err
}

// CorrectEmail changes the address to which an order's emails go from now on, and audits that. It reports false if the
// order already has the address.
func CorrectEmail(
	ctx context.Context, tx pgx.Tx, orderID int64, email string, by auth.Actor, reason string,
) (changed bool, err error) {
	if err := by.Require(auth.Operator); err != nil {
		return false, err
	}
	before, after, err := orders.ChangeEmail(ctx, tx, orderID, email)
	if err != nil || before == after {
		return false, err
	}
	if err := checkNoErasurePending(ctx, tx, orderID); err != nil {
		return false, err
	}
	_, err = by.Audit(ctx, tx, audit.Entry{
		Action: string(ChangeEmail), Reason: reason, SubjectType: orders.SubjectType, SubjectID: fmt.Sprint(orderID),
		Before: audit.Fields{"email": before}, After: audit.Fields{"email": after},
	})
	return true, err
}

func (c change) deriveID(prefix string) string { return c.config.Installation.DeriveID(prefix, c.ID) }

// checkNotRefunded detects a form that was lost in a restore, but whose refund has since been imported from Stripe.
// Reporting only that the amount is now too large could lead the operator to issue another refund.
func (c change) checkNotRefunded(ctx context.Context) error {
	if c.Name != Refund {
		return nil
	}
	refund, err := payments.FindRefund(ctx, c.tx, c.deriveID("rfd"))
	if apperr.KindOf(err) == apperr.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	return conflict("This request already created refund %s for %s.", refund.PublicID, refund.Amount)
}

// validate checks r against the action and returns the amount that it moves.
func (a Action) validate(r Request) (money.Money, error) {
	invalid := func(field, problem string) (money.Money, error) {
		return money.Money{}, apperr.InvalidField(field, "%s", problem)
	}
	refusal := a.verdict.Check(r.consent())
	switch {
	case a.Unavailable != "":
		return money.Money{}, conflict("%s", a.Unavailable)
	case r.Version != a.Version && (r.Version != "" || r.approvedBy != ""):
		return money.Money{}, r.errOutdated()
	case r.Consent != "" && refusal != nil && r.approvedBy != "":
		return money.Money{}, conflict("Nothing was changed: %s. Reject this request, and submit a new one.", refusal)
	case r.Consent != "" && refusal != nil:
		return money.Money{}, conflict("Nothing was changed: %s.", refusal)
	case a.NeedsConsent && r.Consent == "":
		return invalid("consent", "Check the earlier requests, and confirm that none has taken effect.")
	case a.Irreversible && !r.Confirmed:
		return invalid("confirm", "Confirm that this cannot be undone.")
	case len(a.Outcomes) > 0 && !slices.Contains(a.Outcomes, r.Outcome):
		return invalid("outcome", "Select an outcome.")
	case !a.Partial || r.Amount == 0:
		return a.Amount, nil
	case r.Amount < 0 || r.Amount > a.Amount.Amount:
		return invalid("amount", fmt.Sprintf("Enter an amount of up to %s.", a.Amount))
	}
	return money.Money{Amount: r.Amount, Currency: a.Amount.Currency}, nil
}

// explainRefusal returns a Conflict error if err is the refusal of an onceadmin command, and otherwise err.
func explainRefusal(err error) error {
	for _, refusal := range []error{
		once.ErrNotDue, onceadmin.ErrUnknownParams, onceadmin.ErrNeedsConsent,
		onceadmin.ErrLocked, onceadmin.ErrStateChanged,
	} {
		if errors.Is(err, refusal) {
			// The outermost error only adds the operation's kind and key.
			return conflict("Nothing was changed: %s.", cmp.Or(errors.Unwrap(err), err))
		}
	}
	return err
}

// record adds an action to the operation's timeline and to the audit log, and returns the audit entry's ID.
func record(
	ctx context.Context, tx pgx.Tx, r Request, before once.Operation, created once.Key, amount money.Money,
) (int64, error) {
	key := cmp.Or(before.Key, created) // an orphan payment has no operation until it is returned
	if r.Name != ResendReceipt {       // RequestResend writes to the timeline itself
		action := onceadmin.Action{Name: string(r.Name), Actor: r.Actor.Name, Reason: r.Reason, Effect: created}
		if err := onceadmin.NewCommands(tx).RecordAction(ctx, key, action); err != nil {
			return 0, err
		}
	}

	op, err := onceadmin.NewQueries(tx).Get(ctx, key)
	if err != nil {
		return 0, err
	}
	after := snapshot(op)
	if created != "" {
		after["created_operation"] = created
	}
	if amount.Amount > 0 {
		after["amount"], after["currency"] = amount.Amount, amount.Currency
	}
	if r.Consent != "" {
		after["consent"] = ConsentStatement
	}
	if r.approvedBy != "" {
		after["approved_by"] = r.approvedBy
	}
	return r.Actor.Audit(ctx, tx, audit.Entry{
		Action: string(r.Name), Reason: r.Reason, SubjectType: before.SubjectType, SubjectID: before.SubjectID,
		OpKey: string(key), Before: snapshot(before), After: after,
	})
}

// snapshot omits the parameters and the result, which can contain personal data.
func snapshot(op once.Operation) audit.Fields {
	return audit.Fields{
		"state": op.State, "outcome": op.Outcome, "outcome_unknown": op.OutcomeUnknown, "reason": op.Reason,
		"error": op.Error, "owner": op.Owner, "provider_ref": op.ProviderRef, "due_at": op.DueAt,
		"fence": op.Fence, "claims": op.Claims, "replays": op.Replays,
		"cancel_requested": op.CancelRequested,
	}
}
