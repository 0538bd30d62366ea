// Package store holds the SQL and the database helpers that the library's packages share.
package store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// DB runs statements. It is implemented by *pgxpool.Pool, *pgx.Conn and pgx.Tx.
type DB interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Schema is the PostgreSQL schema that has the library's tables. If it is empty, search_path decides.
type Schema string

// placeholder precedes each table name in the library's statements. It is a comment, so they run in psql as written.
const placeholder = "/* schema */"

// Qualify puts the schema in place of a statement's placeholders. Setting search_path instead would not work behind a
// transaction pooler, and would affect the caller's own statements in the same transaction.
func (s Schema) Qualify(sql string) string {
	if s == "" {
		return sql
	}
	return strings.ReplaceAll(sql, placeholder, pgx.Identifier{string(s)}.Sanitize()+".")
}

// On returns a DB that qualifies every statement.
func (s Schema) On(db DB) DB { return schemaDB{db, s} }

type schemaDB struct {
	db     DB
	schema Schema
}

func (d schemaDB) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	return d.db.Exec(ctx, d.schema.Qualify(sql), args...)
}

func (d schemaDB) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return d.db.Query(ctx, d.schema.Qualify(sql), args...)
}

func (d schemaDB) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return d.db.QueryRow(ctx, d.schema.Qualify(sql), args...)
}

// ErrNotFound is once.ErrNotFound.
var ErrNotFound = errors.New("operation not found")

// QueryOne scans a statement's only row into a T by column name. It returns ErrNotFound if there is no row.
func QueryOne[T any](ctx context.Context, db DB, sql string, args ...any) (T, error) {
	rows, _ := db.Query(ctx, sql, args...)
	row, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[T])
	if errors.Is(err, pgx.ErrNoRows) {
		return row, ErrNotFound
	}
	return row, err
}

// Get reads the operation with the given key. T is once.Operation.
func Get[T any, K ~string](ctx context.Context, db DB, key K) (T, error) {
	op, err := QueryOne[T](ctx, db, `SELECT `+Columns+` FROM /* schema */operations WHERE op_key = $1`, key)
	if err != nil {
		return op, fmt.Errorf("reading operation %s: %w", key, err)
	}
	return op, nil
}

// Texts converts a slice for use as a parameter, keeping nil. Without prepared statements, as behind PgBouncer, pgx
// cannot encode a slice of a named type.
func Texts[S ~string](values []S) []string {
	if values == nil {
		return nil
	}
	converted := make([]string, len(values))
	for i, v := range values {
		converted[i] = string(v)
	}
	return converted
}

const maxTxRetries = 3

// InTx runs fn in a READ COMMITTED transaction, and retries it after a deadlock.
func InTx(ctx context.Context, pool *pgxpool.Pool, fn func(pgx.Tx) error) error {
	const deadlockDetected = "40P01"
	for retries := 0; ; retries++ {
		err := pgx.BeginTxFunc(ctx, pool, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, fn)
		pgErr, ok := errors.AsType[*pgconn.PgError](err)
		if !ok || pgErr.Code != deadlockDetected || retries == maxTxRetries {
			return err
		}
	}
}

// InSavepoint runs fn in a savepoint of tx. If fn fails, its changes are rolled back and tx stays usable.
func InSavepoint(ctx context.Context, tx pgx.Tx, fn func(pgx.Tx) error) error {
	nested, err := tx.Begin(ctx)
	if err != nil {
		return err
	}
	savepoint := savepointTx{nested}
	defer func() { _ = savepoint.Rollback(ctx) }() // does nothing after Commit
	if err := fn(savepoint); err != nil {
		return err
	}
	// After a failed statement, Commit would fail too, and pgx would then refuse to roll the savepoint back.
	const failed = 'E'
	if tx.Conn().PgConn().TxStatus() == failed {
		return errors.New("the function ignored the error of a statement")
	}
	return savepoint.Commit(ctx)
}

// savepointTx is a savepoint that ends even if the context is done. pgx would send nothing but consider the savepoint
// closed, and the outer transaction could then commit changes that were reported as failed.
type savepointTx struct{ pgx.Tx }

func (s savepointTx) Commit(ctx context.Context) error   { return detached(ctx, s.Tx.Commit) }
func (s savepointTx) Rollback(ctx context.Context) error { return detached(ctx, s.Tx.Rollback) }

func detached(ctx context.Context, end func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	return end(ctx)
}

// Backoff returns a random delay between d/2 and d, where d is base doubled once for each retry, up to limit.
func Backoff(base, limit time.Duration, retries int) time.Duration {
	for ; retries > 0 && base < limit; retries-- {
		base *= 2
	}
	base = min(base, limit)
	return base/2 + rand.N(base/2+1)
}

// Sleep waits for d. It returns ctx.Err() if ctx is done first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
