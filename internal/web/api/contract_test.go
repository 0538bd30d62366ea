package api_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/web/api"
)

func TestARepeatIsAnsweredByteForByte(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	first := w.post("/orders", "k1", good)
	require.Equal(t, http.StatusCreated, first.status, first.raw)
	require.Empty(t, first.header.Get("Idempotent-Replayed"))
	id := first.text(t, "id")
	require.Equal(t, "/api/v1/orders/"+id, first.header.Get("Location"))

	// The state goes on; the answer stays.
	_, err := w.pool.Exec(context.Background(), `UPDATE orders SET state = 'payment_failed'`)
	require.NoError(t, err)
	shuffled := " {\n\"payment_method\" : \"pm_card_visa\", \"lines\":[{\"quantity\":2.0, \"sku\":\"enamel-mug\"}],\"name\":\"\\u0041da\",\"email\":\"ada@example.com\"}"
	for _, body := range []string{good, shuffled, good} {
		again := w.post("/orders", "k1", body)
		require.Equal(t, first.status, again.status)
		require.Equal(t, first.raw, again.raw)
		require.Equal(t, "true", again.header.Get("Idempotent-Replayed"))
		require.Equal(t, first.header.Get("Request-Id"), again.header.Get("Original-Request"))
		require.NotEqual(t, first.header.Get("Request-Id"), again.header.Get("Request-Id"))
		for _, name := range []string{"Content-Type", "Location", "Operation", "Idempotency-Key-Expires"} {
			require.Equal(t, first.header.Get(name), again.header.Get(name), name)
		}
	}
	expires, err := http.ParseTime(first.header.Get("Idempotency-Key-Expires"))
	require.NoError(t, err)
	require.WithinDuration(t, time.Now().Add(24*time.Hour), expires, 5*time.Minute)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM orders`))
	require.Eventually(t, func() bool { return w.count(`SELECT replays FROM operations`) == 3 }, 30*time.Second, 20*time.Millisecond, "each repeat is counted")
	require.Equal(t, 3, w.count(`SELECT count(*) FROM operation_events WHERE type = 'replayed' AND source = 'http'`))
}

// Whatever changes something, whichever thing it names.
func TestEveryPostNeedsAKey(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	asked := 0
	for _, route := range api.Routes() {
		if method, path, _ := strings.Cut(route, " "); method == http.MethodPost {
			r := w.call("shop_house", method, strings.Replace(path, ":id", "any", 1), "", "{}")
			require.Equal(t, http.StatusBadRequest, r.status, "%s: %s", route, r.raw)
			require.Equal(t, "idempotency-key-missing", r.problem(t), route)
			asked++
		}
	}
	require.Greater(t, asked, 5)
	require.Zero(t, w.count(`SELECT count(*) FROM operations`))
}

func TestAKeyIsMissingOrMalformed(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	for name, c := range map[string]struct {
		values []string
		says   string
	}{
		"missing":          {nil, "idempotency-key-missing"},
		"empty":            {[]string{""}, "idempotency-key-malformed"},
		"an empty string":  {[]string{`""`}, "idempotency-key-malformed"},
		"too long":         {[]string{strings.Repeat("k", 256)}, "idempotency-key-malformed"},
		"control":          {[]string{"a\tb"}, "idempotency-key-malformed"},
		"not ASCII":        {[]string{"κ"}, "idempotency-key-malformed"},
		"twice":            {[]string{"a", "b"}, "idempotency-key-malformed"},
		"half a string":    {[]string{`"a`}, "idempotency-key-malformed"},
		"with a parameter": {[]string{`"a";b=1`}, "idempotency-key-malformed"},
	} {
		header := http.Header{}
		if c.values != nil {
			header["Idempotency-Key"] = c.values
		}
		r, err := w.ask(context.Background(), "shop_house", http.MethodPost, "/orders", good, header)
		require.NoError(t, err, name)
		require.Equal(t, http.StatusBadRequest, r.status, name)
		require.Equal(t, c.says, r.problem(t), name)
		require.Contains(t, r.raw, "Idempotency-Key", name)
		require.Contains(t, r.raw, "/api#idempotency", name)
	}
	require.Zero(t, w.count(`SELECT count(*) FROM orders`))
	longest := w.post("/orders", strings.Repeat("k", 255), good)
	require.Equal(t, http.StatusCreated, longest.status)
	quoted := w.post("/orders", `"`+strings.Repeat("k", 255)+`"`, good)
	require.Equal(t, longest.raw, quoted.raw, "a string in quotes is the same key")
}

