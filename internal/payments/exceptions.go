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

// Exceptions counts the payment problems that need an operator.
type Exceptions struct {
	Disputes int64 `json:"disputes"` // awaiting evidence and not past the deadline
	Reviews  int64 `json:"reviews"`
	Orphans  int64 `json:"orphans"`
	// ReversedRefunds counts payments with a refund that was reversed in the last week and has not been reissued.
	ReversedRefunds int64 `json:"reversed_refunds"`
	// ExpiringAuthorizations are over five days old and have no capture or void. Most expire after seven.
	ExpiringAuthorizations int64 `json:"expiring_authorizations"`
	// ExpiringCursor is the ListFilter.After at which those authorizations start, or 0 if there are none.
	ExpiringCursor int64 `json:"-"`
}

// OpenExceptions counts the unresolved exceptions.
func OpenExceptions(ctx context.Context, db postgres.DB) (Exceptions, error) {
	rows, _ := db.Query(ctx, `
		WITH actionable_disputes AS (
			SELECT
			FROM disputes
			WHERE closed_at IS NULL AND state IN ('needs_response', 'warning_needs_response')
				AND coalesce(evidence_due_at, 'infinity') > clock_timestamp()
		), reversals AS (
			SELECT order_id, payment_id, sum(amount) AS amount, min(reversed_at) AS since
			FROM refunds
			WHERE reversed_at > (SELECT clock_timestamp() - interval '7 days')
			GROUP BY order_id, payment_id
		), owed AS (
			SELECT
			FROM reversals v
			WHERE v.amount > (
				-- Include reversed reissues: they are part of v.amount too, so they cancel out.
				SELECT coalesce(sum(r.amount), 0)
				FROM refunds r
				WHERE r.order_id = v.order_id AND r.payment_id = v.payment_id AND r.created_at > v.since
					AND (r.state = 'succeeded' OR r.reversed_at IS NOT NULL)
			)
		), expiring AS (
			SELECT id
			FROM payments p
			WHERE state = 'authorized' AND created_at < (SELECT clock_timestamp() - interval '5 days')
				AND NOT EXISTS (SELECT FROM captures c WHERE c.payment_id = p.id AND c.state = 'requested')
		)
		SELECT (SELECT count(*) FROM actionable_disputes),
			(SELECT count(*) FROM payment_reviews WHERE finalized_at IS NULL),
			(SELECT count(*) FROM unclaimed_intents WHERE note IS NOT NULL AND finalized_at IS NULL),
			(SELECT count(*) FROM owed),
			(SELECT count(*) FROM expiring),
			(SELECT coalesce(max(id) + 1, 0) FROM expiring)`)
	open, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[Exceptions])
	if err != nil {
		return open, fmt.Errorf("counting payment exceptions: %w", err)
	}
	return open, nil
}

// ExceptionFilter selects a page of reviews, disputes or orphans.
type ExceptionFilter struct {
	OrderID int64 // 0 matches every order
	// AfterAt and AfterRef are the sort time and Stripe ID of the previous page's last row, if any.
	AfterAt  time.Time
	AfterRef string
	Limit    int
}

func (f ExceptionFilter) args() pgx.NamedArgs {
	args := pgx.NamedArgs{"order": f.OrderID, "at": "infinity", "ref": f.AfterRef, "limit": f.Limit}
	if !f.AfterAt.IsZero() {
		args["at"] = f.AfterAt
	}
	return args
}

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
