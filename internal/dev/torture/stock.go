package torture

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path"

	"github.com/jackc/pgx/v5"

	"shop/internal/orders"
	"shop/internal/platform/postgres"
)

// scarceSKU sells out early in a run. It is ordered only through the API, which replays an out-of-stock response.
// The storefront does not, so a delayed duplicate of a refused checkout could still succeed.
const scarceSKU = "wall-clock"

// initialStock lists the tracked products. They are few, because a frozen process can hold a product's lock.
var initialStock = map[string]int{scarceSKU: 10, "wool-blanket": orders.MaxStock}

func (r *run) setStock(ctx context.Context) error {
	return postgres.InTx(ctx, r.pool, func(tx pgx.Tx) error {
		for sku, stock := range initialStock {
			if err := orders.SetStock(ctx, tx, sku, &stock); err != nil {
				return err
			}
		}
		return nil
	})
}

func (r response) outOfStock() bool {
	var problem struct{ Type string }
	return r.status == http.StatusConflict && json.Unmarshal(r.body, &problem) == nil &&
		path.Base(problem.Type) == orders.TypeOutOfStock
}

// checkStock requires that the units gone from stock are those of the purchases that succeeded or are in progress,
// unless they were fully refunded, or lost a dispute, before shipping.
func (a *auditor) checkStock(ctx context.Context) error {
	var stock map[string]int
	var holders map[string]bool // by email address
	err := a.pool.QueryRow(ctx, `
		SELECT (SELECT json_object_agg(sku, stock) FROM products), json_object_agg(email, true)
		FROM orders o
		WHERE state IN ('placed', 'authorized', 'needs_review') OR shipped_at IS NOT NULL
			OR NOT EXISTS (SELECT FROM disputes WHERE order_id = o.id AND state = 'lost') AND amount_captured > (
				SELECT coalesce(sum(r.amount), 0)
				FROM refunds r
				JOIN payments p ON p.id = r.payment_id
				WHERE r.order_id = o.id AND r.state = 'succeeded' AND p.purpose <> 'tip'
			)`).Scan(&stock, &holders)
	if err != nil {
		return fmt.Errorf("reading stock: %w", err)
	}

	taken := map[string]int{}
	for _, p := range a.history.purchases.all() {
		if holders[p.email] {
			taken[p.product.SKU] += p.quantity
		}
	}
	for sku, initial := range initialStock {
		if taken[sku] > initial || stock[sku] != initial-taken[sku] {
			a.fail(&a.report.WrongStock, "%s has %d of %d left, but %d ordered", sku, stock[sku], initial, taken[sku])
		}
	}
	return nil
}