func TestAnotherBodyIsAConflictThatNamesTheFields(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	first := w.post("/orders", "k", good)
	other := strings.NewReplacer(":2", ":3", "ada@", "eve@", "pm_card_visa", "pm_card_mastercard", `"Ada"`, `"Ada "`).Replace(good)
	r := w.post("/orders", "k", other)
	require.Equal(t, http.StatusUnprocessableEntity, r.status)
	require.Equal(t, "idempotency-key-reused", r.problem(t))
	require.Equal(t, first.header.Get("Request-Id"), r.text(t, "original_request"))
	require.Equal(t, []any{
		map[string]any{"field": "email"},
		map[string]any{"field": "lines[0].quantity", "original": 2.0, "current": 3.0},
		map[string]any{"field": "name"},
		map[string]any{"field": "payment_method"},
	}, r.json(t)["differences"], "values only where they give nothing away")
	require.NotContains(t, r.raw, "eve@")
	require.NotContains(t, r.raw, "mastercard")
	require.Equal(t, 1, w.count(`SELECT count(*) FROM orders`))
}

func TestIdempotency_ScopedByMerchantAndEndpoint(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	first := w.post("/orders", "k", good)

	rotated, _, err := w.access.CreateKey(t.Context(), ada, "rotation", auth.KeyParams{Merchant: orders.DefaultMerchant})
	require.NoError(t, err)
	retry := w.call(rotated, http.MethodPost, "/orders", "k", good)
	require.Equal(t, "true", retry.header.Get("Idempotent-Replayed"))
	require.Equal(t, first.raw, retry.raw)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM orders`))

	otherMerchant := w.call("shop_other", http.MethodPost, "/orders", "k", good)
	require.Equal(t, http.StatusCreated, otherMerchant.status)
	require.NotEqual(t, first.text(t, "id"), otherMerchant.text(t, "id"))
	require.Equal(t, http.StatusCreated, w.post("/webhook_endpoints", "k", `{"url":"http://127.0.0.1:9/"}`).status)
}

func TestIdempotency_IDsSurviveLostCommits(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	placeAndLose := func() (orderID, eventID any) {
		orderID = w.post("/orders", "k", good).text(t, "id")
		_, err := w.relay.RunOnce(t.Context())
		require.NoError(t, err)
		eventID = w.get("/events").json(t)["data"].([]any)[0].(map[string]any)["id"]
		_, err = w.pool.Exec(t.Context(), `TRUNCATE orders, operations, outbox_messages CASCADE`)
		require.NoError(t, err)
		return orderID, eventID
	}
	order, event := placeAndLose()
	retriedOrder, retriedEvent := placeAndLose()
	require.Equal(t, order, retriedOrder)
	require.Equal(t, event, retriedEvent)
}

func TestAKeyMayBeUsedForSomethingNewAfterADay(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	first := w.post("/orders", "k", good)
	w.later(24*time.Hour - time.Minute)
	require.Equal(t, first.raw, w.post("/orders", "k", good).raw, "a minute before")
	w.later(2 * time.Minute)

	// Many come at once when it is over: they agree on one new order.
	other := strings.Replace(good, ":2", ":3", 1)
	replies := make([]reply, 12)
	var wg sync.WaitGroup
	for i := range replies {
		wg.Go(func() {
			replies[i], _ = w.ask(context.Background(), "shop_house", "POST", "/orders", other, http.Header{"Idempotency-Key": {"k"}})
		})
	}
	wg.Wait()
	for _, r := range replies {
		require.Equal(t, http.StatusCreated, r.status, r.raw)
		require.Equal(t, replies[0].raw, r.raw)
	}
	require.NotEqual(t, first.text(t, "id"), replies[0].text(t, "id"))
	require.Equal(t, 2, w.count(`SELECT count(*) FROM orders`))
	require.Equal(t, 2, w.count(`SELECT count(*) FROM operations`), "what the key named before stays for whoever looks into it")
	require.Equal(t, 1, w.count(`SELECT count(*) FROM operation_generations WHERE generation = 2`))

	w.later(25 * time.Hour)
	third := w.post("/orders", "k", good)
	require.Equal(t, http.StatusCreated, third.status)
	require.Empty(t, third.header.Get("Idempotent-Replayed"))
	require.Equal(t, third.raw, w.post("/orders", "k", good).raw)
	require.Equal(t, 3, w.count(`SELECT count(*) FROM orders`))
}

func TestAHundredRequestsWithOneKeyAreOneOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true, keyWait: 15 * time.Second})
	replies := make([]reply, 100)
	var wg sync.WaitGroup
	for i := range replies {
		wg.Go(func() {
			var err error
			if replies[i], err = w.ask(context.Background(), "shop_house", "POST", "/orders", good, http.Header{"Idempotency-Key": {"k"}}); err != nil {
				t.Errorf("request %d: %v", i, err)
			}
		})
	}
	wg.Wait()
	firsts := 0
	for _, r := range replies {
		require.Equal(t, http.StatusCreated, r.status, r.raw)
		require.Equal(t, replies[0].raw, r.raw)
		if r.header.Get("Idempotent-Replayed") == "" {
			firsts++
		}
	}
	require.Equal(t, 1, firsts)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM orders`))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages`))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM operations`))
}

