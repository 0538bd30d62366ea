package admin_test

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/web/admin"
)

func hidden(form *goquery.Selection) url.Values {
	values := url.Values{}
	form.Find("input[type=hidden]").Each(func(_ int, in *goquery.Selection) { values.Set(in.AttrOr("name", ""), in.AttrOr("value", "")) })
	return values
}

func TestABulkFromTheList(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	viewer, _ := d.someone("vic", auth.Viewer)
	for i := range 3 {
		d.stuck(i, "the stored parameters cannot be read")
	}
	other := d.stuck(9, "something else")

	_, doc := viewer.get("/admin/operations?state=stuck")
	require.Zero(t, doc.Find("a[href^='/admin/act-on-many']").Length())
	_, doc = b.get("/admin/operations?state=stuck&error=stored+parameters")
	address := doc.Find("a[href^='/admin/act-on-many']").AttrOr("href", "")
	require.Contains(t, address, "state=stuck")
	resp, doc := b.get(address)
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Equal(t, 3, doc.Find("input[name=key]").Length())
	form := hidden(doc.Find("form.act"))
	resp, _ = b.post("/admin/bulk", form)
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, "no action is chosen")
	form.Set("action", "replay")
	form.Set("which", "all")
	resp, _ = b.post("/admin/bulk", form)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	page := resp.Header.Get("Location")
	resp, _ = b.post("/admin/bulk", form)
	require.Equal(t, page, resp.Header.Get("Location"))
	_, doc = b.get(page)
	require.Contains(t, doc.Find(".plan").Text(), "3 are sent now")
	require.Equal(t, 3, doc.Find("tbody tr").Length())
	require.Equal(t, operations.Stuck, d.state(other.Key))

	resp, _ = viewer.post(page, url.Values{"do": {"start"}, "why": {"x"}})
	require.Equal(t, http.StatusForbidden, resp.StatusCode)
	_, doc = viewer.get(page)
	require.Zero(t, doc.Find("main form").Length())
	resp, doc = b.post(page, url.Values{"do": {"start"}, "why": {""}})
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Equal(t, 1, doc.Find("#error-summary").Length())
	resp, _ = b.post(page, url.Values{"do": {"start"}, "why": {"the release is mended"}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	_, doc = b.get(page)
	require.Contains(t, doc.Text(), "Under way")
	require.Equal(t, 1, d.count(`SELECT count(*) FROM operations WHERE kind = 'bulk-action' AND due_at < now()`))
	_, err := d.pool.Exec(context.Background(), `UPDATE operations SET state = 'stuck', error = 'index is corrupt' WHERE kind = 'bulk-action'`)
	require.NoError(t, err)
	_, doc = b.get(page)
	require.NotContains(t, doc.Text(), "Under way")
	require.Contains(t, doc.Find(".notice-danger").Text(), "index is corrupt")
	resp, _ = b.post(page, url.Values{"do": {"stop"}, "why": {"enough"}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	_, doc = b.get(page)
	require.Contains(t, doc.Text(), "Stopped")
	resp, _ = b.get("/admin/api" + strings.TrimPrefix(page, "/admin"))
	require.Equal(t, http.StatusOK, resp.StatusCode)
	resp, doc = b.get("/admin/bulk")
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Contains(t, doc.Text(), "the release is mended")

	_, doc = b.get("/admin/act-on-many?state=stuck")
	ticked := hidden(doc.Find("form.act"))
	ticked.Set("action", "replay")
	ticked.Set("which", "ticked")
	resp, _ = b.post("/admin/bulk", ticked)
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, "nothing is ticked")
	ticked["key"] = []string{string(other.Key), "nothing"}
	resp, _ = b.post("/admin/bulk", ticked)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	_, doc = b.get(resp.Header.Get("Location"))
	require.Equal(t, 1, doc.Find("tbody tr").Length())
}

// Whoever still sees the form that decides about a bulk does not stop it with it once
// it runs, and whoever sees that it runs does not reject it.
func TestAButtonOfABulkDoesWhatItSays(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	bob, _ := d.someone("bob", auth.Operator)
	eve, _ := d.someone("eve", auth.Operator)
	const page = "/admin/bulk/blk_aaaaaaaaaaaaaaaaaaaaaaaaaa"
	_, err := d.pool.Exec(context.Background(), `INSERT INTO bulks (id, action, selection, created_by, created_name, state, reason, started_by, started_name, started_at)
		VALUES ('blk_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'replay', 'x', 'usr_ada', 'Ada', 'asked', 'x', 'usr_ada', 'Ada', now())`)
	require.NoError(t, err)
	do := func(b *browser, what string, status int, state string) *goquery.Document {
		t.Helper()
		resp, doc := b.post(page, url.Values{"do": {what}, "why": {"looked at it"}})
		require.Equal(t, status, resp.StatusCode)
		require.Equal(t, 1, d.count(`SELECT count(*) FROM bulks WHERE state = '`+state+`'`), state)
		return doc
	}
	do(eve, "stop", http.StatusConflict, "asked")
	do(bob, "approve", http.StatusSeeOther, "running")
	require.Contains(t, do(eve, "reject", http.StatusConflict, "running").Find("#error-summary").Text(), "nothing was rejected")
	do(eve, "stop", http.StatusSeeOther, "stopping")
	do(eve, "reject", http.StatusConflict, "stopping")
	require.Equal(t, 1, d.count(`SELECT count(*) FROM audit_entries WHERE action = 'bulk.stop'`))
	require.Zero(t, d.count(`SELECT count(*) FROM audit_entries WHERE action = 'reject.bulk'`))
}

// The form looks for a text among as many errors as the list does; what lies
// further is found by the plan.
func TestABulkFormLooksAtSomeErrorsOnly(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	_, err := d.pool.Exec(context.Background(), `INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, error, start_by, created_at)
		SELECT encode(sha256(n::text::bytea), 'hex'), 'charge', jsonb_build_object('orderId', n), 'order', n::text, '{"amount":100,"currency":"usd"}', encode(sha256('x'), 'hex'), 'stuck',
		       CASE WHEN n = 1100 THEN 'the bank is closed' ELSE 'lost' END, now(), now() - make_interval(secs => n) FROM generate_series(1, 1100) n`)
	require.NoError(t, err)
	_, doc := b.get("/admin/act-on-many?error=bank")
	require.Zero(t, doc.Find("input[name=key]").Length())
	form := hidden(doc.Find("form.act"))
	form.Set("action", "replay")
	form.Set("which", "all")
	resp, _ := b.post("/admin/bulk", form)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	_, doc = b.get(resp.Header.Get("Location"))
	require.Equal(t, 1, doc.Find("tbody tr").Length())

	form.Set("action", "look_up")
	resp, doc = b.post("/admin/bulk", form)
	require.Equal(t, http.StatusConflict, resp.StatusCode, "the form has made another plan")
	require.Contains(t, doc.Text(), "used for something else already")
}

func (d *desk) state(key operations.Key) operations.State {
	d.t.Helper()
	op, err := d.ops.Get(context.Background(), key)
	require.NoError(d.t, err)
	return op.State
}

// csv reads a file of the dashboard.
func (b *browser) csv(path string) [][]string {
	b.t.Helper()
	resp, err := b.client.Get(b.url + path)
	require.NoError(b.t, err)
	defer resp.Body.Close()
	require.Equal(b.t, http.StatusOK, resp.StatusCode, path)
	rows, err := csv.NewReader(resp.Body).ReadAll()
	require.NoError(b.t, err, path)
	return rows
}

// json reads an answer of the dashboard's API.
func (b *browser) json(path string) (out map[string]any) {
	b.t.Helper()
	resp, err := b.client.Get(b.url + path)
	require.NoError(b.t, err)
	defer resp.Body.Close()
	require.Equal(b.t, http.StatusOK, resp.StatusCode, path)
	require.NoError(b.t, json.NewDecoder(resp.Body).Decode(&out), path)
	return out
}
