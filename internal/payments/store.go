package payments

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
)

// The states of a payment. A hold ends once: taken, or given up.
const (
	paymentAuthorized = "authorized"
	paymentCaptured   = "captured"
	paymentCanceled   = "canceled"
)

// insertPayment enters what a charge has brought: money, or a hold on it.
func insertPayment(ctx context.Context, tx pgx.Tx, key operations.Key, p ChargeParams, pi PaymentIntent, state string) error {
	id := PaymentID(key)
	if p.Purpose != "" {
		id = p.Metadata[paymentMetadata]
	}
	if _, err := tx.Exec(ctx, `INSERT INTO payments (public_id, order_id, op_key, provider_ref, purpose, sequence, state, authorized, amount,
			currency, finalized_at)
		VALUES (@public_id, @order_id, @op_key, @ref, @purpose, @sequence, @state, @authorized, @amount, @currency,
			CASE WHEN @state = 'captured' THEN clock_timestamp() END)`, pgx.NamedArgs{
		"public_id": id, "order_id": p.OrderID, "op_key": key, "ref": pi.ID, "purpose": p.purpose(), "sequence": p.Sequence,
		"state": state, "authorized": p.Amount, "amount": pi.Received, "currency": pi.Currency}); err != nil {
		return fmt.Errorf("booking the payment of order %d: %w", p.OrderID, err)
	}
	return nil
}

// settlePayment ends a hold: amount is what was taken, 0 when it was given up.
func settlePayment(ctx context.Context, tx pgx.Tx, id, amount int64) error {
	state := paymentCaptured
	if amount == 0 {
		state = paymentCanceled
	}
	tag, err := tx.Exec(ctx, `UPDATE payments SET state = @state, amount = @amount, finalized_at = clock_timestamp()
		WHERE id = @id AND state = 'authorized'`, pgx.NamedArgs{"id": id, "amount": amount, "state": state})
	if err != nil {
		return fmt.Errorf("settling payment %d: %w", id, err)
	}
	if tag.RowsAffected() != 1 {
		return fmt.Errorf("settling payment %d: it is not a hold any more", id)
	}
	return nil
}
