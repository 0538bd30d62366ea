package admin_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/web/admin"
)

const demoUser, demoSignIn = "demo@example.com", "/admin/sign-in/demo"

func newDemoFixture(t *testing.T, c admin.Config) *fixture {
	f := newFixtureWithConfig(t, c)
	_, err := f.auth.AddDemoUser(t.Context(), demoUser, "Demo", auth.Admin)
	require.NoError(t, err)
	return f
}

func TestDemoSignIn_AdmitsOnlyLocalBrowsers(t *testing.T) {
	t.Parallel()
	f := newDemoFixture(t, admin.Config{Demo: true, DemoUser: demoUser})
	const local, origin = "127.0.0.1:8080", "http://127.0.0.1:8080"
	for name, c := range map[string]struct{ peer, host, origin, forwardedFor string }{
		"another host":    {"192.168.1.2:1", local, origin, ""},
		"another website": {local, local, "https://evil.example", ""},
		"another port":    {local, local, "http://127.0.0.1:3000", ""},
		"no origin":       {local, local, "", ""},
		"DNS rebinding":   {local, "localhost.evil.example", "http://localhost.evil.example", ""},
		"tunnel":          {local, local, origin, "127.0.0.1"},
	} {
		r, w := httptest.NewRequest(http.MethodPost, demoSignIn, nil), httptest.NewRecorder()
		r.RemoteAddr, r.Host = c.peer, c.host
		r.Header = http.Header{"Origin": {c.origin}, "Content-Type": {"application/x-www-form-urlencoded"}}
		if c.forwardedFor != "" {
			r.Header.Set("X-Forwarded-For", c.forwardedFor)
		}
		f.router.ServeHTTP(w, r)
		require.Equal(t, http.StatusForbidden, w.Code, name)
		require.Empty(t, w.Header().Get("Set-Cookie"), name)
	}

	for range 2 {
		b := f.browser()
		form := b.get("/admin/leases").want(401).form(demoSignIn)
		require.Equal(t, "/admin/leases", b.post(demoSignIn, form, "Origin", f.url).redirect())
		require.True(t, b.signedIn())
	}

	f.Exec(`UPDATE users SET disabled_at = now()`)
	f.browser().post(demoSignIn, url.Values{}, "Origin", f.url).want(403)
}

func TestDemoSignIn_DoesNotBypassPassword(t *testing.T) {
	t.Parallel()
	f := newFixtureWithConfig(t, admin.Config{Demo: true, DemoUser: demoUser})
	f.newUser("demo", auth.Admin)
	f.browser().post(demoSignIn, url.Values{}, "Origin", f.url).want(403)
}

func TestDemoSignIn_IsAbsentOutsideDemo(t *testing.T) {
	t.Parallel()
	for _, c := range []admin.Config{{Demo: true}, {DemoUser: demoUser}} {
		b := newDemoFixture(t, c).browser()
		require.Zero(t, b.get("/admin").want(401).count("#demo-sign-in"))
		b.post(demoSignIn, url.Values{}, "Origin", b.url).want(404)
	}
}