func TestARequestInFlightIsWaitedForBrieflyAndThenAConflict(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true, keyWait: 300 * time.Millisecond})
	ctx := context.Background()
	// The catalogue is held, so the first request cannot end.
	block, err := w.pool.Begin(ctx)
	require.NoError(t, err)
	_, err = block.Exec(ctx, `LOCK TABLE products IN ACCESS EXCLUSIVE MODE`)
	require.NoError(t, err)
	firstReply := make(chan reply, 1)
	go func() {
		r, err := w.ask(ctx, "shop_house", "POST", "/orders", good, http.Header{"Idempotency-Key": {"k"}})
		if err != nil {
			t.Errorf("the first request: %v", err)
		}
		firstReply <- r
	}()
	require.Eventually(t, func() bool {
		return w.count(`SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`) > 0
	}, 30*time.Second, 10*time.Millisecond)
	for _, process := range []string{"the same", "another"} { // one knows by itself, the other by the lock
		second := w.post("/orders", "k", good)
		require.Equal(t, http.StatusConflict, second.status, "%s: %s", process, second.raw)
		require.Equal(t, "idempotency-key-in-use", second.problem(t))
		require.Equal(t, "1", second.header.Get("Retry-After"))
		w.serve()
	}
	require.NoError(t, block.Rollback(ctx))
	first := <-firstReply
	require.Equal(t, http.StatusCreated, first.status)
	require.Equal(t, first.raw, w.post("/orders", "k", good).raw)
}

// A fault of ours commits nothing, is stored nowhere and leaves the key free.
func TestOurOwnFaultsAreNotStored(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	_, err := w.pool.Exec(ctx, `ALTER TABLE outbox_messages RENAME TO gone`)
	require.NoError(t, err)
	r := w.post("/orders", "k", good)
	require.Equal(t, http.StatusInternalServerError, r.status)
	require.Equal(t, "internal", r.problem(t))
	require.NotContains(t, r.raw, "outbox")
	require.Zero(t, w.count(`SELECT count(*) FROM operations`)+w.count(`SELECT count(*) FROM orders`))
	_, err = w.pool.Exec(ctx, `ALTER TABLE gone RENAME TO outbox_messages`)
	require.NoError(t, err)
	r = w.post("/orders", "k", good)
	require.Equal(t, http.StatusCreated, r.status)
	require.Empty(t, r.header.Get("Idempotent-Replayed"))
}

// What is wrong with a request is not done and not stored: the same key may
// come with the request mended.
func TestAWrongFieldLeavesTheKeyFree(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	r := w.post("/orders", "k", strings.Replace(good, "enamel-mug", "gold-bar", 1))
	require.Equal(t, http.StatusUnprocessableEntity, r.status)
	require.Equal(t, "invalid-fields", r.problem(t))
	require.Equal(t, http.StatusCreated, w.post("/orders", "k", good).status)
}

