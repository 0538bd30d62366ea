package api_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/jobs"
	"shop/internal/orders"
	"shop/internal/platform/postgres"
	"shop/internal/web/api"
)

func TestIdempotency_ReplaysResponseExactly(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	first := e.post("/orders", "k1", orderJSON).expect(http.StatusCreated)
	require.Empty(t, first.header.Get("Idempotent-Replayed"))
	id := first.text("id")
	require.Equal(t, "/api/v1/orders/"+id, first.header.Get("Location"))

	// The replay does not reflect later changes, and ignores differences in JSON formatting.
	e.exec(`UPDATE orders SET state = 'payment_failed'`)
	equivalent := ` {"payment_method" : "pm_card_visa", "lines":[{"quantity":2.0, "sku":"enamel-mug"}],
		"name":"\u0041da","email":"ada@example.com"}`
	for _, body := range []string{orderJSON, equivalent, orderJSON} {
		retry := e.post("/orders", "k1", body).expectReplayOf(first)
		require.Equal(t, first.header.Get("Request-Id"), retry.header.Get("Original-Request"))
		require.NotEqual(t, first.header.Get("Request-Id"), retry.header.Get("Request-Id"))
		for _, name := range []string{"Content-Type", "Location", "Operation", "Idempotency-Key-Expires"} {
			require.Equal(t, first.header.Get(name), retry.header.Get(name), name)
		}
	}

	expires, err := http.ParseTime(first.header.Get("Idempotency-Key-Expires"))
	require.NoError(t, err)
	require.WithinDuration(t, time.Now().Add(24*time.Hour), expires, 5*time.Minute)
	require.Equal(t, 1, e.count(`SELECT count(*) FROM orders`))
	e.waitForCount(3, `SELECT replays FROM operations`)
	require.Equal(t, 3, e.count(`SELECT count(*) FROM operation_events WHERE type = 'replayed' AND source = 'http'`))
}

func TestIdempotency_RequiredForEveryPost(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	posts := 0
	for _, route := range api.Routes() {
		if method, path, _ := strings.Cut(route, " "); method == http.MethodPost {
			r := e.call(defaultKey, method, strings.Replace(path, ":id", "any", 1), "", "{}")
			r.expect(http.StatusBadRequest)
			require.Equal(t, "idempotency-key-missing", r.errorType(), route)
			posts++
		}
	}
	require.Greater(t, posts, 5)
	require.Zero(t, e.count(`SELECT count(*) FROM operations`))
}

func TestIdempotency_ValidatesKey(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	longest := strings.Repeat("k", 255)
	malformed := [][]string{{""}, {`""`}, {longest + "k"}, {"a\tb"}, {"κ"}, {"a", "b"}, {`"a`}, {`"a";b=1`}}
	for _, values := range malformed {
		r := e.withHeader(http.MethodPost, "/orders", orderJSON, http.Header{"Idempotency-Key": values})
		require.Equal(t, "idempotency-key-malformed", r.expect(http.StatusBadRequest).errorType(), values)
		require.Contains(t, r.body, "/api#idempotency")
	}
	require.Zero(t, e.count(`SELECT count(*) FROM orders`))

	first := e.post("/orders", longest, orderJSON).expect(http.StatusCreated)
	e.post("/orders", `"`+longest+`"`, orderJSON).expectReplayOf(first)
}

// The error lists the changed fields but omits sensitive values.
func TestIdempotency_RejectsDifferentBody(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	first := e.post("/orders", "k", orderJSON)
	other := strings.NewReplacer(":2", ":3", "ada@", "eve@", "visa", "mastercard", `"Ada"`, `"Ada "`).Replace(orderJSON)
	r := e.post("/orders", "k", other).expect(http.StatusUnprocessableEntity)
	require.Equal(t, "idempotency-key-reused", r.errorType())
	require.Equal(t, first.header.Get("Request-Id"), r.text("original_request"))
	require.Equal(t, []any{
		map[string]any{"field": "email"},
		map[string]any{"field": "lines[0].quantity", "original": 2.0, "current": 3.0},
		map[string]any{"field": "name"},
		map[string]any{"field": "payment_method"},
	}, r.value("differences"))
	require.NotContains(t, r.body, "eve@")
	require.NotContains(t, r.body, "mastercard")
	require.Equal(t, 1, e.count(`SELECT count(*) FROM orders`))
}

