package admin_test

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
)

// addStuckCharges adds n charges of 100 minor units, alternating between USD and JPY.
func (f *fixture) addStuckCharges(n int) {
	f.Exec(`
		INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, fingerprint, state, error, params)
		SELECT lpad(n::text, 64, '0'), 'charge', '{}', 'order', n, repeat('0', 64), 'stuck', 'rejected',
			jsonb_build_object('amount', 100, 'currency', (ARRAY['jpy', 'usd'])[n % 2 + 1])
		FROM generate_series(1, $1::int) n`, n)
}

// click returns what a browser submits for a button of the bulk form, in document order.
func (r response) click(button string) url.Values {
	values := url.Values{}
	for _, input := range r.Find("form.action-form").Find("input[type=hidden], input[checked], " + button).EachIter() {
		values.Add(input.AttrOr("name", ""), input.AttrOr("value", ""))
	}
	return values
}

func TestBulkForms_PlanStartApproveAndStop(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, bob := f.newUser("ada", auth.Operator), f.newUser("bob", auth.Operator)
	f.addStuckCharges(3)
	f.stuckEvent()
	link := ada.get("/admin/operations?kind=charge").href("a[href^='/admin/bulk/new']")
	form := ada.get(link).click("button[value=all]")
	ada.post("/admin/bulk", with(form, "action", "")).want(422)
	ada.post("/admin/bulk", with(form, "filter", "knid=charge")).want(422)
	path := ada.post("/admin/bulk", form).redirect()
	require.Equal(t, path, ada.post("/admin/bulk", form).redirect())
	for field, value := range map[string]string{"action": "check_status", "filter": "kind=refund", "key": "1"} {
		ada.post("/admin/bulk", with(form, field, value)).want(409, "already submitted")
	}
	require.Equal(t, 3, ada.get(path).want(200, "Send now: 3, moving up to ¥100 and $2.00").count("tbody tr"))
	require.Zero(t, f.newUser("vic", auth.Viewer).get(path).count("main form"))

	step := func(b *browser, do, action, state string) map[string]any {
		t.Helper()
		b.post(path, url.Values{"command": {do}}).wantInvalid("reason")
		for _, r := range b.postConcurrently(path, url.Values{"command": {do}, "reason": {"x"}}) {
			r.want(303)
		}
		require.Equal(t, 1, f.audited(action))
		bulk := b.json(path)
		require.Equal(t, state, bulk["state"])
		return bulk
	}
	bulk := step(ada, "start", "request.bulk", "awaiting_approval")
	require.Contains(t, bulk["approval_blocker"], "your own request")
	require.Nil(t, bulk["operation"])
	require.Equal(t, "[map[amount:100 currency:jpy] map[amount:200 currency:usd]]", fmt.Sprint(bulk["amounts"]))
	bob.get("/admin/approvals").want(200, "¥100 and $2.00", "3 operations")

	key := step(bob, "approve", "approve.bulk", "running")["operation"]
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM operations WHERE op_key = $1 AND state = 'pending'`, key))
	ada.post(path, newForm("command", "reject", "reason", "x")).want(409, "is running")
	f.Exec(`UPDATE operations SET state = 'stuck', due_at = NULL, error = 'corrupt index' WHERE op_key = $1`, key)
	ada.get(path).want(200, "corrupt index")
	require.Equal(t, map[string]any{"skipped": 3.0}, step(ada, "stop", "bulk.stop", "stopped")["states"])
}

func TestBulkForm_KeepsTheSelectionAcrossPages(t *testing.T) {
	t.Parallel()
	const selectedButton = "button[value=selected]"
	f := newFixture(t)
	ada := f.newUser("ada", auth.Operator)
	f.addStuckCharges(120)
	page := ada.get("/admin/bulk/new?filter=state%3Dstuck&action=check_status")
	ada.post("/admin/bulk", page.click(selectedButton)).want(422, "0 operations are selected")

	for _, button := range []string{"Next", "Next", "First"} {
		page.Find("input[name=key]").SetAttr("checked", "")
		page = ada.get("/admin/bulk/new?" + page.click("button:contains("+button+")").Encode()).want(200)
	}
	page = ada.post("/admin/bulk", page.click(selectedButton)).want(422, "120 operations are selected")
	require.Equal(t, 120, page.count("input[name=key][checked]"))

	page.Find("input[name=key]").Slice(0, 20).RemoveAttr("checked")
	form := page.click(selectedButton)
	bulk := ada.json(ada.post("/admin/bulk", form).redirect())
	require.Equal(t, "check_status", bulk["action"])
	var planned []string
	for _, item := range bulk["items"].([]any) {
		planned = append(planned, item.(map[string]any)["key"].(string))
	}
	require.ElementsMatch(t, form["key"], planned)
}
