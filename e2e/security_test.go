//go:build slow

package e2e

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The test takes every path that handles a secret, and then searches pages, emails, logs and tables.
//
// https://github.com/dj-stripe/dj-stripe/issues/2124
func TestSecrets_NeverLeak(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	c := d.client(t)
	scan := func(path string) {
		t.Helper()
		r := c.get(path)
		require.Equal(t, http.StatusOK, r.status, path)
		require.NoError(t, findSecret(path, fmt.Sprint(r.header, r.body), passwordHashPrefix))
	}
	buy := func(method string, quantity int) order {
		form := c.checkoutForm("linen-apron", quantity)
		form.Set("payment_method", method)
		scan("/cart")
		scan("/checkout")
		scan(c.location(c.post("/checkout", form)))
		return d.onlyOrder(t, form.Get("email"))
	}

	email, password := d.addViewer(t)
	require.Equal(t, 1, d.count(t, `users WHERE email = $1 AND password_hash ^@ $2`, email, passwordHashPrefix))
	c.location(d.client(t).post("/admin/sign-in", url.Values{"email": {email}, "password": {password}}))
	c.get(d.AdminLoginURL) // sends the token that the scan looks for
	c.location(c.get(d.signInURL(t)))

	declines := map[order]int{}
	for i, fault := range []string{"unauthorized", "html_502_with_effect", "truncate"} {
		d.faultConfirm(t, fault, (13+i)*5400)
		declines[buy(methodVisa, 13+i)] = 0
	}

	declined := buy(methodDeclined, 1)
	d.waitForRow(t, `orders WHERE id = $1 AND state = 'payment_failed'`, declined.Number)
	scan(declined.path())
	form := c.hiddenFields(declined.path())
	form.Set("payment_method", methodVisa)
	c.location(c.post(declined.path()+"/pay", form))
	declines[declined] = 1

	challenged := buy(method3DS, 1)
	d.waitForAuthentication(t, challenged)
	scan(challenged.path())
	returnURL := d.authenticate(t, challenged)
	require.Contains(t, returnURL, "_secret_")
	c.location(c.get(returnURL))
	declines[challenged] = 0

	for o, n := range declines {
		d.requirePaidAfterDeclines(t, o, n)
		scan(o.path())
		for _, op := range append(d.operations(t, o, "charge"), d.operations(t, o, "receipt-email")...) {
			scan(op.path())
		}
		require.NoError(t, findSecret("receipt", fmt.Sprint(d.onlyEmail(t, o))))
	}
	scan("/admin/operations")
	scan("/admin/users")
	require.NoError(t, d.scanForSecrets())
}

func TestFindSecret_DetectsEachKind(t *testing.T) {
	for _, text := range []string{
		"pi_3Abc_secret_9xYz", "sk_test_abc", "rk_live_1", "whsec_abc", "shop_abc",
		cardVisa, card3DS, "4000 0000 0000 9995",
	} {
		require.Error(t, findSecret("text", "before "+text+" after", "shop_abc"), text)
	}
	require.NoError(t, findSecret("text", "ctoken_1Abc, card ending in 4242, sk_test_…"))
}

func TestSession_RejectsForgedAndSignedOutCookies(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	c := d.client(t)
	cookies := (&http.Response{Header: c.get(d.signInURL(t)).header}).Cookies()
	var stolen, forged string
	for _, cookie := range cookies {
		stolen += cookie.Name + "=" + cookie.Value + ";"
		forged += cookie.Name + "=" + rand.Text() + ";"
	}
	status := func(cookie string) int {
		return d.client(t).do(http.MethodGet, "/admin/operations", "", http.Header{"Cookie": {cookie}}).status
	}

	require.Equal(t, http.StatusUnauthorized, status(forged))
	require.Equal(t, http.StatusOK, status(stolen))
	c.location(c.post("/admin/sign-out", nil))
	require.Equal(t, http.StatusUnauthorized, status(stolen))
}

// PostgreSQL rejects NUL and invalid UTF-8, so either would cause a 500 if it reached a query.
func TestServer_HandlesMalformedRequests(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	c := d.client(t)
	for _, cookie := range []string{"%00%ff", `"`, "' OR 1=1 --", strings.Repeat("a", 8000)} {
		r := c.do(http.MethodGet, "/cart", "", http.Header{"Cookie": {"cart=" + cookie}})
		require.Equal(t, http.StatusOK, r.status, "cookie %.20s", cookie)
	}

	c.location(c.get(d.signInURL(t)))
	for _, prefix := range []string{"/products/a", "/orders/ord_", "/admin/operations/", "/api/v1/orders/ord_"} {
		for _, path := range []string{prefix + "%00", prefix + "%ff"} {
			r := c.do(http.MethodGet, path, "", http.Header{"Authorization": {"Bearer " + d.APIKey}})
			require.Equal(t, http.StatusNotFound, r.status, path)
		}
	}
}

// This also shows that tab records the errors that fail the other browser tests.
func TestContentSecurityPolicy_BlocksInjectedContent(t *testing.T) {
	t.Parallel()
	b := sharedDemo(t).tab(t)
	b.exec(`new Image().src = "http://shop.example/pixel.png"`) // about:blank has no policy
	b.waitForError("external request")

	b.open("/")
	b.exec(`document.body.append(Object.assign(document.createElement("script"), { text: "window.ran = true" }));
		new Image().src = "http://shop.example/pixel.png";
		setTimeout(() => { throw new Error("thrown") });
		console.error("logged")`)
	require.False(t, evaluate[bool](b, "!!window.ran"))
	for _, want := range []string{"script-src", "img-src", "thrown", "logged"} {
		b.waitForError(want)
	}
	b.ignoreErrors(".")
}

func (b *tab) waitForError(text string) {
	b.t.Helper()
	waitFor(b.t, "browser error "+text, func() bool { return strings.Contains(fmt.Sprint(b.errors()), text) })
}
