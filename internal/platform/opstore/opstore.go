// Package opstore has the shop's own queries on the tables of the once library, for what package onceadmin does not
// offer. It never changes them: the shop does that through onceadmin.Commands.
//
// Those tables are private to the library, and any release may change them. This package reads them on purpose: the
// shop needs leases, timelines and row locks, and it is released and tested together with the library. Another service
// should use onceadmin or the view once_operations instead, as package payments does.
package opstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/platform/postgres"
)

// Sources label where a delivery came from, on an operation's timeline.
const (
	SourceQueue     = "queue"
	SourceHTTP      = "http"
	SourceWebhook   = "webhook"
	SourceOperator  = "operator"
	SourceRelay     = "relay"
	SourceSweeper   = "sweeper"
	SourceReconcile = "reconcile"
	SourceSchedule  = "schedule"
)

// Queries reads operations and their timelines.
type Queries struct{ db postgres.DB }

// NewQueries returns Queries that run on db, a pool or a transaction.
func NewQueries(db postgres.DB) Queries { return Queries{db: db} }

// Lock reads an operation and locks its row until the transaction ends. It returns once.ErrNotFound for an unknown key.
func Lock(ctx context.Context, tx pgx.Tx, key once.Key) (once.Operation, error) {
	op, err := queryOperation(ctx, tx,
		`SELECT `+operationColumns+` FROM operations WHERE op_key = $1 FOR NO KEY UPDATE`, key)
	if err != nil {
		return op, fmt.Errorf("locking operation %s: %w", key, err)
	}
	return op, nil
}

// LockAvailable locks the operations that no other transaction has locked, and returns those elements of ops.
// It does not read them again.
func LockAvailable(ctx context.Context, tx pgx.Tx, ops []once.Operation) ([]once.Operation, error) {
	keys := make([]string, len(ops))
	for i, op := range ops {
		keys[i] = string(op.Key)
	}
	locked, err := queryMap[once.Key, bool](ctx, tx, "locking operations", `
		SELECT op_key, true
		FROM operations
		WHERE op_key = ANY($1)
		FOR NO KEY UPDATE SKIP LOCKED`, keys)
	return slices.DeleteFunc(slices.Clone(ops), func(op once.Operation) bool { return !locked[op.Key] }), err
}

// LockMentions locks the operations of the given kinds whose stored response contains one of ids. It reads every
// response that has not been purged, and sets only Key, Kind, Params, Outcome and Result.
func LockMentions(ctx context.Context, tx pgx.Tx, kinds, ids []string) ([]once.Operation, error) {
	rows, _ := tx.Query(ctx, `
		SELECT op_key, kind, params, outcome, result
		FROM operations
		WHERE kind = ANY($1) AND result IS NOT NULL
			AND EXISTS (SELECT FROM unnest($2::text[]) id WHERE strpos(result::text, id) > 0)
		FOR NO KEY UPDATE`, kinds, ids)
	ops, err := pgx.CollectRows(rows, pgx.RowToStructByNameLax[once.Operation])
	if err != nil {
		return nil, fmt.Errorf("searching stored responses: %w", err)
	}
	return ops, nil
}

// Existing returns the subset of keys that have an operation.
func (q Queries) Existing(ctx context.Context, keys []once.Key) (map[once.Key]bool, error) {
	return queryMap[once.Key, bool](ctx, q.db, "looking up keys",
		`SELECT op_key, true FROM operations WHERE op_key = ANY($1)`, texts(keys))
}

// queryOperation returns the first row, or once.ErrNotFound.
func queryOperation(ctx context.Context, db postgres.DB, sql string, args ...any) (once.Operation, error) {
	rows, _ := db.Query(ctx, sql, args...)
	op, err := pgx.CollectOneRow(rows, pgx.RowToStructByName[once.Operation])
	if errors.Is(err, pgx.ErrNoRows) {
		return op, once.ErrNotFound
	}
	return op, err
}

// texts converts a slice for use as a parameter, keeping nil. Without prepared statements, as behind PgBouncer, pgx
// cannot encode a slice of a named type.
func texts[S ~string](values []S) []string {
	if values == nil {
		return nil
	}
	converted := make([]string, len(values))
	for i, v := range values {
		converted[i] = string(v)
	}
	return converted
}

// queryAll scans every row into a T by column name. action describes the query in errors.
func queryAll[T any](ctx context.Context, db postgres.DB, action, sql string, args ...any) ([]T, error) {
	rows, _ := db.Query(ctx, sql, args...)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByName[T])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	return all, nil
}

// queryMap scans rows of two columns into a map.
func queryMap[K comparable, V any](
	ctx context.Context, db postgres.DB, action, sql string, args ...any,
) (map[K]V, error) {
	var (
		key   K
		value V
		all   = map[K]V{}
	)
	rows, _ := db.Query(ctx, sql, args...)
	if _, err := pgx.ForEachRow(rows, []any{&key, &value}, func() error { all[key] = value; return nil }); err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	return all, nil
}
