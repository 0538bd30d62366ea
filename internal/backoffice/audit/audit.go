// Package audit is the append-only log of who changed what, and why.
// An entry commits in the same transaction as the change it describes. Only [Redact] changes it afterward.
package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/internal/platform/redact"
)

// ErrNotFound means that no entry has the ID.
var ErrNotFound = apperr.New(apperr.NotFound, "Audit entry not found.")

// Entry records one action.
type Entry struct {
	ID          int64
	At          time.Time
	Action      string // such as "refund" or "user.disable"
	ActorID     string
	ActorName   string
	ActorRole   string
	Reason      string
	SubjectType string
	SubjectID   string
	OpKey       string // the operation acted on, if any
	RequestID   string
	Before      Fields
	After       Fields
}

// Fields is a snapshot of an entry's subject. It must not contain secrets.
type Fields map[string]any

// UnmarshalJSON decodes numbers as json.Number, so that large amounts stay exact.
func (f *Fields) UnmarshalJSON(data []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode((*map[string]any)(f))
}

// ParseReason trims a reason. It returns an Invalid error for the field "reason" if it is empty or too long.
func ParseReason(reason string) (string, error) {
	reason = strings.TrimSpace(reason)
	if reason == "" || utf8.RuneCountInString(reason) > 1000 {
		err := apperr.New(apperr.Invalid, "Enter a reason of up to 1,000 characters for the audit log.")
		err.Fields = []apperr.Field{{Name: "reason", Problem: err.Message}}
		return "", err
	}
	return reason, nil
}

// Append stores e in tx and returns its ID. The reason must satisfy [ParseReason].
func Append(ctx context.Context, tx pgx.Tx, e Entry) (id int64, err error) {
	if e.Reason, err = ParseReason(e.Reason); err != nil {
		return 0, err
	}
	err = tx.QueryRow(ctx, `
		INSERT INTO audit_entries (action, actor_id, actor_name, actor_role, reason, subject_type, subject_id,
			op_key, request_id, before, after)
		VALUES ($1, $2, $3, $4, $5, $6, $7,
			nullif($8, ''), $9, coalesce($10::jsonb, '{}'), coalesce($11::jsonb, '{}'))
		RETURNING id`,
		e.Action, e.ActorID, e.ActorName, e.ActorRole, e.Reason, e.SubjectType, e.SubjectID,
		e.OpKey, e.RequestID, e.Before, e.After).Scan(&id)
	if err != nil {
		return 0, fmt.Errorf("auditing %s by %s: %w", e.Action, e.ActorID, err)
	}
	return id, nil
}

// Redact removes a person from the free text and email fields of the entries about a subject. The table's
// trigger rejects changes to anything else.
func Redact(ctx context.Context, tx pgx.Tx, p redact.Person, subjectType, subjectID string) error {
	if _, err := tx.Exec(ctx, `SET LOCAL shop.redacting = on`); err != nil {
		return fmt.Errorf("redacting the audit log: %w", err)
	}
	return p.Update(ctx, tx, []any{subjectType, subjectID}, redact.Table{
		Name: "audit_entries", Where: `subject_type = $1 AND subject_id = $2`,
		Columns: []string{"reason", "before.error", "after.error", "before.email", "after.email"},
	})
}

// Get returns the entry with the given ID, or ErrNotFound.
func Get(ctx context.Context, db postgres.DB, id int64) (Entry, error) {
	entries, err := query(ctx, db, `id = $1`, id)
	if err != nil {
		return Entry{}, err
	}
	if len(entries) == 0 {
		return Entry{}, ErrNotFound
	}
	return entries[0], nil
}

// Filter selects entries. Zero fields match everything.
type Filter struct {
	ActorID                string
	Action                 string
	OpKey                  string
	SubjectType, SubjectID string
	Before                 int64 // ID of the last entry on the previous page
	Limit                  int   // required
}

// List returns the entries that match f, newest first.
func List(ctx context.Context, db postgres.DB, f Filter) ([]Entry, error) {
	where := "true"
	addIf := func(set bool, condition string) {
		if set {
			where += " AND " + condition
		}
	}
	addIf(f.ActorID != "", "actor_id = @actor")
	addIf(f.Action != "", "action = @action")
	addIf(f.OpKey != "", "op_key = @op_key")
	addIf(f.SubjectType != "", "subject_type = @subject_type AND subject_id = @subject_id")
	addIf(f.Before > 0, "id < @before")
	order := postgres.NewestFirst("id", f.OpKey != "" || f.SubjectType != "")
	return query(ctx, db, where+order+` LIMIT @limit`, pgx.NamedArgs{
		"actor": f.ActorID, "action": f.Action, "op_key": f.OpKey,
		"subject_type": f.SubjectType, "subject_id": f.SubjectID, "before": f.Before, "limit": f.Limit,
	})
}

// Version returns an opaque value that changes when an entry is added.
func Version(ctx context.Context, db postgres.DB) (version string, err error) {
	// Unlike the maximum, the sum also changes when entries commit out of order.
	err = db.QueryRow(ctx, `
		SELECT concat(sum(id))
		FROM (SELECT id FROM audit_entries ORDER BY id DESC LIMIT 100) latest`).Scan(&version)
	if err != nil {
		return "", fmt.Errorf("reading the audit log's version: %w", err)
	}
	return version, nil
}

func query(ctx context.Context, db postgres.DB, where string, arg any) ([]Entry, error) {
	rows, _ := db.Query(ctx, `
		SELECT id, at, action, actor_id, actor_name, actor_role, reason, subject_type, subject_id,
			coalesce(op_key, '') AS op_key, request_id, before, after
		FROM audit_entries
		WHERE `+where, arg)
	entries, err := pgx.CollectRows(rows, pgx.RowToStructByName[Entry])
	if err != nil {
		return nil, fmt.Errorf("reading audit entries: %w", err)
	}
	return entries, nil
}
