package admin_test

import (
	"net/url"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/apperr"
)

const (
	usersPath = "/admin/users"
	keysPath  = "/admin/api-keys"
)

// accessVersion increases by one with each new key, new user and change to a user.
func (f *fixture) accessVersion() int {
	return f.Count(`SELECT sum(epoch) + (SELECT count(*) FROM api_keys) FROM users`)
}

func TestDualApproval_LeavesUsersAndReadWriteKeysToTheCLI(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	root, adaPath := f.newUser("root", auth.Admin), usersPath+"/"+f.newUser("ada", auth.Operator).user.ID
	secret, key, err := f.auth.CreateKey(t.Context(), cli, "x", auth.KeyParams{Merchant: "acme"})
	require.NoError(t, err)
	before, revokePath := f.accessVersion(), keysPath+"/"+key.ID+"/revoke"

	for path, forms := range map[string][]url.Values{
		usersPath: {newForm("email", "n@example.com", "name", "N", "role", "viewer")},
		adaPath: {
			newForm("command", "role", "role", "admin"), newForm("command", "password"),
			newForm("command", "enable"), newForm("command", "disable"),
		},
		keysPath:   {newForm("merchant", "acme"), newForm("merchant", "acme", "read_only", "no")},
		revokePath: {newForm()},
	} {
		for _, form := range forms {
			root.post(path, with(form, "password", password)).want(403, "shop user", "shop apikey")
		}
	}
	require.Equal(t, before, f.accessVersion())
	_, err = f.auth.CheckKey(t.Context(), secret)
	require.NoError(t, err)
	require.Zero(t, root.get(usersPath).want(200, "shop user").count("main form"))

	page := root.get(keysPath).want(200, "shop apikey")
	require.Zero(t, page.count("form[action$=revoke]"))
	page = root.post(keysPath, page.form(keysPath, "merchant", "acme", "reason", "x", "password", password)).want(200)
	credential, err := f.auth.CheckKey(t.Context(), page.Find("#new-key").Text())
	require.NoError(t, err)
	require.True(t, credential.ReadOnly)
	root.post(page.Find("form[action$=revoke]").AttrOr("action", ""), newForm()).want(303)
}

func TestGrantingAccess_RequiresReauthentication(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t)
	root, adaPath := f.newUser("root", auth.Admin), usersPath+"/"+f.newUser("ada", auth.Viewer).user.ID
	for _, c := range []struct {
		path, prompt string
		form         url.Values
	}{
		{keysPath, "read-only API key for acme", newForm("merchant", "acme", "read_only", "yes")},
		{keysPath, "read-write API key for acme", newForm("merchant", "acme", "command", "disable")},
		{usersPath, "Add admin n@example.com", newForm("email", "n@example.com", "name", `N "w`, "role", "admin")},
		{adaPath, "Give the admin role to ada", newForm("command", "role", "role", "admin")},
		{adaPath, "Enable ada", newForm("command", "enable")},
		{adaPath, "Reset the password of ada", newForm("command", "password")},
	} {
		before := f.accessVersion()
		require.Equal(t, c.form, root.post(c.path, c.form).want(200, c.prompt).form(c.path))
		page := root.post(c.path, with(c.form, "password", "wrong")).wantInvalid("password")
		require.Equal(t, c.form, page.form(c.path))
		require.Equal(t, before, f.accessVersion(), c.prompt)

		for range 2 {
			require.Less(t, root.post(c.path, with(c.form, "password", password)).StatusCode, 400, c.prompt)
			require.Equal(t, before+1, f.accessVersion(), c.prompt)
		}
	}

	for range 5 {
		root.post(keysPath, newForm("merchant", "acme", "password", "guess")).want(422)
	}
	root.post(keysPath, newForm("merchant", "acme", "password", password)).want(429)
	root.post(adaPath, newForm("command", "disable")).want(303)
}

