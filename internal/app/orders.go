package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/user"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

// Operator returns the actor for command-line changes. Database credentials imply the admin role.
func Operator() auth.Actor {
	actor := auth.Actor{ID: auth.CommandLine, Name: "command line", Role: auth.Admin}
	if current, err := user.Current(); err == nil {
		actor.Name += ", " + current.Username
	}
	return actor
}

// OrderRequest holds the arguments of a command that acts on an order.
type OrderRequest struct {
	Order  string  // order number or public ID
	Amount *string // decimal, in the order's currency; nil means the full amount
	Reason string

	Payment string           // selects one of several payments
	Refund  string           // for Resend: selects a refund's receipt
	Email   *string          // for Resend: the order's corrected email address
	Purpose payments.Purpose // for Charge
	Method  payments.Method  // for Charge

	// ID is the public ID of the object to create. By default it is derived from the other arguments, so running a
	// command twice has one effect, even if the database was restored in between.
	ID string
}

// OrderResult describes an accepted OrderRequest. A worker performs it.
type OrderResult struct {
	ID        string
	Order     orders.Order
	Amount    money.Money // zero for Void and Resend
	State     string      // empty for Resend
	Duplicate bool        // the request already existed, so nothing changed
}

// Refund requests a refund.
func (db *DB) Refund(ctx context.Context, r OrderRequest) (OrderResult, error) {
	return db.submit(ctx, r, "refund", "rfd", func(tx pgx.Tx, t target) (OrderResult, error) {
		refund, duplicate, err := payments.RequestRefund(ctx, tx, db.ops, payments.RefundRequest{
			ID: t.id, OrderID: t.order.ID, Payment: r.Payment, Amount: t.amount,
			Reason: r.Reason, Actor: Operator().Name, Source: opstore.SourceOperator,
		})
		if err == nil && duplicate && r.Amount == nil {
			err = checkFullyRefunded(ctx, tx, refund)
		}
		return OrderResult{Amount: refund.Amount, State: refund.State, Duplicate: duplicate}, err
	})
}

// checkFullyRefunded keeps a request for a full refund from passing as the duplicate of a partial or failed one.
func checkFullyRefunded(ctx context.Context, tx pgx.Tx, existing payments.Refund) error {
	payment, _, err := payments.PaymentByIntent(ctx, tx, existing.PaymentIntent)
	if err != nil || payment.Refundable().Amount == 0 {
		return err
	}
	return fmt.Errorf("refund %s of %s already exists (%s), but %s is still refundable; pass a new --id",
		existing.PublicID, existing.Amount, existing.State, payment.Refundable())
}

// Capture requests the capture of an authorization.
func (db *DB) Capture(ctx context.Context, r OrderRequest) (OrderResult, error) {
	return db.submit(ctx, r, "capture", "cap", func(tx pgx.Tx, t target) (OrderResult, error) {
		capture, duplicate, err := payments.RequestCapture(ctx, tx, db.ops, payments.CaptureRequest{
			ID: t.id, OrderID: t.order.ID, Payment: r.Payment, Amount: t.amount,
			Reason: r.Reason, Actor: Operator().Name, Source: opstore.SourceOperator,
		})
		return OrderResult{Amount: capture.Amount, State: capture.State, Duplicate: duplicate}, err
	})
}

// Void requests the cancellation of an authorization.
func (db *DB) Void(ctx context.Context, r OrderRequest) (OrderResult, error) {
	return db.submit(ctx, r, "void", "void", func(tx pgx.Tx, t target) (OrderResult, error) {
		void, duplicate, err := payments.RequestVoid(ctx, tx, db.ops, payments.VoidRequest{
			ID: t.id, OrderID: t.order.ID, Payment: r.Payment,
			Reason: r.Reason, Actor: Operator().Name, Source: opstore.SourceOperator,
		})
		return OrderResult{State: void.State, Duplicate: duplicate}, err
	})
}

