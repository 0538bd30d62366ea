// Package oncemigrate creates and upgrades the library's tables.
//
// Call [Up], or add the SQL in [Files] to your own migrations. Use one or the other for a given database.
package oncemigrate

import (
	"context"
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/internal/store"
)

// Files holds the migrations, named "NNN_description.sql" and applied in that order. Their table names are
// unqualified, so set search_path to choose a schema.
//
//go:embed *.sql
var Files embed.FS

// ErrIncompatible means that a migration in the database differs from the one in [Files].
var ErrIncompatible = errors.New("the tables were created by a version of once with different migrations; " +
	"nothing was changed. Use that version, or an empty schema")

// Up applies the migrations that are missing from a schema, which it creates if necessary. An empty schema means
// the first in search_path. Up runs in one transaction, so it is safe to interrupt, repeat and run concurrently.
// It stores the checksum of each migration, and returns [ErrIncompatible] if an applied one has changed.
//
// If nothing is missing, Up needs only USAGE on the schema and SELECT on its table once_migrations.
func Up(ctx context.Context, pool *pgxpool.Pool, schema string) error {
	const insufficientPrivilege = "42501"
	_, err := store.RetryLocked(ctx, time.Minute, func() (none struct{}, _ error) {
		return none, store.InTx(ctx, pool, func(tx pgx.Tx) error { return up(ctx, tx, schema) })
	})
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok && pgErr.Code == insufficientPrivilege {
		return fmt.Errorf("migrating the operations schema: %w; run it as the schema's owner, after which other "+
			"roles need only USAGE on the schema and SELECT on once_migrations", err)
	}
	if err != nil {
		return fmt.Errorf("migrating the operations schema: %w", err)
	}
	return nil
}

func up(ctx context.Context, tx pgx.Tx, schema string) error {
	if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtextextended('once_migrations', 0))`); err != nil {
		return err
	}
	if schema != "" {
		name := pgx.Identifier{schema}.Sanitize()
		err := createUnless(ctx, tx, `CREATE SCHEMA `+name, `SELECT FROM pg_namespace WHERE nspname = $1`, schema)
		if err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `SET LOCAL search_path = `+name); err != nil {
			return err
		}
	}
	err := createUnless(ctx, tx, `CREATE TABLE once_migrations (name text PRIMARY KEY, checksum text NOT NULL)`,
		`SELECT FROM pg_tables WHERE schemaname = current_schema() AND tablename = 'once_migrations'`)
	if err != nil {
		return err
	}

	files, err := Files.ReadDir(".")
	if err != nil {
		return err
	}
	for _, file := range files {
		if err := apply(ctx, tx, file.Name()); err != nil {
			return err
		}
	}
	return nil
}

// createUnless runs create unless query finds a row. IF NOT EXISTS would need the right to create in either case.
func createUnless(ctx context.Context, tx pgx.Tx, create, query string, args ...any) error {
	found, err := tx.Exec(ctx, query, args...)
	if err != nil {
		return err
	}
	if found.RowsAffected() > 0 {
		return nil
	}
	_, err = tx.Exec(ctx, create)
	return err
}

func apply(ctx context.Context, tx pgx.Tx, name string) error {
	sql, err := Files.ReadFile(name)
	if err != nil {
		return err
	}
	checksum := fmt.Sprintf("%x", sha256.Sum256(sql))

	var recorded string
	err = tx.QueryRow(ctx, `SELECT checksum FROM once_migrations WHERE name = $1`, name).Scan(&recorded)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return fmt.Errorf("checking %s: %w", name, err)
	}
	if recorded == checksum {
		return nil
	}
	if recorded != "" {
		return fmt.Errorf("checking %s: %w", name, ErrIncompatible)
	}

	// DDL that waits for a table lock blocks every later statement on that table, including lease renewals.
	if _, err := tx.Exec(ctx, "SET LOCAL lock_timeout = '500ms';\n"+string(sql)); err != nil {
		return fmt.Errorf("applying %s: %w", name, err)
	}
	_, err = tx.Exec(ctx, `INSERT INTO once_migrations (name, checksum) VALUES ($1, $2)`, name, checksum)
	return err
}
