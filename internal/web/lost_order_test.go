package web_test

import (
	"net/http"
	"path"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
)

// A restore loses an order and its cart after the shopper has paid.
func TestLostOrder_TellsTheShopperNotToPayAgain(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	form := v.checkoutForm()
	order := v.location(v.post("/checkout", form))
	v.exec(`TRUNCATE orders, carts, operations, outbox_messages CASCADE`)

	// The payment is not known yet.
	resp, doc := v.get(order)
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
	require.Contains(t, doc.Find("main").Text(), "If you have already paid, do not pay again.")
	resp, doc = v.post("/checkout", form)
	require.Equal(t, http.StatusConflict, resp.StatusCode)
	require.Contains(t, doc.Find("main").Text(), "If you have already paid, do not pay again.")

	v.exec(`
		INSERT INTO unclaimed_intents (provider_ref, order_public_id, amount, currency, note, created_at)
		VALUES ('pi_1', $1, 3600, 'usd', '', now())`, path.Base(order))
	for _, suffix := range []string{"", "/return", "/authenticate"} {
		require.Regexp(t, `We have your payment of \$36\.00.*Do not pay again.*`+path.Base(order),
			v.open(order+suffix).Find("main").Text())
	}
	require.Equal(t, order, v.location(v.post("/checkout", form)))
	resp, _ = v.get("/orders/ord_aaaaaaaaaaaaaaaaaaaaaaaaaa")
	require.Equal(t, http.StatusNotFound, resp.StatusCode)

	v.exec(`UPDATE unclaimed_intents SET finalized_at = now()`)
	text := v.open(order).Find("main").Text()
	require.Contains(t, text, "Your payment of $36.00 was returned")
	require.NotContains(t, text, "Do not pay again")
}

// loseOrder pays for an order, erases it with a restore, and records its payment as an orphan.
func loseOrder(f *paymentstest.Fixture, card string) (publicID, intent string) {
	restore := f.Backup()
	order, charge := f.Place(card)
	intent = f.Succeed(charge).ProviderRef
	restore()
	f.Advance(72 * time.Hour)
	require.NoError(f.T, f.Service.SyncIntent(f.T.Context(), intent))
	return order.PublicID, intent
}

// requireNoInvitation checks the page of an order whose buyer must not pay again, and the cart's notice about it.
func (v *visitor) requireNoInvitation(publicID, heading, notice string) {
	v.t.Helper()
	page := v.open("/orders/" + publicID).Find("main")
	require.Equal(v.t, heading, page.Find("#status-heading").Text())
	require.Contains(v.t, page.Text(), "Do not pay again.")
	require.NotRegexp(v.t, `(?i)failed|expired|refunded|please pay|another card`, page.Text())
	_, cart := v.do(http.MethodGet, "/cart", nil, http.Header{"Cookie": {"last_order=" + publicID}})
	require.Contains(v.t, cart.Find(".notice-title").Text(), notice)
}

func TestLostOrder_SettledPaymentIsNotShownAsFailed(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	v := newSiteOn(t, f.Pool).visitor()
	id, intent := loseOrder(f, paymentstest.Visa)
	_, err := f.Settle(intent, 0)
	require.NoError(t, err)
	require.Regexp(t, `Your payment of \$36\.00 is settled.*Do not pay again`, v.open("/orders/"+id).Text())

	order, charge := f.PlaceWith(id, payments.Method{PaymentMethod: paymentstest.Visa})
	f.Run(charge)
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)
	v.requireNoInvitation(id, "Payment settled", "is settled")

	v.exec(`UPDATE orders SET state = 'expired'`)
	v.requireNoInvitation(id, "Payment settled", "is settled")
}

func TestLostOrder_FailedReturnIsNotShownAsRefunded(t *testing.T) {
	t.Parallel()
	const card = "pm_card_refundFail"
	f := paymentstest.New(t)
	v := newSiteOn(t, f.Pool).visitor()
	id, intent := loseOrder(f, card)
	f.RefundInStripe(intent, 3600)
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	_, charge := f.PlaceWith(id, payments.Method{PaymentMethod: card})
	f.Run(charge)
	require.Regexp(t, `was refunded.*Try another card`, v.open("/orders/"+id).Text())

	f.Advance(time.Minute) // the refund fails
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	v.requireNoInvitation(id, "We have your payment", "is under review")

	_, err := f.Settle(intent, 0)
	require.NoError(t, err)
	v.requireNoInvitation(id, "Payment settled", "is settled")
}

func TestLostOrder_OrphanedTipDoesNotHideTheCardForm(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	v := newSiteOn(t, f.Pool).visitor()
	order, charge := f.Place(paymentstest.Declined)
	f.Run(charge)
	v.exec(`
		INSERT INTO unclaimed_intents (provider_ref, payment, order_public_id, amount, currency, note, created_at)
		SELECT 'pi_tip', 'pay_tip', public_id, 200, currency, 'its order is missing', now() FROM orders`)

	require.Contains(t, v.open("/orders/"+order.PublicID).Text(), "Try another card")
}
