package onceadmin

import (
	"context"
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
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
	Source string // where the delivery came from, such as "queue", "sweeper", "http" or "operator"
	// Detail is a once.CallInfo for EventProviderCall, an Action for EventOperatorAction, and otherwise nil or an
	// EventDetail.
	Detail json.RawMessage
}

// EventDetail is the decoded Detail of an event other than a provider call or an operator's action. The comments name
// the event types that set each field.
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

// Timeline returns an operation's latest 1,000 events, oldest first.
func (q Queries) Timeline(ctx context.Context, key once.Key) ([]Event, error) {
	return queryAll(ctx, q.db, pgx.RowToStructByName[Event], "reading a timeline", `
		SELECT *
		FROM (
			SELECT id, op_key, at, type, fence, coalesce(owner, '') AS owner, coalesce(source, '') AS source, detail
			FROM /* schema */operation_events
			WHERE op_key = $1
			ORDER BY id DESC
			LIMIT 1000
		) latest
		ORDER BY id`, key)
}
