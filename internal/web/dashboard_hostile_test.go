package web_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
)

// admin is somebody who sees everything, signed in by a link.
func (s *site) admin() *visitor {
	s.t.Helper()
	ctx := context.Background()
	id, err := s.access.AddDemoUser(ctx, "root@example.com", "Root", auth.Admin)
	require.NoError(s.t, err)
	require.NoError(s.t, s.access.AddLink(ctx, "link-of-root", id, time.Hour))
	v := s.visitor()
	resp, _ := v.get("/admin/sign-in?token=link-of-root")
	require.Equal(s.t, http.StatusSeeOther, resp.StatusCode)
	return v
}

// everywhere visits whatever the dashboard links to, as pages, JSON and files, and
// returns what each address answered.
func (v *visitor) everywhere(from ...string) map[string][]byte {
	v.t.Helper()
	seen := map[string][]byte{}
	for next := append([]string{"/admin"}, from...); len(next) > 0; next = next[1:] {
		at := next[0]
		if _, known := seen[at]; known || strings.HasPrefix(at, "/admin/jobs") || len(seen) > 2000 {
			continue
		}
		resp, body := v.read(at)
		require.Less(v.t, resp.StatusCode, 500, "%s: %s", at, body)
		seen[at] = body
		if !strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
			continue
		}
		doc, err := goquery.NewDocumentFromReader(bytes.NewReader(body))
		require.NoError(v.t, err)
		for _, link := range doc.Find(`a[href^="/admin"], iframe`).EachIter() {
			href, _, _ := strings.Cut(link.AttrOr("href", link.AttrOr("src", "")), "#")
			next = append(next, href)
		}
	}
	return seen
}

// everyList are pages that a visit has to have come to.
var everyList = append([]string{"audit", "requests", "bulk", "people", "api-keys"}, dashboardLists...)

func requireEverywhere(t *testing.T, seen map[string][]byte) {
	t.Helper()
	for _, list := range everyList {
		for _, path := range []string{"/admin/" + list, "/admin/" + list + ".csv", "/admin/api/" + list} {
			require.NotEmpty(t, seen[path], "no link led to %s, among %d addresses", path, len(seen))
		}
	}
	for _, page := range []string{"/admin/account", "/admin/inspector", "/admin/act-on-many"} {
		require.NotEmpty(t, seen[page], "no link led to %s, among %d addresses", page, len(seen))
	}
}

// attack tries to become a picture that runs a script, in a text, an attribute and an address.
const attack = `"'><img src=x onerror=alert(1)><script>alert(1)</script>`

// harmful says what in a page of ours would run or load what a stranger wrote.
func harmful(doc *goquery.Document) string {
	for _, e := range doc.Find("*").EachIter() {
		for _, a := range e.Nodes[0].Attr {
			value := strings.ToLower(strings.TrimSpace(a.Val))
			if strings.HasPrefix(a.Key, "on") || ((a.Key == "href" || a.Key == "src" || a.Key == "action") && strings.HasPrefix(value, "javascript:")) {
				return fmt.Sprintf("<%s %s=%q>", e.Nodes[0].Data, a.Key, a.Val)
			}
		}
		if name := e.Nodes[0].Data; (name == "script" && !strings.HasPrefix(e.AttrOr("src", ""), "/assets/")) || (name == "img" && !strings.HasPrefix(e.AttrOr("src", ""), "data:")) {
			return "<" + name + ">"
		}
	}
	return ""
}

