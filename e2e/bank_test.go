//go:build slow

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

const bankCard = "4000000000003220"

// providerGet reads something of the local Stripe as the shop's account.
func (d *demo) providerGet(t *testing.T, path string, into any) {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, d.StripeURL+path, nil)
	require.NoError(t, err)
	req.Header.Set("Authorization", "Bearer "+d.keys(t)["stripe_secret_key"])
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusOK, resp.StatusCode, path)
	require.NoError(t, json.NewDecoder(resp.Body).Decode(into))
}

// atTheBank waits until an order waits for its shopper and returns the address
// of the bank's page.
func (d *demo) atTheBank(t *testing.T, o order) (intent, page string) {
	t.Helper()
	eventually(t, func() bool {
		return d.count(`SELECT count(*) FROM operations WHERE kind = 'charge' AND subject_id = $1 AND wait_reason = 'customer action'`, fmt.Sprint(o.ID)) == 1
	}, "order %d to wait for its shopper", o.ID)
	var pi struct {
		ID         string
		NextAction struct {
			RedirectToURL struct{ URL string } `json:"redirect_to_url"`
		} `json:"next_action"`
	}
	d.providerGet(t, "/v1/payment_intents/"+d.operations(t, o, "charge")[0].Ref, &pi)
	require.NotEmpty(t, pi.NextAction.RedirectToURL.URL)
	return pi.ID, pi.NextAction.RedirectToURL.URL
}

