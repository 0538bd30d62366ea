package admin_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/web/admin"
)

func (f *fixture) sessionExpiry() (expiry time.Time) {
	require.NoError(f.T, f.Pool.QueryRow(f.T.Context(), `SELECT max(expiry) FROM sessions`).Scan(&expiry))
	return expiry
}

func (r response) sessionToken() (token string) {
	for _, cookie := range r.Cookies() {
		if cookie.Name == "admin" {
			token = cookie.Value
		}
	}
	return token
}

func (f *fixture) getWithToken(token string) response {
	return f.browser().do(http.MethodGet, "/admin/account", nil, "Cookie", "admin="+token)
}

func TestSignIn_RedirectsOnlyWithinTheDashboard(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Viewer)
	const page = "/admin/operations?state=stuck"
	form := f.browser().get(page).want(401).form("/admin/sign-in", "email", ada.user.Email, "password", password)
	require.Equal(t, page, ada.post("/admin/sign-in", form).redirect())
	for _, next := range []string{
		"https://evil.example", "//evil.example", "/admin/../x\r\n", `/admin/\evil`, "/cart", "/admin/sign-in?token=x",
		"/admin/#/../../\t/evil.example/", "/admin/../\t/evil.example", "/admin/%2e%2e//evil.example",
		"/admin/./sign-in?token=x", "/admin/%73ign-in?token=x",
	} {
		require.Equal(t, "/admin", ada.post("/admin/sign-in", with(form, "next", next)).redirect(), next)
	}
	require.Equal(t, "application/problem+json", f.browser().get("/admin/api/audit").Header.Get("Content-Type"))
}

func TestSignIn_IssuesANewHashedToken(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Viewer)
	planted := ada.signIn(ada.user.Email, password).sessionToken()
	token := ada.signIn(ada.user.Email, password).sessionToken()
	f.getWithToken(planted).want(401)
	f.getWithToken(token).want(200)
	require.NotContains(t, dbtest.Dump(t, f.Pool), token)
}

func TestSignIn_ThrottlesUnknownBrowsersOnly(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, attacker := f.newUser("ada", auth.Viewer), f.browser()
	for range 5 {
		attacker.signIn(ada.user.Email, "guess").want(401)
	}
	form := newForm("email", ada.user.Email, "password", password)
	r := attacker.post("/admin/sign-in", form, "X-Forwarded-For", "203.0.113.9").want(429, "Too many attempts")
	require.NotEmpty(t, r.Header.Get("Retry-After"))
	require.Equal(t, ada.user.Email, r.value("#email"))

	ada.post(passwordPath, newForm("current", password, "next", newPassword)).want(303)
	ada.post("/admin/sign-out", nil).want(303)
	ada.signIn(ada.user.Email, newPassword).want(303)
}

// The request is opened before the revocation, and its body arrives afterward.
func TestSession_RevocationRejectsSlowRequests(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(t), t.Context()
	f.newUser("root", auth.Admin)
	for i, revoke := range []func(b *browser){
		func(b *browser) { require.NoError(t, f.auth.Disable(ctx, cli, "x", b.user.ID)) },
		func(b *browser) { require.NoError(t, f.auth.SetRole(ctx, cli, "x", b.user.ID, auth.Viewer)) },
		func(b *browser) { b.post("/admin/sign-out", nil) },
		func(b *browser) { f.newSession(b.user).post("/admin/account/sign-out-everywhere", newForm()) },
		func(b *browser) {
			f.newSession(b.user).post(passwordPath, newForm("current", password, "next", password))
		},
	} {
		b := f.newUser(fmt.Sprint("user", i), auth.Admin)
		body, writer := io.Pipe()
		trace := &httptrace.ClientTrace{Got100Continue: func() {
			defer writer.Close()
			revoke(b)
		}}
		form := newForm("email", "eve@example.com", "name", "Eve", "role", "admin", "password", password)
		req, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), http.MethodPost,
			f.url+"/admin/users", io.MultiReader(body, strings.NewReader(form.Encode())))
		require.NoError(t, err)
		req.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Expect": {"100-continue"}}

		resp, err := b.client.Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, 401, resp.StatusCode, i)
		require.False(t, b.signedIn(), i)
	}
	require.Zero(t, f.audited("user.add"))
}

func TestSession_IsNotRecreatedByARequestInFlight(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	var b *browser
	for i, request := range []func() response{
		func() response { return b.get("/admin/audit") },
		func() response { return b.post("/admin/jobs", newForm("reason", "x")) },
		func() response { return b.post(passwordPath, newForm("current", password, "next", newPassword)) },
	} {
		b = f.newUser(fmt.Sprint("user", i), auth.Operator)
		signOut := func() { f.Exec(`DELETE FROM sessions`) }
		require.Less(t, f.whileLocked("users", signOut, request)[0].StatusCode, 400, i)
		require.Zero(t, f.Count(`SELECT count(*) FROM sessions`), i)
		require.False(t, b.signedIn(), i)
	}
}

func TestSession_IdleTimeoutIgnoresAutomaticRequests(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Viewer)
	initial := f.sessionExpiry()
	require.True(t, initial.Before(time.Now().Add(time.Hour)))
	ada.do(http.MethodGet, "/admin/audit", nil, "X-Background", "live").want(200)
	ada.get("/admin/jobs/api/jobs?state=available").want(200)
	ada.get("/admin/events")
	require.Equal(t, initial, f.sessionExpiry())

	ada.get("/admin/audit")
	extended := f.sessionExpiry()
	require.True(t, extended.After(initial))
	ada.get("/admin/audit")
	require.Equal(t, extended, f.sessionExpiry(), "the session is not written on every request")

	f.Exec(`UPDATE sessions SET expiry = now()`)
	require.False(t, ada.signedIn())
}

func TestSession_LifetimeIsNeverExtended(t *testing.T) {
	t.Parallel()
	f := newFixtureWithConfig(t, admin.Config{SessionLifetime: 10 * time.Minute})
	ada := f.newUser("ada", auth.Viewer)
	initial := f.sessionExpiry()
	require.True(t, initial.Before(time.Now().Add(10*time.Minute)))
	ada.post(passwordPath, newForm("current", password, "next", newPassword)).want(303)
	require.True(t, ada.signedIn())
	require.Equal(t, initial, f.sessionExpiry())
}

func TestSignIn_SaysThatCookiesAreNeeded(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	email := f.newUser("ada", auth.Viewer).user.Email
	signIn := func(b *browser) response {
		return b.post("/admin/sign-in", b.get("/admin").form("/admin/sign-in", "email", email, "password", password))
	}
	blocked := f.browser()
	blocked.client.Jar = nil
	signIn(blocked).want(401, "Cookies are needed")
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM audit_entries WHERE action = 'sign_in'`), "only that of newUser")
	signIn(f.browser()).want(303)
}
