//go:build slow

package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/simtest"
)

const paymentForm = "[name=checkout_token], #pay"

// Without JavaScript nothing disables the button, so a double click can submit the form twice.
func TestCheckout_WithoutJavaScript(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := d.tab(t)
	devtools(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})

	email := b.startCheckout("moka-pot", 3)
	b.requireNo("#card-number")
	b.click("[name=payment_method][value=pm_card_visa]")
	release := d.faultConfirm(t, "slow_inside", 12600)
	b.clickTimes("#pay", 2)
	b.waitForElement("meta[http-equiv=refresh]")
	release()
	b.waitForElement(receiptSent)
	b.requireNo("meta[http-equiv=refresh]")

	o := d.onlyOrder(t, email)
	d.requirePaidOnce(t, o)
	d.onlyEmail(t, o)
}

func TestCheckout_KeyboardOnly(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := d.tab(t)
	email := newEmail()

	b.open("/")
	for _, step := range []struct{ selector, keys string }{
		{"a.skip", kb.Enter},
		{`a[href="/products/steel-scissors"]`, kb.Enter},
		{`form[action="/cart/items"] [type=submit]`, kb.Enter},
		{"button[value=checkout]", kb.Enter},
		{"#name", "Ada"},
		{"#email", email},
		{"#card-number", cardVisa},
		{"#card-expiry", "1234"},
		{"#card-cvc", "123"},
		{"#pay", kb.Enter},
	} {
		b.tabTo(step.selector)
		b.press(step.keys)
	}
	b.waitForElement(receiptSent)
	d.requirePaidOnce(t, d.onlyOrder(t, email))
}

// https://github.com/Automattic/woocommerce-payments/issues/163
func TestCheckout_RetryAfterDeclineUsesNewToken(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := d.tab(t)

	email := b.startCheckout("oak-stool", 1)
	b.fillCard(cardDeclined)
	b.click("#pay")
	b.waitForElement(paymentDeclined)
	o := d.onlyOrder(t, email)
	require.Equal(t, "payment_failed", o.State)
	require.Empty(t, d.ledger(t)[o.PublicID])
	require.Empty(t, simtest.Emails(t, d.InboxURL, email))

	b.fillCard(cardVisa)
	b.clickTimes("#pay", 2)
	b.waitForElement(receiptSent)
	d.requirePaidAfterDeclines(t, d.onlyOrder(t, email), 1)
	d.onlyEmail(t, o)
	require.Len(t, query[struct{ Token string }](t, d, `
		SELECT DISTINCT params -> 'method' ->> 'confirmation_token'
		FROM operations
		WHERE kind = 'charge' AND subject_id = $1`, o.Number), 2)
}

// Stripe rejects a token whose capture method differs from the PaymentIntent's. Both card forms must declare it.
func TestCheckout_ManualCapture(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := d.tab(t)
	b.base = d.startWebServer(t, "--capture", "manual")

	email := b.startCheckout("oak-stool", 1)
	b.fillCard(cardDeclined)
	b.click("#pay")
	b.waitForElement(paymentDeclined)
	o := d.onlyOrder(t, email)

	// This server's default is automatic, but the order keeps its capture method.
	b.open(d.ShopURL + o.path())
	b.fillCard(cardVisa)
	b.click("#pay")
	d.waitForRow(t, `orders WHERE id::text = $1 AND state = 'authorized'`, o.Number)
	require.Empty(t, d.ledger(t)[o.PublicID], "captured before shipping")
}

