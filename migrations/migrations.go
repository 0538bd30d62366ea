// Package migrations creates and upgrades the database schema.
//
// The first migration is the baseline: the library's tables, the outbox's, and then the files in the directory
// baseline. Later ones are the numbered files here and those of the library, to which libraryMigrations gives versions
// in the same sequence. River's migrations run last.
//
// Migrations are append-only: SHA256SUMS lists them, and make verify checks it.
package migrations

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/pressly/goose/v3"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"once/oncemigrate"
	"shop/internal/outbox"
	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

// files holds the shop's migrations after the baseline.
//
//go:embed *.sql
var files embed.FS

//go:embed baseline/*.sql
var baselineFiles embed.FS

// baselineVersion is also the last migration of 0.3.0, whose databases therefore count the baseline as applied.
const baselineVersion = 29

// lockID is the advisory lock that serializes concurrent calls to Up.
const lockID = 0x5409

// Up applies all pending migrations and returns their number. Each runs in its own transaction, so Up can be
// called again after a crash. It changes nothing if it returns ErrIncompatible, ErrBeforeBaseline or ErrTooOld.
//
// Up also analyzes the tables that have no statistics, as after pg_restore, even if no migration is pending.
func Up(ctx context.Context, pool *pgxpool.Pool) (applied int, err error) {
	pooled, err := pool.Acquire(ctx)
	if err != nil {
		return 0, fmt.Errorf("connecting for migrations: %w", err)
	}
	conn := pooled.Hijack()
	defer conn.Close(ctx) // releases the lock
	if _, err := conn.Exec(ctx, `SELECT pg_advisory_lock($1)`, lockID); err != nil {
		return 0, fmt.Errorf("taking the migration lock: %w", err)
	}
	if err := recordChecksums(ctx, conn); err != nil {
		return 0, err
	}

	// DDL that waits for a table lock blocks every later query on that table, so time out and retry instead.
	config := pool.Config()
	config.ConnConfig.RuntimeParams["lock_timeout"] = "3s"
	config.ConnConfig.RuntimeParams["enable_seqscan"] = "on" // a migration may read whole tables
	ddlPool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return 0, fmt.Errorf("connecting for migrations: %w", err)
	}
	defer ddlPool.Close()
	for {
		n, err := apply(ctx, ddlPool)
		applied += n
		if err == nil {
			return applied, analyze(ctx, conn)
		}
		code := postgres.Code(err)
		blocked := code == pgerrcode.LockNotAvailable || code == pgerrcode.DeadlockDetected
		if !blocked || backoff.Sleep(ctx, time.Second) != nil {
			return applied, err
		}
	}
}

// analyze collects the statistics that are missing. It skips tables of less than ten pages: PostgreSQL assumes that
// size for a table that was never analyzed, which gives better plans for a growing table than knowing it to be empty.
func analyze(ctx context.Context, conn *pgx.Conn) error {
	rows, _ := conn.Query(ctx, `
		SELECT oid::regclass::text
		FROM pg_class
		WHERE relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = current_schema()) AND relkind = 'r'
			AND pg_relation_size(oid) >= 10 * current_setting('block_size')::int
			AND NOT EXISTS (SELECT FROM pg_stats WHERE schemaname = current_schema() AND tablename = relname)`)
	tables, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("finding tables without statistics: %w", err)
	}
	for _, table := range tables {
		if _, err := conn.Exec(ctx, `ANALYZE `+table); err != nil {
			return fmt.Errorf("analyzing %s: %w", table, err)
		}
	}
	return nil
}

// libraryMigrations gives the library's migrations after its baseline a version in the shop's sequence.
var libraryMigrations = map[int64]string{
	31: "011_copy_refund_checkpoint.up.sql",
	32: "012_record_stripe_events.up.sql",
	33: "013_store_consent_and_steps.up.sql",
	34: "014_add_operations_view.up.sql",
	35: "015_separate_handler_values.up.sql",
}

// packageSchemas returns the baseline and the library's later migrations, by version.
func packageSchemas() (map[int64]string, error) {
	first, err := baseline()
	if err != nil {
		return nil, fmt.Errorf("loading the baseline: %w", err)
	}
	schemas := map[int64]string{baselineVersion: first}
	for version, name := range libraryMigrations {
		statements, err := oncemigrate.Files.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("loading the library's migrations: %w", err)
		}
		schemas[version] = string(statements)
	}
	return schemas, nil
}

// baseline returns the SQL of the first migration.
func baseline() (string, error) {
	library, err := oncemigrate.Files.ReadFile("010_baseline.up.sql")
	if err != nil {
		return "", err
	}
	topics, err := baselineFiles.ReadDir("baseline")
	if err != nil {
		return "", err
	}
	all := string(library) + outbox.Schema
	for _, topic := range topics {
		statements, err := baselineFiles.ReadFile("baseline/" + topic.Name())
		if err != nil {
			return "", err
		}
		all += string(statements)
	}
	return all, nil
}

func apply(ctx context.Context, pool *pgxpool.Pool) (int, error) {
	schemas, err := packageSchemas()
	if err != nil {
		return 0, err
	}
	var external []*goose.Migration
	for version, statements := range schemas {
		external = append(external, fromSQL(version, statements))
	}
	db := stdlib.OpenDBFromPool(pool)
	defer db.Close()
	provider, err := goose.NewProvider(goose.DialectPostgres, db, files, goose.WithGoMigrations(external...))
	if err != nil {
		return 0, fmt.Errorf("loading migrations: %w", err)
	}
	applied, err := provider.Up(ctx)
	if partial, ok := errors.AsType[*goose.PartialError](err); ok {
		applied = partial.Applied
	}
	if err != nil {
		return len(applied), fmt.Errorf("migrating the schema: %w", err)
	}

	migrator, err := rivermigrate.New(riverpgxv5.New(pool), nil)
	if err != nil {
		return len(applied), fmt.Errorf("loading River's migrations: %w", err)
	}
	river, err := migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	if err != nil {
		return len(applied), fmt.Errorf("migrating River's schema: %w", err)
	}
	return len(applied) + len(river.Versions), nil
}

func fromSQL(version int64, statements string) *goose.Migration {
	return goose.NewGoMigration(version, &goose.GoFunc{RunTx: func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, statements)
		return err
	}}, nil)
}
