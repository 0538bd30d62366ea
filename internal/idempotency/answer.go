package idempotency

import (
	"encoding/json"
	"fmt"
	"time"

	"shop/internal/operations"
)

// Answer is what a request was answered with. It is stored in the transaction
// of the effect and given to every repeat as it is.
type Answer struct {
	Status      int    `json:"status"`
	ContentType string `json:"content_type"`
	Location    string `json:"location,omitempty"` // of what was made
	Body        string `json:"body"`
	RequestID   string `json:"request_id"` // of the request that was answered first
	// Open: whoever answers first may still bring the body up to date, because
	// the request asked to wait. Nothing is sent while it is set.
	Open bool `json:"open,omitzero"`
}

// Outcome is an answer and where it comes from.
type Outcome struct {
	Answer
	Operation operations.Key // the operation that the request is
	Replayed  bool           // the effect had happened before
	ExpiresAt time.Time      // from then on the key may be used for something new
}

func outcomeOf(key operations.Key, result json.RawMessage, finished *time.Time, replayed bool, life time.Duration) (Outcome, error) {
	o := Outcome{Operation: key, Replayed: replayed}
	if err := json.Unmarshal(result, &o.Answer); err != nil {
		return Outcome{}, fmt.Errorf("reading the stored answer of %s: %w", key, err)
	}
	if finished != nil {
		o.ExpiresAt = finished.Add(life)
	}
	return o, nil
}