func TestIdempotency_ScopedByMerchantAndEndpoint(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	first := e.post("/orders", "k", orderJSON)

	rotated, _, err := e.auth.CreateKey(t.Context(), admin, "new", auth.KeyParams{Merchant: orders.DefaultMerchant})
	require.NoError(t, err)
	retry := e.call(rotated, http.MethodPost, "/orders", "k", orderJSON)
	require.Equal(t, "true", retry.header.Get("Idempotent-Replayed"))
	require.Equal(t, first.body, retry.body)
	require.Equal(t, 1, e.count(`SELECT count(*) FROM orders`))

	otherMerchant := e.call(otherKey, http.MethodPost, "/orders", "k", orderJSON).expect(http.StatusCreated)
	require.NotEqual(t, first.text("id"), otherMerchant.text("id"))
	e.post("/webhook_endpoints", "k", `{"url":"http://127.0.0.1:9/"}`).expect(http.StatusCreated)
}

func TestIdempotency_IDsSurviveLostCommits(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	placeAndLose := func() (orderID, eventID any) {
		orderID = e.post("/orders", "k", orderJSON).text("id")
		e.runRelay()
		eventID = e.get("/events").value("data.0.id")
		e.exec(`TRUNCATE orders, operations, outbox_messages CASCADE`)
		return orderID, eventID
	}
	order, event := placeAndLose()
	retriedOrder, retriedEvent := placeAndLose()
	require.Equal(t, order, retriedOrder)
	require.Equal(t, event, retriedEvent)
}

func TestIdempotency_KeyStaysBoundToItsObject(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{pool: movableClockPool(t)})
	order, charge := e.paidOrder("k")
	refunds := "/charges/" + charge + "/refunds"
	refund := e.post(refunds+"?wait=30s", "r", `{"amount":500}`).expectState("succeeded")
	e.stopWorker()

	e.advance(23*time.Hour + 50*time.Minute)
	e.cleanUp()
	e.post(refunds, "r", `{"amount":500}`).expectReplayOf(refund)

	expectBound := func(r response, location string) {
		require.Equal(t, "idempotency-key-expired", r.expect(http.StatusConflict).errorType())
		require.Equal(t, location, r.header.Get("Location"))
		require.Equal(t, location, r.text("location"))
		require.Empty(t, r.header.Get("Retry-After"))
		e.get(location).expect(http.StatusOK)
	}
	for _, d := range []time.Duration{80 * time.Minute, 31 * 24 * time.Hour, 0} {
		e.advance(d)
		expectBound(e.post("/orders", "k", orderJSON), api.Base+"/orders/"+order)
		expectBound(e.post(refunds, "r", `{"amount":500}`), refund.text("self"))
		expectBound(e.post(refunds, "r", `{"amount":600}`), refund.text("self"))
		e.cleanUp()
	}
	require.Equal(t, 1, e.count(`SELECT count(*) FROM orders`))
	require.Equal(t, 1, e.count(`SELECT count(*) FROM refunds`))
	require.Equal(t, 2, e.count(`
		SELECT count(*)
		FROM operations
		WHERE kind = 'http-request' AND result IS NULL
			AND params = '{}' AND fingerprint = encode(sha256('{}'), 'hex')`))
}

func TestIdempotency_KeyThatCreatedNothingExpires(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{pool: movableClockPool(t), noWorker: true, keyWait: 15 * time.Second})
	enable := e.register(newReceiver(t), "") + "/enable"
	e.post(enable, "k", "").expect(http.StatusOK)
	e.exec(`UPDATE products SET price = 90000000 WHERE sku = 'enamel-mug'`)
	refused := e.post("/orders", "k", orderJSON).expect(http.StatusUnprocessableEntity)
	e.exec(`UPDATE products SET price = 1800 WHERE sku = 'enamel-mug'`)

	e.advance(25 * time.Hour)
	require.Empty(t, e.post(enable, "k", "").expect(http.StatusOK).header.Get("Idempotent-Replayed"))
	placed := e.postDuplicates(12, "/orders", "k", strings.Replace(orderJSON, ":2", ":3", 1))
	require.Equal(t, refused.header.Get("Operation"), placed.expect(http.StatusCreated).header.Get("Operation"))
	require.Equal(t, 1, e.count(`SELECT count(*) FROM orders`))

	e.advance(26 * time.Hour)
	e.cleanUp()
	require.Zero(t, e.count(`SELECT count(*) FROM operations WHERE identity ->> 'endpoint' LIKE '%/enable'`))
}

