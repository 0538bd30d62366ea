package admin_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

// Whoever looks at many pages is not written down for each, and is signed in for
// as long as they look.
func TestASessionIsRenewedNowAndThen(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Viewer)
	look := func(b *browser) {
		t.Helper()
		resp, _ := b.get("/admin/audit")
		require.Equal(t, http.StatusOK, resp.StatusCode)
	}
	look(b)
	before := d.count(`SELECT (extract(epoch FROM max(expiry)) * 1000000)::bigint FROM sessions`)
	for range 5 {
		look(b)
	}
	require.Equal(t, before, d.count(`SELECT (extract(epoch FROM max(expiry)) * 1000000)::bigint FROM sessions`), "a look wrote the session")

	// A sixtieth of the idle time later a look writes it again.
	const expiry = `SELECT (extract(epoch FROM max(expiry)) * 1000000)::bigint FROM sessions`
	short := newDesk(t, admin.Config{Idle: time.Minute, Absolute: time.Hour})
	busy, _ := short.someone("bob", auth.Viewer)
	look(busy)
	first := short.count(expiry)
	require.Eventually(t, func() bool {
		look(busy)
		return short.count(expiry) > first
	}, time.Minute, 50*time.Millisecond, "a look has renewed it")
}

// What was under way while somebody signed out does not sign them in again: a
// page, the reason for changing jobs, which the session keeps, and a change of the
// password, which goes on with another session.
func TestSigningOutIsNotUndoneByAPageUnderWay(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	ctx := context.Background()
	for _, c := range []struct {
		name, method, path string
		form               url.Values
		status             int
	}{
		{"ada", http.MethodGet, "/admin/audit", nil, http.StatusOK},
		{"bob", http.MethodPost, "/admin/jobs", url.Values{"why": {"x"}}, http.StatusSeeOther},
		{"eve", http.MethodPost, "/admin/account/password", url.Values{"action_id": {actions.NewID()}, "current": {password}, "next": {"another four words"}}, http.StatusSeeOther},
	} {
		b, _ := d.someone(c.name, auth.Operator)
		tx, err := d.pool.Begin(ctx)
		require.NoError(t, err)
		defer func() { _ = tx.Rollback(ctx) }()
		_, err = tx.Exec(ctx, `LOCK TABLE users IN ACCESS EXCLUSIVE MODE`) // a page reads the account after the session
		require.NoError(t, err)
		status := make(chan int, 1)
		go func() {
			req, err := http.NewRequestWithContext(ctx, c.method, b.url+c.path, strings.NewReader(c.form.Encode()))
			if err != nil {
				status <- 0
				return
			}
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			resp, err := b.client.Do(req)
			if err != nil {
				status <- 0
				return
			}
			_ = resp.Body.Close()
			status <- resp.StatusCode
		}()
		require.Eventually(t, func() bool {
			return d.count(`SELECT count(*) FROM pg_locks WHERE relation = 'users'::regclass AND NOT granted`) == 1
		}, time.Minute, 5*time.Millisecond)
		_, err = d.pool.Exec(ctx, `DELETE FROM sessions`) // as signing out does
		require.NoError(t, err)
		require.NoError(t, tx.Commit(ctx))
		require.Equal(t, c.status, <-status, c.path)
		require.Zero(t, d.count(`SELECT count(*) FROM sessions`), c.path)
		resp, _ := b.get("/admin/audit")
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode, c.path)
	}
}

// Whoever is thrown out does nothing more, also with a form that they had begun to send.
func TestAFormIsLetInWhenItHasCome(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	_, _ = d.someone("root", auth.Admin)
	for name, out := range map[string]func(b *browser, u auth.User){
		"disabled": func(_ *browser, u auth.User) { require.NoError(t, d.people.Disable(t.Context(), root, "x", u.ID)) },
		"new role": func(_ *browser, u auth.User) {
			require.NoError(t, d.people.SetRole(t.Context(), root, "x", u.ID, auth.Viewer))
		},
		"signed out": func(b *browser, _ auth.User) { b.post("/admin/sign-out", nil) },
		"new password": func(_ *browser, u auth.User) {
			require.NoError(t, d.people.SetPassword(t.Context(), root, "x", u.ID, password, false))
		},
	} {
		b, u := d.someone(strings.ReplaceAll(name, " ", "."), auth.Admin)
		send := b.late("/admin/people")
		out(b, u)
		resp := send(url.Values{"action_id": {actions.NewID()}, "email": {"eve@example.com"}, "name": {"Eve"}, "role": {"admin"}, "reason": {"x"}, "password": {password}})
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode, name)
	}
	require.Zero(t, d.count(`SELECT count(*) FROM users WHERE name = 'Eve'`))
}

