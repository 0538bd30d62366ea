package payments

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"shop/internal/orders"
)

// syncStock makes a paid order that has not shipped hold its stock unless all its payments, other than tips, have been
// refunded. Call it after each change to those amounts. A pending refund does not count, because it may still fail.
func syncStock(ctx context.Context, tx pgx.Tx, orderID int64) error {
	order, err := orders.Lock(ctx, tx, orderID)
	if err != nil || order.State != orders.Paid || order.Shipment.State == orders.Shipped {
		return err
	}
	all, err := queryPayments(ctx, tx, "p.order_id = $1 AND p.purpose <> $2", orderID, Tip)
	if err != nil {
		return err
	}
	kept := func(p Payment) bool { return p.Amount.Amount > p.Refunded.Amount-p.RefundPending.Amount }
	if slices.ContainsFunc(all, kept) {
		return orders.RetakeStock(ctx, tx, orderID)
	}
	return orders.ReturnStock(ctx, tx, orderID)
}
