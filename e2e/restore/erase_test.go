//go:build slow

package restore

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once/onceadmin"
	"shop/internal/app"
	"shop/internal/backoffice/actions"
	"shop/internal/platform/postgres"
)

// https://github.com/woocommerce/woocommerce/issues/19278
func TestErase_RemovesTheCustomerFromBackups(t *testing.T) {
	s := newShop(t)
	const (
		email, name = "Zoe.Quill+shop@example.com", `Zoë "paid" O'Marchbanks <\>`
		reason      = "Ms. O'MARCHBANKS (zoe.quill+shop@example.com) of 9 Larkspur Lane called"
	)
	var seeds string // a pattern for the values that, with the email, lead to an order's ID
	dumped := func() []string {
		s.runPostgresTool("pg_dump", "--file", s.dumpFile, s.databaseURL)
		dump, err := os.ReadFile(s.dumpFile)
		require.NoError(t, err)
		guess := fmt.Sprintf("%x", sha256.Sum256([]byte(strings.ToLower(email))))
		return regexp.MustCompile(`(?i).*(zoe\.quill|zoë|marchbanks|larkspur|203\.0\.113|"email": ?"hmac|"sha256:|`+
			guess+`|`+seeds+`).*`).FindAllString(string(dump), -1)
	}
	order := func(key, card string) string {
		return s.post(key, "/orders", fmt.Sprintf(`{"email":%q,"name":%q,"payment_method":%q,
			"shipping_address":{"line1":"9 Larkspur Lane","city":"Dublin","country":"IE"},
			"lines":[{"sku":"wall-clock","quantity":1}]}`, email, name, card))
	}

	// The first receipt bounces, with a response that quotes the address.
	s.body(http.Post(s.inboxURL+"/api/faults", "application/json",
		strings.NewReader(`{"kind":"reject_rcpt","count":1}`)))
	paid := order("a", "pm_card_visa")
	refunds := "/charges/" + s.payment(paid, "public_id") + "/refunds"
	s.body(s.browser.PostForm(s.url+"/cart/items", url.Values{"sku": {"wall-clock"}, "quantity": {"1"}}))
	cartVersion := s.query(`SELECT version FROM carts`)
	checkOut := s.form("/checkout", url.Values{
		"name": {name}, "email": {strings.ToUpper(email)}, "payment_method": {"pm_card_visa"},
		"line1": {"9 Larkspur Lane"}, "city": {"Dublin"}, "country": {"IE"},
	})
	sendRequests := func() []string {
		checkOut(http.StatusOK)
		s.run("resend", paid, "--reason", reason)
		return []string{
			order("a", "pm_card_visa"), order("b-"+email, "pm_card_visa_chargeDeclined"),
			s.post("r", refunds, fmt.Sprintf(`{"amount":500,"reason":%q}`, reason)),
		}
	}
	ids := sendRequests()
	s.post("s", "/orders/"+paid+"/shipments", `{}`)
	s.waitIdle()

	seeds = cartVersion + "|" + s.query(`SELECT op_key FROM operations WHERE identity ->> 'endpoint' ~ 'checkout'`)

	s.form("/admin/sign-in", url.Values{"email": {email}, "password": {"guess"}})(http.StatusUnauthorized)
	s.signIn("admin")
	_, err := s.pool.Exec(t.Context(), `
		WITH attempt AS (INSERT INTO card_attempts VALUES ('k', $1, '203.0.113.9', '203.0.113.9'))
		INSERT INTO approval_requests (id, action, op_key, subject_type, subject_id, amount, currency, reason,
			requested_by, requested_name, state, decided_by, decision)
		VALUES ('a', 'refund', 'k', 'order', '1001', 1, 'usd', $2, 'u', 'u', 'rejected', 'v', $2)`, paid, reason)
	require.NoError(t, err)
	s.waitIdle()

	require.Contains(t, s.fail("customer", "erase", email), "can no longer ship afterward: 1002.")
	const path = "/admin/orders/1001/actions/erase_customer"
	s.form(path, url.Values{"reason": {reason}, "password": {password}})(http.StatusUnprocessableEntity)
	erase := s.form(path, url.Values{"reason": {reason}, "confirm": {"yes"}, "password": {password}})
	require.NotEmpty(t, dumped())
	erase(http.StatusOK)
	require.Empty(t, dumped())

	// Nothing that happens later restores the data, repeats an effect or stays unfinished.
	erase(http.StatusOK)
	s.run("customer", "erase", email, "--yes")
	require.Equal(t, ids, sendRequests())
	s.run("refund", paid, "--amount", "1.00", "--reason", "late")
	require.Contains(t, s.fail("resend", paid, "--reason", "again"), "erased")
	_, err = s.pool.Exec(t.Context(), `UPDATE outbox_messages SET dispatched_at = NULL, republished_at = now()`)
	require.NoError(t, err)
	for _, page := range []string{"/orders/" + paid, "/admin/orders", "/admin/orders/1001", "/admin/receipts/1", path} {
		s.body(s.browser.Get(s.url + page))
	}
	s.requireTotals(totals{captured: 2 * price, refunded: 600, emails: 4})
	require.Equal(t, "{paid,paid,expired}", s.query(`SELECT array_agg(state ORDER BY id) FROM orders`))
	require.Equal(t, "Ms. O'[erased] ([erased]) of [erased] called",
		s.query(`SELECT reason FROM audit_entries WHERE action = 'erase_customer'`))
	require.Empty(t, dumped())
}

