package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// ShipmentKind is the operation that marks an order shipped once its payment is captured. Its identity is only the
// order's public ID, so all requests to ship an order reach the same operation, even after a database restore.
const ShipmentKind = "shipment"

// Reasons for which a shipment waits or is stuck.
const (
	ReasonAwaitingCapture once.Reason = "awaiting_capture" // waiting
	ReasonNotPaid         once.Reason = "not_paid"         // stuck: a failed capture, a refund or a pending approval
	ReasonOutOfStock      once.Reason = "out_of_stock"     // stuck: the order's units were released and sold
	ReasonDisputed        once.Reason = "disputed"         // stuck: see Dispute.BlocksShipment
	ReasonPaymentInDoubt  once.Reason = "payment_in_doubt" // stuck: an operator may request the shipment again
)

var (
	errCapturing   = errors.New("the capture is in progress")
	errNotCaptured = apperr.New(apperr.Conflict, "The capture failed. Ship the order again to retry it.")
	errDisputed    = apperr.New(apperr.Conflict,
		"The order cannot ship because a payment is disputed. It can ship only if the dispute is won.")
	errInquiry = apperr.New(apperr.Conflict,
		"The order cannot ship because a payment has an open inquiry. It can ship if that closes without a chargeback.")
)

// ShipmentRequest is a request to ship an order. The actor must be allowed to capture its payment.
type ShipmentRequest struct {
	OrderID  int64
	Tracking orders.Tracking
	Actor    string
	Source   string
	// AcceptDoubts lets an order that is held as ReasonPaymentInDoubt ship. Only an operator sets it.
	AcceptDoubts bool
}

var shipments = once.NewKind[orders.StateChange, any](ShipmentKind, func(c orders.StateChange) once.ID {
	return once.ID{"orderId": c.PublicID}
}).WithSubject(func(c orders.StateChange) (string, string) { return orderSubject(c.OrderID) })

// ShipmentKey returns the key of an order's shipment.
func ShipmentKey(orderPublicID string) once.Key {
	key, _ := shipments.Key(orders.StateChange{PublicID: orderPublicID}) // a public ID always encodes
	return key
}

// RequestShipment requests a shipment in tx, together with the capture of an open authorization, and returns the
// updated order. It returns a Conflict if the order is unpaid, canceled, being voided, fully refunded, disputed,
// owed in full, erased or out of stock, or if a settlement, void, partial capture or full refund awaits approval. The
// caller must roll tx back on error.
//
// A request for an order that has shipped, or is about to, is a duplicate, or a Conflict if it has other tracking
// details. A request for a stuck shipment retries it, or is a Conflict if that is held for doubts which
// the request does not accept.
func RequestShipment(
	ctx context.Context, tx pgx.Tx, ops *once.Client, r ShipmentRequest,
) (order orders.Order, duplicate bool, err error) {
	if err := r.Tracking.Normalize(); err != nil {
		return order, false, err
	}
	op, err := lockShipment(ctx, tx, ops, r)
	if err != nil {
		return order, false, err
	}
	if order, err = orders.Get(ctx, tx, r.OrderID); err != nil {
		return order, false, err
	}

	if order.Shipment.State == orders.ShipmentRequested { // a dispute since then also refuses a duplicate
		if err := checkUndisputed(ctx, tx, order.ID); err != nil {
			return order, false, err
		}
	}

	stored := order.Shipment.Tracking
	tracking := orders.Tracking{
		Carrier: cmp.Or(r.Tracking.Carrier, stored.Carrier), Number: cmp.Or(r.Tracking.Number, stored.Number),
	}
	switch {
	case (op.State == once.Done || op.CancelRequested) && !op.Succeeded():
		err = apperr.New(apperr.Conflict, "The order's shipment was abandoned by an operator.")
	case op.Reason == ReasonPaymentInDoubt && order.Shipment.State != orders.ShipmentRequested && !r.AcceptDoubts:
		err = apperr.New(apperr.Conflict, "The order is on hold, because Stripe puts its payment in doubt. "+
			"An operator can ship it from the dashboard.")
	case op.State == once.Stuck:
		err = onceadmin.NewCommands(tx).Retry(ctx, op, nil)
	case order.Shipment.State == "": // the first request
	case tracking != stored:
		err = apperr.New(apperr.Conflict, "The order already has a shipment with other tracking details.")
	default:
		return order, true, nil
	}
	if err != nil {
		return order, false, err
	}

	if err := captureForShipment(ctx, tx, ops, op.Key, r); err != nil {
		return order, false, err
	}
	if err := orders.MarkShipmentRequested(ctx, tx, order.ID, tracking); err != nil {
		return order, false, err
	}
	order.Shipment = orders.Shipment{State: orders.ShipmentRequested, Tracking: tracking}
	return order, false, nil
}

