package orders

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

// Store keeps products, carts and orders in PostgreSQL.
type Store struct{ pool *pgxpool.Pool }

// NewStore returns a store on a pool.
func NewStore(pool *pgxpool.Pool) *Store { return &Store{pool: pool} }

// querier is what a pool and a transaction have in common.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

const productColumns = `sku, name, tagline, description, price, currency`

func scanProduct(row pgx.CollectableRow) (p Product, err error) {
	err = row.Scan(&p.SKU, &p.Name, &p.Tagline, &p.Description, &p.Price.Amount, &p.Price.Currency)
	return p, err
}

// Products returns the catalogue in its order.
func (s *Store) Products(ctx context.Context) ([]Product, error) {
	rows, _ := s.pool.Query(ctx, `SELECT `+productColumns+` FROM products ORDER BY position, sku`)
	products, err := pgx.CollectRows(rows, scanProduct)
	if err != nil {
		return nil, fmt.Errorf("reading the catalogue: %w", err)
	}
	return products, nil
}

// Product reads one product; a NotFound error when there is none.
func (s *Store) Product(ctx context.Context, sku string) (Product, error) {
	return getProduct(ctx, s.pool, sku)
}

func getProduct(ctx context.Context, q querier, sku string) (Product, error) {
	rows, _ := q.Query(ctx, `SELECT `+productColumns+` FROM products WHERE sku = $1`, sku)
	p, err := pgx.CollectExactlyOneRow(rows, scanProduct)
	if errors.Is(err, pgx.ErrNoRows) {
		return Product{}, apperr.New(apperr.NotFound, "We do not sell that.")
	}
	if err != nil {
		return Product{}, fmt.Errorf("reading product %s: %w", sku, err)
	}
	return p, nil
}

func upsertProduct(ctx context.Context, q querier, p Product, position int) error {
	if _, err := q.Exec(ctx, `INSERT INTO products (sku, name, tagline, description, price, currency, position)
		VALUES (@sku, @name, @tagline, @description, @price, @currency, @position)
		ON CONFLICT (sku) DO UPDATE SET name = @name, tagline = @tagline, description = @description, price = @price,
			currency = @currency, position = @position
		WHERE (products.*) IS DISTINCT FROM (@sku, @name, @tagline, @description, @price::bigint, @currency, @position::integer)`,
		pgx.NamedArgs{"sku": p.SKU, "name": p.Name, "tagline": p.Tagline, "description": p.Description,
			"price": p.Price.Amount, "currency": p.Price.Currency, "position": position}); err != nil {
		return fmt.Errorf("writing product %s: %w", p.SKU, err)
	}
	return nil
}

func insertOrder(ctx context.Context, tx pgx.Tx, publicID string, d Draft) (Order, error) {
	o := Order{PublicID: publicID, Merchant: cmp.Or(d.Merchant, House), Email: d.Buyer.Email, Name: d.Buyer.Name, Total: d.Total, State: Placed}
	o.Taken.Currency = o.Total.Currency
	if err := tx.QueryRow(ctx, `INSERT INTO orders (public_id, merchant, checkout_token, email, name, currency, total)
		VALUES (@public_id, @merchant, @token, @email, @name, @currency, @total) RETURNING id, placed_at`, pgx.NamedArgs{
		"public_id": publicID, "merchant": o.Merchant, "token": d.Token, "email": o.Email, "name": o.Name, "currency": o.Total.Currency,
		"total": o.Total.Amount}).Scan(&o.ID, &o.PlacedAt); err != nil {
		return Order{}, fmt.Errorf("inserting an order: %w", err)
	}
	n := len(d.Lines)
	skus, names, prices, quantities := make([]string, n), make([]string, n), make([]int64, n), make([]int, n)
	for i, l := range d.Lines {
		skus[i], names[i], prices[i], quantities[i] = l.Product.SKU, l.Product.Name, l.Product.Price.Amount, l.Quantity
		o.Lines = append(o.Lines, Line{SKU: l.Product.SKU, Name: l.Product.Name, UnitPrice: l.Product.Price,
			Quantity: l.Quantity, Total: l.Total})
	}
	if err := postgres.ExecLate(ctx, tx, `INSERT INTO order_lines (order_id, line, sku, name, unit_price, quantity)
		SELECT $1, line, sku, name, price, quantity
		FROM unnest($2::text[], $3::text[], $4::bigint[], $5::integer[]) WITH ORDINALITY AS l (sku, name, price, quantity, line)`,
		o.ID, skus, names, prices, quantities); err != nil {
		return Order{}, fmt.Errorf("inserting the lines of order %d: %w", o.ID, err)
	}
	return o, nil
}

