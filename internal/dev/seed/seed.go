// Package seed generates 30 days of synthetic history for benchmarks and query plan tests.
//
// The data exists only in the database, so it does not pass verification. Use a disposable database.
package seed

import (
	"context"
	_ "embed"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/postgres"
)

const (
	ordersPerBatch     = 10_000
	operationsPerOrder = 3 // a charge, a receipt and a Stripe event
)

//go:embed batch.sql
var batchSQL string

// ErrNotEmpty means that the database already contains orders.
var ErrNotEmpty = errors.New("the database already contains orders; create an empty one with shop migrate")

// Size is the amount of data to generate.
type Size struct {
	Operations int  // rounded up to a multiple of three; refunds and webhook deliveries add about 5%
	Timelines  bool // add about ten timeline events per order
}

// Run generates orders and their related records. After each batch, it calls progress with the number of operations
// so far. It returns ErrNotEmpty if the database contains orders.
func Run(ctx context.Context, pool *pgxpool.Pool, size Size, progress func(done int)) error {
	var hasOrders bool
	if err := pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM orders)`).Scan(&hasOrders); err != nil {
		return fmt.Errorf("checking for existing orders: %w", err)
	}
	if hasOrders {
		return ErrNotEmpty
	}

	total := (size.Operations + operationsPerOrder - 1) / operationsPerOrder
	for first := 1; first <= total; first += ordersPerBatch {
		last := min(first+ordersPerBatch-1, total)
		batch := Batch{First: first, Last: last, Total: total, Timelines: size.Timelines}
		if err := Insert(ctx, pool, batch); err != nil {
			return err
		}
		progress(last * operationsPerOrder)
	}

	// Make the aggregator rebuild its rollups. It also locks stats_progress first, which avoids a deadlock.
	// VACUUM marks pages all-visible only after their commits are flushed, so this commit must be synchronous.
	_, err := pool.Exec(ctx, `
		SET LOCAL synchronous_commit = on;
		TRUNCATE stats_progress, stats_minutes, stats_hours, stats_replays`)
	if err != nil {
		return fmt.Errorf("resetting the statistics: %w", err)
	}
	_, err = pool.Exec(ctx, `
		VACUUM ANALYZE orders, order_lines, operations, operation_events, outbox_messages, charges, payments, receipts,
			refunds, debts, settlements, disputes, audit_entries, river_job`)
	if err != nil {
		return fmt.Errorf("analyzing the tables: %w", err)
	}
	return nil
}

// Batch is a range of orders, counted from 1, out of Total. Order n gets the number 1000 + n.
type Batch struct {
	First, Last, Total int
	Timelines          bool
}

// Insert generates one batch. Unlike Run, it accepts existing orders and leaves the planner's statistics alone.
func Insert(ctx context.Context, pool *pgxpool.Pool, b Batch) error {
	err := postgres.InTx(ctx, pool, func(tx pgx.Tx) error {
		args := pgx.NamedArgs{"first": b.First, "last": b.Last, "total": b.Total, "timelines": b.Timelines}
		_, err := tx.Exec(ctx, batchSQL, pgx.QueryExecModeSimpleProtocol, args) // allows several statements
		return err
	})
	if err != nil {
		return fmt.Errorf("generating orders %d to %d: %w", b.First, b.Last, err)
	}
	return nil
}
