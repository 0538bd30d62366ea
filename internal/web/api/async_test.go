package api_test

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
)

func TestLongPoll_ReturnsPaymentOutcome(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	r := e.post("/orders?wait=30s", "k", orderJSON).expect(http.StatusCreated)
	r.expectState("paid")
	require.Equal(t, "wait=30", r.header.Get("Preference-Applied"))
	e.post("/orders?wait=30s", "k", orderJSON).expectReplayOf(r)
	e.post("/orders", "k", orderJSON).expectReplayOf(r)

	header := http.Header{"Idempotency-Key": {"k2"}, "Prefer": {"respond-async, wait=30"}}
	declined := e.withHeader(http.MethodPost, "/orders", withCard(orderJSON, declinedCard), header)
	declined.expectState("payment_failed")
	require.NotEmpty(t, declined.text("state_reason"))

	// Adding wait to a retry does not change the stored response.
	placed := e.post("/orders", "k3", orderJSON)
	placed.expectState("placed")
	e.post("/orders?wait=30s", "k3", orderJSON).expectReplayOf(placed)
	e.get("/orders/" + placed.text("id") + "?wait=30s").expectState("paid")
}

func TestLongPoll_TimeoutStoresCurrentState(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	first := e.post("/orders?wait=50ms", "k", orderJSON).expect(http.StatusCreated).expectState("placed")
	require.Zero(t, e.count(`SELECT count(*) FROM operations WHERE result -> 'metadata' ? 'provisional'`))
	e.post("/orders", "k", orderJSON).expectReplayOf(first)
}

func TestLongPoll_ReplaysAfterDisconnect(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	ctx, disconnect := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		_, err := e.send(ctx, http.MethodPost, "/orders?wait=30s", orderJSON, http.Header{"Idempotency-Key": {"k"}})
		done <- err
	}()
	e.waitForCount(1, `SELECT count(*) FROM orders`)
	disconnect()
	require.ErrorIs(t, <-done, context.Canceled)

	retry := e.post("/orders", "k", orderJSON)
	require.Equal(t, "true", retry.header.Get("Idempotent-Replayed"))
	e.post("/orders?wait=10ms", "k", orderJSON).expectReplayOf(retry)
	require.Equal(t, 1, e.count(`SELECT count(*) FROM orders`))
}

func TestLongPoll_ValidatesAndCapsWait(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	order, charge := e.paidOrder("k")
	for _, seconds := range []string{"31", "9223372037", "18446744073709551616"} {
		r := e.withHeader(http.MethodGet, "/charges/"+charge, "", http.Header{"Prefer": {"wait=" + seconds}})
		r.expect(http.StatusOK)
		require.Equal(t, "wait=30", r.header.Get("Preference-Applied"))
		require.Equal(t, "wait=30", e.get("/charges/"+charge+"?wait="+seconds).header.Get("Preference-Applied"))
	}

	e.post("/orders?wait=soon", "k2", orderJSON).expect(http.StatusUnprocessableEntity)
	for _, path := range []string{"/orders/" + order, "/charges/" + charge} {
		e.get(path + "?wait=-1").expect(http.StatusUnprocessableEntity)
	}
}

func TestLongPoll_ExtendsWriteTimeout(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true, writeTimeout: 300 * time.Millisecond})
	r := e.post("/orders?wait=900ms", "k", orderJSON).expect(http.StatusCreated)
	e.get("/orders/" + r.text("id") + "?wait=900ms").expect(http.StatusOK)
}

func TestLongPoll_WakesWhenOperationCompletes(t *testing.T) {
	t.Parallel()
	pool, queries := dbtest.Record(t, dbtest.New(t))
	e := newEnv(t, options{noWorker: true, pool: pool})
	e.register(newReceiver(t), "")
	e.post("/orders", "k", orderJSON)
	e.runRelay()
	key := e.deliveries()[0].Key
	queries.RoundTrips()
	poll := e.background(1, func(int) response { return e.get("/operations/" + string(key) + "?wait=30s") })
	// Deliver only after the poll has read the pending operation.
	e.waitFor(func() bool {
		return strings.Contains(strings.Join(queries.RoundTrips(), ";"), "AS source, detail") // the timeline query
	})
	e.deliver(key)
	r := <-poll
	require.Equal(t, "succeeded", r.text("outcome"), r.body)
}

func TestLongPoll_WaitsForRedelivery(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	path := e.register(newReceiver(t), "") + "/redeliveries?wait=30s"
	e.paidOrder("k")
	body := `{"event":"` + e.get("/events").text("data.0.id") + `"}`
	first := e.post(path, "k", body).expect(http.StatusAccepted).expectState("done")
	e.post(path, "k", body).expectReplayOf(first)
}

// authenticate completes 3D Secure as the customer.
func (e *env) authenticate(actionURL string) {
	e.t.Helper()
	challenge, err := http.Get(actionURL)
	require.NoError(e.t, err)
	require.NoError(e.t, challenge.Body.Close())
	require.Equal(e.t, http.StatusOK, challenge.StatusCode)
	require.True(e.t, strings.HasPrefix(challenge.Request.URL.String(), e.stripe), challenge.Request.URL)
	back, err := http.PostForm(challenge.Request.URL.String(), url.Values{"result": {"approve"}})
	require.NoError(e.t, err)
	require.NoError(e.t, back.Body.Close())
	require.True(e.t, strings.HasPrefix(back.Request.URL.String(), e.url+"/orders/"), back.Request.URL)
}