// https://github.com/OriginProtocol/dshop/issues/573
// https://github.com/sharetribe/ftw-daily/pull/796
func TestCheckout_ReloadAndBackCannotPayAgain(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := d.tab(t)

	email := b.startCheckout("wool-blanket", 2)
	b.fillCard(cardVisa)
	b.exec(`const pay = document.querySelector("#pay");
		sessionStorage.disabled = "";
		new MutationObserver(() => sessionStorage.disabled += pay.disabled)
			.observe(pay, { attributeFilter: ["disabled"] })`)
	release := d.faultConfirm(t, "slow_inside", 25800)
	b.click("#pay")
	b.waitForPath("/orders/ord_")
	require.Equal(t, "true", evaluate[string](b, "sessionStorage.disabled"), "the button must stay disabled")

	b.do(chromedp.Reload())
	b.requireNo(paymentForm)
	release()
	b.waitForElement(receiptSent)

	b.do(chromedp.NavigateBack())
	b.waitForPath("/cart")
	b.requireNo(paymentForm)
	o := d.onlyOrder(t, email)
	b.waitForElement(`main a[href="` + o.path() + `"]`)
	d.requirePaidOnce(t, o)
}

// https://github.com/magento/magento2/issues/10767
func TestCheckout_TwoWebServersCreateOneOrder(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	servers := []string{d.ShopURL, d.startWebServer(t)}
	c := d.client(t)
	form := c.checkoutForm("pocket-knife", 2)

	responses := concurrently(t, 20, func(i int) (*http.Response, error) {
		return c.http.PostForm(servers[i%2]+"/checkout", form) // cookies are shared across ports
	})

	o := d.onlyOrder(t, form.Get("email"))
	for _, r := range responses {
		require.Equal(t, o.path(), c.location(r))
	}
	d.requirePaidOnce(t, o)
	d.onlyEmail(t, o)
}

// https://github.com/Paymenter/Paymenter/issues/1258
func TestCheckout_ZeroDecimalCurrency(t *testing.T) {
	t.Parallel()
	d := startDemo(t, "--currency", "jpy")
	c := d.client(t)
	requireYen := func(text string) {
		t.Helper()
		require.Regexp(t, `¥12,900|¥38,700`, text)
		require.NotRegexp(t, `¥[\d,]*\.\d|387\.00|\$`, text)
	}

	form := c.checkoutForm("wool-blanket", 3)
	for _, path := range []string{"/", "/products/wool-blanket", "/cart", "/checkout"} {
		requireYen(c.get(path).find("main").Text())
	}
	checkout := c.get("/checkout")
	require.Contains(t, checkout.find("#pay").Text(), "¥38,700")
	require.Equal(t, "38700", checkout.find("#payment").AttrOr("data-amount", ""))

	c.location(c.post("/checkout", form))
	o := d.onlyOrder(t, form.Get("email"))
	require.EqualValues(t, 38700, o.Total)
	require.Equal(t, "jpy", o.Currency)
	d.requirePaidOnce(t, o)

	receipt := d.onlyEmail(t, o)
	texts := []string{receipt.Text, receipt.HTML}
	c.location(c.get(d.AdminLoginURL))
	for _, path := range []string{
		o.path(), "/admin/orders", "/admin/orders/" + o.Number, "/admin/payments", d.charge(t, o).path(),
	} {
		texts = append(texts, c.get(path).find("main").Text())
	}
	for _, text := range texts {
		requireYen(text)
		require.Contains(t, text, "¥38,700")
	}
}

// The product form is idempotent, but a customer who goes back and submits it again wants another item.
func TestCart_AddsAgainAfterBack(t *testing.T) {
	t.Parallel()
	b := sharedDemo(t).tab(t)
	b.open("/products/moka-pot")
	for _, want := range []string{"1", "2"} {
		b.click(`form[action="/cart/items"] [type=submit]`)
		b.waitForPath("/cart")
		require.Equal(t, want, b.property("[name=quantity]", "value"))
		b.do(chromedp.NavigateBack())
	}
}

