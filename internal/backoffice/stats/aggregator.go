package stats

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/onceadmin"
	"shop/internal/backoffice/kinds"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

const (
	interval  = 10 * time.Second
	maxWindow = time.Hour          // per transaction, while catching up
	retention = 8 * 24 * time.Hour // the longest chart covers a week
	// maxCommitDelay is how long after its timestamp an event may commit. Newer minutes are recomputed on each run.
	maxCommitDelay = time.Minute
	lockID         = 0x7374617473 // "stats"
)

// Aggregator keeps the rollups up to date. Any number can run; an advisory lock lets one work at a time.
type Aggregator struct {
	pool *pgxpool.Pool
	log  *slog.Logger
}

// NewAggregator returns an Aggregator that uses pool.
func NewAggregator(pool *pgxpool.Pool, log *slog.Logger) *Aggregator {
	return &Aggregator{pool: pool, log: log}
}

// Run aggregates every ten seconds until ctx is done. It logs errors and retries.
func (a *Aggregator) Run(ctx context.Context) {
	for {
		more, err := a.RunOnce(ctx)
		if err != nil && ctx.Err() == nil {
			a.log.WarnContext(ctx, "stats aggregation failed", "error", err)
		}
		if !more && backoff.Sleep(ctx, interval) != nil {
			return
		}
	}
}

// RunOnce aggregates up to an hour of events in one transaction and reports whether more remain.
// The first run starts at the first order.
func (a *Aggregator) RunOnce(ctx context.Context) (more bool, err error) {
	err = postgres.InTx(ctx, a.pool, func(tx pgx.Tx) error {
		var locked bool
		err := tx.QueryRow(ctx, `SELECT pg_try_advisory_xact_lock($1)`, int64(lockID)).Scan(&locked)
		if err != nil || !locked {
			return err
		}

		var from, now time.Time
		err = tx.QueryRow(ctx, `
			SELECT now, date_trunc('minute', greatest(now - $1::interval, least(now - $2::interval,
				coalesce((SELECT minute FROM stats_progress), (SELECT min(placed_at) FROM orders)))))
			FROM clock_timestamp() now`, retention, maxCommitDelay).Scan(&now, &from)
		if err != nil {
			return err
		}

		if more = now.Sub(from) > maxWindow; more {
			return aggregate(ctx, tx, from, from.Add(maxWindow))
		}
		if err := sampleBreakers(ctx, tx, now); err != nil {
			return err
		}
		return aggregate(ctx, tx, from, now)
	})
	if err != nil {
		return false, fmt.Errorf("aggregating stats: %w", err)
	}
	return more, nil
}

// sampleBreakers records the current state of every process's circuit breaker.
func sampleBreakers(ctx context.Context, tx pgx.Tx, now time.Time) error {
	health, err := payments.Health(ctx, tx)
	if err != nil || len(health.Processes) == 0 {
		return err
	}
	tripped := 0
	for _, process := range health.Processes {
		if process.Breaker != stripe.BreakerClosed {
			tripped++
		}
	}
	_, err = tx.Exec(ctx, `
		INSERT INTO stats_minutes AS m (series, minute, bucket, count, failed)
		VALUES ('breaker', $1, 0, $2, $3)
		ON CONFLICT (minute, series, bucket) DO UPDATE SET count = m.count + $2, failed = m.failed + $3`,
		now.Truncate(time.Minute), len(health.Processes), tripped)
	return err
}

// aggregate replaces the rollups of [from, to), records the progress and purges expired rollups.
func aggregate(ctx context.Context, tx pgx.Tx, from, to time.Time) error {
	rollups, err := coreRollups(ctx, tx, from, to)
	if err != nil {
		return err
	}
	replays, err := countReplays(ctx, tx, from, to)
	if err != nil {
		return err
	}

	args := pgx.NamedArgs{
		"from": from, "to": to, "hour": from.Truncate(time.Hour), "expired": to.Add(-retention),
		"final": to.Add(-maxCommitDelay), "bounds": boundsMS[:], "rollups": rollups, "replays": replays,
	}
	var batch pgx.Batch
	batch.Queue(`DELETE FROM stats_minutes WHERE minute < @expired OR minute >= @from AND series <> 'breaker'`, args)
	batch.Queue(`DELETE FROM stats_hours WHERE minute < @expired OR minute >= @hour`, args)
	batch.Queue(`DELETE FROM stats_replays WHERE minute < @expired OR minute >= @from`, args)
	batch.Queue(`
		WITH events (series, at, latency) AS (
			SELECT 'placed', placed_at, interval '0' FROM orders
			UNION ALL
			SELECT 'paid', paid_at, paid_at - placed_at FROM orders
			UNION ALL
			SELECT 'receipts', r.sent_at, r.sent_at - o.paid_at
			FROM receipts r
			JOIN orders o ON o.id = r.order_id
			WHERE r.kind = 'paid' AND o.paid_at IS NOT NULL
		)
		INSERT INTO stats_minutes (series, minute, bucket, count, failed)
		SELECT series, date_trunc('minute', at),
			width_bucket(ceil(extract(epoch FROM latency) * 1000)::bigint - 1, @bounds::bigint[]), count(*), 0
		FROM events
		WHERE at >= @from AND at < @to
		GROUP BY 1, 2, 3
		UNION ALL
		SELECT * FROM jsonb_populate_recordset(NULL::stats_minutes, @rollups)`, args)
	batch.Queue(`
		INSERT INTO stats_hours (series, minute, bucket, count, failed)
		SELECT series, date_trunc('hour', minute, 'UTC'), bucket, sum(count), sum(failed)
		FROM stats_minutes
		WHERE minute >= @hour
		GROUP BY 1, 2, 3`, args)
	batch.Queue(`INSERT INTO stats_replays SELECT * FROM jsonb_populate_recordset(NULL::stats_replays, @replays)`, args)
	batch.Queue(`
		INSERT INTO stats_progress (minute)
		VALUES (@final)
		ON CONFLICT (only_row) DO UPDATE SET minute = excluded.minute`, args)
	return tx.SendBatch(ctx, &batch).Close()
}

// coreRollups returns the Calls and Messages series.
func coreRollups(ctx context.Context, tx pgx.Tx, from, to time.Time) ([]rollup, error) {
	calls, err := onceadmin.NewQueries(tx).CallHistogram(ctx, kinds.Names(kinds.Stripe), from, to, boundsMS[:])
	if err != nil {
		return nil, err
	}
	messages, err := outbox.NewQueries(tx).LagHistogram(ctx, from, to, boundsMS[:])
	if err != nil {
		return nil, err
	}

	rollups := []rollup{}
	for _, b := range calls {
		rollups = append(rollups, rollup{Calls, b.Minute, b.Bucket, b.Count, b.Failed})
	}
	for _, b := range messages {
		rollups = append(rollups, rollup{Messages, b.Minute, b.Bucket, b.Count, 0})
	}
	return rollups, nil
}
