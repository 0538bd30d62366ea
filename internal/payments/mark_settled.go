package payments

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// This file creates settlements, which the dashboard calls Mark as settled. settlement.go reads and undoes them, and
// has the checks that other actions make for them.

// Unsettled is what an operator can mark as settled on one PaymentIntent: its orphan or its debt, and its reviews.
type Unsettled struct {
	PaymentIntent string
	OrderID       int64       // 0 if the PaymentIntent has no order
	Orphan        bool        // the PaymentIntent has no payment row
	Owed          money.Money // zero if a payment has only reviews
	MaxRepaid     money.Money // what the PaymentIntent still holds, or zero if Owed is zero
	Amount        money.Money // Owed plus the amounts under review, which is positive; see AtStake
	FailedRefunds []Refund    // if a payment has a debt; oldest first, without the abandoned and canceled ones
	Reviews       []Review
	Dispute       Dispute // only the State of its open dispute, if any; a chargeback comes before an inquiry
	Version       string  // changes with anything that the operator should have seen; see SettleRequest

	paymentID     int64
	orderPublicID string
	attempt       int // for an orphan: the latest attempt at the payment in the orphan's metadata
}

// AtStake returns the amount that decides who must approve a settlement. A repayment that exceeds the debt counts
// instead of the debt. repaid is in minor units.
func (u Unsettled) AtStake(repaid int64) money.Money {
	return money.Money{Amount: u.Amount.Amount + max(0, repaid-u.Owed.Amount), Currency: u.Amount.Currency}
}

// SettleRequest is an operator's statement that nothing more is owed on a PaymentIntent.
type SettleRequest struct {
	PaymentIntent string
	Version       string // of the Unsettled that the operator was shown
	Repaid        int64  // outside Stripe, in minor units; 0 if the customer has the goods instead
	Note          string
	Actor         string
}

// Settle records a settlement in tx, which must come from postgres.InTx. It sends nothing to Stripe. It returns the
// errors of [FindUnsettled] and [Unsettled.Check].
func Settle(ctx context.Context, tx pgx.Tx, r SettleRequest) (Settlement, error) {
	u, err := LockUnsettled(ctx, tx, r.PaymentIntent)
	if err != nil {
		return Settlement{}, err
	}
	if err := u.Check(r); err != nil {
		return Settlement{}, err
	}

	id, err := insertSettlement(ctx, tx, u, r)
	if err != nil {
		return Settlement{}, err
	}
	if u.Orphan {
		err = markOrphanSettled(ctx, tx, u)
	} else {
		err = addRepaid(ctx, tx, u.PaymentIntent, r.Repaid)
	}
	if err != nil {
		return Settlement{}, err
	}
	return FindSettlement(ctx, tx, id)
}

// Check returns a Conflict if r was made for another version of u, and an error for the field "amount" or "reason" if
// r.Repaid or r.Note is invalid.
func (u Unsettled) Check(r SettleRequest) error {
	switch {
	case r.Version != u.Version:
		return apperr.New(apperr.Conflict,
			"Payment %s has changed since this form was opened. Review it and try again.", u.PaymentIntent)
	case r.Repaid < 0 || r.Repaid > u.MaxRepaid.Amount:
		return apperr.InvalidField("amount", "Enter what you will repay, from 0 to the %s that the payment holds.",
			u.MaxRepaid)
	}
	if err := validateStep(r.Repaid, u.Owed.Currency); err != nil {
		return err
	}
	return validateReason(r.Note)
}

// LockUnsettled is like FindUnsettled, and holds off returns, adoptions and refunds until tx ends.
func LockUnsettled(ctx context.Context, tx pgx.Tx, intent string) (Unsettled, error) {
	if err := lockIntent(ctx, tx, intent); err != nil {
		return Unsettled{}, err
	}
	return FindUnsettled(ctx, tx, intent)
}

// lockIntent takes these locks for a PaymentIntent, in order, and skips the rows that do not exist:
//
//  1. The orphan, which holds off Return and adoption.
//  2. The order's payments, which holds off Refund.
//  3. The order, which holds off an attempt with another card.
func lockIntent(ctx context.Context, tx pgx.Tx, intent string) error {
	orphan, err := lockOrphan(ctx, tx, intent)
	if err != nil {
		return err
	}
	payment, recorded, err := PaymentByIntent(ctx, tx, intent)
	if err != nil {
		return err
	}
	if recorded {
		if err := lockOrderPayments(ctx, tx, payment.OrderID); err != nil {
			return err
		}
		_, err := orders.Lock(ctx, tx, payment.OrderID)
		return err
	}
	charge, found, err := chargeOf(ctx, tx, intent, orphan.OrderPublicID, orphan.Payment)
	if found {
		_, err = orders.Lock(ctx, tx, charge.OrderID)
	}
	return err
}

