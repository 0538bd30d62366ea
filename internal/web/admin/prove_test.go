package admin_test

import (
	"net/http"
	"net/url"
	"regexp"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

// What gives rights outlives the session that it was done with, so a stolen session
// is not enough for it. What was typed is still there after a wrong password.
func TestWhatGivesRightsTakesThePassword(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("root", auth.Admin)
	_, ada := d.someone("ada", auth.Viewer)
	const state = `SELECT (SELECT count(*) FROM api_keys) + (SELECT count(*) FROM users) + (SELECT sum(epoch) FROM users)`
	before := d.count(state)
	for _, one := range []struct {
		path string
		form url.Values
		says string
	}{
		{"/admin/api-keys", url.Values{"merchant": {"acme"}, "read_only": {"yes"}}, "Make an API key that may only read, for acme"},
		{"/admin/api-keys", url.Values{"merchant": {"acme"}, "do": {"disable"}}, "Make an API key that may read and write, for acme"},
		{"/admin/people", url.Values{"email": {"new@example.com"}, "name": {`N "w`}, "role": {"admin"}}, "Let in with the role admin: new@example.com"},
		{"/admin/people/" + ada.ID, url.Values{"do": {"role"}, "role": {"admin"}}, "Give the role admin to ada, ada@example.com"},
		{"/admin/people/" + ada.ID, url.Values{"do": {"enable"}}, "Enable the account of ada, ada@example.com"},
		{"/admin/people/" + ada.ID, url.Values{"do": {"password"}}, "Make a new password for ada, ada@example.com"},
	} {
		_, page := b.get("/admin/people")
		one.form.Set("action_id", hidden(page.Find("form[action='/admin/people']")).Get("action_id"))
		one.form.Set("reason", "x")
		resp, doc := b.post(one.path, one.form)
		require.Equal(t, http.StatusOK, resp.StatusCode, one)
		asked := doc.Find("form.act")
		require.Equal(t, one.path, asked.AttrOr("action", ""))
		require.Equal(t, one.form, hidden(asked), "all of it is still there")
		require.Equal(t, one.says, doc.Find(".admin-head .act-does").Text())

		wrong := hidden(asked)
		wrong.Set("password", "not the password")
		resp, doc = b.post(one.path, wrong)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, one)
		require.Equal(t, 1, doc.Find("#password[aria-invalid]").Length())
		require.Equal(t, one.form, hidden(doc.Find("form.act")), "and again")
		require.Equal(t, before, d.count(state), one)

		right := hidden(doc.Find("form.act"))
		right.Set("password", password)
		resp, _ = b.post(one.path, right)
		require.Less(t, resp.StatusCode, 400, one)
		require.Greater(t, d.count(state), before, one)
		before = d.count(state)
	}

	guess := url.Values{"merchant": {"acme"}, "reason": {"x"}, "password": {"a guess"}}
	for range 5 {
		b.post("/admin/api-keys", guess)
	}
	guess.Set("password", password)
	resp, _ := b.post("/admin/api-keys", guess)
	require.Equal(t, http.StatusTooManyRequests, resp.StatusCode)
	_, page := b.get("/admin/people")
	out := hidden(page.Find("form[action='/admin/people/" + ada.ID + "']"))
	out.Set("do", "disable")
	out.Set("reason", "left")
	resp, _ = b.post("/admin/people/"+ada.ID, out)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode, "keeping somebody out waits for nothing")
}

