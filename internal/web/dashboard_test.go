package web_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/web/admin"
)

// operator is somebody who has signed in.
func (s *site) operator() *visitor {
	s.t.Helper()
	token := fmt.Sprintf("link-%d", time.Now().UnixNano())
	somebody, err := s.access.AddDemoUser(context.Background(), "operator@example.com", "Olga", auth.Operator)
	require.NoError(s.t, err)
	require.NoError(s.t, s.access.AddLink(context.Background(), token, somebody, time.Hour))
	v := s.visitor()
	resp, _ := v.get("/admin/sign-in?token=" + token)
	require.Equal(s.t, http.StatusSeeOther, resp.StatusCode)
	return v
}

// read gets an address as it is.
func (v *visitor) read(path string) (*http.Response, []byte) {
	v.t.Helper()
	resp, err := v.client.Get(v.url + path)
	require.NoError(v.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(v.t, err)
	return resp, body
}

// json reads an address of the dashboard's API.
func (v *visitor) json(path string) map[string]any {
	v.t.Helper()
	resp, body := v.read(path)
	require.Equal(v.t, http.StatusOK, resp.StatusCode, "%s: %s", path, body)
	require.Equal(v.t, "application/json; charset=utf-8", resp.Header.Get("Content-Type"))
	var out map[string]any
	require.NoError(v.t, json.Unmarshal(body, &out), path)
	return out
}

// hostile is what somebody might call himself to take over the dashboard.
const hostile = `<script>alert(1)</script>"'><img src=x onerror=alert(1)>`

// plan makes an operation that nobody has claimed.
func (s *site) plan(kind, subjectType, subjectID string, identity any, params any) operations.Intent {
	s.t.Helper()
	intent, err := operations.NewIntent(operations.Spec{Kind: kind, Identity: identity, SubjectType: subjectType, SubjectID: subjectID, Params: params})
	require.NoError(s.t, err)
	require.NoError(s.t, pgx.BeginFunc(context.Background(), s.pool, func(tx pgx.Tx) error {
		return s.ops.Plan(context.Background(), tx, operations.SourceRelay, intent)
	}))
	return intent
}

// story is an order that was charged, a charge that is stuck, and all that lies around them.
func (s *site) story() (orders.Order, operations.Intent, operations.Intent) {
	s.t.Helper()
	ctx := context.Background()
	v := s.visitor()
	form := v.checkoutForm()
	form.Set("name", "Ada "+hostile)
	resp, _ := v.post("/checkout", form)
	require.Equal(s.t, http.StatusSeeOther, resp.StatusCode)
	order, err := s.orders.Order(ctx, strings.TrimPrefix(resp.Header.Get("Location"), "/orders/"))
	require.NoError(s.t, err)
	number := fmt.Sprint(order.ID)

	charge := s.plan(payments.ChargeKind, "order", number, map[string]int64{"orderId": order.ID, "attempt": 1}, map[string]any{"amount": 3600, "currency": "usd"})
	lease, _, err := s.ops.Claim(ctx, charge, operations.ClaimOptions{Source: operations.SourceQueue, Outside: true})
	require.NoError(s.t, err)
	require.NoError(s.t, s.ops.Progress(ctx, lease, operations.Call{Name: "create", Key: string(charge.Key) + ":create", RequestID: "req_known", Status: 200, DurationMS: 12}, "pi_known"))
	require.NoError(s.t, s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Succeeded, Result: map[string]any{"charge": "ch_1"}}, func(ctx context.Context, tx pgx.Tx) error {
		return s.orders.MarkPaid(ctx, tx, order.ID, 3600)
	}))
	for range 5 {
		_, done, err := s.ops.Claim(ctx, charge, operations.ClaimOptions{Source: operations.SourceQueue})
		require.NoError(s.t, err)
		require.NotNil(s.t, done)
	}
	_, err = s.pool.Exec(ctx, `INSERT INTO payments (public_id, order_id, op_key, provider_ref, authorized, amount, currency, finalized_at)
		VALUES ('pay_known', $1, $2, 'pi_known', 3600, 3600, 'usd', clock_timestamp())`, order.ID, charge.Key)
	require.NoError(s.t, err)

	stuck := s.plan(payments.ChargeKind, "order", "999", map[string]int64{"orderId": 999, "attempt": 1}, map[string]any{"amount": 1, "currency": "usd"})
	lease, _, err = s.ops.Claim(ctx, stuck, operations.ClaimOptions{Source: operations.SourceQueue})
	require.NoError(s.t, err)
	require.NoError(s.t, s.ops.Stick(ctx, lease, hostile, true))
	_, err = s.ops.Get(ctx, stuck.Key)
	require.NoError(s.t, err)

	event := s.plan(payments.EventKind, "payment_intent", "pi_known", map[string]string{"eventId": "evt_1"},
		payments.Event{ID: "evt_1", Type: "payment_intent.succeeded", Created: time.Now().Unix(), APIVersion: "2020-01-01", PaymentIntent: "pi_known"})
	require.NoError(s.t, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		return outbox.Append(ctx, tx, "order.placed", "order", number, map[string]string{"name": hostile})
	}))
	_ = event
	return order, charge, stuck
}

