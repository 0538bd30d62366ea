package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/simtest"
	"shop/internal/operations"
	"shop/internal/outbox"
	"shop/internal/platform/postgres"
	"shop/internal/web/api"
)

// receiver is a merchant's server. It checks each signature with the library
// that receivers use, and answers with status.
type receiver struct {
	*httptest.Server
	t      *testing.T
	mu     sync.Mutex
	secret string
	status int
	leads  string        // where a redirect leads
	held   chan struct{} // when not nil, answers wait until it is closed
	got    []map[string]any
	ids    []string
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{t: t, status: http.StatusNoContent}
	r.Server = httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		checker, err := standardwebhooks.NewWebhook(r.secret)
		if err == nil {
			err = checker.Verify(body, req.Header)
		}
		var event map[string]any
		if err != nil || json.Unmarshal(body, &event) != nil {
			t.Errorf("a delivery with a signature or body that is wrong: %v\n%s", err, body)
		}
		r.got, r.ids = append(r.got, event), append(r.ids, req.Header.Get("webhook-id"))
		if held := r.held; held != nil {
			r.mu.Unlock()
			<-held
			r.mu.Lock()
		}
		if r.leads != "" {
			rw.Header().Set("Location", r.leads)
		}
		rw.WriteHeader(r.status)
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) answer(status int) { r.mu.Lock(); defer r.mu.Unlock(); r.status = status }

// seen counts the deliveries of each type of event.
func (r *receiver) seen() map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := map[string]int{}
	for _, e := range r.got {
		n[e["type"].(string)]++
	}
	return n
}

// register adds the receiver as an endpoint and returns the endpoint's path.
func (w *world) register(r *receiver, more string) string {
	w.t.Helper()
	added := w.post("/webhook_endpoints", "endpoint "+r.URL, `{"url":"`+r.URL+`/hooks"`+more+`}`)
	require.Equal(w.t, http.StatusCreated, added.status, added.raw)
	require.NotContains(w.t, added.raw, "whsec_", "an answer that is stored holds no secret")
	path := "/webhook_endpoints/" + added.text(w.t, "id")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.secret = w.get(path+"/secret").text(w.t, "secret")
	return path
}

func TestMerchantsAreToldOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	all, some := newReceiver(t), newReceiver(t)
	w.register(all, "")
	w.register(some, `,"types":["order.paid"]`)
	order, charge := w.paid("k")
	require.Eventually(t, func() bool { return all.seen()["order.paid"] == 1 && some.seen()["order.paid"] == 1 }, 60*time.Second, 20*time.Millisecond)
	require.Equal(t, map[string]int{"order.placed": 1, "order.paid": 1}, all.seen())
	require.Equal(t, map[string]int{"order.paid": 1}, some.seen())
	require.Equal(t, order, all.got[0]["data"].(map[string]any)["order"])
	require.Equal(t, all.got[0]["id"], all.ids[0])
	w.post("/charges/"+charge+"/refunds", "r", `{"amount":100}`)
	require.Eventually(t, func() bool { return all.seen()["refund.succeeded"] == 1 }, 60*time.Second, 20*time.Millisecond)
	// A message that is dispatched again tells nobody anything new.
	_, err := w.pool.Exec(context.Background(), `UPDATE outbox_messages SET dispatched_at = NULL`)
	require.NoError(t, err)
	w.relay.Wake()
	require.Eventually(t, func() bool { return w.count(`SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL`) == 0 }, 60*time.Second, 20*time.Millisecond)
	require.Equal(t, 4, w.count(`SELECT count(*) FROM operations WHERE kind = 'webhook-delivery'`))
	require.Equal(t, 3, w.count(`SELECT count(*) FROM merchant_events`))
}

