package main

import (
	"context"
	_ "embed"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

//go:embed schema.sql
var schema string

// applySchema runs ddl, unless an earlier start has run the same text. Statements such as ALTER TABLE lock their table
// even if they change nothing. During a backup they would wait, and every query of that table would wait behind them.
func applySchema(ctx context.Context, pool *pgxpool.Pool, ddl string) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `
			SELECT pg_advisory_xact_lock(hashtext('applied_schemas')); -- several processes may start at once
			CREATE TABLE IF NOT EXISTS applied_schemas (checksum bytea PRIMARY KEY)`)
		if err != nil {
			return err
		}
		tag, err := tx.Exec(ctx, `INSERT INTO applied_schemas VALUES (sha256($1)) ON CONFLICT DO NOTHING`, []byte(ddl))
		if err != nil || tag.RowsAffected() == 0 {
			return err
		}
		// If a table is busy, fail this start instead of holding up the processes that are running.
		_, err = tx.Exec(ctx, "SET LOCAL lock_timeout = '500ms';\n"+ddl)
		return err
	})
}
