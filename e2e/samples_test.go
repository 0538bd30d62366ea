//go:build slow

package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

func TestDemo_StartsWithActivity(t *testing.T) {
	t.Parallel()
	d := newDemo(t)
	d.samples = true
	require.NoError(t, d.start())

	// The visitor orders while the samples' faults are active.
	own := d.paidOrder(t)
	const orders = 31
	waitFor(t, "the sample orders", func() bool { return d.count(t, `orders WHERE state <> 'placed'`) == orders })
	for _, from := range []string{
		`orders WHERE state = 'payment_failed'`,
		`refunds WHERE state = 'succeeded'`,
		`operations WHERE kind = 'form-submission' AND replays > 0`,
		`operations WHERE kind = 'charge' AND expirations > 0 AND outcome = 'succeeded'`,
		`operation_events WHERE type = 'fenced_off'`,
	} {
		d.waitForRow(t, from)
	}
	d.requireInvariants(t)
	d.requirePaidOnce(t, own)
	require.Contains(t, d.output(), "Placing sample orders")
	require.NotContains(t, d.output(), "@sample.example")
	require.NotContains(t, d.output(), "restarting")

	b := d.tab(t)
	b.ignoreErrors(`status of 401`)
	b.open("/")
	for _, link := range []string{"/lab", d.InboxURL, d.StripeURL, d.AdminURL} {
		b.click(`.demo-bar a[href="` + link + `"]`)
		b.waitUntil(element(".demo-bar [aria-current]") + `.href.includes("` + link + `")`)
	}
	b.click("#demo-sign-in")
	b.waitForElement("#bar-search")

	b.openOrderOf("pat.helland@sample.example")
	require.Contains(t, b.property(".stats", "innerText"), "Checkout submitted 6 times. Charged once.")
	b.click(`a[href$="/actions/resend_receipt"]`)
	b.waitForElement("#recipient")
	require.Contains(t, b.property(".action-form", "innerText"), "pat.helland@sample.example")

	// A customer asks where his refund is. His order must lead to the stuck refund, and not to a second one.
	d.waitForRow(t, `operations WHERE state = 'stuck' AND kind = 'refund'`)
	b.do(chromedp.EmulateViewport(1280, 800))
	b.openOrderOf("jim.gray@sample.example")
	require.Contains(t, b.property(".admin-head", "innerText"), "refund stuck")
	require.Regexp(t, `(?s)Grant that permission.*\$64\.50`, b.property("#tasks", "innerText"))
	require.True(t, evaluate[bool](b, element(".actions")+".getBoundingClientRect().bottom < innerHeight"))
	require.True(t, evaluate[bool](b, "!"+element(`a[href$="/actions/refund"]`)))
	b.open(b.property("#payments tbody a", "pathname") + "/actions/refund")
	require.Contains(t, b.property("main", "innerText"), "A refund of $64.50 is stuck")

	customers := map[string]string{"permission_denied": "jim.gray", "possibly_delivered": "radia.perlman"}
	remedies := map[string]string{"permission_denied": "retry", "possibly_delivered": "mark_as_delivered"}
	for reason, action := range remedies {
		const stuck = `operations WHERE state = 'stuck' AND reason = $1`
		d.waitForRow(t, stuck, reason)
		key := query[struct{ Key string }](t, d, `SELECT op_key FROM `+stuck, reason)[0].Key
		if action == "retry" {
			b.click(`.demo-bar a[href="` + d.StripeURL + `"]`)
			b.click("button[name=id]") // Grant permission
			b.waitUntil(`document.querySelector("#h-state") && !document.querySelector("button[name=id]")`)
		}
		b.openOrderOf(customers[reason] + "@sample.example")
		b.click("#tasks a")
		b.waitForPath("/admin/operations/" + key)
		require.Contains(t, b.property(".next", "innerText"), "In this demo")
		b.click(`a[href$="/actions/` + action + `"]`)
		b.fill("#reason", "checked")
		if action == "mark_as_delivered" {
			b.click("[name=confirm]")
		}
		b.click("form:has(#reason) [type=submit]")
		b.waitForPath("/admin/audit/")
		d.waitForRow(t, `operations WHERE op_key = $1 AND state = 'done'`, key)
	}
	d.requireInvariants(t)
	require.Zero(t, d.count(t, `refunds WHERE state <> 'succeeded'`))
	b.openOrderOf("jim.gray@sample.example")
	require.Contains(t, b.property(".stats", "innerText"), "$64.50 refunded")
	b.waitUntil(element(".actions") + `.innerText.includes("Resend refund receipt")`)

	b.open("about:blank")
	require.NoError(t, d.stop())
	require.NoError(t, d.start())
	d.paidOrder(t)
	require.NotContains(t, d.output(), "sample orders")
	require.Equal(t, orders+1, d.count(t, "orders"))
}

// openOrderOf finds a customer's order with the dashboard's search box.
func (b *tab) openOrderOf(email string) {
	b.t.Helper()
	b.open("/admin")
	b.fill("#bar-search", email)
	b.exec(element("#bar-search") + ".form.requestSubmit()")
	b.click("#orders tbody a")
	b.waitForElement("#timeline")
}
