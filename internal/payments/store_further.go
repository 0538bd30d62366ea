package payments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
)

const furtherColumns = `public_id, order_id, purpose, sequence, op_key, amount, currency, state, requested_by, coalesce(problem, ''), created_at, finalized_at`

func scanFurther(row pgx.CollectableRow) (c Charge, err error) {
	err = row.Scan(&c.ID, &c.OrderID, &c.Purpose, &c.Sequence, &c.OpKey, &c.Amount.Amount, &c.Amount.Currency, &c.State, &c.RequestedBy,
		&c.Problem, &c.CreatedAt, &c.SettledAt)
	return c, err
}

func findFurther(ctx context.Context, q operations.Querier, publicID string) (Charge, bool, error) {
	rows, _ := q.Query(ctx, `SELECT `+furtherColumns+` FROM additional_charges WHERE public_id = $1`, publicID)
	c, err := pgx.CollectExactlyOneRow(rows, scanFurther)
	if errors.Is(err, pgx.ErrNoRows) {
		return Charge{}, false, nil
	}
	if err != nil {
		return Charge{}, false, fmt.Errorf("reading the charge %s: %w", publicID, err)
	}
	return c, true, nil
}

// countFurther returns what is asked for of an order's total and not settled,
// and the last number of a purpose. The order is locked by the caller.
func countFurther(ctx context.Context, tx pgx.Tx, orderID int64, p Purpose) (asked int64, sequence int, err error) {
	err = tx.QueryRow(ctx, `SELECT coalesce(sum(amount) FILTER (WHERE state = 'requested' AND purpose <> 'tip'), 0),
		coalesce(max(sequence) FILTER (WHERE purpose = $2), 0) FROM additional_charges WHERE order_id = $1`, orderID, p).Scan(&asked, &sequence)
	if err != nil {
		return 0, 0, fmt.Errorf("counting the further charges of order %d: %w", orderID, err)
	}
	return asked, sequence, nil
}

// dbNow reads the database's clock inside a transaction.
func dbNow(ctx context.Context, tx pgx.Tx) (at time.Time, err error) {
	if err := tx.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&at); err != nil {
		return at, fmt.Errorf("reading the clock: %w", err)
	}
	return at, nil
}

func insertFurther(ctx context.Context, tx pgx.Tx, f further, key operations.Key, actor string) error {
	if _, err := tx.Exec(ctx, `INSERT INTO additional_charges (public_id, order_id, purpose, sequence, op_key, amount, currency, state, requested_by)
		VALUES (@id, @order_id, @purpose, @sequence, @op_key, @amount, @currency, 'requested', @actor)`, pgx.NamedArgs{
		"id": f.ID, "order_id": f.OrderID, "purpose": f.Purpose, "sequence": f.Sequence, "op_key": key, "amount": f.Amount,
		"currency": f.Currency, "actor": actor}); err != nil {
		return fmt.Errorf("entering the charge %s: %w", f.ID, nameTaken(err))
	}
	return nil
}
