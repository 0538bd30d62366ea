package orders

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/money"
)

// Ref is what others need to name an order.
type Ref struct {
	ID       int64
	PublicID string
	Merchant string
	Total    money.Money
}

// Refs reads the names of orders by their numbers, on a connection that the
// caller holds. An order that is not there is left out.
func Refs(ctx context.Context, tx pgx.Tx, ids []int64) (map[int64]Ref, error) {
	refs := map[int64]Ref{}
	var r Ref
	rows, _ := tx.Query(ctx, `SELECT id, public_id, merchant, total, currency FROM orders WHERE id = ANY($1)`, ids)
	if _, err := pgx.ForEachRow(rows, []any{&r.ID, &r.PublicID, &r.Merchant, &r.Total.Amount, &r.Total.Currency}, func() error {
		refs[r.ID] = r
		return nil
	}); err != nil {
		return nil, fmt.Errorf("reading the names of %d orders: %w", len(ids), err)
	}
	return refs, nil
}
