package orders

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/alerts"
	"shop/internal/platform/apperr"
)

// TypeOutOfStock is the problem type of the apperr.Conflict for ordering more than is available.
const TypeOutOfStock = "out-of-stock"

// maxStockHold limits how long retries hold stock. An attempt keeps its stock until it ends, which for 3D Secure is up
// to the buyer, so retries are refused once the order's failed attempts have taken this long in total.
const maxStockHold = 20 * time.Minute

// MaxStock is the largest stock that SetStock accepts.
const MaxStock = 1_000_000_000

// SetStock sets the units of a product that are available to sell. A nil stock stops tracking.
//
// The level stays what the operator entered: units that unpaid orders hold now are not added to it when they are
// released. Nor, if the level is zero, are those of paid orders that are later refunded.
//
// A transaction that changes several products must do so in byte order of their SKUs, as orders do, or it can deadlock
// with them.
func SetStock(ctx context.Context, tx pgx.Tx, sku string, stock *int) error {
	if stock != nil && (*stock < 0 || *stock > MaxStock) {
		return apperr.InvalidField("stock", "Enter a stock from 0 to %d.", MaxStock)
	}
	var batch pgx.Batch
	batch.Queue(`
		UPDATE products
		SET stock = $2, supplied = supplied + coalesce($2::int, 0) - coalesce(stock, 0)
		WHERE sku = $1`, sku, stock)
	if stock != nil { // in a later statement, to see the orders that committed while the first waited for its lock
		batch.Queue(`
			UPDATE order_lines l
			SET recounted = true
			FROM orders o
			WHERE l.sku = $1 AND l.allocation = 'reserved' AND NOT l.recounted
				AND o.id = l.order_id AND (o.state <> 'paid' OR $2 AND o.shipped_at IS NULL)`, sku, *stock == 0)
	}
	if err := tx.SendBatch(ctx, &batch).Close(); err != nil {
		return fmt.Errorf("setting the stock of %s: %w", sku, err)
	}
	return nil
}

// CheckStock returns an error of TypeOutOfStock if fewer than quantity units are available. It reserves nothing.
func (p Product) CheckStock(quantity int) error {
	if p.Stock == nil || *p.Stock >= quantity {
		return nil
	}
	err := apperr.New(apperr.Conflict, "%s is sold out.", p.Name)
	if *p.Stock > 0 {
		err = apperr.New(apperr.Conflict, "%s has only %d left in stock.", p.Name, *p.Stock)
	}
	return err.WithType(TypeOutOfStock).With("sku", p.SKU).With("available", *p.Stock)
}

// usesStock is true for a row of orders that has stock to reserve or release. State changes select it with
// RETURNING, so an order without tracked products needs no extra query.
const usesStock = `EXISTS (
	SELECT
	FROM order_lines l
	JOIN products p USING (sku)
	WHERE l.order_id = orders.id AND (l.allocation IS NOT NULL OR p.stock IS NOT NULL)
)`

// needsStock reports whether an order in this state has a payment or may be about to get one.
func (s State) needsStock() bool { return s != PaymentFailed && s != Expired && s != Canceled }

// moveStock applies a state change to the stock of an order that the caller has locked.
func moveStock(ctx context.Context, tx pgx.Tx, orderID int64, from, to State) error {
	switch {
	case from.needsStock() == to.needsStock():
		return nil
	case from.needsStock():
		return ReleaseStock(ctx, tx, orderID)
	}
	return reserve(ctx, tx, orderID)
}

// acceptShortage turns an error of TypeOutOfStock into an alert, for a payment that must be recorded because the money
// has already moved. It returns any other error unchanged.
func acceptShortage(ctx context.Context, tx pgx.Tx, orderID int64, err error) error {
	if e, ok := errors.AsType[*apperr.Error](err); !ok || e.Type != TypeOutOfStock {
		return err
	}
	return alerts.Raise(ctx, tx, alerts.Alert{
		Code: "paid_without_stock", TTL: 7 * 24 * time.Hour,
		Message: fmt.Sprintf("The stock of order %d was released and is gone, but the order is paid. "+
			"Restock before shipping it, or return the payment. Run shop verify to list all such orders.", orderID),
	})
}