// https://github.com/Adyen/adyen-sapcommercecloud/issues/184
// https://github.com/i-love-flamingo/flamingo-commerce/pull/81
func TestThreeDSecure_BackDoesNotResubmit(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := d.tab(t)

	email := b.startCheckout("linen-apron", 3)
	b.fillCard(card3DS)
	b.click("#pay")
	b.click(authenticateLink)
	b.waitForPath("/_sim/3ds/")
	o := d.onlyOrder(t, email)

	for range 2 { // to the order, then to the checkout, which redirects to the order
		b.do(chromedp.NavigateBack())
		b.waitForPath(o.path())
		b.requireNo(paymentForm)
	}
	require.Empty(t, d.ledger(t)[o.PublicID], "charged before authentication")

	b.click(authenticateLink)
	b.click("#sim-3ds-approve")
	b.waitForElement(receiptSent)
	d.requirePaidOnce(t, o)
	d.onlyEmail(t, o)
}

func TestOrderPage_LiveUpdateDoesNotCancelAClick(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := d.tab(t)
	b.open(d.placeOrder(t, "oak-stool", method3DS).path())

	at := b.center(authenticateLink)
	b.do(chromedp.MouseEvent(chromedp.MousePressed, at[0], at[1], chromedp.ButtonLeft, chromedp.ClickCount(1)))
	// Reconnect, because every stream starts with the current status.
	b.exec(`window.EventSource = class extends EventSource {
			constructor(url) { super(url); this.addEventListener("status", () => (window.updated = true)); }
		};
		for (const name of ["pagehide", "pageshow"]) dispatchEvent(new Event(name))`)
	b.waitUntil("window.updated")
	b.do(chromedp.MouseEvent(chromedp.MouseReleased, at[0], at[1], chromedp.ButtonLeft, chromedp.ClickCount(1)))

	b.click("#sim-3ds-approve")
	b.waitForElement(receiptSent)
}

// waitForEvent waits until the shop has processed a Stripe event about a PaymentIntent.
func (d *demo) waitForEvent(t *testing.T, intent, eventType string) {
	t.Helper()
	d.waitForRow(t, `operations WHERE subject_id = $1 AND params ->> 'type' = $2 AND state = 'done'`, intent, eventType)
}

func concurrently(t *testing.T, n int, send func(i int) (*http.Response, error)) []response {
	t.Helper()
	responses, errs := make([]response, n), make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			responses[i], errs[i] = withRetries(func() (response, error) { return readResponse(send(i)) })
		})
	}
	wg.Wait()
	require.NoError(t, errors.Join(errs...))
	return responses
}

// startWebServer runs another web server on the demo's database and returns its origin.
func (d *demo) startWebServer(t *testing.T, flags ...string) string {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer listener.Close()
	socket, err := listener.File()
	require.NoError(t, err)
	defer socket.Close()

	cmd := d.command(t, "web", "--addr", "fd:3")
	cmd.Args = append(cmd.Args, flags...)
	cmd.Env = append(os.Environ(), "SHOP_EXIT_ON_EOF=stdin", "SHOP_DEMO=true")
	cmd.ExtraFiles, cmd.Stderr = []*os.File{socket}, t.Output()
	_, err = cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // killed when the test's context ends

	origin := "http://" + listener.Addr().String()
	require.Equal(t, http.StatusOK, d.client(t).get(origin+"/readyz").status)
	return origin
}

func (b *tab) requireNo(selector string) {
	b.t.Helper()
	require.True(b.t, evaluate[bool](b, "!"+element(selector)), "unexpected element %s", selector)
}

// tabTo presses Tab until selector has the focus. Every stop must show a focus indicator.
func (b *tab) tabTo(selector string) {
	b.t.Helper()
	b.waitForElement(selector)
	for range 80 {
		b.press(kb.Tab)
		require.Empty(b.t, evaluate[string](b, `(e => {
			const s = getComputedStyle(e), box = e.getBoundingClientRect();
			const ring = s.outlineStyle !== "none" && parseFloat(s.outlineWidth) > 0 || s.boxShadow !== "none";
			return e === document.body || ring && box.width > 1 && box.height > 1 ? "" : e.outerHTML;
		})(document.activeElement)`), "no focus indicator")
		if evaluate[bool](b, fmt.Sprintf("document.activeElement.matches(%q)", selector)) {
			return
		}
	}
	b.t.Fatalf("Tab does not reach %s", selector)
}
