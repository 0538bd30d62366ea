package effects

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"once"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// builtIn has the shop's own routes. Add yours in internal/app/effects.go, where they get a Since.
var builtIn = []Route{
	always(orders.TopicPlaced, payments.ChargeKind, payments.ChargeRequestFor),
	always(orders.TopicPaid, receipts.Kind, receipts.PaymentRequestFor),
	always(orders.TopicAuthorized, receipts.Kind, receipts.ConfirmationRequestFor),
	always(orders.TopicCanceled, receipts.Kind, receipts.CancellationRequestFor),
	always(orders.TopicShipped, receipts.Kind, receipts.ShipmentRequestFor),
	always(payments.TopicCharged, receipts.Kind, receipts.ChargeRequestFor),
	always(payments.TopicRefunded, receipts.Kind, receipts.RefundRequestFor),
	always(payments.TopicRefundFailed, receipts.Kind, receipts.FailureRequestFor),
	always(webhooks.TopicDisabled, webhooks.NoticeKind, webhooks.NoticeRequestFor),
}

// payloads lists the topics that can have routes, each with the type of its payload. See webhooks.Types for the topics
// that also become merchant events.
var payloads = map[outbox.Topic]any{
	orders.TopicPlaced:           orders.Placement{},
	orders.TopicAuthorized:       orders.StateChange{},
	orders.TopicPaid:             orders.StateChange{},
	orders.TopicShipped:          orders.StateChange{},
	orders.TopicPaymentFailed:    orders.StateChange{},
	orders.TopicNeedsReview:      orders.StateChange{},
	orders.TopicExpired:          orders.StateChange{},
	orders.TopicCanceled:         orders.StateChange{},
	payments.TopicCharged:        payments.AdditionalChargeEvent{}, // such as a tip, but not the order's own charge
	payments.TopicChargeFailed:   payments.AdditionalChargeEvent{},
	payments.TopicCaptured:       payments.CaptureParams{},
	payments.TopicCaptureFailed:  payments.CaptureParams{},
	payments.TopicVoided:         payments.CaptureParams{},
	payments.TopicVoidFailed:     payments.CaptureParams{},
	payments.TopicRefunded:       payments.Refunded{},
	payments.TopicRefundFailed:   payments.RefundReversed{}, // ReversedAt is zero unless it had succeeded
	payments.TopicDisputeOpened:  payments.DisputeChanged{},
	payments.TopicDisputeUpdated: payments.DisputeChanged{},
	payments.TopicDisputeClosed:  payments.DisputeChanged{},
	webhooks.TopicDisabled:       webhooks.Notice{},
}

// IsTopic reports whether a topic can have routes.
func IsTopic(topic outbox.Topic) bool { return payloads[topic] != nil }

// A Route turns each message of a topic into an operation. Make one with [NewRoute].
type Route struct {
	topic   outbox.Topic
	kind    string
	since   time.Time
	payload reflect.Type // nil for a built-in route
	request func(payload []byte) (once.Request, error)
}

// NewRoute returns a route that enqueues an operation of the given kind for each of a topic's messages. M is the type
// of the topic's payload, as listed in payloads.
//
// A message's routes commit together, so one that failed would hold back the others, such as a receipt. That is why
// params only copies IDs from the payload. It must always return the same value for the same payload, and it leaves
// every decision to the kind's handler.
//
// since is a fixed time just after the route's rollout. The route does not apply to earlier messages, even if they are
// republished. Verification reports each later message that lacks its operation.
func NewRoute[M, P, R any](topic outbox.Topic, kind once.Kind[P, R], since time.Time, params func(M) P) Route {
	request := func(payload []byte) (once.Request, error) {
		var message M
		if err := json.Unmarshal(payload, &message); err != nil {
			return once.Request{}, fmt.Errorf("decoding %s for %s: %w", topic, kind.Name(), err)
		}
		return kind.Request(params(message), nil), nil
	}
	return Route{topic: topic, kind: kind.Name(), since: since, payload: reflect.TypeFor[M](), request: request}
}

// always returns a route that applies to messages of any age.
func always(topic outbox.Topic, kind string, request func(payload []byte) (once.Request, error)) Route {
	return Route{topic: topic, kind: kind, request: request}
}

// Kind returns the name of the kind that r enqueues.
func (r Route) Kind() string { return r.kind }

// Request returns the operation for a message's payload. It returns receipts.ErrNoEmail if none is needed.
func (r Route) Request(payload []byte) (_ once.Request, err error) {
	defer func() {
		// A panic would leave the message pending, and then crash every other relay. An error only parks it.
		if p := recover(); p != nil {
			err = fmt.Errorf("%s panicked: %v", r, p)
		}
	}()
	return r.request(payload)
}

// String names the route in errors.
func (r Route) String() string { return fmt.Sprintf("the route from %q to %q", r.topic, r.kind) }

// Routes is the list of routes that both the relay and verification read. The zero value has the built-in routes.
type Routes struct{ added []Route }

// NewRoutes returns the built-in routes together with the added ones. Its error names each mistake in a route, such as
// an unknown topic or the wrong payload type, and each kind that is declared twice.
func NewRoutes(added ...Route) (Routes, error) {
	routes := Routes{added}
	all := routes.All()
	errs := []error{checkKinds(kinds)}
	for i, r := range all {
		refuse := func(problem string) { errs = append(errs, fmt.Errorf("%s %s", r, problem)) }
		if want := reflect.TypeOf(payloads[r.topic]); want == nil {
			refuse("has an unknown topic; internal/effects/routes.go lists the topics")
		} else if r.payload != nil && r.payload != want {
			refuse(fmt.Sprintf("takes %s, but the topic's payload is %s", r.payload, want))
		}
		if KindNamed(r.kind).Name == "" {
			refuse("has a kind that is not declared; add it to internal/effects/kinds.go")
		}
		if i >= len(builtIn) && KindNamed(r.kind).MovesMoney {
			refuse("reuses the name of a payment kind; give its kind another name")
		}
		if i >= len(builtIn) && r.since.IsZero() {
			refuse("has no Since; give it a fixed time just after its rollout")
		}
		if slices.ContainsFunc(all[:i], func(o Route) bool { return o.topic == r.topic && o.kind == r.kind }) {
			refuse("is listed twice")
		}
	}
	return routes, errors.Join(errs...)
}

// All returns every route, the built-in ones first.
func (rs Routes) All() []Route { return slices.Concat(builtIn, rs.added) }

// For returns the routes that apply to a message, by its Topic and CreatedAt.
func (rs Routes) For(m outbox.Message) []Route {
	return slices.DeleteFunc(rs.All(), func(r Route) bool { return r.topic != m.Topic || m.CreatedAt.Before(r.since) })
}
