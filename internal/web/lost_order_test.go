package web_test

import (
	"net/http"
	"path"
	"testing"

	"github.com/stretchr/testify/require"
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
