package payments

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// saveUnclaimed records a PaymentIntent for the payment in its metadata.
func saveUnclaimed(ctx context.Context, db postgres.DB, pi *sdk.PaymentIntent) error {
	_, err := db.Exec(ctx, `
		INSERT INTO unclaimed_intents (payment, provider_ref)
		VALUES ($1, $2)
		ON CONFLICT (provider_ref) DO UPDATE
		SET payment = $1
		WHERE unclaimed_intents.payment <> $1`, postgres.CleanText(pi.Metadata[stripe.MetadataPayment]), pi.ID)
	if err != nil {
		return fmt.Errorf("recording unclaimed PaymentIntent %s: %w", pi.ID, err)
	}
	return nil
}

// unclaimedIntents returns the PaymentIntents that reconciliation or an event has left to a payment's charge.
func unclaimedIntents(ctx context.Context, db postgres.DB, payment string) ([]string, error) {
	return collectRows(ctx, db, "reading the unclaimed PaymentIntents of "+payment, pgx.RowTo[string],
		`SELECT provider_ref FROM unclaimed_intents WHERE payment = $1`, payment)
}

// syncOtherIntents requests a sync of the other PaymentIntents of a payment that is being recorded. Reconciliation has
// left them to the charge, and one that has funds is now an orphan.
func syncOtherIntents(ctx context.Context, tx pgx.Tx, recorded *sdk.PaymentIntent) error {
	intents, err := unclaimedIntents(ctx, tx, recorded.Metadata[stripe.MetadataPayment])
	if err != nil {
		return err
	}
	for _, id := range intents {
		if id == recorded.ID {
			continue
		}
		if err := RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: id}); err != nil {
			return err
		}
	}
	return nil
}