// After a restore, another attempt can adopt the order's payment, which changes the charge's URL.
func TestIdempotency_RefundIDDoesNotDependOnTheAttempt(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	refund := func(charge string) string {
		return e.post("/charges/"+charge+"/refunds?wait=30s", "r", `{"amount":500}`).text("id")
	}
	order := e.declinedOrder("k")
	second := e.post("/orders/"+order+"/charges?wait=30s", "c", `{"purpose":"balance","payment_method":"pm_card_visa"}`)
	original := refund(second.expectState("succeeded").text("id"))
	tip := e.post("/orders/"+order+"/charges?wait=30s", "t",
		`{"purpose":"tip","amount":500,"payment_method":"pm_card_visa"}`)
	require.NotEqual(t, original, refund(tip.expectState("succeeded").text("id")))

	// The same installation, with a history in which the first attempt pays.
	pool := dbtest.New(t)
	_, err := pool.Exec(t.Context(), `UPDATE installation SET id = $1, id_secret = $2`, e.installationRow()...)
	require.NoError(t, err)
	e = newEnv(t, options{pool: pool})
	sameOrder, first := e.paidOrder("k")
	require.Equal(t, order, sameOrder)
	require.NotEqual(t, second.text("id"), first)
	require.Equal(t, original, refund(first))
}

func (e *env) installationRow() []any {
	rows, _ := e.pool.Query(e.t.Context(), `SELECT id, id_secret FROM installation`)
	values, err := pgx.CollectExactlyOneRow(rows, pgx.CollectableRow.Values)
	require.NoError(e.t, err)
	return values
}

func movableClockPool(t *testing.T) *pgxpool.Pool {
	pool := dbtest.New(t)
	require.NoError(t, postgres.MakeClockMovable(t.Context(), pool))
	return pool
}

func (e *env) advance(d time.Duration) {
	require.NoError(e.t, postgres.MoveClock(e.t.Context(), e.pool, d))
}

func (e *env) cleanUp() {
	require.NoError(e.t, jobs.Cleanup(e.t.Context(), e.pool, jobs.Config{}, discardLog))
}

const lockWaiters = `pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`

// blockedOrder starts an order with key "k" and holds it in mid-transaction until finish is called.
func (e *env) blockedOrder() (finish func() response) {
	e.t.Helper()
	tx, err := e.pool.Begin(e.t.Context())
	require.NoError(e.t, err)
	e.t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	_, err = tx.Exec(e.t.Context(), `LOCK TABLE order_lines IN ACCESS EXCLUSIVE MODE`)
	require.NoError(e.t, err)

	pending := e.background(1, func(int) response { return e.post("/orders", "k", orderJSON) })
	e.waitForCount(1, `SELECT count(*) FROM `+lockWaiters)
	return func() response {
		require.NoError(e.t, tx.Rollback(e.t.Context()))
		return <-pending
	}
}

func TestIdempotency_ConflictWhileInFlight(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true, keyWait: 300 * time.Millisecond})
	finish := e.blockedOrder()
	for _, server := range []string{"same server", "different server"} {
		r := e.post("/orders", "k", orderJSON).expect(http.StatusConflict)
		require.Equal(t, "idempotency-key-in-use", r.errorType(), server)
		require.Equal(t, "1", r.header.Get("Retry-After"), server)
		e.serve()
	}
	first := finish().expect(http.StatusCreated)
	e.post("/orders", "k", orderJSON).expectReplayOf(first)
}

func TestIdempotency_WaitingRetriesDoNotExhaustPool(t *testing.T) {
	t.Parallel()
	config := dbtest.New(t).Config()
	config.MaxConns = 5
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	e := newEnv(t, options{noWorker: true, pool: pool, keyWait: 5 * time.Second})
	finish := e.blockedOrder()

	retries := e.background(12, func(int) response { return e.post("/orders", "k", orderJSON) })
	for remaining := cap(retries); remaining > 0; {
		select {
		case r := <-retries:
			r.expect(http.StatusConflict)
			remaining--
		default:
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			err := pool.Ping(ctx)
			cancel()
			require.NoError(t, err)
		}
	}
	finish().expect(http.StatusCreated)
}

func TestIdempotency_LostConnectionRollsBack(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	finish := e.blockedOrder()
	e.exec(`SELECT pg_terminate_backend(pid, 30000) FROM ` + lockWaiters)
	r := finish().expect(http.StatusServiceUnavailable)
	require.Equal(t, "unavailable", r.errorType())
	require.Equal(t, "1", r.header.Get("Retry-After"))
	require.Zero(t, e.count(`SELECT count(*) FROM operations`)+e.count(`SELECT count(*) FROM orders`))

	e.post("/orders", "k", orderJSON).expect(http.StatusCreated)
	require.Equal(t, 1, e.count(`SELECT count(*) FROM orders`))
}

