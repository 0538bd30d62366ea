package payments

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// payment is what refunds and captures need to know of a payment.
type payment struct {
	id, orderID      int64
	publicID         string
	intent, currency string
	state            string
	authorized       int64 // minor units, as are the others
	amount           int64 // taken
	refunded         int64 // asked for, on its way or back already
}

const paymentSQL = `SELECT p.id, p.order_id, p.public_id, p.provider_ref, p.currency, p.state, p.authorized, p.amount,
	(SELECT coalesce(sum(r.amount), 0) FROM refunds r WHERE r.order_id = p.order_id AND r.payment_id = p.id AND r.state <> 'failed') FROM payments p WHERE `

func scanPayment(row pgx.Row) (p payment, err error) {
	err = row.Scan(&p.id, &p.orderID, &p.publicID, &p.intent, &p.currency, &p.state, &p.authorized, &p.amount, &p.refunded)
	return p, err
}

// lockTaken reads the payment of an order from which money can be given back,
// and holds it until the transaction ends. An order that was charged several
// times has several, and the one that is meant has to be named.
func lockTaken(ctx context.Context, tx pgx.Tx, orderID int64, publicID string) (payment, error) {
	return lockPayment(ctx, tx, orderID, publicID, paymentCaptured, "The order has not been paid, so there is nothing to give back.")
}

// lockHold reads the hold of an order and holds it until the transaction ends.
func lockHold(ctx context.Context, tx pgx.Tx, orderID int64, publicID string) (payment, error) {
	return lockPayment(ctx, tx, orderID, publicID, paymentAuthorized, "No money of this order was ever held.")
}

// lockPayment locks the payment with a name; without one, the only payment in
// the state that is looked for, or the only one there is. The sum of its refunds
// is read in a statement of its own, after the lock: in the same one it would be
// of the moment before the wait.
func lockPayment(ctx context.Context, tx pgx.Tx, orderID int64, publicID, state, none string) (payment, error) {
	rows, _ := tx.Query(ctx, `SELECT id, public_id, state, amount, currency FROM payments WHERE order_id = $1 AND ($2 = '' OR public_id = $2)
		ORDER BY id FOR UPDATE`, orderID, publicID)
	type row struct {
		ID       int64
		PublicID string
		State    string
		Amount   int64
		Currency string
	}
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[row])
	if err != nil {
		return payment{}, fmt.Errorf("locking the payments of order %d: %w", orderID, err)
	}
	var fit []row
	for _, r := range all {
		if r.State == state {
			fit = append(fit, r)
		}
	}
	switch {
	case len(all) == 0 && publicID != "":
		// A charge that is under way or was refused is no payment. That is an answer by
		// the state of things, which is stored; that there is no such thing is not.
		if order, err := orderOfCharge(ctx, tx, publicID); err != nil {
			return payment{}, err
		} else if order == orderID {
			return payment{}, apperr.New(apperr.Conflict, "The charge %s has not taken or held any money.", publicID)
		}
		return payment{}, apperr.New(apperr.NotFound, "The order has no payment %s.", publicID)
	case len(all) == 0:
		return payment{}, apperr.New(apperr.Conflict, "%s", none)
	case len(fit) > 1:
		var names []string
		for _, r := range fit {
			names = append(names, fmt.Sprintf("%s of %s", r.PublicID, money.Money{Amount: r.Amount, Currency: r.Currency}))
		}
		return payment{}, apperr.InvalidFields(apperr.Field{Name: "payment", Problem: "The order has several payments; name the one that is meant: " + strings.Join(names, ", ") + "."})
	case len(fit) == 0:
		fit = all[:1] // the caller says what is wrong with it
	}
	p, err := scanPayment(tx.QueryRow(ctx, paymentSQL+`p.id = $1`, fit[0].ID))
	if err != nil {
		return payment{}, fmt.Errorf("reading the payment of order %d: %w", orderID, err)
	}
	return p, nil
}

// rowQuerier is what a pool and a transaction have in common.
type rowQuerier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// paymentOf reads the payment that a PaymentIntent is; pgx.ErrNoRows when there is none.
func paymentOf(ctx context.Context, q rowQuerier, intent string) (payment, error) {
	p, err := scanPayment(q.QueryRow(ctx, paymentSQL+`p.provider_ref = $1`, intent))
	if err != nil {
		return p, fmt.Errorf("reading the payment %s: %w", intent, err)
	}
	return p, nil
}

// lockIntent is paymentOf, and holds the payment until the transaction ends.
func lockIntent(ctx context.Context, tx pgx.Tx, intent string) (payment, error) {
	if _, err := tx.Exec(ctx, `SELECT FROM payments WHERE provider_ref = $1 FOR UPDATE`, intent); err != nil {
		return payment{}, fmt.Errorf("locking the payment %s: %w", intent, err)
	}
	return paymentOf(ctx, tx, intent)
}