// lockShipment enqueues the operation if necessary and locks it, which serializes requests and workers.
func lockShipment(
	ctx context.Context, tx pgx.Tx, ops *once.Client, r ShipmentRequest,
) (op once.Operation, err error) {
	order, err := orders.Get(ctx, tx, r.OrderID)
	if err != nil {
		return op, err
	}
	params := orders.StateChange{OrderID: order.ID, PublicID: order.PublicID}
	key, err := shipments.EnqueueTx(ctx, ops, tx, params, &once.Options{Source: r.Source})
	if err != nil {
		return op, err
	}
	return opstore.Lock(ctx, tx, key)
}

// LockForShipment takes the locks of an operator's [RequestShipment] for the order of a charge. It enqueues the
// shipment, so the caller must go on to request that, or roll tx back.
func LockForShipment(ctx context.Context, tx pgx.Tx, ops *once.Client, charge once.Operation) error {
	r := ShipmentRequest{OrderID: orderIDOf(charge), Source: opstore.SourceOperator}
	if _, err := lockShipment(ctx, tx, ops, r); err != nil {
		return err
	}
	return lockOrderPayments(ctx, tx, r.OrderID)
}

// LockExistingShipment is like [LockForShipment], but does nothing if the order has no shipment yet.
func LockExistingShipment(ctx context.Context, tx pgx.Tx, charge once.Operation) error {
	order, err := orders.Get(ctx, tx, orderIDOf(charge))
	if err != nil || order.Shipment.State == "" {
		return err
	}
	if _, err := opstore.Lock(ctx, tx, ShipmentKey(order.PublicID)); err != nil {
		return err
	}
	return lockOrderPayments(ctx, tx, order.ID)
}

// captureForShipment requests a full capture, unless the order is paid or a capture is in progress.
func captureForShipment(
	ctx context.Context, tx pgx.Tx, ops *once.Client, key once.Key, r ShipmentRequest,
) error {
	switch err := checkPaid(ctx, tx, r.OrderID); {
	case errors.Is(err, errCapturing):
		return nil
	case !errors.Is(err, errNotCaptured):
		return err
	}

	// Every earlier capture or void has failed. Their count gives each retry a new, deterministic ID.
	failed, err := Captures(ctx, tx, r.OrderID)
	if err != nil {
		return err
	}
	_, _, err = RequestCapture(ctx, tx, ops, CaptureRequest{
		ID: fmt.Sprintf("cap_%.25s%d", key, len(failed)), OrderID: r.OrderID,
		Reason: "shipping the order", Actor: r.Actor, Source: r.Source,
	})
	return err
}

// checkPaid locks an order's payments, which holds off voids, refunds and disputes, and returns nil if the order can
// ship now. Otherwise it returns errCapturing, errNotCaptured, errDisputed or another Conflict.
func checkPaid(ctx context.Context, tx pgx.Tx, orderID int64) error {
	if err := lockOrderPayments(ctx, tx, orderID); err != nil {
		return err
	}
	if err := checkUndisputed(ctx, tx, orderID); err != nil {
		return err
	}
	if err := CheckNoPendingRequest(ctx, tx, orderID); err != nil {
		return err
	}
	order, err := orders.Get(ctx, tx, orderID)
	if err != nil {
		return err
	}

	switch order.State {
	case orders.Paid:
		return CheckNotRefunded(ctx, tx, orderID)
	case orders.Authorized:
		live, found, err := queryCapture(ctx, tx, "c.order_id = $1 AND c.state <> 'failed'", orderID)
		switch {
		case err != nil:
			return err
		case !found:
			return errNotCaptured
		case live.Void:
			return apperr.New(apperr.Conflict, "The order cannot ship because its authorization is being voided.")
		}
		return errCapturing
	case orders.Canceled:
		return apperr.New(apperr.Conflict, "The order cannot ship because its authorization was voided or expired.")
	case orders.Placed:
		return pendingError("The order cannot ship because it has not been paid yet.")
	}
	return apperr.New(apperr.Conflict, "The order cannot ship because it has not been paid.")
}

