// Package seed fills a database with a past, so that what is fast with a
// thousand operations can be measured with a million.
//
// What it writes looks like the work of a shop over thirty days and is not: no
// provider knows of it, so the invariants do not hold on it. It is for databases
// that are thrown away.
package seed

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// chunk is how many operations one transaction writes.
const chunk = 30_000

// ErrInUse: the database holds orders already.
var ErrInUse = errors.New("the database holds orders already; seed one that is empty, made by shop migrate")

// Size says how much is written.
type Size struct {
	Operations int // rounded up to whole orders of three operations each, and one in twelve more for what is rare
	Events     int // of the timeline, for each operation; at most 10
}

// Run writes operations and their timelines, with their orders, payments,
// receipts and messages. It refuses a database in which there are orders.
// progress is told how many operations there are so far.
func Run(ctx context.Context, pool *pgxpool.Pool, size Size, progress func(done int)) error {
	var used bool
	if err := pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM orders)`).Scan(&used); err != nil {
		return fmt.Errorf("looking whether the database is empty: %w", err)
	}
	if used {
		return ErrInUse
	}
	orders := (size.Operations + 2) / 3
	for from := 0; from < orders; from += chunk / 3 {
		to := min(from+chunk/3, orders)
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			// A seed that is interrupted is made again from the start, so nothing is lost by waiting for no disk.
			if _, err := tx.Exec(ctx, `SET LOCAL synchronous_commit = off`); err != nil {
				return err
			}
			for _, s := range slices.Concat(statements, rarities) {
				if _, err := tx.Exec(ctx, s, pgx.NamedArgs{"from": from + 1, "to": to, "all": orders, "events": size.Events}); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("writing orders %d to %d: %w", from+1, to, err)
		}
		progress(3 * to)
	}
	// Whoever counted the minutes while there was nothing in them counts them again.
	// This commit waits for the disk, and with it for all before: vacuum marks no
	// page as visible whose writer may be forgotten yet. A keeper begins with the
	// progress as well, so the two wait for each other in one order.
	if err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `SET LOCAL synchronous_commit = on; LOCK TABLE stats_progress; TRUNCATE stats_progress, stats_minutes, stats_hours, stats_replays`)
		return err
	}); err != nil {
		return fmt.Errorf("forgetting the pulse: %w", err)
	}
	// Statistics decide about plans, and vacuum lets an index answer alone.
	for _, table := range []string{"orders", "order_lines", "operations", "operation_events", "outbox_messages", "payments", "receipts", "refunds", "disputes",
		"audit_entries", "river_job"} {
		if _, err := pool.Exec(ctx, `VACUUM ANALYZE `+table); err != nil {
			return fmt.Errorf("analyzing %s: %w", table, err)
		}
	}
	return nil
}
