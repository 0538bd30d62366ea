package admin_test

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
)

func decisionForm(decision string) url.Values {
	return url.Values{"decision": {decision}, "reason": {"confirmed by phone"}, "password": {password}}
}

func grantForm(pairs ...string) url.Values { return with(newForm(pairs...), "password", password) }

func (b *browser) userPath() string { return usersPath + "/" + b.user.ID }

// accessVersion increases by one with each new key, new user and change to a user.
func (f *fixture) accessVersion() int {
	return f.Count(`SELECT sum(epoch) + (SELECT count(*) FROM api_keys) FROM users`)
}

func TestGrants_NeedApproval(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	root, bob := f.newUser("root", auth.Admin), f.newUser("bob", auth.Admin)
	ada, eve := f.newUser("ada", auth.Viewer), f.newUser("eve", auth.Operator)
	root.post(eve.userPath(), newForm("command", "disable")).want(303)
	signsIn := func(email string) func(string) {
		return func(secret string) { f.browser().signIn(email, secret).want(303) }
	}

	for _, c := range []struct {
		path, access string
		form         url.Values
		checkSecret  func(string)
	}{
		{ada.userPath(), "operator role for ada@", grantForm("command", "role", "role", "operator"), nil},
		{ada.userPath(), "admin role for ada@", grantForm("command", "role", "role", "admin"), nil},
		{eve.userPath(), "operator role for eve@", grantForm("command", "enable", "role", "viewer"), nil},
		{eve.userPath(), "operator role for eve@", grantForm("command", "password"), signsIn(eve.user.Email)},
		{usersPath, "admin role for n@", grantForm("email", "n@a.io", "name", "N", "role", "admin"), signsIn("n@a.io")},
		{keysPath, "read-write API key for acme", grantForm("merchant", "acme"), func(secret string) {
			_, err := f.auth.CheckKey(t.Context(), secret)
			require.NoError(t, err)
		}},
	} {
		before := f.accessVersion()
		request := root.post(c.path, c.form).redirect()
		require.Equal(t, request, root.post(c.path, c.form).redirect())
		bob.get(request).want(200, c.access, "Pending approval")
		root.post(request, decisionForm("approve")).want(403)
		root.post(request, decisionForm("complete")).want(409)
		require.Equal(t, before, f.accessVersion(), c.access)

		require.Equal(t, request, bob.post(request, decisionForm("approve")).redirect())
		if c.checkSecret != nil {
			root.get("/admin/approvals").want(200, c.access, "awaiting the requester")
			bob.post(request, decisionForm("complete")).want(403)
			form := root.post(request, root.get(request).form(request)).want(200).form(request, "password", password)
			require.Equal(t, before, f.accessVersion(), c.access)

			var secret string
			for _, r := range root.postConcurrently(request, form) {
				secret += r.want(200).Find(".copy-row code").Text()
			}
			c.checkSecret(secret)
			require.NotContains(t, dbtest.Dump(t, f.Pool), secret)
		}
		require.Zero(t, root.post(request, decisionForm("complete")).count(".copy-row code"))
		require.Equal(t, before+1, f.accessVersion(), c.access)
		root.get("/admin/approvals").want(200, "No pending approvals")
	}
	require.Equal(t, 1, f.audited("key.add"), "the dry run must leave no audit entry")
}

func TestGrants_ReadOnlyAccessAndDemotionNeedNoApproval(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	root, ada := f.newUser("root", auth.Admin), f.newUser("ada", auth.Admin)
	before := f.accessVersion()
	root.post(ada.userPath(), grantForm("command", "role", "role", "operator"))
	root.post(ada.userPath(), grantForm("command", "role", "role", "viewer"))
	root.post(ada.userPath(), grantForm("command", "password"))
	root.post(usersPath, grantForm("email", "n@example.com", "name", "N", "role", "viewer"))
	root.post(keysPath, grantForm("merchant", "acme", "read_only", "yes"))
	require.Equal(t, before+5, f.accessVersion())
}

func TestGrants_RejectOutdatedRequests(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	root, bob, ada := f.newUser("root", auth.Admin), f.newUser("bob", auth.Operator), f.newUser("ada", auth.Viewer)
	decided := func(decision, path string, pairs ...string) string {
		return bob.post(root.post(path, grantForm(pairs...)).redirect(), decisionForm(decision)).redirect()
	}

	// The admin takes over the account while its promotion is pending.
	promotion := root.post(ada.userPath(), grantForm("command", "role", "role", "operator")).redirect()
	root.post(ada.userPath(), grantForm("command", "password")).want(200)
	bob.post(promotion, decisionForm("approve")).want(409, "has changed")

	decided("approve", ada.userPath(), "command", "role", "role", "operator")
	reset := decided("approve", ada.userPath(), "command", "password")
	decided("approve", ada.userPath(), "command", "role", "role", "admin")
	root.post(reset, decisionForm("complete")).want(409, "has changed")

	root.post(decided("reject", keysPath, "merchant", "acme"), decisionForm("complete")).want(409)

	expired := decided("approve", keysPath, "merchant", "acme")
	f.Exec(`UPDATE approval_requests SET complete_by = complete_by - interval '24 hours'`)
	root.get(expired).want(200, "Request expired")
	root.post(expired, decisionForm("complete")).want(409)

	key := decided("approve", keysPath, "merchant", "acme")
	require.NoError(t, f.auth.SetRole(t.Context(), cli, "demoted", root.user.ID, auth.Operator))
	f.newSession(root.user).post(key, decisionForm("complete")).want(409, "no longer an admin")
	require.Zero(t, f.Count(`SELECT count(*) FROM api_keys`))
}
