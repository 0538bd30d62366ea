package payments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/platform/money"
)

// refundFrom selects refunds out of a table of them, up to the condition.
func refundFrom(table string) string {
	return `SELECT r.id, r.public_id, r.order_id, r.payment_id, p.public_id, r.op_key, r.provider_ref, r.amount, r.currency, r.state,
		r.reason, r.requested_by, r.created_at, r.finalized_at, r.reversed_at, coalesce(r.problem, '') FROM ` + table + ` r JOIN payments p ON p.id = r.payment_id WHERE `
}

var refundSQL = refundFrom("refunds")

func scanRefund(row pgx.CollectableRow) (r Refund, err error) {
	err = row.Scan(&r.ID, &r.PublicID, &r.OrderID, &r.PaymentID, &r.Payment, &r.OpKey, &r.ProviderRef, &r.Amount.Amount, &r.Amount.Currency,
		&r.State, &r.Reason, &r.RequestedBy, &r.CreatedAt, &r.SettledAt, &r.ReversedAt, &r.Problem)
	return r, err
}

// lockBooks holds the payments of an order until the transaction ends, so that
// refunds that come to their end at once see each other.
func lockBooks(ctx context.Context, tx pgx.Tx, orderID int64) error {
	if _, err := tx.Exec(ctx, `SELECT FROM payments WHERE order_id = $1 ORDER BY id FOR NO KEY UPDATE`, orderID); err != nil {
		return fmt.Errorf("locking the payments of order %d: %w", orderID, err)
	}
	return nil
}

// keptOf is what was taken for an order and what the shop keeps of it, in minor
// units, now that its refunds so far have succeeded. The caller holds lockBooks.
func keptOf(ctx context.Context, tx pgx.Tx, orderID int64) (paid, kept int64, at time.Time, err error) {
	var back int64
	err = tx.QueryRow(ctx, `SELECT (SELECT coalesce(sum(amount), 0) FROM payments WHERE order_id = $1),
		(SELECT coalesce(sum(amount), 0) FROM refunds WHERE order_id = $1 AND state = 'succeeded'), clock_timestamp()`, orderID).Scan(&paid, &back, &at)
	if err != nil {
		return 0, 0, at, fmt.Errorf("adding up what is kept of order %d: %w", orderID, err)
	}
	return paid, paid - back, at, nil
}

func findRefund(ctx context.Context, q operations.Querier, publicID string) (Refund, bool, error) {
	rows, _ := q.Query(ctx, refundSQL+`r.public_id = $1`, publicID)
	r, err := pgx.CollectExactlyOneRow(rows, scanRefund)
	if errors.Is(err, pgx.ErrNoRows) {
		return Refund{}, false, nil
	}
	if err != nil {
		return Refund{}, false, fmt.Errorf("reading refund %s: %w", publicID, err)
	}
	return r, true, nil
}

// leftBefore is what was left to give back of a payment when a refund of it was
// entered, in minor units.
func leftBefore(ctx context.Context, tx pgx.Tx, r Refund) (left int64, err error) {
	err = tx.QueryRow(ctx, `SELECT p.amount - (SELECT coalesce(sum(o.amount), 0) FROM refunds o WHERE o.order_id = p.order_id AND o.payment_id = p.id
			AND o.id < $2 AND (o.state <> 'failed' OR coalesce(o.reversed_at, o.finalized_at) > $3))
		FROM payments p WHERE p.id = $1`, r.PaymentID, r.ID, r.CreatedAt).Scan(&left)
	if err != nil {
		return 0, fmt.Errorf("reading what was left before refund %s: %w", r.PublicID, err)
	}
	return left, nil
}

func insertRefund(ctx context.Context, tx pgx.Tx, req RefundRequest, p payment, key operations.Key) (Refund, error) {
	r := Refund{PublicID: req.ID, OrderID: p.orderID, PaymentID: p.id, Payment: p.publicID, OpKey: &key, State: "requested", Reason: req.Reason,
		RequestedBy: req.Actor, Amount: money.Money{Amount: req.Amount, Currency: p.currency}}
	if err := tx.QueryRow(ctx, `INSERT INTO refunds (public_id, order_id, payment_id, op_key, amount, currency, state, reason, requested_by)
		VALUES (@public_id, @order_id, @payment_id, @op_key, @amount, @currency, 'requested', @reason, @actor) RETURNING id, created_at`,
		pgx.NamedArgs{"public_id": r.PublicID, "order_id": r.OrderID, "payment_id": r.PaymentID, "op_key": key, "amount": req.Amount,
			"currency": p.currency, "reason": req.Reason, "actor": req.Actor}).Scan(&r.ID, &r.CreatedAt); err != nil {
		return Refund{}, fmt.Errorf("entering refund %s: %w", req.ID, nameTaken(err))
	}
	return r, nil
}

// insertForeignRefund enters a refund of the provider once; false when it is here already.
func insertForeignRefund(ctx context.Context, tx pgx.Tx, p payment, r ProviderRefund, state string) (bool, error) {
	tag, err := tx.Exec(ctx, `INSERT INTO refunds (public_id, order_id, payment_id, provider_ref, amount, currency, state, reason, requested_by, finalized_at)
		VALUES (@ref, @order_id, @payment_id, @ref, @amount, @currency, @state, 'made at the provider', 'provider', clock_timestamp())
		ON CONFLICT DO NOTHING`, pgx.NamedArgs{"ref": r.ID, "order_id": p.orderID, "payment_id": p.id, "amount": r.Amount,
		"currency": r.Currency, "state": state})
	if err != nil {
		return false, fmt.Errorf("entering the refund %s: %w", r.ID, err)
	}
	return tag.RowsAffected() == 1, nil
}

// settleRefund closes the row of a request; problem is empty when it succeeded.
func settleRefund(ctx context.Context, tx pgx.Tx, key operations.Key, ref, problem string) error {
	tag, err := tx.Exec(ctx, `UPDATE refunds SET state = CASE WHEN @problem = '' THEN 'succeeded' ELSE 'failed' END,
		problem = nullif(@problem, ''), provider_ref = coalesce(nullif(@ref, ''), provider_ref),
		finalized_at = clock_timestamp() WHERE op_key = @key AND state = 'requested'`, pgx.NamedArgs{"problem": problem, "ref": ref, "key": key})
	if err != nil {
		return fmt.Errorf("settling the refund of %s: %w", key, err)
	}
	if tag.RowsAffected() != 1 {
		return fmt.Errorf("settling the refund of %s: it has no open row", key)
	}
	return nil
}
