package stats

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/backoff"
	"shop/internal/platform/opstore"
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
		return aggregate(ctx, tx, from, now)
	})
	if err != nil {
		return false, fmt.Errorf("aggregating stats: %w", err)
	}
	return more, nil
}

// aggregate replaces the rollups of [from, to), records the progress and purges expired rollups.
func aggregate(ctx context.Context, tx pgx.Tx, from, to time.Time) error {
	replays, err := opstore.NewQueries(tx).CountReplays(ctx, from, to)
	if err != nil {
		return err
	}

	args := pgx.NamedArgs{
		"from": from, "to": to, "hour": from.Truncate(time.Hour), "expired": to.Add(-retention),
		"final": to.Add(-maxCommitDelay), "bounds": boundsMS[:], "replays": replays,
	}
	var batch pgx.Batch
	batch.Queue(`DELETE FROM stats_minutes WHERE minute < @expired OR minute >= @from`, args)
	batch.Queue(`DELETE FROM stats_hours WHERE minute < @expired OR minute >= @hour`, args)
	batch.Queue(`DELETE FROM stats_replays WHERE minute < @expired OR minute >= @from`, args)
	batch.Queue(`
		INSERT INTO stats_minutes (series, minute, bucket, count)
		SELECT series, date_trunc('minute', at), bucket, count(*)
		FROM (`+eventsSQL+`) events
		WHERE at >= @from AND at < @to
		GROUP BY 1, 2, 3`, args)
	batch.Queue(`
		INSERT INTO stats_hours (series, minute, bucket, count)
		SELECT series, date_trunc('hour', minute, 'UTC'), bucket, sum(count)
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
