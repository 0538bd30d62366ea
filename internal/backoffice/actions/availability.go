package actions

import (
	"context"
	"fmt"
	"time"

	"once"
	"shop/internal/backoffice/auth"
	"shop/internal/backoffice/kinds"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/requests"
	"shop/internal/webhooks"
)

// Action describes what an action would do now.
type Action struct {
	Name        Name
	Description string
	Warning     string // optional; a consequence that is easy to overlook
	Unavailable string // why the action is not allowed; empty if it is

	Amount       money.Money    // the most that it can move, now or when a worker runs it
	Partial      bool           // it accepts Request.Amount
	Outcomes     []once.Outcome // the choices for Request.Outcome, if any
	Irreversible bool           // it requires Request.Confirmed

	RequiresApproval  bool        // the full Amount requires dual approval
	ApprovalThreshold money.Money // the largest partial amount that needs no approval
}

// List returns the actions that apply to op, including those that are unavailable to the actor right now.
func (s *Service) List(ctx context.Context, op once.Operation, by auth.Actor) ([]Action, error) {
	t, err := s.loadTarget(ctx, s.config.Pool, op)
	if err != nil {
		return nil, err
	}
	var list []Action
	for _, name := range All {
		if t.supports(name) {
			list = append(list, s.describeFor(t, name, by))
		}
	}
	return list, nil
}

// Describe returns one action on op. An action that does not apply to op is unavailable.
func (s *Service) Describe(ctx context.Context, op once.Operation, name Name, by auth.Actor) (Action, error) {
	t, err := s.loadTarget(ctx, s.config.Pool, op)
	return s.describeFor(t, name, by), err
}

// DescribeReturn returns the ReturnPayment action for a PaymentIntent, which need not have an operation.
func (s *Service) DescribeReturn(ctx context.Context, intentID string, by auth.Actor) (Action, error) {
	amount, err := payments.OpenOrphan(ctx, s.config.Pool, intentID)
	return s.describeFor(orphanTarget(intentID, amount), ReturnPayment, by), err
}

// describeFor adds the role check and dual approval to t.describe.
func (s *Service) describeFor(t target, name Name, by auth.Actor) Action {
	a := t.describe(name)
	a.Name = name
	if err := by.Require(auth.Operator); err != nil {
		a.Unavailable = err.Error()
	}
	a.RequiresApproval = s.exceedsLimit(t.countedAmount(name, a.Amount))
	if a.RequiresApproval && name == Refund {
		left := s.config.DualApprovalAbove[a.Amount.Currency] - t.refunded()
		a.ApprovalThreshold = money.Money{Amount: max(0, left), Currency: a.Amount.Currency}
	}
	return a
}

// target is an operation with the related state that determines which actions are available.
type target struct {
	once.Operation
	amount       money.Money // what the operation itself moves
	leaseExpired bool
	pastDeadline bool

	charge           payments.Charge   // unless it has succeeded
	payment          payments.Payment  // made by a successful charge
	order            orders.Order      // of the payment
	disputes         payments.Disputes // of order
	awaitingApproval int64             // requested refunds of payment, in minor units
	orphan           money.Money       // the payment that an event is about, if it has no order
}

// newTarget builds a target without querying the database, which is sufficient for Retry.
func (s *Service) newTarget(op once.Operation, now time.Time) target {
	amount, _ := payments.OperationAmount(op) // an operation with invalid parameters cannot move money
	return target{
		Operation:    op,
		amount:       amount,
		leaseExpired: op.State == once.Running && !op.DueAt.After(now),
		pastDeadline: !op.DeadlineAt.After(now),
	}
}

