package onceadmin

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// Common values of Event.Source, which labels where a delivery came from.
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

// Timeline event types. Enqueueing has no event; see Operation.CreatedAt. RunTx records no EventClaimed.
const (
	EventClaimed        = "claimed"
	EventTakenOver      = "taken_over" // claimed directly from an expired lease
	EventProviderCall   = "provider_call"
	EventCompleted      = "completed"
	EventWaiting        = "waiting"
	EventStuck          = "stuck"
	EventLeaseExpired   = "lease_expired" // the sweeper ended an expired lease
	EventSwept          = "swept"         // the sweeper redelivered a waiting operation
	EventFencedOff      = "fenced_off"    // a write under a lost lease was rejected
	EventReplayed       = "replayed"
	EventOperatorAction = "operator_action"
)

// Event is one entry on an operation's timeline.
type Event struct {
	ID     int64
	Key    once.Key `db:"op_key"`
	At     time.Time
	Type   string
	Fence  int64
	Owner  string
	Source string
	// Detail is a once.CallInfo for EventProviderCall, an Action for EventOperatorAction, and otherwise an
	// EventDetail or nil.
	Detail json.RawMessage
}

// EventDetail is the decoded Event.Detail. The comments name the event types that set each field.
type EventDetail struct {
	Outcome    once.Outcome `json:"outcome,omitempty"`    // completed
	RequestID  string       `json:"request_id,omitempty"` // completed, replayed
	Reason     once.Reason  `json:"reason,omitempty"`     // waiting, stuck
	Error      string       `json:"error,omitempty"`      // waiting, stuck
	Unknown    bool         `json:"unknown,omitempty"`    // waiting, stuck: the outcome is unknown
	AfterMS    int64        `json:"after_ms,omitempty"`   // waiting: the delay before the retry
	From       string       `json:"from,omitempty"`       // taken_over: the previous lease holder
	LeaseUntil time.Time    `json:"lease_until,omitzero"` // lease_expired
	Refused    string       `json:"refused,omitempty"`    // fenced_off: the rejected write, such as "completing"
	Calls      []TimedCall  `json:"calls,omitempty"`      // fenced_off: the calls that the write would have recorded
}

// TimedCall is a provider call and the time at which it returned.
type TimedCall struct {
	once.CallInfo
	At time.Time `json:"at"`
}

func insertEvent(ctx context.Context, db DB, key once.Key, eventType string, source string, detail any) error {
	encoded, err := store.Marshal(detail)
	if err != nil {
		return err
	}
	tag, err := db.Exec(ctx, `
		INSERT INTO /* schema */operation_events (op_key, type, fence, source, detail)
		SELECT op_key, $2, fence, $3, $4::text::jsonb
		FROM /* schema */operations
		WHERE op_key = $1`, key, eventType, source, string(encoded))
	if err == nil && tag.RowsAffected() == 0 {
		err = once.ErrNotFound
	}
	if err != nil {
		return fmt.Errorf("recording %s for operation %s: %w", eventType, key, err)
	}
	return nil
}

const eventColumns = `e.id, e.op_key, e.at, e.type, e.fence, coalesce(e.owner, '') AS owner,
	coalesce(e.source, '') AS source, e.detail`

// Timeline returns an operation's latest 1,000 events, oldest first.
func (q Queries) Timeline(ctx context.Context, key once.Key) ([]Event, error) {
	return queryAll[Event](ctx, q.db, "reading a timeline", `
		SELECT *
		FROM (
			SELECT `+eventColumns+`
			FROM /* schema */operation_events e
			WHERE op_key = $1
			ORDER BY id DESC
			LIMIT 1000
		) latest
		ORDER BY id`, key)
}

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
	Event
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
	events := `SELECT * FROM /* schema */operation_events WHERE type = @type`
	if f.Type == EventTakenOver {
		events += `
			UNION ALL
			SELECT claim.*
			FROM /* schema */operation_events expiry
			JOIN /* schema */operation_events claim ON claim.op_key = expiry.op_key AND claim.fence = expiry.fence + 1
			WHERE expiry.type = 'lease_expired' AND expiry.at >= @since AND claim.type = 'claimed'`
	}
	return queryAll[ListedEvent](ctx, q.db, "listing events", `
		SELECT `+eventColumns+`, o.kind, o.subject_type, o.subject_id, coalesce(o.outcome, '') AS outcome
		FROM (`+events+`) e
		JOIN /* schema */operations o USING (op_key)
		WHERE e.at >= @since AND (e.at, e.id) < (@at, @id)
		ORDER BY e.at DESC, e.id DESC
		LIMIT @limit`, args)
}

// LastEventIDs returns the ID of each operation's latest event. Poll it to detect changes.
func (q Queries) LastEventIDs(ctx context.Context, keys []once.Key) (map[once.Key]int64, error) {
	return queryMap[once.Key, int64](ctx, q.db, "reading the latest events", `
		SELECT op_key, max(id)
		FROM /* schema */operation_events
		WHERE op_key = ANY($1)
		GROUP BY op_key`, texts(keys))
}

// KeysByRequestID returns the operations whose timeline has the given CallInfo.RequestID or TxOptions.RequestID.
// The slice is not nil.
func (q Queries) KeysByRequestID(ctx context.Context, requestID string) ([]once.Key, error) {
	// No LIMIT: with one, the planner may prefer a scan in key order to the request ID index.
	rows, _ := q.db.Query(ctx, `
		SELECT DISTINCT op_key
		FROM /* schema */operation_events
		WHERE detail ->> 'request_id' = $1`, requestID)
	keys, err := pgx.AppendRows([]once.Key{}, rows, pgx.RowTo[once.Key])
	if err != nil {
		return nil, fmt.Errorf("finding request %q: %w", requestID, err)
	}
	return keys, nil
}