// Charge requests an additional charge.
func (db *DB) Charge(ctx context.Context, r OrderRequest) (OrderResult, error) {
	return db.submit(ctx, r, "charge", "pay", func(tx pgx.Tx, t target) (OrderResult, error) {
		charge, duplicate, err := payments.RequestAdditionalCharge(ctx, tx, db.ops, payments.ChargeRequest{
			ID: t.id, OrderID: t.order.ID, Purpose: r.Purpose, Amount: t.amount,
			Method: r.Method, Actor: Operator().Name, Source: opstore.SourceOperator,
		})
		return OrderResult{Amount: charge.Amount, State: string(charge.State), Duplicate: duplicate}, err
	})
}

// Resend requests another copy of a receipt.
func (db *DB) Resend(ctx context.Context, r OrderRequest) (OrderResult, error) {
	return db.submit(ctx, r, "resend_receipt", "rsd", func(tx pgx.Tx, t target) (OrderResult, error) {
		receipt, err := receipts.ReceiptKey(t.order, r.Refund)
		if err != nil {
			return OrderResult{}, err
		}
		_, duplicate, err := receipts.RequestResend(ctx, tx, db.ops, receipts.ResendRequest{
			ID: t.id, Receipt: receipt, Reason: r.Reason, Actor: Operator().Name,
		})
		if err != nil || r.Email == nil {
			return OrderResult{Duplicate: duplicate}, err
		}
		changed, err := actions.CorrectEmail(ctx, tx, t.order.ID, *r.Email, Operator(), r.Reason)
		if invalid, ok := errors.AsType[*apperr.Error](err); ok && len(invalid.Fields) == 1 {
			return OrderResult{}, fmt.Errorf("--email: %s", invalid.Fields[0].Problem)
		}
		if changed && duplicate { // the ID is kept after erasure, so it is not derived from the address
			return OrderResult{}, fmt.Errorf("resend %s already exists for another address; pass a new --id", t.id)
		}
		return OrderResult{Duplicate: duplicate}, err
	})
}

// target is a resolved OrderRequest.
type target struct {
	id     string
	order  orders.Order
	amount int64 // minor units; 0 means the full amount
}

// submit commits a request together with its audit entry. A duplicate writes neither.
func (db *DB) submit(
	ctx context.Context, r OrderRequest, action, idPrefix string, request func(pgx.Tx, target) (OrderResult, error),
) (result OrderResult, err error) {
	t, err := db.resolve(ctx, r, idPrefix)
	if err != nil {
		return result, err
	}

	err = postgres.InTx(ctx, db.Pool, func(tx pgx.Tx) (err error) {
		if result, err = request(tx, t); err != nil || result.Duplicate {
			return err
		}
		fields := audit.Fields{"id": t.id}
		if result.Amount.Amount != 0 {
			fields["amount"], fields["currency"] = result.Amount.Amount, result.Amount.Currency
		}
		_, err = Operator().Audit(ctx, tx, audit.Entry{
			Action: action, Reason: cmp.Or(r.Reason, string(r.Purpose)),
			SubjectType: orders.SubjectType, SubjectID: t.order.SubjectID(), After: fields,
		})
		return err
	})
	result.ID, result.Order = t.id, t.order
	return result, err
}

func (db *DB) resolve(ctx context.Context, r OrderRequest, idPrefix string) (t target, err error) {
	if t.order, err = db.findOrder(ctx, r.Order); err != nil {
		return t, err
	}

	if r.Amount != nil {
		amount, err := money.Parse(*r.Amount, t.order.Total.Currency)
		if err != nil {
			return t, err
		}
		if t.amount = amount.Amount; t.amount == 0 {
			return t, fmt.Errorf("invalid amount %q: must be greater than zero", *r.Amount)
		}
	}

	seed := fmt.Sprintf("cli %s %d %q %q %q %q %q",
		t.order.PublicID, t.amount, r.Reason, r.Payment, r.Refund, r.Purpose, r.Method.PaymentMethod)
	t.id = cmp.Or(r.ID, db.installation.DeriveID(idPrefix, seed))
	return t, nil
}

func (db *DB) findOrder(ctx context.Context, ref string) (orders.Order, error) {
	if strings.HasPrefix(ref, "ord_") {
		return db.orders.Order(ctx, ref)
	}
	number, err := strconv.ParseInt(ref, 10, 64)
	if err != nil {
		return orders.Order{}, fmt.Errorf("invalid order %q: expected a number such as 1001, or an ID (ord_…)", ref)
	}
	return db.orders.OrderByID(ctx, number)
}
