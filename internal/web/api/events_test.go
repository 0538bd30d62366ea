package api_test

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/outbox"
	"shop/internal/platform/postgres"
	"shop/internal/webhooks"
)

// An outbox message can commit after one with a higher ID.
// Report: https://github.com/kamu-data/kamu-cli/issues/1398
func TestEvents_CursorHandlesOutOfOrderCommits(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	ctx := t.Context()
	slow, err := e.pool.Begin(ctx)
	require.NoError(t, err)
	first := e.post("/orders", "1", orderJSON)
	require.NoError(t, outbox.Append(ctx, slow, "order.expired", "order", "1001", map[string]any{"order_id": 1001}))
	e.post("/orders", "2", orderJSON)
	e.runRelay()
	page := e.get("/events?limit=10")
	require.Len(t, page.value("data"), 2, page.body)
	require.Equal(t, false, page.value("has_more"))
	next := page.text("next")
	require.Empty(t, e.get(next).value("data"))

	require.NoError(t, slow.Commit(ctx))
	e.runRelay()
	late := e.get(next)
	require.Len(t, late.value("data"), 1)
	require.Equal(t, first.text("id"), late.text("data.0.data.order"))

	// A client that polls during concurrent writes receives every event once.
	const n = 120
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			err := pgx.BeginFunc(ctx, e.pool, func(tx pgx.Tx) error {
				return outbox.Append(ctx, tx, "order.expired", "order", "1002", map[string]any{"transition": i})
			})
			if err == nil && i%4 == 0 {
				_, err = e.relay.RunOnce(ctx)
			}
			if err != nil {
				t.Errorf("appending: %v", err)
			}
		})
	}

	seen := map[any]bool{}
	drain := func() {
		for {
			r := e.get(next)
			for _, event := range r.value("data").([]any) {
				require.False(t, seen[event.(map[string]any)["id"]])
				seen[event.(map[string]any)["id"]] = true
			}
			next = r.text("next")
			if r.value("has_more") == false {
				return
			}
		}
	}
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	for running := true; running; {
		select {
		case <-done:
			running = false
		default:
			drain()
		}
	}
	e.runRelay()
	drain()
	require.Len(t, seen, n+1)
	e.get("/events?after=evt_unknown").expect(http.StatusUnprocessableEntity)
}

// A cursor stays valid after its event is purged, unless later events were purged too.
func TestEvents_CursorSurvivesPurge(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	ctx := t.Context()
	require.NoError(t, postgres.MakeClockMovable(ctx, e.pool))
	placeOrder := func(key string) {
		t.Helper()
		e.post("/orders", key, orderJSON)
		e.runRelay()
	}
	purge := func() {
		t.Helper()
		require.NoError(t, postgres.MoveClock(ctx, e.pool, 31*24*time.Hour))
		for n := 1; n > 0; {
			var err error
			n, err = webhooks.PurgeEvents(ctx, e.pool, 30*24*time.Hour, 1)
			require.NoError(t, err)
		}
	}

	placeOrder("1")
	early := e.get("/events").text("next")
	placeOrder("2")
	latest := e.get("/events").text("next")
	purge()
	require.Zero(t, e.count(`SELECT count(*) FROM merchant_events`))
	r := e.get(latest).expect(http.StatusOK)
	require.Empty(t, r.value("data"))
	require.Equal(t, latest, r.text("next"))

	placeOrder("3")
	require.Len(t, e.get(latest).value("data"), 1)
	require.Equal(t, "events-missed", e.get(early).errorType())
	require.Len(t, e.get("/events").value("data"), 1)

	// Purges are tracked per merchant.
	require.Equal(t, "invalid-fields", e.call(otherKey, http.MethodGet, latest, "", "").errorType())
	purge()
	require.Equal(t, "events-missed", e.get(latest).errorType())
}
