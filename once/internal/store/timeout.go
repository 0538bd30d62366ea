package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// WithTimeout returns a DB that cancels each statement after limit, which includes the wait for a connection.
func WithTimeout(db DB, limit time.Duration) DB { return timeoutDB{db, limit} }

type timeoutDB struct {
	db    DB
	limit time.Duration
}

func (d timeoutDB) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	ctx, cancel := context.WithTimeout(ctx, d.limit)
	defer cancel()
	return d.db.Exec(ctx, sql, args...)
}

func (d timeoutDB) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	ctx, cancel := context.WithTimeout(ctx, d.limit)
	rows, err := d.db.Query(ctx, sql, args...)
	return timeoutRows{rows, cancel}, err
}

func (d timeoutDB) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	ctx, cancel := context.WithTimeout(ctx, d.limit)
	return timeoutRow{d.db.QueryRow(ctx, sql, args...), cancel}
}

// timeoutRows keeps the query's context alive until the rows have been read.
type timeoutRows struct {
	pgx.Rows
	cancel context.CancelFunc
}

func (r timeoutRows) Close() {
	r.Rows.Close()
	r.cancel()
}

type timeoutRow struct {
	row    pgx.Row
	cancel context.CancelFunc
}

func (r timeoutRow) Scan(dest ...any) error {
	defer r.cancel()
	return r.row.Scan(dest...)
}