// FindUnsettled returns what can be settled on a PaymentIntent. It returns a Conflict if there is nothing to settle, if
// a charge, return or refund is in progress, or if the PaymentIntent is an uncaptured orphan.
func FindUnsettled(ctx context.Context, db postgres.DB, intent string) (u Unsettled, err error) {
	u.PaymentIntent = intent
	u.Reviews, err = collectRows(ctx, db, "reading the reviews of "+intent, pgx.RowToStructByPos[Review],
		selectOpenReviews+` AND payment_intent = $1 ORDER BY found_at`, intent)
	if err != nil {
		return u, err
	}
	payment, recorded, err := PaymentByIntent(ctx, db, intent)
	if err != nil {
		return u, err
	}
	if recorded {
		err = u.readPayment(ctx, db, payment)
	} else {
		err = u.readOrphan(ctx, db)
	}
	if err != nil {
		return u, err
	}
	if u.Amount.Amount == 0 {
		return u, apperr.New(apperr.Conflict,
			"Nothing is owed on payment %s. It may have been refunded, charged back or settled, or taken by its order.",
			intent)
	}

	// After a settlement, the same amount can be owed again, as after an undo. Version includes the number of
	// settlements, so that the form of the first settlement is then refused.
	var settlements, disputes int
	err = db.QueryRow(ctx, `
		SELECT (SELECT count(*) FROM settlements WHERE provider_ref = $1), count(*),
			coalesce(min(state) FILTER (WHERE closed_at IS NULL), '') -- a chargeback sorts before 'warning_…'
		FROM (
			SELECT state, closed_at FROM orphan_disputes WHERE payment_intent = $1 AND $3::bigint = 0
			UNION ALL
			SELECT state, closed_at FROM disputes WHERE order_id = $2 AND payment_id = $3
		) d`,
		intent, u.OrderID, u.paymentID).Scan(&settlements, &disputes, &u.Dispute.State)
	if err != nil {
		return u, fmt.Errorf("reading the history of %s: %w", intent, err)
	}
	facts := fmt.Appendln(nil, intent, u.Orphan, u.Owed, u.Amount, u.reviewed(), u.attempt, settlements, disputes,
		u.MaxRepaid, len(u.FailedRefunds))
	u.Version = fmt.Sprintf("%.12x", sha256.Sum256(facts))
	return u, nil
}

func (u *Unsettled) readPayment(ctx context.Context, db postgres.DB, p Payment) error {
	u.OrderID, u.paymentID, u.orderPublicID = p.OrderID, p.ID, p.OrderPublicID
	pending, found, err := queryRefund(ctx, db,
		`r.order_id = $1 AND r.payment_id = $2 AND r.state = 'requested'`, p.OrderID, p.ID)
	if err != nil {
		return err
	}
	if found {
		return apperr.New(apperr.Conflict,
			"Refund %s of this payment is in progress. Wait for its result, or abandon it.", pending.PublicID)
	}

	debt, _, err := firstRow(collectRows(ctx, db, "reading the debt of "+p.PublicID, pgx.RowTo[int64],
		`SELECT amount FROM debts WHERE payment_id = $1`, p.ID))
	u.Owed = money.Money{Amount: debt, Currency: p.Amount.Currency}
	u.Amount, u.MaxRepaid = u.Owed, u.Owed
	for _, r := range u.Reviews {
		u.Amount.Amount += max(r.Expected.Amount, r.Received.Amount)
	}
	if err != nil || debt == 0 {
		return err
	}

	// The debt is understated if a separate refund was taken for the reissue of a failed one. Only the operator can
	// tell, so they see every failure, and may record more than the debt.
	if u.MaxRepaid, err = Held(ctx, db, p); err != nil {
		return err
	}
	u.FailedRefunds, err = queryRefunds(ctx, db,
		`r.order_id = $1 AND r.payment_id = $2 AND `+isUnpaidRefund+` ORDER BY r.id`, p.OrderID, p.ID)
	return err
}

