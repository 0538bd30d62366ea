package payments

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"once"
	"once/oncestripe"
	"shop/internal/orders"
)

// Conditions on a paid order: refunds cover all its payments other than tips.
const (
	refundedInFull      = paymentsCoveredBy + `r.state = 'succeeded'))`
	beingRefundedInFull = paymentsCoveredBy + `r.state <> 'failed'))` // also counts pending refunds

	paymentsCoveredBy = `NOT EXISTS (
		SELECT
		FROM payments p
		WHERE p.order_id = orders.id AND p.purpose <> 'tip' AND p.amount > (
			SELECT coalesce(sum(r.amount), 0)
			FROM refunds r
			WHERE r.order_id = p.order_id AND r.payment_id = p.id AND `
)

// Unshipped selects the orders that are authorized or paid, and not shipped, fully refunded or lost in a dispute.
const Unshipped orders.Condition = `shipped_at IS NULL AND state IN ('authorized', 'paid')
	AND (state = 'authorized' OR NOT ` + beingRefundedInFull + `)
	AND NOT EXISTS (SELECT FROM disputes d WHERE d.order_id = orders.id AND d.state = 'lost')`

// syncStock makes a paid order that has not shipped hold its stock unless it is fully refunded. Call it after each
// change to its payments or refunds.
func syncStock(ctx context.Context, tx pgx.Tx, orderID int64) error {
	order, err := orders.Lock(ctx, tx, orderID)
	if err != nil || order.State != orders.Paid || order.Shipment.State == orders.Shipped {
		return err
	}
	refunded, err := orderMatches(ctx, tx, orderID, refundedInFull)
	if err != nil {
		return err
	}
	if refunded {
		return orders.ReleaseStock(ctx, tx, orderID)
	}
	return orders.RestoreStock(ctx, tx, orderID)
}

// releaseStockIfCardIsUnknown makes a charge that is stuck because Stripe does not know its card release the order's
// stock. The API keys may be wrong, but anyone can also invent a card, and must not hold stock with it.
func releaseStockIfCardIsUnknown(cause error, orderID int64) {
	stuck, isStuck := errors.AsType[*once.StuckError](cause)
	if !isStuck {
		return
	}
	e := oncestripe.AsError(cause)
	if e.Code != "resource_missing" || e.Param != "payment_method" && e.Param != "confirmation_token" {
		return
	}
	stuck.OnCommit = func(ctx context.Context, tx pgx.Tx) error {
		order, err := orders.Lock(ctx, tx, orderID)
		if err != nil {
			return err
		}
		if order.State != orders.Placed {
			return nil
		}
		return orders.ReleaseStock(ctx, tx, orderID)
	}
}

func orderMatches(ctx context.Context, tx pgx.Tx, orderID int64, c orders.Condition) (ok bool, err error) {
	if err := tx.QueryRow(ctx, `SELECT `+string(c)+` FROM orders WHERE id = $1`, orderID).Scan(&ok); err != nil {
		return false, fmt.Errorf("checking the refunds of order %d: %w", orderID, err)
	}
	return ok, nil
}
