package web_test

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
)

// records reads the CSV at an address, without its heading.
func (v *visitor) records(path string) [][]string {
	v.t.Helper()
	resp, body := v.read(path)
	require.Equal(v.t, http.StatusOK, resp.StatusCode, path)
	records, err := csv.NewReader(bytes.NewReader(body)).ReadAll()
	require.NoError(v.t, err, path)
	return records[1:]
}

// Whatever a page lists is read to its end by following "Next", each row once,
// also where more rows than a page holds share a moment.
func TestDashboard_EveryListOfAPageCanBeReadToItsEnd(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.story()
	// The oldest 61 of 120 are of one moment, so the second page ends among them.
	const moment = `now() - interval '1 hour' + greatest(n - 61, 0) * interval '1 ms'`
	for _, sql := range []string{`DELETE FROM operation_events`,
		`INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, start_by)
			SELECT encode(sha256(n::text::bytea), 'hex'), 'charge', '1', 'order', n::text, '1', repeat('0', 64), 'pending', now() + interval '1 hour' FROM generate_series(1, 120) n`,
		`INSERT INTO operation_events (op_key, at, type, fence) SELECT encode(sha256(n::text::bytea), 'hex'), ` + moment + `, type, 1
			FROM generate_series(1, 120) n, unnest(ARRAY['taken_over', 'fenced_off', 'lease_expired', 'replayed']) type`,
		`INSERT INTO payment_reviews (provider_ref, order_id, op_key, expected, expected_currency, received, received_currency, note, found_at)
			SELECT 'pi_less' || n, order_id, op_key, 3600, 'usd', 100, 'usd', 'less', ` + moment + ` FROM payments, generate_series(1, 120) n`,
		`INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, opened_at)
			SELECT 'du_' || n, order_id, id, 100, 'usd', 'fraudulent', 'needs_response', ` + moment + ` FROM payments, generate_series(1, 120) n`,
		`INSERT INTO orphan_payments (provider_ref, amount, currency, created_at, note, seen_at)
			SELECT 'pi_nobody' || n, 100, 'usd', now(), 'nobody knows it', ` + moment + ` FROM generate_series(1, 120) n`} {
		_, err := s.pool.Exec(context.Background(), sql)
		require.NoError(t, err, sql)
	}
	v := s.operator()
	for _, list := range []string{"leases#takeovers", "leases#fenced_off", "leases#expired", "payments#reviews", "payments#disputes", "payments#orphans", "replays#replays"} {
		page, section, _ := strings.Cut(list, "#")
		seen, pages := map[string]bool{}, 0
		for next := "/admin/" + page; next != ""; pages++ {
			resp, doc := v.get(next)
			require.Equal(t, http.StatusOK, resp.StatusCode, next)
			part := doc.Find("#" + section)
			for _, row := range part.Find("tbody tr").EachIter() {
				id := row.Find("code").First().Text()
				require.False(t, seen[id], "%s is listed twice in %s", id, list)
				seen[id] = true
			}
			if pages == 0 {
				require.Len(t, v.records(part.Find("a[download]").AttrOr("href", "")), 120, list)
			}
			next = part.Find("a[rel=next]").AttrOr("href", "")
		}
		require.Equal(t, 120, len(seen), list)
		require.Equal(t, 3, pages, list)
	}
	_, doc := v.get("/admin/leases/takeovers")
	require.Equal(t, "/admin/leases", doc.Find(".crumbs a").AttrOr("href", ""), "the way back")
	require.Equal(t, "true", doc.Find(`nav.side a[href="/admin/leases"]`).AttrOr("aria-current", ""))
}

