package actions

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/effects"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// maxPerOrder limits a query for the debts, orphans or settlements of one order.
const maxPerOrder = 1000

// target is an operation with the related state that determines which actions are available.
type target struct {
	once.Operation
	commands onceadmin.Availability
	amount   money.Money // what the operation itself moves

	paymentVersion   string      // see payments.OperationVersion and payments.OrphanVersion
	refundedInStripe money.Money // since this refund was requested

	charge           payments.Charge   // unless it has succeeded
	payment          payments.Payment  // made by a successful charge
	order            orders.Order      // of the payment
	disputes         payments.Disputes // of order
	awaitingApproval int64             // requested refunds of payment, in minor units
	refundUndecided  bool              // a request to refund payment awaits a decision, even if it has expired
	refunds          []payments.Refund // of payment
	debt             payments.Debt     // of payment, if any
	held             money.Money       // by payment; see payments.Held
	unshippable      string            // set if a refund, a debt or a pending approval keeps order from shipping
	hold             string            // why the order's shipment is stuck, if it is
	settling         string            // the result of pendingSettlement for payment or orphan

	orphan payments.OrphanPayment // the payment that an event is about, if it has no order
}

// newTarget builds a target from an operation alone, without querying the database.
func newTarget(op once.Operation, now time.Time) target {
	amount, _ := payments.OperationAmount(op) // an operation with invalid parameters cannot move money
	return target{
		Operation: op, commands: onceadmin.Available(op, now),
		amount: amount,
	}
}

func loadOrphanTarget(ctx context.Context, db postgres.DB, intentID string) (t target, err error) {
	t.SubjectType, t.SubjectID = payments.SubjectPaymentIntent, intentID
	err = t.loadOrphan(ctx, db)
	return t, err
}

// lockTarget keeps workers and other operators from changing the request's target until tx ends.
func (s *Service) lockTarget(ctx context.Context, tx pgx.Tx, r Request) (target, error) {
	if r.Name == ReturnPayment {
		if err := payments.LockOrphan(ctx, tx, r.PaymentIntent); err != nil {
			return target{}, err
		}
		return loadOrphanTarget(ctx, tx, r.PaymentIntent)
	}
	op, err := opstore.Lock(ctx, tx, r.Key)
	if errors.Is(err, once.ErrNotFound) {
		err = apperr.New(apperr.NotFound, "Operation not found.")
	}
	// Captures, refunds and settlements change the version without locking the operation, so lock the payments too.
	// Ship must lock its shipment before them. A missing shipment is created for that, but not before approval.
	switch {
	case err != nil || !payments.ChangesPayment(op):
	case r.Name != Ship:
		err = payments.LockPayments(ctx, tx, op)
	case r.approvedBy != "":
		err = payments.LockForShipment(ctx, tx, s.config.Ops, op)
	default:
		err = payments.LockExistingShipment(ctx, tx, op)
	}
	if err != nil {
		return target{}, err
	}
	return loadTarget(ctx, tx, op)
}

func loadTarget(ctx context.Context, db postgres.DB, op once.Operation) (target, error) {
	now, err := postgres.Now(ctx, db)
	if err != nil {
		return target{}, err
	}
	t := newTarget(op, now)
	// Read the version first. Otherwise a form could pair old amounts with the version of a newer change.
	if t.paymentVersion, err = payments.OperationVersion(ctx, db, op); err != nil {
		return target{}, err
	}
	switch {
	case op.Kind == payments.EventKind:
		err = t.loadOrphan(ctx, db)
	case op.Kind == payments.RefundKind:
		t.refundedInStripe, err = payments.RefundedInStripeSince(ctx, db, op.Key)
	case op.Kind == payments.ChargeKind && op.Succeeded():
		err = t.loadPayment(ctx, db)
	case op.Kind == payments.ChargeKind:
		var charges map[once.Key]payments.Charge
		charges, err = payments.ChargesByKey(ctx, db, op.Key)
		t.charge = charges[op.Key]
	}
	return t, err
}

// loadOrphan reads the open orphan that is t's subject, if there is one.
func (t *target) loadOrphan(ctx context.Context, db postgres.DB) (err error) {
	if t.orphan, err = payments.FindOpenOrphan(ctx, db, t.SubjectID); err != nil || t.orphan.Intent == "" {
		return err
	}
	if t.paymentVersion, err = payments.OrphanVersion(ctx, db, t.orphan); err != nil {
		return err
	}
	t.settling, err = pendingSettlement(ctx, db, t.SubjectID)
	return err
}

// loadPayment reads the payment of a successful charge and, if the charge can ship, its order.
func (t *target) loadPayment(ctx context.Context, db postgres.DB) (err error) {
	if t.payment, _, err = payments.PaymentByKey(ctx, db, t.Key); err != nil {
		return err
	}
	if t.refunds, err = payments.RefundsOfPayment(ctx, db, t.payment); err != nil {
		return err
	}
	if t.awaitingApproval, t.refundUndecided, err = refundsAwaitingApproval(ctx, db, t.Key); err != nil {
		return err
	}
	if t.settling, err = pendingSettlement(ctx, db, t.payment.ProviderRef); err != nil {
		return err
	}
	if t.held, err = payments.Held(ctx, db, t.payment); err != nil {
		return err
	}
	debts, err := payments.Debts(ctx, db, payments.ExceptionFilter{OrderID: t.payment.OrderID, Limit: maxPerOrder})
	if err != nil {
		return err
	}
	for _, d := range debts {
		if d.PaymentIntent == t.payment.ProviderRef {
			t.debt = d
		}
	}
	if !t.payment.IsInitial() {
		return nil
	}
	if t.order, err = orders.Get(ctx, db, t.payment.OrderID); err != nil {
		return err
	}
	err = payments.CheckNoPendingRequest(ctx, db, t.order.ID)
	if err == nil && t.order.State == orders.Paid {
		err = payments.CheckNotRefunded(ctx, db, t.order.ID)
	}
	if t.unshippable, err = conflictMessage(err); err != nil {
		return err
	}
	if t.order.Shipment.State == orders.ShipmentFailed {
		shipment, err := onceadmin.NewQueries(db).Get(ctx, payments.ShipmentKey(t.order.PublicID))
		if err != nil {
			return err
		}
		t.hold = shipment.Error
	}
	disputes, err := payments.DisputesByOrder(ctx, db, t.order.ID)
	t.disputes = disputes[t.order.ID]
	return err
}

func (t target) movesMoney() bool { return effects.KindNamed(t.Kind).MovesMoney }

func (t target) abandonsAtOnce() bool { return effects.KindNamed(t.Kind).AbandonAtOnce }

func (t target) isMessage() bool { return effects.KindNamed(t.Kind).IsMessage() }

func (t target) inProgress() bool { return t.State != once.Done && t.State != once.Stuck }

func (t target) mayHaveHappened() bool { return t.OutcomeUnknown || t.State == once.Running }

func (t target) beingAbandoned() bool { return t.CancelRequested && t.State != once.Done }

func (t target) refunded() int64 { return t.payment.Amount.Amount - t.payment.Refundable().Amount }
