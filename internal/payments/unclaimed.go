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

// This file handles changes at Stripe to a PaymentIntent of ours that has no payment row. Such a change is never
// dropped. Either a charge will read the change from Stripe, or the change is recorded on an orphan, or the sync is
// retried. See "Payment exceptions" in docs/architecture.md.

// paymentToSync begins every sync, and returns the PaymentIntent's payment. If there is no payment, paymentToSync
// carries out the whole sync and returns false, so the caller has nothing left to do.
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
	// The charge may have started to run during this sync, too early to see the row that compareUnrecorded has saved.
	// The charge would then end without requesting another sync, so check again whether to retry this one.
	if charge, _, err = chargeByIntent(ctx, s.pool, intent); err != nil {
		return err
	}
	return awaitCharge(charge, intent)
}

// awaitCharge returns ErrNotRecorded if a charge is running, or has just recorded the PaymentIntent as its payment. The
// charge may have read Stripe before the change that is being synced, so the sync must be repeated afterward. A charge
// that is waiting needs no such care, because its next run reads the change.
func awaitCharge(charge Charge, intent string) error {
	if charge.Running || charge.Outcome == once.Succeeded && charge.PaymentIntent == intent {
		return fmt.Errorf("syncing %s: %w", intent, ErrNotRecorded)
	}
	return nil
}

// A disposition says what becomes of a PaymentIntent that has no payment.
type disposition struct {
	action unrecordedAction
	note   string // for makeOrphan: why no order can take the payment
}

type unrecordedAction int

const (
	updateFunds   unrecordedAction = iota // update its orphan if it has one, but open no new orphan
	leaveToCharge                         // an unfinished charge will deal with it
	seekAdoption                          // its order may take it; see requestAdoption
	makeOrphan                            // it is an orphan for as long as it holds money
)

func orphanBecause(note string) disposition { return disposition{makeOrphan, note} }

// decideUnrecorded chooses a PaymentIntent's disposition. pi and charge are as for compareUnrecorded.
func decideUnrecorded(pi *sdk.PaymentIntent, charge Charge, orphan OrphanState) disposition {
	claimed, mismatched := charge.OpKey != "", charge.Reason == ReasonAmountMismatch
	switch {
	// A charge that is stuck on a wrong amount waits for an operator. A settlement is the operator's answer.
	case claimed && charge.Outcome == "" && (!mismatched || orphan == OrphanSettled):
		return disposition{action: leaveToCharge}
	case mismatched, orphan == OrphanSettled, !stripe.Funded(pi):
		return disposition{action: updateFunds}
	case claimed:
		return orphanBecause(fmt.Sprintf("its charge is recorded as %s", charge.Outcome))
	}
	return disposition{action: seekAdoption}
}

// compareUnrecorded decides what becomes of a PaymentIntent that has no payment, and carries that out. pi may be an
// outdated copy. charge is the charge that has checkpointed the PaymentIntent, or the zero value if none has.
func (c *Comparer) compareUnrecorded(ctx context.Context, pi *sdk.PaymentIntent, charge Charge) (Finding, error) {
	// Save the PaymentIntent before reading its funds, so that no later change is missed. The saved row lets us
	// recognize events that lack our metadata, and makes the payment's charge request another sync when it ends.
	if charge.OpKey == "" || stripe.Funded(pi) {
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

	d := decideUnrecorded(pi, charge, orphan.State)
	switch d.action {
	case leaveToCharge:
		err = c.wake(ctx, charge, pi)
	case seekAdoption:
		d, err = c.requestAdoption(ctx, pi)
	}
	switch {
	case err != nil:
		return FindingNone, err
	case d.action == leaveToCharge && orphan.State == OrphanNone:
		// The charge reads the funds itself. An existing orphan must still be updated below, because the orphan's
		// state decides whether the charge may adopt it.
		return FindingStale, nil
	case orphan.Intent == "": // not saved above: the PaymentIntent belongs to a charge, and was canceled
		return FindingNone, nil
	}
	return c.syncFunds(ctx, pi, charge, d)
}

// syncFunds reads what a PaymentIntent without a payment holds, and opens, updates or resolves its orphan.
func (c *Comparer) syncFunds(
	ctx context.Context, pi *sdk.PaymentIntent, charge Charge, d disposition,
) (Finding, error) {
	funds, err := c.readFunds(ctx, pi)
	if err != nil {
		return FindingNone, err
	}
	var state OrphanState
	err = postgres.InTx(ctx, c.pool, func(tx pgx.Tx) (err error) {
		if state, err = recordFunds(ctx, tx, funds, d); err != nil || charge.Outcome == "" {
			return err
		}
		return resolveReview(ctx, tx, pi.ID) // the charge has ended, so any money that is left is an orphan
	})
	switch {
	case err != nil:
		return FindingNone, err
	case d.action == leaveToCharge:
		return FindingStale, nil
	case d.action == makeOrphan && state == OrphanOpen:
		c.log.ErrorContext(ctx, "orphan payment", "payment_intent", pi.ID, "note", d.note)
		return FindingOrphan, nil
	}
	return FindingNone, nil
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

// saveUnclaimed adds a PaymentIntent to unclaimed_intents, under the payment that the PaymentIntent's metadata names.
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

// syncUnclaimed requests a sync of each PaymentIntent that was left to a charge. Call it when the charge ends. If the
// charge has recorded the PaymentIntent as its payment, the sync imports the payment's refunds. Any other PaymentIntent
// becomes an orphan if it holds money.
func syncUnclaimed(ctx context.Context, tx pgx.Tx, intents []string) error {
	for _, id := range intents {
		if err := RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: id}); err != nil {
			return err
		}
	}
	return nil
}