func (s *Service) loadTarget(ctx context.Context, db postgres.DB, op once.Operation) (target, error) {
	now, err := postgres.Now(ctx, db)
	if err != nil {
		return target{}, err
	}
	t := s.newTarget(op, now)
	switch {
	case op.Kind == payments.EventKind:
		t.orphan, err = payments.OpenOrphan(ctx, db, op.SubjectID)
	case op.Kind == payments.ChargeKind && op.Succeeded():
		err = t.loadPayment(ctx, db)
	case op.Kind == payments.ChargeKind:
		var charges map[once.Key]payments.Charge
		charges, err = payments.ChargesByKey(ctx, db, op.Key)
		t.charge = charges[op.Key]
	}
	return t, err
}

// loadPayment reads the payment of a successful charge and, if the charge can ship, its order.
func (t *target) loadPayment(ctx context.Context, db postgres.DB) (err error) {
	if t.payment, _, err = payments.PaymentByKey(ctx, db, t.Key); err != nil {
		return err
	}
	if t.awaitingApproval, err = refundsAwaitingApproval(ctx, db, t.Key); err != nil {
		return err
	}
	if !t.supports(Ship) {
		return nil
	}
	if t.order, err = orders.Get(ctx, db, t.payment.OrderID); err != nil {
		return err
	}
	disputes, err := payments.DisputesByOrder(ctx, db, t.order.ID)
	t.disputes = disputes[t.order.ID]
	return err
}

func orphanTarget(intentID string, amount money.Money) target {
	subject := once.Operation{SubjectType: payments.SubjectPaymentIntent, SubjectID: intentID}
	return target{Operation: subject, orphan: amount}
}

func (t target) movesMoney() bool { return kinds.Get(t.Kind).MovesMoney }

func (t target) isMessage() bool { return kinds.Get(t.Kind).IsMessage() }

func (t target) inProgress() bool { return t.State != once.Done && t.State != once.Stuck }

func (t target) mayHaveHappened() bool { return t.OutcomeUnknown || t.State == once.Running }

func (t target) beingAbandoned() bool { return t.CancelRequested && t.State != once.Done }

// withdrawsAbandon reports whether an action overrides a request to abandon. That takes a decision about this one
// operation, so every other way of running it again keeps the request.
func (t target) withdrawsAbandon(name Name) bool { return t.beingAbandoned() && name == Retry }

func (t target) refunded() int64 { return t.payment.Amount.Amount - t.payment.Refundable().Amount }

// countedAmount returns the amount to compare with the dual approval limit.
func (t target) countedAmount(name Name, amount money.Money) money.Money {
	switch {
	case name == Capture:
		return t.payment.Capturable() // a partial capture releases the rest
	case name == Refund && amount.Amount > 0:
		amount.Amount += t.refunded() // splitting a refund must not avoid approval
	}
	return amount
}

func (t target) supports(name Name) bool {
	switch name {
	case Retry:
		return true
	case CheckStatus:
		return t.movesMoney()
	case ReleaseLease:
		return t.State == once.Running
	case MarkDelivered:
		return kinds.Get(t.Kind).Provider == kinds.Mail && t.State != once.Done && t.OutcomeUnknown
	case Abandon:
		if t.Kind == payments.ShipmentKind {
			return t.State == once.Stuck
		}
		return t.State != once.Done && (t.movesMoney() || t.isMessage() || t.Kind == payments.EventKind)
	case Ship:
		return t.payment.IsInitial()
	case Capture, Void:
		return t.payment.Capturable().Amount > 0
	case Refund:
		return t.Kind == payments.ChargeKind
	case ReturnPayment:
		return t.orphan.Amount > 0
	case ResendReceipt:
		return receipts.IsReceipt(t.Operation)
	case Recheck:
		return t.Kind == payments.EventKind && t.State == once.Done
	case Redeliver:
		return t.Kind == webhooks.DeliveryKind
	}
	return false
}

func unavailable(format string, args ...any) Action {
	return Action{Unavailable: fmt.Sprintf(format, args...)}
}

