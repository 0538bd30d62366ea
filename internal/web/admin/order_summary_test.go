package admin_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/orders"
)

// card returns the lines of a card in an order's summary, separated by " | ".
func (b *browser) card(order orders.Order, label string) string {
	return strings.Join(b.get(orderPage(order)).want(200).texts(".stat-label:contains("+label+") ~ *"), " | ")
}

func TestRefundsCard_ShowsACanceledRefundUntilAnotherFollows(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	vic, order := f.newUser("vic", auth.Viewer), f.Paid()
	f.Abandon(f.RequestRefund(order, "rfd_1", 900))
	require.Equal(t, "Nothing refunded | $9.00 canceled", vic.card(order, "Refunds"))

	refund := f.Succeed(f.RequestRefund(order, "rfd_2", 800))
	require.Equal(t, "$8.00 refunded", vic.card(order, "Refunds"))

	f.SetRefundStatus(refund.ProviderRef, "canceled", "")
	f.Notify("refund.updated", f.IntentID(order))
	tip := f.Succeed(f.RequestCharge(order, "pay_tip", "tip", 500)).ProviderRef
	f.RefundInStripe(tip, 500)
	f.Notify("refund.created", tip)
	require.Equal(t, "$5.00 refunded | $8.00 canceled", vic.card(order, "Refunds"))
}
