// Package onceadmin has the queries and commands that a dashboard, an operator or a maintenance job needs.
//
// [Queries] reads operations and their timelines. Alert on [Queries.Attention], which reports those that are stuck or
// taking too long. [Commands] retries, abandons, resolves and purges operations.
package onceadmin

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// DB runs statements. It is implemented by *pgxpool.Pool, *pgx.Conn and pgx.Tx.
type DB = store.DB

// Queries reads operations and their timelines.
type Queries struct{ db DB }

// NewQueries returns Queries that run on db, a pool or a transaction.
func NewQueries(db DB) Queries { return Queries{db: db} }

// InSchema returns a copy of q for a client with that Config.Schema.
func (q Queries) InSchema(schema string) Queries { return Queries{db: store.Schema(schema).On(q.db)} }

// DeriveKey returns the key of the operation with a kind and an identity in JSON, and the identity's canonical form.
func DeriveKey(kind string, identity []byte) (key once.Key, canonical []byte, err error) {
	if canonical, err = store.Canonical(identity); err != nil {
		return "", nil, err
	}
	hash, err := store.Key(kind, canonical)
	return once.Key(hash), canonical, err
}

// Fingerprint returns the Operation.Fingerprint of parameters in JSON.
func Fingerprint(params []byte) (string, error) { return store.Fingerprint(params) }

// Get returns the operation with the given key, or ErrNotFound.
func (q Queries) Get(ctx context.Context, key once.Key) (once.Operation, error) {
	return store.Get[once.Operation](ctx, q.db, key)
}

// Find returns the operation of a kind that has the provider reference ref or, failing that, the key.
// Either may be empty. It returns ErrNotFound if neither matches.
func (q Queries) Find(ctx context.Context, kind string, key once.Key, ref string) (once.Operation, error) {
	op, err := store.QueryOne[once.Operation](ctx, q.db, `
		SELECT `+store.Columns+`
		FROM /* schema */operations o
		WHERE kind = $1 AND (op_key = $2 OR o.provider_ref = $3)
		ORDER BY o.provider_ref = $3 DESC NULLS LAST
		LIMIT 1`, kind, key, ref)
	if err != nil {
		return op, fmt.Errorf("finding the %s for %q: %w", kind, ref, err)
	}
	return op, nil
}

// Existing returns the subset of keys that have an operation.
func (q Queries) Existing(ctx context.Context, keys []once.Key) (map[once.Key]bool, error) {
	return queryMap[once.Key, bool](ctx, q.db, "looking up keys",
		`SELECT op_key, true FROM /* schema */operations WHERE op_key = ANY($1)`, texts(keys))
}

// BySubject returns a subject's latest 500 operations, oldest first.
func (q Queries) BySubject(ctx context.Context, subjectType, subjectID string) ([]once.Operation, error) {
	return queryAll[once.Operation](ctx, q.db, "reading a subject's operations", `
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

// OfKind returns all of a subject's operations of one kind, oldest first.
func (q Queries) OfKind(ctx context.Context, kind, subjectType, subjectID string) ([]once.Operation, error) {
	return q.List(ctx, Filter{Kind: kind, SubjectType: subjectType, SubjectIDs: []string{subjectID}, Sort: Oldest})
}

// SubjectVersions returns an opaque value per subject that changes whenever one of its operations does.
// Subjects without operations are omitted.
func (q Queries) SubjectVersions(ctx context.Context, subjectType string, ids []string) (map[string]string, error) {
	return queryMap[string, string](ctx, q.db, "reading subject versions", `
		SELECT subject_id, sum(extract(epoch FROM updated_at))::text
		FROM /* schema */operations
		WHERE subject_type = $1 AND subject_id = ANY($2)
		GROUP BY subject_id`, subjectType, ids)
}

// CountUnfinished returns the number of operations in each state other than Done.
func (q Queries) CountUnfinished(ctx context.Context) (map[once.State]int64, error) {
	return queryMap[once.State, int64](ctx, q.db, "counting unfinished operations",
		`SELECT state, count(*) FROM /* schema */operations WHERE state <> 'done' GROUP BY state`)
}

// KindCount is the number of operations of one kind in one state.
type KindCount struct {
	Kind  string
	State once.State
	Count int64
}

// CountUnfinishedByKind is [Queries.CountUnfinished] for each kind.
func (q Queries) CountUnfinishedByKind(ctx context.Context) ([]KindCount, error) {
	return queryAll[KindCount](ctx, q.db, "counting unfinished operations",
		`SELECT kind, state, count(*) FROM /* schema */operations WHERE state <> 'done' GROUP BY kind, state`)
}

// Holder summarizes the leases of one process.
type Holder struct {
	Owner      string
	Leases     int64
	Expired    int64 // how many of Leases have expired
	NextExpiry time.Time
	LastWrite  time.Time // latest claim or checkpoint
}

// Holders returns the processes that hold leases, sorted by name.
func (q Queries) Holders(ctx context.Context) ([]Holder, error) {
	return queryAll[Holder](ctx, q.db, "listing lease holders", `
		SELECT owner, count(*) AS leases, count(*) FILTER (WHERE due_at <= clock_timestamp()) AS expired,
			min(due_at) AS next_expiry, max(updated_at) AS last_write
		FROM /* schema */operations
		WHERE state = 'running'
		GROUP BY owner
		ORDER BY owner`)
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
func queryAll[T any](ctx context.Context, db DB, action, sql string, args ...any) ([]T, error) {
	rows, _ := db.Query(ctx, sql, args...)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByName[T])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	return all, nil
}

// queryMap scans rows of two columns into a map.
func queryMap[K comparable, V any](
	ctx context.Context, db DB, action, sql string, args ...any,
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
