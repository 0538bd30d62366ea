package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/pressly/goose/v3"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"shop/migrations"
)

// migrationLock is the advisory lock under which a schema is changed, so that
// two processes which start together take turns.
const migrationLock = 0x5_40_9

// Migrate brings our schema and River's up to date and reports how many steps
// it took. A crash in the middle leaves whole steps only: each runs in its own
// transaction, and the next call goes on from there.
func Migrate(ctx context.Context, pool *pgxpool.Pool) (applied int, err error) {
	conn, err := pool.Acquire(ctx)
	if err != nil {
		return 0, fmt.Errorf("acquiring a connection for migrations: %w", err)
	}
	defer conn.Release()
	if _, err := conn.Exec(ctx, "SELECT pg_advisory_lock($1)", migrationLock); err != nil {
		return 0, fmt.Errorf("taking the migration lock: %w", err)
	}
	defer func() {
		// The lock belongs to the session: it must not travel back into the pool.
		if _, unlockErr := conn.Exec(context.WithoutCancel(ctx), "SELECT pg_advisory_unlock($1)", migrationLock); unlockErr != nil && err == nil {
			err = fmt.Errorf("giving back the migration lock: %w", unlockErr)
		}
	}()

	patient := pool.Config()
	patient.ConnConfig.RuntimeParams["lock_timeout"] = lockWait
	steps, err := pgxpool.NewWithConfig(ctx, patient)
	if err != nil {
		return 0, fmt.Errorf("opening connections for migrations: %w", err)
	}
	defer steps.Close()
	db := stdlib.OpenDBFromPool(steps)
	defer db.Close()
	provider, err := goose.NewProvider(goose.DialectPostgres, db, migrations.Files)
	if err != nil {
		return 0, fmt.Errorf("reading the migrations: %w", err)
	}
	if err := givingWay(ctx, func() error {
		results, err := provider.Up(ctx)
		if partial, ok := errors.AsType[*goose.PartialError](err); ok {
			results = partial.Applied
		}
		applied += len(results)
		return err
	}); err != nil {
		return applied, fmt.Errorf("migrating the schema: %w", err)
	}
	migrator, err := rivermigrate.New(riverpgxv5.New(steps), nil)
	if err != nil {
		return applied, fmt.Errorf("preparing River's migrations: %w", err)
	}
	if err := givingWay(ctx, func() error {
		river, err := migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
		if err == nil {
			applied += len(river.Versions)
		}
		return err
	}); err != nil {
		return applied, fmt.Errorf("migrating River's schema: %w", err)
	}
	return applied, nil
}

// lockWait is how long a step waits for a table that somebody reads. Whoever comes after
// it has to wait as well, so it gives way and tries again.
const lockWait = "3s"

// givingWay repeats what was refused a lock in time, or met a deadlock, until ctx ends.
func givingWay(ctx context.Context, migrate func() error) error {
	for {
		err := migrate()
		refused, ok := errors.AsType[*pgconn.PgError](err)
		if !ok || refused.Code != pgerrcode.LockNotAvailable && !gaveWay(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Second):
		}
	}
}
