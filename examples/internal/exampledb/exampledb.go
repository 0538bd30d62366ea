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

// Open connects to url, the value of DATABASE_URL, and creates the tables of once and the outbox if they are missing.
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
	if err := migrate(ctx, pool, schema); err != nil {
		pool.Close()
		return nil, fmt.Errorf("preparing the database: %w", err)
	}
	return pool, nil
}

func migrate(ctx context.Context, pool *pgxpool.Pool, schema string) error {
	var isShop bool
	err := pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_tables WHERE tablename = 'river_job')`).Scan(&isShop)
	if err != nil {
		return err
	}
	if isShop { // an example's relay would take the shop's messages
		return errors.New("it belongs to a shop; set DATABASE_URL to an empty database")
	}
	if err := oncemigrate.Up(ctx, pool, ""); err != nil {
		return err
	}
	return postgres.InTx(ctx, pool, func(tx pgx.Tx) error { return createTables(ctx, tx, schema) })
}

func createTables(ctx context.Context, tx pgx.Tx, schema string) error {
	// Several processes may start at once.
	if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtext('exampledb'))`); err != nil {
		return err
	}

	var hasOutbox bool
	err := tx.QueryRow(ctx, `SELECT to_regclass('outbox_messages') IS NOT NULL`).Scan(&hasOutbox)
	if err != nil {
		return err
	}
	if !hasOutbox {
		schema = outbox.Schema + schema
	}
	_, err = tx.Exec(ctx, schema)
	return err
}
