package payments

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Review records a payment or refund that Stripe reports differently than expected.
type Review struct {
	ProviderRef   string // Stripe's ID of the PaymentIntent or refund
	OrderID       int64
	OpKey         once.Key    // of the charge or refund
	Expected      money.Money // zero for a duplicate refund
	Received      money.Money // according to Stripe
	Note          string
	FoundAt       time.Time
	PaymentIntent string // of the payment or refund; set by queries, and ignored by insertReview
}

// isOpenReview also tests settlement_id, because 0.5.0 clears the finalized_at of a settled review.
const isOpenReview = `finalized_at IS NULL AND settlement_id IS NULL`

const selectOpenReviews = `
	SELECT provider_ref, order_id, op_key, (expected, expected_currency), (received, received_currency),
		note, found_at, payment_intent
	FROM payment_reviews v, coalesce(
		(SELECT provider_ref FROM payments WHERE op_key = v.op_key),
		(SELECT provider_ref FROM payments WHERE id = (SELECT payment_id FROM refunds WHERE op_key = v.op_key)),
		v.provider_ref
	) AS payment_intent
	WHERE ` + isOpenReview

// Reviews returns the open reviews, newest first by FoundAt.
func Reviews(ctx context.Context, db postgres.DB, f ExceptionFilter) ([]Review, error) {
	return collectRows(ctx, db, "listing reviews", pgx.RowToStructByPos[Review], selectOpenReviews+`
			AND (@order::bigint = 0 OR order_id = @order) AND (found_at, provider_ref) < (@at, @ref)
		ORDER BY found_at DESC, provider_ref DESC
		LIMIT @limit`, f.args())
}

// insertReview opens or reopens the review of a Stripe object. If an operator has settled the review, insertReview
// changes nothing and reports false.
func insertReview(ctx context.Context, db postgres.DB, r Review) (open bool, _ error) {
	tag, err := db.Exec(ctx, `
		INSERT INTO payment_reviews AS v (provider_ref, order_id, op_key,
			expected, expected_currency, received, received_currency, note)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
		ON CONFLICT (provider_ref) DO UPDATE
		SET (expected, expected_currency, received, received_currency, note) = ($4, $5, $6, $7, $8),
			finalized_at = NULL
		WHERE v.settlement_id IS NULL`,
		r.ProviderRef, r.OrderID, r.OpKey,
		r.Expected.Amount, r.Expected.Currency, r.Received.Amount, r.Received.Currency, r.Note)
	if err != nil {
		return false, fmt.Errorf("opening a review of %s: %w", r.ProviderRef, err)
	}
	return tag.RowsAffected() == 1, nil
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

// reportMismatch opens a review, logs it and returns FindingMismatch. If an operator has settled the review, the result
// is FindingNone.
func (c *Comparer) reportMismatch(ctx context.Context, r Review) (Finding, error) {
	if open, err := insertReview(ctx, c.pool, r); err != nil || !open {
		return FindingNone, err
	}
	c.log.ErrorContext(ctx, "records differ from Stripe",
		"order", r.OrderID, "provider_ref", r.ProviderRef, "note", r.Note)
	return FindingMismatch, nil
}

// reviewDuplicate opens a review if remote is a duplicate refund. A duplicate has the metadata of one of our requests,
// but the request has ended with another refund or with none. The duplicate was therefore imported like a refund made
// in Stripe. Only a settlement, or the duplicate's failure, closes the review.
func (c *Comparer) reviewDuplicate(ctx context.Context, payment Payment, remote *sdk.Refund) error {
	key := stripe.OperationOf(remote)
	original, found, err := queryRefund(ctx, c.pool, `r.op_key = $1`, key)
	isOrphanReturn := !found && remote.Metadata[stripe.MetadataRefund] == ""
	if err != nil || key == "" || isOrphanReturn {
		return err
	}
	imported, found, err := queryRefund(ctx, c.pool,
		`r.provider_ref = $1 AND r.op_key IS NULL AND r.state <> 'failed'`, remote.ID)
	if err != nil || !found {
		return err
	}
	_, err = c.reportMismatch(ctx, Review{
		ProviderRef: remote.ID, OrderID: payment.OrderID, OpKey: payment.OpKey,
		Expected: money.Money{Currency: imported.Amount.Currency}, Received: imported.Amount,
		Note: fmt.Sprintf("Stripe refunded %s as a duplicate of refund %s", imported.Amount,
			cmp.Or(original.PublicID, postgres.CleanText(remote.Metadata[stripe.MetadataRefund]))),
	})
	return err
}

// recordFailedDuplicate keeps a duplicate refund (see reviewDuplicate) from being owed if it has failed before we first
// see it. update_debt recognizes a duplicate by its review, so this function adds a review that is already closed. Call
// it before importing the refund.
func recordFailedDuplicate(ctx context.Context, tx pgx.Tx, payment Payment, remote *sdk.Refund) error {
	if !stripe.Unsuccessful(remote) {
		return nil
	}
	_, err := tx.Exec(ctx, `
		INSERT INTO payment_reviews (provider_ref, order_id, op_key,
			expected, expected_currency, received, received_currency, note, finalized_at)
		SELECT $1, order_id, $2, 0, currency, $3, currency, 'a duplicate of refund ' || public_id || ' has failed',
			clock_timestamp()
		FROM refunds
		WHERE op_key = $4 AND payment_id = $5
		ON CONFLICT (provider_ref) DO NOTHING`,
		remote.ID, payment.OpKey, remote.Amount, stripe.OperationOf(remote), payment.ID)
	if err != nil {
		return fmt.Errorf("recording failed duplicate refund %s: %w", remote.ID, err)
	}
	return nil
}

// RecheckReview resolves a review in three cases: our records now match Stripe's, the charge under review has ended
// without a payment, or the refund under review has failed.
func (c *Comparer) RecheckReview(ctx context.Context, r Review) (resolved bool, err error) {
	var recordedAsFailed bool
	err = c.pool.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM payments WHERE (provider_ref, amount, currency) = ($1, $2, $3))
			OR EXISTS (SELECT FROM refunds WHERE (provider_ref, amount, currency, state) = ($1, $2, $3, 'succeeded'))
			OR EXISTS (SELECT FROM charges WHERE provider_ref = $1 AND state <> 'succeeded'),
			EXISTS (SELECT FROM refunds WHERE provider_ref = $1 AND state = 'failed')`,
		r.ProviderRef, r.Received.Amount, r.Received.Currency).Scan(&resolved, &recordedAsFailed)
	if err != nil {
		return false, fmt.Errorf("rechecking the review of %s: %w", r.ProviderRef, err)
	}
	resolved = resolved && r.Expected.Amount > 0 // recording a duplicate does not make it right
	if recordedAsFailed {
		remote, _, err := c.gateway.RetrieveRefund(ctx, r.ProviderRef)
		if err != nil && !oncestripe.IsNotFound(err) {
			return false, err
		}
		resolved = err == nil && stripe.Unsuccessful(remote)
	}
	if !resolved {
		return false, nil
	}
	return true, resolveReview(ctx, c.pool, r.ProviderRef)
}