var dashboardLists = []string{"operations", "leases", "replays", "orders", "payments", "refunds", "receipts", "outbox", "webhooks", "outgoing"}

func TestDashboard_EveryPageIsJSONAndCSVToo(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, charge, _ := s.story()
	v := s.operator()
	_, err := s.pool.Exec(context.Background(), `INSERT INTO webhook_endpoints (id, merchant, url, secret) VALUES ('we_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'shop', 'https://merchant.example/' || $1, convert_to(repeat('hidden', 10), 'UTF8'))`, hostile)
	require.NoError(t, err)
	for _, list := range dashboardLists {
		for _, path := range []string{"/admin/" + list, "/admin/" + list + ".csv", "/admin/api/" + list} {
			_, body := v.read(path)
			for _, secret := range []string{"whsec_", "aGlkZGVu", "hiddenhidden", "_secret_", "sk_test", "$argon2id"} {
				require.NotContains(t, string(body), secret, path)
			}
		}
		resp, doc := v.get("/admin/" + list)
		require.Equal(t, http.StatusOK, resp.StatusCode, list)
		require.Equal(t, 1, doc.Find("h1").Length(), list)
		require.Equal(t, "page", doc.Find(`nav.side a[href="/admin/`+list+`"]`).AttrOr("aria-current", ""), list)
		require.Zero(t, doc.Find("main script, main img").Length(), "%s: what a stranger wrote is shown and not run", list)
		rows, isList := v.json("/admin/api/" + list)["data"].([]any)
		require.True(t, isList, list)
		resp, body := v.read("/admin/" + list + ".csv")
		require.Equal(t, http.StatusOK, resp.StatusCode, list)
		require.Contains(t, resp.Header.Get("Content-Disposition"), "attachment", list)
		records, err := csv.NewReader(bytes.NewReader(body)).ReadAll()
		require.NoError(t, err, list)
		require.Len(t, records, len(rows)+1, list)
		for i, row := range rows {
			require.Len(t, row, len(records[0]), "%s: JSON and CSV have the same columns", list)
			for j, column := range records[0] {
				switch value := row.(map[string]any)[column].(type) {
				case nil:
					require.Empty(t, records[i+1][j], "%s: %s", list, column)
				case string:
					require.Equal(t, value, strings.TrimPrefix(records[i+1][j], "'"), "%s: %s", list, column)
				}
			}
		}
	}
	for _, one := range []string{"operations/" + string(charge.Key), fmt.Sprintf("orders/%d", order.ID), "outbox/1"} {
		resp, doc := v.get("/admin/" + one)
		require.Equal(t, http.StatusOK, resp.StatusCode, one)
		require.Zero(t, doc.Find("main script, main img").Length(), one)
		require.NotEmpty(t, v.json("/admin/api/"+one), one)
	}
	for _, nowhere := range []string{"operations/none", "orders/7", "orders/x", "outbox/99", "outbox/x"} {
		resp, _ := v.get("/admin/" + nowhere)
		require.Equal(t, http.StatusNotFound, resp.StatusCode, nowhere)
		resp, body := v.read("/admin/api/" + nowhere)
		require.Equal(t, http.StatusNotFound, resp.StatusCode, nowhere)
		require.Contains(t, resp.Header.Get("Content-Type"), "application/problem+json", "%s: %s", nowhere, body)
	}
}

func TestDashboard_StrangersReadNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, charge, _ := s.story()
	v := s.visitor()
	for _, list := range append(dashboardLists, "operations/"+string(charge.Key), fmt.Sprintf("orders/%d", order.ID), "outbox/1") {
		for _, path := range []string{"/admin/" + list, "/admin/api/" + list} {
			resp, body := v.read(path)
			require.Equal(t, http.StatusUnauthorized, resp.StatusCode, path)
			for _, secret := range []string{"pi_known", "ada@example.com", order.PublicID, "req_known"} {
				require.NotContains(t, string(body), secret, path)
			}
			if strings.HasPrefix(path, "/admin/api/") {
				require.Contains(t, resp.Header.Get("Content-Type"), "application/problem+json", path)
			}
		}
	}
}

