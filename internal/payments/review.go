package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/platform/money"
)

// Review is the evidence of money that did not come as agreed.
type Review struct {
	Intent   string // of the provider
	OrderID  int64
	OpKey    operations.Key // the charge
	Expected money.Money    // what was asked for
	Received money.Money    // what the provider took or holds
	Note     string
	FoundAt  time.Time
}

// Reviews returns what waits for a person and is not settled, newest first.
func Reviews(ctx context.Context, q operations.Querier, f ExceptionFilter) ([]Review, error) {
	rows, _ := q.Query(ctx, `SELECT provider_ref, order_id, op_key, expected, expected_currency, received, received_currency, note, found_at
		FROM payment_reviews WHERE finalized_at IS NULL AND (@order::bigint = 0 OR order_id = @order) AND (found_at, provider_ref) < (@at, @ref)
		ORDER BY found_at DESC, provider_ref DESC LIMIT @limit`, f.args())
	reviews, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (r Review, err error) {
		err = row.Scan(&r.Intent, &r.OrderID, &r.OpKey, &r.Expected.Amount, &r.Expected.Currency, &r.Received.Amount, &r.Received.Currency,
			&r.Note, &r.FoundAt)
		return r, err
	})
	if err != nil {
		return nil, fmt.Errorf("reading what needs a review: %w", err)
	}
	return reviews, nil
}

// settleReviews closes what has been put right: the money has gone back and its
// charge is over, or the books say what the provider does.
func settleReviews(ctx context.Context, pool *pgxpool.Pool) error {
	if _, err := pool.Exec(ctx, `UPDATE payment_reviews r SET finalized_at = clock_timestamp() WHERE finalized_at IS NULL AND (
			EXISTS (SELECT FROM operations o WHERE o.op_key = r.op_key AND o.kind = 'charge' AND o.provider_ref = r.provider_ref AND o.state = 'done' AND o.outcome <> 'succeeded')
			OR EXISTS (SELECT FROM payments p WHERE p.provider_ref = r.provider_ref AND p.amount = r.received AND p.currency = r.received_currency)
			OR EXISTS (SELECT FROM refunds f WHERE f.provider_ref = r.provider_ref AND f.state = 'succeeded' AND f.amount = r.received AND f.currency = r.received_currency))`); err != nil {
		return fmt.Errorf("settling what was to be reviewed: %w", err)
	}
	return nil
}

// settleReview closes the review of a PaymentIntent, if there is one: it is right after all.
func settleReview(ctx context.Context, tx pgx.Tx, intent string) error {
	if _, err := tx.Exec(ctx, `UPDATE payment_reviews SET finalized_at = clock_timestamp() WHERE provider_ref = $1 AND finalized_at IS NULL`, intent); err != nil {
		return fmt.Errorf("settling the review of %s: %w", intent, err)
	}
	return nil
}

// insertReview enters the evidence once.
func insertReview(ctx context.Context, tx pgx.Tx, r Review) error {
	if _, err := tx.Exec(ctx, `INSERT INTO payment_reviews (provider_ref, order_id, op_key, expected, expected_currency, received, received_currency, note)
		VALUES (@ref, @order_id, @key, @expected, @expected_currency, @received, @received_currency, @note)
		ON CONFLICT (provider_ref) DO NOTHING`, pgx.NamedArgs{"ref": r.Intent, "order_id": r.OrderID, "key": r.OpKey,
		"expected": r.Expected.Amount, "expected_currency": r.Expected.Currency, "received": r.Received.Amount,
		"received_currency": r.Received.Currency, "note": r.Note}); err != nil {
		return fmt.Errorf("entering what is to be reviewed of order %d: %w", r.OrderID, err)
	}
	return nil
}
