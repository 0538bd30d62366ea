package orders

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
)

// MerchantOrder reads an order of a merchant by its public id. An order of
// another merchant is a NotFound error like one that does not exist: who may
// not see it learns nothing.
func (s *Store) MerchantOrder(ctx context.Context, merchant, publicID string) (Order, error) {
	o, err := s.Order(ctx, publicID)
	if err == nil && o.Merchant != merchant {
		return Order{}, apperr.New(apperr.NotFound, "There is no such order.")
	}
	return o, err
}

// ListFilter selects orders of one merchant for a list, newest first. Empty
// fields do not filter.
type ListFilter struct {
	Merchant string // required
	State    State
	Email    string // of the buyer; upper and lower case are the same
	After    string // public id of the last order of the page before
	Limit    int
}

// listSQL is the statement of List, for it and for the test of its plans. What does
// not filter is left out: a condition that may be none keeps an index from being used.
func (f ListFilter) listSQL(before int64) (string, pgx.NamedArgs) {
	where := "merchant = @merchant AND id < @before"
	if f.State != "" {
		where += " AND state = @state"
		if f.State != Paid {
			where += " AND state <> 'paid'" // what its index is about
		}
	}
	if f.Email != "" {
		where += " AND lower(email) = lower(@email)"
	}
	return `SELECT ` + orderColumns + ` FROM orders WHERE ` + where + ` ORDER BY id DESC LIMIT @limit`,
		pgx.NamedArgs{"merchant": f.Merchant, "before": before, "state": f.State, "email": f.Email, "limit": f.Limit}
}

// List returns orders with their lines. A NotFound error says that After is no
// order of this merchant.
func (s *Store) List(ctx context.Context, f ListFilter) ([]Order, error) {
	before := int64(1<<63 - 1)
	if f.After != "" {
		last, err := s.MerchantOrder(ctx, f.Merchant, f.After)
		if err != nil {
			return nil, err
		}
		before = last.ID
	}
	sql, args := f.listSQL(before)
	rows, _ := s.pool.Query(ctx, sql, args)
	list, err := pgx.CollectRows(rows, scanOrder)
	if err != nil {
		return nil, fmt.Errorf("listing the orders of %s: %w", f.Merchant, err)
	}
	return list, s.addLines(ctx, list)
}

// addLines reads the lines of several orders in one statement.
func (s *Store) addLines(ctx context.Context, list []Order) error {
	byID := map[int64]*Order{}
	ids := make([]int64, len(list))
	for i := range list {
		ids[i], byID[list[i].ID] = list[i].ID, &list[i]
	}
	rows, _ := s.pool.Query(ctx, `SELECT order_id, sku, name, unit_price, quantity FROM order_lines
		WHERE order_id = ANY($1) ORDER BY order_id, line`, ids)
	var id int64
	var l Line
	if _, err := pgx.ForEachRow(rows, []any{&id, &l.SKU, &l.Name, &l.UnitPrice.Amount, &l.Quantity}, func() (err error) {
		o := byID[id]
		l.UnitPrice.Currency = o.Total.Currency
		l.Total, err = l.UnitPrice.Times(int64(l.Quantity))
		o.Lines = append(o.Lines, l)
		return err
	}); err != nil {
		return fmt.Errorf("reading the lines of %d orders: %w", len(list), err)
	}
	return nil
}
