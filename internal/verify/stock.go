package verify

import (
	"context"
	"strconv"

	"github.com/jackc/pgx/v5"
)

var stockCheck = check{
	Invariant: Invariant{StockIsConserved, "Stock is conserved",
		"Every unit supplied is either available or belongs to one open or paid order."},
	count:   `SELECT count(*) FROM products WHERE stock IS NOT NULL OR supplied <> 0`,
	queries: []string{unbalancedStock, wrongAllocations},
	extra:   (*snapshot).noteShortOrders,
}

// unbalancedStock has to cover all history. It needs only the index of reserved lines.
const unbalancedStock = `
	SELECT 'product ' || sku,
		format('%s units were supplied, but %s are available and %s are reserved or sold',
			supplied, coalesce(stock, 0), coalesce(units, 0)),
		false
	FROM products
	LEFT JOIN (
		SELECT sku, sum(quantity) AS units
		FROM order_lines
		WHERE allocation = 'reserved'
		GROUP BY sku
	) l USING (sku)
	WHERE supplied <> coalesce(stock, 0) + coalesce(units, 0)`

// recentLines selects the lines of orders that were placed or paid in the period being checked.
const recentLines = `
	FROM orders o
	JOIN order_lines l ON l.order_id = o.id
	WHERE (o.placed_at >= @since OR o.paid_at >= @since)`

const wrongAllocations = `
	SELECT 'order ' || o.id, format('is %s, but its stock of %s is %s', o.state, l.sku, l.allocation), false` +
	recentLines + ` AND CASE
		WHEN o.state IN ('payment_failed', 'expired', 'canceled') THEN allocation = 'reserved'
		WHEN allocation IS NULL THEN false
		WHEN o.state = 'placed' AND EXISTS ( -- before 0.3.0, a stuck charge released its order's stock
			SELECT
			FROM operations
			JOIN operation_events e USING (op_key)
			WHERE subject_type = 'order' AND subject_id = o.id::text AND e.type = 'stuck'
		) THEN false
		WHEN o.state = 'paid' AND o.shipped_at IS NULL
			AND EXISTS (SELECT FROM disputes WHERE order_id = o.id AND state = 'lost') THEN allocation <> 'released'
		WHEN o.state = 'paid' AND o.shipped_at IS NULL AND NOT EXISTS (
			SELECT
			FROM payments p
			WHERE p.order_id = o.id AND p.purpose <> 'tip' AND p.amount - p.repaid > (
				SELECT coalesce(sum(amount), 0)
				FROM refunds
				WHERE order_id = o.id AND payment_id = p.id AND state = 'succeeded'
			)
		) THEN allocation <> 'released' -- fully refunded before shipping
		ELSE allocation = 'released'
	END`

// noteShortOrders lists late payments that found no stock. They took no units, so they are not violations.
func (s *snapshot) noteShortOrders(ctx context.Context, r *Result) (err error) {
	rows, _ := s.tx.Query(ctx, `
		SELECT format('order %s is %s without stock of %s', o.id, o.state, l.sku)`+recentLines+`
			AND allocation = 'short' AND o.state IN ('authorized', 'paid', 'needs_review')
		ORDER BY o.id DESC, l.line
		LIMIT `+strconv.Itoa(maxListed), s.args)
	r.Notes, err = pgx.AppendRows(r.Notes, rows, pgx.RowTo[string])
	return err
}
