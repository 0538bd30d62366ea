package admin_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/templates/ui"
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

func TestPaymentCard_DescribesEachState(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	vic := f.newUser("vic", auth.Viewer)

	released, partial, tipped := f.Authorized(), f.Authorized(), f.Paid()
	f.Succeed(f.RequestVoid(released, "void_1"))
	f.Succeed(f.RequestCapture(partial, "cap_1", 2000))
	f.Succeed(f.RequestCharge(tipped, "pay_tip", "tip", 500))

	declined, charge := f.Place("pm_card_visa_chargeDeclinedInsufficientFunds")
	f.Run(charge)
	waiting, charge := f.Place("pm_card_threeDSecure2Required")
	cancelAt := *f.Run(charge).DueAt
	require.WithinDuration(t, f.Op(charge).UpdatedAt.Add(15*time.Minute), cancelAt, time.Minute)

	reviewed, duplicated, settled := f.Paid(), f.Paid(), f.Paid()
	f.addDuplicateRefund(reviewed)
	payAgain := func(o orders.Order) string {
		intent := f.PayInStripe("metadata[order_id]=" + o.PublicID + "&metadata[payment_id]=" + o.PublicID)
		require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
		return intent
	}
	payAgain(duplicated)
	_, err := f.Settle(payAgain(settled), 0)
	require.NoError(t, err)

	unknown, charge := f.Place("pm_card_visa")
	f.LoseResponse(charge, "POST /v1/payment_intents/{id}/confirm")

	const differs = "$36.00 | Stripe's records differ from the order's. See below."
	for name, tt := range map[string]struct {
		order orders.Order
		want  string
	}{
		"paid":            {f.Paid(), "$36.00 | Charged once."},
		"authorized":      {f.Authorized(), "$36.00 | Authorized once, and not captured yet."},
		"released":        {released, "Released | The authorization of $36.00 was voided or has expired."},
		"partial capture": {partial, "$20.00 of $36.00 | Charged once."},
		"tip":             {tipped, "2 payments | Charged: order $36.00, tip $5.00."},
		"lost response":   {unknown, "In progress | The card may already have been charged $36.00."},
		"review":          {reviewed, differs},
		"orphan":          {duplicated, differs},
		"settled orphan":  {settled, differs},
		"declined": {declined, "Unpaid | No payment of $36.00 is recorded. " +
			"The customer was told: “Your card has insufficient funds.”"},
		"3D Secure": {waiting, "Waiting for the customer | Unless they complete 3D Secure, the payment of $36.00 " +
			"will be canceled on | " + ui.Timestamp(t.Context(), cancelAt)},
	} {
		assert.Equal(t, tt.want, vic.card(tt.order, "Payment"), name)
	}
	assert.Contains(t, vic.get(orderPage(waiting)).Find("#operations").Text(), "cancellation")
	assert.Contains(t, vic.get(orderPage(unknown)).Find("#operations").Text(), "retry")
}

func TestShipment_IsTheSameInListsAndOnTheOrder(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	vic := f.newUser("vic", auth.Viewer)
	refunded, tipKept, voided, partial, shipped := f.Paid(), f.Paid(), f.Authorized(), f.Paid(), f.Paid()
	f.Succeed(f.RequestShipment(shipped))
	f.Succeed(f.RequestVoid(voided, "void_1"))
	f.Succeed(f.RequestRefund(partial, "rfd_1", 3500))
	for _, order := range []orders.Order{refunded, tipKept, shipped} {
		refund := f.RequestRefund(order, "rfd_"+order.SubjectID(), 3600)
		if order.ID == tipKept.ID {
			f.Succeed(f.RequestCharge(order, "pay_tip", "tip", 500))
		}
		f.Succeed(refund)
	}

	for name, tt := range map[string]struct {
		order      orders.Order
		list, card string
	}{
		"refunded":       {refunded, "will not ship", "Will not ship"},
		"tip kept":       {tipKept, "will not ship", "Will not ship"},
		"voided":         {voided, "will not ship", "Will not ship"},
		"partial refund": {partial, "–", "Not shipped"},
		"authorized":     {f.Authorized(), "–", "Not shipped"},
		"shipped":        {shipped, "shipped", "Shipped"},
	} {
		list := vic.get("/admin/orders?q=" + tt.order.SubjectID())
		assert.Equal(t, []string{tt.list}, list.texts("[data-label=Shipment]"), name)
		assert.Contains(t, vic.card(tt.order, "Shipment"), tt.card, name)
	}
	require.Subset(t, vic.json(orderPage(refunded)), map[string]any{"shipment": nil})
}
