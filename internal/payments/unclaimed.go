package payments

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// This file handles news about a PaymentIntent of ours that has no payment row. Such news is never dropped: a charge
// will read it from Stripe, or it is recorded on an orphan, or its sync is retried. See "Payment exceptions" in
// docs/architecture.md.

// paymentToSync begins every sync. It returns the PaymentIntent's payment. If there is none, it carries out the whole
// sync itself, and found is false.
func (s *Service) paymentToSync(ctx context.Context, intent string) (_ Payment, found bool, _ error) {
	payment, found, err := PaymentByIntent(ctx, s.pool, intent)
	if err != nil || found {
		return payment, found, err
	}
	return Payment{}, false, s.syncUnrecorded(ctx, intent)
}

func (s *Service) syncUnrecorded(ctx context.Context, intent string) error {
	charge, _, err := chargeByIntent(ctx, s.pool, intent)
	if err != nil {
		return err
	}
	if err := awaitCharge(charge, intent); err != nil {
		return err
	}
	pi, _, err := s.gateway.RetrieveIntent(ctx, intent)
	if oncestripe.IsNotFound(err) || err == nil && s.gateway.IsForeign(pi) {
		return nil
	}
	if err != nil {
		return err
	}
	if _, err := s.comparer.compareUnrecorded(ctx, pi, charge); err != nil || charge.Outcome != "" {
		return err
	}
	// A run that began in the meantime may not know that the PaymentIntent was left to it.
	if charge, _, err = chargeByIntent(ctx, s.pool, intent); err != nil {
		return err
	}
	return awaitCharge(charge, intent)
}

// awaitCharge returns ErrNotRecorded if a charge is running, or has just recorded the PaymentIntent. That run may have
// read Stripe before the change that is being synced, so the sync must be repeated afterward. A charge that is not
// running will read the change itself.
func awaitCharge(charge Charge, intent string) error {
	if charge.Running || charge.Outcome == once.Succeeded && charge.PaymentIntent == intent {
		return fmt.Errorf("syncing %s: %w", intent, ErrNotRecorded)
	}
	return nil
}

// compareUnrecorded leaves a PaymentIntent without a payment to a charge, or records it as an orphan. pi may be an
// outdated copy. charge has checkpointed the PaymentIntent, or is the zero value.
func (c *Comparer) compareUnrecorded(ctx context.Context, pi *sdk.PaymentIntent, charge Charge) (Finding, error) {
	claimed, mismatched := charge.OpKey != "", charge.Reason == ReasonAmountMismatch

	// Save the PaymentIntent before reading its funds. From then on, its events are recognized without metadata, and
	// its payment's charge will sync it again when it ends.
	if !claimed || stripe.Funded(pi) {
		if err := saveUnclaimed(ctx, c.pool, pi); err != nil {
			return FindingNone, err
		}
	}
	if !stripe.Funded(pi) && !isFinal(pi) {
		return FindingNone, nil
	}
	orphan, err := getOrphan(ctx, c.pool, pi.ID)
	if err != nil {
		return FindingNone, err
	}

	finding, orphanNote := FindingNone, ""
	switch {
	case claimed && charge.Outcome == "" && (!mismatched || orphan.State == OrphanSettled):
		finding, err = FindingStale, c.wake(ctx, charge, pi)
	case mismatched, orphan.State == OrphanSettled, !stripe.Funded(pi): // no charge can adopt it
	case claimed:
		orphanNote = fmt.Sprintf("its charge is recorded as %s", charge.Outcome)
	default:
		if orphanNote, err = c.requestAdoption(ctx, pi); orphanNote == "" {
			finding = FindingStale
		}
	}
	if err != nil || orphan.Intent == "" { // without a row, it is a charge's own PaymentIntent and was canceled
		return finding, err
	}
	// A charge that will record the payment reads the funds itself. An existing orphan is updated even then, because
	// its state decides whether the charge may adopt it.
	if finding == FindingStale && orphan.State == OrphanNone {
		return finding, nil
	}

	funds, err := c.readFunds(ctx, pi)
	if err != nil {
		return FindingNone, err
	}
	var state OrphanState
	err = postgres.InTx(ctx, c.pool, func(tx pgx.Tx) (err error) {
		if state, err = recordFunds(ctx, tx, funds, orphanNote); err != nil || charge.Outcome == "" {
			return err
		}
		return resolveReview(ctx, tx, pi.ID) // the charge has ended, so any money that is left is an orphan
	})
	if err != nil || state != OrphanOpen || orphanNote == "" {
		return finding, err
	}
	c.log.ErrorContext(ctx, "orphan payment", "payment_intent", pi.ID, "note", orphanNote)
	return FindingOrphan, nil
}

// RecheckOrphan compares an orphan with Stripe again, and reports whether it is no longer open.
func (c *Comparer) RecheckOrphan(ctx context.Context, intent string) (resolved bool, err error) {
	pi, _, err := c.gateway.RetrieveIntent(ctx, intent)
	if oncestripe.IsNotFound(err) {
		return false, nil // this does not show that the funds were returned
	}
	if err != nil {
		return false, err
	}
	if _, err := c.CompareIntent(ctx, pi); err != nil {
		return false, err
	}
	orphan, err := getOrphan(ctx, c.pool, intent)
	return orphan.State != OrphanOpen, err
}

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

// syncUnclaimed requests a sync of the PaymentIntents that were left to a charge which is now ending. The one that it
// has recorded gets the news that had to wait for its payment. Any other becomes an orphan if it has funds.
func syncUnclaimed(ctx context.Context, tx pgx.Tx, intents []string) error {
	for _, id := range intents {
		if err := RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: id}); err != nil {
			return err
		}
	}
	return nil
}
