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

// OrphanState says what has become of an orphan. See "Payment exceptions" in docs/architecture.md.
type OrphanState string

// Orphan states.
const (
	OrphanNone     OrphanState = ""         // the PaymentIntent has never been an orphan
	OrphanOpen     OrphanState = "open"     // Stripe holds money that no order has taken
	OrphanReturned OrphanState = "returned" // refunded, voided or charged back; it reopens if a refund fails
	OrphanAdopted  OrphanState = "adopted"  // a charge has recorded it as a payment; final
	OrphanSettled  OrphanState = "settled"  // an operator has stated that nothing is owed
)

// orphanState is the OrphanState of the row u of unclaimed_intents. The state is derived and not stored, so that it
// cannot drift from the payments and settlements that decide it.
const orphanState = `CASE
	WHEN u.note IS NULL THEN ''
	WHEN EXISTS (SELECT FROM payments WHERE provider_ref = u.provider_ref OFFSET 0) THEN 'adopted'
	WHEN u.finalized_at IS NULL THEN 'open'
	WHEN EXISTS (SELECT FROM settlements WHERE provider_ref = u.provider_ref AND undone_at IS NULL OFFSET 0)
		THEN 'settled'
	ELSE 'returned'
END`

// isOpenOrphan repeats the condition of the index unclaimed_intents_open, so that the index is used.
const isOpenOrphan = `u.note IS NOT NULL AND u.finalized_at IS NULL AND ` + orphanState + ` = 'open'`

// OrphanPayment is a payment or authorization at Stripe that no order can take, for example because a database
// restore lost its order. Returning, adopting and settling it all lock its row, so only one of them happens.
type OrphanPayment struct {
	Intent        string // PaymentIntent ID
	Payment       string // public ID from the metadata, if any; the payment may not exist
	OrderPublicID string // likewise
	State         OrphanState
	Amount        money.Money // captured or authorized
	Held          money.Money // the part of Amount that has been neither refunded nor lost in a dispute
	Contested     money.Money // taken by open chargebacks; Held includes it, because winning brings it back
	Uncaptured    bool
	Disputed      bool      // it has an open chargeback or inquiry
	Note          string    // why it is an orphan
	CreatedAt     time.Time // at Stripe
	SeenAt        time.Time
	FailureCode   string // of its latest refund, if that has failed; see Refund.FailureCode
}

// Available returns the part of Held that no open chargeback has taken.
func (o OrphanPayment) Available() money.Money {
	return money.Money{Amount: max(o.Held.Amount-o.Contested.Amount, 0), Currency: o.Held.Currency}
}

// selectOrphans supplies defaults for NULL columns. Most are NULL until a PaymentIntent becomes an orphan, and 0.5.0
// never sets held or uncaptured.
var selectOrphans = `
	SELECT provider_ref, payment, order_public_id, ` + orphanState + `,
		(coalesce(amount, 0), coalesce(currency, '')), (coalesce(held, amount, 0), coalesce(currency, '')),
		((
			SELECT coalesce(sum(d.amount), 0)::bigint
			FROM orphan_disputes d
			WHERE payment_intent = u.provider_ref AND ` + isOpenChargeback + `
		), coalesce(currency, '')),
		coalesce(uncaptured, note LIKE '%(uncaptured)', false),
		EXISTS (SELECT FROM orphan_disputes WHERE payment_intent = u.provider_ref AND closed_at IS NULL OFFSET 0),
		coalesce(note, ''), coalesce(created_at, seen_at), seen_at, coalesce(refund_failure_code, '')
	FROM unclaimed_intents u
	WHERE `

// OrphanPayments returns the open orphans, newest first by SeenAt. f.OrderID selects the orphans whose metadata names
// the order, such as a duplicate payment.
func OrphanPayments(ctx context.Context, db postgres.DB, f ExceptionFilter) ([]OrphanPayment, error) {
	return collectRows(ctx, db, "listing orphans", pgx.RowToStructByPos[OrphanPayment], selectOrphans+isOpenOrphan+`
			AND (@order::bigint = 0
				OR order_public_id = (SELECT order_public_id FROM charges WHERE order_id = @order LIMIT 1))
			AND (seen_at, provider_ref) < (@at, @ref)
		ORDER BY seen_at DESC, provider_ref DESC
		LIMIT @limit`, f.args())
}

// FindOpenOrphan returns an open orphan, or the zero value if the PaymentIntent is not one.
func FindOpenOrphan(ctx context.Context, db postgres.DB, intent string) (OrphanPayment, error) {
	orphan, err := getOrphan(ctx, db, intent)
	if err != nil || orphan.State != OrphanOpen {
		return OrphanPayment{}, err
	}
	return orphan, nil
}

// LockOrphan locks a PaymentIntent's orphan, if it has one, until tx ends.
func LockOrphan(ctx context.Context, tx pgx.Tx, intent string) error {
	_, err := lockOrphan(ctx, tx, intent)
	return err
}

