package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
)

func TestUserCommands(t *testing.T) {
	t.Parallel()
	pool, url := dbtest.Open(t)
	people := auth.NewStore(pool)
	shop := func(args ...string) (code int, out string) {
		t.Helper()
		code, stdout, stderr := runShop(t, append([]string{"user"}, append(args, "--database-url", url)...)...)
		return code, stdout + stderr
	}
	code, out := shop("list")
	require.Equal(t, exitOK, code, out)
	require.Contains(t, out, "dashboard is closed")
	code, out = shop("add", "Ada@Example.com", "--name", "Ada", "--role", "operator")
	require.Equal(t, exitOK, code, out)
	require.Regexp(t, `Password, shown this once: [a-z2-7]{6}-[a-z2-7]{6}-[a-z2-7]{6}-[a-z2-7]{8}\n`, out)
	code, out = shop("add", "ada@example.com", "--name", "Ada")
	require.Equal(t, exitFailed, code)
	require.Contains(t, out, "account for ada@example.com already")
	file := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(file, []byte("four words do well\nsecond line\n"), 0o600))
	code, out = shop("add", "bob@example.com", "--name", "Bob", "--role", "admin", "--password-file", file)
	require.Equal(t, exitOK, code, out)
	require.NotContains(t, out, "four words")
	_, err := people.SignIn(t.Context(), "bob@example.com", "four words do well", auth.Client{Address: "192.0.2.1"})
	require.NoError(t, err)

	code, out = shop("role", "ada@example.com", "viewer", "--reason", "on holiday")
	require.Equal(t, exitOK, code, out)
	code, out = shop("disable", "bob@example.com", "--reason", "left")
	require.Equal(t, exitFailed, code, "the last admin stays")
	require.Contains(t, out, "last admin")
	code, out = shop("disable", "ada@example.com", "--reason", "left")
	require.Equal(t, exitOK, code, out)
	code, out = shop("list")
	require.Equal(t, exitOK, code, out)
	require.Regexp(t, `ada@example.com +Ada +viewer +no +never +disabled`, out)
	code, out = shop("enable", "ada@example.com", "--reason", "came back")
	require.Equal(t, exitOK, code, out)
	code, out = shop("reset-password", "ada@example.com", "--reason", "forgot it", "--forget-second-factor")
	require.Equal(t, exitOK, code, out)
	require.Contains(t, out, "Password, shown this once")
	code, out = shop("disable", "eve@example.com", "--reason", "x")
	require.Equal(t, exitFailed, code)
	require.Contains(t, out, "has no account")
	code, _ = shop("disable", "ada@example.com")
	require.Equal(t, exitUsage, code, "a reason is asked for")
	code, out = shop("role", "ada@example.com", "king", "--reason", "x")
	require.Equal(t, exitUsage, code, out)
	var entries int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM audit_entries WHERE actor_id = 'command-line'`).Scan(&entries))
	require.Equal(t, 6, entries)
}

func TestSettingsOfTheDashboard(t *testing.T) {
	t.Parallel()
	var a amounts
	require.NoError(t, a.UnmarshalText([]byte("usd=500.00, jpy=50000")))
	require.Equal(t, amounts{"usd": 50000, "jpy": 50000}, a)
	for _, bad := range []string{"500", "usd", "usd=", "usd=5.001", "xxx=1", "usd=-1", "USD=1e3"} {
		require.ErrorContains(t, a.UnmarshalText([]byte(bad)), "write it like", bad)
	}
	require.NoError(t, dashboardConfig{TrustedProxies: []string{"10.0.0.0/8", "::1"}}.Validate())
	require.ErrorContains(t, dashboardConfig{TrustedProxies: []string{"proxy"}}.Validate(), "SHOP_TRUSTED_PROXIES")
	require.ErrorContains(t, dashboardConfig{SessionIdle: 2, SessionMax: 1}.Validate(), "SHOP_SESSION_IDLE")

	code, _, stderr := runShop(t, "web", "--database-url", "postgres://x", "--stripe-secret-key", "sk_test_x", "--stripe-publishable-key", "pk_test_x", "--sign-in-token", "letmein")
	require.Equal(t, exitUsage, code)
	require.Contains(t, stderr, "only a demo takes one")
	require.NotContains(t, stderr, "letmein")
}
