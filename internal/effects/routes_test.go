package effects_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/effects"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
)

var rollout = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

func route(topic outbox.Topic, kind string, since time.Time) effects.Route {
	k := once.NewKind[string, any](kind, func(id string) once.ID { return once.ID{"orderId": id} })
	return effects.NewRoute(topic, k, since, func(c orders.StateChange) string { return c.PublicID })
}

func kindsFor(routes effects.Routes, topic outbox.Topic, at time.Time) (kinds []string) {
	for _, r := range routes.For(outbox.Message{Topic: topic, CreatedAt: at}) {
		kinds = append(kinds, r.Kind())
	}
	return kinds
}

// Verification reads the same list as the relay, so it would not notice a route that is dropped.
func TestRoutes_HasEveryBuiltInRoute(t *testing.T) {
	t.Parallel()
	for topic, kind := range map[outbox.Topic]string{
		"order.placed": "charge", "order.paid": "receipt-email", "order.authorized": "receipt-email",
		"order.canceled": "receipt-email", "order.shipped": "receipt-email", "charge.succeeded": "receipt-email",
		"refund.succeeded": "receipt-email", "refund.failed": "receipt-email",
		"webhook_endpoint.disabled": "webhook-notice",
	} {
		require.Contains(t, kindsFor(effects.Routes{}, topic, time.Time{}), kind, topic)
	}
}

func TestRoutes_AddedRouteJoinsItsTopicFromSince(t *testing.T) {
	t.Parallel()
	routes, err := effects.NewRoutes(route(orders.TopicPaid, payments.ShipmentKind, rollout))
	require.NoError(t, err)
	require.Equal(t, []string{"receipt-email"}, kindsFor(routes, orders.TopicPaid, rollout.Add(-time.Second)))
	require.Equal(t, []string{"receipt-email", "shipment"}, kindsFor(routes, orders.TopicPaid, rollout))
}

func TestNewRoutes_RefusesAMistakeByName(t *testing.T) {
	t.Parallel()
	for message, r := range map[string]effects.Route{
		`"order.payed" to "shipment" has an unknown topic`: route("order.payed", "shipment", rollout),
		`"undeclared" has a kind that is not declared`:     route(orders.TopicPaid, "undeclared", rollout),
		`but the topic's payload is payments.Refunded`:     route(payments.TopicRefunded, "shipment", rollout),
		`"refund" reuses the name of a payment kind`:       route(orders.TopicPaid, "refund", rollout),
		`"shipment" has no Since`:                          route(orders.TopicPaid, "shipment", time.Time{}),
		`"charge" is listed twice`:                         route(orders.TopicPlaced, "charge", rollout),
	} {
		_, err := effects.NewRoutes(r)
		require.ErrorContains(t, err, message)
	}
}

func TestRoute_ReportsAPanicAsAnError(t *testing.T) {
	t.Parallel()
	kind := once.NewKind[string, any]("label", nil)
	r := effects.NewRoute(orders.TopicPaid, kind, rollout, func(orders.StateChange) string { panic("no items") })
	_, err := r.Request([]byte(`{}`))
	require.EqualError(t, err, `the route from "order.paid" to "label" panicked: no items`)
}