// CheckNotRefunded returns a Conflict if a paid order cannot ship because all of its money, apart from tips, has gone
// back to the customer, is on its way back, is owed, or would go back if the pending requests were approved.
func CheckNotRefunded(ctx context.Context, db postgres.DB, orderID int64) error {
	promised, err := isFullyRefunded(ctx, db, orderID, refundScope{pending: true, owed: true, unapproved: true})
	if err != nil || !promised {
		return err
	}
	switch refunded, err := isFullyRefunded(ctx, db, orderID, refundScope{pending: true}); {
	case err != nil:
		return err
	case refunded:
		return apperr.New(apperr.Conflict, "The order cannot ship because it is fully refunded or repaid.")
	}
	switch owed, err := isFullyRefunded(ctx, db, orderID, refundScope{pending: true, owed: true}); {
	case err != nil:
		return err
	case owed:
		return apperr.New(apperr.Conflict, "The order cannot ship because a refund failed, and all that is left of "+
			"its payment is owed to the customer. If they take the goods instead, mark the payment as settled with 0.")
	}
	return apperr.New(apperr.Conflict, "The order cannot ship because a full refund awaits approval, "+
		"in one request or several. To ship it, reject them on the dashboard's Approvals page.")
}

func checkUndisputed(ctx context.Context, tx pgx.Tx, orderID int64) error {
	disputes, err := DisputesByOrder(ctx, tx, orderID)
	if err != nil {
		return err
	}
	return disputes[orderID].CheckShipment()
}

// ship marks an order shipped. The payment check, the shipment and the message that causes the email and the webhook
// commit together. It never requests a capture, so retrying it cannot avoid dual approval.
func (s *Service) ship(ctx context.Context, op *once.Op, c orders.StateChange) (any, error) {
	retryAfter := min(max(op.Age()/4, time.Second), 5*time.Minute)
	accepted, err := s.loadAcceptedDoubts(ctx, op, c.OrderID)
	if err != nil {
		return nil, err
	}
	doubts, skipped, err := s.inspectPayments(ctx, c.OrderID)
	if err != nil {
		return nil, &once.SnoozeError{After: retryAfter, Reason: ReasonProviderUnavailable, Err: err}
	}

	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		err := checkPaid(ctx, tx, c.OrderID)
		if err == nil && skipped {
			err = errCapturing // it was captured just now, so it has not been inspected
		}
		if err == nil {
			err = holdForDoubts(ctx, tx, op, c.OrderID, doubts, accepted)
		}
		if err == nil {
			err = orders.MarkShipped(ctx, tx, c.OrderID)
		}
		if errors.Is(err, errCapturing) {
			// wakeShipment normally ends the wait sooner.
			return &once.SnoozeError{After: retryAfter, Reason: ReasonAwaitingCapture}
		}
		if refusal, ok := errors.AsType[*apperr.Error](err); ok && refusal.Kind == apperr.Conflict {
			reason := ReasonNotPaid
			if errors.Is(err, errDisputed) || errors.Is(err, errInquiry) {
				reason = ReasonDisputed
			} else if refusal.Type == typeInDoubt {
				reason = ReasonPaymentInDoubt
			} else if refusal.Type == orders.TypeOutOfStock {
				reason = ReasonOutOfStock
			}
			return &once.StuckError{
				Reason: reason, Err: errors.New(refusal.Message),
				OnCommit: func(ctx context.Context, tx pgx.Tx) error {
					return orders.MarkShipmentFailed(ctx, tx, c.OrderID)
				},
			}
		}
		return err
	})
	return nil, nil
}

// AbandonShipment fails the shipment of an operation that is being abandoned in tx.
func AbandonShipment(ctx context.Context, tx pgx.Tx, op once.Operation) error {
	return orders.MarkShipmentFailed(ctx, tx, orderIDOf(op))
}

// wakeShipment requests a run of an order's shipment, if one is in progress. Call it when a capture ends.
func wakeShipment(ctx context.Context, tx pgx.Tx, orderID int64) error {
	order, err := orders.Get(ctx, tx, orderID)
	if err != nil {
		return err
	}
	if order.Shipment.State != orders.ShipmentRequested {
		return nil
	}
	return publish(ctx, tx, TopicCheck, orderID, Check{OpKey: ShipmentKey(order.PublicID), Kind: ShipmentKind})
}
