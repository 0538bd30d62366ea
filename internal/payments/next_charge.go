package payments

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
)

// TypeUndecided is the type of the problem that an order cannot be charged
// because it is not known yet what became of the charge before.
const TypeUndecided = "payment-undecided"

func undecided() error {
	return apperr.New(apperr.Conflict, "The payment of this order is under way, or its outcome is not known yet. Wait until it is decided; another charge now could take the money twice.").
		OfType(TypeUndecided)
}

// EnterNext enters, inside the caller's transaction, the charge that comes next
// for an order and returns its name, pay_…: a further one when the first was
// taken (EnterCharge), and for the balance of an order whose last attempt was
// refused definitely another attempt at the first, as on the order's page.
//
// Each call is another charge: the caller makes sure that a repeat does not get
// here. Of any number at once, under the lock on the order, one begins an attempt
// and the others are Conflict with TypeUndecided, as is every call while it is
// not known what became of the last attempt.
func EnterNext(ctx context.Context, tx pgx.Tx, os *orders.Store, ops *operations.Store, r FurtherCharge) (id string, err error) {
	if err := r.check(); err != nil {
		return "", err
	}
	order, err := orders.Lock(ctx, tx, r.OrderID)
	if err != nil {
		return "", err
	}
	r.Plan = PlanAs(ops, operations.SourceHTTP)
	if order.State != orders.PaymentFailed || r.Purpose != Balance {
		charge, _, err := EnterCharge(ctx, tx, r)
		return charge.ID, err
	}
	if r.Amount != 0 && r.Amount != order.Total.Amount {
		return "", apperr.InvalidFields(apperr.Field{Name: "amount", Problem: fmt.Sprintf("Nothing was taken of this order yet. Leave the amount out, or give its total, %s.", order.Total)})
	}
	next, err := nextAttempt(ctx, tx, ops, order, r.Method)
	if err != nil {
		return "", err
	}
	if _, err := os.Reopen(ctx, tx, order.ID); err != nil {
		return "", err
	}
	if err := outbox.Append(ctx, tx, TopicRetry, orders.SubjectType, fmt.Sprint(order.ID), next); err != nil {
		return "", err
	}
	in, err := next.intent()
	if err != nil {
		return "", err
	}
	return PaymentID(in.Key), r.Plan(ctx, tx, in)
}
