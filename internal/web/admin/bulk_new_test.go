package admin_test

import (
	"context"
	"net/http"
	"net/url"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

// pressed is what a browser without scripts sends when a button of a form is
// pressed: in the order of the page, which counts for fields of one name.
func pressed(form *goquery.Selection, button string) url.Values {
	values := url.Values{}
	for _, in := range form.Find("input[name], " + button).EachIter() {
		_, checked := in.Attr("checked")
		if kind := in.AttrOr("type", ""); checked || (kind != "radio" && kind != "checkbox") {
			values.Add(in.AttrOr("name", ""), in.AttrOr("value", ""))
		}
	}
	return values
}

// manyStuck makes n charges that are stuck.
func (d *desk) manyStuck(n int) {
	d.t.Helper()
	_, err := d.pool.Exec(context.Background(), `INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, error, start_by, created_at)
		SELECT encode(sha256(n::text::bytea), 'hex'), 'charge', jsonb_build_object('orderId', n), 'order', n::text, '{"amount":100,"currency":"usd"}', encode(sha256('x'), 'hex'), 'stuck',
		       'lost', now(), now() - make_interval(secs => n) FROM generate_series(1, $1::int) n`, n)
	require.NoError(d.t, err)
}

const (
	nextPage  = "button[formmethod=get]:contains(Next)"
	firstPage = "button[formmethod=get]:contains(First)"
)

// Whoever wants some of many ticks them page by page. Each page brings along what
// was ticked on the others, and what is to be done.
func TestTicksStayFromPageToPage(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	d.manyStuck(120)
	_, doc := b.get("/admin/act-on-many?state=stuck")
	require.Zero(t, doc.Find(firstPage).Length())
	doc.Find("input[value=replay]").RemoveAttr("checked")
	doc.Find("input[value=look_up]").SetAttr("checked", "")
	turn := func(button string) {
		t.Helper()
		resp, page := b.get(doc.Find(button).AttrOr("formaction", "") + "?" + pressed(doc.Find("form.act"), button).Encode())
		require.Equal(t, http.StatusOK, resp.StatusCode)
		doc = page
	}
	var ticked []string
	for page, rows := range []int{50, 50, 20} {
		if page > 0 {
			turn(nextPage)
		}
		require.Equal(t, page, doc.Find("details input[name=key][checked]").Length(), "ticked on other pages")
		here := doc.Find("fieldset > .bulk-pick input[name=key]")
		require.Equal(t, rows, here.Length())
		one := here.Eq(page + 3)
		one.SetAttr("checked", "")
		ticked = append(ticked, one.AttrOr("value", ""))
	}
	require.Zero(t, doc.Find(nextPage).Length())
	turn(firstPage)
	first := doc.Find("fieldset > .bulk-pick input[value='" + ticked[0] + "']")
	_, checked := first.Attr("checked")
	require.True(t, checked, "what was ticked here is ticked on the way back")
	first.RemoveAttr("checked")

	resp, _ := b.post("/admin/bulk", pressed(doc.Find("form.act"), "button[value=ticked]"))
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	plan := b.json("/admin/api" + resp.Header.Get("Location")[len("/admin"):])
	require.Equal(t, "look_up", plan["action"])
	var planned []string
	for _, item := range plan["items"].([]any) {
		planned = append(planned, item.(map[string]any)["key"].(string))
	}
	require.ElementsMatch(t, ticked[1:], planned)
}

// By hand there is a limit. It is said beforehand, and costs nobody their ticks.
func TestTooManyTicksAreSaidAndKept(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	d.manyStuck(120)
	_, doc := b.get("/admin/act-on-many?state=stuck")
	require.Contains(t, doc.Find("form.act .hint").Text(), "100 at most")
	for range 2 {
		doc.Find("input[name=key]").SetAttr("checked", "")
		_, doc = b.get("/admin/act-on-many?" + pressed(doc.Find("form.act"), nextPage).Encode())
	}
	require.Empty(t, doc.Find("main .notice").Text(), "a hundred are not too many")
	doc.Find("input[name=key]").SetAttr("checked", "")
	resp, doc := b.post("/admin/bulk", pressed(doc.Find("form.act"), "button[value=ticked]"))
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Contains(t, doc.Find(".notice").Text(), "120 are ticked")
	require.Equal(t, 120, doc.Find("input[name=key][checked]").Length())
	require.Equal(t, 20, doc.Find("fieldset > .bulk-pick input[name=key]").Length(), "on the same page")
	require.Zero(t, d.count(`SELECT count(*) FROM bulks`))
	resp, _ = b.post("/admin/bulk", pressed(doc.Find("form.act"), "button[value=all]"))
	require.Equal(t, http.StatusSeeOther, resp.StatusCode, "all that match are not counted by hand")
}
