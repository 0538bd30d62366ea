package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/platform/money"
)

// Reader tells what is in the books.
type Reader struct{ pool *pgxpool.Pool }

// NewReader returns a reader on a pool.
func NewReader(pool *pgxpool.Pool) *Reader { return &Reader{pool: pool} }

// ListFilter selects rows for a list, newest first. Empty fields do not filter.
type ListFilter struct {
	OrderID int64
	State   string // of refunds: requested, succeeded or failed; of payments: authorized, captured or canceled
	After   int64  // only ids below it; 0 starts at the newest
	Limit   int
}

// Booked is a payment in the books, with what of it has been asked back.
type Booked struct {
	ID          int64
	PublicID    string // pay_…
	State       string // authorized, captured or canceled
	Authorized  money.Money
	OrderID     int64
	OpKey       operations.Key
	ProviderRef string
	Purpose     string
	Amount      money.Money // taken
	Refunded    money.Money // on its way back, or back already
	Returning   money.Money // the part of it that is on its way
	CreatedAt   time.Time
}

// where is the condition of a list. alias names the table.
func (f ListFilter) where(alias string) (string, pgx.NamedArgs) {
	where := "true"
	if f.OrderID > 0 {
		where += " AND " + alias + ".order_id = @order"
	}
	if f.State != "" {
		where += " AND " + alias + ".state = @state"
	}
	if f.After > 0 {
		where += " AND " + alias + ".id < @after"
	}
	return where, pgx.NamedArgs{"order": f.OrderID, "state": f.State, "after": f.After, "limit": f.Limit}
}

func (f ListFilter) paymentsSQL() (string, pgx.NamedArgs) {
	where, args := f.where("p")
	return `SELECT p.id, p.order_id, p.op_key, p.provider_ref, p.purpose, p.amount, p.currency, p.created_at, p.public_id, p.state, p.authorized,
		(SELECT coalesce(sum(r.amount), 0) FROM refunds r WHERE r.order_id = p.order_id AND r.payment_id = p.id AND r.state <> 'failed'),
		(SELECT coalesce(sum(r.amount), 0) FROM refunds r WHERE r.order_id = p.order_id AND r.payment_id = p.id AND r.state = 'requested')
		FROM payments p WHERE ` + where + ` ORDER BY p.id DESC LIMIT @limit`, args
}

// Payments lists what was paid.
func (r *Reader) Payments(ctx context.Context, f ListFilter) ([]Booked, error) {
	sql, args := f.paymentsSQL()
	rows, _ := r.pool.Query(ctx, sql, args)
	found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (p Booked, err error) {
		err = row.Scan(&p.ID, &p.OrderID, &p.OpKey, &p.ProviderRef, &p.Purpose, &p.Amount.Amount, &p.Amount.Currency, &p.CreatedAt,
			&p.PublicID, &p.State, &p.Authorized.Amount, &p.Refunded.Amount, &p.Returning.Amount)
		p.Refunded.Currency, p.Returning.Currency, p.Authorized.Currency = p.Amount.Currency, p.Amount.Currency, p.Amount.Currency
		return p, err
	})
	if err != nil {
		return nil, fmt.Errorf("listing payments: %w", err)
	}
	return found, nil
}

// givenBackSQL compares what went back with all that was taken, tips included.
const givenBackSQL = `SELECT r.order_id, sum(r.amount) >= (SELECT sum(p.amount) FROM payments p WHERE p.order_id = r.order_id)
	FROM refunds r WHERE r.order_id = ANY(@orders) AND r.state = 'succeeded' GROUP BY r.order_id`

// GivenBack returns which of the orders with the given numbers had money given
// back: true when it was all that was taken, false when it was a part.
func (r *Reader) GivenBack(ctx context.Context, orderIDs []int64) (map[int64]bool, error) {
	whole := map[int64]bool{}
	var id int64
	var all bool
	rows, _ := r.pool.Query(ctx, givenBackSQL, pgx.NamedArgs{"orders": orderIDs})
	if _, err := pgx.ForEachRow(rows, []any{&id, &all}, func() error { whole[id] = all; return nil }); err != nil {
		return nil, fmt.Errorf("looking for what was given back: %w", err)
	}
	return whole, nil
}

// RefundEntry is a refund in the books with its times.
type RefundEntry struct {
	Refund
	CreatedAt time.Time
	SettledAt *time.Time
}

func (f ListFilter) refundsSQL() (string, pgx.NamedArgs) {
	where, args := f.where("r")
	if f.State != "" && f.State != "succeeded" {
		where += " AND r.state <> 'succeeded'" // in the text, or the index of the few is not used
	}
	return `SELECT r.id, r.public_id, r.order_id, r.payment_id, r.op_key, r.provider_ref, r.amount, r.currency, r.state, r.reason,
		r.requested_by, r.created_at, r.finalized_at, coalesce(r.problem, '') FROM refunds r WHERE ` + where + ` ORDER BY r.id DESC LIMIT @limit`, args
}

// Refunds lists what was asked back.
func (r *Reader) Refunds(ctx context.Context, f ListFilter) ([]RefundEntry, error) {
	sql, args := f.refundsSQL()
	rows, _ := r.pool.Query(ctx, sql, args)
	found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (l RefundEntry, err error) {
		err = row.Scan(&l.ID, &l.PublicID, &l.OrderID, &l.PaymentID, &l.OpKey, &l.ProviderRef, &l.Amount.Amount, &l.Amount.Currency,
			&l.State, &l.Reason, &l.RequestedBy, &l.CreatedAt, &l.SettledAt, &l.Problem)
		return l, err
	})
	if err != nil {
		return nil, fmt.Errorf("listing refunds: %w", err)
	}
	return found, nil
}
