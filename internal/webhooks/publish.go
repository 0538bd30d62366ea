// Package webhooks publishes order events to merchants, as a paginated list and as signed webhooks that follow
// https://www.standardwebhooks.com.
//
// [Publish] turns outbox messages into events and plans one delivery operation per subscribed [Endpoint].
// [Service] delivers each at least once, in no guaranteed order. An event keeps its ID across retries,
// redeliveries and database restores, so merchants can deduplicate by it.
package webhooks

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/opstore"
)

// Types lists the outbox topics that are published to merchants.
var Types = []string{
	"order.placed", "order.authorized", "order.paid", "order.payment_failed", "order.canceled", "order.expired",
	"order.needs_review", "charge.succeeded", "charge.failed", "capture.succeeded", "capture.failed",
	"void.succeeded", "void.failed", "refund.succeeded", "refund.failed", "order.shipped",
	"dispute.opened", "dispute.updated", "dispute.closed",
}

// Publish stores the events for messages in the relay's transaction and returns the deliveries to enqueue.
// It ignores messages whose event already exists.
//
// Call it last: it takes a lock that blocks other relays until tx ends, so that events are numbered in commit order.
func Publish(ctx context.Context, tx pgx.Tx, messages []outbox.Message) ([]once.Request, error) {
	drafts, err := draftEvents(ctx, tx, messages)
	if err != nil || len(drafts) == 0 {
		return nil, err
	}
	var merchants []string
	traceparents := map[string]string{} // by event ID
	for _, d := range drafts {
		merchants = append(merchants, d.order.Merchant)
		traceparents[d.id] = d.message.Traceparent
	}
	endpoints, err := listEndpoints(ctx, tx, `WHERE merchant = ANY($1) AND state = 'enabled'`, merchants)
	if err != nil {
		return nil, err
	}
	events, err := insertEvents(ctx, tx, drafts)
	if err != nil {
		return nil, err
	}

	var requests []once.Request
	for _, event := range events {
		for _, endpoint := range endpoints {
			if endpoint.subscribesTo(event) {
				opts := &once.Options{Source: opstore.SourceRelay, Traceparent: traceparents[event.PublicID]}
				d := delivery{Endpoint: endpoint.ID, Event: event.PublicID}
				requests = append(requests, deliveryKind.Request(d, opts))
			}
		}
	}
	return requests, nil
}

// draft is an event that has not been stored yet.
type draft struct {
	id, body string
	message  outbox.Message
	order    orders.Ref
}

func draftEvents(ctx context.Context, tx pgx.Tx, messages []outbox.Message) (drafts []draft, err error) {
	var public []outbox.Message
	var orderIDs []int64
	for _, m := range messages {
		id, err := strconv.ParseInt(m.SubjectID, 10, 64)
		if err == nil && m.SubjectType == orders.SubjectType && slices.Contains(Types, string(m.Topic)) {
			public, orderIDs = append(public, m), append(orderIDs, id)
		}
	}
	if len(public) == 0 {
		return nil, nil
	}
	refs, err := orders.Refs(ctx, tx, orderIDs)
	if err != nil {
		return nil, err
	}
	for i, m := range public {
		if order, exists := refs[orderIDs[i]]; exists {
			d, err := newDraft(m, order)
			if err != nil {
				return nil, err
			}
			drafts = append(drafts, d)
		}
	}
	return drafts, nil
}

// eventBody is an event's JSON. It has no personal data; merchants fetch details through the API.
type eventBody struct {
	ID        string    `json:"id"`
	Type      string    `json:"type"`
	Timestamp time.Time `json:"timestamp"`
	Data      eventData `json:"data"`
}

type eventData struct {
	Order        string `json:"order"`
	Number       int64  `json:"number"`
	Refund       string `json:"refund,omitempty"`
	Charge       string `json:"charge,omitempty"`
	Capture      string `json:"capture,omitempty"`
	Dispute      string `json:"dispute,omitempty"`
	DisputeState string `json:"dispute_state,omitempty"`
	Purpose      string `json:"purpose,omitempty"`
	Amount       int64  `json:"amount"` // minor units
	Currency     string `json:"currency"`
}

// payload holds the members of outbox messages that events use.
type payload struct {
	ID           string `json:"id"` // of a charge, capture or void
	RefundID     string `json:"refund_id"`
	ChargeID     string `json:"charge_id"` // of a dispute
	Dispute      string `json:"dispute"`
	DisputeState string `json:"dispute_state"`
	Transition   int    `json:"transition"` // see orders.StateChange and payments.DisputeChanged
	Purpose      string `json:"purpose"`
	Amount       int64  `json:"amount"`
	Currency     string `json:"currency"`
}

func newDraft(m outbox.Message, order orders.Ref) (draft, error) {
	var p payload
	if err := json.Unmarshal(m.Payload, &p); err != nil {
		return draft{}, fmt.Errorf("decoding %s message %d: %w", m.Topic, m.ID, err)
	}
	// The ID must not depend on the message ID, the order number or a timestamp: a restore changes those.
	topic := string(m.Topic)
	parts := []any{order.PublicID, cmp.Or(p.ID, p.Dispute), p.RefundID, p.Transition}
	if topic == "dispute.updated" || topic == "dispute.closed" { // a dispute opens once, in whatever state it is found
		parts = append(parts, p.DisputeState)
	}
	identity, err := json.Marshal(parts)
	if err != nil {
		return draft{}, err
	}
	hash := sha256.Sum256(fmt.Appendf(nil, "%s:%s", topic, identity))
	id := fmt.Sprintf("evt_%x", hash[:13])

	data := eventData{
		Order: order.PublicID, Number: order.ID, Refund: p.RefundID, Purpose: p.Purpose,
		Amount: p.Amount, Currency: cmp.Or(p.Currency, order.Total.Currency),
	}
	switch object, _, _ := strings.Cut(topic, "."); object {
	case "order":
		data.Amount = cmp.Or(p.Amount, order.Total.Amount)
	case "charge":
		data.Charge = p.ID
	case "capture", "void":
		data.Capture = p.ID
	case "dispute":
		data.Charge, data.Dispute, data.DisputeState = p.ChargeID, p.Dispute, p.DisputeState
	}
	body, err := json.Marshal(eventBody{ID: id, Type: topic, Timestamp: m.CreatedAt.UTC(), Data: data})
	return draft{id: id, body: string(body), message: m, order: order}, err
}
