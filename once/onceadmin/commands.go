package onceadmin

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// Commands changes operations without holding a lease, for operators and maintenance jobs.
// No command ends a live lease.
type Commands struct{ db DB }

// NewCommands returns Commands that run on db. Pass a transaction to commit them with other changes, such as an
// audit entry.
func NewCommands(db DB) Commands { return Commands{db: db} }

// InSchema returns a copy of c for a client with that Config.Schema.
func (c Commands) InSchema(schema string) Commands {
	return Commands{db: store.Schema(schema).On(c.db)}
}

// Action is an operator's action, as shown on the timeline.
type Action struct {
	Name   string   `json:"action"` // such as "retry"
	Actor  string   `json:"by"`
	Reason string   `json:"reason"`
	Effect once.Key `json:"operation,omitempty"` // the operation that the action created, if any
}

// RecordAction adds an operator's action to the timeline. It returns once.ErrNotFound for an unknown key.
func (c Commands) RecordAction(ctx context.Context, key once.Key, a Action) error {
	return store.InsertEvent(ctx, c.db, key, EventOperatorAction, "operator", a)
}

// RecordCall adds a provider call made without a lease, such as a later status check, to the timeline.
// It returns once.ErrNotFound for an unknown key.
func (c Commands) RecordCall(ctx context.Context, key once.Key, source string, call once.CallInfo) error {
	return store.InsertEvent(ctx, c.db, key, EventProviderCall, source, call)
}

// RecordReplay counts a duplicate request for a finished operation. It does nothing for any other operation.
func (c Commands) RecordReplay(ctx context.Context, key once.Key, source string) error {
	return store.RecordReplay(ctx, c.db, key, source, "")
}

// RescheduleParams are the parameters of [Commands.Reschedule].
type RescheduleParams struct {
	Reasons                []once.Reason // selects operations waiting for one of these
	SubjectType, SubjectID string        // optionally restricts them to one subject
	Within                 time.Duration // retries are spread randomly over this period
}

// Reschedule makes waiting operations retry sooner, for example when a provider has recovered. Unlike [Commands.Retry],
// it applies to many operations, spreads their retries out, and leaves stuck operations alone.
//
// It returns the number of operations changed. An operation whose RunAt has yet to come is never changed.
func (c Commands) Reschedule(ctx context.Context, p RescheduleParams) (int, error) {
	tag, err := c.db.Exec(ctx, `
		UPDATE /* schema */operations
		SET due_at = clock_timestamp() + random() * @within::interval
		WHERE op_key IN (
			SELECT op_key
			FROM /* schema */operations
			WHERE state = 'waiting' AND reason = ANY(@reasons) AND created_at <= clock_timestamp()
				AND (@type = '' OR subject_type = @type AND subject_id = @id)
				AND due_at > (SELECT clock_timestamp() + @within::interval)
			FOR NO KEY UPDATE SKIP LOCKED
		)`,
		pgx.NamedArgs{
			"within": p.Within, "reasons": store.Texts(p.Reasons), "type": p.SubjectType, "id": p.SubjectID,
		})
	if err != nil {
		return 0, fmt.Errorf("rescheduling operations waiting for %q: %w", p.Reasons, err)
	}
	return int(tag.RowsAffected()), nil
}

// PurgeExpired purges up to limit operations that finished more than age ago and whose TTL has ended, and returns
// their number. An operation with a Location loses its parameters and result, but remains to keep its key bound.
// An operation without a Location is deleted with its timeline.
func (c Commands) PurgeExpired(ctx context.Context, age time.Duration, limit int) (n int, err error) {
	const noParams = "{}"
	fingerprint, _ := store.Fingerprint([]byte(noParams))
	err = c.db.QueryRow(ctx, `
		WITH expired AS (
			SELECT op_key, location IS NOT NULL AS bound
			FROM /* schema */operations
			WHERE expires_at < (SELECT clock_timestamp()) AND result IS NOT NULL
				AND finished_at < clock_timestamp() - $1::interval
			ORDER BY expires_at
			LIMIT $2
			FOR UPDATE SKIP LOCKED
		), cleared AS (
			UPDATE /* schema */operations
			SET result = NULL, params = $3, fingerprint = $4
			WHERE op_key IN (SELECT op_key FROM expired WHERE bound)
		), deleted AS (
			DELETE FROM /* schema */operations WHERE op_key IN (SELECT op_key FROM expired WHERE NOT bound)
		), events AS (
			DELETE FROM /* schema */operation_events WHERE op_key IN (SELECT op_key FROM expired WHERE NOT bound)
		)
		SELECT count(*) FROM expired`, age, limit, noParams, fingerprint).Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("purging expired operations: %w", err)
	}
	return n, nil
}

// Purge deletes up to limit operations of a kind that finished more than age ago, with their timelines, and returns the
// number deleted. A duplicate of a deleted operation runs again, so age must exceed the time in which duplicates can
// arrive.
//
// Purge keeps operations that have a Location, and has to read past them on every call. For a kind with locations, use
// [Commands.PurgeExpired].
func (c Commands) Purge(ctx context.Context, kind string, age time.Duration, limit int) (int, error) {
	tag, err := c.db.Exec(ctx, `
		WITH purged AS (
			SELECT op_key
			FROM /* schema */operations
			WHERE kind = ANY(ARRAY[$1]) -- with plain equality, the planner may scan every kind by created_at
				AND state = 'done' AND finished_at < (SELECT clock_timestamp() - $2::interval)
				AND created_at < (SELECT clock_timestamp() - $2::interval) -- bounds the index scan
				AND location IS NULL
			ORDER BY kind, created_at
			LIMIT $3
			FOR UPDATE SKIP LOCKED
		), events AS (
			DELETE FROM /* schema */operation_events WHERE op_key IN (SELECT op_key FROM purged)
		)
		DELETE FROM /* schema */operations WHERE op_key IN (SELECT op_key FROM purged)`, kind, age, limit)
	if err != nil {
		return 0, fmt.Errorf("purging %s operations: %w", kind, err)
	}
	return int(tag.RowsAffected()), nil
}

// Delete deletes a finished operation with its timeline, unless it has a Location. Use it to erase what
// [Commands.Rewrite] cannot change. A later duplicate runs again.
func (c Commands) Delete(ctx context.Context, key once.Key) error {
	_, err := c.db.Exec(ctx, `
		WITH deleted AS (
			DELETE FROM /* schema */operations
			WHERE op_key = $1 AND state = 'done' AND location IS NULL
			RETURNING op_key
		)
		DELETE FROM /* schema */operation_events WHERE op_key IN (SELECT op_key FROM deleted)`, key)
	if err != nil {
		return fmt.Errorf("deleting operation %s: %w", key, err)
	}
	return nil
}
