package admin_test

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

// noJSON are the pages whose address has no twin below /admin/api, and why.
var noJSON = map[string]string{
	"/admin":                     "it is /admin/api/overview",
	"/admin/sign-in":             "nobody is in yet",
	"/admin/events":              "a stream",
	"/admin/receipts/:id/letter": "stands in the JSON of the receipt",
	"/admin/people/:id":          "leads to the list",
	"/admin/act-on-many":         "a form over /admin/api/operations",
	"/admin/jobs":                "River has /admin/jobs/api",
	"/admin/jobs/*path":          "River has /admin/jobs/api",
}

// A page that somebody adds has to be there for programs too.
func TestEveryPageHasItsJSON(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	routes, pages := map[string]bool{}, 0
	for _, route := range d.router.Routes() {
		routes[route.Method+" "+route.Path] = true
	}
	for _, route := range d.router.Routes() {
		if route.Method != "GET" || strings.HasPrefix(route.Path, "/admin/api/") || strings.HasSuffix(route.Path, ".csv") || noJSON[route.Path] != "" {
			continue
		}
		pages++
		require.True(t, routes["GET /admin/api"+strings.TrimPrefix(route.Path, "/admin")], "%s has no JSON", route.Path)
	}
	require.Greater(t, pages, 20)
}

// still are the pages that show nothing which happens, and why.
var still = map[string]string{"/admin/sign-in": "nobody is in yet", "/admin/account": "forms about oneself", "/admin/inspector": "a form", "/admin/act-on-many": "a form",
	"/admin/events": "a stream", "/admin/jobs": "River's own page"}

func TestEveryPageFollowsWhatHappens(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Admin)
	for _, route := range d.router.Routes() {
		if route.Method != "GET" || strings.HasPrefix(route.Path, "/admin/api/") || strings.HasSuffix(route.Path, ".csv") || strings.ContainsAny(route.Path, ":*") || still[route.Path] != "" {
			continue
		}
		_, doc := b.get(route.Path)
		require.NotZero(t, doc.Find("main [data-live]").Length(), route.Path)
	}
}

