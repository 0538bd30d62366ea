package orders

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// MaxStock is the largest stock that SetStock accepts.
const MaxStock = 1_000_000_000

// SetStock sets the units of a product that are available to sell, not counting those that orders have reserved.
// A nil stock stops tracking. A transaction that changes several products must do so in byte order of their SKUs, as
// orders do, or it can deadlock with them.
func SetStock(ctx context.Context, tx pgx.Tx, sku string, stock *int) error {
	if stock != nil && (*stock < 0 || *stock > MaxStock) {
		return invalidField("stock", fmt.Sprintf("Enter a stock from 0 to %d.", MaxStock))
	}
	_, err := tx.Exec(ctx, `
		UPDATE products
		SET stock = $2, supplied = supplied + coalesce($2::int, 0) - coalesce(stock, 0)
		WHERE sku = $1 AND stock IS DISTINCT FROM $2`, sku, stock)
	if err != nil {
		return fmt.Errorf("setting the stock of %s: %w", sku, err)
	}
	return nil
}
