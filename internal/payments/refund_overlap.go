package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// A merchant who sees that one of our refunds is stuck may refund the customer in Stripe instead. If ours then succeeds
// too, the customer is refunded twice. The shop cannot know whether one refund was meant to replace the other, so this
// file reports the overlap and does not prevent it.

// warnIfRepeated raises an alert if r, which is being imported, was made in Stripe while one of our refunds of the
// payment was unfinished or awaited approval. Ours may have succeeded since. The caller has locked the order's
// payments.
func warnIfRepeated(ctx context.Context, tx pgx.Tx, pay Payment, r *sdk.Refund) error {
	// A refund of the whole payment leaves no room for ours, and one with our metadata is reviewed as a duplicate.
	if stripe.Unsuccessful(r) || r.Amount >= pay.Amount.Amount || stripe.OperationOf(r) != "" {
		return nil
	}
	// Stripe dates r in whole seconds, so if our refund finished in the same second, either may have come first. That
	// counts as an overlap only if ours was retried, because otherwise nobody can have seen it fail. A refund that was
	// recovered after a restore is left out, because its times are those of the recovery.
	second := time.Unix(r.Created, 0)
	ours, found, err := queryRefund(ctx, tx, `
		r.order_id = $1 AND r.payment_id = $2 AND r.op_key IS NOT NULL AND r.requested_by <> $3 AND r.state <> 'failed'
			AND (r.created_at < $5 OR EXISTS (
				SELECT
				FROM refund_approvals
				WHERE op_key = p.op_key AND state = 'approved' AND requested_at < $5 AND decided_at >= $4
			))
			AND (r.state = 'requested' OR r.finalized_at >= $5
				OR r.finalized_at >= $4 AND (SELECT attempts FROM once_operations WHERE op_key = r.op_key) > 1)
		ORDER BY r.id`, pay.OrderID, pay.ID, actorRecovery, second, second.Add(time.Second))
	if err != nil || !found {
		return err
	}
	return alerts.Raise(ctx, tx, alerts.Alert{
		Code: "refund_possibly_repeated", OrderID: pay.OrderID, TTL: alerts.UntilDismissed,
		Message: fmt.Sprintf("Order %d was refunded %s in Stripe while the shop's own refund of %s was unfinished. "+
			"If both were for the same thing, abandon the shop's refund. If that has already succeeded, the customer "+
			"was refunded twice.", pay.OrderID, amountOf(r), ours.Amount),
	})
}

// RefundedInStripeSince returns the total of a payment's refunds that were made in Stripe, have not failed, and were
// recorded after the request for the refund with the given key.
func RefundedInStripeSince(ctx context.Context, db postgres.DB, key once.Key) (money.Money, error) {
	total, _, err := firstRow(collectRows(ctx, db, "summing later refunds", pgx.RowToStructByPos[money.Money], `
		SELECT sum(r.amount)::bigint, ours.currency
		FROM refunds ours
		JOIN refunds r ON r.order_id = ours.order_id AND r.payment_id = ours.payment_id AND r.id > ours.id
		WHERE ours.op_key = $1 AND r.op_key IS NULL AND r.state <> 'failed'
		GROUP BY ours.currency`, key))
	return total, err
}