// Order reads an order by its public id; a NotFound error when there is none.
func (s *Store) Order(ctx context.Context, publicID string) (Order, error) {
	return getOrder(ctx, s.pool, "public_id = $1", publicID)
}

// OrderOf reads the order that was placed by the form with a checkout token; a NotFound
// error when none was.
func (s *Store) OrderOf(ctx context.Context, checkoutToken string) (Order, error) {
	return getOrder(ctx, s.pool, "checkout_token = $1", checkoutToken)
}

// OrderByID reads an order by its number; a NotFound error when there is none.
func (s *Store) OrderByID(ctx context.Context, id int64) (Order, error) {
	return getOrder(ctx, s.pool, "id = $1", id)
}

func findByToken(ctx context.Context, tx pgx.Tx, token string) (Order, bool, error) {
	o, err := getOrder(ctx, tx, "checkout_token = $1", token)
	if apperr.KindOf(err) == apperr.NotFound {
		return Order{}, false, nil
	}
	return o, err == nil, err
}

const orderColumns = `id, public_id, merchant, email, name, currency, total, state, coalesce(state_reason, ''), placed_at, paid_at, taken`

func scanOrder(row pgx.CollectableRow) (o Order, err error) {
	err = row.Scan(&o.ID, &o.PublicID, &o.Merchant, &o.Email, &o.Name, &o.Total.Currency, &o.Total.Amount, &o.State, &o.Reason,
		&o.PlacedAt, &o.PaidAt, &o.Taken.Amount)
	o.Taken.Currency = o.Total.Currency
	return o, err
}

func getOrder(ctx context.Context, q querier, where string, arg any) (Order, error) {
	rows, _ := q.Query(ctx, `SELECT `+orderColumns+` FROM orders WHERE `+where, arg)
	o, err := pgx.CollectExactlyOneRow(rows, scanOrder)
	if errors.Is(err, pgx.ErrNoRows) {
		return Order{}, apperr.New(apperr.NotFound, "There is no such order.")
	}
	if err != nil {
		return Order{}, fmt.Errorf("reading order %v: %w", arg, err)
	}
	rows, _ = q.Query(ctx, `SELECT sku, name, unit_price, quantity FROM order_lines WHERE order_id = $1 ORDER BY line`, o.ID)
	o.Lines, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (l Line, err error) {
		if err = row.Scan(&l.SKU, &l.Name, &l.UnitPrice.Amount, &l.Quantity); err != nil {
			return l, err
		}
		l.UnitPrice.Currency = o.Total.Currency
		l.Total, err = l.UnitPrice.Times(int64(l.Quantity))
		return l, err
	})
	if err != nil {
		return Order{}, fmt.Errorf("reading the lines of order %d: %w", o.ID, err)
	}
	return o, nil
}

// moveOrder takes an order that is in one of the states from to one that is not paid.
func moveOrder(ctx context.Context, tx pgx.Tx, id int64, to State, reason string, from ...State) error {
	tag, err := tx.Exec(ctx, `UPDATE orders SET state = @to, state_reason = nullif(@reason, ''),
		paid_at = NULL WHERE id = @id AND state = ANY(@from)`,
		pgx.NamedArgs{"to": to, "reason": reason, "id": id, "from": from})
	if err != nil {
		return fmt.Errorf("marking order %d as %s: %w", id, to, err)
	}
	if tag.RowsAffected() == 0 {
		return fmt.Errorf("marking order %d as %s: it is in none of the states %v", id, to, from)
	}
	return nil
}

// payOrder makes an order that is in one of the states from a paid one, from the
// first time on, and adds to what has been taken of its total, which it returns.
// The schema refuses to take more than that.
func payOrder(ctx context.Context, tx pgx.Tx, id, amount int64, from ...State) (total int64, err error) {
	err = tx.QueryRow(ctx, `UPDATE orders SET state = 'paid', state_reason = NULL, paid_at = coalesce(paid_at, clock_timestamp()),
		taken = taken + @amount WHERE id = @id AND state = ANY(@from) RETURNING total`,
		pgx.NamedArgs{"amount": amount, "id": id, "from": from}).Scan(&total)
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, fmt.Errorf("taking %d for order %d: it is in none of the states %v", amount, id, from)
	}
	if err != nil {
		return 0, fmt.Errorf("taking %d for order %d: %w", amount, id, err)
	}
	return total, nil
}
