package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/demouser"
	"shop/internal/dev/devweb"
	"shop/internal/payments"
	"shop/internal/web"
	"shop/templates/lab"
)

func TestHandler_SetsSecurityHeaders(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	for _, path := range []string{"/", "/cart", "/products/enamel-mug", "/unknown", "/admin", "/dev/stories"} {
		resp, doc := v.get(path)
		csp := resp.Header.Get("Content-Security-Policy")
		require.Regexp(t, "default-src 'self';.*frame-ancestors 'none'", csp, path)
		require.NotContains(t, csp, "unsafe", path)
		require.Equal(t, "nosniff", resp.Header.Get("X-Content-Type-Options"), path)
		require.NotEmpty(t, resp.Header.Get("Request-Id"), path)
		for _, asset := range doc.Find("link[href], script[src], img[src]").EachIter() {
			require.Regexp(t, "^/[^/]", asset.AttrOr("href", asset.AttrOr("src", "")), path)
		}
	}
}

func TestHandler_ServesHeadLikeGet(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	for path, status := range map[string]int{
		"/": 200, "/assets/app.css": 200, "/unknown": 404, "/admin": 401, "/orders/ord_x/events": 405,
		"/cart/items": 303, "/cart/items/update": 303, "/orders/ord_x/pay": 303,
	} {
		resp, _ := v.roundTrip(http.MethodHead, path, "", nil)
		require.Equal(t, status, resp.StatusCode, path)
	}
}

func TestHandler_CompressesPagesButNotJSON(t *testing.T) {
	t.Parallel()
	v := newSite(t).operator()
	order := v.buy()
	download := func(path string) (encoding string, size int) {
		resp, body := v.roundTrip(http.MethodGet, path, "", http.Header{"Accept-Encoding": {"gzip, br"}})
		return resp.Header.Get("Content-Encoding"), len(body)
	}

	for _, path := range []string{"/", order, "/admin", "/admin/operations/" + string(v.planCharge())} {
		encoding, total := download(path)
		require.Equal(t, "gzip", encoding, path)
		for _, asset := range v.open(path).Find(`[href^="/assets/"], [src^="/assets/"]`).EachIter() {
			_, size := download(asset.AttrOr("href", asset.AttrOr("src", "")))
			total += size
		}
		require.Less(t, total, 100<<10, "%s with its assets", path)
	}
	for _, path := range []string{"/api/openapi.json", "/admin/api/operations"} {
		encoding, _ := download(path)
		require.Empty(t, encoding, path)
	}
}

func TestHandler_FormatsErrorsByPath(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	operator := s.operator()
	for _, path := range []string{"/admin/orders/7", "/admin/unknown"} {
		resp, doc := operator.get(path)
		require.Equal(t, http.StatusNotFound, resp.StatusCode, path)
		require.NotZero(t, doc.Find("nav.side a").Length(), path)
		require.Equal(t, "/admin", doc.Find("main a.button").AttrOr("href", ""), path)
	}
	_, doc := s.visitor().get("/admin/unknown")
	require.Zero(t, doc.Find("nav.side").Length(), "no navigation without a session")

	resp, _ := s.visitor().get("/api/v1/unknown")
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
	require.Equal(t, "application/problem+json", resp.Header.Get("Content-Type"))
}

func TestHandler_SignInLinkWorksOnce(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	user, err := demouser.Add(t.Context(), v.pool, "olga@example.com", "Olga", auth.Operator)
	require.NoError(t, err)
	require.NoError(t, demouser.AddLink(t.Context(), v.pool, "valid", user, time.Hour))
	require.NoError(t, demouser.AddLink(t.Context(), v.pool, "expired", user, 0))
	v.buy()
	const link = "/admin/sign-in?token="
	operation := "/admin/operations/" + string(v.planCharge())
	requireDenied := func(paths ...string) {
		t.Helper()
		for _, path := range paths {
			resp, doc := v.get(path)
			require.Equal(t, http.StatusUnauthorized, resp.StatusCode, path)
			require.NotContains(t, doc.Text(), "1001", path)
		}
	}

	v.roundTrip(http.MethodHead, link+"valid", "", nil) // a link preview
	requireDenied(link+"wrong", link+"expired", "/admin", "/admin/operations", operation)

	resp, _ := v.get(link + "valid")
	require.Regexp(t, "HttpOnly.*SameSite=Lax", resp.Header.Get("Set-Cookie"))
	require.Contains(t, v.open(operation).Text(), "1001")

	v.location(v.post("/admin/sign-out", nil))
	requireDenied(link+"valid", operation)
}

