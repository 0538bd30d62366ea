package api_test

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/web/api"
)

func TestAuth_IsolatesMerchants(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	asOwner := func(method, path, body string) response { return e.call(otherKey, method, path, "k", body) }
	order := asOwner(http.MethodPost, "/orders", orderJSON)
	e.runRelay()
	charges := asOwner(http.MethodGet, order.text("charges"), "")
	endpoint := asOwner(http.MethodPost, "/webhook_endpoints", `{"url":"https://other.example/hooks"}`)
	event := `{"event":"` + asOwner(http.MethodGet, "/events", "").text("data.0.id") + `"}`
	delivery := asOwner(http.MethodPost, endpoint.text("self")+"/redeliveries", event)
	e.exec(`
		WITH payment AS (
			INSERT INTO payments
				(public_id, order_id, op_key, provider_ref, amount, authorized, currency, state, finalized_at)
			SELECT $1, subject_id::bigint, op_key, 'pi_other', 100, 100, 'usd', 'captured', clock_timestamp()
			FROM operations
			WHERE kind = 'charge'
			RETURNING id, order_id
		), refund AS (
			INSERT INTO refunds (public_id, order_id, payment_id, amount, currency, state, reason, requested_by)
			SELECT 'rfd_other', order_id, id, 1, 'usd', 'requested', 'x', 'x'
			FROM payment
		)
		INSERT INTO captures (public_id, order_id, payment_id, action, amount, currency, state, reason, requested_by)
		SELECT 'cap_other', order_id, id, 'capture', 1, 'usd', 'requested', 'x', 'x'
		FROM payment`, charges.text("data.0.id"))
	e.exec(`UPDATE orders SET shipment_state = 'requested'`)

	objects := map[string][]string{
		"/orders/":            {order.text("self")},
		"/charges/":           {charges.text("data.0.self")},
		"/shipments/":         {"/shipments/" + order.text("id")},
		"/refunds/":           {"/refunds/rfd_other"},
		"/captures/":          {"/captures/cap_other"},
		"/webhook_endpoints/": {endpoint.text("self")},
		"/operations/": {
			order.header.Get("Operation"), charges.text("data.0.operation"), delivery.text("operation"),
		},
	}
	bodies := map[string]string{
		"POST /orders":                             orderJSON,
		"POST /orders/:id/charges":                 tipJSON,
		"POST /webhook_endpoints":                  `{"url":"https://own.example/hooks"}`,
		"POST /webhook_endpoints/:id/redeliveries": event,
	}
	for _, route := range api.Routes() {
		method, path, _ := strings.Cut(route, " ")
		parts := routeParam.Split(path, 2)
		if len(parts) == 1 { // a collection
			r := e.call(defaultKey, method, path, "k", bodies[route])
			require.Contains(t, []int{http.StatusOK, http.StatusCreated}, r.status, route)
			require.NotContains(t, r.body, order.text("id"), route)
			require.NotContains(t, r.body, endpoint.text("id"), route)
			continue
		}
		require.NotEmpty(t, objects[parts[0]], "no test object for %s", route)
		for _, object := range objects[parts[0]] {
			r := e.call(defaultKey, method, object+parts[1], "k", bodies[route]).expect(http.StatusNotFound)
			require.Equal(t, "not-found", r.errorType(), route)
			asOwner(http.MethodGet, object, "").expect(http.StatusOK)
		}
	}

	// A merchant cannot redeliver another merchant's event to its own endpoint.
	own := e.get("/webhook_endpoints").text("data.0.self")
	r := e.post(own+"/redeliveries", "k", event).expect(http.StatusUnprocessableEntity)
	require.Contains(t, r.body, "Unknown event")
}

var routeParam = regexp.MustCompile(`:\w+`)