// The key decides first: a repeat gets its answer whatever has become of what it
// names, and another body is told in what it differs even when it is wrong by itself.
func TestTheKeyDecidesBeforeAnythingElse(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	endpoint := w.register(newReceiver(t), "")
	w.post("/orders", "k", good)
	_, err := w.relay.RunOnce(context.Background())
	require.NoError(t, err)
	event := `{"event":"` + w.get("/events").json(t)["data"].([]any)[0].(map[string]any)["id"].(string) + `"}`
	enabled, again := w.post(endpoint+"/enable", "e", ""), w.post(endpoint+"/redeliveries", "r", event)
	require.Equal(t, http.StatusOK, enabled.status, enabled.raw)
	require.Equal(t, http.StatusAccepted, again.status, again.raw)
	require.Equal(t, http.StatusNoContent, w.call("shop_house", http.MethodDelete, endpoint, "", "").status)
	require.Equal(t, enabled.raw, w.post(endpoint+"/enable", "e", "").raw)
	require.Equal(t, again.raw, w.post(endpoint+"/redeliveries", "r", event).raw)
	require.Equal(t, http.StatusNotFound, w.post(endpoint+"/enable", "e2", "").status, "a new request is refused")

	for body, differs := range map[string]string{
		strings.Replace(good, ":2", `:"two"`, 1):                    "lines[0].quantity",
		strings.Replace(good, "pm_card_visa", "4242", 1):            "payment_method",
		strings.Replace(good, `"name"`, `"nickname":"A","name"`, 1): "nickname",
	} {
		r := w.post("/orders", "k", body)
		require.Equal(t, "idempotency-key-reused", r.problem(t), r.raw)
		require.Equal(t, differs, r.json(t)["differences"].([]any)[0].(map[string]any)["field"], r.raw)
	}
	require.Equal(t, "idempotency-key-reused", w.post("/orders", "k", `[]`).problem(t))
}

// However many repeats wait for a slow request, the others are served: a repeat
// holds no connection to the database.
func TestRepeatsOfASlowRequestKeepNobodyElseWaiting(t *testing.T) {
	t.Parallel()
	base := dbtest.New(t)
	config := base.Config()
	config.MaxConns = 4
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	w := newWorld(t, options{still: true, pool: pool, keyWait: 5 * time.Second})
	ctx := context.Background()
	block, err := base.Begin(ctx)
	require.NoError(t, err)
	t.Cleanup(func() { _ = block.Rollback(ctx) }) // however the test ends, the requests do
	_, err = block.Exec(ctx, `LOCK TABLE order_lines IN ACCESS EXCLUSIVE MODE`)
	require.NoError(t, err)
	statuses := make(chan int, 12)
	for range cap(statuses) {
		go func() {
			r, err := w.ask(ctx, "shop_house", "POST", "/orders", good, http.Header{"Idempotency-Key": {"k"}})
			assert.NoError(t, err)
			statuses <- r.status
		}()
	}
	// All but the first give up in the end; until then everybody else is served.
	for answered := 0; answered < cap(statuses)-1; {
		select {
		case status := <-statuses:
			require.Equal(t, http.StatusConflict, status)
			answered++
		default:
			resp, err := http.Get(w.url + "/healthz")
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
			require.Equal(t, http.StatusOK, resp.StatusCode)
		}
	}
	require.NoError(t, block.Rollback(ctx))
	require.Equal(t, http.StatusCreated, <-statuses)
}

// A definite no by the state of things is an answer: it is stored and repeated.
func TestARefusalIsStored(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	// No order may come to more than the provider can charge.
	_, err := w.pool.Exec(ctx, `UPDATE products SET price = 90000000 WHERE sku = 'enamel-mug'`)
	require.NoError(t, err)
	first := w.post("/orders", "k", good)
	require.Equal(t, http.StatusUnprocessableEntity, first.status, first.raw)
	require.Equal(t, "refused", first.problem(t))
	_, err = w.pool.Exec(ctx, `UPDATE products SET price = 1800 WHERE sku = 'enamel-mug'`)
	require.NoError(t, err)
	again := w.post("/orders", "k", good)
	require.Equal(t, first.raw, again.raw)
	require.Equal(t, "true", again.header.Get("Idempotent-Replayed"))
	require.Equal(t, "application/problem+json", again.header.Get("Content-Type"))
	require.Zero(t, w.count(`SELECT count(*) FROM orders`))
	require.Equal(t, http.StatusCreated, w.post("/orders", "k2", good).status)
}

