package api_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/platform/postgres"
	"shop/internal/platform/secrets"
	"shop/internal/webhooks"
)

// receiver is a merchant's webhook server. It verifies signatures with the Standard Webhooks library.
type receiver struct {
	*httptest.Server
	mu       sync.Mutex
	secret   string
	status   int
	location string        // redirect target
	block    chan struct{} // if set, responses wait until it is closed
	got      []map[string]any
	ids      []string // webhook-id headers
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{status: http.StatusNoContent}
	r.Server = httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		verifier, err := standardwebhooks.NewWebhook(r.secret)
		if err == nil {
			err = verifier.Verify(body, req.Header)
		}
		var event map[string]any
		if err != nil || json.Unmarshal(body, &event) != nil {
			t.Errorf("invalid signature or body: %v\n%s", err, body)
		}
		r.got, r.ids = append(r.got, event), append(r.ids, req.Header.Get("webhook-id"))
		if block := r.block; block != nil {
			r.mu.Unlock()
			<-block
			r.mu.Lock()
		}
		if r.location != "" {
			rw.Header().Set("Location", r.location)
		}
		rw.WriteHeader(r.status)
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) setStatus(status int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.status = status
}

// seen counts deliveries by event type.
func (r *receiver) seen() map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := map[string]int{}
	for _, event := range r.got {
		n[event["type"].(string)]++
	}
	return n
}

// register creates an endpoint for r and returns its path. extraFields is appended to the JSON request.
func (e *env) register(r *receiver, extraFields string) string {
	e.t.Helper()
	added := e.post("/webhook_endpoints", "endpoint "+r.URL, `{"url":"`+r.URL+`/hooks"`+extraFields+`}`)
	require.Equal(e.t, http.StatusCreated, added.status, added.body)
	require.NotContains(e.t, added.body, "whsec_")
	path := "/webhook_endpoints/" + added.text("id")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.secret = e.get(path + "/secret").text("secret")
	return path
}

// newFailingEndpoint creates an endpoint that returns 503 and has one pending delivery.
func newFailingEndpoint(t *testing.T, extraFields string) (*env, *receiver, string) {
	e := newEnv(t, options{noWorker: true})
	ctx := t.Context()
	require.NoError(t, postgres.MakeClockMovable(ctx, e.pool))
	r := newReceiver(t)
	r.setStatus(http.StatusServiceUnavailable)
	path := e.register(r, extraFields)
	e.post("/orders", "k", orderJSON)
	e.runRelay()
	return e, r, path
}

func (e *env) deliveries() (ops []once.Operation) {
	e.t.Helper()
	rows, err := e.pool.Query(e.t.Context(), `
		SELECT op_key
		FROM operations
		WHERE kind = 'webhook-delivery'
		ORDER BY created_at, op_key`)
	require.NoError(e.t, err)
	keys, err := pgx.CollectRows(rows, pgx.RowTo[once.Key])
	require.NoError(e.t, err)
	for _, key := range keys {
		op, err := e.ops.Get(e.t.Context(), key)
		require.NoError(e.t, err)
		ops = append(ops, op)
	}
	return ops
}

// deliver attempts a delivery now, even if it is not due.
func (e *env) deliver(key once.Key) {
	e.t.Helper()
	worker := once.NewClient(e.pool, new(e.ops.Config()))
	webhooks.NewService(e.pool, webhooks.Config{Guard: e.guard, Box: e.box, Log: discardLog}).Register(worker)
	_, err := worker.Run(e.t.Context(), key, &once.RunOptions{Early: true})
	assert.NoError(e.t, err)
}

func TestWebhook_DeliversEachEventOnce(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	all, filtered := newReceiver(t), newReceiver(t)
	e.register(all, "")
	e.register(filtered, `,"types":["order.paid"]`)
	order, charge := e.paidOrder("k")
	e.waitFor(func() bool { return all.seen()["order.paid"] == 1 && filtered.seen()["order.paid"] == 1 })
	require.Equal(t, map[string]int{"order.placed": 1, "order.paid": 1}, all.seen())
	require.Equal(t, map[string]int{"order.paid": 1}, filtered.seen())
	require.Equal(t, order, all.got[0]["data"].(map[string]any)["order"])
	require.Equal(t, all.got[0]["id"], all.ids[0])
	e.post("/charges/"+charge+"/refunds", "r", `{"amount":100}`)
	e.waitFor(func() bool { return all.seen()["refund.succeeded"] == 1 })

	// Relaying the outbox again creates no events or deliveries.
	e.exec(`UPDATE outbox_messages SET dispatched_at = NULL`)
	e.relay.Wake()
	e.waitForCount(0, `SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL`)
	require.Equal(t, 4, e.count(`SELECT count(*) FROM operations WHERE kind = 'webhook-delivery'`))
	require.Equal(t, 3, e.count(`SELECT count(*) FROM merchant_events`))
}

