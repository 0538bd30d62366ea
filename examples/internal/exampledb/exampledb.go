// Package exampledb opens an example's database. A real service would create its tables with migrations instead.
package exampledb

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/oncemigrate"
	"shop/internal/outbox"
	"shop/internal/platform/postgres"
)

// Open connects to url, the value of DATABASE_URL, and creates the core's tables if they are missing.
// It then runs schema, which must be idempotent.
func Open(ctx context.Context, url, schema string) (*pgxpool.Pool, error) {
	if url == "" {
		return nil, errors.New("set DATABASE_URL to an empty PostgreSQL database")
	}
	// This sets session timeouts, without which a frozen process would hold its row locks forever.
	pool, err := postgres.Open(ctx, url, postgres.Options{})
	if err != nil {
		return nil, err
	}
	err = postgres.InTx(ctx, pool, func(tx pgx.Tx) error { return migrate(ctx, tx, schema) })
	if err == nil {
		err = oncemigrate.Up(ctx, pool, "")
	}
	if err != nil {
		pool.Close()
		return nil, fmt.Errorf("preparing the database: %w", err)
	}
	return pool, nil
}

func migrate(ctx context.Context, tx pgx.Tx, schema string) error {
	// Several processes may start at once.
	if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtext('exampledb'))`); err != nil {
		return err
	}

	var hasOutbox, isShop bool
	err := tx.QueryRow(ctx, `
		SELECT bool_or(tablename = 'outbox_messages'), bool_or(tablename = 'river_job')
		FROM pg_tables`).Scan(&hasOutbox, &isShop)
	switch {
	case err != nil:
		return err
	case isShop: // an example's relay would take the shop's messages
		return errors.New("it belongs to a shop; set DATABASE_URL to an empty database")
	case !hasOutbox:
		schema = outbox.Schema + schema
	}
	_, err = tx.Exec(ctx, schema)
	return err
}