// Whoever reads by a cursor misses nothing, even when
// messages commit in another order than their ids.
// See https://github.com/kamu-data/kamu-cli/issues/1398.
func TestRow67_TheCursorOfEventsMissesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	slow, err := w.pool.Begin(ctx)
	require.NoError(t, err)
	first := w.post("/orders", "1", good)
	require.NoError(t, outbox.Append(ctx, slow, "order.expired", "order", "1001", map[string]any{"order_id": 1001}))
	w.post("/orders", "2", good)
	_, err = w.relay.RunOnce(ctx)
	require.NoError(t, err)
	page := w.get("/events?limit=10")
	require.Len(t, page.json(t)["data"], 2, page.raw)
	require.Equal(t, false, page.json(t)["has_more"])
	next := strings.TrimPrefix(page.text(t, "next"), api.Base)
	require.Empty(t, w.get(next).json(t)["data"])
	require.NoError(t, slow.Commit(ctx))
	_, err = w.relay.RunOnce(ctx)
	require.NoError(t, err)
	late := w.get(next).json(t)["data"].([]any)
	require.Len(t, late, 1, "the lower id that committed later")
	require.Equal(t, first.text(t, "id"), late[0].(map[string]any)["data"].(map[string]any)["order"])

	// Many relays at once, and a reader who follows next all the while.
	const n = 120
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			err := pgx.BeginFunc(ctx, w.pool, func(tx pgx.Tx) error {
				return outbox.Append(ctx, tx, "order.expired", "order", "1002", map[string]any{"transition": i})
			})
			if err == nil && i%4 == 0 {
				_, err = w.relay.RunOnce(ctx)
			}
			if err != nil {
				t.Errorf("appending: %v", err)
			}
		})
	}
	seen := map[any]bool{}
	follow := func() {
		for {
			r, err := w.ask(ctx, "shop_house", http.MethodGet, next, "", nil)
			require.NoError(t, err)
			for _, e := range r.json(t)["data"].([]any) {
				require.False(t, seen[e.(map[string]any)["id"]], "an event comes once")
				seen[e.(map[string]any)["id"]] = true
			}
			next = strings.TrimPrefix(r.text(t, "next"), api.Base)
			if r.json(t)["has_more"] == false {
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
			follow()
		}
	}
	_, err = w.relay.RunOnce(ctx)
	require.NoError(t, err)
	follow()
	require.Len(t, seen, n+1)
	require.Equal(t, http.StatusUnprocessableEntity, w.get("/events?after=evt_nobody").status)
}

// failing is a world with an endpoint that fails, on a clock that can be moved.
func failing(t *testing.T, contact string) (*world, *receiver, string) {
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	require.NoError(t, postgres.MakeClockMovable(ctx, w.pool))
	r := newReceiver(t)
	r.answer(http.StatusServiceUnavailable)
	path := w.register(r, contact)
	w.post("/orders", "k", good)
	_, err := w.relay.RunOnce(ctx)
	require.NoError(t, err)
	return w, r, path
}

func (w *world) deliveries() (ops []operations.Operation) {
	w.t.Helper()
	rows, err := w.pool.Query(context.Background(), `SELECT op_key FROM operations WHERE kind = 'webhook-delivery' ORDER BY created_at, op_key`)
	require.NoError(w.t, err)
	keys, err := pgx.CollectRows(rows, pgx.RowTo[operations.Key])
	require.NoError(w.t, err)
	for _, key := range keys {
		op, err := w.ops.Queries().Get(context.Background(), key)
		require.NoError(w.t, err)
		ops = append(ops, op)
	}
	return ops
}

