package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// A double click on Pay results in one order, one charge and one receipt.
//
// https://github.com/adyen-examples/adyen-magento2-hyva/issues/60
func TestPurchase_FromProductToDashboard(t *testing.T) {
	t.Parallel()
	d := productionDemo(t)
	b := d.tab(t)

	email := b.startCheckout("fountain-pen", 7)
	b.exec(element("#country") + `.value = "US"`)
	b.fill("#line1", "27 Harbor Street")
	b.fill("#city", "Portland")
	b.fill("#state", "OR")
	b.fill("#postal_code", "97205")
	b.fillCard(cardVisa)
	require.Contains(t, b.property("#pay", "innerText"), "$448.00")
	release := d.faultConfirm(t, "slow_inside", 44800)
	b.clickTimes("#pay", 2)
	b.waitForPath("/orders/ord_")

	b.exec(`window.wasPending = !` + element(receiptSent))
	release()
	b.waitForElement(receiptSent)
	require.True(t, evaluate[bool](b, `!!window.wasPending`), "the page must update without reloading")

	o := d.onlyOrder(t, email)
	b.waitForPath(o.path())
	require.EqualValues(t, 44800, o.Total)
	require.Equal(t, "usd", o.Currency)
	d.requirePaidOnce(t, o)

	receipt := d.onlyEmail(t, o)
	require.Contains(t, receipt.HTML, "$448.00")
	b.open(fmt.Sprintf("%s/messages/%d?view=text", d.InboxURL, receipt.ID))
	for _, want := range []string{"$448.00", "Fountain pen", email, receipt.MessageID} {
		require.Contains(t, b.property("body", "innerText"), want)
	}

	charge := d.charge(t, o)
	b.signInAsNewUser(d)
	b.open(charge.path())
	require.Contains(t, b.property("main", "innerText"), charge.ProviderRef)
}

func (b *tab) signInAsNewUser(d *demo) {
	b.t.Helper()
	const email, password = "grace@example.com", "plum ladder violin 81 quartz"
	add := d.command(b.t, "user", "add", email, "--name=Grace", "--role=viewer", "--password-file=-")
	add.Stdin = strings.NewReader(password)
	out, err := add.CombinedOutput()
	require.NoError(b.t, err, "%s", out)

	b.open("/admin/sign-in")
	b.fill("#email", email)
	b.fill("#password", password)
	b.click(`form[action="/admin/sign-in"] [type=submit]`)
	b.waitForElement(`a[href="/admin/operations"]`)
}

// The worker dies after Stripe has charged the card and before the result is stored.
// This test is not parallel, because it kills a worker of the shared demo.
func TestKill_WorkerDuringChargeChargesOnce(t *testing.T) {
	d := productionDemo(t)
	require.Equal(t, http.StatusNotFound, d.client(t).get("/lab").status, "this must be the production binary")
	o := d.orderInFlight(t)

	kill(t, d.charge(t, o).OwnerPID)

	d.requireRecovered(t, o)
	d.onlyEmail(t, o)
}

func kill(t *testing.T, pid int) {
	t.Helper()
	require.Positive(t, pid) // 0 would kill the test's own process group
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
}