func TestWebhook_DisablesEndpointAfterThreeDays(t *testing.T) {
	t.Parallel()
	e, r, path := newFailingEndpoint(t, `,"contact":"dev@merchant.example"`)
	ctx := t.Context()
	key := e.deliveries()[0].Key
	began := e.deliveries()[0].CreatedAt
	attempts := 0
	for e.deliveries()[0].State != once.Done {
		op := e.deliveries()[0]
		if op.State == once.Waiting {
			now, err := postgres.Now(ctx, e.pool)
			require.NoError(t, err)
			require.NoError(t, postgres.MoveClock(ctx, e.pool, op.DueAt.Sub(now)+time.Millisecond))
		}
		e.deliver(key)
		attempts++
		require.Less(t, attempts, 60)
	}
	op := e.deliveries()[0]
	require.Equal(t, once.Failed, op.Outcome)
	require.Contains(t, op.Error, "503")
	require.InDelta(t, 72, op.FinishedAt.Sub(began).Hours(), 0.1)
	require.Greater(t, attempts, 8)
	require.Equal(t, map[string]int{"order.placed": attempts}, r.seen())
	for _, id := range r.ids {
		require.Equal(t, r.ids[0], id)
	}
	disabled := e.get(path)
	disabled.expectState("disabled")
	require.Contains(t, disabled.text("disabled_reason"), "three days")

	// The merchant is notified once.
	e.runRelay()
	require.Equal(t, 1, e.count(`SELECT count(*) FROM operations WHERE kind = 'webhook-notice'`))
	require.Equal(t, 1, e.count(`SELECT count(*) FROM river_job WHERE args ->> 'kind' = 'webhook-notice'`))

	// A disabled endpoint gets no deliveries.
	e.post("/orders", "k2", orderJSON)
	e.runRelay()
	require.Len(t, e.deliveries(), 1)
	e.post(path+"/redeliveries", "r0", `{"event":"`+r.ids[0]+`"}`).expect(http.StatusConflict)

	// Once it is enabled, missed events can be redelivered.
	enabled := e.post(path+"/enable", "enable", "")
	enabled.expectState("enabled")
	r.setStatus(http.StatusOK)
	redelivery := e.post(path+"/redeliveries", "r", `{"event":"`+r.ids[0]+`"}`).expect(http.StatusAccepted)
	e.post(path+"/redeliveries", "r", `{"event":"`+r.ids[0]+`"}`).expectReplayOf(redelivery)
	e.get(redelivery.header.Get("Location")).expectState("pending")
	e.runRelay()
	require.Len(t, e.deliveries(), 2)
	e.deliver(once.Key(redelivery.text("delivery")))
	require.Equal(t, "succeeded", e.get(redelivery.text("operation")).text("outcome"))
	require.Equal(t, r.ids[0], r.ids[len(r.ids)-1])
	e.post(path+"/redeliveries", "r1", `{"event":"evt_unknown"}`).expect(http.StatusUnprocessableEntity)
}

func TestWebhook_SuccessClearsFailureState(t *testing.T) {
	t.Parallel()
	e, r, path := newFailingEndpoint(t, "")
	key := e.deliveries()[0].Key
	e.deliver(key)
	failed := e.get(path)
	require.NotEmpty(t, failed.text("failing_since"), failed.body)
	require.Contains(t, failed.text("last_error"), "503")
	r.setStatus(http.StatusOK)
	e.deliver(key)
	recovered := e.get(path)
	require.Empty(t, recovered.text("failing_since"), recovered.body)
	require.NotEmpty(t, recovered.text("last_success_at"))
	require.Equal(t, once.Succeeded, e.deliveries()[0].Outcome)

	// Deleting the endpoint cancels its pending deliveries.
	e.post("/orders", "k2", orderJSON)
	e.runRelay()
	e.call(defaultKey, http.MethodDelete, path, "", "").expect(http.StatusNoContent)
	e.deliver(e.deliveries()[1].Key)
	require.Equal(t, once.Canceled, e.deliveries()[1].Outcome)
	e.get(path).expect(http.StatusNotFound)
	require.Empty(t, e.get("/webhook_endpoints").value("data"))
}

