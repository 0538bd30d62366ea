package api_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/platform/postgres"
	"shop/internal/web/api"
	"shop/internal/webhooks"
)

// A merchant who sells nothing for a month loses nothing by it: whoever follows
// next goes on from there, and is told of missed events only when some were.
func TestTheCursorOfAQuietMerchantStaysGood(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	require.NoError(t, postgres.MakeClockMovable(ctx, w.pool))
	order := func(key string) {
		t.Helper()
		w.post("/orders", key, good)
		_, err := w.relay.RunOnce(ctx)
		require.NoError(t, err)
	}
	forget := func() {
		t.Helper()
		require.NoError(t, postgres.MoveClock(ctx, w.pool, 31*24*time.Hour))
		for n := 1; n > 0; { // in more than one batch
			var err error
			n, err = webhooks.PurgeEvents(ctx, w.pool, 30*24*time.Hour, 1)
			require.NoError(t, err)
		}
	}
	order("1")
	early := strings.TrimPrefix(w.get("/events").text(t, "next"), api.Base)
	order("2")
	latest := strings.TrimPrefix(w.get("/events").text(t, "next"), api.Base)
	forget()
	require.Zero(t, w.count(`SELECT count(*) FROM merchant_events`))
	r := w.get(latest)
	require.Equal(t, http.StatusOK, r.status, r.raw)
	require.Empty(t, r.json(t)["data"])
	require.Equal(t, latest, strings.TrimPrefix(r.text(t, "next"), api.Base))
	order("3")
	require.Len(t, w.get(latest).json(t)["data"], 1)
	require.Equal(t, "events-missed", w.get(early).problem(t), "the second order was not read in time")
	require.Len(t, w.get("/events").json(t)["data"], 1)

	// It is each merchant's own: one of whom nothing was deleted has missed nothing.
	require.Equal(t, "invalid-fields", w.call("shop_other", http.MethodGet, latest, "", "").problem(t))
	forget()
	require.Equal(t, "events-missed", w.get(latest).problem(t))
}

// An endpoint that hangs holds one worker of those that all merchants share; who
// answers is served. When it works again the others come at once.
func TestAFailingEndpointIsTriedByOneDeliveryAtATime(t *testing.T) {
	t.Parallel()
	w, hangs, path := failing(t, "")
	ctx := context.Background()
	answers := newReceiver(t)
	w.register(answers, "")
	deliver := func(key operations.Key, early bool) error {
		return w.deliver(ctx, key, operations.DoOptions{Early: early})
	}
	first := w.deliveries()[0].Key
	require.NoError(t, deliver(first, false))
	require.NotEmpty(t, w.get(path).text(t, "failing_since"))

	w.post("/orders", "k2", good)
	w.post("/orders", "k3", good)
	_, err := w.relay.RunOnce(ctx)
	require.NoError(t, err)
	held := make(chan struct{})
	release := sync.OnceFunc(func() { close(held) })
	t.Cleanup(release)
	hangs.mu.Lock()
	hangs.held = held
	hangs.mu.Unlock()
	hangs.answer(http.StatusOK)
	done := make(chan error, 1)
	go func() { done <- deliver(first, true) }()
	require.Eventually(t, func() bool { return hangs.seen()["order.placed"] == 2 }, 30*time.Second, 5*time.Millisecond)

	var parked []operations.Key
	for _, op := range w.deliveries()[1:] {
		require.NoError(t, deliver(op.Key, false)) // returns at once, whosever it is
		if now, err := w.ops.Queries().Get(ctx, op.Key); now.State == operations.Waiting {
			require.NoError(t, err)
			require.Equal(t, webhooks.ReasonAwaitingProbe, now.Reason)
			parked = append(parked, op.Key)
		}
	}
	require.Len(t, parked, 2)
	require.Equal(t, 2, answers.seen()["order.placed"], "the endpoint that answers was told of both")
	require.Equal(t, 2, hangs.seen()["order.placed"], "nothing else was sent to the one that hangs")

	release()
	require.NoError(t, <-done)
	require.Empty(t, w.get(path).text(t, "failing_since"))
	require.Equal(t, 2, w.count(`SELECT count(*) FROM operations WHERE state = 'waiting' AND due_at < clock_timestamp() + interval '6 seconds'`))
	for _, key := range parked {
		require.NoError(t, deliver(key, true))
	}
	require.Equal(t, 4, hangs.seen()["order.placed"])
	require.Zero(t, w.count(`SELECT count(*) FROM operations WHERE kind = 'webhook-delivery' AND outcome IS DISTINCT FROM 'succeeded'`))
}
