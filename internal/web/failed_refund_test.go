package web_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
)

func TestOrderPage_AfterFailedRefund(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	v := newSiteOn(t, f.Pool).visitor()
	const (
		owed     = `Refund failed.*If you still expect a refund`
		replaced = `Payment received.*your other refunds`
		notOwed  = `Payment received.*If you still expect a refund`
		disputed = `Payment received.*disputed with your bank`
	)

	// Each refund is $10 of a $36 payment.
	for i, tt := range []struct{ story, status, summary string }{
		{"refund failed", owed, "Refund Failed$10.00"},
		{"refund failed request", replaced, "Refund Failed$10.00 Refund Pending−$10.00"},
		{"refund failed refund", replaced, "Refund Failed$10.00 Refunded−$10.00"},
		{"refund failed repay", replaced, "Refund Failed$10.00 Repayment arranged−$10.00"},
		{"refund failed waive", notOwed, "Refund Failed$10.00"},
		{"refund failed needs_response", disputed, "Refund Failed$10.00"},
		{"refund failed needs_response won", owed, "Refund Failed$10.00"},
		{"refund canceled", notOwed, "Refund Canceled$10.00"},
		{"refund canceled warning_needs_response", notOwed, "Refund Canceled$10.00"},
		{"refused", `Payment received.*Your receipt`, "Refunded−$30.00"}, // $6 is listed as owed
		{"abandon", `Payment received.*Your receipt`, ""},
	} {
		order := f.Paid()
		intent, refund := f.IntentID(order), ""
		for j, step := range strings.Fields(tt.story) {
			id := fmt.Sprintf("rfd_%d%d", i, j)
			var err error
			switch step {
			case "request":
				f.RequestRefund(order, id, 1000)
			case "refund":
				refund = f.Succeed(f.RequestRefund(order, id, 1000)).ProviderRef
			case "refused":
				f.RefundInStripe(intent, 3000)
				f.Run(f.RequestRefund(order, id, 1000))
				f.RunSyncs()
			case "abandon":
				f.Abandon(f.RequestRefund(order, id, 1000))
			case "failed", "canceled":
				f.SetRefundStatus(refund, step, "")
				err = f.Service.SyncIntent(t.Context(), intent)
			case "repay":
				_, err = f.Settle(intent, 1000)
			case "waive":
				_, err = f.Settle(intent, 0)
			default:
				f.SetDispute(intent, step, 3600)
				err = f.Service.SyncDispute(t.Context(), payments.SyncRequest{PaymentIntent: intent})
			}
			require.NoError(t, err, tt.story)
		}

		page := v.open("/orders/" + order.PublicID)
		var rows []string
		for _, row := range page.Find(".adjustment").EachIter() {
			rows = append(rows, row.Text())
		}
		assert.Regexp(t, tt.status, page.Find(".status-message").Text(), tt.story)
		assert.Equal(t, tt.summary, strings.Join(rows, " "), tt.story)
	}
}