func TestSecrets_AreShownOnceAndNeverStored(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t)
	root, ada := f.newUser("root", auth.Admin), f.newUser("ada", auth.Viewer)
	submit := func(page, path, action string, fields ...string) (secret string) {
		form := with(root.get(page).form(path, fields...), "reason", "x", "password", password)
		root.post(path, with(form, "action_id", "")).want(400)
		for _, r := range append(root.postConcurrently(path, form), root.post(path, form).want(200, "If you missed")) {
			secret += r.want(200).Find(".copy-row code").Text()
		}
		require.Equal(t, 1, f.audited(action))
		require.NotContains(t, dbtest.Dump(t, f.Pool), secret)
		return secret
	}

	initial := submit(usersPath, usersPath, "user.add", "email", "new@example.com", "name", "New", "role", "viewer")
	f.browser().signIn("new@example.com", initial).want(303)
	reset := submit(usersPath, usersPath+"/"+ada.user.ID, "user.password", "command", "password")
	ada.signIn(ada.user.Email, reset).want(303)
	credential, err := f.auth.CheckKey(t.Context(), submit(keysPath, keysPath, "key.add", "merchant", "acme"))
	require.NoError(t, err)
	require.Equal(t, "acme", credential.Merchant)
	require.NotContains(t, dbtest.Dump(t, f.Pool), password)
}

func TestUserForms_RejectMistakesAndKeepInput(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t)
	root, ada := f.newUser("root", auth.Admin), f.newUser("ada", auth.Viewer)
	rootPath, adaPath := usersPath+"/"+root.user.ID, usersPath+"/"+ada.user.ID
	root.post(rootPath, newForm("command", "disable")).want(409, "last admin")
	root.post(rootPath, newForm("command", "password", "password", password)).want(422, "account page")
	root.post(usersPath+"/usr_missing", newForm("command", "disable")).want(404)

	page := root.post(adaPath, newForm("command", "role", "role", "viewer")).want(409, "already has the viewer role")
	require.Equal(t, "ticket 4711", page.Find("details[open] textarea").Text())

	duplicate := newForm("email", ada.user.Email, "name", "Ada", "role", "operator", "password", password)
	page = root.post(usersPath, duplicate).want(409, "already exists")
	require.Equal(t, []string{ada.user.Email, "Ada", "operator"},
		[]string{page.value("#email"), page.value("#name"), page.value("#role option[selected]")})
	root.post(usersPath, with(duplicate, "reason", " ")).want(422)

	disable := newForm("command", "disable")
	root.post(adaPath, disable).want(303)
	root.post(adaPath, with(disable, "command", "enable", "password", password)).want(409, "already submitted")
	ada.signIn(ada.user.Email, password).want(401)
}

func TestAPIKeys_ValidateAndRevoke(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t)
	root := f.newUser("root", auth.Admin)
	form := newForm("merchant", "acme", "read_only", "yes", "password", password)
	root.post(keysPath, with(form, "reason", "")).want(422)
	page := root.post(keysPath, with(form, "merchant", "Acme")).want(422)
	require.Equal(t, "Acme", page.value("#merchant"))
	require.Equal(t, "yes", page.value("[name=read_only][checked]"))
	pattern := regexp.MustCompile("^(?:" + page.Find("#merchant").AttrOr("pattern", "") + ")$")
	for _, name := range []string{"acme", "7", "a--1-", "Acme", "-acme", "acme prints", "é", ""} {
		require.Equal(t, auth.CheckMerchant(name) == nil, pattern.MatchString(name), name)
	}

	page = root.post(keysPath, form).want(200)
	secret := page.Find("#new-key").Text()
	credential, err := f.auth.CheckKey(t.Context(), secret)
	require.NoError(t, err)
	require.True(t, credential.ReadOnly)
	for _, r := range root.postConcurrently(keysPath+"/"+credential.ID+"/revoke", url.Values{"reason": {"leaked"}}) {
		r.want(303)
	}
	_, err = f.auth.CheckKey(t.Context(), secret)
	require.Equal(t, apperr.Unauthorized, apperr.KindOf(err))
	require.Equal(t, []int{1, 1}, []int{f.audited("key.add"), f.audited("key.revoke")})
	root.post(keysPath+"/key_missing/revoke", newForm()).want(404)
}
