package web_test

import (
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/web"
)

// oneCheckout is the result of site.rows after one checkout.
var oneCheckout = [3]int{1, 1, 1}

// noticeAfter submits a form, requires a redirect to order, and returns the notice on that page.
func (v *visitor) noticeAfter(path string, form url.Values, order string) string {
	v.t.Helper()
	require.Equal(v.t, order, v.location(v.post(path, form)))
	return v.open(order).Find("main .notice").Text()
}

func TestCheckout_DemoPrefillsAnEmailPerBrowser(t *testing.T) {
	t.Parallel()
	prefilled := func(v *visitor) string {
		v.checkoutForm()
		return v.open("/checkout").Find("#email").AttrOr("value", "")
	}
	s := newSite(t)
	v := s.visitor()
	email := prefilled(v)
	require.Regexp(t, `^alex\.\w+@example\.com$`, email)
	require.Equal(t, email, prefilled(v))
	require.NotEqual(t, email, prefilled(s.visitor()))
	require.Empty(t, prefilled(newSiteOn(t, v.pool, withoutDemo).visitor()))
}

func TestCheckout_IgnoresScenarioWithoutLab(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	form := v.checkoutForm()
	require.Zero(t, v.open("/checkout?scenario=kill-worker").Find("[name=scenario]").Length())

	form.Set("scenario", "kill-worker")
	require.Zero(t, v.open(v.location(v.post("/checkout", form))).Find(".scenario").Length())
	require.Equal(t, oneCheckout, v.rows())
}

// https://github.com/magento/magento2/issues/10767
// https://github.com/fjordllc/bootcamp/issues/3928
func TestCheckout_ReplaysDuplicateSubmissions(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	form := v.checkoutForm()

	locations := make([]string, 20)
	var wg sync.WaitGroup
	for i := range locations {
		wg.Go(func() { locations[i] = v.location(v.post("/checkout", form)) })
	}
	wg.Wait()
	v.addToCart("moka-pot", "1")
	order := v.location(v.post("/checkout", form))

	require.Regexp(t, `^/orders/ord_[a-z2-7]{26}$`, order)
	for _, location := range locations {
		require.Equal(t, order, location)
	}
	require.Equal(t, oneCheckout, v.rows())
	require.NotEmpty(t, v.woken)
	require.Equal(t, []string{"1"}, v.quantities(), "a replay must not touch the new cart")
	require.Equal(t, 1, v.countRows(`operations WHERE kind = 'form-submission' AND replays = 20`))
	require.Zero(t, v.countRows(`operations o, carts WHERE strpos(o::text, carts.id) > 0`), "stored the cart cookie")
	require.NotZero(t, v.operator().open("/admin/replays").Find(`tbody a[href="/admin/orders/1001"]`).Length())
}

func TestCheckout_LeadsToTheOrderAfterItsSubmissionIsPurged(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	form := v.checkoutForm()
	order := v.location(v.post("/checkout", form))
	v.exec(`DELETE FROM operations WHERE kind = 'form-submission'`)

	require.Equal(t, order, v.location(v.post("/checkout", form)))
	require.Equal(t, 1, v.countRows("orders"))
}

func TestCheckout_SecondTabLandsOnFirstOrder(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	form := v.checkoutForm()
	order := v.location(v.post("/checkout", form))

	for name, value := range map[string]string{
		"payment_method": "pm_card_mastercard", "email": "b@example.com", "city": "Cork",
	} {
		require.Contains(t, v.noticeAfter("/checkout", withField(form, name, value), order), "not used")
		require.Empty(t, v.noticeAfter("/checkout", form, order), "an exact duplicate needs no notice")
	}
	require.Equal(t, oneCheckout, v.rows())
}

