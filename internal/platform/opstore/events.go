package opstore

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
)

// indexedTypes are the types of event in the operation_events_type index.
const indexedTypes = `'replayed', 'taken_over', 'lease_expired', 'fenced_off', 'operator_action'`

// EventFilter selects events of one type across operations.
type EventFilter struct {
	Type  string // efficient for frequent types and those in the operation_events_type index
	Since time.Time
	After EventCursor
	Limit int
}

// EventCursor is the last event of the previous page. The zero value starts at the newest event.
type EventCursor struct {
	At time.Time
	ID int64
}

// ListedEvent is an event with a summary of its operation.
type ListedEvent struct {
	onceadmin.Event
	Kind        string
	SubjectType string
	SubjectID   string
	Outcome     once.Outcome
}

// ListEvents returns the events that match f, newest first. EventTakenOver also matches the claim that follows
// an EventLeaseExpired, because most takeovers go through the sweeper.
func (q Queries) ListEvents(ctx context.Context, f EventFilter) ([]ListedEvent, error) {
	args := pgx.NamedArgs{"type": f.Type, "since": f.Since, "at": "infinity", "id": f.After.ID, "limit": f.Limit}
	if !f.After.At.IsZero() {
		args["at"] = f.After.At
	}
	events := `SELECT * FROM operation_events WHERE type = @type`
	if strings.Contains(indexedTypes, "'"+f.Type+"'") {
		events += ` AND type IN (` + indexedTypes + `)` // lets a generic plan use the index
	}
	if f.Type == onceadmin.EventTakenOver {
		events += `
			UNION ALL
			SELECT claim.*
			FROM operation_events expiry
			CROSS JOIN LATERAL (SELECT * FROM operation_events WHERE op_key = expiry.op_key OFFSET 0) claim
			WHERE expiry.type = 'lease_expired' AND expiry.at >= @since
				AND claim.type = 'claimed' AND claim.fence = expiry.fence + 1`
	}
	return queryAll[ListedEvent](ctx, q.db, "listing events", `
		SELECT e.id, e.op_key, e.at, e.type, e.fence, coalesce(e.owner, '') AS owner,
			coalesce(e.source, '') AS source, e.detail,
			o.kind, o.subject_type, o.subject_id, coalesce(o.outcome, '') AS outcome
		FROM (
			SELECT *
			FROM (`+events+`) matching
			WHERE at >= @since AND (at, id) < (@at, @id)
			ORDER BY at DESC, id DESC
			LIMIT @limit
		) e
		CROSS JOIN LATERAL (SELECT * FROM operations WHERE op_key = e.op_key OFFSET 0) o
		ORDER BY e.at DESC, e.id DESC`, args)
}

// KeysByRequestID returns the operations whose timeline has the given CallInfo.RequestID or TxOptions.RequestID.
// The slice is not nil.
func (q Queries) KeysByRequestID(ctx context.Context, requestID string) ([]once.Key, error) {
	// No LIMIT: with one, the planner may prefer a scan in key order to the request ID index.
	rows, _ := q.db.Query(ctx, `
		SELECT DISTINCT op_key
		FROM operation_events
		WHERE detail ->> 'request_id' = $1`, requestID)
	keys, err := pgx.AppendRows([]once.Key{}, rows, pgx.RowTo[once.Key])
	if err != nil {
		return nil, fmt.Errorf("finding request %q: %w", requestID, err)
	}
	return keys, nil
}

// Version returns an opaque value that changes when an event is added to any timeline.
func (q Queries) Version(ctx context.Context) (version string, err error) {
	// IDs are assigned before commit, so max(id) would miss an event that commits late.
	err = q.db.QueryRow(ctx, `
		SELECT coalesce(sum(id), 0)::text
		FROM (SELECT id FROM operation_events ORDER BY at DESC LIMIT 100) latest`).Scan(&version)
	if err != nil {
		return "", fmt.Errorf("reading the timeline version: %w", err)
	}
	return version, nil
}

// OperationVersions returns the ID of each operation's latest event, by key. It omits operations without events.
func (q Queries) OperationVersions(ctx context.Context, keys []string) (map[string]string, error) {
	return queryMap[string, string](ctx, q.db, "reading operation versions", `
		SELECT op_key, max(id)::text
		FROM operation_events
		WHERE op_key = ANY($1)
		GROUP BY op_key`, keys)
}

// SubjectVersions returns, by subject ID, an opaque value that changes when any of the subject's operations changes.
// It omits subjects without operations.
func (q Queries) SubjectVersions(ctx context.Context, subjectType string, ids []string) (map[string]string, error) {
	return queryMap[string, string](ctx, q.db, "reading "+subjectType+" versions", `
		SELECT subject_id, sum(extract(epoch FROM updated_at))::text
		FROM operations
		WHERE subject_type = $1 AND subject_id = ANY($2)
		GROUP BY subject_id`, subjectType, ids)
}