// A crash in the middle takes the connection with it: nothing is there, and the
// next request starts afresh.
func TestACrashInTheMiddleLeavesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	block, err := w.pool.Begin(ctx)
	require.NoError(t, err)
	_, err = block.Exec(ctx, `LOCK TABLE order_lines IN ACCESS EXCLUSIVE MODE`)
	require.NoError(t, err)
	done := make(chan reply, 1)
	go func() {
		r, _ := w.ask(ctx, "shop_house", "POST", "/orders", good, http.Header{"Idempotency-Key": {"k"}})
		done <- r
	}()
	require.Eventually(t, func() bool {
		return w.count(`SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`) > 0
	}, 30*time.Second, 10*time.Millisecond)
	require.GreaterOrEqual(t, (<-done).status, 500)
	require.NoError(t, block.Rollback(ctx))
	require.Zero(t, w.count(`SELECT count(*) FROM operations`)+w.count(`SELECT count(*) FROM orders`))
	require.Equal(t, http.StatusCreated, w.post("/orders", "k", good).status)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM orders`))
}

func TestAWaitIsAnsweredWhenThePaymentIsDecided(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	r := w.post("/orders?wait=30s", "k", good)
	require.Equal(t, http.StatusCreated, r.status, r.raw)
	require.Equal(t, "paid", r.text(t, "state"))
	require.Equal(t, "wait=30", r.header.Get("Preference-Applied"))
	require.Equal(t, r.raw, w.post("/orders?wait=30s", "k", good).raw, "there is one answer, with a wait")
	require.Equal(t, r.raw, w.post("/orders", "k", good).raw, "and without")

	header := http.Header{"Idempotency-Key": {"k2"}, "Prefer": {"respond-async, wait=30"}}
	declined, err := w.ask(context.Background(), "shop_house", "POST", "/orders", strings.Replace(good, "pm_card_visa", "pm_card_visa_chargeDeclined", 1), header)
	require.NoError(t, err)
	require.Equal(t, "payment_failed", declined.text(t, "state"), declined.raw)
	require.NotEmpty(t, declined.text(t, "state_reason"))

	placed := w.post("/orders", "k3", good)
	require.Equal(t, "placed", placed.text(t, "state"))
	require.Equal(t, placed.raw, w.post("/orders?wait=30s", "k3", good).raw, "an answer that was given is not changed by a wait")
	require.Equal(t, "paid", w.get("/orders/"+placed.text(t, "id")+"?wait=30s").text(t, "state"))
}

// A wait that ends without a decision answers with what there is, once.
func TestAWaitIsBounded(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	r := w.post("/orders?wait=50ms", "k", good)
	require.Equal(t, http.StatusCreated, r.status)
	require.Equal(t, "placed", r.text(t, "state"))
	require.Equal(t, r.raw, w.post("/orders", "k", good).raw)
	require.NotContains(t, w.storedAnswer(), `"provisional"`)
	require.Equal(t, http.StatusUnprocessableEntity, w.post("/orders?wait=soon", "k2", good).status)

	// The caller goes away during the wait; whoever comes next gets the one answer.
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	_, err := w.ask(ctx, "shop_house", "POST", "/orders?wait=30s", good, http.Header{"Idempotency-Key": {"k3"}})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.Eventually(t, func() bool { return w.count(`SELECT count(*) FROM orders`) == 2 }, 30*time.Second, 10*time.Millisecond)
	next := w.post("/orders", "k3", good)
	require.Equal(t, "true", next.header.Get("Idempotent-Replayed"))
	require.Equal(t, next.raw, w.post("/orders?wait=10ms", "k3", good).raw)
	require.Equal(t, 2, w.count(`SELECT count(*) FROM orders`))
}

func (w *world) storedAnswer() (result string) {
	w.t.Helper()
	require.NoError(w.t, w.pool.QueryRow(context.Background(), `SELECT result FROM operations WHERE kind = 'http-request'
		ORDER BY created_at LIMIT 1`).Scan(&result))
	return result
}