func TestDashboard_TheSearchFindsByWhatOneHasInHand(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, charge, stuck := s.story()
	v := s.operator()
	for text, want := range map[string][]string{
		fmt.Sprint(order.ID): {string(charge.Key)}, fmt.Sprintf("#%d", order.ID): {string(charge.Key)}, fmt.Sprintf("order %d", order.ID): {string(charge.Key)},
		order.PublicID: {string(charge.Key)}, "ADA@example.com": {string(charge.Key)}, "req_known": {string(charge.Key)},
		string(stuck.Key[:9]): {string(stuck.Key)}, strings.ToUpper(string(stuck.Key)): {string(stuck.Key)},
		"nobody@example.com": {}, "req_unknown": {}, "pi_unknown": {}, "evt_unknown": {}, hostile: {}, "%": {},
	} {
		rows := v.json("/admin/api/operations?q=" + url.QueryEscape(text))["data"].([]any)
		keys := []string{}
		for _, r := range rows {
			keys = append(keys, r.(map[string]any)["key"].(string))
		}
		require.ElementsMatch(t, want, keys, text)
		resp, doc := v.get("/admin/operations?q=" + url.QueryEscape(text))
		require.Equal(t, http.StatusOK, resp.StatusCode)
		require.Equal(t, text, doc.Find("#q").AttrOr("value", ""), "the search stays in its field")
	}
	found := v.json("/admin/api/operations?q=pi_known")["data"].([]any)
	require.Len(t, found, 2, "the charge, and the event about it")
	require.Len(t, v.json("/admin/api/operations?q=evt_1")["data"], 1)
}

func TestDashboard_TheFiltersNarrow(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	_, charge, stuck := s.story()
	v := s.operator()
	keys := func(query string) (out []string) {
		for _, r := range v.json("/admin/api/operations?" + query)["data"].([]any) {
			out = append(out, r.(map[string]any)["key"].(string))
		}
		return out
	}
	require.Equal(t, []string{string(stuck.Key)}, keys("state=stuck"))
	require.Equal(t, []string{string(charge.Key)}, keys("outcome=succeeded"))
	require.Equal(t, []string{string(charge.Key)}, keys("sort=replays"))
	require.Equal(t, []string{string(stuck.Key)}, keys("error="+url.QueryEscape("ALERT(1)")))
	require.Empty(t, keys("error="+url.QueryEscape("alert_1")), "a wildcard is a letter like any other")
	require.Equal(t, []string{string(stuck.Key), string(charge.Key)}, keys("kind=charge"))
	require.Equal(t, []string{string(charge.Key), string(stuck.Key)}, keys("kind=charge&sort=oldest"))
	require.Empty(t, keys("kind=charge&age=30s"))
	// What cannot be meant is refused, and never taken for everything.
	for list, wrong := range map[string]string{"operations?state=nonsense": "state", "operations?kind=charge&sort=nonsense": "sort", "operations?stat=stuck": "stat",
		"operations?after=garbage": "after", "operations?limit=abc": "limit", "operations?limit=0": "limit", "payments?order=abc": "order", "orders?after=-1": "after",
		"replays?after=x": "after", "outbox?status=lost": "status"} {
		resp, body := v.read("/admin/api/" + list)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, "%s: %s", list, body)
		require.Contains(t, string(body), `"field":"`+wrong+`"`, list)
		if wrong == "limit" {
			continue // is for programs
		}
		resp, doc := v.get("/admin/" + list)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, list)
		require.Zero(t, doc.Find("tbody tr").Length(), list)
		require.Contains(t, doc.Find(".notice").Text(), "This filter cannot be used", list)
		require.Zero(t, doc.Find(`a[href^="/admin/act-on-many"]`).Length(), list)
		resp, _ = v.read("/admin/" + strings.Replace(list, "?", ".csv?", 1))
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, list)
	}
	// A % that means nothing, and a ; between two names, would be dropped silently.
	for _, unreadable := range []string{"/admin/operations.csv?error=50%", "/admin/operations?error=a;b", "/admin/api/operations?error=a;b"} {
		resp, body := v.read(unreadable)
		require.Equal(t, http.StatusBadRequest, resp.StatusCode, "%s: %s", unreadable, body)
	}
	resp, _ := v.get("/admin/act-on-many?state=nonsense")
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	for _, filter := range []string{"state=nonsense", "limit=9999999", "q=%00", "q=%ff", "%"} {
		resp, _ = v.post("/admin/bulk", url.Values{"bulk_id": {"blk_aaaaaaaaaaaaaaaaaaaaaaaaaa"}, "action": {"replay"}, "filter": {filter}})
		require.Contains(t, []int{http.StatusBadRequest, http.StatusUnprocessableEntity}, resp.StatusCode, filter)
		resp, _ = v.get("/admin/bulk/blk_aaaaaaaaaaaaaaaaaaaaaaaaaa")
		require.Equal(t, http.StatusNotFound, resp.StatusCode, filter)
	}
	resp, _ = v.post("/admin/bulk", url.Values{"bulk_id": {"blk_aaaaaaaaaaaaaaaaaaaaaaaaaa"}, "action": {"replay"}, "which": {"ticked"}, "key": {string(charge.Key), string(charge.Key)}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode, "one that is ticked twice is one")
	_, err := s.pool.Exec(context.Background(), `UPDATE operations SET created_at = created_at - interval '2 hours', updated_at = updated_at - interval '1 hour', claims = 4 WHERE op_key = $1`, stuck.Key)
	require.NoError(t, err)
	require.Equal(t, []string{string(stuck.Key)}, keys("age=30s"))
	require.Equal(t, []string{string(stuck.Key)}, keys("claims=3"))
	require.Equal(t, []string{string(stuck.Key)}, keys("sort=claims"))
	require.Len(t, keys("sort=due"), 1, "the event that was planned")
	require.Empty(t, keys("due=overdue"))
}

