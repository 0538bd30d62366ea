package stats

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	// every is how often the newest minutes are counted again.
	every = 5 * time.Second
	// lateness is how long a transaction may hold back an event whose time it
	// has already written. Minutes are counted again until they are older.
	lateness = time.Minute
	// stride is how much is counted at a time after a long silence.
	stride = time.Hour
	// lockID keeps processes from counting the same minutes at once; it is
	// "pulse" in ASCII. Two at once would do no harm, only work.
	lockID = 0x70756c7365
)

// beginning is where to start when nothing was counted yet: with the first thing
// that happened, so that a new shop does not count days in which it did not exist.
// What is on its way into a commit may be as old as the newest minutes.
const beginning = `SELECT greatest(now - @keep::interval, least(now - @lateness::interval,
		(SELECT min(placed_at) FROM orders), (SELECT min(at) FROM operation_events), (SELECT min(dispatched_at) FROM outbox_messages))), now
	FROM clock_timestamp() AS now`

// Keeper counts the newest minutes. Any number of processes may run one; they
// take turns.
type Keeper struct {
	pool *pgxpool.Pool
	log  *slog.Logger
}

// NewKeeper returns a keeper on a pool.
func NewKeeper(pool *pgxpool.Pool, log *slog.Logger) *Keeper { return &Keeper{pool: pool, log: log} }

// Run counts until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		more, err := k.RunOnce(ctx)
		if err != nil && ctx.Err() == nil {
			k.log.WarnContext(ctx, "counting minutes", "error", err)
		}
		if more && err == nil && ctx.Err() == nil {
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// RunOnce counts from where the last one stopped, an hour at most, and says
// whether there is more. A crash before the commit leaves all as it was.
func (k *Keeper) RunOnce(ctx context.Context) (more bool, err error) {
	err = pgx.BeginFunc(ctx, k.pool, func(tx pgx.Tx) error {
		var mine bool
		if err := tx.QueryRow(ctx, `SELECT pg_try_advisory_xact_lock($1)`, int64(lockID)).Scan(&mine); err != nil || !mine {
			return err
		}
		var from, now time.Time
		err := tx.QueryRow(ctx, `SELECT minute, clock_timestamp() FROM stats_progress`).Scan(&from, &now)
		if errors.Is(err, pgx.ErrNoRows) {
			err = tx.QueryRow(ctx, beginning, pgx.NamedArgs{"keep": keep, "lateness": lateness}).Scan(&from, &now)
		}
		if err != nil {
			return err
		}
		to := now
		if from = from.Truncate(time.Minute); to.Sub(from) > stride {
			to, more = from.Add(stride), true
		}
		return count(ctx, tx, from, to, now)
	})
	if err != nil {
		return false, fmt.Errorf("keeping the pulse: %w", err)
	}
	return more, nil
}

// count writes the minutes from one moment to another anew.
func count(ctx context.Context, tx pgx.Tx, from, to, now time.Time) error {
	args := pgx.NamedArgs{"from": from, "to": to, "bounds": bounds}
	if _, err := tx.Exec(ctx, `DELETE FROM stats_minutes WHERE minute >= @from AND minute < @to AND series <> 'breaker'`, args); err != nil {
		return err
	}
	for series, source := range sources {
		args["series"] = string(series)
		if _, err := tx.Exec(ctx, `INSERT INTO stats_minutes (series, minute, bucket, count, failed)
			SELECT @series, date_trunc('minute', at), width_bucket(ceil(greatest(ms, 0))::bigint - 1, @bounds::bigint[]), count(*), count(*) FILTER (WHERE bad)
			FROM (`+source+`) AS events (at, ms, bad) GROUP BY 1, 2, 3`, args); err != nil {
			return fmt.Errorf("counting %s: %w", series, err)
		}
	}
	if to.Equal(now) { // not while catching up
		if err := lookAtBreakers(ctx, tx); err != nil {
			return err
		}
	}
	if err := sumHours(ctx, tx, args); err != nil {
		return err
	}
	if err := countRepeats(ctx, tx, args); err != nil {
		return err
	}
	// Events of the last while may still be on their way into a commit.
	next := to
	if late := now.Add(-lateness); late.Before(next) {
		next = late
	}
	if next.Before(from) {
		next = from
	}
	if _, err := tx.Exec(ctx, `INSERT INTO stats_progress (minute) VALUES ($1) ON CONFLICT (only_row) DO UPDATE SET minute = excluded.minute`, next); err != nil {
		return err
	}
	for _, table := range []string{"stats_minutes", "stats_hours", "stats_replays"} {
		if _, err := tx.Exec(ctx, `DELETE FROM `+table+` WHERE minute < $1`, now.Add(-keep)); err != nil {
			return fmt.Errorf("forgetting old minutes of %s: %w", table, err)
		}
	}
	return nil
}

// lookAtBreakers notes how the breakers of all living processes stand now. A
// process tells it every five seconds.
func lookAtBreakers(ctx context.Context, tx pgx.Tx) error {
	if _, err := tx.Exec(ctx, `INSERT INTO stats_minutes AS m (series, minute, bucket, count, failed)
		SELECT 'breaker', date_trunc('minute', clock_timestamp()), 0, count(*), count(*) FILTER (WHERE breaker <> 'closed')
		FROM provider_health WHERE seen_at > clock_timestamp() - interval '15 s' HAVING count(*) > 0
		ON CONFLICT (minute, series, bucket) DO UPDATE SET count = m.count + excluded.count, failed = m.failed + excluded.failed`); err != nil {
		return fmt.Errorf("looking at the breakers: %w", err)
	}
	return nil
}

// sumHours writes the hours anew of which minutes were counted.
func sumHours(ctx context.Context, tx pgx.Tx, args pgx.NamedArgs) error {
	if _, err := tx.Exec(ctx, `DELETE FROM stats_hours WHERE minute >= date_trunc('hour', @from::timestamptz, 'UTC') AND minute < @to`, args); err != nil {
		return fmt.Errorf("summing hours again: %w", err)
	}
	if _, err := tx.Exec(ctx, `INSERT INTO stats_hours (series, minute, bucket, count, failed)
		SELECT series, date_trunc('hour', minute, 'UTC'), bucket, sum(count), sum(failed) FROM stats_minutes
		WHERE minute >= date_trunc('hour', @from::timestamptz, 'UTC') AND minute < @to GROUP BY 1, 2, 3`, args); err != nil {
		return fmt.Errorf("summing hours: %w", err)
	}
	return nil
}
