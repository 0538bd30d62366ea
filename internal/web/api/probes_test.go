package api_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/web/api"
)

// crossMerchantProbes tries every route as one merchant on what is another's.
// A route without a line here fails the test.
func crossMerchantProbes(w *world, theirs reply) map[string]func(t *testing.T, route string) {
	id := theirs.text(w.t, "id")
	charges := w.call("shop_other", http.MethodGet, "/orders/"+id+"/charges", "", "")
	charge := charges.json(w.t)["data"].([]any)[0].(map[string]any)["id"].(string)
	require.Equal(w.t, http.StatusOK, w.call("shop_other", http.MethodGet, "/charges/"+charge, "", "").status)
	endpoint := "/webhook_endpoints/" + w.call("shop_other", http.MethodPost, "/webhook_endpoints", "theirs", `{"url":"https://theirs.example/hooks"}`).text(w.t, "id")
	event := w.call("shop_other", http.MethodGet, "/events", "", "").json(w.t)["data"].([]any)[0].(map[string]any)["id"].(string)
	delivery := w.call("shop_other", http.MethodPost, endpoint+"/redeliveries", "theirs", `{"event":"`+event+`"}`).text(w.t, "operation")
	// A refund and a capture of theirs, entered by hand: no money has to move for this.
	_, err := w.pool.Exec(context.Background(), `WITH p AS (
			INSERT INTO payments (public_id, order_id, op_key, provider_ref, amount, authorized, currency, state, finalized_at)
			SELECT $1, subject_id::bigint, op_key, 'pi_theirs', 100, 100, 'usd', 'captured', clock_timestamp() FROM operations
			WHERE kind = 'charge' AND subject_id = (SELECT id::text FROM orders WHERE public_id = $2) RETURNING id, order_id
		), r AS (
			INSERT INTO refunds (public_id, order_id, payment_id, amount, currency, state, reason, requested_by)
			SELECT 'rfd_theirs', order_id, id, 1, 'usd', 'requested', 'x', 'x' FROM p
		)
		INSERT INTO captures (public_id, order_id, payment_id, action, amount, currency, state, reason, requested_by)
		SELECT 'cap_theirs', order_id, id, 'capture', 1, 'usd', 'requested', 'x', 'x' FROM p`, charge, id)
	require.NoError(w.t, err)
	for _, path := range []string{"/refunds/rfd_theirs", "/captures/cap_theirs"} {
		require.Equal(w.t, http.StatusOK, w.call("shop_other", http.MethodGet, path, "", "").status, path)
	}
	hidden := func(method, path, body string) func(*testing.T, string) {
		return func(t *testing.T, route string) {
			r := w.call("shop_house", method, path, "probe", body)
			require.Equal(t, http.StatusNotFound, r.status, "%s: %s", route, r.raw)
			require.Equal(t, "not-found", r.problem(t), route)
		}
	}
	silent := func(path string) func(*testing.T, string) {
		return func(t *testing.T, route string) {
			r := w.get(path)
			require.Equal(t, http.StatusOK, r.status, "%s: %s", route, r.raw)
			require.NotContains(t, r.raw, id, route)
		}
	}
	return map[string]func(*testing.T, string){
		"GET /products": silent("/products"), // everybody's
		"POST /orders": func(t *testing.T, route string) {
			r := w.post("/orders", "k", good)
			require.NotContains(t, r.raw, id, "the same key is not the same request")
		},
		"GET /orders":     silent("/orders"),
		"GET /orders/:id": hidden(http.MethodGet, "/orders/"+id, ""),
		"GET /operations/:key": func(t *testing.T, route string) {
			// One is a request of theirs, the others are about an order and about an endpoint.
			for _, path := range []string{theirs.header.Get("Operation"), delivery, chargeOf(w, id)} {
				path = strings.TrimPrefix(path, api.Base)
				require.Equal(t, http.StatusOK, w.call("shop_other", http.MethodGet, path, "", "").status, path)
				hidden(http.MethodGet, path, "")(t, route)
			}
		},
		"GET /orders/:id/charges":    hidden(http.MethodGet, "/orders/"+id+"/charges", ""),
		"POST /orders/:id/charges":   hidden(http.MethodPost, "/orders/"+id+"/charges", `{"purpose":"tip","amount":100,"payment_method":"pm_card_visa"}`),
		"GET /charges/:id":           hidden(http.MethodGet, "/charges/"+charge, ""),
		"POST /charges/:id/captures": hidden(http.MethodPost, "/charges/"+charge+"/captures", ""),
		"POST /charges/:id/voids":    hidden(http.MethodPost, "/charges/"+charge+"/voids", ""),
		"POST /charges/:id/refunds":  hidden(http.MethodPost, "/charges/"+charge+"/refunds", ""),
		"GET /captures/:id":          hidden(http.MethodGet, "/captures/cap_theirs", ""),
		"GET /refunds/:id":           hidden(http.MethodGet, "/refunds/rfd_theirs", ""),
		"GET /events":                silent("/events"),
		"POST /webhook_endpoints": func(t *testing.T, route string) {
			r := w.post("/webhook_endpoints", "mine", `{"url":"https://mine.example/hooks"}`)
			require.Equal(t, http.StatusCreated, r.status, r.raw)
		},
		"GET /webhook_endpoints": func(t *testing.T, route string) {
			require.NotContains(t, w.get("/webhook_endpoints").raw, strings.TrimPrefix(endpoint, "/webhook_endpoints/"), route)
		},
		"GET /webhook_endpoints/:id":         hidden(http.MethodGet, endpoint, ""),
		"DELETE /webhook_endpoints/:id":      hidden(http.MethodDelete, endpoint, ""),
		"GET /webhook_endpoints/:id/secret":  hidden(http.MethodGet, endpoint+"/secret", ""),
		"POST /webhook_endpoints/:id/enable": hidden(http.MethodPost, endpoint+"/enable", ""),
		"POST /webhook_endpoints/:id/redeliveries": func(t *testing.T, route string) {
			hidden(http.MethodPost, endpoint+"/redeliveries", `{"event":"evt_x"}`)(t, route)
			mine := w.post("/webhook_endpoints", "for redeliveries", `{"url":"https://mine.example/more"}`).text(t, "id")
			r := w.post("/webhook_endpoints/"+mine+"/redeliveries", "theirs to mine", `{"event":"`+event+`"}`)
			require.Equal(t, http.StatusUnprocessableEntity, r.status, "%s: %s", route, r.raw)
			require.Contains(t, r.raw, "Unknown event")
		},
	}
}

// chargeOf is the address of the operation that charges an order.
func chargeOf(w *world, order string) (path string) {
	require.NoError(w.t, w.pool.QueryRow(context.Background(), `SELECT '/operations/' || op_key FROM operations
		WHERE kind = 'charge' AND subject_id = (SELECT id::text FROM orders WHERE public_id = $1)`, order).Scan(&path))
	return path
}