func TestIdempotency_DoesNotStoreInternalErrors(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	e.exec(`ALTER TABLE outbox_messages RENAME TO gone`)
	r := e.post("/orders", "k", orderJSON).expect(http.StatusInternalServerError)
	require.Equal(t, "internal", r.errorType())
	require.NotContains(t, r.body, "outbox")
	require.Zero(t, e.count(`SELECT count(*) FROM operations`)+e.count(`SELECT count(*) FROM orders`))
	e.exec(`ALTER TABLE gone RENAME TO outbox_messages`)
	r = e.post("/orders", "k", orderJSON).expect(http.StatusCreated)
	require.Empty(t, r.header.Get("Idempotent-Replayed"))
}

func TestIdempotency_DoesNotStoreValidationErrors(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	r := e.post("/orders", "k", strings.Replace(orderJSON, "enamel-mug", "gold-bar", 1))
	r.expect(http.StatusUnprocessableEntity)
	require.Equal(t, "invalid-fields", r.errorType())
	e.post("/orders", "k", orderJSON).expect(http.StatusCreated)
}

func TestIdempotency_DoesNotStoreReadErrors(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	conn, err := net.Dial("tcp", strings.TrimPrefix(e.url, "http://"))
	require.NoError(t, err)
	defer conn.Close()
	_, err = fmt.Fprintf(conn, "POST %s/orders HTTP/1.1\r\nHost: shop\r\nAuthorization: Bearer %s\r\n"+
		"Idempotency-Key: k\r\nTransfer-Encoding: chunked\r\n\r\ninvalid chunk\r\n", api.Base, defaultKey)
	require.NoError(t, err)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusBadRequest, resp.StatusCode)
	e.post("/orders", "k", orderJSON).expect(http.StatusCreated)
}

func TestIdempotency_StoresRefusals(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	e.exec(`UPDATE products SET price = 90000000 WHERE sku = 'enamel-mug'`) // above Stripe's maximum charge
	first := e.post("/orders", "k", orderJSON).expect(http.StatusUnprocessableEntity)
	require.Equal(t, "refused", first.errorType())

	e.exec(`UPDATE products SET price = 1800 WHERE sku = 'enamel-mug'`)
	retry := e.post("/orders", "k", orderJSON)
	require.Equal(t, first.body, retry.body)
	require.Equal(t, "true", retry.header.Get("Idempotent-Replayed"))
	require.Equal(t, "application/problem+json", retry.header.Get("Content-Type"))
	require.Zero(t, e.count(`SELECT count(*) FROM orders`))
	e.post("/orders", "k2", orderJSON).expect(http.StatusCreated)
}

func TestIdempotency_CheckedBeforeValidation(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	endpoint := e.register(newReceiver(t), "")
	e.post("/orders", "k", orderJSON)
	e.runRelay()
	event := `{"event":"` + e.get("/events").text("data.0.id") + `"}`
	enabled, redelivery := e.post(endpoint+"/enable", "enable", ""), e.post(endpoint+"/redeliveries", "r", event)
	enabled.expect(http.StatusOK)
	redelivery.expect(http.StatusAccepted)

	// Retries are replayed even after their endpoint is deleted.
	e.call(defaultKey, http.MethodDelete, endpoint, "", "").expect(http.StatusNoContent)
	e.post(endpoint+"/enable", "enable", "").expectReplayOf(enabled)
	e.post(endpoint+"/redeliveries", "r", event).expectReplayOf(redelivery)
	e.post(endpoint+"/enable", "e2", "").expect(http.StatusNotFound)

	// A changed body is reported as key reuse even if it is also invalid.
	for body, field := range map[string]string{
		strings.Replace(orderJSON, ":2", `:"two"`, 1):                    "lines[0].quantity",
		strings.Replace(orderJSON, "pm_card_visa", "4242", 1):            "payment_method",
		strings.Replace(orderJSON, `"name"`, `"nickname":"A","name"`, 1): "nickname",
	} {
		r := e.post("/orders", "k", body)
		require.Equal(t, "idempotency-key-reused", r.errorType(), r.body)
		require.Equal(t, field, r.value("differences.0.field"), r.body)
	}
	require.Equal(t, "idempotency-key-reused", e.post("/orders", "k", `[]`).errorType())
}

func TestBody_AcceptsOnlyUTF8(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	require.Contains(t, e.post("/orders", "k", "{\x00}\x00").expect(http.StatusBadRequest).body, "UTF-16")

	original := e.post("/orders", "k", "\ufeff"+orderJSON)
	require.NotEmpty(t, original.text("id"))
	e.post("/orders", "k", orderJSON).expectReplayOf(original)
}