// Pages follow each other without a gap or an overlap in every order, also when rows share a moment.
func TestDashboard_PagesFollowEachOther(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for i := range 17 {
		s.plan("charge", "order", fmt.Sprint(i), map[string]int{"orderId": i}, 1)
	}
	_, err := s.pool.Exec(context.Background(), `UPDATE operations SET claims = 2 + length(subject_id), replays = 1, created_at = date_trunc('minute', created_at)`)
	require.NoError(t, err)
	v := s.operator()
	for _, sort := range []string{"", "oldest", "due", "claims", "replays"} {
		seen, after := map[string]bool{}, ""
		for range 10 {
			page := v.json("/admin/api/operations?limit=5&sort=" + sort + "&after=" + url.QueryEscape(after))
			for _, r := range page["data"].([]any) {
				key := r.(map[string]any)["key"].(string)
				require.False(t, seen[key], "sort %q shows an operation twice", sort)
				seen[key] = true
			}
			next, more := page["next"].(string)
			if !more {
				break
			}
			after = next
		}
		require.Len(t, seen, 17, "sort %q", sort)
	}
	_, body := v.read("/admin/operations.csv?kind=charge")
	records, err := csv.NewReader(bytes.NewReader(body)).ReadAll()
	require.NoError(t, err)
	require.Len(t, records, 18)
}

func TestDashboard_TheOperationPageTellsTheWholeStory(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, charge, stuck := s.story()
	v := s.operator()
	_, doc := v.get("/admin/operations/" + string(charge.Key))
	timeline := doc.Find(".timeline").Text()
	for _, part := range []string{"Order placed", "Message written", "Planned", "Claimed", "create", "req_known", "Completed", "Order paid", "Webhook came in", "Replayed"} {
		require.Contains(t, timeline, part)
	}
	require.NotZero(t, doc.Find(".timeline .event-day").Length(), "times alone do not say on which day")
	require.Contains(t, doc.Find(".next").Text(), "asked for again 5 times")
	require.Equal(t, "https://dashboard.stripe.com/test/payments/pi_known", doc.Find(`.facts a:contains("pi_known")`).AttrOr("href", ""))
	require.Equal(t, 1, doc.Find(fmt.Sprintf(`a[href="/admin/orders/%d"]`, order.ID)).First().Length())
	require.Equal(t, 1, doc.Find(`a[href="/orders/`+order.PublicID+`"]`).Length())
	for page, ids := range map[string][]string{"/admin/operations/" + string(charge.Key): {string(charge.Key), "pi_known", "req_known"}, "/admin/payments": {"pi_known"},
		"/admin/webhooks": {"pi_known"}, "/admin/orders": {order.PublicID}, fmt.Sprintf("/admin/orders/%d", order.ID): {order.PublicID, "pi_known"}} {
		_, doc := v.get(page)
		for _, id := range ids {
			require.NotZero(t, doc.Find(`button[data-copy="`+id+`"]`).Length(), "%s: %s can be copied", page, id)
		}
	}
	lanes := map[string]bool{}
	for _, e := range v.json("/admin/api/operations/" + string(charge.Key))["timeline"].([]any) {
		lanes[e.(map[string]any)["lane"].(string)] = true
	}
	for _, lane := range []string{"request", "outbox", "operation", "provider", "webhook", "order", "repeat"} {
		require.True(t, lanes[lane], lane)
	}

	_, doc = v.get("/admin/operations/" + string(stuck.Key))
	require.NotZero(t, doc.Find(`.action-list a[href^="/admin/operations/`+string(stuck.Key)+`/actions/"]`).Length(), "what can be done is a button")
	require.Contains(t, doc.Find(".next").Text(), hostile)
	require.Contains(t, doc.Find(".next").Text(), "Whether the effect happened is not known")
	require.Contains(t, doc.Find(".next").Text(), "A person has to decide")

	replays := v.json("/admin/api/replays")
	require.Len(t, replays["data"], 5)
	require.InDelta(t, 5, replays["summary"].(map[string]any)["charge"], 0)
	_, doc = v.get("/admin/replays")
	require.Contains(t, doc.Find(".stats").Text(), "5 charges not made again")
	require.Contains(t, doc.Find(".stats").Text(), "$180.00")

	_, doc = v.get("/admin/webhooks")
	require.Contains(t, doc.Find("tbody").Text(), "API version 2020-01-01, not ours")
}

