package actions

import (
	"context"
	"crypto/sha256"
	"fmt"

	"shop/internal/backoffice/auth"
	"shop/internal/payments"
)

// An action applies only to the state that its requester saw. A form carries the version of its target, an approval
// request stores that version, and the action is refused once the target has another. Package payments decides what the
// version of a payment covers.

// OutdatedMessage explains why an outdated request cannot be approved.
const OutdatedMessage = "The payment, order or operation has changed since this request. " +
	"Reject it, review the change, and submit a new request if one is still needed."

// version returns the Action.Version of an action on t. It leaves out claims, errors and due times, which every
// automatic retry changes.
func (t target) version(name Name) string {
	switch {
	case t.orphan.Intent != "": // an orphan has one version, whether or not it was reached through an event's operation
		return digest(t.paymentVersion)
	case name == Ship: // Ship accepts the reasons for a hold, so they must be the ones that the operator saw
		return digest(t.paymentVersion, t.order.Shipment.State, t.hold)
	}
	return digest(t.Outcome, t.beingAbandoned(), t.NeedsConsent, t.paymentVersion)
}

func digest(facts ...any) string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendln(nil, facts...)))
}

// errOutdated returns the Conflict for a request that was made for another version of its target.
func (r Request) errOutdated() error {
	if r.approvedBy != "" {
		return conflict(OutdatedMessage)
	}
	return conflict("The payment, order or operation has changed since this form was opened. Review it and try again.")
}

// IsOutdated reports whether a pending request can only be rejected, because its target has changed since it was made.
// An erasure is never outdated.
func (s *Service) IsOutdated(ctx context.Context, a Approval) (bool, error) {
	if a.State != ApprovalPending || a.IsErasure() {
		return false, nil
	}
	current, err := s.describeRequested(ctx, a)
	// Consent also ends if it expires, or if the operation runs again. The library decides that.
	consentRefused := a.Consent != "" && current.Unavailable == "" &&
		current.verdict.Check(Request{Consent: a.Consent, Actor: auth.Actor{Name: a.RequestedName}}.consent()) != nil
	return a.Version == "" || a.Version != current.Version || consentRefused, err
}

// describeRequested returns the action that a requests, as of now.
func (s *Service) describeRequested(ctx context.Context, a Approval) (Action, error) {
	anyOperator := auth.Actor{Role: auth.Operator}
	switch a.Action {
	case ReturnPayment:
		return s.DescribeReturn(ctx, a.SubjectID, anyOperator)
	case MarkSettled:
		action, _, err := s.DescribeSettle(ctx, a.Settlement.PaymentIntent, anyOperator)
		return action, err
	case UndoSettlement:
		settled, err := payments.FindSettlement(ctx, s.config.Pool, a.Settlement.ID)
		if err != nil {
			return Action{}, err
		}
		return s.DescribeUndo(ctx, settled, anyOperator)
	}
	op, err := s.config.Ops.Get(ctx, a.OpKey)
	if err != nil {
		return Action{}, err
	}
	return s.Describe(ctx, op, a.Action, anyOperator)
}
