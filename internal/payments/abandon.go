package payments

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// Abandon records inside the caller's transaction what it means for an order
// that a person gave up one of its operations: the payment has failed, the
// amount is free for another charge or refund, or the hold can be ended by
// another request. Other kinds mean nothing here.
//
// It reads what was asked for from the books and not from the parameters of the
// operation: that they cannot be read is a reason to give one up.
func Abandon(ctx context.Context, tx pgx.Tx, os *orders.Store, op operations.Operation) error {
	switch op.Kind {
	case ChargeKind:
		if !IsFirst(op) {
			return abandonFurther(ctx, tx, op.Key)
		}
		orderID, err := strconv.ParseInt(op.SubjectID, 10, 64)
		if err != nil {
			return fmt.Errorf("reading the order of charge %s: %w", op.Key, err)
		}
		return os.MarkPaymentFailed(ctx, tx, orderID, notMade)
	case CaptureKind, VoidKind:
		if err := settleRequest(ctx, tx, "captures", op.Key, Abandoned); err != nil {
			return err
		}
		var p CaptureParams
		if err := tx.QueryRow(ctx, `SELECT c.public_id, c.order_id, p.provider_ref, c.amount, c.currency FROM captures c JOIN payments p ON p.id = c.payment_id
			WHERE c.op_key = $1`, op.Key).Scan(&p.ID, &p.OrderID, &p.PaymentIntent, &p.Amount, &p.Currency); err != nil {
			return fmt.Errorf("reading the %s that was given up: %w", op.Kind, err)
		}
		return tellHoldEnd(ctx, tx, op.Kind, operations.Failed, p)
	case RefundKind:
		if err := settleRefund(ctx, tx, op.Key, "", Abandoned); err != nil {
			return err
		}
		p := RefundParams{Metadata: map[string]string{operationMetadata: string(op.Key)}}
		if err := tx.QueryRow(ctx, `SELECT r.public_id, r.order_id, p.provider_ref, r.amount, r.currency FROM refunds r JOIN payments p ON p.id = r.payment_id
			WHERE r.op_key = $1`, op.Key).Scan(&p.RefundID, &p.OrderID, &p.PaymentIntent, &p.Amount, &p.Currency); err != nil {
			return fmt.Errorf("reading the refund that was given up: %w", err)
		}
		return outbox.Append(ctx, tx, TopicRefundFailed, orders.SubjectType, fmt.Sprint(p.OrderID), p)
	}
	return nil
}

func abandonFurther(ctx context.Context, tx pgx.Tx, key operations.Key) error {
	rows, _ := tx.Query(ctx, `SELECT `+furtherColumns+` FROM additional_charges WHERE op_key = $1`, key)
	c, err := pgx.CollectExactlyOneRow(rows, scanFurther)
	if err != nil {
		return fmt.Errorf("reading the charge that was given up: %w", err)
	}
	return failFurther(ctx, tx, key, ChargeParams{OrderID: c.OrderID, Purpose: c.Purpose, Sequence: c.Sequence, Amount: c.Amount.Amount,
		Currency: c.Amount.Currency, Metadata: map[string]string{paymentMetadata: c.ID}}, Abandoned)
}

// notMade tells the shopper of a failure that is ours and nobody's card.
const notMade = "The payment could not be made. Nothing was charged."

// Abandoned is why something failed that a person gave up. Merchants read it; who it
// was and why is in the audit log and on the timeline.
const Abandoned = "given up by a person"

// Asks returns how much money an operation that is not done asks for, in which
// direction it does not say; the zero Money for other kinds.
func Asks(op operations.Operation) (money.Money, error) {
	if op.Kind != ChargeKind && op.Kind != RefundKind && op.Kind != CaptureKind {
		return money.Money{}, nil
	}
	var p struct {
		Amount   int64  `json:"amount"`
		Currency string `json:"currency"`
	}
	if err := json.Unmarshal(op.Params, &p); err != nil {
		return money.Money{}, fmt.Errorf("reading the amount of %s %s: %w", op.Kind, op.Key, err)
	}
	return money.Money{Amount: p.Amount, Currency: p.Currency}, nil
}

// Refundable is what can be given back of a payment.
type Refundable struct {
	OrderID int64
	Payment string // pay_…
	Paid    money.Money
	Left    money.Money // not asked for, on its way or back already
	Held    money.Money // set aside by the bank, and neither taken nor released
}

// RefundableOf returns what is left of the payment that a charge made; false
// when it made none.
func RefundableOf(ctx context.Context, q operations.Querier, charge operations.Key) (Refundable, bool, error) {
	rows, _ := q.Query(ctx, paymentSQL+`p.op_key = $1`, charge)
	p, err := pgx.CollectExactlyOneRow(rows, func(row pgx.CollectableRow) (payment, error) { return scanPayment(row) })
	if errors.Is(err, pgx.ErrNoRows) {
		return Refundable{}, false, nil
	}
	if err != nil {
		return Refundable{}, false, fmt.Errorf("reading the payment of charge %s: %w", charge, err)
	}
	r := Refundable{OrderID: p.orderID, Payment: p.publicID, Paid: money.Money{Amount: p.amount, Currency: p.currency},
		Left: money.Money{Amount: p.amount - p.refunded, Currency: p.currency}, Held: money.Money{Currency: p.currency}}
	if p.state == paymentAuthorized {
		r.Held.Amount = p.authorized
	}
	return r, true, nil
}

// Recheck makes what an event is about be looked at once more, inside the
// caller's transaction, and returns the charge. A Conflict when no charge of
// ours is known for it.
func (s *Events) Recheck(ctx context.Context, tx pgx.Tx, event operations.Operation) (operations.Key, error) {
	var e Event
	if err := json.Unmarshal(event.Params, &e); err != nil {
		return "", fmt.Errorf("reading the event %s: %w", event.Key, err)
	}
	if !aboutPayments(e) {
		return "", apperr.New(apperr.Conflict, "The event %s is about no payment, so there is nothing to look at.", e.ID)
	}
	charge, err := s.findCharge(ctx, tx, e)
	if errors.Is(err, errUnmatched) {
		return "", apperr.New(apperr.Conflict, "No charge of ours is known for the event %s.", e.ID)
	}
	if err != nil {
		return "", err
	}
	return charge.Key, requestLook(ctx, tx, e, charge)
}
