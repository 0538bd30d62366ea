package web_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
)

func init() { auth.UseMinimumHashCost() }

func TestDashboard_RequiresSignIn(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	d.addReceipt()
	paths := []string{
		"/admin", "/admin/api/overview", "/admin/events", "/admin/receipts/1/preview", "/admin/orders.csv",
	}
	details := []string{"operations/" + string(d.charge), "orders/1001", "outbox/1", "receipts/1", "inspector"}
	for _, page := range append(details, dashboardLists...) {
		paths = append(paths, "/admin/"+page, "/admin/api/"+page)
	}

	anonymous := d.site.visitor()
	for _, path := range paths {
		resp, body := anonymous.read(path)
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode, path)
		require.NotRegexp(t, "pi_known|req_known|ada@example.com|"+d.order.PublicID, string(body), path)
		if strings.HasPrefix(path, "/admin/api/") {
			require.Contains(t, resp.Header.Get("Content-Type"), "application/problem+json", path)
		}
	}
}

// crawl follows every dashboard link and calls visit with each response. doc is nil for JSON and CSV.
func (d *dashboard) crawl(queue []string, visit func(path, body string, doc *goquery.Document)) {
	d.t.Helper()
	seen := map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		path, _, _ := strings.Cut(queue[0], "#")
		if seen[path] || strings.HasPrefix(path, "/admin/jobs") {
			continue
		}
		seen[path] = true
		require.Less(d.t, len(seen), 2000, "links must not multiply")

		resp, body := d.read(path)
		require.Less(d.t, resp.StatusCode, 500, "%s: %s", path, body)
		if !strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
			visit(path, string(body), nil)
			continue
		}
		doc, err := goquery.NewDocumentFromReader(bytes.NewReader(body))
		require.NoError(d.t, err)
		visit(path, string(body), doc)
		for _, link := range doc.Find(`a[href^="/admin"], iframe`).EachIter() {
			queue = append(queue, link.AttrOr("href", link.AttrOr("src", "")))
		}
	}

	want := []string{"account", "inspector", "receipts/1/preview"}
	for _, list := range append([]string{"audit", "approvals", "users", "api-keys"}, dashboardLists...) {
		want = append(want, list, list+".csv", "api/"+list)
	}
	for _, path := range want {
		require.True(d.t, seen["/admin/"+path], "no link to %s", path)
	}
}

func TestDashboard_EscapesUntrustedText(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withEveryTable()
	start := []string{
		"/admin/operations?q=" + url.QueryEscape(hostile),
		"/admin/operations?error=" + url.QueryEscape(hostile),
		"/admin/inspector?kind=charge&identity=" + url.QueryEscape(fmt.Sprintf("%q", hostile)),
	}
	executable := regexp.MustCompile(`(?i)^(on|(href|src|action)=\s*javascript:)`)

	shown := 0
	d.crawl(start, func(path, _ string, doc *goquery.Document) {
		if doc == nil {
			return
		}
		require.Zero(t, doc.Find(`script:not([src^="/assets/"]), img:not([src^="data:"])`).Length(), path)
		for _, node := range doc.Find("*").Nodes {
			for _, attr := range node.Attr {
				if executable.MatchString(attr.Key + "=" + attr.Val) {
					t.Errorf("%s has <%s %s=%q>", path, node.Data, attr.Key, attr.Val)
				}
			}
		}
		if strings.Contains(doc.Text(), "onerror=alert(1)") {
			shown++
		}
	})
	require.Greater(t, shown, 20, "the hostile text must be displayed")
}

func TestDashboard_RevealsNoSecrets(t *testing.T) {
	t.Parallel()
	d, ctx := newDashboard(t).withEveryTable(), t.Context()
	const password = "correct horse battery"
	root := auth.Actor{ID: "command-line", Name: "command line", Role: auth.Admin}
	user, err := d.auth.AddUser(ctx, root, "hired",
		auth.NewUser{Email: "ada@shop.example", Name: "Ada", Role: auth.Admin, Password: password})
	require.NoError(t, err)
	totp, err := d.auth.EnrollTOTP(ctx, user)
	require.NoError(t, err)
	apiKey, _, err := d.auth.CreateKey(ctx, root, "new merchant", auth.KeyParams{Merchant: "acme"})
	require.NoError(t, err)

	secrets := []string{
		password, "$argon2id", totp.Secret(), apiKey, "link-for-admin", "_secret_", "sk_test", "whsec_",
		"hiddenhidden", "aGlkZGVu", "68696464656e", // the endpoint's secret as text, base64 and hex
	}
	adminURL, err := url.Parse(d.url + "/admin")
	require.NoError(t, err)
	require.NotEmpty(t, d.client.Jar.Cookies(adminURL))
	for _, cookie := range d.client.Jar.Cookies(adminURL) {
		// These two only lead to the order page, which the dashboard links to anyway.
		if cookie.Name != "last_order" && cookie.Name != "last_checkout" {
			secrets = append(secrets, cookie.Value)
		}
	}
	for _, sql := range []string{
		`SELECT password_hash FROM users WHERE password_hash IS NOT NULL`,
		`SELECT key_hash FROM api_keys WHERE merchant = 'acme'`,
		`SELECT token_hash FROM sign_in_links`,
		`SELECT token FROM sessions`,
	} {
		var secret string
		require.NoError(t, d.pool.QueryRow(ctx, sql).Scan(&secret), sql)
		secrets = append(secrets, secret)
	}

	d.crawl([]string{"/admin"}, func(path, body string, _ *goquery.Document) {
		for _, secret := range secrets {
			require.False(t, strings.Contains(body, secret), "%s reveals %q", path, secret)
		}
	})
}

func TestDashboard_EscapesCSVFormulas(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	d.exec(`UPDATE orders SET name = '=HYPERLINK("http://x")'`)
	_, rows := d.csv("/admin/orders.csv")
	require.Contains(t, rows[0], `'=HYPERLINK("http://x")`)

	d.exec(`UPDATE orders SET name = 'Ada;=1+1;'`)
	_, rows = d.csv("/admin/orders.csv")
	require.Contains(t, rows[0], "Ada;'=1+1;")
}

// An ignored filter would make an export include everything.
func TestDashboard_RejectsInvalidFilters(t *testing.T) {
	t.Parallel()
	d := newDashboard(t).withSampleData()
	for _, list := range []string{
		"operations?state=bogus", "operations?sort=bogus&kind=charge", "operations?stat=stuck", "operations?after=x",
		"operations?limit=abc", "operations?limit=0", "operations?subject=merchant", "operations?age=30s&state=done",
		"payments?order=abc", "orders?after=-1", "replays?after=x", "outbox?status=lost",
	} {
		name := list[strings.Index(list, "?")+1 : strings.Index(list, "=")]
		resp, body := d.read("/admin/api/" + list)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, list)
		require.Contains(t, string(body), `"field":"`+name+`"`, list)
		if name == "limit" {
			continue // applies only to JSON
		}

		resp, doc := d.get("/admin/" + list)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, list)
		require.Contains(t, doc.Find(".notice").Text(), "Invalid filter", list)
		require.Zero(t, doc.Find("tbody tr").Length(), list)
		resp, _ = d.read("/admin/" + strings.Replace(list, "?", ".csv?", 1))
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, list)
	}

	// URL.Query silently drops these parameters.
	for _, path := range []string{"operations.csv?error=50%", "operations?error=a;b", "api/operations?error=a;b"} {
		resp, _ := d.read("/admin/" + path)
		require.Equal(t, http.StatusBadRequest, resp.StatusCode, path)
	}
}