// describe is the one place that decides whether an action is safe.
func (t target) describe(name Name) Action {
	switch {
	case !t.supports(name) && name == ReturnPayment:
		return unavailable("%s has already been returned, or belongs to an order.", t.SubjectID)
	case !t.supports(name):
		return unavailable("This action does not apply to the operation in its current state.")
	case name == Abandon && t.movesMoney(): // a worker carries it out, so it needs no free lease
		return t.describeCancellation()
	case t.State == once.Running && !t.leaseExpired:
		return unavailable("%s holds the lease until %s.", t.Owner, t.DueAt.UTC().Format("15:04:05 UTC"))
	case t.leaseExpired && name != ReleaseLease:
		return unavailable("The lease has expired. Release it first.")
	case t.inProgress() && (name == ResendReceipt || name == Redeliver):
		return unavailable("The original is still being sent. Retry it instead.")
	}

	switch name {
	case Retry:
		return t.describeRetry()
	case CheckStatus:
		return t.describeCheckStatus()
	case ReleaseLease:
		if t.beingAbandoned() {
			return Action{Description: "Ends the expired lease of " + t.Owner + " and tries again to cancel."}
		}
		return t.describeNextAttempt("Ends the expired lease of " + t.Owner + " and retries the operation.")
	case MarkDelivered:
		return t.describeMarkDelivered()
	case Abandon:
		return t.describeAbandon()
	case Refund:
		return t.describeRefund()
	case Ship:
		return t.describeShip()
	case Capture:
		return Action{
			Amount: t.payment.Capturable(), Partial: true, Irreversible: true,
			Description: fmt.Sprintf("Captures up to %s and releases the rest.", t.payment.Capturable()),
		}
	case Void:
		return Action{
			Amount: t.payment.Capturable(), Irreversible: true,
			Description: fmt.Sprintf("Releases the authorization of %s and cancels the order.", t.payment.Capturable()),
		}
	case ReturnPayment:
		return Action{
			Amount: t.orphan, Irreversible: true,
			Description: fmt.Sprintf("Refunds or voids %s (%s), which has no order.", t.SubjectID, t.orphan),
		}
	case ResendReceipt:
		return Action{Description: "Emails the customer another copy. " +
			"If you enter a corrected address, this copy and all later emails about the order go there."}
	case Redeliver:
		return Action{Description: "Sends the event to the endpoint again, with the same webhook-id."}
	default:
		return Action{Description: "Matches the event to its payment again and syncs that payment with Stripe."}
	}
}

func (t target) describeRetry() Action {
	switch {
	case t.Kind == requests.RequestKind || t.Kind == requests.FormKind:
		return unavailable("Only the client can retry a request, with the same Idempotency-Key or form token.")
	case t.State == once.Done:
		return Action{Description: "The operation is done, so a retry only replays its stored result. Nothing is sent."}
	case t.withdrawsAbandon(Retry):
		action := t.describeNextAttempt("Withdraws the request to abandon the operation, and runs it again with the " +
			"same idempotency key.")
		// The confirmation also rejects a form that was opened before the operation was abandoned.
		action.Irreversible = true
		return action
	}
	return t.describeNextAttempt("Runs the operation again, with the same idempotency key.")
}

func (t target) describeCheckStatus() Action {
	switch {
	case t.State == once.Done:
		return unavailable("The operation is done. See its stored result.")
	case t.beingAbandoned():
		return Action{Description: "Fetches the outcome from Stripe, and tries again to cancel the operation."}
	case t.Attempts == 0 && !t.OutcomeUnknown:
		return unavailable("No request to Stripe has been recorded. Retry the operation instead.")
	}
	return t.describeNextAttempt("Fetches the outcome from Stripe, and continues the operation if that is safe.")
}

// describeNextAttempt adds the consequences of running the operation again.
func (t target) describeNextAttempt(description string) Action {
	switch {
	case t.amount.Amount > 0:
		description += fmt.Sprintf(" It moves at most %s, including earlier attempts.", t.amount)
	case t.Kind == webhooks.DeliveryKind && t.mayHaveHappened():
		description += " The endpoint may receive a duplicate with the same webhook-id."
	case t.isMessage() && t.mayHaveHappened():
		description += " Over SMTP, the recipient may receive a duplicate with the same Message-ID."
	}
	return Action{Description: description, Amount: t.amount}
}

