package payments

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/orders"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Settlement is an operator's statement that nothing more is owed on a PaymentIntent. See [Settle].
type Settlement struct {
	ID            int64
	PaymentIntent string
	OrderID       int64  // 0 if it has no order
	OrderPublicID string // for an orphan, from its metadata
	Orphan        bool
	Amount        money.Money // see Unsettled.AtStake
	Owed          money.Money // as in Unsettled
	Repaid        money.Money // outside Stripe
	Note          string
	SettledBy     string
	SettledAt     time.Time
	ChangedAt     *time.Time // when a later refund or dispute was recorded
	UndoneBy      string
	UndoneAt      *time.Time
}

// querySettlements looks up the order numbers separately, because an orphan's order can be placed after its settlement.
func querySettlements(ctx context.Context, db postgres.DB, where string, args ...any) ([]Settlement, error) {
	all, err := collectRows(ctx, db, "reading settlements", pgx.RowToStructByPos[Settlement], `
		SELECT id, provider_ref, 0::bigint, order_public_id, payment_id IS NULL,
			(amount, currency), (owed, currency), (repaid, currency),
			note, settled_by, settled_at, changed_at, coalesce(undone_by, ''), undone_at
		FROM settlements
		WHERE `+where, args...)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	var publicIDs []string
	for _, s := range all {
		publicIDs = append(publicIDs, s.OrderPublicID)
	}
	numbers, err := orders.IDsByPublicID(ctx, db, publicIDs)
	for i, s := range all {
		all[i].OrderID = numbers[s.OrderPublicID]
	}
	return all, err
}

// Settlements returns the settlements that match f, newest first, including those that were undone. It ignores f.State.
func Settlements(ctx context.Context, db postgres.DB, f ListFilter) ([]Settlement, error) {
	where := "true"
	if f.OrderID > 0 {
		where = "order_public_id = (SELECT order_public_id FROM charges WHERE order_id = @order LIMIT 1)"
	}
	if f.After > 0 {
		where += " AND id < @after"
	}
	return querySettlements(ctx, db, where+postgres.NewestFirst("id", f.OrderID > 0)+" LIMIT @limit",
		pgx.NamedArgs{"order": f.OrderID, "after": f.After, "limit": f.Limit})
}

// FindSettlement returns a settlement, or a NotFound error.
func FindSettlement(ctx context.Context, db postgres.DB, id int64) (Settlement, error) {
	s, found, err := firstRow(querySettlements(ctx, db, "id = $1", id))
	if err == nil && !found {
		err = apperr.New(apperr.NotFound, "There is no such settlement.")
	}
	return s, err
}

// FirstSettlementSince returns a PaymentIntent's first settlement at or after a time, even if it was undone. It returns
// the zero value if there is none.
func FirstSettlementSince(ctx context.Context, db postgres.DB, intent string, since time.Time) (Settlement, error) {
	s, _, err := firstRow(querySettlements(ctx, db,
		"provider_ref = $1 AND settled_at >= $2 ORDER BY settled_at", intent, since))
	return s, err
}

// LockSettlement is like FindSettlement, and takes the locks of [LockUnsettled].
func LockSettlement(ctx context.Context, tx pgx.Tx, id int64) (Settlement, error) {
	s, err := FindSettlement(ctx, tx, id)
	if err != nil {
		return s, err
	}
	if err := lockIntent(ctx, tx, s.PaymentIntent); err != nil {
		return s, err
	}
	return FindSettlement(ctx, tx, id) // it may have been undone while we waited
}

// UndoSettlement withdraws a settlement in tx, so that what it has settled needs attention again. It returns the errors
// of [FindSettlement] and [CheckUndo].
func UndoSettlement(ctx context.Context, tx pgx.Tx, id int64, actor string) (Settlement, error) {
	s, err := LockSettlement(ctx, tx, id)
	if err != nil {
		return s, err
	}
	if err := CheckUndo(ctx, tx, s); err != nil {
		return s, err
	}

	_, err = tx.Exec(ctx, `
		WITH reviews AS (
			UPDATE payment_reviews
			SET settlement_id = NULL, finalized_at = NULL
			WHERE order_id = $3 AND settlement_id = $1
		)
		UPDATE settlements
		SET undone_by = $2, undone_at = clock_timestamp()
		WHERE id = $1`, id, actor, s.OrderID)
	if err == nil && s.Orphan {
		// If the money has gone back in the meantime, the orphan is now returned, as of the read that showed it.
		_, err = tx.Exec(ctx, `
			UPDATE unclaimed_intents
			SET finalized_at = CASE WHEN held = 0 THEN read_at END
			WHERE provider_ref = $1`, s.PaymentIntent)
	} else if err == nil {
		err = addRepaid(ctx, tx, s.PaymentIntent, -s.Repaid.Amount)
	}
	if err != nil {
		return s, fmt.Errorf("undoing settlement %d: %w", id, err)
	}
	if err := RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: s.PaymentIntent}); err != nil {
		return s, err
	}
	return FindSettlement(ctx, tx, id)
}

