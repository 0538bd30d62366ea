package stripe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	sdk "github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/webhook"

	"shop/internal/operations"
)

// ErrSignature means that a webhook's signature matches no secret, or that its timestamp is over five minutes off.
var ErrSignature = errors.New("invalid or expired webhook signature")

// Event identifies what a Stripe event is about. It omits amounts and statuses, because events arrive late and out
// of order: handlers fetch the current state instead.
type Event struct {
	ID            string         `json:"id"`
	Type          string         `json:"type"`
	Created       int64          `json:"created"` // Unix seconds
	APIVersion    string         `json:"api_version"`
	Object        string         `json:"object"`                 // ID of the event's object
	PaymentIntent string         `json:"payment_intent"`         // may be empty
	Operation     operations.Key `json:"operation"`              // from the object's metadata; may be empty
	Installation  string         `json:"installation,omitempty"` // likewise
	RequestKey    string         `json:"request_key"`            // idempotency key that caused the event, if any
	Body          []byte         `json:"-"`                      // unredacted payload; set only by ParseEvent
}

// VersionMismatch reports whether the webhook endpoint uses a version other than APIVersion.
func (e Event) VersionMismatch() bool { return e.APIVersion != APIVersion }

// ParseEvent verifies a webhook's Stripe-Signature header against its unmodified body, and decodes the event.
// Pass several secrets while rotating them. It returns ErrSignature if verification fails.
func ParseEvent(body []byte, signature string, secrets []string, now time.Time) (Event, error) {
	signed := slices.ContainsFunc(secrets, func(secret string) bool {
		return webhook.ValidatePayload(body, signature, secret) == nil
	})
	if !signed || isPostdated(signature, now) {
		return Event{}, ErrSignature
	}

	var decoded sdk.Event
	if err := json.Unmarshal(body, &decoded); err != nil {
		return Event{}, fmt.Errorf("decoding an event: %w", err)
	}
	event, err := convertEvent(&decoded)
	event.Body = body
	return event, err
}

// isPostdated reports whether a signature's timestamp is too far in the future. stripe-go checks only the past.
func isPostdated(signature string, now time.Time) bool {
	return slices.ContainsFunc(strings.Split(signature, ","), func(part string) bool {
		text, isTimestamp := strings.CutPrefix(part, "t=")
		seconds, err := strconv.ParseInt(text, 10, 64)
		return isTimestamp && (err != nil || seconds > now.Add(webhook.DefaultTolerance).Unix())
	})
}

// eventTypes are the events that can affect a payment. Stripe accepts at most 20 types in a list request.
// APIVersion has no refund.failed; refund.updated covers it.
var eventTypes = []string{
	"payment_intent.succeeded", "payment_intent.payment_failed", "payment_intent.canceled",
	"payment_intent.requires_action", "payment_intent.processing", "payment_intent.amount_capturable_updated",
	"charge.succeeded", "charge.failed", "charge.captured", "charge.expired", "charge.refunded",
	"charge.refund.updated", "charge.dispute.created", "charge.dispute.updated", "charge.dispute.closed",
	"charge.dispute.funds_withdrawn", "charge.dispute.funds_reinstated", "refund.created", "refund.updated",
}

// Events calls fn for each payment event created in r, newest first. Stripe keeps events for 30 days.
// It does not filter by delivery status, because Stripe counts an event that had no endpoint as delivered.
func (g *Gateway) Events(ctx context.Context, r Range, fn func(Event) error) error {
	params := &sdk.EventListParams{CreatedRange: r.params(), Types: sdk.StringSlice(eventTypes)}
	_, err := pager[*sdk.Event]{
		gateway: g, params: &params.ListParams,
		list: func() *sdk.Iter { return g.api.Events.List(params).Iter },
		id:   func(e *sdk.Event) string { return e.ID },
	}.each(ctx, func(listed *sdk.Event) error {
		event, err := convertEvent(listed)
		if err != nil {
			return err
		}
		event.APIVersion = APIVersion // lists use the account's version, which says nothing about the endpoint's
		return fn(event)
	})
	return err
}

func convertEvent(e *sdk.Event) (Event, error) {
	if e.ID == "" || e.Data == nil {
		return Event{}, errors.New("decoding an event: missing id or data")
	}
	var object struct {
		ID            string            `json:"id"`
		Object        string            `json:"object"`
		PaymentIntent string            `json:"payment_intent"`
		Metadata      map[string]string `json:"metadata"`
	}
	if err := json.Unmarshal(e.Data.Raw, &object); err != nil {
		return Event{}, fmt.Errorf("decoding the object of event %q: %w", e.ID, err)
	}

	out := Event{
		ID: e.ID, Type: string(e.Type), Created: e.Created, APIVersion: e.APIVersion,
		Object: object.ID, PaymentIntent: object.PaymentIntent,
		Operation:    operations.Key(object.Metadata[MetadataOperation]),
		Installation: object.Metadata[MetadataInstallation],
	}
	if object.Object == "payment_intent" {
		out.PaymentIntent = object.ID
	}
	if e.Request != nil {
		out.RequestKey = e.Request.IdempotencyKey
	}
	if strings.ContainsRune(fmt.Sprint(out), 0) { // PostgreSQL cannot store it
		return Event{}, fmt.Errorf("decoding event %q: a field contains NUL", e.ID)
	}
	return out, nil
}
