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
	// Detail is a once.CallInfo for EventProviderCall, an Action for EventOperatorAction, and otherwise nil or a
	// JSON object for display, whose fields may change.
	Detail json.RawMessage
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
