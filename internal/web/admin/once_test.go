package admin_test

import (
	"context"
	"net/http"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

// A page that is open asks for itself every few seconds. Nobody need be there.
func TestAnOpenPageDoesNotKeepASessionAlive(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{Idle: 5 * time.Second, Absolute: time.Hour})
	b, _ := d.someone("ada", auth.Operator)
	asked := 0
	require.Eventually(t, func() bool {
		live, doc := b.do(http.MethodGet, "/admin/audit", nil, "X-Background", "live")
		stream, _ := b.get("/admin/events")
		jobs, _ := b.get("/admin/jobs/api/jobs?state=available")
		asked++
		if live.StatusCode != http.StatusUnauthorized {
			return false
		}
		require.Equal(t, "/admin/audit", doc.Find("input[name=next]").AttrOr("value", ""))
		require.Equal(t, http.StatusUnauthorized, stream.StatusCode)
		require.Equal(t, http.StatusUnauthorized, jobs.StatusCode)
		return true
	}, time.Minute, 50*time.Millisecond, "the page has kept the session alive")
	require.Greater(t, asked, 2, "it was open for a while")
}

func TestNobodyIsLockedOutByTheirOwnHand(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, self := d.someone("root", auth.Admin)
	_, other := d.someone("ada", auth.Operator)
	_, doc := b.get("/admin/people")
	require.Zero(t, doc.Find("form[action='/admin/people/"+self.ID+"'] button[value=password]").Length())
	require.Equal(t, 1, doc.Find("form[action='/admin/people/"+other.ID+"'] button[value=password]").Length())
	resp, doc := b.post("/admin/people/"+self.ID, url.Values{"action_id": {actions.NewID()}, "do": {"password"}, "reason": {"forgot it"}, "password": {password}})
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Contains(t, doc.Find(".notice").Text(), "page of your account")
	resp, _ = b.get("/admin/people")
	require.Equal(t, http.StatusOK, resp.StatusCode, "the session goes on")
	d.browser().signIn(self.Email, password)
}

// Whatever is sent by a form is sent again by a double click, a reload or a bad
// line. It is one change, also when both come at once, and the answer says so.
func TestAFormSentTwiceIsOneChange(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("root", auth.Admin)
	_, ada := d.someone("ada", auth.Operator)
	_, people := b.get("/admin/people")
	_, keys := b.get("/admin/api-keys")
	row := "form[action='/admin/people/" + ada.ID + "']"
	for name, one := range map[string]struct {
		path   string
		form   url.Values
		more   url.Values
		action string
		says   string
	}{
		"add":      {"/admin/people", hidden(people.Find("form[action='/admin/people']")), url.Values{"email": {"new@example.com"}, "name": {"New"}, "role": {"viewer"}}, "user.add", "New password"},
		"key":      {"/admin/api-keys", hidden(keys.Find("form[action='/admin/api-keys']")), url.Values{"merchant": {"acme"}}, "key.add", "revoke the key"},
		"password": {"/admin/people/" + ada.ID, hidden(people.Find(row)), url.Values{"do": {"password"}}, "user.password", "New password"},
	} {
		for field, value := range one.more {
			one.form[field] = value
		}
		one.form.Set("reason", "x")
		one.form.Set("password", password)
		require.NotEmpty(t, one.form.Get("action_id"), name)
		var wg sync.WaitGroup
		answers := make(chan string, 4)
		for range cap(answers) {
			wg.Go(func() {
				resp, err := b.client.PostForm(b.url+one.path, one.form)
				if err == nil {
					_ = resp.Body.Close()
					answers <- resp.Status
				}
			})
		}
		wg.Wait()
		close(answers)
		for status := range answers {
			require.Equal(t, "200 OK", status, name)
		}
		require.Equal(t, 1, d.count(`SELECT count(*) FROM audit_entries WHERE action = $1 AND reason = 'x' AND request_id LIKE 'req_%'`, one.action), name)
		resp, doc := b.post(one.path, one.form)
		require.Equal(t, http.StatusOK, resp.StatusCode, name)
		require.Contains(t, doc.Find(".notice").Text(), "This was done before", name)
		require.Contains(t, doc.Find(".notice").Text(), one.says, name)
		one.form.Del("action_id")
		resp, _ = b.post(one.path, one.form)
		require.Equal(t, http.StatusBadRequest, resp.StatusCode, "%s without an id", name)
	}
	require.Equal(t, 1, d.count(`SELECT count(*) FROM api_keys`))

	// The same form with another button is another wish, and is not taken for done.
	_, people = b.get("/admin/people")
	form := hidden(people.Find(row))
	form.Set("reason", "y")
	form.Set("do", "disable")
	resp, _ := b.post("/admin/people/"+ada.ID, form)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	form.Set("do", "enable")
	form.Set("password", password)
	resp, doc := b.post("/admin/people/"+ada.ID, form)
	require.Equal(t, http.StatusConflict, resp.StatusCode)
	require.Contains(t, doc.Text(), "used for something else")
	u, err := d.people.User(context.Background(), ada.ID)
	require.NoError(t, err)
	require.False(t, u.Active())
}