// getOrphan returns a PaymentIntent's row of unclaimed_intents in any state, or the zero value if it has none.
func getOrphan(ctx context.Context, db postgres.DB, intent string) (OrphanPayment, error) {
	orphan, _, err := firstRow(collectRows(ctx, db, "reading orphan "+intent, pgx.RowToStructByPos[OrphanPayment],
		selectOrphans+`provider_ref = $1`, intent))
	return orphan, err
}

// lockOrphan locks a row and then reads it like getOrphan. The read is a second statement, because a statement sees
// only what had committed when it began. It would miss a payment or settlement that the lock's previous holder has
// added.
func lockOrphan(ctx context.Context, tx pgx.Tx, intent string) (OrphanPayment, error) {
	tag, err := tx.Exec(ctx, `SELECT FROM unclaimed_intents WHERE provider_ref = $1 FOR UPDATE`, intent)
	if err != nil {
		return OrphanPayment{}, fmt.Errorf("locking orphan %s: %w", intent, err)
	}
	if tag.RowsAffected() == 0 {
		return OrphanPayment{}, nil
	}
	return getOrphan(ctx, tx, intent)
}

// LostOrder is what was paid for an order, but never recorded as its payment.
type LostOrder struct {
	Amount money.Money // of the orphans in State
	State  OrphanState // the first of OrphanOpen, OrphanSettled and OrphanReturned that any of its orphans has
}

// FindLostOrder sums the orphans that name an order and have not been adopted. The order need not exist.
func FindLostOrder(ctx context.Context, db postgres.DB, orderPublicID string) (_ LostOrder, found bool, _ error) {
	return firstRow(collectRows(ctx, db, "finding the orphans of "+orderPublicID, pgx.RowToStructByPos[LostOrder], `
		SELECT (sum(amount)::bigint, currency), state
		FROM unclaimed_intents u, LATERAL (SELECT `+orphanState+` AS state) s
		WHERE order_public_id = $1 AND note IS NOT NULL AND state <> 'adopted'
		GROUP BY state, currency
		ORDER BY array_position('{open,settled,returned}', state)`, orderPublicID))
}

// confirmReturn reports whether Stripe agrees with an orphan that is recorded as returned. intent is the charge's copy
// of the PaymentIntent.
func (s *Service) confirmReturn(ctx context.Context, op *once.Op, intent *sdk.PaymentIntent) (bool, error) {
	if charge := stripe.LatestCharge(intent); !charge.Disputed {
		return charge.Refunded, nil
	}
	orphan, err := getOrphan(ctx, s.pool, intent.ID)
	if err != nil || orphan.State != OrphanReturned {
		return false, err
	}
	// Stripe also sets Disputed for an inquiry, a won dispute and a partial one, so read what is left.
	left, err := s.comparer.readFunds(ctx, intent)
	if err != nil {
		return false, oncestripe.Decide(op, err)
	}
	return left.held == 0, nil
}

// adoptOrphan closes a PaymentIntent's orphan, if there is one, in the transaction that records the payment. If the
// orphan is settled, returned or being returned, the error makes the charge fail or wait. returned is the result of
// confirmReturn.
func adoptOrphan(ctx context.Context, tx pgx.Tx, intent *sdk.PaymentIntent, returned bool) error {
	orphan, err := lockOrphan(ctx, tx, intent.ID)
	if err != nil || orphan.Intent == "" {
		return err
	}
	returning, err := unfinishedReturn(ctx, tx, intent.ID)
	if err != nil {
		return err
	}
	wait := func(why string) error {
		return &once.SnoozeError{After: 10 * time.Second, Reason: ReasonProcessing, Err: errors.New(why)}
	}

	switch {
	case orphan.State == OrphanSettled:
		return errSettled
	case returning != "":
		return wait("an operator is returning the payment")
	case orphan.State == OrphanReturned && returned:
		return once.Cancel(&oncestripe.Failure{
			Code: "payment_returned", Detail: "an operator returned the payment while it had no order",
		})
	case orphan.State == OrphanReturned:
		// The orphan is returned, but Stripe showed money left. Either that read is older than the return, or
		// the refund has failed and a sync has yet to reopen the orphan. In the second case the shop still has the
		// money, so failing the charge would wrongly ask the customer to pay again.
		return wait("the payment is recorded as returned, but Stripe did not show that; run shop reconcile --all")
	}

	// Delete the orphan's disputes. The sync that follows the adoption records them again, as disputes of the payment.
	_, err = tx.Exec(ctx, `
		WITH moved AS (DELETE FROM orphan_disputes WHERE payment_intent = $1)
		UPDATE unclaimed_intents
		SET finalized_at = clock_timestamp()
		WHERE provider_ref = $1 AND note IS NOT NULL`, intent.ID)
	if err != nil {
		return fmt.Errorf("adopting orphan %s: %w", intent.ID, err)
	}
	return nil
}
