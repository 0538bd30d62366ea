package actions

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/money"
)

// Action describes what an action would do now.
type Action struct {
	Name        Name
	Description string
	Warning     string   // optional; a consequence that is easy to overlook
	Unavailable string   // why the action is not allowed; empty if it is
	BlockedBy   once.Key // the stuck operation that makes it unavailable, if any

	Amount       money.Money    // the most that it can move, now or when a worker runs it
	Partial      bool           // it accepts Request.Amount
	Suggested    money.Money    // if Partial, the amount to fill in; zero leaves the field empty
	Outcomes     []once.Outcome // the choices for Request.Outcome, if any
	Irreversible bool           // it requires Request.Confirmed
	Version      string         // of the target as it was described; see version.go

	// Consent, if not empty, is the Request.Consent with which the actor makes the ConsentStatement. It records
	// what the actor was shown, and when. See onceadmin.Consent.
	Consent      string
	NeedsConsent bool // otherwise it is optional

	RequiresApproval  bool        // the full Amount requires dual approval
	ApprovalThreshold money.Money // the largest partial amount that needs no approval

	used    int64             // how much of the dual approval limit earlier actions have used, in minor units
	verdict onceadmin.Verdict // on the command that carries it out, if any
}

// ConsentStatement is what an operator states by giving consent. See onceadmin.Consent.
const ConsentStatement = "I have checked that no earlier request has taken effect, and that none still can."

// definition says when an action applies to an operation, what it would do, and does it.
type definition struct {
	name     Name
	applies  func(target) bool   // it is listed, although it may be unavailable right now
	describe func(target) Action // what it would do, or why it is unavailable
	// perform makes the change, and returns the key of the operation that it planned, if any.
	perform func(context.Context, change) (once.Key, error)
}

// change is a valid request that is being performed.
type change struct {
	*Service
	Request
	target target
	tx     pgx.Tx
	admin  onceadmin.Commands // in tx
}

// definitions is in display order.
var definitions = []definition{
	retry, checkStatus, releaseLease, markDelivered, resolve, abandon,
	ship, capture, void, refund, returnPayment, resendReceipt, recheck, redeliver,
}

// All lists the actions on operations, in display order.
var All = func() (names []Name) {
	for _, d := range definitions {
		names = append(names, d.name)
	}
	return names
}()

// definitionOf returns an action's definition, or one that never applies.
func definitionOf(name Name) definition {
	if i := slices.Index(All, name); i >= 0 {
		return definitions[i]
	}
	return definition{name: name, applies: func(target) bool { return false }}
}

// on describes the action for t.
func (d definition) on(t target) (a Action) {
	switch {
	case d.applies(t):
		a = d.describe(t)
	case d.name == ReturnPayment:
		a = unavailable("%s has already been returned, or belongs to an order.", t.SubjectID)
	default:
		a = unavailable("This action does not apply to the operation in its current state.")
	}
	a.Name, a.Version = d.name, t.version(d.name)
	return a
}

// List returns the actions that apply to op, including those that are unavailable to the actor right now.
func (s *Service) List(ctx context.Context, op once.Operation, by auth.Actor) ([]Action, error) {
	t, err := loadTarget(ctx, s.config.Pool, op)
	if err != nil {
		return nil, err
	}
	var list []Action
	for _, d := range definitions {
		if d.applies(t) {
			list = append(list, s.restrict(d.on(t), by))
		}
	}
	return list, nil
}

// Describe returns one action on op. An action that does not apply to op is unavailable.
func (s *Service) Describe(ctx context.Context, op once.Operation, name Name, by auth.Actor) (Action, error) {
	t, err := loadTarget(ctx, s.config.Pool, op)
	return s.restrict(definitionOf(name).on(t), by), err
}

// DescribeReturn returns the ReturnPayment action for a PaymentIntent, which need not have an operation.
func (s *Service) DescribeReturn(ctx context.Context, intentID string, by auth.Actor) (Action, error) {
	t, err := loadOrphanTarget(ctx, s.config.Pool, intentID)
	return s.restrict(returnPayment.on(t), by), err
}

// restrict adds the role check and dual approval to a.
func (s *Service) restrict(a Action, by auth.Actor) Action {
	if err := by.Require(auth.Operator); err != nil {
		a.Unavailable = err.Error()
	}
	a.RequiresApproval = s.exceedsLimit(a.counted(a.Amount))
	if a.RequiresApproval && a.Name == Refund {
		left := s.config.DualApprovalAbove[a.Amount.Currency] - a.used
		a.ApprovalThreshold = money.Money{Amount: max(0, left), Currency: a.Amount.Currency}
	}
	return a
}

// counted returns what to compare with the dual approval limit if the action moves the given amount.
func (a Action) counted(amount money.Money) money.Money {
	if a.Name == Capture {
		return a.Amount // a partial capture releases the rest
	}
	amount.Amount += a.used
	return amount
}

func unavailable(format string, args ...any) Action {
	return Action{Unavailable: fmt.Sprintf(format, args...)}
}

// under applies the library's verdict on the command that carries out a.
func under(v onceadmin.Verdict, a Action) Action {
	if v.Err != nil {
		return unavailable("Not possible now: %s.", v.Err)
	}
	a.verdict = v
	if v.AcceptsConsent {
		a.Consent, a.NeedsConsent = v.ConsentToken, v.NeedsConsent
	}
	return a
}

// consent returns the actor's consent, or nil.
func (r Request) consent() *onceadmin.Consent {
	if r.Consent == "" {
		return nil
	}
	return &onceadmin.Consent{By: r.Actor.Name, Token: r.Consent}
}