// Whoever writes why somebody is kept out and then presses Enter, or the wrong button,
// is not told that it is done.
func TestTheRoleThatSomebodyHasIsNoChange(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("root", auth.Admin)
	_, ada := d.someone("ada", auth.Viewer)
	path := "/admin/people/" + ada.ID
	_, doc := b.get("/admin/people")
	change := doc.Find("form[action='" + path + "']")
	require.Zero(t, change.Find("input:not([type=hidden])").Length(), "in a field of one line Enter presses the first button")
	form := hidden(change)
	form.Set("do", "role")
	form.Set("role", "viewer")
	form.Set("reason", "laptop stolen")
	for range 2 { // before the password is asked for, and with it
		resp, doc := b.post(path, form)
		require.Equal(t, http.StatusConflict, resp.StatusCode)
		require.Contains(t, doc.Find(".notice").Text(), "ada has the role viewer already")
		require.Equal(t, "laptop stolen", doc.Find("details[open] textarea").Text(), "the reason is still there")
		form.Set("password", password)
	}
	require.Zero(t, d.count(`SELECT count(*) FROM audit_entries WHERE action = 'user.role'`))
}

// Whoever mends one field of a form that was refused must not lose another, such as the
// tick that keeps a key from writing.
func TestARefusedFormIsStillFilledIn(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("root", auth.Admin)
	key := url.Values{"action_id": {actions.NewID()}, "merchant": {"Acme"}, "read_only": {"yes"}, "reason": {"their shop goes live"}}
	person := url.Values{"action_id": {actions.NewID()}, "email": {"ro@example.com"}, "name": {"Ro"}, "role": {"operator"}, "reason": {" "}}
	for range 2 { // before the password is asked for, and with it
		resp, doc := b.post("/admin/api-keys", key)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
		require.Equal(t, "Acme", doc.Find("#merchant").AttrOr("value", ""))
		require.Equal(t, 1, doc.Find("[name=read_only][checked]").Length())
		require.Equal(t, "their shop goes live", doc.Find("#reason").AttrOr("value", ""))

		resp, doc = b.post("/admin/people", person)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
		require.Equal(t, "ro@example.com", doc.Find("#email").AttrOr("value", ""))
		require.Equal(t, "Ro", doc.Find("#name").AttrOr("value", ""))
		require.Equal(t, "operator", doc.Find("#role option[selected]").AttrOr("value", ""))
		key.Set("password", password)
		person.Set("password", password)
	}

	// A browser refuses the names that the shop refuses, and no others.
	_, doc := b.get("/admin/api-keys")
	pattern := regexp.MustCompile("^(?:" + doc.Find("#merchant").AttrOr("pattern", "") + ")$")
	for _, name := range []string{"acme", "7", "a--1-", "Acme", "-acme", "acme prints", "é", ""} {
		require.Equal(t, auth.CheckMerchant(name) == nil, pattern.MatchString(name), name)
	}
}

// In a demo one comes in by a link and has no password to show.
func TestWhoHasNoPasswordIsNotAskedForOne(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	id, err := d.people.AddDemoUser(t.Context(), "demo@once.example", "Demo", auth.Admin)
	require.NoError(t, err)
	require.NoError(t, d.people.AddLink(t.Context(), "token", id, time.Hour))
	b := d.browser()
	b.get("/admin/sign-in?token=token")
	_, page := b.get("/admin/api-keys")
	require.NotContains(t, page.Text(), "Your password is asked for")
	form := hidden(page.Find("form[action='/admin/api-keys']"))
	form.Set("merchant", "acme")
	form.Set("reason", "x")
	_, page = b.post("/admin/api-keys", form)
	require.Equal(t, 1, page.Find("#new-key").Length())

	// An app is set up, and removed, with its codes alone.
	_, page = b.post("/admin/account/app", nil)
	form = hidden(page.Find("form[action='/admin/account/app/confirm']"))
	code, err := totp.GenerateCode(form.Get("secret"), time.Now())
	require.NoError(t, err)
	form.Set("code", code)
	_, page = b.post("/admin/account/app/confirm", form)
	form = hidden(page.Find("form[action='/admin/account/app/remove']"))
	require.Zero(t, page.Find("#remove_password").Length())
	form.Set("remove_code", page.Find(".codes code").First().Text())
	resp, _ := b.post("/admin/account/app/remove", form)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
}