// No table of a page is left out of what can be exported.
func TestDashboard_EveryTableIsAFileToo(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, _, _ := s.story()
	_, _, err := s.ops.Claim(context.Background(), s.plan("charge", "order", "5", 5, 5), operations.ClaimOptions{Source: operations.SourceQueue})
	require.NoError(t, err)
	for _, sql := range []string{`INSERT INTO webhook_endpoints (id, merchant, url, secret) VALUES ('we_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'shop', 'https://merchant.example/', convert_to(repeat('hidden', 10), 'UTF8'))`,
		`INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, opened_at) SELECT 'du_1', order_id, id, 100, 'usd', 'fraudulent', 'lost', now() FROM payments`} {
		_, err = s.pool.Exec(context.Background(), sql)
		require.NoError(t, err, sql)
	}
	v := s.operator()
	files := map[string]bool{}
	for _, list := range dashboardLists {
		_, doc := v.get("/admin/" + list)
		for _, section := range doc.Find("section.list").EachIter() {
			rows := section.Find("tbody tr").Length()
			if rows == 0 {
				continue
			}
			file := section.Find("a[download]").AttrOr("href", "")
			require.Len(t, v.records(file), rows, "%s of %s", section.AttrOr("id", ""), list)
			require.False(t, files[file], file)
			files[file] = true
		}
	}
	for _, file := range []string{"leases", "leases/holders", "replays", "replays/sources", "payments", "payments/disputes", "outgoing/endpoints"} {
		require.True(t, files["/admin/"+file+".csv"], file)
	}
	// The filter of a page is that of its lists, as far as they have it.
	_, doc := v.get(fmt.Sprintf("/admin/payments?state=captured&order=%d", order.ID))
	require.Equal(t, fmt.Sprintf("/admin/payments/disputes.csv?order=%d", order.ID), doc.Find("#disputes a[download]").AttrOr("href", ""))
	resp, doc := v.get("/admin/payments?order=99999999999")
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Zero(t, doc.Find("tbody tr").Length())
}

// The page of an order shows the newest of what the order has. Where that is not all,
// it says so and leads to the rest; so does its JSON.
func TestDashboard_AnOrderLeadsToWhatItsPageLeavesOut(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, _, _ := s.story()
	v := s.operator()
	page := fmt.Sprintf("orders/%d", order.ID)
	_, doc := v.get("/admin/" + page)
	require.Zero(t, doc.Find(".thing .list .list-foot").Length(), "all of it is there")
	require.Empty(t, v.json("/admin/api/" + page)["more"])

	for _, sql := range []string{`DELETE FROM outbox_messages`,
		`INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, start_by)
			SELECT encode(sha256(n::text::bytea), 'hex'), 'receipt-email', '1', 'order', '5', '1', repeat('0', 64), 'pending', now() + interval '1 hour' FROM generate_series(1, 60) n`,
		`INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, dispatched_at) SELECT 'order.paid', 'order', order_id::text, '{}', now() FROM payments, generate_series(1, 60)`,
		`INSERT INTO refunds (public_id, order_id, payment_id, amount, currency, state, reason, requested_by)
			SELECT 'rfd_' || n, order_id, id, 1, 'usd', 'requested', 'broken', 'ada' FROM payments, generate_series(1, 60) n`,
		`INSERT INTO receipts (order_id, kind, about, op_key, message_id, recipient, content_hash, provider_response)
			SELECT order_id, 'resend', n::text, encode(sha256(n::text::bytea), 'hex'), n::text, 'ada@example.com', 'h', '250 ok' FROM payments, generate_series(1, 60) n`,
		`INSERT INTO payment_reviews (provider_ref, order_id, op_key, expected, expected_currency, received, received_currency, note)
			SELECT 'pi_less' || n, order_id, op_key, 3600, 'usd', 100, 'usd', 'less' FROM payments, generate_series(1, 60) n`,
		`INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state, opened_at)
			SELECT 'du_' || n, order_id, id, 100, 'usd', 'fraudulent', 'needs_response', now() FROM payments, generate_series(1, 60) n`,
		`INSERT INTO payments (public_id, order_id, op_key, provider_ref, purpose, sequence, authorized, amount, currency, finalized_at)
			SELECT 'pay_' || n, order_id, encode(sha256(n::text::bytea), 'hex'), 'pi_tip' || n, 'tip', n, 1, 1, 'usd', now() FROM payments, generate_series(1, 59) n`} {
		s.exec(sql)
	}
	_, doc = v.get("/admin/" + page)
	more := v.json("/admin/api/" + page)["more"].(map[string]any)
	for _, section := range []string{"payments", "refunds", "receipts", "messages", "reviews", "disputes"} {
		part := doc.Find("#" + section)
		require.Equal(t, 50, part.Find("tbody tr").Length(), section)
		require.Contains(t, part.Find(".list-foot").Text(), "The newest 50 are shown.", section)
		_, rest := v.get(part.Find("a[rel=next]").AttrOr("href", ""))
		require.Equal(t, 10, rest.Find("#"+section+" tbody tr").Length(), section)
		require.Len(t, v.json(more[section].(string))["data"], 10, section)
	}
}