// A failing endpoint must not tie up the workers that all merchants share.
func TestWebhook_ProbesFailingEndpointSerially(t *testing.T) {
	t.Parallel()
	e, failing, path := newFailingEndpoint(t, "")
	ctx := t.Context()
	healthy := newReceiver(t)
	e.register(healthy, "")
	first := e.deliveries()[0].Key
	e.deliver(first)
	require.NotEmpty(t, e.get(path).text("failing_since"))

	e.post("/orders", "k2", orderJSON)
	e.post("/orders", "k3", orderJSON)
	e.runRelay()
	block := make(chan struct{})
	release := sync.OnceFunc(func() { close(block) })
	t.Cleanup(release)
	failing.mu.Lock()
	failing.block = block
	failing.mu.Unlock()
	failing.setStatus(http.StatusOK)
	done := make(chan struct{})
	go func() { e.deliver(first); close(done) }()
	e.waitFor(func() bool { return failing.seen()["order.placed"] == 2 })

	// While the probe hangs, only that endpoint's deliveries are deferred.
	var deferred []once.Key
	for _, op := range e.deliveries()[1:] {
		e.deliver(op.Key)
		if now, err := e.ops.Get(ctx, op.Key); now.State == once.Waiting {
			require.NoError(t, err)
			require.Equal(t, webhooks.ReasonAwaitingProbe, now.Reason)
			deferred = append(deferred, op.Key)
		}
	}
	require.Len(t, deferred, 2)
	require.Equal(t, 2, healthy.seen()["order.placed"])
	require.Equal(t, 2, failing.seen()["order.placed"])

	// A successful probe reschedules them.
	release()
	<-done
	require.Empty(t, e.get(path).text("failing_since"))
	require.Equal(t, 2, e.count(`
		SELECT count(*)
		FROM operations
		WHERE state = 'waiting' AND due_at < clock_timestamp() + interval '6 seconds'`))
	for _, key := range deferred {
		e.deliver(key)
	}
	require.Equal(t, 4, failing.seen()["order.placed"])
	require.Zero(t, e.count(`
		SELECT count(*)
		FROM operations
		WHERE kind = 'webhook-delivery' AND outcome IS DISTINCT FROM 'succeeded'`))
}

func TestWebhook_DoesNotWaitForResponseBody(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	r := newReceiver(t)
	r.Config.Handler = http.HandlerFunc(func(rw http.ResponseWriter, req *http.Request) {
		rw.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(rw).Flush()
		<-req.Context().Done()
	})
	e.register(r, "")
	e.post("/orders", "k", orderJSON)
	e.runRelay()
	e.deliver(e.deliveries()[0].Key)
	require.Equal(t, once.Succeeded, e.deliveries()[0].Outcome)
}

func TestWebhook_DoesNotFollowRedirects(t *testing.T) {
	t.Parallel()
	e, r, _ := newFailingEndpoint(t, "")
	var reached atomic.Bool
	target := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Store(true) }))
	defer target.Close()
	r.location = target.URL
	for _, status := range []int{http.StatusFound, http.StatusTemporaryRedirect} {
		r.setStatus(status)
		e.deliver(e.deliveries()[0].Key)
		require.Equal(t, once.Waiting, e.deliveries()[0].State)
		require.Contains(t, e.deliveries()[0].Error, fmt.Sprint(status))
	}
	require.False(t, reached.Load())
}

