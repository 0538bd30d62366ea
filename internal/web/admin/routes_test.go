package admin_test

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/alerts"
)

var routeParam = regexp.MustCompile(`[:*]\w+`)

func matchesRoute(route gin.RouteInfo, path string) bool {
	return regexp.MustCompile("^" + routeParam.ReplaceAllString(route.Path, "[^/]+") + "$").MatchString(path)
}

func TestRoutes_EnforceRoles(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t)
	var users []*browser
	for _, role := range auth.Roles {
		users = append(users, f.newUser(string(role), role))
	}

	for _, route := range f.router.Routes() {
		path, required := routeParam.ReplaceAllString(route.Path, "1"), auth.Operator
		switch {
		case strings.HasPrefix(path, "/admin/sign-"):
			continue
		case route.Method == http.MethodGet || strings.HasPrefix(path, "/admin/account/"):
			required = auth.Viewer
		case strings.HasPrefix(path, "/admin/users") || strings.HasPrefix(path, "/admin/api-keys"):
			required = auth.Admin
		}

		require.NotContains(t, f.browser().do(route.Method, path, nil).want(401).raw, "viewer@example.com")
		for _, b := range users {
			r := b.do(route.Method, path, nil)
			if !b.user.Role.Covers(required) {
				r.want(403)
				continue
			}
			require.NotContains(t, []int{401, 403, 500}, r.StatusCode, "%s %s as %s", route.Method, path, b.user.Role)
		}
	}
}

func TestRoutes_RejectCrossOriginForms(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, path := f.newUser("ada", auth.Admin), f.stuckEvent()+"/actions/retry"
	for _, header := range [][]string{
		{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", "https://evil.example"},
	} {
		ada.post(path, newForm(), header...).want(403)
		ada.post("/admin/sign-in", newForm("email", ada.user.Email, "password", password), header...).want(403)
	}
	require.Zero(t, f.audited("retry"))
}

func TestRoutes_PagesHaveJSONAndLiveUpdates(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada, routes := f.newUser("ada", auth.Admin), f.router.Routes()
	exempt := regexp.MustCompile(
		`^/admin($|/api/|/sign-in|/events|/jobs|/users/|/alerts/|/receipts/:id/)|\.csv$`)
	for _, route := range routes {
		if route.Method != http.MethodGet || exempt.MatchString(route.Path) {
			continue
		}
		jsonPath := strings.Replace(route.Path, "/admin", "/admin/api", 1)
		require.True(t, slices.ContainsFunc(routes, func(r gin.RouteInfo) bool { return r.Path == jsonPath }), jsonPath)
		if !regexp.MustCompile(`:|account|inspector`).MatchString(route.Path) {
			require.NotZero(t, ada.get(route.Path).count("main [data-live]"), route.Path)
		}
	}
}

func TestRoutes_EveryFormIsReachable(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	root := f.newUser("root", auth.Admin)
	f.addOrphan()
	_, err := f.Settle(f.IntentID(f.owed(500)), 0)
	require.NoError(t, err)
	f.addStuckCharges(1, 2, "permission_denied")
	require.NoError(t, alerts.Raise(t.Context(), f.Pool, alerts.Alert{Code: "test"}))
	root.post(refundURL(f.Paid()), newForm("amount", "15")).want(303)
	root.post("/admin/api-keys", newForm("merchant", "acme", "read_only", "yes", "password", password)).want(200)
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)

	// The forms for users exist only without dual approval.
	var forms []string
	users := newFixtureWithoutApproval(t).newUser("root", auth.Admin).get(usersPath)
	for _, form := range users.Find("form").EachIter() {
		forms = append(forms, form.AttrOr("action", ""))
	}
	pages, notPages := []string{"/admin"}, regexp.MustCompile(`\.csv|^/admin/(api|jobs)/`)
	for i := 0; i < len(pages); i++ {
		page := root.get(pages[i]).want(200)
		for _, form := range page.Find("form[method=post]").EachIter() {
			forms = append(forms, form.AttrOr("action", ""))
		}
		for _, link := range page.Find("a[href^='/admin']").EachIter() {
			href, _, _ := strings.Cut(link.AttrOr("href", ""), "#")
			if !notPages.MatchString(href) && !slices.Contains(pages, href) {
				pages = append(pages, href)
			}
		}
	}

	for _, route := range f.router.Routes() {
		if route.Method != http.MethodPost || regexp.MustCompile(`sign-in|/totp/|/jobs/`).MatchString(route.Path) {
			continue
		}
		require.True(t, slices.ContainsFunc(forms, func(s string) bool { return matchesRoute(route, s) }), route.Path)

		// Submitting it while signed out must lead back to a page.
		next := f.browser().post(routeParam.ReplaceAllString(route.Path, "1"), nil).value("[name=next]")
		require.True(t, slices.ContainsFunc(f.router.Routes(), func(r gin.RouteInfo) bool {
			return r.Method == http.MethodGet && matchesRoute(r, next)
		}), next)
	}
}

func TestLists_PaginateAndExport(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Viewer)
	f.Exec(`
		CREATE VIEW ids AS SELECT translate(left(md5(n::text), 26), '0189', 'wxyz') AS id FROM generate_series(1, 57) n;
		INSERT INTO users (id, email, name, role) SELECT 'usr_' || id, id, id, 'viewer' FROM ids LIMIT 56;
		INSERT INTO api_keys (key_hash, merchant) SELECT id, 'acme' FROM ids;
		INSERT INTO approval_requests (id, action, op_key, subject_type, subject_id, amount, currency, reason,
			requested_by, requested_name)
		SELECT 'act_' || id, 'refund', '', 'order', '1', 100, 'usd', 'x', '', '' FROM ids`)

	for _, path := range []string{"/admin/users", "/admin/api-keys", "/admin/approvals"} {
		first := ada.json(path + "?limit=50")
		require.Len(t, ada.json(path + "?after=" + first["next"].(string))["data"], 7, path)
		require.Equal(t, 58, strings.Count(ada.get(path+".csv").raw, "\n"), path)
		ada.get(strings.Replace(path, "/admin", "/admin/api", 1) + "?after=invalid").want(422)
		if path != "/admin/users" {
			require.Equal(t, 7, ada.get(ada.get(path).href("a[rel=next]")).count("tbody tr"), path)
		}
	}
	require.Contains(t, ada.get("/admin/audit").Find("nav.side a[href='/admin/approvals']").Text(), "57")
}

func TestNavigation_ShowsApprovalsOnlyIfInUse(t *testing.T) {
	t.Parallel()
	const link = "nav.side a[href='/admin/approvals']"
	require.Equal(t, 1, newFixture(t).newUser("ada", auth.Viewer).get("/admin/audit").count(link))

	f := newFixtureWithoutApproval(t)
	ada := f.newUser("ada", auth.Viewer)
	require.Zero(t, ada.get("/admin/audit").count(link))
	f.Exec(`
		INSERT INTO approval_requests (id, action, op_key, subject_type, subject_id, amount, currency, reason,
			requested_by, requested_name)
		VALUES ('act_1', 'refund', '', 'order', '1', 100, 'usd', 'damaged', 'usr_1', 'Bob')`)
	require.Equal(t, 1, ada.get("/admin/audit").count(link))
}
