package onceadmin

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"once"
	"once/internal/store"
)

// DB runs statements. It is implemented by *pgxpool.Pool, *pgx.Conn and pgx.Tx.
type DB interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Queries reads operations and their timelines.
type Queries struct{ db DB }

// NewQueries returns Queries that run on db, a pool or a transaction.
func NewQueries(db DB) Queries { return Queries{db: db} }

// InSchema returns a copy of q for a client with that Config.Schema.
func (q Queries) InSchema(schema string) Queries { return Queries{db: store.Schema(schema).On(q.db)} }

// Get returns the operation with the given key, or once.ErrNotFound.
func (q Queries) Get(ctx context.Context, key once.Key) (once.Operation, error) {
	return store.Get[once.Operation](ctx, q.db, key)
}

// BySubject returns a subject's latest 500 operations, oldest first.
func (q Queries) BySubject(ctx context.Context, subjectType, subjectID string) ([]once.Operation, error) {
	return queryAll(ctx, q.db, pgx.RowToStructByName[once.Operation], "reading a subject's operations", `
		SELECT *
		FROM (
			SELECT `+store.Columns+`
			FROM /* schema */operations
			WHERE subject_type = $1 AND subject_id = $2
			ORDER BY created_at DESC, op_key DESC
			LIMIT 500
		) latest
		ORDER BY created_at, op_key`, subjectType, subjectID)
}

// queryAll scans every row. action describes the query in errors.
func queryAll[T any](
	ctx context.Context, db DB, scan pgx.RowToFunc[T], action, sql string, args ...any,
) ([]T, error) {
	rows, _ := db.Query(ctx, sql, args...)
	all, err := pgx.CollectRows(rows, scan)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	return all, nil
}
