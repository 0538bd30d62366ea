package stripe

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"once"
)

// Event identifies what a Stripe event is about. It omits amounts and statuses, because events arrive late and out
// of order: handlers fetch the current state instead. The remaining fields are read alike in every API version.
type Event struct {
	ID            string   `json:"id"`
	Type          string   `json:"type"`
	Created       int64    `json:"created"` // Unix seconds
	APIVersion    string   `json:"api_version"`
	Object        string   `json:"object"`                 // ID of the event's object
	PaymentIntent string   `json:"payment_intent"`         // may be empty
	Operation     once.Key `json:"operation"`              // from the object's metadata; may be empty
	Order         string   `json:"order,omitempty"`        // likewise
	Payment       string   `json:"payment,omitempty"`      // likewise
	Installation  string   `json:"installation,omitempty"` // likewise
	RequestKey    string   `json:"request_key"`            // idempotency key that caused the event, if any
	Body          []byte   `json:"-"`                      // unredacted payload; set only by ParseEvent
}

// ParseEvent decodes an event that is known to come from Stripe. It accepts any JSON object, because Stripe adds new
// shapes and disables endpoints that keep rejecting them. A field that is missing or unusable stays empty, and an
// event without an ID gets one derived from its body.
func ParseEvent(body []byte) (Event, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(body, &fields); err != nil || fields == nil {
		return Event{}, errors.New("decoding an event: not a JSON object")
	}
	created, _ := strconv.ParseUint(string(fields["created"]), 10, 32) // thin events have a string

	event := eventAbout(lookup(fields["data"], "object"))
	if event.ID = stringAt(fields["id"]); event.ID == "" {
		event.ID = fmt.Sprintf("unidentified_%.12x", sha256.Sum256(body))
	}
	event.Type, event.APIVersion = stringAt(fields["type"]), stringAt(fields["api_version"])
	event.RequestKey = stringAt(fields["request"], "idempotency_key")
	event.Created, event.Body = int64(created), body
	return event, nil
}

// EventTypes are the events that can affect a payment. Stripe accepts at most 20 types in a list request.
// APIVersion has no refund.failed; refund.updated covers it.
var EventTypes = []string{
	"payment_intent.succeeded", "payment_intent.payment_failed", "payment_intent.canceled",
	"payment_intent.requires_action", "payment_intent.processing", "payment_intent.amount_capturable_updated",
	"charge.succeeded", "charge.failed", "charge.captured", "charge.expired", "charge.refunded",
	"charge.refund.updated", "charge.dispute.created", "charge.dispute.updated", "charge.dispute.closed",
	"charge.dispute.funds_withdrawn", "charge.dispute.funds_reinstated", "refund.created", "refund.updated",
}

// ParseListedEvent is like [ParseEvent] for an event that was read from the API. Only the payloads of webhooks are
// kept, so Body is nil.
func ParseListedEvent(data []byte) (Event, error) {
	event, err := ParseEvent(data)
	event.Body = nil
	return event, err
}

// eventAbout returns the fields of an Event that come from its data.object.
func eventAbout(data json.RawMessage) Event {
	var object map[string]json.RawMessage
	_ = json.Unmarshal(data, &object) // anything but an object has no fields
	intent, metadata := object["payment_intent"], object["metadata"]
	e := Event{
		Object:        stringAt(object["id"]),
		PaymentIntent: cmp.Or(stringAt(intent), stringAt(intent, "id")), // an ID or an expanded object
		Operation:     once.Key(stringAt(metadata, MetadataOperation)),
		Order:         stringAt(metadata, MetadataOrder),
		Payment:       stringAt(metadata, MetadataPayment),
		Installation:  stringAt(metadata, MetadataInstallation),
	}
	if stringAt(object["object"]) == "payment_intent" {
		e.PaymentIntent = e.Object
	}
	return e
}

// lookup returns the value at a path of object keys, or nil.
func lookup(value json.RawMessage, path ...string) json.RawMessage {
	for _, key := range path {
		var fields map[string]json.RawMessage
		if json.Unmarshal(value, &fields) != nil {
			return nil
		}
		value = fields[key]
	}
	return value
}

const maxIDLength = 255 // of Stripe's IDs and idempotency keys

// stringAt returns the string at a path, or "" if there is none that PostgreSQL can store and index.
func stringAt(value json.RawMessage, path ...string) (s string) {
	if json.Unmarshal(lookup(value, path...), &s) != nil || len(s) > maxIDLength || strings.ContainsRune(s, 0) {
		return ""
	}
	return s
}
