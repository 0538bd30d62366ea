//go:build slow

package e2e

import (
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/stretchr/testify/require"
)

func (b *tab) startScenario(name string) (email string) {
	b.t.Helper()
	email = newEmail()
	b.open("/lab/try/" + name)
	b.fill("#name", "Ada Lovelace")
	b.fill("#email", email)
	return email
}

func (b *tab) pay(card string) {
	b.t.Helper()
	b.fillCard(card)
	b.click("#pay")
}

func (b *tab) requireCounts(want string) {
	b.t.Helper()
	b.waitForElement("[data-final]")
	require.Equal(b.t, want, b.property("[data-final]", "textContent"))
}

// The subtests run one at a time in a private demo, because killing a worker can duplicate another order's email.
func TestScenarios_ChargeOnce(t *testing.T) {
	t.Parallel()
	d := startDemo(t)

	for name, faults := range map[string]string{
		"duplicate-submit": "6 requests", "lost-response": "1 lost response", "kill-worker": "1 killed worker",
		"duplicate-webhook": "3 webhooks",
	} {
		t.Run(name, func(t *testing.T) {
			b := d.tab(t)
			email := b.startScenario(name)
			b.pay(cardVisa)
			b.requireCounts(faults + ", 1 charge, 1 receipt")

			o := d.onlyOrder(t, email)
			d.requirePaidOnce(t, o)
			d.onlyEmail(t, o)
			b.waitForElement(`a[href="/admin/orders/` + o.Number + `#timeline"]`)
		})
	}

	t.Run("freeze-worker without JavaScript", func(t *testing.T) {
		b := d.tab(t)
		devtools(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
		email := b.startScenario("freeze-worker")
		b.click("#pay")
		b.waitUntil(element("[data-final]") + " && !" + element("meta[http-equiv=refresh]"))
		b.requireCounts("1 rejected write, 1 charge, 1 receipt")
		d.requirePaidOnce(t, d.onlyOrder(t, email))
	})

	t.Run("decline and retry", func(t *testing.T) {
		b := d.tab(t)
		b.startScenario("lost-response")
		b.pay(cardDeclined)
		b.requireCounts("1 lost response, 0 charges, 0 receipts")
		b.pay(cardVisa)
		b.waitForElement(receiptSent)
		b.requireCounts("1 lost response, 1 charge, 1 receipt")
	})

	t.Run("3D Secure", func(t *testing.T) {
		b := d.tab(t)
		b.startScenario("duplicate-webhook")
		b.pay(card3DS)
		b.click(authenticateLink)
		b.click("#sim-3ds-approve")
		b.requireCounts("3 webhooks, 1 charge, 1 receipt")
	})
}
