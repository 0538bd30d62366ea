package e2e

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"syscall"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

const (
	goodCard     = "4242424242424242"
	noMoneyCard  = "4000000000009995"
	receiptSent  = `document.querySelector('[data-state^="receipt_sent"]')`
	cardDeclined = `document.querySelector('[data-state^="declined"]')`
)

func TestRow54_ADoubleClickInTheBrowserIsOneOrder(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := newTab(t)
	email := newEmail("ada")

	b.toCheckout(d, "fountain-pen", 7)
	b.typeIn("#name", "Ada Lovelace", "#email", email)
	b.typeCard(goodCard)
	require.Equal(t, "Pay $448.00", b.eval(`document.querySelector("#pay").textContent.trim()`))
	// A slow bank, so that the page is there before the money is.
	goOn := d.misbehave(t, "slow_inside", confirmEndpoint, 44800, 600_000, 1)
	b.doubleClick("#pay")

	path := b.arrive("/orders/ord_")
	require.Equal(t, "false", b.eval(`Boolean(`+receiptSent+`)`), "the page must be there before the receipt is, or this proves nothing")
	b.eval(`window.sameDocument = "yes"`)
	goOn()
	b.until(receiptSent)
	require.Equal(t, "yes", b.eval(`window.sameDocument`), "the page moved on by itself, without loading again")
	require.Equal(t, "4", b.eval(`document.querySelectorAll(".stage-done").length`))
	require.Equal(t, "Receipt sent", b.eval(`document.querySelector(".stages li:last-child .stage-label").firstChild.textContent.trim()`))
	require.Contains(t, b.eval(`document.querySelector("main").innerText`), email)

	o := d.onlyOrder(t, email)
	require.Equal(t, "/orders/"+o.PublicID, path)
	require.Equal(t, int64(44800), o.Total)
	require.Equal(t, "usd", o.Currency)
	d.paidOnce(t, o, 0)
	mail := d.onlyMail(t, email)
	require.Contains(t, mail.Text, "$448.00")
	require.Contains(t, mail.HTML, "$448.00")

	b.open(d.InboxURL + "/")
	b.until(`[...document.querySelectorAll("a")].some(a => a.innerText.includes("` + email + `"))`)
	b.eval(`[...document.querySelectorAll("a")].find(a => a.innerText.includes("` + email + `")).click()`)
	b.arrive("/messages/")
	b.eval(`[...document.querySelectorAll("a")].find(a => a.textContent.trim() === "Text").click()`)
	b.until(`document.querySelector("pre") && document.querySelector("pre").textContent.includes("$448.00")`)
	receipt := b.eval(`document.body.innerText`)
	require.Contains(t, receipt, email)
	require.Contains(t, receipt, fmt.Sprint(o.ID))
	require.Contains(t, receipt, "Fountain pen")
	require.Contains(t, receipt, mail.MessageID)

	// The dashboard shows the charge and its PaymentIntent.
	charge := d.operations(t, o, "charge")[0]
	b.open(d.ShopURL + d.newSignInLink(t))
	b.arrive("/admin")
	b.open(d.AdminURL + "/operations/" + charge.Key)
	require.Contains(t, b.eval(`document.querySelector("main").innerText`), charge.Ref)
}

// A worker killed during a charge loses its lease, and another worker completes the charge.
// The test is not parallel because it kills a worker of the shared demo.
func TestKill_WorkerDuringChargeChargesOnce(t *testing.T) {
	d := sharedDemo(t)
	o := d.held(t, "kill-worker", 1)
	require.NoError(t, syscall.Kill(d.holder(t, o), syscall.SIGKILL))
	d.paidOnce(t, o, 0)
	d.takenOver(t, o)
}

