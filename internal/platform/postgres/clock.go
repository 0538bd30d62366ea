package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// movableClockSQL puts a clock_timestamp() of our own before PostgreSQL's, for
// one database. Every statement of the shop asks that function and nothing else
// for the time, so all of them move together, whichever process they come from,
// and no statement has to know. A database without it pays nothing for it.
//
// PostgreSQL looks through the schemas of search_path in their order. New tables
// still go to the first one, public. Defaults are bound to a function when they
// are made and have to be made again. River asks now(), which stays as it is:
// when a job runs is not a question of the shop's time.
const movableClockSQL = `
CREATE SCHEMA movable_clock;
CREATE TABLE movable_clock.ahead (by interval NOT NULL);
INSERT INTO movable_clock.ahead VALUES ('0');
CREATE FUNCTION movable_clock.clock_timestamp() RETURNS timestamptz LANGUAGE sql VOLATILE
	AS 'SELECT pg_catalog.clock_timestamp() + (SELECT by FROM movable_clock.ahead)';
DO $$
DECLARE c record;
BEGIN
	FOR c IN SELECT table_name, column_name FROM information_schema.columns
	         WHERE table_schema = 'public' AND column_default = 'clock_timestamp()'
	LOOP
		EXECUTE format('ALTER TABLE public.%I ALTER COLUMN %I SET DEFAULT movable_clock.clock_timestamp()', c.table_name, c.column_name);
	END LOOP;
	EXECUTE format('ALTER DATABASE %I SET search_path = public, movable_clock, pg_catalog', current_database());
END $$`

// MakeClockMovable lets the time of one database be moved, so that a day can
// pass in a test. It is for databases that are thrown away: a shop with a live
// key refuses to work on one. The connections of the pool are renewed; those of
// other processes see the change when they connect again.
func MakeClockMovable(ctx context.Context, pool *pgxpool.Pool) error {
	movable, err := ClockIsMovable(ctx, pool)
	if err != nil || movable {
		return err
	}
	if err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, movableClockSQL)
		return err
	}); err != nil {
		return fmt.Errorf("making the clock of the database movable: %w", err)
	}
	pool.Reset()
	return nil
}

// ClockIsMovable says whether the time of the database can be moved.
func ClockIsMovable(ctx context.Context, pool *pgxpool.Pool) (movable bool, err error) {
	if err := pool.QueryRow(ctx, `SELECT to_regclass('movable_clock.ahead') IS NOT NULL`).Scan(&movable); err != nil {
		return false, fmt.Errorf("asking whether the clock can be moved: %w", err)
	}
	return movable, nil
}

// MoveClock moves the time of the database, forward or back. Leases that pass by
// it have passed. MakeClockMovable must have come before.
func MoveClock(ctx context.Context, pool *pgxpool.Pool, by time.Duration) error {
	if _, err := pool.Exec(ctx, `UPDATE movable_clock.ahead SET by = by + make_interval(secs => $1)`, by.Seconds()); err != nil {
		return fmt.Errorf("moving the clock by %s: %w", by, err)
	}
	return nil
}