func TestADeliveryIsTriedForThreeDaysAndThenTheEndpointIsDisabled(t *testing.T) {
	t.Parallel()
	w, r, path := failing(t, `,"contact":"dev@merchant.example"`)
	ctx := context.Background()
	key := w.deliveries()[0].Key
	began := w.deliveries()[0].CreatedAt
	tries := 0
	for w.deliveries()[0].State != operations.Done {
		op := w.deliveries()[0]
		if op.State == operations.Waiting {
			now, err := postgres.Now(ctx, w.pool)
			require.NoError(t, err)
			require.NoError(t, postgres.MoveClock(ctx, w.pool, op.DueAt.Sub(now)+time.Millisecond))
		}
		require.NoError(t, w.deliver(ctx, key, operations.DoOptions{Source: operations.SourceQueue}))
		tries++
		require.Less(t, tries, 60)
	}
	op := w.deliveries()[0]
	require.Equal(t, operations.Failed, op.Outcome)
	require.Contains(t, op.Error, "503")
	require.InDelta(t, 72, op.FinishedAt.Sub(began).Hours(), 0.1)
	require.Greater(t, tries, 8)
	require.Equal(t, map[string]int{"order.placed": tries}, r.seen())
	for _, id := range r.ids {
		require.Equal(t, r.ids[0], id, "every try is the same message")
	}
	disabled := w.get(path)
	require.Equal(t, "disabled", disabled.text(t, "state"), disabled.raw)
	require.Contains(t, disabled.text(t, "disabled_reason"), "three days")

	// Its merchant is written to, once.
	_, err := w.relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM operations WHERE kind = 'webhook-notice'`))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM river_job WHERE args ->> 'kind' = 'webhook-notice'`))

	// What happens meanwhile is not sent; enabled again, it is told of what comes next.
	w.post("/orders", "k2", good)
	_, err = w.relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Len(t, w.deliveries(), 1)
	require.Equal(t, http.StatusConflict, w.post(path+"/redeliveries", "r0", `{"event":"`+r.ids[0]+`"}`).status)
	enabled := w.post(path+"/enable", "e", "")
	require.Equal(t, "enabled", enabled.text(t, "state"), enabled.raw)
	r.answer(http.StatusOK)
	again := w.post(path+"/redeliveries", "r", `{"event":"`+r.ids[0]+`"}`)
	require.Equal(t, http.StatusAccepted, again.status, again.raw)
	require.Equal(t, again.raw, w.post(path+"/redeliveries", "r", `{"event":"`+r.ids[0]+`"}`).raw)
	require.Equal(t, "pending", w.get(strings.TrimPrefix(again.header.Get("Location"), api.Base)).text(t, "state"), "it can be followed before any relay has run")
	_, err = w.relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Len(t, w.deliveries(), 2)
	require.NoError(t, w.deliver(ctx, operations.Key(again.text(t, "delivery")), operations.DoOptions{}))
	require.Equal(t, "succeeded", w.get(strings.TrimPrefix(again.text(t, "operation"), api.Base)).text(t, "outcome"))
	require.Equal(t, r.ids[0], r.ids[len(r.ids)-1])
	require.Equal(t, http.StatusUnprocessableEntity, w.post(path+"/redeliveries", "r1", `{"event":"evt_nobody"}`).status)
}

func TestTheNoticeReachesTheMerchant(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	r := newReceiver(t)
	r.answer(http.StatusGone)
	path := w.register(r, `,"contact":"dev@merchant.example"`)
	w.post("/orders", "k", good)
	require.Eventually(t, func() bool { return w.get(path).text(t, "state") == "disabled" }, 60*time.Second, 50*time.Millisecond)
	require.Contains(t, w.get(path).text(t, "disabled_reason"), "410 Gone")
	require.Eventually(t, func() bool {
		resp, err := http.Get(w.inbox + "/api/messages?to=dev@merchant.example")
		require.NoError(t, err)
		defer resp.Body.Close()
		raw, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return strings.Count(string(raw), `"message_id"`) == 1 && strings.Contains(string(raw), "webhook endpoint was disabled")
	}, 60*time.Second, 50*time.Millisecond)
}