func (t target) describeMarkDelivered() Action {
	if t.inProgress() && !t.pastDeadline || receipts.AwaitsRecipient(t.Operation) {
		return unavailable("The email is still being retried.")
	}
	return Action{Irreversible: true, Description: "Records the email as sent, without sending it again. " +
		"First check in the mail server's log that it arrived."}
}

func (t target) describeAbandon() Action {
	if t.inProgress() && t.Kind != payments.EventKind && (t.Attempts > 0 || t.Kind == webhooks.DeliveryKind) {
		return unavailable("The operation is still being retried.")
	}

	description := "Permanently ends the operation with the outcome you select."
	switch {
	case t.Kind == payments.ShipmentKind:
		description += " The order can then never be marked shipped."
	case t.isMessage() && t.OutcomeUnknown:
		description += " An earlier attempt may have been delivered."
	}
	outcomes := []once.Outcome{once.Failed, once.Canceled}
	return Action{Description: description, Irreversible: true, Outcomes: outcomes}
}

// describeCancellation describes Abandon for a payment operation, which a worker carries out against Stripe.
func (t target) describeCancellation() Action {
	if t.CancelRequested && t.State != once.Stuck {
		return unavailable("Cancellation has already been requested.")
	}

	consequence := "the amount can be requested again."
	if t.charge.Attempt > 0 {
		consequence = "the customer can try another card."
	}
	request := "Asks a worker to cancel the operation."
	if t.State == once.Running {
		request = "Interrupts the running attempt and asks a worker to cancel the operation."
	}
	return Action{Irreversible: true, Description: request + " If Stripe has already executed it, the worker " +
		"records it as succeeded. Otherwise it is canceled, and " + consequence}
}

func (t target) describeRefund() Action {
	available := t.payment.Refundable()
	switch {
	case t.payment.Amount.Amount == 0:
		return unavailable("Nothing has been captured.")
	case available.Amount == 0:
		return unavailable("The payment is fully refunded, including pending refunds.")
	case available.Amount <= t.awaitingApproval:
		return unavailable("A refund of the remaining %s is awaiting approval.", available)
	}

	available.Amount -= t.awaitingApproval
	description := fmt.Sprintf("Refunds up to %s of the %s captured.", available, t.payment.Amount)
	if t.awaitingApproval > 0 {
		pending := money.Money{Amount: t.awaitingApproval, Currency: available.Currency}
		description += fmt.Sprintf(" Another %s is awaiting approval.", pending)
	}
	return Action{Description: description, Amount: available, Partial: true, Irreversible: true}
}

// describeShip leaves stock, refunds and voids to payments.RequestShipment, which checks them under a lock.
func (t target) describeShip() Action {
	description, capturable := "Marks the order shipped and emails the customer.", t.payment.Capturable()
	switch disputed := t.disputes.CheckShipment(); {
	case t.order.Shipment.State == orders.Shipped:
		return unavailable("The order has already shipped.")
	case disputed != nil:
		return unavailable("%s", disputed)
	case t.order.Shipment.State == orders.ShipmentRequested:
		return unavailable("The shipment has already been requested.")
	case t.order.Erased():
		return unavailable("The customer's name and address were erased.")
	case t.payment.State == payments.PaymentCanceled:
		return unavailable("The authorization was voided or has expired.")
	case capturable.Amount > 0:
		description = fmt.Sprintf("Captures %s, then marks the order shipped and emails the customer.", capturable)
	case t.order.Shipment.State == orders.ShipmentFailed:
		description += " If the payment is in doubt, this accepts the reasons that the shipment shows."
	}
	return Action{Description: description, Amount: capturable, Irreversible: capturable.Amount > 0}
}
