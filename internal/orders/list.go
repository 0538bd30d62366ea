package orders

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
)

// Filter selects orders for a list, newest first. Empty fields do not filter.
type Filter struct {
	State State
	// Text is an order's number or public id, or the e-mail address of its buyer.
	Text  string
	After int64 // only numbers below it; 0 starts at the newest
	Limit int
}

// where turns a filter into a condition. What a partial index is about stands
// in the text, because a parameter would keep the index from being used.
func (f Filter) where() (string, pgx.NamedArgs) {
	conditions := []string{"true"}
	if f.State != "" {
		conditions = append(conditions, "state = @state")
		if f.State != Paid {
			conditions = append(conditions, "state <> 'paid'")
		}
	}
	text := strings.TrimSpace(f.Text)
	number, err := strconv.ParseInt(strings.TrimPrefix(text, "#"), 10, 64)
	switch {
	case text == "":
	case err == nil:
		conditions = append(conditions, "id = @number")
	case strings.HasPrefix(text, "ord_"):
		conditions = append(conditions, "public_id = @text")
	default:
		conditions = append(conditions, "lower(email) = lower(@text)")
	}
	return strings.Join(conditions, " AND "), pgx.NamedArgs{"state": f.State, "number": number, "text": text, "after": f.After, "limit": f.Limit}
}

// listSQL is the statement of ListAll, for it and for the test of its plans.
func (f Filter) listSQL() (string, pgx.NamedArgs) {
	where, args := f.where()
	if f.After > 0 {
		where += " AND id < @after"
	}
	return `SELECT id, public_id, email, name, currency, total, state, coalesce(state_reason, ''), placed_at, paid_at
		FROM orders WHERE ` + where + ` ORDER BY id DESC LIMIT @limit`, args
}

// ListAll returns the orders of a filter, of every merchant, without their lines.
func (s *Store) ListAll(ctx context.Context, f Filter) ([]Order, error) {
	sql, args := f.listSQL()
	rows, _ := s.pool.Query(ctx, sql, args)
	found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (o Order, err error) {
		err = row.Scan(&o.ID, &o.PublicID, &o.Email, &o.Name, &o.Total.Currency, &o.Total.Amount, &o.State, &o.Reason, &o.PlacedAt, &o.PaidAt)
		return o, err
	})
	if err != nil {
		return nil, fmt.Errorf("listing orders: %w", err)
	}
	return found, nil
}

// Count says how many orders a filter selects; exact is false for the
// planner's estimate, which is told above 10,000.
func (s *Store) Count(ctx context.Context, f Filter) (n int64, exact bool, err error) {
	where, args := f.where()
	n, exact, err = postgres.CountUpTo(ctx, s.pool, `SELECT FROM orders WHERE `+where, args)
	if err != nil {
		return 0, false, fmt.Errorf("counting orders: %w", err)
	}
	return n, exact, nil
}
