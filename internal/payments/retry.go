package payments

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
)

// TopicRetry asks for another attempt at charging an order.
const TopicRetry outbox.Topic = "payment.requested"

// RetryIntent turns the payload of payment.requested into the charge that it asks for.
func RetryIntent(payload []byte) (operations.Intent, error) {
	var a attempt
	if err := json.Unmarshal(payload, &a); err != nil {
		return operations.Intent{}, fmt.Errorf("reading a payment.requested message: %w", err)
	}
	return a.intent()
}

// errStale rolls a retry back: the form that asked for it had its answer already.
var errStale = errors.New("another attempt has been made since the form was shown")

// Retry asks for another attempt at charging an order whose attempt with the
// number failed was refused definitely. Order and message change in one
// transaction. It returns false and changes nothing when there is nothing to
// retry: the order is paid or expired, somebody clicked first, or the form is
// an old one whose attempt has been made.
func Retry(ctx context.Context, pool *pgxpool.Pool, os *orders.Store, ops *operations.Store, order orders.Order, failed int, m Method) (bool, error) {
	reopened := false
	err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
		if reopened, err = os.Reopen(ctx, tx, order.ID); err != nil || !reopened {
			return err
		}
		// The order is ours until the commit, so no other attempt can begin meanwhile.
		next, err := nextAttempt(ctx, tx, ops, order, m)
		if err != nil {
			return err
		}
		if next.Attempt != failed+1 {
			return errStale
		}
		return outbox.Append(ctx, tx, TopicRetry, orders.SubjectType, fmt.Sprint(order.ID), next)
	})
	if errors.Is(err, errStale) {
		return false, nil
	}
	return reopened, err
}

// Asked says whether the attempt after the one with the number failed, 0 for the
// first, was asked for with the means of m: then a form that does nothing more is a
// repeat, and otherwise its card was not tried.
func Asked(ctx context.Context, pool *pgxpool.Pool, order orders.Order, failed int, m Method) (bool, error) {
	messages, err := outbox.NewReader(pool).BySubject(ctx, orders.SubjectType, fmt.Sprint(order.ID))
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(messages, func(e outbox.Entry) bool {
		var a attempt
		switch e.Topic {
		case orders.TopicPlaced:
			var first orders.Placement
			if json.Unmarshal(e.Payload, &first) != nil || json.Unmarshal(first.Payment, &a.Method) != nil {
				return false
			}
			a.Attempt = 1
		case TopicRetry:
			if json.Unmarshal(e.Payload, &a) != nil {
				return false
			}
		}
		return a.Attempt == failed+1 && a.Method.PaymentMethod == m.PaymentMethod && a.Method.ConfirmationToken == m.ConfirmationToken
	}), nil
}

// maxAttempts is how many cards may be tried on one order. Nobody who means to pay
// needs more; who tries stolen cards does.
const maxAttempts = 20

// nextAttempt is the attempt after the last one at an order's first charge. The
// order is locked by the caller. A Conflict when there have been too many.
func nextAttempt(ctx context.Context, tx pgx.Tx, ops *operations.Store, order orders.Order, m Method) (attempt, error) {
	last, ok, err := LastCharge(ctx, ops, tx, order.ID)
	if err != nil {
		return attempt{}, err
	}
	if !ok {
		return attempt{}, fmt.Errorf("order %d failed without a charge", order.ID)
	}
	var id chargeIdentity
	if err := json.Unmarshal(last.Identity, &id); err != nil {
		return attempt{}, fmt.Errorf("reading the identity of charge %s: %w", last.Key, err)
	}
	if id.Attempt >= maxAttempts {
		return attempt{}, apperr.New(apperr.Conflict, "Payment of this order was tried %d times, and no further card can be tried on it. Nothing was charged. Please place a new order.", id.Attempt)
	}
	if m.Capture = ""; CaptureOf(last) == CaptureManual { // it was agreed when the order was placed
		m.Capture = CaptureManual
	}
	return attempt{OrderID: order.ID, PublicID: order.PublicID, Amount: order.Total.Amount, Currency: order.Total.Currency,
		Attempt: id.Attempt + 1, Method: m}, nil
}

// LastCharge returns the newest attempt at the first charge of an order, read on
// q; false when there is none yet.
func LastCharge(ctx context.Context, ops *operations.Store, q operations.Querier, orderID int64) (operations.Operation, bool, error) {
	all, err := ops.OfKind(ctx, q, ChargeKind, orders.SubjectType, fmt.Sprint(orderID))
	if err != nil {
		return operations.Operation{}, false, err
	}
	for _, op := range slices.Backward(all) {
		if IsFirst(op) {
			return op, true, nil
		}
	}
	return operations.Operation{}, false, nil
}

// IsFirst says whether an operation is an attempt at the first charge of an order.
func IsFirst(op operations.Operation) bool {
	var id furtherIdentity
	return op.Kind == ChargeKind && json.Unmarshal(op.Identity, &id) == nil && id.Purpose == ""
}

// OpenCharges returns the charges of an order whose PaymentIntent is made and
// whose outcome is not known yet, those first that wait for the shopper.
func OpenCharges(ctx context.Context, ops *operations.Store, q operations.Querier, orderID int64) ([]operations.Operation, error) {
	all, err := ops.OfKind(ctx, q, ChargeKind, orders.SubjectType, fmt.Sprint(orderID))
	if err != nil {
		return nil, err
	}
	open := slices.DeleteFunc(all, func(op operations.Operation) bool {
		return op.ProviderRef == nil || op.State == operations.Done || op.State == operations.Stuck
	})
	var waiting, others []operations.Operation
	for _, op := range open {
		if AwaitsShopper(op) {
			waiting = append(waiting, op)
			continue
		}
		others = append(others, op)
	}
	return append(waiting, others...), nil
}
