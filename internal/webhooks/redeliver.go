package webhooks

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
)

// TopicRedelivery asks for an event to be sent to an endpoint once more.
const TopicRedelivery outbox.Topic = "webhook.redelivery_requested"

// Redelivery asks for an event to be sent once more.
type Redelivery struct {
	// ID names the request and is minted once, when somebody asks (NewRedeliveryID):
	// a double click sends the same one and is one delivery.
	ID       string
	Endpoint string
	Event    string
}

// NewRedeliveryID mints the id of a request.
func NewRedeliveryID() string { return "rdl_" + strings.ToLower(rand.Text()) }

// RedeliveryOf returns the request to repeat a delivery, with the given id.
func RedeliveryOf(delivery operations.Operation, id string) (Redelivery, error) {
	var p deliveryIdentity
	if err := json.Unmarshal(delivery.Params, &p); delivery.Kind != DeliveryKind || err != nil {
		return Redelivery{}, apperr.New(apperr.Conflict, "The operation is no delivery of a webhook.")
	}
	return Redelivery{ID: id, Endpoint: p.Endpoint, Event: p.Event}, nil
}

// EnterRedelivery asks inside the caller's transaction for an event to be sent
// to an endpoint once more, as a delivery of its own with the same webhook-id,
// and returns its key, under which it can be followed from the commit on; source
// is the door through which the request came. The same id is the same delivery. The error is Conflict
// when the endpoint is disabled, NotFound when endpoint or event are not there.
func EnterRedelivery(ctx context.Context, tx pgx.Tx, ops *operations.Store, source operations.Source, r Redelivery) (operations.Key, error) {
	if r.ID == "" {
		return "", apperr.New(apperr.Invalid, "A redelivery needs an id.")
	}
	endpoint, err := findEndpoint(ctx, tx, r.Endpoint)
	if err != nil {
		return "", err
	}
	if endpoint.State != Enabled {
		return "", apperr.New(apperr.Conflict, "The endpoint is disabled. Enable it first.")
	}
	event, err := findEvent(ctx, tx, r.Event)
	if err == nil && event.Merchant != endpoint.Merchant {
		err = noEvent()
	}
	if err != nil {
		return "", err
	}
	id := deliveryIdentity{Endpoint: r.Endpoint, Event: r.Event, Redelivery: r.ID}
	intent, err := deliveryIntent(id)
	if err != nil {
		return "", err
	}
	// The relay plans it again, changes nothing and queues the job.
	if err := ops.Plan(ctx, tx, source, intent); err != nil {
		return "", err
	}
	return intent.Key, outbox.Append(ctx, tx, TopicRedelivery, EndpointSubject, r.Endpoint, id)
}

// RedeliveryIntent turns the payload of webhook.redelivery_requested into the delivery.
func RedeliveryIntent(payload []byte) (operations.Intent, error) {
	var id deliveryIdentity
	if err := json.Unmarshal(payload, &id); err != nil {
		return operations.Intent{}, fmt.Errorf("reading a %s message: %w", TopicRedelivery, err)
	}
	return deliveryIntent(id)
}