func TestErase_LeavesNoFingerprintOnAnExpiredKey(t *testing.T) {
	s := newShop(t)
	id := s.order("al", "automatic")
	s.waitIdle()
	require.NoError(t, postgres.MoveClock(t.Context(), s.pool, 26*time.Hour))
	_, err := onceadmin.NewCommands(s.pool).PurgeExpired(t.Context(), 25*time.Hour, 10)
	require.NoError(t, err)
	s.run("customer", "erase", "al@example.com", "--yes")

	require.Equal(t, fmt.Sprintf("{} %x /api/v1/orders/%s", sha256.Sum256([]byte("{}")), id), s.query(`
		SELECT concat_ws(' ', params, fingerprint, result, location) FROM operations WHERE kind = 'http-request'`))
}

func TestErase_SparesOtherCustomersAndWorkInFlight(t *testing.T) {
	s := newShop(t)
	ctx := t.Context()
	erased, other := s.order("al", "manual"), s.order("sal", "automatic") // both are named Ada
	s.waitIdle()
	require.Contains(t, s.fail("customer", "erase", "al@example.com", "--yes"), "order 1001 has the state authorized")

	s.run("capture", erased, "--all", "--reason", "for Ada")
	s.post("r", "/charges/"+s.payment(other, "public_id")+"/refunds",
		`{"amount":100,"reason":"Ada is not al@example.com of `+erased+`"}`)
	s.waitIdle()
	require.Contains(t, s.fail("customer", "erase", "al@example.com"), "--yes")
	s.signIn("operator")
	s.form("/admin/orders/1001/actions/erase_customer",
		url.Values{"action_id": {actions.NewID()}, "reason": {"asked"}, "confirm": {"yes"}})(http.StatusForbidden)

	// A resend that is requested during the erasure must wait for it.
	require.NoError(t, postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		require.NoError(t, postgres.SetIdleTimeout(ctx, tx, time.Hour))
		_, err := actions.Erase(ctx, tx,
			actions.Erasure{Email: "AL@example.com", Actor: app.Operator(), Reason: "asked", Confirmed: true})
		require.NoError(t, err)
		s.run("resend", erased, "--reason", "lost")
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			assert.NoError(t, s.pool.QueryRow(ctx, `SELECT FROM pg_stat_activity WHERE $1 = ANY(pg_blocking_pids(pid))`,
				tx.Conn().PgConn().PID()).Scan())
		}, time.Minute, 25*time.Millisecond)
		return nil
	}))
	s.requireTotals(totals{captured: 2 * price, refunded: 100, emails: 4})

	s.kill()
	s.run("resend", other, "--reason", "lost")
	require.Contains(t, s.fail("customer", "erase", "sal@example.com", "--yes"),
		"order 1002 has a pending receipt-email operation")
	require.Equal(t, "Ada sal@example.com", s.query(`SELECT name || ' ' || email FROM orders WHERE email <> ''`))
	require.Equal(t, "Ada is not al@example.com of "+erased, s.query(`SELECT reason FROM refunds`))
	require.Equal(t, "r", s.query(`SELECT identity ->> 'key' FROM operations WHERE result ->> 'body' ~ 'Ada is not'`))
	require.Equal(t, "for [erased]", s.query(`SELECT reason FROM captures`))
	require.Equal(t, "sal", s.query(`SELECT identity ->> 'key' FROM operations WHERE result ->> 'body' ~ '"Ada"'`))
}
