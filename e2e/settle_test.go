//go:build slow

package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// This follows the steps in docs/cli.md. It does not move the simulator's clock, because the refund must fail unaided.
func TestDemo_FailedRefundCanBeSettled(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	b := d.tab(t)
	b.ignoreErrors(`status of 401`)
	submit := func(reason string) {
		b.fill("#amount", "18.00")
		b.fill("#reason", reason)
		b.click("form:has(#reason) [type=submit]")
		b.waitForPath("/admin/audit/")
	}

	email := b.startCheckout("enamel-mug", 1)
	b.waitForCardForm()
	b.click(`[data-card="4000000000005126"]`)
	b.click("#pay")
	b.waitForElement(receiptSent)
	o := d.onlyOrder(t, email)

	b.click(`.summary a[href^="/admin/"]`)
	b.click("#demo-sign-in")
	b.waitForElement("#timeline:target .waterfall")
	b.click(`a[href$="/actions/refund"]`)
	b.click("[name=confirm]")
	submit("arrived broken")

	const owed = `#tasks a[href="/admin/payments/owed"]`
	b.open("/admin")
	b.click(owed)
	b.click(`a[href$="/actions/mark_as_settled"]`)
	submit("bank transfer 4711")
	b.open("/admin")
	b.waitUntil("!" + element(owed))

	b.open(o.path())
	require.Regexp(t, `Repayment arranged\s+−\$18\.00`, b.property("main", "innerText"))
	d.waitForRow(t, `receipts WHERE kind = 'refund_failed'`)
	d.requireInvariants(t)
}
