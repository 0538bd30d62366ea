package cli

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/demouser"
	"shop/internal/dev/devweb"
	"shop/internal/web/admin"
	"shop/internal/web/httpx"
)

// startWeb runs the production web command and returns its origin.
func (f fixture) startWeb() string {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(f.t, err)
	require.NoError(f.t, listener.Close())
	f.start(fmt.Sprint("web --addr=", listener.Addr()))
	origin := "http://" + listener.Addr().String()
	require.Eventually(f.t, func() bool {
		resp, err := http.Get(origin + "/readyz")
		return err == nil && resp.Body.Close() == nil
	}, time.Minute, 20*time.Millisecond)
	return origin
}

// newBrowser returns a function that sends a request, with the cookies of earlier ones, and returns the final status.
func newBrowser(t *testing.T) func(method, url string) int {
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	return func(method, url string) int {
		req, err := http.NewRequestWithContext(t.Context(), method, url, nil)
		require.NoError(t, err)
		resp, err := (&http.Client{Jar: jar}).Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode
	}
}

func TestWeb_DoesNotRedeemSignInLinks(t *testing.T) {
	f := newFixture(t)
	id, err := demouser.Add(t.Context(), f.pool, "demo@example.com", "Demo", auth.Admin)
	require.NoError(t, err)
	require.NoError(t, demouser.AddLink(t.Context(), f.pool, "token", id, time.Hour))
	origin, send := f.startWeb(), newBrowser(t)

	for _, method := range []string{http.MethodGet, http.MethodPost} {
		send(method, origin+"/admin/sign-in?token=token")
		require.Equal(t, http.StatusUnauthorized, send(http.MethodGet, origin+"/admin/account"), method)
	}
	require.Equal(t, 1, f.count(`sign_in_links WHERE used_at IS NULL`))
}

func TestWeb_RefusesSessionsThatALinkCreated(t *testing.T) {
	f := newFixture(t)
	id, err := demouser.Add(t.Context(), f.pool, "demo@example.com", "Demo", auth.Admin)
	require.NoError(t, err)
	router, hooks := gin.New(), admin.Hooks{SignIn: devweb.SignInByLink(f.pool)}
	admin.Register(router.Group("/admin"), httpx.NewKit(slog.New(slog.DiscardHandler)), admin.Config{Hooks: hooks},
		admin.Deps{Pool: f.pool, Ops: once.NewClient(f.pool, nil), Auth: auth.NewStore(f.pool)})
	dev := httptest.NewServer(router)
	t.Cleanup(dev.Close)
	origin := f.startWeb()

	for _, c := range []struct{ name, sql string }{
		{"a session without a mark", `UPDATE sessions
			SET data = decode(replace(encode(data, 'escape'), 'by_hook', 'unknown'), 'escape')`},
		{"a user who has a password", `UPDATE users SET password_hash = 'hash'`},
	} {
		send, token := newBrowser(t), rand.Text() // cookies ignore the port
		require.NoError(t, demouser.AddLink(t.Context(), f.pool, token, id, time.Hour))
		send(http.MethodGet, dev.URL+"/admin/sign-in?next=/admin/api/account&token="+token)
		f.exec(c.sql)
		require.Equal(t, http.StatusOK, send(http.MethodGet, dev.URL+"/admin/api/account"), c.name)
		require.Equal(t, http.StatusUnauthorized, send(http.MethodGet, origin+"/admin/api/account"), c.name)
	}
}
