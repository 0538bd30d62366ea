package demo

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/backoff"
	"shop/internal/platform/money"
)

// orderFeed prints a line when an order is placed and whenever its status changes, until its receipt is sent.
// It skips sample orders.
type orderFeed struct {
	pool    *pgxpool.Pool
	out     io.Writer
	lastID  int64
	watched map[int64]string // last printed status by order ID
}

// openOrderFeed returns a feed that skips existing orders.
func openOrderFeed(ctx context.Context, databaseURL string, out io.Writer) (*orderFeed, error) {
	pool, err := pgxpool.New(ctx, databaseURL)
	if err != nil {
		return nil, fmt.Errorf("opening the database: %w", err)
	}
	f := &orderFeed{pool: pool, out: out, watched: map[int64]string{}}
	if err := pool.QueryRow(ctx, `SELECT coalesce(max(id), 0) FROM orders`).Scan(&f.lastID); err != nil {
		pool.Close()
		return nil, fmt.Errorf("reading the latest order: %w", err)
	}
	return f, nil
}

func (f *orderFeed) close() { f.pool.Close() }

func (f *orderFeed) run(ctx context.Context) {
	for backoff.Sleep(ctx, 200*time.Millisecond) == nil {
		_ = f.poll(ctx) // fails while PostgreSQL restarts; the next poll catches up
	}
}

func (f *orderFeed) poll(ctx context.Context) error {
	rows, _ := f.pool.Query(ctx, `
		SELECT o.id, o.total, o.currency, o.state, coalesce(o.state_message, '') AS reason, o.placed_at,
			r.sent_at, coalesce(r.recipient, '') AS recipient,
			EXISTS (
				SELECT FROM once_operations
				WHERE subject_type = 'order' AND subject_id = o.id::text AND state = 'waiting' AND reason = $3
			) AS authenticating
		FROM orders o
		LEFT JOIN receipts r ON r.order_id = o.id AND r.kind = 'paid'
		WHERE (o.id > $1 OR o.id = ANY($2)) AND o.email NOT LIKE '%' || $4
		ORDER BY o.id`,
		f.lastID, slices.Collect(maps.Keys(f.watched)), payments.ReasonRequiresAction, sampleDomain)
	found, err := pgx.CollectRows(rows, pgx.RowToStructByName[orderRow])
	if err != nil {
		return fmt.Errorf("polling orders: %w", err)
	}

	for _, o := range found {
		status := o.status()
		if status != "" && status != f.watched[o.ID] {
			total := money.Money{Amount: o.Total, Currency: o.Currency}
			fmt.Fprintf(f.out, "  %s  order %d  %s  %s\n", time.Now().Format(time.TimeOnly), o.ID, total, status)
		}
		f.lastID, f.watched[o.ID] = max(f.lastID, o.ID), status
		if o.SentAt != nil {
			delete(f.watched, o.ID)
		}
	}
	return nil
}

type orderRow struct {
	ID, Total      int64
	Currency       string
	State          orders.State
	Reason         string
	PlacedAt       time.Time
	SentAt         *time.Time // of the receipt
	Recipient      string
	Authenticating bool
}

func (o orderRow) status() string {
	switch {
	case o.SentAt != nil:
		return fmt.Sprintf("paid, receipt sent to %s after %.1f s", o.Recipient, o.SentAt.Sub(o.PlacedAt).Seconds())
	case o.State == orders.Paid:
		return "" // reported together with the receipt
	case o.State == orders.PaymentFailed:
		return "payment failed: " + o.Reason
	case o.State == orders.Placed && o.Authenticating:
		return "waiting for 3D Secure"
	}
	return string(o.State)
}
