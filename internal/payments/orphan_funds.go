package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"
	sdk "github.com/stripe/stripe-go/v76"

	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// funds is what one read of Stripe has shown of a PaymentIntent's money.
type funds struct {
	intent    *sdk.PaymentIntent
	held      int64 // authorized, or captured and neither refunded nor lost in a dispute; in minor units
	disputes  []*sdk.Dispute
	contested int64         // the part of held that open chargebacks have taken
	failure   refundFailure // of the latest refund
	readAt    time.Time     // the database's clock before the first request

	pendingSince time.Time // when the oldest pending refund that no return watches was created; zero if there is none
}

// readFunds reads a PaymentIntent's funds from Stripe. pi may be an outdated copy.
func (c *Comparer) readFunds(ctx context.Context, pi *sdk.PaymentIntent) (f funds, err error) {
	if f.readAt, err = postgres.Now(ctx, c.pool); err != nil {
		return f, err
	}
	if !isFinal(pi) {
		if pi, _, err = c.gateway.RetrieveIntent(ctx, pi.ID); err != nil {
			return f, err
		}
	}
	f.intent = pi
	if pi.Status != sdk.PaymentIntentStatusSucceeded {
		f.held = pi.AmountCapturable
		return f, nil
	}

	refunds, _, err := c.gateway.RefundsOf(ctx, pi.ID) // the charge's total would include authorization reversals
	if err != nil {
		return f, err
	}
	if len(refunds) > 0 {
		f.failure = failureOfRefund(refunds[0])
	}
	// A return has a deadline for its own refund. No operation watches any other refund, even one with our metadata: a
	// restore has erased the operation that sent it.
	returning, err := unfinishedReturn(ctx, c.pool, pi.ID)
	if err != nil {
		return f, err
	}
	for _, r := range refunds { // newest first
		watched := returning != "" && stripe.OperationOf(r) == returning
		if refundState(r) == StateRequested && !watched {
			f.pendingSince = time.Unix(r.Created, 0)
		}
	}
	returned := stripe.TotalRefunded(refunds)
	err = c.gateway.DisputesOf(ctx, pi.ID, func(d *sdk.Dispute) error {
		f.disputes = append(f.disputes, d)
		if status := disputeStatuses[string(d.Status)]; status.taken && !status.closed {
			f.contested += d.Amount
		}
		returned += stripe.ChargedBack(d, pi.AmountReceived)
		return nil
	})
	f.held = max(pi.AmountReceived-returned, 0)
	return f, err
}

// recordFunds is the only function that opens an orphan, or resolves it as returned, from what Stripe shows. It returns
// the orphan's new state. It updates an existing orphan whatever the disposition d, but opens a new orphan only for
// makeOrphan. The PaymentIntent must have a row in unclaimed_intents.
//
// Reads can overlap and commit in any order, so the read that began last wins. That is enough, because each change at
// Stripe is followed by a sync, whose read begins after the change.
func recordFunds(ctx context.Context, tx pgx.Tx, f funds, d disposition) (OrphanState, error) {
	pi := f.intent
	before, err := lockOrphan(ctx, tx, pi.ID)
	if err != nil || before.State == OrphanAdopted {
		return before.State, err
	}
	uncaptured := pi.Status == sdk.PaymentIntentStatusRequiresCapture

	// Store this read unless a later read is stored already. 0.5.0 sets no read_at, so for a returned orphan,
	// finalized_at also counts as the time of a read.
	tag, err := tx.Exec(ctx, `
		UPDATE unclaimed_intents
		SET read_at = $2, held = $3, uncaptured = $4, refund_failure_code = $6, refund_pending_since = $7
		WHERE provider_ref = $1 AND greatest('-infinity', read_at, CASE WHEN $5 THEN finalized_at END) < $2`,
		pi.ID, f.readAt, f.held, uncaptured, before.State == OrphanReturned,
		f.failure.code, zeronull.Timestamptz(f.pendingSince))
	if err != nil {
		return "", fmt.Errorf("recording the funds of %s: %w", pi.ID, err)
	}
	if tag.RowsAffected() == 0 {
		return before.State, nil
	}
	newDispute, err := recordOrphanDisputes(ctx, tx, f)
	if err != nil {
		return "", err
	}

	switch {
	case before.State == OrphanSettled:
		if newDispute || f.held != before.Held.Amount || f.contested != before.Contested.Amount {
			return OrphanSettled, warnIfSettled(ctx, tx, pi.ID)
		}
	case f.held > 0 && (before.State != OrphanNone || d.action == makeOrphan):
		return OrphanOpen, markOrphanOpen(ctx, tx, pi, d.note)
	case f.held == 0 && before.State == OrphanOpen:
		_, err := tx.Exec(ctx, `UPDATE unclaimed_intents SET finalized_at = read_at WHERE provider_ref = $1`, pi.ID)
		if err != nil {
			return "", fmt.Errorf("resolving orphan %s: %w", pi.ID, err)
		}
		return OrphanReturned, nil
	}
	return before.State, nil
}

// markOrphanOpen opens or reopens an orphan. If note is empty, the orphan keeps its current note.
func markOrphanOpen(ctx context.Context, tx pgx.Tx, pi *sdk.PaymentIntent, note string) error {
	if note != "" && pi.Status == sdk.PaymentIntentStatusRequiresCapture {
		note += " (uncaptured)"
	}
	_, err := tx.Exec(ctx, `
		UPDATE unclaimed_intents
		SET order_public_id = $2, amount = $3, currency = $4, created_at = $5, note = coalesce(nullif($6, ''), note),
			finalized_at = NULL, seen_at = CASE WHEN note IS NULL THEN clock_timestamp() ELSE seen_at END
		WHERE provider_ref = $1`,
		pi.ID, postgres.CleanText(pi.Metadata[stripe.MetadataOrder]), pi.AmountReceived+pi.AmountCapturable,
		pi.Currency, time.Unix(pi.Created, 0), note)
	if err != nil {
		return fmt.Errorf("recording orphan %s: %w", pi.ID, err)
	}
	return nil
}

// recordOrphanDisputes stores the disputes of a PaymentIntent without a payment, and reports whether any is new.
func recordOrphanDisputes(ctx context.Context, tx pgx.Tx, f funds) (anyNew bool, _ error) {
	for _, d := range f.disputes {
		var known bool
		err := tx.QueryRow(ctx, `
			INSERT INTO orphan_disputes AS d (provider_ref, payment_intent, amount, currency, reason, state,
				evidence_due_at, opened_at, closed_at)
			VALUES (@id, @intent, @amount, @currency, @reason, @state,
				@due, @opened, CASE WHEN @closed THEN clock_timestamp() END)
			ON CONFLICT (provider_ref) DO UPDATE
			SET state = @state, reason = @reason, amount = @amount, evidence_due_at = @due,
				closed_at = CASE WHEN @closed THEN coalesce(d.closed_at, clock_timestamp()) END
			RETURNING EXISTS (SELECT FROM orphan_disputes WHERE provider_ref = @id)`,
			pgx.NamedArgs{
				"id": d.ID, "intent": f.intent.ID, "reason": d.Reason, "state": d.Status,
				"amount": d.Amount, "currency": d.Currency, "due": zeronull.Timestamptz(stripe.EvidenceDue(d)),
				"opened": time.Unix(d.Created, 0), "closed": disputeStatuses[string(d.Status)].closed,
			}).Scan(&known)
		if err != nil {
			return false, fmt.Errorf("recording dispute %s: %w", d.ID, err)
		}
		anyNew = anyNew || !known
	}
	return anyNew, nil
}
