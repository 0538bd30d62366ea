package web_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
)

func TestRepayment_CountsAsRefunded(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	v := newSiteOn(t, f.Pool).operator()
	order, charge := f.Place("pm_card_refundFailRepeatedly")
	intent := f.Succeed(charge).ProviderRef
	f.Succeed(f.RequestRefund(order, "rfd_1", 1000))
	f.Advance(time.Minute) // the refund fails
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	settlement, err := f.Settle(intent, 1000)
	require.NoError(t, err)
	f.Succeed(f.RequestRefund(order, "rfd_2", 2600))

	page := v.visitor().open("/orders/" + order.PublicID).Text()
	require.Regexp(t, `Repayment arranged.*We could not refund \$10\.00 to your card, so we have arranged`, page)
	require.Regexp(t, `Refunded−\$26\.00\s*Repayment arranged−\$10\.00`, page)
	require.NotContains(t, page, settlement.Note)

	d := &dashboard{visitor: v}
	require.Equal(t, []string{"3600"}, d.column("payments", "refunded"))
	require.Equal(t, []string{"refunded"}, d.column("orders", "note"))

	require.NoError(t, v.auth.AddKey(t.Context(), "shop_key", orders.DefaultMerchant))
	header := http.Header{"Authorization": {"Bearer shop_key"}}
	_, body := v.roundTrip(http.MethodGet, "/api/v1/orders/"+order.PublicID+"/charges", "", header)
	require.Contains(t, string(body), `"amount_refunded":3600`)

	const receipt = `outbox_messages WHERE topic = $1 AND payload ->> 'refund_id' = 'rfd_2' AND payload ->> 'net' = '0'`
	require.Equal(t, 1, v.countRows(receipt, payments.TopicRefunded), "the receipt's adjusted total")
}