// docs/peers.md rows 44 and 45: the shopper's return, a hundred times, and the
// event about the payment, a hundred times, all at once: one receipt.
func TestRows44_45_ReturnAndEventsAtOnceAreOneReceipt(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	email := newEmail("chien")
	o := d.place(t, "chien-1", email, "oak-stool", 2, "pm_card_threeDSecure2Required")
	intent, bank := d.atTheBank(t, o)
	resp, err := http.PostForm(bank, url.Values{"result": {"approve"}, "stay": {"1"}})
	require.NoError(t, err)
	resp.Body.Close()
	var events struct {
		Data []struct {
			ID   string
			Data struct{ Object struct{ ID string } }
		}
	}
	d.providerGet(t, "/v1/events?type=payment_intent.succeeded&limit=100", &events)
	event := ""
	for _, e := range events.Data {
		if e.Data.Object.ID == intent {
			event = e.ID
		}
	}
	require.NotEmpty(t, event)
	account := strings.TrimPrefix(d.keys(t)["stripe_secret_key"], "sk_test_")
	client := &http.Client{Timeout: patience, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answers := atOnce(200, func(i int) string {
		var resp *http.Response
		var err error
		if i%2 == 0 {
			resp, err = client.Get(d.ShopURL + "/orders/" + o.PublicID + "/return?redirect_status=succeeded")
		} else {
			resp, err = client.Post(d.StripeURL+"/_sim/events/"+account+"/"+event+"/resend", "application/json", strings.NewReader("{}"))
		}
		if err != nil {
			return err.Error()
		}
		resp.Body.Close()
		return fmt.Sprint(i%2, " ", resp.StatusCode)
	})
	for i, a := range answers {
		require.Equal(t, []string{"0 303", "1 200"}[i%2], a)
	}
	d.paidOnce(t, o, 0)
	d.onlyMail(t, email)
	eventually(t, func() bool { // only this order's: others of the demo wait for their shoppers
		return d.count(`SELECT count(*) FROM operations WHERE state NOT IN ('done', 'stuck') AND (subject_id = $1 OR subject_id = $2)`, fmt.Sprint(o.ID), intent) == 0
	}, "everything about order %d to end", o.ID)
	d.onlyMail(t, email)
}

// docs/peers.md rows 60 and 61: the way to the bank is a link and not a form, so
// the way back from it asks nothing, and the way further back leads to the order
// again as long as it is on its way. Whoever returns can finish.
func TestRow61_BackFromTheBankAsksNothing(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := newTab(t)
	email := newEmail("vera")
	b.toCheckout(d, "linen-apron", 3)
	b.typeIn("#name", "Vera Rubin", "#email", email)
	b.typeCard(bankCard)
	b.click("#pay")
	path := b.arrive("/orders/ord_")
	const toTheBank = `a[href$="/authenticate"]`
	b.until(`document.querySelector('` + toTheBank + `')`)
	b.click(toTheBank)
	b.arrive("/_sim/3ds/")
	b.do(chromedp.NavigateBack())
	require.Equal(t, path, b.arrive("/orders/ord_"))
	b.do(chromedp.NavigateBack()) // to the checkout, where the order would be sent again
	require.Equal(t, path, b.arrive("/orders/ord_"))
	require.Equal(t, "0", b.eval(`document.querySelectorAll("[name=checkout_token], #pay").length`))
	b.until(`document.querySelector('` + toTheBank + `')`)
	o := d.onlyOrder(t, email)
	require.Empty(t, d.ledger(t)[o.ID], "nothing is charged before the bank has said yes")
	b.click(toTheBank)
	b.arrive("/_sim/3ds/")
	b.click("#sim-3ds-approve")
	require.Equal(t, path, b.arrive("/orders/ord_"))
	b.until(receiptSent)
	d.paidOnce(t, o, 0)
	d.onlyMail(t, email)
}

// docs/peers.md row 55: from the click to the page of the order the button is
// spent; it never becomes what it was. Loading again shows the order.
func TestRow55_TheButtonStaysSpentUntilTheOrderIsThere(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := newTab(t)
	email := newEmail("chandra")
	b.toCheckout(d, "wool-blanket", 2)
	b.typeIn("#name", "Subrahmanyan Chandrasekhar", "#email", email)
	b.typeCard(goodCard)
	b.eval(`(() => {
		const pay = document.querySelector("#pay");
		new MutationObserver(() => sessionStorage.setItem("pay", (sessionStorage.getItem("pay") || "") + (pay.disabled ? "spent " : "fresh ")))
			.observe(pay, { attributes: true, attributeFilter: ["disabled"] });
	})()`)
	d.misbehave(t, "slow_inside", confirmEndpoint, 25800, 1500, 1)
	b.doubleClick("#pay")
	path := b.arrive("/orders/ord_")
	require.Equal(t, "spent ", b.eval(`sessionStorage.getItem("pay")`))
	require.Equal(t, "0", b.eval(`document.querySelectorAll("#pay").length`), "while it is being charged")
	b.do(chromedp.Reload())
	require.Equal(t, path, b.arrive("/orders/ord_"))
	require.Equal(t, "0", b.eval(`document.querySelectorAll("#pay").length`))
	b.until(receiptSent)
	d.paidOnce(t, d.onlyOrder(t, email), 0)

	// docs/peers.md row 59: the way back from a finished purchase.
	b.do(chromedp.NavigateBack())
	b.arrive("/cart")
	require.Contains(t, b.eval(`document.querySelector("main").innerText`), "is paid")
	require.Equal(t, "0", b.eval(`document.querySelectorAll("[name=checkout_token], #pay").length`))
	b.click(`main .notice a`)
	require.Equal(t, path, b.arrive("/orders/ord_"))
	require.Contains(t, b.eval(`document.querySelector("main").innerText`), "For Subrahmanyan Chandrasekhar")
}

// docs/peers.md row 63: after a payment that was refused, another card is
// another token; the one that was used up is not sent again.
func TestRow63_AnotherCardIsAnotherToken(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	b := newTab(t)
	email := newEmail("lise")
	b.toCheckout(d, "steel-scissors", 3)
	b.typeIn("#name", "Lise Meitner", "#email", email)
	b.typeCard(noMoneyCard)
	b.click("#pay")
	b.arrive("/orders/ord_")
	b.until(cardDeclined + ` && document.querySelector("#card-number")`)
	b.typeCard(goodCard)
	b.click("#pay")
	b.until(receiptSent)
	o := d.onlyOrder(t, email)
	d.paidOnce(t, o, 1)
	require.Equal(t, 2, d.count(`SELECT count(DISTINCT params->'method'->>'confirmation_token') FROM operations
		WHERE kind = 'charge' AND subject_id = $1 AND params->'method'->>'confirmation_token' LIKE 'ctoken_%'`, fmt.Sprint(o.ID)))
}
