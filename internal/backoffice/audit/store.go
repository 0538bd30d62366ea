package audit

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

const columns = `id, at, action_id, action, actor_id, actor_name, actor_role, reason, subject_type, subject_id, op_key, bulk_id,
	request_id, before, after`

// ErrNotFound: there is no such entry.
var ErrNotFound = errors.New("no such audit entry")

// Querier is what a pool and a transaction have in common.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// Append writes an entry inside the caller's transaction and returns it with
// its number and time. An action id that is known already is an error of the
// database: the caller looks for it first, under the lock on what it changes.
func Append(ctx context.Context, tx pgx.Tx, e Entry) (Entry, error) {
	for _, side := range []*[]byte{(*[]byte)(&e.Before), (*[]byte)(&e.After)} {
		if len(*side) == 0 {
			*side = []byte(`{}`)
		}
	}
	rows, _ := tx.Query(ctx, `INSERT INTO audit_entries (action_id, action, actor_id, actor_name, actor_role, reason, subject_type,
		subject_id, op_key, bulk_id, request_id, before, after) VALUES (@action_id, @action, @actor_id, @actor_name, @actor_role,
		@reason, @subject_type, @subject_id, @op_key, @bulk_id, @request_id, @before, @after) RETURNING `+columns, pgx.NamedArgs{
		"action_id": e.ActionID, "action": e.Action, "actor_id": e.ActorID, "actor_name": e.ActorName, "actor_role": e.ActorRole,
		"reason": e.Reason, "subject_type": e.SubjectType, "subject_id": e.SubjectID, "op_key": e.OpKey, "bulk_id": e.BulkID,
		"request_id": e.RequestID, "before": e.Before, "after": e.After})
	written, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Entry])
	if err != nil {
		return Entry{}, fmt.Errorf("writing down that %s did %s: %w", e.ActorName, e.Action, err)
	}
	return written, nil
}

// ByActionID finds the entry of an action; ErrNotFound when it has not happened.
func ByActionID(ctx context.Context, q Querier, actionID string) (Entry, error) {
	return one(ctx, q, `action_id = $1`, actionID)
}

// Get reads an entry by its number. ErrNotFound when there is none.
func Get(ctx context.Context, q Querier, id int64) (Entry, error) { return one(ctx, q, `id = $1`, id) }

func one(ctx context.Context, q Querier, where string, arg any) (Entry, error) {
	rows, _ := q.Query(ctx, `SELECT `+columns+` FROM audit_entries WHERE `+where, arg)
	e, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Entry])
	if errors.Is(err, pgx.ErrNoRows) {
		return e, fmt.Errorf("reading audit entry %v: %w", arg, ErrNotFound)
	}
	if err != nil {
		return e, fmt.Errorf("reading audit entry %v: %w", arg, err)
	}
	return e, nil
}

// Filter selects entries. Empty fields do not filter.
type Filter struct {
	ActorID string
	Action  string
	OpKey   string
	BulkID  string
	// SubjectType and SubjectID go together, such as "order" and "1042".
	SubjectType, SubjectID string
	Before                 int64 // only entries with a lower number; 0 starts at the newest
	Limit                  int
}

// List returns entries, newest first.
func List(ctx context.Context, q Querier, f Filter) ([]Entry, error) {
	where, args := `true`, pgx.NamedArgs{"limit": f.Limit}
	for _, c := range []struct {
		sql, name string
		value     any
		set       bool
	}{
		{`id < @before`, "before", f.Before, f.Before > 0},
		{`actor_id = @actor`, "actor", f.ActorID, f.ActorID != ""},
		{`action = @action`, "action", f.Action, f.Action != ""},
		{`op_key = @op_key`, "op_key", f.OpKey, f.OpKey != ""},
		{`bulk_id = @bulk`, "bulk", f.BulkID, f.BulkID != ""},
		{`subject_type = @subject_type`, "subject_type", f.SubjectType, f.SubjectType != ""},
		{`subject_id = @subject_id`, "subject_id", f.SubjectID, f.SubjectID != ""},
	} {
		if c.set {
			where += ` AND ` + c.sql
			args[c.name] = c.value
		}
	}
	rows, _ := q.Query(ctx, `SELECT `+columns+` FROM audit_entries WHERE `+where+` ORDER BY id DESC LIMIT @limit`, args)
	entries, err := pgx.CollectRows(rows, pgx.RowToStructByName[Entry])
	if err != nil {
		return nil, fmt.Errorf("listing audit entries: %w", err)
	}
	return entries, nil
}
