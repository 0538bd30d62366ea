package payments

import (
	"context"
	"errors"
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

// OrphanPayment is a payment or authorization at Stripe that no order can take, for example because a database
// restore lost its order. It is resolved when the funds are returned, or when the order is retried and its charge
// adopts the payment. A lock on the orphan's row keeps both from happening.
//
// It is stored as a row of unclaimed_intents that has a note.
type OrphanPayment struct {
	Intent        string // PaymentIntent ID
	Payment       string // public ID from the metadata, if any; the payment may not exist
	OrderPublicID string // likewise
	Amount        money.Money
	Note          string    // why it is an orphan
	CreatedAt     time.Time // at Stripe
	SeenAt        time.Time
}

const selectOpenOrphans = `
	SELECT provider_ref, payment, order_public_id, (amount, currency), note, created_at, seen_at
	FROM unclaimed_intents
	WHERE note IS NOT NULL AND finalized_at IS NULL `

// OrphanPayments returns the unresolved orphans, newest first by SeenAt. It ignores f.OrderID.
func OrphanPayments(ctx context.Context, db postgres.DB, f ExceptionFilter) ([]OrphanPayment, error) {
	return collectRows(ctx, db, "listing orphans", pgx.RowToStructByPos[OrphanPayment], selectOpenOrphans+`
			AND (seen_at, provider_ref) < (@at, @ref)
		ORDER BY seen_at DESC, provider_ref DESC
		LIMIT @limit`, f.args())
}

// OpenOrphan returns the amount of an unresolved orphan, or zero if the PaymentIntent is not one.
func OpenOrphan(ctx context.Context, db postgres.DB, intent string) (money.Money, error) {
	orphan, err := getOrphan(ctx, db, intent, "")
	return orphan.Amount, err
}

// LockOrphan is like OpenOrphan, and locks the orphan until tx ends.
func LockOrphan(ctx context.Context, tx pgx.Tx, intent string) (money.Money, error) {
	orphan, err := getOrphan(ctx, tx, intent, "FOR UPDATE")
	return orphan.Amount, err
}

func getOrphan(ctx context.Context, db postgres.DB, intent, locking string) (OrphanPayment, error) {
	orphan, _, err := firstRow(collectRows(ctx, db, "reading orphan "+intent, pgx.RowToStructByPos[OrphanPayment],
		selectOpenOrphans+`AND provider_ref = $1 `+locking, intent))
	return orphan, err
}

// LostOrder is what was paid for an order that no longer exists.
type LostOrder struct {
	Amount   money.Money // of the unresolved orphans or, if there are none, of the returned ones
	Returned bool
}

// FindLostOrder sums the orphans that name an order. The order must not exist: only then was a resolved orphan
// returned and not adopted.
func FindLostOrder(ctx context.Context, db postgres.DB, orderPublicID string) (_ LostOrder, found bool, _ error) {
	return firstRow(collectRows(ctx, db, "finding the orphans of "+orderPublicID, pgx.RowToStructByPos[LostOrder], `
		SELECT (sum(amount)::bigint, currency), finalized_at IS NOT NULL AS returned
		FROM unclaimed_intents
		WHERE order_public_id = $1 AND note IS NOT NULL
		GROUP BY returned, currency
		ORDER BY returned`, orderPublicID))
}

// orphanResolvedAt returns when an orphan was resolved. It returns nil if the orphan is open, or if there is none.
func orphanResolvedAt(ctx context.Context, db postgres.DB, intent string) (*time.Time, error) {
	resolvedAt, _, err := firstRow(collectRows(ctx, db, "reading orphan "+intent, pgx.RowTo[*time.Time],
		`SELECT finalized_at FROM unclaimed_intents WHERE provider_ref = $1`, intent))
	return resolvedAt, err
}

// upsertOrphan records an orphan, or reopens one whose refund has failed. resolvedAt is what orphanResolvedAt returned
// before the caller asked Stripe for the payment's funds. If the orphan has been resolved since then, Stripe's answer
// may be out of date, so upsertOrphan changes nothing and returns false.
func upsertOrphan(
	ctx context.Context, db postgres.DB, pi *sdk.PaymentIntent, note string, resolvedAt *time.Time,
) (recorded bool, _ error) {
	tag, err := db.Exec(ctx, `
		INSERT INTO unclaimed_intents AS u (provider_ref, payment, order_public_id, amount, currency, note, created_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (provider_ref) DO UPDATE
		SET (order_public_id, amount, currency, note, created_at) = ($3, $4, $5, $6, $7), finalized_at = NULL,
			seen_at = CASE WHEN u.note IS NULL THEN excluded.seen_at ELSE u.seen_at END
		WHERE u.finalized_at IS NULL OR u.finalized_at = $8`,
		pi.ID, postgres.CleanText(pi.Metadata[stripe.MetadataPayment]),
		postgres.CleanText(pi.Metadata[stripe.MetadataOrder]),
		pi.AmountReceived+pi.AmountCapturable, pi.Currency, note, time.Unix(pi.Created, 0), resolvedAt)
	if err != nil {
		return false, fmt.Errorf("recording orphan %s: %w", pi.ID, err)
	}
	return tag.RowsAffected() == 1, nil
}

func resolveOrphan(ctx context.Context, db postgres.DB, intent string) error {
	_, err := db.Exec(ctx, `
		UPDATE unclaimed_intents
		SET finalized_at = clock_timestamp()
		WHERE provider_ref = $1 AND note IS NOT NULL AND finalized_at IS NULL`, intent)
	if err != nil {
		return fmt.Errorf("resolving orphan %s: %w", intent, err)
	}
	return nil
}

// resolveReturnedOrphan resolves an orphan whose funds Stripe has shown as returned, and requests another comparison.
//
// A refund can fail between the caller's request to Stripe and this commit. The sync for that failure may then run
// while the orphan is still open, and change nothing. The new comparison begins after the commit, and reopens the
// orphan. Without it, we would keep the customer's money and nobody would be told.
func resolveReturnedOrphan(ctx context.Context, tx pgx.Tx, intent string) error {
	if err := resolveOrphan(ctx, tx, intent); err != nil {
		return err
	}
	return RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: intent})
}

// adoptOrphan resolves a PaymentIntent's orphan, if it has one, in the transaction that records its payment.
// Its error makes the charge wait for a return that is in progress, and fail after one that has succeeded.
func adoptOrphan(ctx context.Context, tx pgx.Tx, intent string) error {
	resolved, err := collectRows(ctx, tx, "locking orphan "+intent, pgx.RowTo[bool], `
		SELECT finalized_at IS NOT NULL
		FROM unclaimed_intents
		WHERE provider_ref = $1 AND note IS NOT NULL
		FOR UPDATE`, intent)
	if len(resolved) == 0 {
		return err
	}
	returning, err := unfinishedReturn(ctx, tx, intent)
	if err != nil {
		return err
	}
	switch {
	case returning != "":
		return &once.SnoozeError{
			After: 10 * time.Second, Reason: ReasonProcessing, Err: errors.New("an operator is returning the payment"),
		}
	case resolved[0]:
		return once.Cancel(&oncestripe.Failure{
			Code: "payment_returned", Detail: "an operator returned the payment while it had no order",
		})
	}
	return resolveOrphan(ctx, tx, intent)
}
