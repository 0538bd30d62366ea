package payments_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	pt "shop/internal/payments/paymentstest"
)

const closedCard = "pm_card_refundFailRepeatedly" // its refunds succeed, and fail 30 seconds later

// owe returns an order of $36.00 whose refund of the given amount has failed.
func owe(f *pt.Fixture, amount int64) (order orders.Order, intent string) {
	order, charge := f.Place(closedCard)
	intent = f.Succeed(charge).ProviderRef
	f.Succeed(f.RequestRefund(order, fmt.Sprint("rfd_owed", order.ID), amount))
	f.Advance(time.Minute)
	f.Notify("refund.updated", intent)
	return order, intent
}

func owedOn(f *pt.Fixture, intent string) int64 {
	for _, d := range f.Debts() {
		if d.PaymentIntent == intent {
			return d.Amount.Amount
		}
	}
	return 0
}

func TestDebt_CountsEachPromiseOnceAcrossARestore(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	// "fail" fails every refund so far.
	stories := map[string]int64{
		"shop:1000 fail":                   1000,
		"shop:1000 fail shop:1000 fail":    1000,
		"shop:1000 stripe:500 fail":        1500,
		"stripe:1000 fail stripe:400 fail": 1000,
		"shop:1000 fail abandon:2000":      1000,
		"abandon:1000":                     0,
	}
	placed := map[string]orders.Order{}
	for story := range stories {
		order, charge := f.Place(closedCard)
		f.Succeed(charge)
		placed[story] = order
	}
	restore := f.Backup()

	for story, owed := range stories {
		order, intent := placed[story], f.IntentID(placed[story])
		for i, step := range strings.Fields(story) {
			action, number, _ := strings.Cut(step, ":")
			amount, _ := strconv.ParseInt(number, 10, 64)
			switch id := fmt.Sprintf("rfd_%d_%d", order.ID, i); action {
			case "shop":
				f.Succeed(f.RequestRefund(order, id, amount))
			case "stripe":
				f.RefundInStripe(intent, amount)
			case "abandon":
				f.Abandon(f.RequestRefund(order, id, amount))
			case "fail":
				f.Advance(48 * time.Hour)
				f.Notify("refund.updated", intent)
			}
		}
		require.Equal(t, owed, owedOn(f, intent), story)
	}

	restore()
	for story, owed := range stories {
		intent := f.IntentID(placed[story])
		f.Notify("refund.created", intent) // recreates the shop's requests
		f.Notify("refund.updated", intent) // runs them
		require.Equal(t, owed, owedOn(f, intent), "after the restore: "+story)
	}
}

func TestDebt_OutlastsTheImportOfAnEarlierRefundAndEndsWithOneSettlement(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, charge := f.Place(pt.Visa)
	intent := f.Succeed(charge).ProviderRef
	f.RefundInStripe(intent, 3000)
	require.Equal(t, once.Failed, f.Run(f.RequestRefund(order, "rfd_1", 1000)).Outcome, "only 600 is left")

	f.Notify("refund.created", intent)
	require.EqualValues(t, 600, owedOn(f, intent))

	_, err := f.Settle(intent, 0)
	require.NoError(t, err)
	require.Empty(t, f.Debts(), "the 400 that the payment did not hold is settled too")
}

func TestDebt_CountsAReissueOnceIfANewRefundPrecedesItsImport(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, charge := f.Place(closedCard)
	intent := f.Succeed(charge).ProviderRef
	for range 2 {
		f.RefundInStripe(intent, 1000)
		f.Advance(time.Hour)
	}
	f.Succeed(f.RequestRefund(order, "rfd_1", 300))

	f.Notify("refund.updated", intent)
	require.EqualValues(t, 1000, owedOn(f, intent))
}

func TestDebt_AfterAChargebackOfNearlyEverything(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	// The payment is 3600, and the chargeback 3500.
	for refund, owed := range map[int64]int64{
		3600: 0,   // an exchange rate has made a full chargeback smaller
		100:  100, // the customer has disputed only what was not refunded
	} {
		_, charge := f.Place(closedCard)
		intent := f.Succeed(charge).ProviderRef
		f.RefundInStripe(intent, refund)
		f.Notify("refund.created", intent)
		if owed == 0 {
			f.Advance(time.Hour)
			f.Notify("refund.updated", intent)
		}
		f.SetDispute(intent, "lost", 3500)
		f.Notify("charge.dispute.closed", intent)

		f.Advance(time.Hour)
		f.Notify("refund.updated", intent)
		require.Equal(t, owed, owedOn(f, intent), "refund of %d", refund)
	}
}

func TestDebt_ExcludesADuplicateRefund(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	for _, seenBeforeItFails := range []bool{true, false} {
		order, charge := f.Place(closedCard)
		intent := f.Succeed(charge).ProviderRef
		refund := f.Succeed(f.RequestRefund(order, fmt.Sprint("rfd_", order.ID), 500))
		original, _, err := f.Gateway.RetrieveRefund(t.Context(), refund.ProviderRef)
		require.NoError(t, err)
		duplicate := url.Values{"payment_intent": {intent}, "amount": {"500"}}
		for name, value := range original.Metadata {
			duplicate.Set("metadata["+name+"]", value)
		}
		f.API(http.MethodPost, "/v1/refunds", duplicate, nil)
		if seenBeforeItFails {
			f.Notify("refund.created", intent)
		}

		f.Advance(time.Hour)
		f.Notify("refund.updated", intent)
		require.EqualValues(t, 500, owedOn(f, intent), "seen before it fails: %t", seenBeforeItFails)
		require.Empty(t, f.Reviews())
	}
}