// People and keys are data like everything else, part by part.
func TestPeopleAndKeysAsData(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	for _, sql := range []string{
		`INSERT INTO users (id, email, name, role) SELECT 'usr_' || chr(96 + n), n || '@example.com', 'P' || n, 'viewer' FROM generate_series(1, 6) n`,
		`INSERT INTO api_keys (key_hash, merchant) SELECT encode(sha256(n::text::bytea), 'hex'), 'acme' FROM generate_series(1, 57) n`,
		`INSERT INTO bulks (id, action, selection, created_by, created_name) SELECT 'blk_' || repeat('a', 24) || chr(97 + n / 26) || chr(97 + n % 26), 'replay', 'x', 'x', 'X' FROM generate_series(1, 57) n`,
	} {
		_, err := d.pool.Exec(context.Background(), sql)
		require.NoError(t, err)
	}
	for list, want := range map[string]int{"people": 7, "api-keys": 57, "bulk": 57} {
		seen, after := map[string]bool{}, ""
		for range 60 {
			page := b.json("/admin/api/" + list + "?limit=5&after=" + after)
			for _, row := range page["data"].([]any) {
				seen[row.(map[string]any)["id"].(string)] = true
			}
			var more bool
			if after, more = page["next"].(string); !more {
				break
			}
		}
		require.Len(t, seen, want, list)
		resp, _ := b.get("/admin/api/" + list + "?after=nonsense")
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, list)
		require.Len(t, b.csv("/admin/"+list+".csv"), want+1, list)
		_, doc := b.get("/admin/" + list)
		require.Equal(t, 1, doc.Find("a[href='/admin/"+list+".csv']").Length(), list)
		if want > 50 {
			next := doc.Find("a[rel=next]").AttrOr("href", "")
			_, doc = b.get(next)
			require.Equal(t, want-50, doc.Find("tbody tr").Length(), list)
		}
	}
}

// Approvals are seen from everywhere: a request and a bulk that wait, in one list.
func TestApprovalsThatWaitAreSeen(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	_, doc := b.get("/admin/audit")
	require.Zero(t, doc.Find("nav.side .badge").Length(), "nothing waits")
	op := d.stuck(1, "x")
	_, err := d.pool.Exec(context.Background(), `INSERT INTO action_requests (action_id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_by, requested_name)
		SELECT 'act_' || n, 'refund', $1, 'order', '1', 100, 'usd', 'broken', 'usr_bob', 'Bob' FROM generate_series(1, 60) n`, op.Key)
	require.NoError(t, err)
	_, err = d.pool.Exec(context.Background(), `INSERT INTO bulks (id, action, selection, created_by, created_name, state, reason, started_by, started_name, started_at)
		VALUES ('blk_aaaaaaaaaaaaaaaaaaaaaaaaaa', 'replay', 'x', 'usr_bob', 'Bob', 'asked', 'all that expired', 'usr_bob', 'Bob', now() - interval '1 hour')`)
	require.NoError(t, err)
	_, err = d.pool.Exec(context.Background(), `INSERT INTO bulk_items (bulk_id, position, op_key, subject, plan, amount, currency)
		VALUES ('blk_aaaaaaaaaaaaaaaaaaaaaaaaaa', 1, $1, 'order 1', 'send', 6140, 'jpy')`, op.Key)
	require.NoError(t, err)
	_, doc = b.get("/admin/audit")
	require.Contains(t, doc.Find("nav.side a[href='/admin/requests']").Text(), "61")
	_, doc = b.get("/admin/requests")
	first := doc.Find("tbody tr").First()
	require.Equal(t, 1, first.Find("a[href='/admin/bulk/blk_aaaaaaaaaaaaaaaaaaaaaaaaaa']").First().Length(), "the oldest comes first")
	require.Contains(t, first.Text(), "¥6,140")
	_, doc = b.get(doc.Find("a[rel=next]").AttrOr("href", ""))
	require.Equal(t, 11, doc.Find("tbody tr").Length())
	require.Len(t, b.csv("/admin/requests.csv"), 62)
}