func TestASuccessEndsARowOfFailures(t *testing.T) {
	t.Parallel()
	w, r, path := failing(t, "")
	ctx := context.Background()
	key := w.deliveries()[0].Key
	require.NoError(t, w.deliver(ctx, key, operations.DoOptions{}))
	failed := w.get(path)
	require.NotEmpty(t, failed.text(t, "failing_since"), failed.raw)
	require.Contains(t, failed.text(t, "last_error"), "503")
	r.answer(http.StatusOK)
	require.NoError(t, w.deliver(ctx, key, operations.DoOptions{Early: true}))
	healed := w.get(path)
	require.Empty(t, healed.text(t, "failing_since"), healed.raw)
	require.NotEmpty(t, healed.text(t, "last_success_at"))
	require.Equal(t, operations.Succeeded, w.deliveries()[0].Outcome)

	// What is on its way to an endpoint that is deleted is given up.
	w.post("/orders", "k2", good)
	_, err := w.relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, http.StatusNoContent, w.call("shop_house", http.MethodDelete, path, "", "").status)
	require.NoError(t, w.deliver(ctx, w.deliveries()[1].Key, operations.DoOptions{}))
	require.Equal(t, operations.Canceled, w.deliveries()[1].Outcome)
	require.Equal(t, http.StatusNotFound, w.get(path).status)
	require.Empty(t, w.get("/webhook_endpoints").json(t)["data"])
}

// A redirect is not followed: it could lead anywhere.
func TestARedirectIsAFailure(t *testing.T) {
	t.Parallel()
	w, r, _ := failing(t, "")
	var reached atomic.Bool
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Store(true) }))
	defer elsewhere.Close()
	r.leads = elsewhere.URL
	for i, status := range []int{http.StatusFound, http.StatusTemporaryRedirect} {
		r.answer(status)
		require.NoError(t, w.deliver(context.Background(), w.deliveries()[0].Key, operations.DoOptions{Early: i > 0}))
		require.Equal(t, operations.Waiting, w.deliveries()[0].State)
		require.Contains(t, w.deliveries()[0].Error, fmt.Sprint(status))
	}
	require.False(t, reached.Load())
}

func TestWebhooksReachOnlyThePublicInternet(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true, public: true})
	for _, address := range []string{"http://example.com/x", "https://127.0.0.1/x", "https://10.1.2.3/", "https://192.168.1.1/", "https://169.254.169.254/latest/meta-data",
		"https://[::1]/", "https://[fe80::1]/", "https://[::ffff:127.0.0.1]/", "https://[fd00::1]/", "https://0.0.0.0/", "https://100.64.0.1/", "https://example.com:22/",
		"https://user:pass@example.com/", "ftp://example.com/", "example.com", ""} {
		r := w.post("/webhook_endpoints", "k", `{"url":"`+address+`"}`)
		require.Equal(t, http.StatusUnprocessableEntity, r.status, "%s: %s", address, r.raw)
	}
	require.Equal(t, http.StatusUnprocessableEntity, w.post("/webhook_endpoints", "k", `{"url":"https://example.com/","types":["order.eaten"]}`).status)
	require.Equal(t, http.StatusUnprocessableEntity, w.post("/webhook_endpoints", "k", `{"url":"https://example.com/","contact":"nobody"}`).status)

	// A name that leads here is found out when the connection is made: its port is
	// a good one, and were it tried the connection would be refused.
	added := w.post("/webhook_endpoints", "k", `{"url":"https://localhost:8443/hooks"}`)
	require.Equal(t, http.StatusCreated, added.status, added.raw)
	w.post("/orders", "k", good)
	_, err := w.relay.RunOnce(context.Background())
	require.NoError(t, err)
	require.NoError(t, w.deliver(context.Background(), w.deliveries()[0].Key, operations.DoOptions{}))
	require.Contains(t, w.deliveries()[0].Error, "does not resolve to a public address")
}

func TestNotices_LimitedPerMerchantAndDay(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	r := newReceiver(t)
	r.answer(http.StatusGone)
	path := w.register(r, `,"contact":"dev@merchant.example","types":["order.placed"]`)
	for i := range 6 {
		w.post(path+"/enable", fmt.Sprint(i), "")
		w.post("/orders", fmt.Sprint(i), good)
		require.Eventually(t, func() bool {
			return w.count(`SELECT count(*) FROM operations WHERE kind = 'webhook-notice' AND state = 'done'`) == i+1
		}, time.Minute, 20*time.Millisecond)
	}
	require.Len(t, simtest.Emails(t, w.inbox, "dev@merchant.example"), 5)
}