// A new password ends every other session, also one that has begun to send a form: no
// used one keeps a stranger in, and no new one lets them change the account.
func TestASessionThatHasEndedIsNotRenewed(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	const path, second, third = "/admin/account/password", "another four words", "yet another four words"
	change := func(b *browser, current, next string) url.Values {
		t.Helper()
		form := url.Values{"action_id": {actions.NewID()}, "current": {current}, "next": {next}}
		resp, _ := b.post(path, form)
		require.Equal(t, http.StatusSeeOther, resp.StatusCode)
		return form
	}
	bob, _ := d.someone("bob", auth.Viewer)
	b, ada := d.someone("ada", auth.Viewer)
	ofBob, earlier := change(bob, password, second), change(b, password, second)
	var strangers []*browser
	var send []func(url.Values) *http.Response
	for range 4 {
		stranger := d.browser()
		stranger.signIn(ada.Email, second)
		strangers, send = append(strangers, stranger), append(send, stranger.late(path))
	}
	again := b.late(path)
	last := change(b, second, third)
	_, err := d.pool.Exec(t.Context(), `DELETE FROM sign_in_throttle`)
	require.NoError(t, err)
	for i, form := range []url.Values{ofBob, earlier, last, {"action_id": {actions.NewID()}, "current": {third}, "next": {"four words of a stranger"}}} {
		resp := send[i](form)
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "form %d", i)
		resp, _ = strangers[i].get("/admin/account")
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "form %d", i)
	}
	resp, _ := b.get("/admin/account")
	require.Equal(t, http.StatusOK, resp.StatusCode, "the session that changed the password goes on")

	require.NoError(t, d.people.SignOutEverywhere(t.Context(), root, "x", ada.ID))
	require.Equal(t, http.StatusUnauthorized, again(last).StatusCode, "a second click brings back what the first one left, and no more")
	resp, _ = b.get("/admin/account")
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
}

// Whoever sends a form after their session has ended comes back to it, with what they
// have written, and has to say again that they are sure.
func TestAFormThatCameTooLateIsStillThereAfterSigningIn(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, ada := d.someone("ada", auth.Operator)
	path := "/admin/operations/" + string(d.stuck(1, "x").Key) + "/actions/give_up"
	for _, outcome := range []string{"canceled", strings.Repeat("é", 1000)} {
		_, err := d.pool.Exec(t.Context(), `DELETE FROM sessions`)
		require.NoError(t, err)
		id := actions.NewID()
		resp, doc := b.post(path, url.Values{"action_id": {id}, "reason": {"secret"}, "outcome": {outcome}, "sure": {"yes"}, "password": {"secret"}})
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
		form := hidden(doc.Find("form[action='/admin/sign-in']"))
		require.NotContains(t, form.Get("next"), "secret")
		form.Set("email", ada.Email)
		form.Set("password", password)
		resp, _ = b.post("/admin/sign-in", form)
		require.Equal(t, http.StatusSeeOther, resp.StatusCode)
		_, doc = b.get(resp.Header.Get("Location"))
		require.Equal(t, path, doc.Find("form.act").AttrOr("action", ""), "too much for an address is left out, and the place is not")
		kept := outcome == "canceled"
		require.Equal(t, kept, doc.Find("[name=action_id]").AttrOr("value", "") == id, "what was done before the answer was lost is not done again")
		require.Equal(t, kept, doc.Find("[name=outcome][value=canceled][checked]").Length() == 1)
		require.Zero(t, doc.Find("[name=sure][checked]").Length())
	}

	// Each form leads back to a page that there is.
	stranger, parameter := d.browser(), regexp.MustCompile(`:\w+`)
	for _, route := range d.router.Routes() {
		if route.Method != http.MethodPost || strings.HasPrefix(route.Path, "/admin/sign-in") || strings.HasPrefix(route.Path, "/admin/jobs/") {
			continue
		}
		_, doc := stranger.post(parameter.ReplaceAllString(route.Path, "1"), nil)
		next := doc.Find("input[name=next]").AttrOr("value", "")
		require.True(t, slices.ContainsFunc(d.router.Routes(), func(page gin.RouteInfo) bool {
			return page.Method == http.MethodGet && regexp.MustCompile("^"+parameter.ReplaceAllString(page.Path, "[^/]+")+"$").MatchString(next)
		}), "%s leads to %q", route.Path, next)
	}
}