func TestCheckout_AfterRestore(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	form := v.checkoutForm()
	v.exec(`CREATE TABLE backup_carts AS TABLE carts; CREATE TABLE backup_lines AS TABLE cart_lines`)
	restore := func() {
		v.exec(`
			DELETE FROM charges;
			DELETE FROM operations;
			DELETE FROM outbox_messages;
			DELETE FROM order_lines;
			DELETE FROM orders;
			DELETE FROM carts;
			INSERT INTO carts TABLE backup_carts;
			INSERT INTO cart_lines TABLE backup_lines`)
	}
	lostOrder := v.location(v.post("/checkout", form))
	lostCharge := v.planCharge()

	for _, same := range []url.Values{form, withField(form, "confirmation_token", "ctoken_new")} {
		restore()
		require.Equal(t, lostOrder, v.location(v.post("/checkout", same)))
		require.Equal(t, lostCharge, v.planCharge())
	}

	restore()
	require.NotEqual(t, lostOrder, v.location(v.post("/checkout", withField(form, "email", "b@example.com"))))

	restore()
	v.post("/cart/items/update", url.Values{"remove": {"enamel-mug"}})
	refilled := v.checkoutForm()
	require.NotEqual(t, lostOrder, v.location(v.post("/checkout", refilled)), "a refilled cart is a new purchase")

	restore()
	resp, _ := v.post("/checkout", refilled)
	require.Equal(t, http.StatusConflict, resp.StatusCode, "the form is newer than the backup")
	require.Zero(t, v.rows())
}

func TestCheckout_StalePageShowsCurrentCart(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	form := v.checkoutForm()
	v.addToCart("leather-notebook", "1")

	resp, doc := v.post("/checkout", form)
	require.Equal(t, http.StatusConflict, resp.StatusCode)
	require.Contains(t, doc.Find("main .summary").Text(), "notebook")
	require.Zero(t, v.rows())

	maps.Copy(form, hiddenInputs(doc))
	v.location(v.post("/checkout", form))
	require.Equal(t, oneCheckout, v.rows())
}

// https://github.com/i-love-flamingo/flamingo-commerce/pull/81
// https://github.com/sharetribe/ftw-daily/pull/796
func TestCheckout_BackButtonLeadsToOrder(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	form := v.checkoutForm()
	resp, _ := v.get("/checkout")
	require.Equal(t, "no-store", resp.Header.Get("Cache-Control"))
	order := v.location(v.fork().post("/checkout", form)) // the response is lost

	require.Equal(t, order, v.location(v.get("/checkout")))
	require.Equal(t, order, v.open("/cart").Find("main .notice a").AttrOr("href", ""))
	for _, forged := range []string{"", "ord_" + strings.Repeat("0", 26), "../admin"} {
		header := http.Header{"Cookie": {"last_order=" + forged}}
		require.Equal(t, "/cart", v.location(v.visitor().do(http.MethodGet, "/checkout", nil, header)))
	}

	v.exec(`UPDATE orders SET state = 'paid', paid_at = now()`)
	require.Equal(t, "/cart", v.location(v.get("/checkout")))
	require.Contains(t, v.open("/cart").Find("main").Text(), "is paid")
	require.Equal(t, order, v.location(v.post("/checkout", form)))
	require.Equal(t, oneCheckout, v.rows())
	require.NotEqual(t, order, v.buy(), "buying the same products again is a new order")
}

