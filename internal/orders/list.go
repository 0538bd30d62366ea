package orders

import (
	"context"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Condition is SQL about a row of orders. It lets another package filter by its own tables. It must not contain input.
type Condition string

// Filter selects orders. Empty fields match every order.
type Filter struct {
	IDs       []int64
	PublicIDs []string
	Merchant  string
	State     State
	Email     string // in any form that checkout accepts, and in any letter case
	Text      string // an order number, a public ID, an email address, or else the beginning of the buyer's name
	Condition Condition
	After     int64 // number of the last order on the previous page
	Limit     int   // required by List
}

func (f Filter) where() (string, pgx.NamedArgs) {
	where := "true"
	if f.IDs != nil {
		where += " AND id = ANY(@ids)"
	}
	if f.PublicIDs != nil {
		where += " AND public_id = ANY(@public_ids)"
	}
	if f.Merchant != "" {
		where += " AND merchant = @merchant"
	}
	if f.State != "" {
		where += " AND state = @state"
		if f.State != Paid {
			where += " AND state <> 'paid'" // lets a generic plan use the partial index
		}
	}
	if f.Email != "" {
		where += " AND lower(email) = lower(@email)"
	}
	if f.Condition != "" {
		where += " AND (" + string(f.Condition) + ")"
	}
	if f.After > 0 {
		where += " AND id < @after"
	}

	text := parseSearch(f.Text)
	if text.condition != "" {
		where += " AND " + text.condition
	}
	return where, pgx.NamedArgs{
		"merchant": f.Merchant, "state": f.State, "email": StoredEmail(f.Email), "text": text.value,
		"name": text.name, "last_character": string(unicode.MaxRune),
		"ids": f.IDs, "public_ids": f.PublicIDs, "after": f.After, "limit": f.Limit,
	}
}

func (f Filter) query(columns string) (string, pgx.NamedArgs) {
	where, args := f.where()
	if parseSearch(f.Text).byName() {
		return f.nameQuery(columns), args
	}
	order := postgres.NewestFirst("orders.id", f.PublicIDs != nil || f.Email != "" || strings.TrimSpace(f.Text) != "")
	return `SELECT ` + columns + ` FROM orders WHERE ` + where + order + ` LIMIT @limit`, args
}

// List returns the orders that match f, newest first.
func (s *Store) List(ctx context.Context, f Filter) ([]Order, error) {
	sql, args := f.query(columnsWithLines)
	rows, _ := s.pool.Query(ctx, sql, args)
	list, err := pgx.CollectRows(rows, scanOrder)
	if err != nil {
		return nil, fmt.Errorf("listing orders: %w", err)
	}
	return list, nil
}

// Count returns the number of orders that match f, across all pages. Above 10,000 it is an estimate.
func (s *Store) Count(ctx context.Context, f Filter) (n int64, exact bool, err error) {
	f.After = 0
	where, args := f.where()
	if n, exact, err = postgres.CountUpTo(ctx, s.pool, `SELECT FROM orders WHERE `+where, args); err != nil {
		return 0, false, fmt.Errorf("counting orders: %w", err)
	}
	return n, exact, nil
}

// Numbers returns the subject IDs of the orders that match f, newest first. The slice is not nil.
func Numbers(ctx context.Context, db postgres.DB, f Filter) ([]string, error) {
	sql, args := f.query("id::text")
	rows, _ := db.Query(ctx, sql, args)
	ids, err := pgx.AppendRows([]string{}, rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("searching orders: %w", err)
	}
	return ids, nil
}

// IDsByPublicID returns the order number for each public ID. Unknown IDs are omitted.
func IDsByPublicID(ctx context.Context, db postgres.DB, publicIDs []string) (map[string]int64, error) {
	var (
		publicID string
		id       int64
		ids      = map[string]int64{}
	)
	rows, _ := db.Query(ctx, `SELECT public_id, id FROM orders WHERE public_id = ANY($1)`, publicIDs)
	_, err := pgx.ForEachRow(rows, []any{&publicID, &id}, func() error { ids[publicID] = id; return nil })
	if err != nil {
		return nil, fmt.Errorf("reading order numbers: %w", err)
	}
	return ids, nil
}

// Ref is a summary of an order.
type Ref struct {
	ID       int64
	PublicID string
	Merchant string
	Total    money.Money
}

// Refs returns summaries by order number. Unknown numbers are omitted.
func Refs(ctx context.Context, db postgres.DB, ids []int64) (map[int64]Ref, error) {
	rows, _ := db.Query(ctx, `SELECT id, public_id, merchant, total, currency FROM orders WHERE id = ANY($1)`, ids)
	var ref Ref
	refs := map[int64]Ref{}
	fields := []any{&ref.ID, &ref.PublicID, &ref.Merchant, &ref.Total.Amount, &ref.Total.Currency}
	if _, err := pgx.ForEachRow(rows, fields, func() error { refs[ref.ID] = ref; return nil }); err != nil {
		return nil, fmt.Errorf("reading order summaries: %w", err)
	}
	return refs, nil
}

// Unpaid is an order in the PaymentFailed state.
type Unpaid struct {
	ID       int64
	PublicID string
	PlacedAt time.Time
}

// UnpaidBefore returns up to limit unpaid orders placed before cutoff, by ascending number starting above after.
// It returns only the latest order per email address, so that fake orders cannot flood an inbox with reminders.
func (s *Store) UnpaidBefore(
	ctx context.Context, db postgres.DB, cutoff time.Time, after int64, limit int,
) ([]Unpaid, error) {
	rows, _ := db.Query(ctx, `
		SELECT id, public_id, placed_at
		FROM orders o
		WHERE state = 'payment_failed' AND placed_at < $1 AND id > $2 AND NOT EXISTS (
			SELECT FROM orders later
			WHERE lower(later.email) = lower(o.email) AND later.id > o.id
				AND later.state = 'payment_failed' AND later.placed_at < $1
		)
		ORDER BY id
		LIMIT $3`, cutoff, after, limit)
	unpaid, err := pgx.CollectRows(rows, pgx.RowToStructByName[Unpaid])
	if err != nil {
		return nil, fmt.Errorf("listing unpaid orders: %w", err)
	}
	return unpaid, nil
}
