package payments

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"shop/internal/orders"
	"shop/internal/platform/postgres"
)

// refundScope is what counts when deciding whether an order is fully refunded.
type refundScope struct {
	tips       bool // tips must be refunded too
	pending    bool // a pending refund counts like one that has succeeded
	owed       bool // a Debt counts too
	unapproved bool // so does a refund that awaits approval
}

// awaitingApproval is the total of the payment p's refunds that await approval, or NULL if there are none. It includes
// the refunds that have failed since, so that a failure cannot turn a request for the rest into a partial one. A failed
// refund that has been reissued counts twice, which at worst holds a shipment until the outdated request is rejected.
const awaitingApproval = `(
	SELECT requested.total + (
		SELECT coalesce(sum(amount), 0)
		FROM refunds
		WHERE order_id = p.order_id AND payment_id = p.id AND state = 'failed'
			AND coalesce(reversed_at, finalized_at) > requested.since
	)
	FROM (
		SELECT sum(amount) AS total, min(requested_at) AS since
		FROM refund_approvals
		WHERE op_key = p.op_key AND state = 'pending'
	) requested
)`

// fullyRefunded returns the SQL condition that refunds and repayments cover each payment of a paid order. orderID is an
// expression.
func fullyRefunded(orderID string, scope refundScope) string {
	owed := "0"
	if scope.owed {
		owed = "coalesce((SELECT amount FROM debts WHERE payment_id = p.id), 0)"
	}
	if scope.unapproved { // a refund pays the debt first, so the two amounts overlap
		owed = "greatest(" + owed + ", " + awaitingApproval + ")"
	}
	return fmt.Sprintf(`NOT EXISTS (
		SELECT
		FROM payments p
		WHERE p.order_id = %s AND (p.purpose <> 'tip' OR %t) AND p.amount - p.repaid - %s > (
			SELECT coalesce(sum(r.amount), 0)
			FROM refunds r
			WHERE r.order_id = p.order_id AND r.payment_id = p.id
				AND (r.state = 'succeeded' OR r.state = 'requested' AND %t)
		)
	)`, orderID, scope.tips, owed, scope.pending)
}

func isFullyRefunded(ctx context.Context, db postgres.DB, orderID int64, scope refundScope) (refunded bool, err error) {
	if err := db.QueryRow(ctx, `SELECT `+fullyRefunded("$1", scope), orderID).Scan(&refunded); err != nil {
		return false, fmt.Errorf("checking the refunds of order %d: %w", orderID, err)
	}
	return refunded, nil
}

// Unshipped selects the orders that are authorized or paid, and not shipped, fully refunded or lost in a dispute.
var Unshipped = orders.Condition(`shipped_at IS NULL AND state IN ('authorized', 'paid')
	AND (state = 'authorized' OR NOT ` + fullyRefunded("orders.id", refundScope{pending: true}) + `)
	AND NOT EXISTS (SELECT FROM disputes d WHERE d.order_id = orders.id AND d.state = 'lost')`)

// GoodsRefunded selects the paid orders whose payments, apart from tips, have been refunded or repaid in full.
var GoodsRefunded = orders.Condition(`state = 'paid' AND ` + fullyRefunded("orders.id", refundScope{}))

// OnHold selects the orders that cannot ship for now: a request awaits approval (see [CheckNoPendingRequest]), or a
// full refund is pending, owed or awaits approval (see [CheckNotRefunded]).
//
// The CASE spares most orders the sums, which matter only if a refund is requested, pending or has failed.
var OnHold = orders.Condition(`shipped_at IS NULL AND EXISTS (
	SELECT
	FROM payments p
	WHERE p.order_id = orders.id AND (
		` + settlementRequested + ` OR ` + voidRequested + ` OR ` + partialCaptureRequested + `
		OR CASE WHEN EXISTS (SELECT FROM refunds WHERE order_id = orders.id AND state <> 'succeeded')
			OR ` + refundRequested + `
		THEN
			orders.state = 'paid'
			AND ` + fullyRefunded("orders.id", refundScope{pending: true, owed: true, unapproved: true}) + `
			AND NOT ` + fullyRefunded("orders.id", refundScope{}) + `
		END
	)
	OFFSET 0 -- keeps this a lookup for each order
)`)

// syncStock makes a paid order that has not shipped hold its stock unless it is fully refunded or has lost a dispute.
// Call it after each change to its payments, refunds or disputes.
func syncStock(ctx context.Context, tx pgx.Tx, orderID int64) error {
	order, err := orders.Lock(ctx, tx, orderID)
	if err != nil || order.State != orders.Paid || order.Shipment.State == orders.Shipped {
		return err
	}
	refunded, err := isFullyRefunded(ctx, tx, orderID, refundScope{})
	if err != nil {
		return err
	}
	disputes, err := DisputesByOrder(ctx, tx, orderID)
	if err != nil {
		return err
	}
	if refunded || slices.ContainsFunc(disputes[orderID], func(d Dispute) bool { return d.State == "lost" }) {
		return orders.ReleaseStock(ctx, tx, orderID)
	}
	return orders.RestoreStock(ctx, tx, orderID)
}
