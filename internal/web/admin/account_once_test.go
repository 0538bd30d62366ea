package admin_test

import (
	"context"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

// The forms about oneself end every session, also the one that they are sent with.
// Sent four times at once they are one change all the same, each copy is answered
// as done, and whichever answer the browser keeps, its owner stays signed in.
func TestAFormAboutOneselfSentTwiceIsOneChange(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, ada := d.someone("ada", auth.Viewer)
	const newer = "another four words"
	secret := ""
	for _, one := range []struct {
		name, action, done string
		form               func() (path string, values url.Values)
	}{
		{"password", "user.password", "/admin/account?done=password", func() (string, url.Values) {
			_, doc := b.get("/admin/account")
			form := hidden(doc.Find("form[action='/admin/account/password']"))
			form.Set("current", password)
			form.Set("next", newer)
			return "/admin/account/password", form
		}},
		{"turn the app on", "user.second_factor", "", func() (string, url.Values) {
			_, doc := b.post("/admin/account/app", url.Values{"app_password": {newer}})
			form := hidden(doc.Find("form[action='/admin/account/app/confirm']"))
			secret = doc.Find("#secret").Text()
			code, err := totp.GenerateCode(secret, time.Now())
			require.NoError(t, err)
			form.Set("code", code)
			return "/admin/account/app/confirm", form
		}},
		{"remove the app", "user.second_factor", "/admin/account?done=app", func() (string, url.Values) {
			_, doc := b.get("/admin/account")
			form := hidden(doc.Find("form[action='/admin/account/app/remove']"))
			code, err := totp.GenerateCode(secret, time.Now().Add(30*time.Second)) // each works once
			require.NoError(t, err)
			form.Set("remove_password", newer)
			form.Set("remove_code", code)
			return "/admin/account/app/remove", form
		}},
	} {
		_, err := d.pool.Exec(context.Background(), `DELETE FROM sign_in_throttle`) // each copy is an attempt at the password
		require.NoError(t, err)
		path, form := one.form()
		before := d.count(`SELECT count(*) FROM audit_entries WHERE action = $1`, one.action)
		answers := d.atOnce(4, ada, func() (*http.Response, error) { return b.client.PostForm(b.url+path, form) })
		resp, doc := b.post(path, form) // and once more, with the session that the change has left
		if one.done == "" {
			require.Contains(t, doc.Find(".notice").Text(), "This was done before", one.name)
			require.Contains(t, doc.Find(".notice").Text(), "recovery codes", one.name)
		}
		for _, answer := range append(answers, resp) {
			require.Equal(t, one.done, answer.Header.Get("Location"), "%s: %s", one.name, answer.Status)
			require.Less(t, answer.StatusCode, 400, one.name)
		}
		resp, _ = b.get("/admin/account")
		require.Equal(t, http.StatusOK, resp.StatusCode, "%s: the session that it was sent again with", one.name)
		for _, answer := range answers {
			cookies := answer.Cookies()
			last := cookies[len(cookies)-1]
			resp, _ := d.browser().do(http.MethodGet, "/admin/account", nil, "Cookie", last.Name+"="+last.Value)
			require.Equal(t, http.StatusOK, resp.StatusCode, "%s: the session of each answer", one.name)
		}
		require.Equal(t, before+1, d.count(`SELECT count(*) FROM audit_entries WHERE action = $1`, one.action), one.name)
		form.Del("action_id")
		resp, _ = b.post(path, form)
		require.Equal(t, http.StatusBadRequest, resp.StatusCode, "%s without an id", one.name)
	}
	d.browser().signIn(ada.Email, newer)
}

// atOnce sends a form n times. The first copy changes the account only after all of
// them have been let in.
func (d *desk) atOnce(n int, u auth.User, send func() (*http.Response, error)) (answers []*http.Response) {
	d.t.Helper()
	ctx := context.Background()
	tx, err := d.pool.Begin(ctx)
	require.NoError(d.t, err)
	defer func() { _ = tx.Rollback(ctx) }()
	for _, sql := range []string{`SET LOCAL idle_in_transaction_session_timeout = 0`, `SELECT FROM users WHERE id = '` + u.ID + `' FOR UPDATE`} {
		_, err = tx.Exec(ctx, sql)
		require.NoError(d.t, err)
	}
	all := make(chan *http.Response, n)
	for range n {
		go func() {
			resp, err := send()
			if err != nil {
				d.t.Errorf("sending a form: %v", err)
				resp = &http.Response{Body: http.NoBody}
			}
			_ = resp.Body.Close()
			all <- resp
		}()
	}
	require.Eventually(d.t, func() bool {
		return d.count(`SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`) == n
	}, time.Minute, 5*time.Millisecond)
	require.NoError(d.t, tx.Commit(ctx))
	for range n {
		answers = append(answers, <-all)
	}
	return answers
}
