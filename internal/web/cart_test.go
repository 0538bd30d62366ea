package web_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"
)

// submitCart enters one quantity per line and presses the button with the given label.
func (v *visitor) submitCart(label string, quantities ...string) (*http.Response, *goquery.Document) {
	v.t.Helper()
	doc := v.open("/cart")
	form := hiddenInputs(doc)
	form["quantity"] = quantities
	button := doc.Find("button").FilterFunction(func(_ int, b *goquery.Selection) bool { return b.Text() == label })
	require.Equal(v.t, 1, button.Length(), label)
	if name, ok := button.Attr("name"); ok {
		form.Set(name, button.AttrOr("value", ""))
	}
	return v.post("/cart/items/update", form)
}

func (v *visitor) quantities() []string {
	v.t.Helper()
	inputs := v.open("/cart").Find("input[name=quantity]")
	return inputs.Map(func(_ int, input *goquery.Selection) string { return input.AttrOr("value", "") })
}

func TestCart_EveryButtonSavesQuantities(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	for _, sku := range []string{"enamel-mug", "fountain-pen", "moka-pot"} {
		v.addToCart(sku, "1")
	}

	require.Equal(t, "/checkout", v.location(v.submitCart("Check out", "2", "3", "4")))
	require.Equal(t, []string{"2", "3", "4"}, v.quantities())
	require.Equal(t, "/cart", v.location(v.submitCart("Update Enamel mug", "5", "6", "4")))
	require.Equal(t, []string{"5", "6", "4"}, v.quantities())
	require.Equal(t, "/cart", v.location(v.submitCart("Remove Fountain pen", "7", "", "8")))
	require.Equal(t, []string{"7", "8"}, v.quantities())

	resp, doc := v.submitCart("Check out", "21", "9")
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Equal(t, "Choose a quantity from 1 to 20.", doc.Find(".field-error").Text())
	require.Equal(t, []string{"7", "9"}, v.quantities())

	staleTab := url.Values{
		"sku": {"enamel-mug", "moka-pot"}, "old_quantity": {"1", "1"}, "quantity": {"1", "2"},
		"next": {"checkout"},
	}
	v.post("/cart/items/update", staleTab)
	require.Equal(t, []string{"7", "2"}, v.quantities(), "a stale tab changes only the lines edited in it")
	v.buy()
	require.Equal(t, "/checkout", v.location(v.post("/cart/items/update", staleTab)))
	require.Empty(t, v.quantities())
}

func TestCart_ResubmittedAddCountsOnce(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	for _, want := range []string{"2", "4"} {
		form := withField(hiddenInputs(v.open("/products/enamel-mug")), "quantity", "2")
		for range 3 {
			require.Equal(t, "/cart", v.location(v.fork().post("/cart/items", form)))
		}
		require.Equal(t, []string{want}, v.quantities())
	}

	for path, count := range map[string]string{"/": "(4)", "/unknown": "", "/api": ""} {
		_, doc := v.get(path)
		require.Equal(t, count, doc.Find("header .count").Text(), path)
	}
}

func TestCart_ExplainsMixedCurrencies(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	v.addToCart("enamel-mug", "1")
	v.addToCart("fountain-pen", "1")
	v.exec(`UPDATE products SET currency = 'eur' WHERE sku = 'fountain-pen'`)

	v.open("/")
	require.Equal(t, "/cart", v.location(v.get("/checkout")))
	require.Contains(t, v.open("/cart").Find("main .notice").Text(), "only one currency")
	v.submitCart("Remove Fountain pen", "1", "1")
	v.open("/checkout")
}

func TestOutOfStock_KeepsCartAndForms(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	submit := func(path string, form url.Values) string {
		v.exec(`UPDATE products SET stock = 1 WHERE sku = 'enamel-mug'`)
		require.Equal(t, "Only 1 left", v.open("/").Find(".stock").Text())
		before := v.rows()
		resp, page := v.post(path, form)
		require.Equal(t, http.StatusConflict, resp.StatusCode)
		require.Contains(t, page.Find("main").Text(), "has only 1 left")
		require.Equal(t, before, v.rows())

		v.exec(`UPDATE products SET stock = 2 WHERE sku = 'enamel-mug'`)
		order := v.location(v.post(path, form))
		require.Equal(t, "Sold out", v.open("/products/enamel-mug").Find(".stock, form.buy").Text())
		return order
	}
	order := submit("/checkout", v.checkoutForm())

	v.decline("Your card was declined.")
	submit(order+"/pay", url.Values{"attempt": {"1"}, "payment_method": {"pm_card_visa"}})
}

// https://github.com/mollie/magento2/issues/625
func TestOrder_TakesNoPaymentAfterCartIsBoughtAgain(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	first := v.buy()
	v.decline("Your card was declined.")
	require.Equal(t, 1, v.open(first).Find("main form").Length())

	v.site.visitor().buy() // in another browser
	resp, page := v.post(first+"/pay", url.Values{"attempt": {"1"}, "payment_method": {"pm_card_visa"}})
	require.Equal(t, http.StatusConflict, resp.StatusCode)
	require.Contains(t, page.Find("main").Text(), "in another order")
	require.Zero(t, page.Find("main form").Length())
}

func TestCart_SaysThatCookiesAreNeeded(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	add := func() string {
		return v.open(v.location(v.post("/cart/items", url.Values{"sku": {"enamel-mug"}, "quantity": {"1"}}))).Text()
	}
	require.NotContains(t, v.open("/cart").Text()+add(), "Cookies are needed")
	v.client.Jar = nil
	require.Contains(t, add(), "Cookies are needed")
}
