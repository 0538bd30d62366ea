package orders

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

// MaxAttempts is the number of attempts allowed at an order's initial charge. It limits card testing.
const MaxAttempts = 20

// Payability says whether an order whose payment failed is still wanted and can still be sold.
type Payability struct {
	// Refusal is an apperr.Conflict error if the order takes no new payment, and otherwise nil. Anyone who can view the
	// order may see it.
	Refusal *apperr.Error
	// MaybeReplaced means that one of its products has since been ordered with the same email address or browser.
	// Anyone can type an address, so this only stops reminders, and must not be shown with the order.
	MaybeReplaced bool
}

// CheckPayable decides whether to remind a buyer of an order and to accept another card for it. Package payments adds
// the rule for orphans. It reserves nothing, and does not apply to money that has already moved; see
// [Store.ReopenForPayment].
func CheckPayable(ctx context.Context, db postgres.DB, orderID int64) (p Payability, err error) {
	later, err := laterOrders(ctx, db, orderID)
	if err != nil {
		return p, err
	}
	p.MaybeReplaced = len(later) > 0

	var attempts int
	var heldTooLong bool
	err = db.QueryRow(ctx, `
		SELECT attempts, attempts > 1 AND attempt_time >= $2 AND `+usesStock+`
		FROM orders
		WHERE id = $1`, orderID, maxStockHold).Scan(&attempts, &heldTooLong)
	switch {
	case err != nil:
		return p, fmt.Errorf("checking that order %d can be paid: %w", orderID, err)
	case slices.ContainsFunc(later, laterOrder.replaces):
		p.Refusal = apperr.New(apperr.Conflict, "These items are in another order that is paid or being paid. "+
			"To buy them twice, place a new order.")
	case attempts >= MaxAttempts, heldTooLong:
		p.Refusal = apperr.New(apperr.Conflict,
			"This order has no payment attempts left. Place a new order to try again.")
	default:
		p.Refusal, err = checkProducts(ctx, db, orderID)
	}
	return p, err
}

// laterOrder compares a failed order with another order of the same buyer that has one of its products.
type laterOrder struct {
	HasAllItems bool
	SameSource  bool // placed in the same browser, or both through the API
	SameTotal   bool
	SamePlace   bool // same street or postal code, because a shopper may have corrected the other
}

// replaces reports whether paying the failed order would buy the same items again. An order from another browser must
// match more closely, so that a stranger who knows an email address cannot probe for what its owner buys.
func (o laterOrder) replaces() bool {
	return o.HasAllItems && (o.SameSource || o.SameTotal && o.SamePlace)
}

// laterOrders returns the buyer's later orders that are paid or being paid. An order is later if its payment
// started after this one was placed or, for the same browser and total, had not yet succeeded then.
func laterOrders(ctx context.Context, db postgres.DB, orderID int64) ([]laterOrder, error) {
	rows, _ := db.Query(ctx, `
		SELECT items.has_all_items,
			other.cart IS NOT DISTINCT FROM this.cart AS same_source,
			other.total = this.total AS same_total,
			lower(other.shipping_address ->> 'line1') IS NOT DISTINCT FROM lower(this.shipping_address ->> 'line1')
				OR (other.shipping_address ->> 'postal_code' = nullif(this.shipping_address ->> 'postal_code', ''))
					IS TRUE AS same_place
		FROM orders this
		JOIN orders other ON other.cart = this.cart OR lower(other.email) = lower(this.email)
		CROSS JOIN LATERAL (
			SELECT count(again.sku) AS shared, every(coalesce(again.quantity, 0) >= l.quantity) AS has_all_items
			FROM order_lines l
			LEFT JOIN order_lines again ON again.order_id = other.id AND again.sku = l.sku
			WHERE l.order_id = this.id
		) items
		WHERE this.id = $1 AND other.id <> this.id AND other.merchant = this.merchant AND items.shared > 0
			AND other.state NOT IN ('payment_failed', 'expired', 'canceled')
			AND (other.attempted_at > this.placed_at
				OR other.cart = this.cart AND other.total = this.total
					AND (other.state = 'placed' OR other.paid_at > this.placed_at))`, orderID)
	others, err := pgx.CollectRows(rows, pgx.RowToStructByName[laterOrder])
	if err != nil {
		return nil, fmt.Errorf("looking for a replacement of order %d: %w", orderID, err)
	}
	return others, nil
}

// checkProducts returns why one of an order's products cannot be sold to it, or nil.
func checkProducts(ctx context.Context, db postgres.DB, orderID int64) (*apperr.Error, error) {
	rows, _ := db.Query(ctx, `
		SELECT sku, l.name, active, quantity, stock
		FROM order_lines l
		JOIN products USING (sku)
		WHERE order_id = $1
		ORDER BY line`, orderID)
	lines, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (l CartLine, err error) {
		err = row.Scan(&l.Product.SKU, &l.Product.Name, &l.Product.Active, &l.Quantity, &l.Product.Stock)
		return l, err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the products of order %d: %w", orderID, err)
	}
	for _, l := range lines {
		if !l.Product.Active {
			return apperr.New(apperr.Conflict, "%s is no longer for sale.", l.Product.Name), nil
		}
		if shortage, ok := errors.AsType[*apperr.Error](l.Product.CheckStock(l.Quantity)); ok {
			return shortage, nil
		}
	}
	return nil, nil
}

// Reopen returns an order from PaymentFailed to Placed for another attempt, and reserves its stock again. It reports
// false in any other state. If it returns an error, such as a [Payability.Refusal], tx must be rolled back.
func (s *Store) Reopen(ctx context.Context, tx pgx.Tx, orderID int64) (bool, error) {
	order, err := Lock(ctx, tx, orderID)
	if err != nil || order.State != PaymentFailed {
		return false, err
	}
	// Two failed orders for the same items must not both start a payment, each unaware of the other. A new
	// checkout needs no lock: if this retry does not see it, the retry came first, and a new order is always allowed.
	_, err = tx.Exec(ctx, `
		SELECT pg_advisory_xact_lock(hashtextextended('reopen:' || lower(email), 0)),
			pg_advisory_xact_lock(hashtextextended('reopen:' || cart, 0))
		FROM orders
		WHERE id = $1`, orderID)
	if err != nil {
		return false, fmt.Errorf("locking the buyer of order %d: %w", orderID, err)
	}
	payability, err := CheckPayable(ctx, tx, orderID)
	if err != nil {
		return false, err
	}
	if payability.Refusal != nil {
		return false, payability.Refusal
	}

	return transition{from: []State{PaymentFailed}, to: Placed, requireStock: true}.apply(ctx, tx, orderID)
}