// CheckUndo returns a Conflict that says why a settlement cannot be undone, or nil if it can.
func CheckUndo(ctx context.Context, db postgres.DB, s Settlement) error {
	if s.UndoneAt != nil {
		return apperr.New(apperr.Conflict, "This settlement has already been undone.")
	}
	later, err := querySettlements(ctx, db,
		"provider_ref = $1 AND id > $2 AND undone_at IS NULL", s.PaymentIntent, s.ID)
	if len(later) > 0 {
		return apperr.New(apperr.Conflict, "The payment has a later settlement. Undo that one first.")
	}
	if err != nil || !s.Orphan {
		return err
	}

	// A charge that finds a settled orphan fails, and later attempts skip its PaymentIntent. From then on, only the
	// settlement keeps the order from being paid a second time.
	charge, found, err := chargeByIntent(ctx, db, s.PaymentIntent)
	if found && (charge.FinalizedAt == nil || charge.FinalizedAt.After(s.SettledAt)) {
		return apperr.New(apperr.Conflict, "This settlement cannot be undone, because order %d could then be charged "+
			"twice. To return the payment, refund it in Stripe.", charge.OrderID)
	}
	return err
}

const settledMessage = "This order has been settled with the shop, and needs no further payment."

// errSettled ends a charge that has found a settled orphan.
var errSettled = once.Cancel(&oncestripe.Failure{
	Code: "payment_settled", Detail: "an operator has marked the payment as settled",
})

// initialOrphans returns the states of the orphans of an order's initial payment.
func initialOrphans(ctx context.Context, db postgres.DB, order orders.Order) ([]OrphanState, error) {
	return collectRows(ctx, db, "reading the orphans of "+order.PublicID, pgx.RowTo[OrphanState],
		`SELECT `+orphanState+` FROM unclaimed_intents u WHERE payment = $1`, order.PublicID)
}

// PaidByOrphan returns OrphanOpen or OrphanSettled if the customer has paid for an order, but that payment is an orphan
// in this state. Otherwise it returns OrphanNone. An additional charge, such as a tip, does not pay for the order.
func PaidByOrphan(ctx context.Context, db postgres.DB, order orders.Order) (OrphanState, error) {
	states, err := initialOrphans(ctx, db, order)
	for _, state := range []OrphanState{OrphanOpen, OrphanSettled} {
		if slices.Contains(states, state) {
			return state, nil
		}
	}
	return OrphanNone, err
}

// orphanRefusal returns a Conflict if an unpaid order must take no card, because of [PaidByOrphan].
func orphanRefusal(ctx context.Context, db postgres.DB, order orders.Order) (*apperr.Error, error) {
	state, err := PaidByOrphan(ctx, db, order)
	switch state {
	case OrphanOpen:
		return apperr.New(apperr.Conflict, "The shop still holds an earlier payment for this order."), nil
	case OrphanSettled:
		return apperr.New(apperr.Conflict, settledMessage), nil
	}
	return nil, err
}

// CheckPayable is like [orders.CheckPayable], and also refuses an order whose payment is an open or settled orphan.
func CheckPayable(ctx context.Context, db postgres.DB, orderID int64) (orders.Payability, error) {
	order, err := orders.Get(ctx, db, orderID)
	if err != nil {
		return orders.Payability{}, err
	}
	if refusal, err := orphanRefusal(ctx, db, order); err != nil || refusal != nil {
		return orders.Payability{Refusal: refusal}, err
	}
	return orders.CheckPayable(ctx, db, orderID)
}

// DuplicateAccepted reports whether a duplicate refund needs no more attention. That is so if its review, or that of
// the other refund, is settled, or if its PaymentIntent has no payment and is settled or holds no money.
func DuplicateAccepted(ctx context.Context, db postgres.DB, r *sdk.Refund, other string) (accepted bool, err error) {
	err = db.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM payment_reviews WHERE provider_ref IN ($1, $2) AND settlement_id IS NOT NULL)
			OR NOT EXISTS (SELECT FROM payments WHERE provider_ref = $3) AND EXISTS (
				SELECT FROM unclaimed_intents u WHERE provider_ref = $3 AND (held = 0 OR `+orphanState+` = 'settled')
			)`, r.ID, other, stripe.IntentID(r.PaymentIntent)).Scan(&accepted)
	if err != nil {
		return false, fmt.Errorf("checking duplicate refund %s: %w", r.ID, err)
	}
	return accepted, nil
}

// warnOfRefund calls warnIfSettled for a refund that is being imported, unless it has moved no money.
func warnOfRefund(ctx context.Context, tx pgx.Tx, r *sdk.Refund) error {
	if stripe.Unsuccessful(r) {
		return nil
	}
	return warnIfSettled(ctx, tx, stripe.IntentID(r.PaymentIntent))
}

// warnIfSettled raises an alert if a PaymentIntent has a settlement. Call it once for each refund or dispute, so that a
// dismissed alert does not come back.
func warnIfSettled(ctx context.Context, tx pgx.Tx, intent string) error {
	tag, err := tx.Exec(ctx, `
		UPDATE settlements
		SET changed_at = clock_timestamp()
		WHERE provider_ref = $1 AND undone_at IS NULL`, intent)
	if err != nil {
		return fmt.Errorf("checking the settlements of %s: %w", intent, err)
	}
	if tag.RowsAffected() == 0 {
		return nil
	}
	return alerts.Raise(ctx, tx, alerts.Alert{
		Code: "settled_payment_changed", TTL: alerts.UntilDismissed,
		Message: "The refunds or disputes of " + intent + " changed after it was settled. " +
			"Check that the customer was repaid exactly once. Settlements marks each such payment.",
	})
}
