package migrations

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/pressly/goose/v3"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"shop/internal/platform/postgres"
)

var (
	// ErrPending means that the schema is missing or older than this binary.
	ErrPending = errors.New("the database has pending migrations; run shop migrate")

	// ErrIncompatible means that the migrations applied to the database are not the ones in this binary.
	ErrIncompatible = errors.New("the database was migrated by a version of the shop with different migrations, " +
		"and cannot be upgraded; nothing was changed. Run that version or use an empty database. If you edited a " +
		"migration, undo the edit and put the change in a new one")

	// ErrBeforeBaseline means that the database has only some of the migrations that the baseline replaced.
	ErrBeforeBaseline = errors.New("the database is from a version of the shop before 0.3.0; nothing was changed. " +
		"Upgrade to 0.3.0 first: run its shop migrate and shop reconcile --all, and then migrate with this version")

	// ErrTooOld means that a later version has changed the schema in a way that this binary cannot use.
	ErrTooOld = errors.New("this version of the shop is too old for the database")
)

// replacedChecksum is what a database that 0.3.0 has migrated records for baselineVersion.
const replacedChecksum = "cb83b3b2eac81052ff290317891b9c53f933f0e0e32264f368cf86ea3e2af4de"

// Checksums returns the SHA-256 of each migration, except River's, by version.
func Checksums() (map[int64]string, error) {
	sources, err := packageSchemas()
	if err != nil {
		return nil, err
	}
	entries, err := files.ReadDir(".")
	if err != nil {
		return nil, fmt.Errorf("loading migrations: %w", err)
	}
	for _, file := range entries {
		version, versionErr := goose.NumericComponent(file.Name())
		content, readErr := files.ReadFile(file.Name())
		if err := errors.Join(versionErr, readErr); err != nil {
			return nil, fmt.Errorf("loading migration %s: %w", file.Name(), err)
		}
		sources[version] = string(content)
	}

	checksums := map[int64]string{}
	for version, source := range sources {
		checksums[version] = fmt.Sprintf("%x", sha256.Sum256([]byte(source)))
	}
	return checksums, nil
}

// CheckApplied returns ErrIncompatible if an applied migration has changed, and ErrPending if Up has work to do. So
// that old processes can keep running during an upgrade, it accepts a newer schema unless [CheckVersion] does not.
// It never writes.
func CheckApplied(ctx context.Context, pool *pgxpool.Pool) error {
	pending, err := pendingChecksums(ctx, pool)
	if err != nil {
		return err
	}
	if len(pending) > 0 {
		return ErrPending
	}

	migrator, err := rivermigrate.New(riverpgxv5.New(pool), nil)
	if err != nil {
		return fmt.Errorf("loading River's migrations: %w", err)
	}
	result, err := migrator.Validate(ctx, nil)
	if err != nil {
		return fmt.Errorf("reading River's schema version: %w", err)
	}
	if !result.OK {
		return ErrPending
	}
	return nil
}

// CheckVersion returns ErrTooOld if the schema requires a later version of the shop.
func CheckVersion(ctx context.Context, db postgres.DB) error {
	checksums, err := Checksums()
	if err != nil {
		return err
	}
	var oldest string
	err = db.QueryRow(ctx, `SELECT version FROM oldest_version WHERE last_migration > $1`,
		slices.Max(slices.Collect(maps.Keys(checksums)))).Scan(&oldest)
	switch {
	case err == nil:
		return fmt.Errorf("%w; run version %s or later", ErrTooOld, oldest)
	case errors.Is(err, pgx.ErrNoRows) || postgres.Code(err) == pgerrcode.UndefinedTable:
		return nil
	}
	return fmt.Errorf("reading the oldest version that may use the schema: %w", err)
}

// pendingChecksums verifies the checksums of the applied migrations, and returns those of the others.
func pendingChecksums(ctx context.Context, db postgres.DB) (map[int64]string, error) {
	if err := CheckVersion(ctx, db); err != nil {
		return nil, err
	}
	pending, err := Checksums()
	if err != nil {
		return nil, err
	}
	latest := slices.Max(slices.Collect(maps.Keys(pending)))

	// A concurrent Up writes the checksum before the version, so read them in the opposite order.
	rows, _ := db.Query(ctx, `
		SELECT DISTINCT version_id
		FROM goose_db_version
		WHERE version_id BETWEEN 1 AND $1
		ORDER BY 1`, latest)
	applied, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	if err != nil && postgres.Code(err) != pgerrcode.UndefinedTable {
		return nil, fmt.Errorf("reading the schema version: %w", err)
	}
	var recorded map[int64]string
	err = db.QueryRow(ctx, `SELECT jsonb_object_agg(version, checksum) FROM migration_checksums`).Scan(&recorded)
	if err != nil && postgres.Code(err) != pgerrcode.UndefinedTable {
		return nil, fmt.Errorf("reading the migrations' checksums: %w", err)
	}

	first := slices.Index(applied, baselineVersion)
	if first < 0 && len(applied) > 0 {
		return nil, ErrBeforeBaseline
	}
	if recorded[baselineVersion] == replacedChecksum {
		recorded[baselineVersion] = pending[baselineVersion]
	}
	for _, version := range applied[max(first, 0):] {
		if recorded[version] == "" {
			return nil, fmt.Errorf("migration %d has no checksum: %w", version, ErrIncompatible)
		}
		if recorded[version] != pending[version] {
			return nil, fmt.Errorf("migration %d has changed since it was applied: %w", version, ErrIncompatible)
		}
		delete(pending, version)
	}
	return pending, nil
}

// recordChecksums stores the checksums of the pending migrations before they run, so that a crash cannot leave an
// applied migration without one. A migration that fails stays pending, and the next call replaces its checksum.
// The caller must hold the migration lock.
func recordChecksums(ctx context.Context, db postgres.DB) error {
	pending, err := pendingChecksums(ctx, db)
	if err != nil || len(pending) == 0 {
		return err
	}
	_, err = db.Exec(ctx,
		`CREATE TABLE IF NOT EXISTS migration_checksums (version bigint PRIMARY KEY, checksum text NOT NULL)`)
	if err != nil {
		return fmt.Errorf("creating the table of checksums: %w", err)
	}
	_, err = db.Exec(ctx, `
		INSERT INTO migration_checksums
		SELECT key::bigint, value FROM jsonb_each_text($1)
		ON CONFLICT (version) DO UPDATE SET checksum = excluded.checksum`, pending)
	if err != nil {
		return fmt.Errorf("recording the migrations' checksums: %w", err)
	}
	return nil
}