// late begins to send a form, and returns once the server reads it. What is in the
// form comes when the returned function is called.
func (b *browser) late(path string) (send func(url.Values) *http.Response) {
	b.t.Helper()
	body, form := io.Pipe()
	b.t.Cleanup(func() { _ = form.Close() })
	read, answer := make(chan struct{}), make(chan *http.Response, 1)
	// The server asks for the body when it begins to read it.
	ctx := httptrace.WithClientTrace(context.Background(), &httptrace.ClientTrace{Got100Continue: func() { close(read) }})
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, b.url+path, body)
	require.NoError(b.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Expect", "100-continue")
	go func() {
		resp, err := b.client.Do(req)
		if err != nil {
			b.t.Errorf("sending a form: %v", err)
			resp = &http.Response{Body: http.NoBody}
		}
		_ = resp.Body.Close()
		answer <- resp
	}()
	select {
	case <-read:
	case resp := <-answer:
		require.Fail(b.t, "the form was not read", resp.Status)
	}
	return func(values url.Values) *http.Response {
		b.t.Helper()
		_, err := io.WriteString(form, values.Encode())
		require.NoError(b.t, err)
		require.NoError(b.t, form.Close())
		return <-answer
	}
}

// Whoever had the old password and stopped at the code does not get in with a
// valid one after the account was changed.
func TestAChangedAccountEndsAHalfFinishedSignIn(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	ctx := context.Background()
	_, ada := d.someone("ada", auth.Viewer)
	key, err := d.people.BeginTOTP(ctx, ada)
	require.NoError(t, err)
	code, err := totp.GenerateCode(key.Secret(), time.Now())
	require.NoError(t, err)
	recovery, err := d.people.ConfirmTOTP(ctx, ada, key.Secret(), code)
	require.NoError(t, err)
	for i, change := range []func() error{
		func() error { return nil },
		func() error { return d.people.SetRole(ctx, root, "x", ada.ID, auth.Operator) },
		func() error {
			return errors.Join(d.people.Disable(ctx, root, "x", ada.ID), d.people.Enable(ctx, root, "x", ada.ID))
		},
		func() error { return d.people.SetPassword(ctx, root, "x", ada.ID, "another four words", false) },
	} {
		b := d.browser()
		resp, _ := b.post("/admin/sign-in", url.Values{"email": {ada.Email}, "password": {password}})
		require.Equal(t, http.StatusOK, resp.StatusCode)
		require.NoError(t, change())
		resp, doc := b.post("/admin/sign-in/code", url.Values{"code": {recovery[i]}})
		if i == 0 {
			require.Equal(t, http.StatusSeeOther, resp.StatusCode, "nothing was changed")
			continue
		}
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "change %d", i)
		require.Equal(t, 1, doc.Find("#password").Length(), "the password is asked for again")
		resp, _ = b.get("/admin/audit")
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "change %d", i)
		_, err := d.pool.Exec(ctx, `DELETE FROM sign_in_throttle`)
		require.NoError(t, err)
	}
}

func TestAStrangerKeepsNobodyOut(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, ada := d.someone("ada", auth.Viewer)
	resp, _ := b.post("/admin/sign-out", nil)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	stranger := d.browser()
	for range 6 {
		resp, _ = stranger.post("/admin/sign-in", url.Values{"email": {ada.Email}, "password": {"x"}})
	}
	require.Equal(t, http.StatusTooManyRequests, resp.StatusCode)
	b.signIn(ada.Email, password)

	// Whoever is afraid of them takes a new password, and has to get in with that too.
	const newer = "another four words"
	resp, _ = b.post("/admin/account/password", url.Values{"action_id": {actions.NewID()}, "current": {password}, "next": {newer}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	resp, _ = b.post("/admin/sign-out", nil)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	b.signIn(ada.Email, newer)
}