func TestHandler_APIPlacesOneOrderPerKey(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	require.NoError(t, v.auth.AddKey(t.Context(), "shop_k", "demo"))
	const valid = `{"email":"ada@example.com","name":"Ada","lines":[{"sku":"enamel-mug","quantity":2}],
		"payment_method":"pm_card_visa"}`
	// place sends a valid request, after replacing old with new in its headers and body.
	place := func(old, new string) (*http.Response, []byte) {
		edit := strings.NewReplacer(old, new).Replace
		header := http.Header{"Authorization": {edit("Bearer shop_k")}, "Idempotency-Key": {edit("key1")}}
		return v.roundTrip(http.MethodPost, "/api/v1/orders", edit(valid), header)
	}

	for _, c := range []struct {
		old, new string
		status   int
	}{
		{"shop_k", "wrong", 401},
		{"key1", "", 400},
		{"key1", strings.Repeat("k", 256), 400},
		{"}", "", 400},
		{"Ada", "caf\xe9", 400},
		{"Ada", `A\u0000`, 400},
		{`"Ada"`, `"Ada","name":"Eve"`, 400},
		{`"Ada"`, strings.Repeat("[", 9000) + strings.Repeat("]", 9000), 400},
		{"Ada", strings.Repeat("x", 100<<10), 413},
		{"name", "unknown", 422},
		{"enamel-mug", "gold-bar", 422},
		{":2", ":1.5", 422},
		{"@example.com", "@", 422},
		{"pm_card_visa", "4242", 422},
		{"card_visa", "/../x", 422},
		{"card_visa", strings.Repeat("x", 5000), 422},
	} {
		resp, body := place(c.old, c.new)
		require.Equal(t, c.status, resp.StatusCode, "%.30q: %s", c.new, body)
		require.Contains(t, string(body), `"request_id"`)
		require.NotContains(t, string(body), "Go struct")
	}
	require.Zero(t, v.rows())

	var wg sync.WaitGroup
	for range 20 {
		wg.Go(func() { place("", "") })
	}
	wg.Wait()
	resp, _ := place("", "")
	require.Equal(t, http.StatusCreated, resp.StatusCode)
	require.Equal(t, "true", resp.Header.Get("Idempotent-Replayed"))
	resp, _ = place(":2", ":3")
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Equal(t, [3]int{1, 1, 1}, v.rows())
}

// https://github.com/woocommerce/woocommerce-gateway-stripe/issues/3326
// https://github.com/bnomei/klub/issues/5
// https://github.com/monetr/monetr/pull/3093
func TestStripeWebhook_StoresSignedEventsOnce(t *testing.T) {
	t.Parallel()
	s, now := newSite(t), time.Now()
	event := func(id string, padding int) []byte {
		return fmt.Appendf(nil, `{ "id": %q, "object":"event", "type":"payment_intent.succeeded", %s
			"api_version":"2023-10-16", "data":{"object":{"id":"pi_1","object":"payment_intent"}}}`,
			id, strings.Repeat(" ", padding))
	}
	requireStatus := func(want int, body []byte, secret string, signedAt time.Time) {
		t.Helper()
		status, _ := s.deliver(body, secret, signedAt)
		require.Equal(t, want, status)
	}

	requireStatus(400, event("evt_1", 0), "whsec_other", now)
	requireStatus(400, event("evt_1", 0), "whsec_a", now.Add(-time.Hour))
	requireStatus(400, event("evt_1", 0), "whsec_a", now.Add(time.Hour))
	requireStatus(400, []byte(`[1,2]`), "whsec_a", now)
	requireStatus(413, event("evt_1", 512<<10), "whsec_a", now)
	require.Zero(t, s.rows())

	for _, secret := range []string{"whsec_a", "whsec_b", "whsec_a"} {
		requireStatus(200, event("evt_1", 0), secret, now)
	}
	requireStatus(200, event("evt_2", 64<<10), "whsec_a", now)
	require.Equal(t, 2, s.countRows(`operations WHERE kind = $1`, payments.EventKind))
}

func TestStories_OnlyEmailsAllowInlineStyles(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	links := v.open("/dev/stories").Find("main a[href^='/dev/stories/']")
	require.Greater(t, links.Length(), 30)
	for _, link := range links.EachIter() {
		v.open(link.AttrOr("href", ""))
	}

	resp, _ := v.get("/dev/stories/email-refund")
	require.Contains(t, resp.Header.Get("Content-Security-Policy"), "default-src 'none'; style-src 'unsafe-inline'")
	require.NotContains(t, resp.Header.Get("Content-Security-Policy"), "script-src")
	resp, doc := v.get("/dev/stories/checkout-default")
	require.NotContains(t, resp.Header.Get("Content-Security-Policy"), "unsafe-inline")
	require.Equal(t, "pk_test_x", doc.Find("[data-publishable-key]").AttrOr("data-publishable-key", ""))
	require.Equal(t, "2023-10-16", doc.Find("#payment").AttrOr("data-api-version", ""))
}

func withDemoBar(c *web.Config) { c.Middleware = append(c.Middleware, devweb.MarkDemo(lab.BarLinks{})) }

func TestDemoBar_AppearsOnlyInDemo(t *testing.T) {
	t.Parallel()
	for demo, s := range map[bool]*site{true: newSite(t, withDemoBar), false: newSite(t, withoutDemo)} {
		v := s.visitor()
		for _, path := range []string{"/", "/admin", "/missing"} {
			_, page := v.get(path)
			require.Equal(t, demo, page.Find(".demo-bar").Length() == 1, path)
			require.Equal(t, demo, page.Find(`footer:contains("Demo")`).Length() == 1, path)
		}
		_, page := v.get("/admin")
		require.Equal(t, demo, page.Find("#demo-sign-in").Length() == 1)
	}
}

func TestDemo_OffersScenariosOnlyWithLab(t *testing.T) {
	t.Parallel()
	v := newSite(t, withDemoBar).operator()
	require.Zero(t, v.open("/admin/operations").Find(`a[href^="/lab"]`).Length())
	v = newSite(t, func(c *web.Config) { c.Dashboard.List = devweb.OfferScenario }).operator()
	require.Equal(t, 1, v.open("/admin/operations").Find(`a[href="/lab/try/lost-response"]`).Length())
}
