//go:build slow

package e2e

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

func TestBuy_WithoutJavaScript(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := newTab(t)
	email := newEmail("grace")
	callPage(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})

	b.toCheckout(d, "moka-pot", 3)
	require.Equal(t, "0", b.eval(`document.querySelectorAll("#payment *").length`), "no script has mounted a card form")
	b.typeIn("#name", "Grace Hopper", "#email", email)
	b.click(`input[name=payment_method][value=pm_card_visa]`)
	goOn := d.misbehave(t, "slow_inside", confirmEndpoint, 12600, 7000, 1)
	b.doubleClick("#pay") // no script spends the button: the form is sent twice
	b.arrive("/orders/ord_")
	require.Equal(t, "false", b.eval(`Boolean(`+receiptSent+`)`), "the page must be there before the receipt is, or this proves nothing")
	goOn()
	b.until(receiptSent) // the page loads itself again
	require.Equal(t, "0", b.eval(`document.querySelectorAll("meta[http-equiv=refresh]").length`), "a page with nothing more to say stays")

	d.paidOnce(t, d.onlyOrder(t, email), 0)
	d.onlyMail(t, email)
}

func TestBuy_DeclinedAndThenWithAnotherCard(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := newTab(t)
	email := newEmail("mary")

	b.toCheckout(d, "oak-stool", 1)
	b.typeIn("#name", "Mary Somerville", "#email", email)
	b.typeCard(noMoneyCard)
	b.click("#pay")
	path := b.arrive("/orders/ord_")
	b.until(cardDeclined + ` && document.querySelector("#card-number")`)
	require.Contains(t, b.eval(`document.querySelector("#order-status").innerText`), "not have enough money")
	o := d.onlyOrder(t, email)
	require.Equal(t, "payment_failed", o.State)
	require.Empty(t, d.ledger(t)[o.ID], "nothing was charged")
	require.Empty(t, d.mails(t, email), "no receipt for nothing")

	b.typeCard(goodCard)
	b.doubleClick("#pay")
	b.until(receiptSent)
	require.Equal(t, path, b.eval("location.pathname"))
	o = d.onlyOrder(t, email)
	d.paidOnce(t, o, 1)
	d.onlyMail(t, email)
}

func TestBuy_TwoTabsOfOneCartMeetOneOrder(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	left := newTab(t)
	email := newEmail("emmy")

	left.toCheckout(d, "wall-clock", 2)
	right := left.another()
	right.open(d.ShopURL + "/checkout")
	for _, b := range []*tab{left, right} {
		b.typeIn("#name", "Emmy Noether", "#email", email)
		b.typeCard(goodCard)
	}
	token := left.eval(`document.querySelector("[name=checkout_token]").value`)
	require.Equal(t, token, right.eval(`document.querySelector("[name=checkout_token]").value`))
	left.click("#pay")
	right.click("#pay")
	path := left.arrive("/orders/ord_")
	require.Equal(t, path, right.arrive("/orders/ord_"))
	left.until(receiptSent)
	right.until(receiptSent)
	o := d.onlyOrder(t, email)
	require.Equal(t, "/orders/"+o.PublicID, path)
	d.paidOnce(t, o, 0)

	// The way back leads to the empty cart and not to a form that is used up.
	left.do(chromedp.NavigateBack())
	left.arrive("/cart")
	require.Equal(t, "0", left.eval(`document.querySelectorAll("[name=checkout_token], #pay").length`))

	// Who sends the old form all the same meets the same order.
	s := newShopper(t, d.ShopURL)
	a := s.post("/checkout", map[string][]string{"checkout_token": {token}, "expected_total": {"15200"},
		"name": {"Emmy Noether"}, "email": {email}, "payment_method": {"pm_card_visa"}})
	require.Equal(t, 303, a.Status)
	require.Equal(t, path, a.Header.Get("Location"))
	d.paidOnce(t, d.onlyOrder(t, email), 0)
	d.onlyMail(t, email)
}

func TestBuy_WithTheKeyboardAlone(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := newTab(t)
	email := newEmail("hedy")

	b.open(d.ShopURL + "/")
	b.tabTo(`e => e.matches("a.skip")`)
	b.press("\r")
	b.tabTo(`e => e.matches('a[href="/products/steel-scissors"]')`)
	b.press("\r")
	b.arrive("/products/steel-scissors")
	b.tabTo(`e => e.matches("form.buy button[type=submit]")`)
	b.press("\r")
	b.arrive("/cart")
	b.tabTo(`e => e.matches("button[value=checkout]")`)
	b.press("\r")
	b.arrive("/checkout")
	b.until(`document.querySelector("#card-number")`)
	for _, field := range [][2]string{{"name", "Hedy Lamarr"}, {"email", email}, {"card-number", goodCard}, {"card-expiry", "1234"}, {"card-cvc", "123"}} {
		b.tabTo(`e => e.id === "` + field[0] + `"`)
		b.press(field[1])
	}
	b.tabTo(`e => e.id === "pay"`)
	b.press("\r")
	b.arrive("/orders/ord_")
	b.until(receiptSent)
	d.paidOnce(t, d.onlyOrder(t, email), 0)
}

// press presses keys one after the other, as a keyboard does.
func (b *tab) press(keys string, options ...chromedp.KeyOption) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys, options...))
}

// tabTo presses Tab until the focus is where a function of an element says.
// At each stop the focus must be visible.
func (b *tab) tabTo(where string) {
	b.t.Helper()
	var seen []string
	for range 80 {
		b.press("\t")
		at := b.eval(`(() => {
			const e = document.activeElement;
			if (!e || e === document.body) return "nowhere";
			const s = getComputedStyle(e), shown = e.getBoundingClientRect();
			const visible = shown.width > 1 && shown.height > 1 &&
				((s.outlineStyle !== "none" && parseFloat(s.outlineWidth) > 0) || s.boxShadow !== "none");
			return ((` + where + `)(e) ? "here" : "on") + (visible ? "" : " invisible") + " " + e.outerHTML.slice(0, 120);
		})()`)
		require.NotContains(b.t, strings.SplitN(at, "<", 2)[0], "invisible", "the focus cannot be seen on %s", at)
		if strings.HasPrefix(at, "here") {
			return
		}
		seen = append(seen, at)
	}
	require.Fail(b.t, "Tab does not get there", "looking for %s; Tab stopped at\n%s", where, strings.Join(seen, "\n"))
}

// The form of a product adds once however often it is sent. Who goes back to the
// page means to have one more, and gets it.
func TestBuy_BackAndOneMore(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := newTab(t)
	b.open(d.ShopURL + "/products/moka-pot")
	for _, want := range []string{"1", "2"} {
		b.arrive("/products/moka-pot")
		b.click("form.buy button[type=submit]")
		b.arrive("/cart")
		require.Equal(t, want, b.eval(`document.querySelector("[name=quantity]").value`))
		b.do(chromedp.NavigateBack())
	}
}