// A spreadsheet takes a cell that begins with = for a formula.
func TestDashboard_ACSVHoldsNoFormula(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, _, _ := s.story()
	_, err := s.pool.Exec(context.Background(), `UPDATE orders SET name = '=HYPERLINK("http://x")' WHERE id = $1`, order.ID)
	require.NoError(t, err)
	_, body := s.operator().read("/admin/orders.csv")
	require.Contains(t, string(body), `'=HYPERLINK`)
}

func TestDashboard_AnOpenPageIsToldOfWhatConcernsIt(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, charge, stuck := s.story()
	v := s.operator()
	resp, _ := s.visitor().read("/admin/events")
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "strangers are told nothing")

	open := func(path string) func() {
		ctx, cancel := context.WithCancel(context.Background())
		t.Cleanup(cancel)
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url+path, nil)
		require.NoError(t, err)
		resp, err := v.client.Do(req)
		require.NoError(t, err)
		t.Cleanup(func() { resp.Body.Close() })
		require.Equal(t, "text/event-stream", resp.Header.Get("Content-Type"))
		lines := bufio.NewScanner(resp.Body)
		return func() {
			for lines.Scan() {
				if lines.Text() == "event: changed" {
					return
				}
			}
			t.Error("the stream ended before a change")
		}
	}
	everything, one := open("/admin/events"), open("/admin/events?about=operation+"+string(charge.Key))
	everything() // the first look finds what has happened before
	_, _, err := s.ops.Claim(context.Background(), charge, operations.ClaimOptions{Source: operations.SourceHTTP})
	require.NoError(t, err)
	everything()
	one()

	// What happens to another operation does not wake the page of this one.
	key, stopKey := s.adminFeed.Watch(admin.Subject{Type: "operation", ID: string(charge.Key)})
	defer stopKey()
	all, stopAll := s.adminFeed.Watch()
	defer stopAll()
	s.plan("charge", "order", "5", 5, 5)
	select {
	case <-all:
	case <-time.After(time.Minute):
		t.Fatal("nobody was told")
	}
	_, _, err = s.ops.Claim(context.Background(), stuck, operations.ClaimOptions{})
	require.ErrorIs(t, err, operations.ErrStuck)
	s.plan("charge", "order", "6", 6, 6)
	<-all
	require.LessOrEqual(t, len(key), 1)
	for len(key) > 0 {
		<-key // of the first look, before the watch knew the operation
	}
	s.plan("charge", "order", "7", 7, 7)
	<-all
	require.Empty(t, key)

	// The page of a charge also shows what follows it: a refund, a letter, a webhook.
	_, doc := v.get("/admin/operations/" + string(charge.Key))
	page := open(doc.Find("main").AttrOr("data-events", ""))
	for n := range 2 { // the first may be told because the page is new
		s.plan("refund", "order", fmt.Sprint(order.ID), n, n)
		page()
	}
	for n := range 2 {
		s.plan(payments.EventKind, "payment_intent", "pi_known", n, n)
		page()
	}
}