// Strangers write much of what the dashboard shows: names and addresses of
// shoppers, errors of mail servers and endpoints, events, reasons.
func TestDashboard_WhatStrangersWriteIsShownAndNotRun(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, charge, stuck := s.story()
	text, err := json.Marshal(attack)
	require.NoError(t, err)
	event := fmt.Appendf(nil, `{"id":"evt_x","object":"event","type":"payment_intent.succeeded","api_version":%s,"data":{"object":{"id":%s,"object":"payment_intent"}}}`, text, text)
	status, _ := s.deliver(event, "whsec_a", time.Now())
	require.Equal(t, http.StatusOK, status)
	for _, sql := range []string{
		`UPDATE orders SET name = $1, email = $1`,
		`UPDATE operations SET error = $1, provider_ref = $1 WHERE error IS NOT NULL`,
		`UPDATE outbox_messages SET last_error = $1`,
		`INSERT INTO users (id, email, name, role) VALUES ('usr_evil', lower($1), $1, 'viewer')`,
		`INSERT INTO webhook_endpoints (id, merchant, url, contact, disabled_reason, secret) VALUES ('we_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'shop', 'javascript:' || $1, $1, $1, convert_to(repeat('x', 40), 'UTF8'))`,
		`INSERT INTO api_keys (key_hash, merchant, hint) VALUES (repeat('a', 64), $1, $1)`,
		`INSERT INTO bulks (id, action, selection, created_by, created_name, state, reason, started_by, started_name, started_at)
			VALUES ('blk_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'replay', $1, $1, $1, 'asked', $1, $1, $1, now())`,
		`INSERT INTO provider_health (owner, breaker, since, calls, failures, last_error, last_error_at, seen_at) VALUES ($1, 'closed', now(), 1, 1, $1, now(), now())`,
	} {
		_, err := s.pool.Exec(context.Background(), sql, attack)
		require.NoError(t, err, sql)
	}
	for _, sql := range []string{
		`INSERT INTO bulk_items (bulk_id, position, op_key, subject, plan, state, note) VALUES ('blk_aaaaaaaaaaaaaaaaaaaaaaaaaa', 1, $2, $1, 'send', 'failed', $1)`,
		`INSERT INTO action_requests (action_id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_by, requested_name)
			VALUES ('act_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'refund', $2, 'order', $1, 100, 'usd', $1, $1, $1)`,
		`INSERT INTO audit_entries (action, actor_id, actor_name, actor_role, reason, subject_type, subject_id, op_key, before, after)
			VALUES ('replay', $1, $1, 'operator', $1, 'payment_intent', $1, $2, jsonb_build_object($1::text, $1::text), '{}')`,
		`INSERT INTO receipts (order_id, kind, op_key, message_id, recipient, content_hash, provider_response) SELECT id, 'paid', $2, $1, $1, 'x', $1 FROM orders LIMIT 1`,
	} {
		_, err := s.pool.Exec(context.Background(), sql, attack, charge.Key)
		require.NoError(t, err, sql)
	}
	seen := s.admin().everywhere("/admin/operations?q="+url.QueryEscape(attack), "/admin/operations?error="+url.QueryEscape(attack),
		"/admin/inspector?"+url.Values{"kind": {"charge"}, "identity": {string(text)}}.Encode(),
		fmt.Sprintf("/admin/orders/%d", order.ID), "/admin/operations/"+string(stuck.Key))
	requireEverywhere(t, seen)
	shown := 0
	for at, body := range seen {
		if strings.HasPrefix(at, "/admin/api/") || strings.Contains(at, ".csv") {
			continue // no browser takes these for pages; their type is tested with their form
		}
		doc, err := goquery.NewDocumentFromReader(bytes.NewReader(body))
		require.NoError(t, err)
		require.Empty(t, harmful(doc), at)
		if strings.Contains(doc.Text(), "onerror=alert(1)") {
			shown++
		}
	}
	require.Greater(t, shown, 20, "what was planted has to be on the pages")
}

// What opens something is on no page, in no answer and in no file, once it has
// been shown to the one who made it.
func TestDashboard_SecretsAreNowhere(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ctx := context.Background()
	s.story()
	root := auth.Actor{ID: "command-line", Name: "command line", Role: auth.Admin}
	const password = "correct horse battery"
	ada, err := s.access.AddUser(ctx, root, "hired", auth.NewUser{Email: "ada@shop.example", Name: "Ada", Role: auth.Admin, Password: password})
	require.NoError(t, err)
	totp, err := s.access.BeginTOTP(ctx, ada)
	require.NoError(t, err)
	key, _, err := s.access.GrantKey(ctx, root, "a shop goes live", "acme", false)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `INSERT INTO webhook_endpoints (id, merchant, url, secret) VALUES ('we_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'acme', 'https://merchant.example/', convert_to(repeat('hidden', 10), 'UTF8'))`)
	require.NoError(t, err)
	// Stripe's events carry what lets a browser confirm a payment.
	status, _ := s.deliver([]byte(`{"id":"evt_x","object":"event","type":"payment_intent.requires_action","api_version":"2023-10-16",
		"data":{"object":{"id":"pi_known","object":"payment_intent","client_secret":"pi_known_secret_planted"}}}`), "whsec_a", time.Now())
	require.Equal(t, http.StatusOK, status)
	v := s.admin()
	address, err := url.Parse(s.url + "/admin")
	require.NoError(t, err)

	secrets := map[string]string{"password": password, "any password's hash": "$argon2id", "authenticator": totp.Secret(), "API key": key, "endpoint": "hiddenhidden",
		"endpoint, as it is told": "aGlkZGVu", "endpoint, as bytes": "68696464656e", "client secret": "_secret_", "Stripe's key": "sk_test", "webhook secrets": "whsec_",
		"sign-in link": "link-of-root", "session": v.client.Jar.Cookies(address)[0].Value}
	for name, sql := range map[string]string{"hash of a password": `SELECT password_hash FROM users WHERE password_hash IS NOT NULL`,
		"hash of a key": `SELECT key_hash FROM api_keys`, "hash of a link": `SELECT token_hash FROM sign_in_links`, "stored session": `SELECT token FROM sessions`} {
		var secret string
		require.NoError(t, s.pool.QueryRow(ctx, sql).Scan(&secret), name)
		secrets[name] = secret
	}
	seen := v.everywhere()
	requireEverywhere(t, seen)
	for at, body := range seen {
		for name, secret := range secrets {
			require.NotEmpty(t, secret, name)
			require.NotContains(t, string(body), secret, "%s on %s", name, at)
		}
	}
}