// readOrphan fills in u for an open orphan. It also accepts a PaymentIntent with a wrong amount, which has a review and
// a stuck charge but is not an orphan yet. If the card takes no refund, only a settlement can end the charge.
func (u *Unsettled) readOrphan(ctx context.Context, db postgres.DB) error {
	orphan, err := getOrphan(ctx, db, u.PaymentIntent)
	if err != nil {
		return err
	}
	u.Orphan, u.Owed, u.orderPublicID = true, orphan.Held, orphan.OrderPublicID
	if orphan.State == OrphanNone && len(u.Reviews) > 0 {
		if orphan.Held.Amount == 0 { // Held is also zero until a sync has read the funds
			return apperr.New(apperr.Conflict,
				"Payment %s is not known to hold any money. Choose Check status on its charge.", u.PaymentIntent)
		}
		order, err := orders.Get(ctx, db, u.Reviews[0].OrderID)
		if err != nil {
			return err
		}
		u.Owed.Currency, u.orderPublicID = u.Reviews[0].Received.Currency, order.PublicID
	} else if orphan.State != OrphanOpen {
		return nil
	}

	latest, found, err := latestAttempt(ctx, db, u.orderPublicID, orphan.Payment)
	if err != nil {
		return err
	}
	mismatched := latest.Reason == ReasonAmountMismatch && latest.PaymentIntent == u.PaymentIntent
	switch returning, err := unfinishedReturn(ctx, db, u.PaymentIntent); {
	case err != nil:
		return err
	case returning != "":
		return apperr.New(apperr.Conflict,
			"Payment %s is being returned. Wait for the result, or abandon the return.", u.PaymentIntent)
	case found && latest.Outcome == "" && !mismatched:
		return apperr.New(apperr.Conflict,
			"A charge of order %d is in progress, and may take this payment. Wait for its result.", latest.OrderID)
	case orphan.Uncaptured:
		return apperr.New(apperr.Conflict,
			"Payment %s is only authorized. Return it, or capture it in Stripe first.", u.PaymentIntent)
	}
	u.MaxRepaid = money.Money{Amount: orphan.Available().Amount, Currency: u.Owed.Currency}
	u.Amount, u.OrderID, u.attempt = u.Owed, latest.OrderID, latest.Attempt
	return nil
}

// reviewed returns the Stripe IDs of the objects under review.
func (u Unsettled) reviewed() (ids []string) {
	for _, r := range u.Reviews {
		ids = append(ids, r.ProviderRef)
	}
	return ids
}

// insertSettlement stores a settlement and closes u's reviews. A trigger on the table ends the payment's debt.
func insertSettlement(ctx context.Context, tx pgx.Tx, u Unsettled, r SettleRequest) (id int64, err error) {
	err = tx.QueryRow(ctx, `
		WITH settlement AS (
			INSERT INTO settlements (provider_ref, payment_id, order_public_id, amount, owed, repaid, currency,
				note, settled_by, excess)
			VALUES ($1, nullif($2::bigint, 0), $3, $4, $5, $6, $7, $8, $9,
				coalesce((SELECT excess FROM debts WHERE payment_id = $2), 0))
			RETURNING id
		), reviews AS (
			UPDATE payment_reviews
			SET settlement_id = (SELECT id FROM settlement), finalized_at = clock_timestamp()
			WHERE provider_ref = ANY($10)
		)
		SELECT id FROM settlement`,
		u.PaymentIntent, u.paymentID, u.orderPublicID, u.AtStake(r.Repaid).Amount, u.Owed.Amount, r.Repaid,
		u.Owed.Currency, r.Note, r.Actor, u.reviewed()).Scan(&id)
	if err != nil {
		return 0, fmt.Errorf("settling %s: %w", u.PaymentIntent, err)
	}
	return id, nil
}

// markOrphanSettled closes an orphan. A PaymentIntent with a wrong amount is not an orphan yet, so its row gets an
// orphan's columns here. Its charge is stuck, and the requested sync resumes the charge so that it can end.
func markOrphanSettled(ctx context.Context, tx pgx.Tx, u Unsettled) error {
	_, err := tx.Exec(ctx, `
		UPDATE unclaimed_intents
		SET finalized_at = clock_timestamp(), order_public_id = $2, amount = coalesce(amount, held), currency = $3,
			note = coalesce(note, 'its amount does not match its order'), created_at = coalesce(created_at, seen_at)
		WHERE provider_ref = $1`, u.PaymentIntent, u.orderPublicID, u.Owed.Currency)
	if err != nil {
		return fmt.Errorf("settling orphan %s: %w", u.PaymentIntent, err)
	}
	if len(u.Reviews) == 0 {
		return nil
	}
	return RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: u.PaymentIntent})
}

// addRepaid changes what was repaid on a payment outside Stripe. The caller has locked the order's payments.
func addRepaid(ctx context.Context, tx pgx.Tx, intent string, amount int64) error {
	var orderID int64
	err := tx.QueryRow(ctx, `
		UPDATE payments
		SET repaid = repaid + $2
		WHERE provider_ref = $1
		RETURNING order_id`, intent, amount).Scan(&orderID)
	if err != nil {
		return fmt.Errorf("recording the repayment of %s: %w", intent, err)
	}
	return syncStock(ctx, tx, orderID)
}
