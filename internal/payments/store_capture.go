package payments

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/platform/money"
)

const captureSQL = `SELECT c.public_id, c.order_id, p.public_id, c.op_key, c.action = 'void', c.amount, c.currency, c.state, c.reason,
	c.requested_by, coalesce(c.problem, ''), c.created_at, c.finalized_at FROM captures c JOIN payments p ON p.id = c.payment_id WHERE `

func scanCapture(row pgx.CollectableRow) (c Capture, err error) {
	err = row.Scan(&c.ID, &c.OrderID, &c.Payment, &c.OpKey, &c.Void, &c.Amount.Amount, &c.Amount.Currency, &c.State, &c.Reason,
		&c.RequestedBy, &c.Problem, &c.CreatedAt, &c.SettledAt)
	return c, err
}

// Captures returns how the holds of an order were ended, or were meant to be,
// read on q, oldest first.
func Captures(ctx context.Context, q operations.Querier, orderID int64) ([]Capture, error) {
	rows, _ := q.Query(ctx, captureSQL+`c.order_id = $1 ORDER BY c.id`, orderID)
	captures, err := pgx.CollectRows(rows, scanCapture)
	if err != nil {
		return nil, fmt.Errorf("reading the captures of order %d: %w", orderID, err)
	}
	return captures, nil
}

func findCapture(ctx context.Context, q operations.Querier, publicID string) (Capture, bool, error) {
	return oneCapture(ctx, q, `c.public_id = $1`, publicID)
}

// liveCapture finds what is ending a hold, or has ended it.
func liveCapture(ctx context.Context, q operations.Querier, paymentID int64) (Capture, bool, error) {
	return oneCapture(ctx, q, `c.payment_id = $1 AND c.state <> 'failed'`, paymentID)
}

func oneCapture(ctx context.Context, q operations.Querier, where string, arg any) (Capture, bool, error) {
	rows, _ := q.Query(ctx, captureSQL+where, arg)
	c, err := pgx.CollectExactlyOneRow(rows, scanCapture)
	if errors.Is(err, pgx.ErrNoRows) {
		return Capture{}, false, nil
	}
	if err != nil {
		return Capture{}, false, fmt.Errorf("reading the capture %v: %w", arg, err)
	}
	return c, true, nil
}

func insertCapture(ctx context.Context, tx pgx.Tx, r CaptureRequest, action string, p payment, key operations.Key) (Capture, error) {
	c := Capture{ID: r.ID, OrderID: p.orderID, Payment: p.publicID, OpKey: &key, Void: action == VoidKind, State: "requested",
		Amount: money.Money{Amount: r.Amount, Currency: p.currency}, Reason: r.Reason, RequestedBy: r.Actor}
	if err := tx.QueryRow(ctx, `INSERT INTO captures (public_id, order_id, payment_id, op_key, action, amount, currency, state, reason, requested_by)
		VALUES (@public_id, @order_id, @payment_id, @op_key, @action, @amount, @currency, 'requested', @reason, @actor) RETURNING created_at`,
		pgx.NamedArgs{"public_id": r.ID, "order_id": p.orderID, "payment_id": p.id, "op_key": key, "action": action, "amount": r.Amount,
			"currency": p.currency, "reason": r.Reason, "actor": r.Actor}).Scan(&c.CreatedAt); err != nil {
		return Capture{}, fmt.Errorf("entering the %s %s: %w", action, r.ID, nameTaken(err))
	}
	return c, nil
}

// insertForeignCapture enters the end of a hold that was made at the provider itself.
func insertForeignCapture(ctx context.Context, tx pgx.Tx, p payment, amount int64, reason string) error {
	action := CaptureKind
	if amount == 0 {
		action = VoidKind
	}
	if _, err := tx.Exec(ctx, `INSERT INTO captures (public_id, order_id, payment_id, action, amount, currency, state, reason, requested_by, finalized_at)
		VALUES (@ref, @order_id, @payment_id, @action, @amount, @currency, 'succeeded', @reason, 'provider', clock_timestamp())`,
		pgx.NamedArgs{"ref": p.intent, "order_id": p.orderID, "payment_id": p.id, "action": action, "amount": amount, "currency": p.currency,
			"reason": reason}); err != nil {
		return fmt.Errorf("entering how the hold %s ended: %w", p.intent, err)
	}
	return nil
}

// settleRequest closes the row of a request in captures or additional_charges;
// problem is empty when it succeeded.
func settleRequest(ctx context.Context, tx pgx.Tx, table string, key operations.Key, problem string) error {
	tag, err := tx.Exec(ctx, `UPDATE `+table+` SET state = CASE WHEN @problem = '' THEN 'succeeded' ELSE 'failed' END,
		problem = nullif(@problem, ''), finalized_at = clock_timestamp() WHERE op_key = @key AND state = 'requested'`,
		pgx.NamedArgs{"key": key, "problem": problem})
	if err != nil {
		return fmt.Errorf("settling %s in %s: %w", key, table, err)
	}
	if tag.RowsAffected() != 1 {
		return fmt.Errorf("settling %s in %s: it has no open row", key, table)
	}
	return nil
}