// pollPast long-polls with If-None-Match until the object leaves the state it has in r.
func (e *env) pollPast(r response) response {
	for state := r.text("state"); r.text("state") == state; {
		header := http.Header{"If-None-Match": {r.header.Get("ETag")}}
		r = e.withHeader(http.MethodGet, r.text("self")+"?wait=30s", "", header).expect(http.StatusOK)
	}
	return r
}

func TestLongPoll_ReturnsFor3DSecure(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	placed := e.post("/orders?wait=30s", "k", withCard(orderJSON, threeDSCard)).expectState("placed")
	self, actionURL := placed.text("self"), e.url+"/orders/"+placed.text("id")+"/authenticate"
	require.Equal(t, actionURL, placed.text("action.url"))
	e.post("/orders", "k", withCard(orderJSON, threeDSCard)).expectReplayOf(placed)
	charge := e.onlyCharge(placed.text("id"))
	require.Equal(t, actionURL, e.get(charge.text("self")+"?wait=30s").text("action.url"))
	require.Equal(t, "requires_action", e.get(charge.text("operation")+"?wait=30s").text("wait_reason"))

	// With the action's ETag, the poll continues until the customer has authenticated.
	order := e.get(self + "?wait=30s")
	require.Equal(t, actionURL, order.text("action.url"))
	poll := e.background(1, func(int) response { return e.pollPast(order) })
	e.authenticate(actionURL)
	require.Nil(t, (<-poll).expectState("paid").value("action"))

	// An additional charge's action also appears on its order.
	tip := e.post(self+"/charges?wait=30s", "tip", withCard(tipJSON, threeDSCard)).expectState("requested")
	require.Equal(t, actionURL, tip.text("action.url"))
	require.Equal(t, actionURL, e.get(self).text("action.url"))
	require.Equal(t, actionURL, e.get("/orders").text("data.0.action.url"))
	e.authenticate(actionURL)
	require.Nil(t, e.pollPast(tip).expectState("succeeded").value("action"))
	require.Nil(t, e.get(self).value("action"))
}

func TestOperation_ReadableBeforeRelayRuns(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	ctx := t.Context()
	order, charge := e.paidOrder("k")
	_, toCapture := e.authorizedOrder("capture")
	_, toVoid := e.authorizedOrder("void")
	failed := e.declinedOrder("d")
	endpoint := e.register(newReceiver(t), `,"types":["refund.failed"]`)
	e.waitForCount(1, `SELECT count(*) FROM merchant_events WHERE type = 'order.paid'`)
	event := e.get("/events").text("data.0.id")
	e.stopWorker()

	c := e.client(&faultyTransport{})
	for path, body := range map[string]string{
		endpoint + "/redeliveries":            `{"event":"` + event + `"}`,
		"/charges/" + charge + "/refunds":     `{"amount":100}`,
		"/charges/" + toCapture + "/captures": "",
		"/charges/" + toVoid + "/voids":       "",
		"/orders/" + order + "/charges":       tipJSON,
		"/orders/" + failed + "/charges":      balanceJSON,
	} {
		r := e.post(path, "k", body)
		r.expect(http.StatusAccepted)
		require.NotEmpty(t, r.text("state"), path)
		e.get(r.header.Get("Location")).expect(http.StatusOK)
		operation, err := c.FindOperation(ctx, r.text("operation"))
		require.NoError(t, err, path)
		require.Equal(t, "pending", operation.State, path)
	}

	// The relay finds the existing operations instead of creating duplicates.
	before := e.count(`SELECT count(*) FROM operations`)
	e.runRelay()
	require.Zero(t, e.count(`SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL`))
	require.Equal(t, before, e.count(`SELECT count(*) FROM operations`))
}

func TestOperation_IncludesOutcomeAndTimeline(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	placed := e.post("/orders", "k", orderJSON)
	request := e.get(placed.header.Get("Operation")).expect(http.StatusOK)
	require.Equal(t, "http-request", request.text("kind"))
	request.expectState("done")
	e.get("/orders/" + placed.text("id") + "?wait=30s").expectState("paid")

	r := e.get(e.onlyCharge(placed.text("id")).text("operation") + "?wait=30s")
	require.Equal(t, "succeeded", r.text("outcome"), r.body)
	require.Equal(t, placed.text("self"), r.text("order"))
	require.Contains(t, r.body, `"provider_call"`)
	e.get("/operations/" + strings.Repeat("0", 64)).expect(http.StatusNotFound)
	e.get("/operations/x").expect(http.StatusNotFound)
}

func TestOperation_HidesInternalDetails(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	_, charge := e.paidOrder("k")
	operation := e.get("/charges/" + charge).text("operation")
	e.exec(`
		INSERT INTO operation_events (op_key, type, fence, owner, source, detail)
		SELECT op_key, type, fence, 'worker/secret-host/1', 'operator',
			'{"action":"resend","by":"olga@shop.example","reason":"suspected fraud","from":"worker/secret-host/2",
			"key":"secret-key","refused":"secret-host","note":"internal-note"}'
		FROM operations, unnest(ARRAY['operator_action','taken_over','fenced_off','provider_call']) AS type
		WHERE kind = 'charge'`)
	e.exec(`
		INSERT INTO refunds (public_id, order_id, payment_id, amount, currency, state, reason, requested_by)
		SELECT 'rfd_1', order_id, id, 1, currency, 'requested', 'suspected fraud', 'olga@shop.example'
		FROM payments`)

	bodies := e.get(operation).body + e.get("/refunds/rfd_1").body
	for _, internal := range []string{"olga", "suspected fraud", "secret-host", "secret-key", "internal-note"} {
		require.NotContains(t, bodies, internal)
	}
	require.Contains(t, bodies, `"action":"resend"`)
	require.Contains(t, bodies, `"call":"confirm"`)
}
