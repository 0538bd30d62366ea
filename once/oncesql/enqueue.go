package oncesql

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"once"
	"once/internal/store"
)

// Tx is a *sql.Tx, or an ORM's transaction that wraps one. A *sql.DB is not a Tx.
type Tx interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	Commit() error
	Rollback() error
}

// Enqueue is [once.Kind.EnqueueTx] in a database/sql transaction. If the client has a queue, such as River, the sweeper
// delivers a new operation to it within a second of the commit.
func Enqueue[P, R any](
	ctx context.Context, kind once.Kind[P, R], c *once.Client, tx Tx, params P, opts *once.Options,
) (once.Key, error) {
	return kind.EnqueueTx(ctx, c, store.ForeignTx{Tx: callerTx{tx: tx}}, params, opts)
}

// SyncRequester is implemented by *oncestripe.Events. Naming that type would make this package depend on stripe-go.
type SyncRequester interface {
	RequestSyncTx(ctx context.Context, tx pgx.Tx, route string, subjects ...string) error
}

// RequestSync is oncestripe's Events.RequestSyncTx in a database/sql transaction, and returns the same errors.
func RequestSync(ctx context.Context, events SyncRequester, tx Tx, route string, subjects ...string) error {
	return events.RequestSyncTx(ctx, store.ForeignTx{Tx: callerTx{tx: tx}}, route, subjects...)
}

// callerTx implements the methods of pgx.Tx that enqueueing uses, which are those of store.DB.
type callerTx struct {
	pgx.Tx // always nil; embedded only to satisfy the interface, so any other method panics
	tx     Tx
}

func (c callerTx) Exec(ctx context.Context, query string, args ...any) (pgconn.CommandTag, error) {
	_, err := c.tx.ExecContext(ctx, query, portable(args)...)
	return pgconn.CommandTag{}, err
}

func (c callerTx) Query(ctx context.Context, query string, args ...any) (pgx.Rows, error) {
	rows, err := c.tx.QueryContext(ctx, query, portable(args)...)
	return callerRows{rows: rows, err: err}, err
}

func (c callerTx) QueryRow(ctx context.Context, query string, args ...any) pgx.Row {
	rows, _ := c.Query(ctx, query, args...)
	return callerRow{rows}
}

// portable replaces durations, which lib/pq would send as numbers of nanoseconds.
func portable(args []any) []any {
	for i, arg := range args {
		if d, ok := arg.(time.Duration); ok {
			args[i] = fmt.Sprintf("%d microseconds", d.Microseconds())
		}
	}
	return args
}

// callerRows implements the methods of pgx.Rows that pgx's ForEachRow and RowToStructByName use.
type callerRows struct {
	pgx.Rows           // always nil; embedded only to satisfy the interface, so any other method panics
	rows     *sql.Rows // nil if err is set
	err      error
}

func (r callerRows) Next() bool                    { return r.err == nil && r.rows.Next() }
func (r callerRows) CommandTag() pgconn.CommandTag { return pgconn.CommandTag{} }

func (r callerRows) Err() error {
	if r.err != nil {
		return r.err
	}
	return r.rows.Err()
}

func (r callerRows) Close() {
	if r.err == nil {
		_ = r.rows.Close() // Err reports it
	}
}

func (r callerRows) FieldDescriptions() (fields []pgconn.FieldDescription) {
	names, _ := r.rows.Columns() // fails only if Scan does
	for _, name := range names {
		fields = append(fields, pgconn.FieldDescription{Name: name})
	}
	return fields
}

func (r callerRows) Scan(dest ...any) error {
	for i, d := range dest {
		if raw, ok := d.(*json.RawMessage); ok {
			dest[i] = (*[]byte)(raw) // accepts NULL
		}
	}
	return r.rows.Scan(dest...)
}

type callerRow struct{ rows pgx.Rows }

func (r callerRow) Scan(dest ...any) error {
	_, err := pgx.CollectOneRow(r.rows, func(row pgx.CollectableRow) (any, error) { return nil, row.Scan(dest...) })
	return err
}
