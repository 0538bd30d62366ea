package migrations

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/pressly/goose/v3"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"shop/internal/platform/postgres"
)

// ErrPending means that the schema is missing or older than this binary.
var ErrPending = errors.New("the database has pending migrations; run shop migrate")

// CheckApplied returns ErrPending if Up has work to do. It accepts a newer schema, so that old processes keep
// running during an upgrade. Unlike goose's own check, it never creates the version table.
func CheckApplied(ctx context.Context, pool *pgxpool.Pool) error {
	files, err := Files.ReadDir(".")
	if err != nil {
		return fmt.Errorf("loading migrations: %w", err)
	}
	latest, err := goose.NumericComponent(files[len(files)-1].Name())
	if err != nil {
		return fmt.Errorf("loading migrations: %w", err)
	}
	var version int64
	err = pool.QueryRow(ctx, `SELECT coalesce(max(version_id), 0) FROM goose_db_version`).Scan(&version)
	if err != nil && postgres.Code(err) != pgerrcode.UndefinedTable {
		return fmt.Errorf("reading the schema version: %w", err)
	}
	if version < latest {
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