// toCheckout goes from the catalogue to the checkout page with the mouse.
func (b *tab) toCheckout(d *demo, sku string, quantity int) {
	b.t.Helper()
	b.open(d.ShopURL + "/")
	b.click(`a[href="/products/` + sku + `"]`)
	b.arrive("/products/" + sku)
	b.do(chromedp.Clear(chromedp.CSS("#quantity")))
	b.typeIn("#quantity", fmt.Sprint(quantity))
	b.click("form.buy button[type=submit]")
	b.arrive("/cart")
	b.click("button[value=checkout]")
	b.arrive("/checkout")
}

// typeCard fills the card form of the local Stripe.
func (b *tab) typeCard(number string) {
	b.t.Helper()
	b.do(chromedp.WaitVisible(chromedp.CSS("#card-number")))
	b.typeIn("#card-number", number, "#card-expiry", "1234", "#card-cvc", "123")
}

// doubleClick clicks twice on the same spot, as fast as a mouse can.
func (b *tab) doubleClick(selector string) {
	b.t.Helper()
	b.do(chromedp.ScrollIntoView(chromedp.CSS(selector)))
	box, err := inPage(b, chromedp.Dimensions(chromedp.CSS(selector)))
	require.NoError(b.t, err)
	x := (box.Content[0] + box.Content[4]) / 2
	y := (box.Content[1] + box.Content[5]) / 2
	press := func(kind input.DispatchMouseEventType, count int) chromedp.Action[chromedp.Void] {
		return chromedp.MouseEvent(kind, x, y, chromedp.ButtonLeft, chromedp.ClickCount(count))
	}
	b.do(press(chromedp.MousePressed, 1), press(chromedp.MouseReleased, 1), press(chromedp.MousePressed, 2), press(chromedp.MouseReleased, 2))
}

// newSignInLink makes a one-time link beside the one that the demo prints,
// which can be used by one test only. The table holds the hash of its token.
func (d *demo) newSignInLink(t *testing.T) string {
	t.Helper()
	token := rand.Text()
	hash := sha256.Sum256([]byte(token))
	_, err := d.db.Exec(context.Background(), `INSERT INTO sign_in_links (token_hash, user_id, expires_at)
		SELECT $1, id, clock_timestamp() + interval '1 hour' FROM users WHERE email = 'demo@once.example'`, hex.EncodeToString(hash[:]))
	require.NoError(t, err)
	return "/admin/sign-in?token=" + url.QueryEscape(token)
}

// held is an order whose money has moved at Stripe while the answer is still on
// its way: whoever kills the worker now leaves a charge that is done there and
// not known here.
func (d *demo) held(t *testing.T, key string, quantity int) order {
	t.Helper()
	const price = 7600
	d.misbehave(t, "slow_after", confirmEndpoint, int64(quantity)*price, 600_000, 1)
	email := key + "@example.com"
	eventually(t, func() bool {
		status, _, _ := call(t.Context(), d.ready, http.MethodPost, "/orders", key, orderBody(email, "wall-clock", quantity, "pm_card_visa"))
		return status == http.StatusCreated
	}, "an order to be taken")
	o := d.onlyOrder(t, email)
	eventually(t, func() bool { return len(d.ledger(t)[o.ID]) == 1 }, "the money of order %d to move", o.ID)
	require.Equal(t, "running", d.operations(t, o, "charge")[0].State, "the charge is known already, so this proves nothing")
	return o
}

// holder is the process that has the charge of an order.
func (d *demo) holder(t *testing.T, o order) (pid int) {
	t.Helper()
	require.NoError(t, d.db.QueryRow(t.Context(), `SELECT substring(owner FROM '[0-9]+$')::int FROM operations
		WHERE kind = 'charge' AND subject_type = 'order' AND subject_id = $1::text AND state = 'running'`, fmt.Sprint(o.ID)).Scan(&pid))
	return pid
}

// takenOver checks that the worker which died had these charges, and that another
// finished them.
func (d *demo) takenOver(t *testing.T, held ...order) {
	t.Helper()
	for _, o := range held {
		require.Greater(t, d.operations(t, o, "charge")[0].Fence, int64(1), "the charge of order %d was left in the middle", o.ID)
	}
}
