//go:build slow

package bench

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testenv"
)

// workload uses a running shop as shoppers, a merchant, an operator and Prometheus do.
type workload struct {
	*checkout
	t *testing.T
}

// newWorkload starts an empty shop that never vacuums or analyzes.
func newWorkload(t *testing.T) workload {
	w := workload{t: t, checkout: &checkout{CheckoutConfig: CheckoutConfig{Out: io.Discard}, http: &http.Client{}}}
	t.Cleanup(func() { require.NoError(t, w.close()) })
	require.NoError(t, w.open(t.Context(), testenv.Config{
		Executable: binary, Workers: 1,
		// With few connections, each soon caches its plans.
		Settings: []string{"SHOP_DB_CONNS=6", "SHOP_API_BURST=1000000"},
	}))
	w.exec(`ALTER SYSTEM SET autovacuum = off`, `ALTER SYSTEM SET fsync = off`, `SELECT pg_reload_conf()`,
		`CREATE EXTENSION pg_stat_statements`)
	// Package seed uses a temporary table. A session's first one makes every other session discard its plans.
	w.exec(`CREATE TEMPORARY TABLE first ()`)
	require.NoError(t, w.addOperator(t.Context()))
	return w
}

func (w workload) exec(statements ...string) {
	for _, sql := range statements {
		_, err := w.db.Exec(w.t.Context(), sql)
		require.NoError(w.t, err, sql)
	}
}

// await returns the value that a query selects, once it has a row.
func (w workload) await(sql string, args ...any) (value string) {
	require.Eventually(w.t, func() bool { return w.db.QueryRow(w.t.Context(), sql, args...).Scan(&value) == nil },
		time.Minute, 20*time.Millisecond, sql)
	return value
}

// api sends a request to the API and returns the ID in the response.
func (w workload) api(method, path, body string) string {
	var object struct{ ID string }
	require.NoError(w.t, w.call(w.t.Context(), method, w.client.origin+"/api/v1"+path, body, &object))
	return object.ID
}

// visit requests a page, or posts a form if there is one. It returns the page and the target of its redirect.
func (w workload) visit(target string, form url.Values) (page *goquery.Document, location string) {
	if strings.HasPrefix(target, "/") {
		target = w.client.origin + target
	}
	send := w.client.http.Get
	if form != nil {
		send = func(target string) (*http.Response, error) { return w.client.http.PostForm(target, form) }
	}
	resp, err := send(target)
	require.NoError(w.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(w.t, err)
	require.Less(w.t, resp.StatusCode, http.StatusBadRequest, "%s: %s", target, body)
	page, err = goquery.NewDocumentFromReader(bytes.NewReader(body))
	require.NoError(w.t, err)
	return page, resp.Header.Get("Location")
}

// submit posts the form of a page, with its hidden fields, and returns the target of the redirect.
func (w workload) submit(path, action string, fields url.Values) string {
	page, _ := w.visit(path, nil)
	for _, input := range page.Find(`form[action="` + action + `"] input[type="hidden"]`).EachIter() {
		if name := input.AttrOr("name", ""); !fields.Has(name) {
			fields.Set(name, input.AttrOr("value", ""))
		}
	}
	_, location := w.visit(action, fields)
	return location
}

// run does everything the given number of times, and waits for the effects.
func (w workload) run(rounds int) {
	w.since = time.Now()
	for round := range rounds {
		order := w.api(http.MethodPost, "/orders", fmt.Sprintf(orderBody, round))
		w.buyWith3DSecure()
		w.shipAndRefund(order)
		w.watch(order)
	}
	w.await(`
		SELECT ''
		WHERE NOT EXISTS (SELECT FROM operations WHERE state <> 'done' AND created_at >= $1 AND due_at < now() + '1h')`,
		w.since)
}

func (w workload) buyWith3DSecure() {
	w.visit("/", nil)
	w.submit("/products/"+orderSKU, "/cart/items", url.Values{"quantity": {"1"}})
	orderPage := w.submit("/checkout", "/checkout", url.Values{
		"name": {"Ada"}, "email": {"ada@example.com"}, "line1": {"1 Main Street"}, "city": {"Dublin"},
		"country": {"IE"}, "payment_method": {"pm_card_threeDSecure2Required"},
	})
	order := strings.TrimPrefix(orderPage, "/orders/")
	w.await(`
		SELECT op_key
		FROM operations
		WHERE subject_type = 'order' AND subject_id = (SELECT id::text FROM orders WHERE public_id = $1)
			AND reason = 'requires_action'`, order)
	_, challenge := w.visit(orderPage+"/authenticate", nil)
	_, back := w.visit(challenge, url.Values{"result": {"approve"}})
	w.visit(back, nil)
	w.awaitPaid(order)
	w.visit(orderPage, nil)
}

// awaitPaid returns the order's number.
func (w workload) awaitPaid(order string) string {
	return w.await(`SELECT id::text FROM orders WHERE public_id = $1 AND state = 'paid'`, order)
}

func (w workload) shipAndRefund(order string) {
	number := w.awaitPaid(order)
	w.api(http.MethodPost, "/orders/"+order+"/shipments", `{"carrier": "UPS"}`)
	w.await(`SELECT '' FROM orders WHERE id = $1 AND shipped_at IS NOT NULL`, number)
	charge := w.await(`SELECT public_id FROM charges WHERE order_id = $1`, number)
	refund := w.api(http.MethodPost, "/charges/"+charge+"/refunds", `{"amount": 100, "reason": "Damaged"}`)
	w.await(`SELECT '' FROM refunds WHERE public_id = $1 AND state = 'succeeded'`, refund)
}

// watch reads an order and the lists in the API and the dashboard, and scrapes the metrics.
func (w workload) watch(order string) {
	for _, path := range []string{"/orders", "/orders/" + order, "/orders/" + order + "/charges", "/events"} {
		w.api(http.MethodGet, path, "")
	}
	number := w.awaitPaid(order)
	key := w.await(`SELECT op_key FROM charges WHERE order_id = $1`, number)
	for _, path := range []string{
		"", "/operations", "/operations?state=needs_attention", "/operations/" + key, "/orders", "/orders/" + number,
		"/payments", "/refunds", "/receipts", "/outbox", "/webhooks", "/leases", "/leases/takeovers", "/audit",
		"/payments/owed", "/payments/settlements",
	} {
		w.visit("/admin"+path, nil)
	}
	w.visit(w.env.Worker[0].URL()+"/metrics", nil)
}
