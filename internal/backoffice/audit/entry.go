// Package audit keeps what people did, why, and what it changed. An entry is
// written inside the transaction of its effect and is never changed afterwards.
package audit

import (
	"encoding/json"
	"time"
)

// Entry is one thing that somebody did.
type Entry struct {
	ID int64     `db:"id" json:"id"`
	At time.Time `db:"at" json:"at"`
	// ActionID is minted when the form of the action is drawn, so that the same
	// form sent twice is one action; nil for what has no form.
	ActionID    *string         `db:"action_id" json:"action_id,omitempty"`
	Action      string          `db:"action" json:"action"` // such as "refund"
	ActorID     string          `db:"actor_id" json:"actor_id"`
	ActorName   string          `db:"actor_name" json:"actor_name"`
	ActorRole   string          `db:"actor_role" json:"actor_role"`
	Reason      string          `db:"reason" json:"reason"`
	SubjectType string          `db:"subject_type" json:"subject_type"`
	SubjectID   string          `db:"subject_id" json:"subject_id"`
	OpKey       *string         `db:"op_key" json:"op_key,omitempty"`   // the operation that it was about
	BulkID      *string         `db:"bulk_id" json:"bulk_id,omitempty"` // the bulk that it was a part of
	RequestID   string          `db:"request_id" json:"request_id"`
	Before      json.RawMessage `db:"before" json:"before"` // what was there; no secrets
	After       json.RawMessage `db:"after" json:"after"`   // what is there now; no secrets
}

// Encode turns what was there, or is there now, into JSON for an entry. What
// cannot be encoded is a fault of ours.
func Encode(v any) (json.RawMessage, error) {
	if v == nil {
		return json.RawMessage(`{}`), nil
	}
	return json.Marshal(v)
}
