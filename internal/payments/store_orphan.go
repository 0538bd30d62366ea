package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/platform/money"
)

// OrphanPayment is money that came in and that no order here asked for.
type OrphanPayment struct {
	Intent string // of the provider
	Amount money.Money
	MadeAt time.Time // by the provider's clock
	SeenAt time.Time
	Note   string // why it is nobody's
}

// OrphanPayments returns the orphans that are not settled, newest first. They are
// of no order, so that of the filter counts for nothing.
func OrphanPayments(ctx context.Context, pool *pgxpool.Pool, f ExceptionFilter) ([]OrphanPayment, error) {
	rows, _ := pool.Query(ctx, `SELECT provider_ref, amount, currency, created_at, seen_at, note FROM orphan_payments
		WHERE finalized_at IS NULL AND (seen_at, provider_ref) < (@at, @ref) ORDER BY seen_at DESC, provider_ref DESC LIMIT @limit`, f.args())
	orphans, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (o OrphanPayment, err error) {
		err = row.Scan(&o.Intent, &o.Amount.Amount, &o.Amount.Currency, &o.MadeAt, &o.SeenAt, &o.Note)
		return o, err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the orphan payments: %w", err)
	}
	return orphans, nil
}

// insertOrphan lists an orphan as it is now. One that was settled is open again:
// the refund of it has failed.
func insertOrphan(ctx context.Context, pool *pgxpool.Pool, pi ListedIntent, note string) error {
	if _, err := pool.Exec(ctx, `INSERT INTO orphan_payments (provider_ref, amount, currency, created_at, note)
		VALUES ($1, $2, $3, $4, $5)
		ON CONFLICT (provider_ref) DO UPDATE SET amount = excluded.amount, note = excluded.note, finalized_at = NULL`,
		pi.ID, pi.Received, pi.Currency, pi.Created, note); err != nil {
		return fmt.Errorf("listing the orphan %s: %w", pi.ID, err)
	}
	return nil
}

// openOrphans names some of the orphans that are open, without those of a list.
// Whichever they are, all have their turn.
func openOrphans(ctx context.Context, pool *pgxpool.Pool, without []string, limit int) ([]string, error) {
	rows, _ := pool.Query(ctx, `SELECT provider_ref FROM orphan_payments WHERE finalized_at IS NULL AND NOT provider_ref = ANY($1)
		ORDER BY random() LIMIT $2`, without, limit)
	open, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("reading the open orphans: %w", err)
	}
	return open, nil
}

// OpenOrphan returns the money of a PaymentIntent that is on the list and not
// settled, read on q; the zero Money when there is none.
func OpenOrphan(ctx context.Context, q operations.Querier, intent string) (money.Money, error) {
	return openOrphan(ctx, q, intent, "")
}

// LockOrphan is OpenOrphan for whoever decides about the money: of two, the second
// waits for the first.
func LockOrphan(ctx context.Context, tx pgx.Tx, intent string) (money.Money, error) {
	return openOrphan(ctx, tx, intent, " FOR UPDATE")
}

func openOrphan(ctx context.Context, q operations.Querier, intent, lock string) (money.Money, error) {
	rows, _ := q.Query(ctx, `SELECT amount, currency FROM orphan_payments WHERE provider_ref = $1 AND finalized_at IS NULL`+lock, intent)
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[money.Money])
	if err != nil {
		return money.Money{}, fmt.Errorf("looking for the orphan %s: %w", intent, err)
	}
	if len(found) == 0 {
		return money.Money{}, nil
	}
	return found[0], nil
}

// execer is what a pool and a transaction have in common.
type execer interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

func settleOrphan(ctx context.Context, q execer, intent string) error {
	if _, err := q.Exec(ctx, `UPDATE orphan_payments SET finalized_at = clock_timestamp() WHERE provider_ref = $1 AND finalized_at IS NULL`, intent); err != nil {
		return fmt.Errorf("settling the orphan %s: %w", intent, err)
	}
	return nil
}