func TestForms_RejectBadInput(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	checkout, item := v.checkoutForm(), url.Values{"sku": {"enamel-mug"}, "quantity": {"1"}}
	for _, c := range []struct {
		path, field, value string
		status             int
		want               string
	}{
		{"/cart/items", "sku", "gold-bar", 404, "no such product"},
		{"/cart/items", "sku", "a\x00", 400, "UTF-8"},
		{"/cart/items", "quantity", "-1", 422, "1 to 20"},
		{"/cart/items", "quantity", "0.5", 422, "1 to 20"},
		{"/cart/items", "quantity", "", 422, "1 to 20"},
		{"/cart/items/update", "quantity", "0", 422, "1 to 20"},
		{"/cart/items/update", "sku", "moka-pot", 404, "not in your cart"},
		{"/checkout", "email", "ada@", 422, "domain"},
		{"/checkout", "line1", " ", 422, "street address"},
		{"/checkout", "country", "US", 422, "Enter a postal code such as"},
		{"/checkout", "country", "EU", 422, "valid country"},
		{"/checkout", "expected_total", "1", 409, "total has changed"},
		{"/checkout", "expected_total", "cheap", 409, "total has changed"},
		{"/checkout", "payment_method", "", 422, "Enter a card"},
		{"/checkout", "payment_method", "4242424242424242", 422, "could not be read"},
		{"/checkout", "checkout_token", "", 409, "out of date"},
		{"/checkout", "checkout_token", strings.Repeat("x", 20_000), 409, "out of date"},
		{"/checkout", "name", "caf\xe9", 400, "UTF-8"},
		{"/checkout", "name", strings.Repeat("x", 100<<10), 413, "larger"},
		{"/unknown", "", "", 404, "nothing"},
		{"/orders/ord_x", "", "", 405, "HTTP method"},
	} {
		form := item
		if c.path == "/checkout" {
			form = checkout
		}
		resp, doc := v.post(c.path, withField(form, c.field, c.value))
		require.Equal(t, c.status, resp.StatusCode, "%s %s=%.20q", c.path, c.field, c.value)
		require.Contains(t, doc.Find("main").Text(), c.want)
	}
	for _, crossSite := range []http.Header{{"Sec-Fetch-Site": {"cross-site"}}, {"Origin": {"https://evil.example"}}} {
		resp, _ := v.do(http.MethodPost, "/checkout", checkout, crossSite)
		require.Equal(t, http.StatusForbidden, resp.StatusCode)
	}
	require.Zero(t, v.rows())

	_, doc := v.post("/checkout", withField(checkout, "email", "ada@"))
	require.Equal(t, "ada@", doc.Find("#email[aria-invalid=true]").AttrOr("value", ""))
	v.location(v.post("/checkout", checkout)) // the token is still valid
}

func TestForms_RateLimitedByNetwork(t *testing.T) {
	t.Parallel()
	v := newSite(t, func(c *web.Config) { c.TrustedProxies = []string{"127.0.0.1"} }).visitor()
	const tries = 600
	// accepted counts the submissions before the first 429. A * in addr differs on each.
	accepted := func(addr, path string, form url.Values) int {
		for n := range tries {
			header := http.Header{"X-Forwarded-For": {strings.ReplaceAll(addr, "*", strconv.Itoa(n))}}
			resp, doc := v.do(http.MethodPost, path, form, header)
			if resp.StatusCode == http.StatusTooManyRequests {
				require.Equal(t, "2", resp.Header.Get("Retry-After"))
				return n
			}
			v.location(resp, doc)
		}
		return tries
	}

	for addr, burst := range map[string]int{"203.0.113.7": 60, "2001:db8::*": 60, "2001:db8:1:*::1": 240} {
		n := accepted(addr, "/cart/items/update", nil)
		require.GreaterOrEqual(t, n, burst, addr)
		require.Less(t, n, 2*burst, addr) // the bucket refills during the test
	}
	require.Equal(t, tries, accepted("10.0.0.7", "/cart/items/update", nil), "a demo exempts private addresses")

	form := v.checkoutForm()
	require.Less(t, accepted("203.0.113.7", "/checkout", form), tries)
	v.location(v.post("/checkout", form))
	require.Equal(t, oneCheckout, v.rows())
}

func TestForms_DatabaseOutageLinksToOrderStatus(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	order := v.buy()
	v.decline("Declined.")
	form := withField(v.checkoutForm(), "attempt", "1")
	before := v.rows()
	v.exec(`
		CREATE FUNCTION shut_down() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE admin_shutdown; END';
		CREATE TRIGGER shut_down BEFORE INSERT ON operations EXECUTE FUNCTION shut_down()`)

	for path, link := range map[string]string{"/checkout": "/checkout", order + "/pay": order} {
		resp, doc := v.post(path, form)
		require.Equal(t, http.StatusServiceUnavailable, resp.StatusCode)
		require.Contains(t, doc.Find("main").Text(), "You will not be charged twice.")
		require.Equal(t, link, doc.Find("main a.button").AttrOr("href", ""))
	}
	require.Equal(t, before, v.rows())
	require.Equal(t, []string{"2"}, v.quantities())
}
