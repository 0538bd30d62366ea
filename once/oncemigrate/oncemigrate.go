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
	"io/fs"

	"github.com/jackc/pgx/v5"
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
func Up(ctx context.Context, pool *pgxpool.Pool, schema string) error {
	err := store.InTx(ctx, pool, func(tx pgx.Tx) error {
		setup := `SELECT pg_advisory_xact_lock(hashtextextended('once_migrations', 0));`
		if schema != "" {
			name := pgx.Identifier{schema}.Sanitize()
			setup += `CREATE SCHEMA IF NOT EXISTS ` + name + `; SET LOCAL search_path = ` + name + `;`
		}
		setup += `CREATE TABLE IF NOT EXISTS once_migrations (name text PRIMARY KEY, checksum text NOT NULL)`
		if _, err := tx.Exec(ctx, setup); err != nil {
			return err
		}
		return fs.WalkDir(Files, ".", func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			return apply(ctx, tx, name)
		})
	})
	if err != nil {
		return fmt.Errorf("migrating the operations schema: %w", err)
	}
	return nil
}

func apply(ctx context.Context, tx pgx.Tx, name string) error {
	sql, err := Files.ReadFile(name)
	if err != nil {
		return err
	}
	checksum := fmt.Sprintf("%x", sha256.Sum256(sql))

	var recorded string
	err = tx.QueryRow(ctx, `SELECT checksum FROM once_migrations WHERE name = $1`, name).Scan(&recorded)
	if err == nil && recorded != checksum {
		return fmt.Errorf("checking %s: %w", name, ErrIncompatible)
	}
	if !errors.Is(err, pgx.ErrNoRows) {
		return err // nil if the migration has been applied
	}

	if _, err := tx.Exec(ctx, string(sql)); err != nil {
		return fmt.Errorf("applying %s: %w", name, err)
	}
	_, err = tx.Exec(ctx, `INSERT INTO once_migrations (name, checksum) VALUES ($1, $2)`, name, checksum)
	return err
}
