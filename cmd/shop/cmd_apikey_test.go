package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/apperr"
)

func TestAPIKeyCommands(t *testing.T) {
	t.Parallel()
	pool, url := dbtest.Open(t)
	keys := auth.NewStore(pool)
	shop := func(args ...string) (code int, stdout, stderr string) {
		t.Helper()
		return runShop(t, append([]string{"apikey"}, append(args, "--database-url", url)...)...)
	}
	list := func() string {
		t.Helper()
		code, out, problem := shop("list")
		require.Equal(t, exitOK, code, problem)
		return out
	}

	code, out, talk := shop("add", "--merchant", "acme-prints")
	require.Equal(t, exitOK, code, talk)
	require.Regexp(t, `^shop_[a-z2-7]{26}\n$`, out, "a script takes the key alone from standard output")
	secret := strings.TrimSpace(out)
	id := regexp.MustCompile(`key_[a-z0-9]+`).FindString(talk)
	require.NotEmpty(t, id, talk)
	require.NotContains(t, talk, secret)
	require.NotContains(t, list(), secret, "it is shown once")
	require.Regexp(t, id+` +acme-prints +`+secret[len(secret)-4:]+` +read and write +\S+ +never +no`, list())
	// Nowhere in the database, not in the audit log either.
	var rows string
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT coalesce((SELECT jsonb_agg(k) FROM api_keys k), '[]') || coalesce((SELECT jsonb_agg(a) FROM audit_entries a), '[]')::jsonb`).Scan(&rows))
	require.Contains(t, rows, id)
	require.NotContains(t, rows, secret)
	require.NotContains(t, rows, strings.TrimPrefix(secret, "shop_"))

	who, err := keys.CheckKey(t.Context(), secret)
	require.NoError(t, err)
	require.Equal(t, auth.Credential{ID: id, Merchant: "acme-prints"}, who)
	require.Regexp(t, id+` +acme-prints +\S+ +read and write +\S+ +20\S+Z +no`, list(), "the list says when it was used last")

	code, out, talk = shop("add", "--merchant", "acme-prints", "--read-only", "--reason", "for the accountant")
	require.Equal(t, exitOK, code, talk)
	who, err = keys.CheckKey(t.Context(), strings.TrimSpace(out))
	require.NoError(t, err)
	require.True(t, who.ReadOnly)
	require.Regexp(t, `acme-prints +\S+ +read +2`, list())
	code, out, _ = shop("list", "--merchant", "nobody")
	require.Equal(t, exitOK, code)
	require.NotContains(t, out, "key_")

	for range 2 { // again changes nothing
		code, out, talk = shop("revoke", id, "--reason", "leaked")
		require.Equal(t, exitOK, code, talk)
		require.Contains(t, out, "The key "+id+" of acme-prints was revoked at 20")
	}
	_, err = keys.CheckKey(t.Context(), secret)
	require.Equal(t, apperr.Unauthorized, apperr.KindOf(err), "a revoked key opens nothing")
	require.Regexp(t, id+` .* 20\S+Z +20\S+Z\n`, list())

	var entries, leaked int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*), count(*) FILTER (WHERE reason = 'leaked') FROM audit_entries WHERE actor_id = 'command-line'`).Scan(&entries, &leaked))
	require.GreaterOrEqual(t, entries, 3)
	require.NotZero(t, leaked)
}

func TestAPIKeyCommandsSayWhatIsWrong(t *testing.T) {
	t.Parallel()
	_, url := dbtest.Open(t)
	for name, c := range map[string]struct {
		args []string
		code int
		says []string
	}{
		"no merchant":     {[]string{"add"}, exitUsage, []string{"--merchant"}},
		"a bad name":      {[]string{"add", "--merchant", "Acme Prints"}, exitFailed, []string{`"Acme Prints"`, "lower-case", "acme-prints"}},
		"an empty name":   {[]string{"add", "--merchant", ""}, exitFailed, []string{`""`, "acme-prints"}},
		"nobody's key":    {[]string{"revoke", "key_nobody"}, exitFailed, []string{"key_nobody"}},
		"the key itself":  {[]string{"revoke", "shop_aaaaaaaaaaaaaaaaaaaaaaaaaa"}, exitFailed, []string{"no API key"}},
		"no key":          {[]string{"revoke"}, exitUsage, []string{"id"}},
		"an unknown flag": {[]string{"add", "--merchant", "acme", "--writeonly"}, exitUsage, []string{"--writeonly"}},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, problem := runShop(t, append([]string{"apikey"}, append(c.args, "--database-url", url)...)...)
			require.Equal(t, c.code, code, problem)
			require.Empty(t, out)
			for _, want := range c.says {
				require.Contains(t, problem, want)
			}
		})
	}
	code, _, problem := runShop(t, "apikey", "list", "--database-url", "mysql://x")
	require.Equal(t, exitUsage, code, problem)
	require.Contains(t, problem, "postgres://")
}
