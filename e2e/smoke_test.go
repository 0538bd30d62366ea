package e2e

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// A double click on Pay results in one order, one charge and one receipt.
//
// https://github.com/adyen-examples/adyen-magento2-hyva/issues/60
func TestPurchase_FromProductToDashboard(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := d.tab(t)

	email := b.startCheckout("fountain-pen", 7)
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
	b.open(d.signInURL(t))
	b.open(charge.path())
	require.Contains(t, b.property("main", "innerText"), charge.ProviderRef)
}

// The worker dies after Stripe has charged the card and before the result is stored.
// This test is not parallel, because it kills a worker of the shared demo.
func TestKill_WorkerDuringChargeChargesOnce(t *testing.T) {
	d := sharedDemo(t)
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