// What a bulk would do is told in numbers, with amounts in minor units.
func TestThePlanOfABulkAsData(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	ada, asker := d.someone("ada", auth.Operator)
	bob, _ := d.someone("bob", auth.Operator)
	vic, _ := d.someone("vic", auth.Viewer)
	const id = "blk_aaaaaaaaaaaaaaaaaaaaaaaaaa"
	for _, sql := range []string{
		`INSERT INTO bulks (id, action, selection, created_by, created_name, state, reason, started_by, started_name, started_at)
			VALUES ('` + id + `', 'replay', 'x', $1, 'Ada', 'asked', 'all that expired', $1, 'Ada', now())`,
		`INSERT INTO bulk_items (bulk_id, position, op_key, subject, plan, amount, currency, state)
			SELECT '` + id + `', n, encode(sha256(n::text::bytea), 'hex'), $1, (ARRAY['stored', 'stored', 'look', 'send', 'send', 'send', 'refused'])[n],
			       (ARRAY[0, 0, 100, 3070, 3070, 250, 0])[n], (ARRAY['', '', 'jpy', 'jpy', 'jpy', 'usd', ''])[n], CASE n WHEN 7 THEN 'refused' ELSE 'open' END FROM generate_series(1, 7) n`,
	} {
		_, err := d.pool.Exec(context.Background(), sql, asker.ID)
		require.NoError(t, err)
	}
	sum := func(amount float64, currency string) map[string]any {
		return map[string]any{"amount": amount, "currency": currency}
	}
	part := func(items float64, moves ...any) map[string]any {
		return map[string]any{"items": items, "moves": append([]any{}, moves...)}
	}
	bulk := bob.json("/admin/api/bulk/" + id)
	require.Equal(t, map[string]any{"stored": part(2), "look": part(1, sum(100, "jpy")), "send": part(3, sum(6140, "jpy"), sum(250, "usd")), "again": part(0), "refused": part(1)}, bulk["plan"])
	require.Equal(t, []any{sum(6240, "jpy"), sum(250, "usd")}, bulk["moves"])
	require.Equal(t, []any{7.0, 6.0, true, nil, nil}, []any{bulk["size"], bulk["open"], bulk["second_person"], bulk["operation"], bulk["why_not_approve"]})
	require.Contains(t, ada.json("/admin/api/bulk/" + id)["why_not_approve"], "asked for this yourself")
	require.Contains(t, vic.json("/admin/api/bulk/" + id)["why_not_approve"], "role operator")
	waits := bob.json("/admin/api/requests")["data"].([]any)[0].(map[string]any)
	require.Equal(t, []any{bulk["moves"], 6.0, nil, nil}, []any{waits["moves"], waits["operations"], waits["amount"], waits["currency"]}, "no one amount, as there are two currencies")
	file := bob.csv("/admin/requests.csv")
	require.Equal(t, `[{"amount":6240,"currency":"jpy"},{"amount":250,"currency":"usd"}]`, file[1][slices.Index(file[0], "moves")])

	resp, _ := bob.post("/admin/bulk/"+id, url.Values{"do": {"approve"}, "why": {"looked at it"}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	bulk = bob.json("/admin/api/bulk/" + id)
	_, doc := bob.get("/admin/bulk/" + id)
	require.Equal(t, "/admin/operations/"+bulk["operation"].(string), doc.Find("main a:contains('Its operation')").AttrOr("href", ""))
}

// What stands on the first page, on that of one's account and before an action.
func TestPagesOfOneselfAndOfActionsAsData(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	ada, self := d.someone("ada", auth.Operator)
	vic, _ := d.someone("vic", auth.Viewer)
	stuck := d.stuck(1, "the bank is closed")

	waiting := ada.json("/admin/api/overview")["waiting"].([]any)
	require.Len(t, waiting, 1)
	require.Equal(t, string(stuck.Key), waiting[0].(map[string]any)["key"])
	require.Equal(t, "the bank is closed", waiting[0].(map[string]any)["error"])

	account := ada.json("/admin/api/account")
	require.Equal(t, []any{self.ID, "ada@example.com", "operator", true, false, 0.0},
		[]any{account["id"], account["email"], account["role"], account["has_password"], account["second_factor"], account["recovery_codes_left"]})
	require.Equal(t, "viewer", vic.json("/admin/api/account")["role"])

	_, err := d.pool.Exec(context.Background(), `INSERT INTO orphan_payments (provider_ref, amount, currency, created_at, note) VALUES ('pi_nobodys', 777, 'usd', now(), 'no order has it')`)
	require.NoError(t, err)
	giveBack := ada.json("/admin/api/orphans/pi_nobodys/actions/give_back")
	require.Equal(t, []any{true, "orphan", map[string]any{"amount": 777.0, "currency": "usd"}}, []any{giveBack["possible"], giveBack["state"], giveBack["moves"]})
	require.Contains(t, vic.json("/admin/api/orphans/pi_nobodys/actions/give_back")["why_not"], "role operator")
	gone := ada.json("/admin/api/orphans/pi_other/actions/give_back")
	require.Equal(t, []any{false, "settled", nil, nil}, []any{gone["possible"], gone["state"], gone["moves"], gone["does"]})
	replay := ada.json("/admin/api/operations/" + string(stuck.Key) + "/actions/replay")
	require.Equal(t, []any{"replay", true, "stuck"}, []any{replay["name"], replay["possible"], replay["state"]})
}

// A bulk that the second person refused has no operation, and its page leads to none.
func TestARefusedBulkNeverBegan(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	bob, _ := d.someone("bob", auth.Operator)
	_, err := d.pool.Exec(context.Background(), `INSERT INTO bulks (id, action, selection, created_by, created_name, state, reason, started_by, started_name, started_at)
		VALUES ('blk_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'replay', 'x', 'usr_ada', 'Ada', 'asked', 'x', 'usr_ada', 'Ada', now())`)
	require.NoError(t, err)
	resp, _ := bob.post("/admin/bulk/blk_aaaaaaaaaaaaaaaaaaaaaaaaaa", url.Values{"do": {"reject"}, "why": {"too much"}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	_, doc := bob.get(resp.Header.Get("Location"))
	require.Contains(t, doc.Find("main").Text(), "Stopped")
	require.Zero(t, doc.Find("main a[href^='/admin/operations/']").Length())
}
