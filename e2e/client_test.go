package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"
)

// client is an HTTP client that keeps cookies and does not follow redirects.
type client struct {
	t    *testing.T
	base string
	http *http.Client
}

func (d *demo) client(t *testing.T) *client {
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &client{t, d.ShopURL, &http.Client{Jar: jar, Timeout: timeout, CheckRedirect: noRedirect}}
}

type response struct {
	status int
	header http.Header
	body   string
}

func (r response) find(selector string) *goquery.Selection {
	page, _ := goquery.NewDocumentFromReader(strings.NewReader(r.body)) // reading a string cannot fail
	return page.Find(selector)
}

func readResponse(resp *http.Response, err error) (response, error) {
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return response{resp.StatusCode, resp.Header, string(body)}, err
}

// withRetries repeats a request while the shop asks for a retry, as it does when the database is slow.
func withRetries(send func() (response, error)) (r response, err error) {
	poll(func() bool {
		r, err = send()
		return r.header.Get("Retry-After") == "" ||
			r.status != http.StatusConflict && r.status != http.StatusServiceUnavailable
	})
	return r, err
}

// do sends a request to target, which is a path in the shop or an absolute URL.
func (c *client) do(method, target, body string, header http.Header) response {
	c.t.Helper()
	if strings.HasPrefix(target, "/") {
		target = c.base + target
	}
	req, err := http.NewRequest(method, target, strings.NewReader(body))
	require.NoError(c.t, err)
	if header != nil {
		req.Header = header
	}
	r, err := readResponse(c.http.Do(req))
	require.NoError(c.t, err)
	return r
}

func (c *client) get(target string) response {
	c.t.Helper()
	return c.do(http.MethodGet, target, "", nil)
}

func (c *client) post(target string, form url.Values) response {
	c.t.Helper()
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	return c.do(http.MethodPost, target, form.Encode(), header)
}

// location requires a redirect and returns its target.
func (c *client) location(r response) string {
	c.t.Helper()
	require.Equal(c.t, http.StatusSeeOther, r.status, r.body)
	return r.header.Get("Location")
}

// checkoutForm adds a product to the cart and returns the completed checkout form.
func (c *client) checkoutForm(sku string, quantity int) url.Values {
	c.t.Helper()
	c.location(c.post("/cart/items", url.Values{"sku": {sku}, "quantity": {fmt.Sprint(quantity)}}))
	form := c.hiddenFields("/checkout")
	form.Set("name", "Ada Lovelace")
	form.Set("email", newEmail())
	form.Set("line1", "1 Main Street")
	form.Set("city", "Dublin")
	form.Set("country", "IE")
	form.Set("payment_method", methodVisa)
	return form
}

func (c *client) hiddenFields(path string) url.Values {
	c.t.Helper()
	form := url.Values{}
	for _, input := range c.get(path).find("main input[type=hidden][value]").EachIter() {
		form.Set(input.AttrOr("name", ""), input.AttrOr("value", ""))
	}
	return form
}

func newEmail() string { return strings.ToLower(rand.Text()[:10]) + "@example.com" }

// signInURL creates a one-time link for the demo user, because the printed link would serve only one test.
func (d *demo) signInURL(t *testing.T) string {
	t.Helper()
	token := rand.Text()
	d.exec(t, `
		INSERT INTO sign_in_links (token_hash, user_id, expires_at)
		SELECT encode(sha256($1), 'hex'), id, clock_timestamp() + interval '1 hour'
		FROM users
		WHERE email = 'demo@once.example'`, []byte(token))
	return d.AdminURL + "/sign-in?token=" + token
}

// postOrder orders one item through the API. The email address doubles as the idempotency key.
func (r *ready) postOrder(ctx context.Context, email, sku, method string) (response, error) {
	const format = `{"email":%q,"name":"Ada Lovelace","lines":[{"sku":%q,"quantity":1}],"payment_method":%q}`
	body := strings.NewReader(fmt.Sprintf(format, email, sku, method))
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.APIURL+"/orders", body)
	if err != nil {
		return response{}, err
	}
	req.Header.Set("Authorization", "Bearer "+r.APIKey)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", email)
	return readResponse((&http.Client{Timeout: timeout}).Do(req))
}

// placeOrder orders one item for a new customer.
func (d *demo) placeOrder(t *testing.T, sku, method string) order {
	t.Helper()
	email := newEmail()
	r, err := withRetries(func() (response, error) { return d.postOrder(t.Context(), email, sku, method) })
	require.NoError(t, err)
	require.Equal(t, http.StatusCreated, r.status, r.body)
	return d.onlyOrder(t, email)
}

// paidOrder places an $18.00 order and waits for its receipt.
func (d *demo) paidOrder(t *testing.T) order {
	t.Helper()
	o := d.placeOrder(t, "enamel-mug", methodVisa)
	d.requirePaidOnce(t, o)
	return o
}

func decode[T any](t *testing.T, r response) (value T) {
	t.Helper()
	require.Less(t, r.status, 300, r.body)
	require.NoError(t, json.Unmarshal([]byte(r.body), &value))
	return value
}
