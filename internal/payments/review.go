package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Review records a payment or refund that Stripe reports differently than expected.
type Review struct {
	Intent   string // Stripe's ID of the PaymentIntent or refund
	OrderID  int64
	OpKey    once.Key // of the charge or refund
	Expected money.Money
	Received money.Money // according to Stripe
	Note     string
	FoundAt  time.Time
}

// Reviews returns the unresolved reviews, newest first by FoundAt.
func Reviews(ctx context.Context, db postgres.DB, f ExceptionFilter) ([]Review, error) {
	return collectRows(ctx, db, "listing reviews", pgx.RowToStructByPos[Review], `
		SELECT provider_ref, order_id, op_key, (expected, expected_currency), (received, received_currency),
			note, found_at
		FROM payment_reviews
		WHERE finalized_at IS NULL AND (@order::bigint = 0 OR order_id = @order)
			AND (found_at, provider_ref) < (@at, @ref)
		ORDER BY found_at DESC, provider_ref DESC
		LIMIT @limit`, f.args())
}

// insertReview opens or reopens the review of a Stripe object.
func insertReview(ctx context.Context, db postgres.DB, r Review) error {
	_, err := db.Exec(ctx, `
		INSERT INTO payment_reviews (provider_ref, order_id, op_key,
			expected, expected_currency, received, received_currency, note)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
		ON CONFLICT (provider_ref) DO UPDATE
		SET (expected, expected_currency, received, received_currency, note) = ($4, $5, $6, $7, $8),
			finalized_at = NULL`,
		r.Intent, r.OrderID, r.OpKey,
		r.Expected.Amount, r.Expected.Currency, r.Received.Amount, r.Received.Currency, r.Note)
	if err != nil {
		return fmt.Errorf("opening a review of %s: %w", r.Intent, err)
	}
	return nil
}

func resolveReview(ctx context.Context, db postgres.DB, ref string) error {
	_, err := db.Exec(ctx, `
		UPDATE payment_reviews
		SET finalized_at = clock_timestamp()
		WHERE provider_ref = $1 AND finalized_at IS NULL`, ref)
	if err != nil {
		return fmt.Errorf("resolving the review of %s: %w", ref, err)
	}
	return nil
}

func (c *Comparer) openReview(ctx context.Context, r Review) error {
	c.log.ErrorContext(ctx, "records differ from Stripe", "order", r.OrderID, "provider_ref", r.Intent, "note", r.Note)
	return insertReview(ctx, c.pool, r)
}

// RecheckReview resolves a review if our records now match Stripe's, or if its charge ended without a payment.
func (c *Comparer) RecheckReview(ctx context.Context, r Review) (resolved bool, err error) {
	err = c.pool.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM payments WHERE (provider_ref, amount, currency) = ($1, $2, $3))
			OR EXISTS (SELECT FROM refunds WHERE (provider_ref, amount, currency, state) = ($1, $2, $3, 'succeeded'))
			OR EXISTS (SELECT FROM charges WHERE provider_ref = $1 AND state <> 'succeeded')`,
		r.Intent, r.Received.Amount, r.Received.Currency).Scan(&resolved)
	if err != nil {
		return false, fmt.Errorf("rechecking the review of %s: %w", r.Intent, err)
	}
	if !resolved {
		return false, nil
	}
	return true, resolveReview(ctx, c.pool, r.Intent)
}