// reserve takes stock for each line of an order that has none. If a line cannot be filled, it is marked short and
// the error is of TypeOutOfStock. The caller then rolls back, unless it accepts the shortage.
func reserve(ctx context.Context, tx pgx.Tx, orderID int64) error {
	if err := lockProducts(ctx, tx, orderID); err != nil {
		return err
	}

	var short Product
	var quantity int
	err := tx.QueryRow(ctx, `
		WITH lines AS (
			UPDATE order_lines l
			SET recounted = false,
				allocation = CASE WHEN p.stock >= l.quantity THEN 'reserved' WHEN p.stock < l.quantity THEN 'short' END
			FROM products p
			WHERE l.order_id = $1 AND p.sku = l.sku AND l.allocation IS DISTINCT FROM 'reserved'
			RETURNING l.*, p.stock
		), taken AS (
			UPDATE products p
			SET stock = p.stock - l.quantity
			FROM lines l
			WHERE p.sku = l.sku AND l.allocation = 'reserved'
		)
		SELECT sku, name, stock, quantity
		FROM lines
		WHERE allocation = 'short'
		ORDER BY line
		LIMIT 1`, orderID).Scan(&short.SKU, &short.Name, &short.Stock, &quantity)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reserving stock for order %d: %w", orderID, err)
	}
	return short.CheckStock(quantity)
}

// ReleaseStock returns the reserved units of an order that the caller has locked. Releasing again changes nothing.
// Units that were recounted, or whose product is no longer tracked, are subtracted from products.supplied instead.
func ReleaseStock(ctx context.Context, tx pgx.Tx, orderID int64) error {
	if err := lockProducts(ctx, tx, orderID); err != nil {
		return err
	}

	_, err := tx.Exec(ctx, `
		WITH lines AS (
			UPDATE order_lines
			SET allocation = 'released'
			WHERE order_id = $1 AND allocation = 'reserved'
			RETURNING sku, quantity, recounted
		), short AS (
			UPDATE order_lines
			SET allocation = 'released'
			WHERE order_id = $1 AND allocation = 'short'
		)
		UPDATE products p
		SET stock = stock + units - dropped, supplied = supplied - CASE WHEN stock IS NULL THEN units ELSE dropped END
		FROM (
			SELECT sku, sum(quantity) AS units, coalesce(sum(quantity) FILTER (WHERE recounted), 0) AS dropped
			FROM lines
			GROUP BY sku
		) l
		WHERE p.sku = l.sku`, orderID)
	if err != nil {
		return fmt.Errorf("releasing stock: %w", err)
	}
	return nil
}

// lockProducts locks all products of an order, including untracked ones, whose tracking could be turned on.
//
// To prevent deadlocks, a transaction locks its cart or orders first, and then all its products at once, by SKU.
// FOR UPDATE would conflict with the foreign key checks of cart_lines.
func lockProducts(ctx context.Context, tx pgx.Tx, orderID int64) error {
	_, err := tx.Exec(ctx, `
		SELECT
		FROM products
		WHERE sku IN (SELECT sku FROM order_lines WHERE order_id = $1)
		ORDER BY sku COLLATE "C"
		FOR NO KEY UPDATE`, orderID)
	if err != nil {
		return fmt.Errorf("locking products: %w", err)
	}
	return nil
}

// RestoreStock reserves the released stock of a paid order that the caller has locked. If the stock is gone, it raises
// an alert, and the order cannot ship until there is more.
func RestoreStock(ctx context.Context, tx pgx.Tx, orderID int64) error {
	if released, err := hasAllocation(ctx, tx, orderID, "released"); err != nil || !released {
		return err
	}
	return acceptShortage(ctx, tx, orderID, reserve(ctx, tx, orderID))
}

// hasAllocation reports whether one of an order's lines has the given allocation.
func hasAllocation(ctx context.Context, tx pgx.Tx, orderID int64, allocation string) (found bool, err error) {
	err = tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM order_lines WHERE order_id = $1 AND allocation = $2)`,
		orderID, allocation).Scan(&found)
	if err != nil {
		return false, fmt.Errorf("checking the stock of order %d: %w", orderID, err)
	}
	return found, nil
}

// reserveShortLines reserves the stock that an order lacked when it was paid, if any.
func reserveShortLines(ctx context.Context, tx pgx.Tx, orderID int64) error {
	if short, err := hasAllocation(ctx, tx, orderID, "short"); err != nil || !short {
		return err
	}
	return reserve(ctx, tx, orderID)
}
