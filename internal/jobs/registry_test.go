package jobs

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/effects"
	"shop/internal/orders"
	"shop/internal/requests"
)

func TestNewWorker_RefusesARouteWithoutAHandler(t *testing.T) {
	f := newFixture(t)
	queue, err := NewQueue(f.pool, once.NewClient(f.pool, nil), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	kind := once.NewKind[any, any](requests.RequestKind, nil) // declared, but no worker handles it
	route := effects.NewRoute(orders.TopicPaid, kind, time.Now(), func(orders.StateChange) any { return nil })
	queue.Routes, err = effects.NewRoutes(route)
	require.NoError(t, err)

	_, err = NewWorker(f.ctx, queue, f.services, Config{})
	require.EqualError(t, err,
		`the route from "order.paid" to "http-request" has no handler; register one in internal/app/effects.go`)
}
