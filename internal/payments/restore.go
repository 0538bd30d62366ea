package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// ReconciledCursor names the start time of the last complete scan in reconciliation_cursors. Every PaymentIntent
// created before it has been passed to [Comparer.CompareIntent]. A restore rewinds it along with everything else.
const ReconciledCursor = "stripe"

// chargeHistory is what reconciliation knows about a charge that has no checkpoint.
type chargeHistory struct {
	intent       string    // the charge's PaymentIntent, if any
	otherAttempt bool      // a later attempt has reached Stripe, or an earlier one has left an unresolved orphan
	reconciledTo time.Time // newer PaymentIntents may be missing
}

// loadHistory uses one statement, so that the cursor is never newer than the findings.
func loadHistory(ctx context.Context, db postgres.DB, key operations.Key, p ChargeParams) (h chargeHistory, err error) {
	earlier, later := p.otherAttempts()
	err = db.QueryRow(ctx, `
		SELECT
			coalesce(
				(SELECT provider_ref FROM orphan_payments WHERE op_key = $1
					ORDER BY finalized_at NULLS FIRST, created_at LIMIT 1),
				(SELECT provider_ref FROM unclaimed_intents WHERE op_key = $1),
				''),
			EXISTS (SELECT FROM orphan_payments WHERE op_key = ANY($2) AND finalized_at IS NULL)
				OR EXISTS (SELECT FROM unclaimed_intents WHERE op_key = ANY($3)),
			coalesce((SELECT at FROM reconciliation_cursors WHERE name = $4), (SELECT created_at FROM installation))`,
		key, earlier, later, ReconciledCursor).Scan(&h.intent, &h.otherAttempt, &h.reconciledTo)
	if err != nil {
		return h, fmt.Errorf("reading the history of charge %s: %w", key, err)
	}
	return h, nil
}

// otherAttempts returns the keys of all other possible attempts at an initial charge.
func (p ChargeParams) otherAttempts() (earlier, later []operations.Key) {
	for attempt := 1; p.Attempt > 0 && attempt <= MaxAttempts; attempt++ {
		switch key := InitialChargeKey(p.OrderPublicID, attempt); {
		case attempt < p.Attempt:
			earlier = append(earlier, key)
		case attempt > p.Attempt:
			later = append(later, key)
		}
	}
	return earlier, later
}

// saveUnclaimed records a PaymentIntent for the charge in its metadata. A paid PaymentIntent takes precedence.
func saveUnclaimed(ctx context.Context, db postgres.DB, pi stripe.PaymentIntent) error {
	_, err := db.Exec(ctx, `
		INSERT INTO unclaimed_intents (op_key, provider_ref)
		VALUES ($1, $2)
		ON CONFLICT (op_key) DO UPDATE SET provider_ref = $2 WHERE $3`,
		operations.CleanText(string(pi.Operation)), pi.ID, pi.Received+pi.Capturable > 0)
	if err != nil {
		return fmt.Errorf("recording unclaimed PaymentIntent %s: %w", pi.ID, err)
	}
	return nil
}

// syncAbandoned requests a sync for a charge or refund that is being abandoned. Reconciliation leaves a Stripe object
// to its unfinished operation, and may not scan that period again.
func syncAbandoned(ctx context.Context, tx pgx.Tx, key operations.Key) error {
	intent, found, err := firstRow(collectRows(ctx, tx, "finding the PaymentIntent to sync", pgx.RowTo[string], `
		SELECT provider_ref FROM unclaimed_intents WHERE op_key = $1
		UNION ALL
		SELECT p.provider_ref FROM refunds r JOIN payments p ON p.id = r.payment_id WHERE r.op_key = $1`, key))
	if !found {
		return err
	}
	return RequestSync(ctx, tx, TopicSyncRefunds, SyncRequest{PaymentIntent: intent})
}
