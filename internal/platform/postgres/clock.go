package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// movableClockSQL uses search_path to shadow clock_timestamp() with a version that adds an offset. The shop's
// queries read the time only through that function, so all processes see the same clock.
//
// Column defaults are bound when they are created, so they must be redefined. River uses now() and is unaffected.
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
		EXECUTE format('ALTER TABLE public.%I ALTER COLUMN %I SET DEFAULT movable_clock.clock_timestamp()',
			c.table_name, c.column_name);
	END LOOP;
	EXECUTE format('ALTER DATABASE %I SET search_path = public, movable_clock, pg_catalog', current_database());
END $$`

// MakeClockMovable installs a test clock in the database and resets the pool. Other processes see the clock after
// they reconnect. The shop refuses to use such a database with a live Stripe key.
func MakeClockMovable(ctx context.Context, pool *pgxpool.Pool) error {
	movable, err := ClockIsMovable(ctx, pool)
	if err != nil || movable {
		return err
	}
	if _, err := pool.Exec(ctx, movableClockSQL); err != nil { // one query string is one transaction
		return fmt.Errorf("installing the test clock: %w", err)
	}
	pool.Reset()
	return nil
}

// ClockIsMovable reports whether the test clock is installed.
func ClockIsMovable(ctx context.Context, pool *pgxpool.Pool) (movable bool, err error) {
	if err := pool.QueryRow(ctx, `SELECT to_regclass('movable_clock.ahead') IS NOT NULL`).Scan(&movable); err != nil {
		return false, fmt.Errorf("checking for the test clock: %w", err)
	}
	return movable, nil
}

// MoveClock moves the test clock forward, or backward if by is negative. It requires MakeClockMovable.
func MoveClock(ctx context.Context, pool *pgxpool.Pool, by time.Duration) error {
	_, err := pool.Exec(ctx, `UPDATE movable_clock.ahead SET by = by + make_interval(secs => $1)`, by.Seconds())
	if err != nil {
		return fmt.Errorf("moving the clock by %s: %w", by, err)
	}
	return nil
}