func TestAuth_ReadOnlyKey(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	secret, _, err := e.auth.CreateKey(t.Context(), admin, "x", auth.KeyParams{Merchant: "store", ReadOnly: true})
	require.NoError(t, err)
	for _, route := range api.Routes() {
		method, path, _ := strings.Cut(route, " ")
		path = routeParam.ReplaceAllString(path, "x")
		r := e.call(secret, method, path, "k", `{}`)
		if method == http.MethodGet && !strings.HasSuffix(path, "/secret") {
			require.NotEqual(t, http.StatusForbidden, r.status, route)
			continue
		}
		r.expect(http.StatusForbidden)
		require.Equal(t, "forbidden", r.errorType())
	}
	require.Zero(t, e.count(`SELECT count(*) FROM operations`))
}

func TestAuth_KeyLifecycle(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	ctx := t.Context()
	secret, key, err := e.auth.CreateKey(ctx, admin, "x", auth.KeyParams{Merchant: "acme"})
	require.NoError(t, err)
	require.Nil(t, key.LastUsedAt)
	require.NotContains(t, dbtest.Dump(t, e.pool), secret)

	e.call(secret, http.MethodGet, "/orders", "", "").expect(http.StatusOK)
	keys, err := e.auth.Keys(ctx, "acme")
	require.NoError(t, err)
	require.Len(t, keys, 1)
	require.NotNil(t, keys[0].LastUsedAt)
	require.True(t, strings.HasSuffix(secret, keys[0].Hint))

	// Revocation takes effect when the key's cache entry expires.
	_, err = e.auth.RevokeKey(ctx, admin, "x", key.ID)
	require.NoError(t, err)
	var r response
	e.waitFor(func() bool {
		r = e.call(secret, http.MethodGet, "/orders", "", "")
		return r.status == http.StatusUnauthorized
	})
	require.Contains(t, r.header.Get("WWW-Authenticate"), "invalid_token")

	_, _, err = e.auth.CreateKey(ctx, admin, "x", auth.KeyParams{Merchant: "Acme Inc."})
	require.ErrorContains(t, err, "acme-prints")
	_, err = e.auth.RevokeKey(ctx, admin, "x", "key_unknown")
	require.Equal(t, apperr.NotFound, apperr.KindOf(err))
}

// onRead is an empty reader that calls itself when read.
type onRead func()

func (f onRead) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

func TestAuth_RejectsKeyRevokedDuringUpload(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	secret, key, err := e.auth.CreateKey(t.Context(), admin, "x", auth.KeyParams{Merchant: orders.DefaultMerchant})
	require.NoError(t, err)
	revoke := onRead(func() {
		_, err := e.auth.RevokeKey(t.Context(), admin, "leaked", key.ID)
		assert.NoError(t, err)
	})

	body := io.MultiReader(revoke, strings.NewReader(orderJSON))
	req, err := http.NewRequest(http.MethodPost, e.url+"/api/v1/orders", body)
	require.NoError(t, err)
	req.Header.Set("Authorization", "Bearer "+secret)
	req.Header.Set("Idempotency-Key", "k")
	req.Header.Set("Expect", "100-continue") // delays the body until the server reads it
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	require.Zero(t, e.count(`SELECT count(*) FROM orders`))
}

func TestRateLimit_AppliesPerKey(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true, limits: api.Limits{Rate: 0.001, Burst: 3}})
	for remaining := 2; remaining >= 0; remaining-- {
		r := e.get("/products").expect(http.StatusOK)
		require.Regexp(t, `^"credential";r=`+strconv.Itoa(remaining)+`;t=\d+$`, r.header.Get("RateLimit"))
		require.Equal(t, `"credential";q=3;w=3000`, r.header.Get("RateLimit-Policy"))
	}
	r := e.post("/orders", "k", orderJSON).expect(http.StatusTooManyRequests)
	require.Equal(t, "rate-limited", r.errorType())
	require.Regexp(t, `^\d+$`, r.header.Get("Retry-After"))
	e.call(otherKey, http.MethodGet, "/products", "", "").expect(http.StatusOK)
	require.Zero(t, e.count(`SELECT count(*) FROM orders`))
}