func TestWebhook_PreventsSSRF(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true, publicOnly: true})
	for _, address := range []string{
		"http://example.com/x", "https://127.0.0.1/x", "https://10.1.2.3/", "https://192.168.1.1/",
		"https://169.254.169.254/latest/meta-data", "https://[::1]/", "https://[fe80::1]/",
		"https://[::ffff:127.0.0.1]/",
		"https://[fd00::1]/", "https://0.0.0.0/", "https://100.64.0.1/", "https://example.com:22/",
		"https://user:pass@example.com/", "ftp://example.com/", "example.com", "",
	} {
		e.post("/webhook_endpoints", "k", `{"url":"`+address+`"}`).expect(http.StatusUnprocessableEntity)
	}
	for _, field := range []string{`"types":["unknown"]`, `"contact":"invalid"`} {
		r := e.post("/webhook_endpoints", "k", `{"url":"https://example.com/",`+field+`}`)
		r.expect(http.StatusUnprocessableEntity)
	}

	// Host names are checked when they are resolved for a delivery.
	e.post("/webhook_endpoints", "k", `{"url":"https://localhost:8443/hooks"}`).expect(http.StatusCreated)
	e.post("/orders", "k", orderJSON)
	e.runRelay()
	e.deliver(e.deliveries()[0].Key)
	require.Contains(t, e.deliveries()[0].Error, "does not resolve to a public address")
}

// A 410 response disables the endpoint immediately. A merchant gets at most five notices per day.
func TestWebhook_LimitsDisabledNotices(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	r := newReceiver(t)
	r.setStatus(http.StatusGone)
	path := e.register(r, `,"contact":"dev@merchant.example","types":["order.placed"]`)
	for i := range 6 {
		e.post(path+"/enable", fmt.Sprint(i), "")
		e.post("/orders", fmt.Sprint(i), orderJSON)
		e.waitForCount(i+1, `SELECT count(*) FROM operations WHERE kind = 'webhook-notice' AND state = 'done'`)
	}
	require.Contains(t, e.get(path).expectState("disabled").text("disabled_reason"), "410 Gone")
	emails := simtest.Emails(t, e.inbox, "dev@merchant.example")
	require.Len(t, emails, 5)
	require.Contains(t, emails[0].Subject, "webhook endpoint was disabled")
}

func TestWebhook_EncryptsSecretAtRest(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	ctx := t.Context()
	endpoint := e.post("/webhook_endpoints", "event", `{"url":"http://127.0.0.1:9/hooks"}`).expect(http.StatusCreated)
	id := endpoint.text("id")
	getSecret := func() string { return e.get("/webhook_endpoints/" + id + "/secret").text("secret") }
	secret := getSecret()
	raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	require.NoError(t, err)
	require.Len(t, raw, 32)
	storedInPlaintext := func() bool {
		dump := dbtest.Dump(t, e.pool)
		require.Contains(t, dump, id)
		return strings.Contains(dump, hex.EncodeToString(raw)) ||
			strings.Contains(dump, strings.TrimPrefix(secret, "whsec_"))
	}
	require.False(t, storedInPlaintext())

	// A secret stored before encryption was enabled still works, and is encrypted once.
	e.exec(`UPDATE webhook_endpoints SET secret = $2 WHERE id = $1`, id, raw)
	require.True(t, storedInPlaintext())
	require.Equal(t, secret, getSecret())
	n, err := webhooks.ReencryptSecrets(ctx, e.pool, nil)
	require.NoError(t, err)
	require.Zero(t, n)
	for want := range 2 {
		n, err = webhooks.ReencryptSecrets(ctx, e.pool, e.box)
		require.NoError(t, err)
		require.Equal(t, 1-want, n)
	}
	require.False(t, storedInPlaintext())
	require.Equal(t, secret, getSecret())

	// A missing or wrong encryption key is an error.
	next := bytes.Repeat([]byte("n"), secrets.KeySize)
	other, err := secrets.NewBox(next)
	require.NoError(t, err)
	for _, box := range []*secrets.Box{nil, other} {
		_, err = webhooks.ReencryptSecrets(ctx, e.pool, box)
		require.ErrorIs(t, err, secrets.ErrUnknownKey)
		require.ErrorContains(t, err, id)
		_, err = webhooks.Secret(ctx, e.pool, box, id)
		require.ErrorIs(t, err, secrets.ErrUnknownKey)
	}

	// After rotation, the old key is no longer needed.
	rotated, err := secrets.NewBox(next, bytes.Repeat([]byte("k"), secrets.KeySize))
	require.NoError(t, err)
	n, err = webhooks.ReencryptSecrets(ctx, e.pool, rotated)
	require.NoError(t, err)
	require.Equal(t, 1, n)
	decrypted, err := webhooks.Secret(ctx, e.pool, other, id)
	require.NoError(t, err)
	require.Equal(t, secret, decrypted)
}
