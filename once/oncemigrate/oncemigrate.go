// Package oncemigrate creates and upgrades the library's tables.
//
// Call [Up], or apply [Files] with your own migration tool. Use one or the other for a given database.
//
// # Querying operations
//
// The tables belong to the library, and any release may change their columns. For joins, monitoring and reports, query
// the read-only view once_operations, which is in the same schema and has one row per operation:
//
//	SELECT kind, subject_id, error
//	FROM once_operations
//	WHERE needs_attention
//
// A release may add columns to the view. These keep their names, types and meanings:
//
//	op_key           text         the operation's once.Key
//	kind             text
//	subject_type     text         see Kind.WithSubject; empty without one
//	subject_id       text
//	params           jsonb
//	state            text         pending, running, waiting, stuck or done
//	reason           text         why it last waited or was stuck, or NULL
//	error            text         the latest error message, or NULL; for display only
//	outcome          text         succeeded, declined, failed or canceled; NULL until it is done
//	result           jsonb        NULL until it is done, and once it has been purged
//	provider_ref     text         the provider's ID for the effect, or NULL
//	outcome_unknown  boolean      an earlier attempt may have taken effect
//	needs_consent    boolean      it is stuck, and only a person can find out whether a request has taken effect
//	needs_attention  boolean      it is stuck, or was unfinished past its deadline when your transaction began
//	attempts         integer      runs that have called the provider, or may have
//	created_at       timestamptz  when it was enqueued, or its RunAt
//	updated_at       timestamptz
//	due_at           timestamptz  when the sweeper next delivers it; NULL if it is stuck or done
//	finished_at      timestamptz  NULL until it is done
//
// Indexes serve conditions on op_key, kind, subject_type with subject_id, provider_ref, created_at and needs_attention.
// If you store a key in your own table, declare it as text COLLATE "C", as op_key is, so that a join can use the
// indexes of both.
package oncemigrate

import (
	"context"
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/internal/store"
)

// Files holds the migrations, named "NNN_description.up.sql" and applied in that order. golang-migrate and goose can
// read them as they are. Their table names are unqualified, so set search_path to choose a schema.
//
// The first file has the number 10, because it replaces the ten migrations of version 0.3.0. Skip it if your database
// already has those ten.
//
//go:embed *.sql
var Files embed.FS

// ErrIncompatible means that a migration in the database differs from the one in [Files].
var ErrIncompatible = errors.New("the tables were created by a version of once with different migrations; " +
	"nothing was changed. Use that version, or an empty schema")

// ErrBeforeBaseline means that the tables are too old for [Up] to upgrade.
var ErrBeforeBaseline = errors.New("the tables are from a version of once before 0.3.0; nothing was changed. " +
	"Upgrade to 0.3.0 first: call its Up, and then this version's")

const baseline = "010_baseline.up.sql"

// Up applies the migrations that are missing from a schema, which it creates if necessary. If schema is "", Up uses the
// first schema in search_path. Up runs in one transaction, so it is safe to interrupt, repeat and run concurrently. It
// stores the checksum of each migration, and returns [ErrIncompatible] if an applied one has changed. It returns
// [ErrBeforeBaseline] if the tables are from a version before 0.3.0.
//
// If nothing is missing, Up needs only USAGE on the schema and SELECT on its table once_migrations.
func Up(ctx context.Context, pool *pgxpool.Pool, schema string) error {
	const insufficientPrivilege, duplicateTable = "42501", "42P07"
	_, err := store.RetryLocked(ctx, time.Minute, func() (none struct{}, _ error) {
		return none, store.InTx(ctx, pool, func(tx pgx.Tx) error { return up(ctx, tx, schema) })
	})
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok && pgErr.Code == insufficientPrivilege {
		return fmt.Errorf("migrating the operations schema: %w; run it as the schema's owner, after which other "+
			"roles need only USAGE on the schema and SELECT on once_migrations", err)
	}
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok && pgErr.Code == duplicateTable {
		return fmt.Errorf("migrating the operations schema: %w; if your service has taken that name, use a "+
			"separate schema for these tables. If your own migrations created them, upgrade them that way", err)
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
	if err := adoptBaseline(ctx, tx); err != nil {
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

// adoptBaseline takes over a schema from version 0.3.0. Our first migration, the baseline, replaces that version's ten
// migrations. If the schema has those ten, adoptBaseline records the baseline as applied without running it.
//
// It also overwrites the ten old checksums. If version 0.3.0 is started again, its Up then returns ErrIncompatible
// instead of accepting the upgraded tables.
func adoptBaseline(ctx context.Context, tx pgx.Tx) error {
	var applied []string
	if err := tx.QueryRow(ctx, `SELECT array_agg(name) FROM once_migrations`).Scan(&applied); err != nil {
		return err
	}
	if len(applied) == 0 || slices.Contains(applied, baseline) {
		return nil
	}
	if !slices.Contains(applied, "010_bound_stripe_search_start.sql") {
		return ErrBeforeBaseline
	}

	_, checksum, err := read(baseline)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, `
		WITH replaced AS (UPDATE once_migrations SET checksum = 'replaced')
		INSERT INTO once_migrations (name, checksum) VALUES ($1, $2)`, baseline, checksum)
	return err
}

// createUnless runs create unless query finds a row. IF NOT EXISTS would need the right to create even if the object
// exists.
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

func read(name string) (sql, checksum string, _ error) {
	content, err := Files.ReadFile(name)
	return string(content), fmt.Sprintf("%x", sha256.Sum256(content)), err
}

func apply(ctx context.Context, tx pgx.Tx, name string) error {
	sql, checksum, err := read(name)
	if err != nil {
		return err
	}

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

	// DDL that waits for a table lock blocks every later statement on that table, including lease renewals. So the
	// migration gives up quickly, and Up tries again.
	if _, err := tx.Exec(ctx, "SET LOCAL lock_timeout = '500ms';\n"+sql); err != nil {
		return fmt.Errorf("applying %s: %w", name, err)
	}
	_, err = tx.Exec(ctx, `INSERT INTO once_migrations (name, checksum) VALUES ($1, $2)`, name, checksum)
	return err
}
