package stories

import (
	"strings"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/a-h/templ"
	"github.com/stretchr/testify/require"

	"shop/internal/platform/money"
	"shop/templates/email"
	"shop/templates/storefront"
	"shop/templates/ui"
)

func TestPages_Content(t *testing.T) {
	t.Parallel()
	const (
		refresh   = "noscript meta[http-equiv=refresh]"
		timestamp = `time[datetime="2026-11-30T18:53:00Z"]:contains("2026-11-30 18:53:00.000 UTC")`
	)
	// Each selector in want must match one element. The selector in absent must match none.
	for _, tt := range []struct {
		story, absent string
		want          []string
	}{
		{story: "catalog-products", want: []string{
			`a[href="/products/enamel-mug"]:contains("$24.00") img[src="/assets/products/enamel-mug.svg"]`,
			`a[href="/cart"]:contains("(3)")`,
		}},
		{story: "product-default", want: []string{
			"[name=add_token][value=token]", "[name=sku][value=enamel-mug]", `#quantity[value="1"][min="1"][max="20"]`,
		}},
		{story: "cart-default", want: []string{"[name=remove][value=enamel-mug]", `.sum:contains("$237.00")`}},
		{story: "cart-empty", absent: "form", want: []string{`main a[href="/"]`}},
		{story: "checkout-default", absent: "#error-summary, [aria-invalid]", want: []string{
			"[name=checkout_token][value=cht_1]", `[name=expected_total][value="23700"]`,
			`[name=confirmation_token][value=""]`, `#pay:contains("Pay $237.00")`,
			`#payment[data-amount="23700"][data-currency=usd][data-publishable-key=pk_test_1][data-return-url$=ord_1]`,
			`script[src="/stripe.js"] ~ script[src="/assets/checkout.js"]`, "noscript [checked][value=pm_card_visa]",
			"#name[autocomplete='shipping name']", "#email[autocomplete='shipping email']",
		}},
		{story: "checkout-live-mode", absent: "[name=payment_method]", want: []string{
			"#pay[disabled]", `noscript:contains("require JavaScript")`,
		}},
		{story: "checkout-invalid", want: []string{
			`#error-summary[tabindex="-1"] a[href="#email"]`, `#payment-error:contains("Enter your card again")`,
			`#email[value="ada@"][aria-invalid=true][aria-describedby=email-error]`,
		}},
		{story: "order-charging", want: []string{
			refresh, `[data-events="/orders/ord_1/events"]`, `[src="/assets/order.js"]`, `[src="/stripe.js"]`,
			`[aria-current=step]:contains("Charging")`,
		}},
		{story: "order-waiting", want: []string{`main:contains("You will not be charged twice")`}},
		{story: "order-action-required", absent: refresh, want: []string{
			`a[href="/orders/ord_1/authenticate"]`,
			`main:contains("To use another card")`, // https://github.com/getdokan/dokan/issues/2174
		}},
		{story: "order-declined", absent: refresh, want: []string{
			`[name=attempt][value="3"]`, "[data-state=declined-3]", `#payment[data-email="ada@example.com"]`,
			`[name=confirmation_token][value=""]`, `main:contains("Your card could not be charged.")`,
		}},
		{story: "order-no-retry", absent: "main form"},
		{story: "order-paid", want: []string{refresh, `[aria-current=step]:contains("Sending receipt")`}},
		{story: "order-receipt-sent", absent: "script, [aria-current=step], " + refresh},
		{story: "error-storefront", want: []string{`h1:contains("Page not found")`, `code:contains("req_1")`}},
		{story: "list-default", absent: "td:not([data-label]), details[open]", want: []string{
			`[data-countdown="2026-11-30T18:53:26Z"]:contains("18:53:26.000 UTC")`, `.badge-danger:contains("stuck")`,
			`a[rel=next][href="?after=1"]`, `[aria-current=page]:contains("Operations")`,
		}},
		{story: "list-no-matches", want: []string{
			"#state [selected][value=stuck]", "details[open] #age", `main:contains("No results match")`,
		}},
		{story: "operation-waiting", want: []string{
			`[role=status]:contains("Outcome unknown")`, `pre:contains('"amount": 23700')`,
			`li:contains("Order placed") ~ li:contains("Taken over")`,
		}},
		{story: "detail-order", want: []string{timestamp}},
		{story: "action-jobs", want: []string{timestamp}},
		{story: "action-audit-entry", want: []string{"td " + timestamp, `td:contains("stuck")`}},
		{story: "sign-in-demo", absent: "nav", want: []string{
			`main:contains("shop user add"):has(#demo-sign-in)`,
		}},
	} {
		t.Run(tt.story, func(t *testing.T) {
			doc := renderStory(t, tt.story)
			requireCount(t, doc, 1, tt.want...)
			requireCount(t, doc, 0, tt.absent)
		})
	}
}

// Forms must not submit prices or card details.
func TestForms_SubmitOnlyExpectedFields(t *testing.T) {
	t.Parallel()
	for story, want := range map[string]string{
		"product-default": "sku add_token quantity",
		"cart-default":    "sku old_quantity quantity remove sku old_quantity quantity remove next",
		"checkout-live-mode": "checkout_token expected_total name email " +
			"country line1 line2 city state postal_code confirmation_token",
	} {
		fields := renderStory(t, story).Find("form[method=post] [name]")
		names := fields.Map(func(_ int, field *goquery.Selection) string { return field.AttrOr("name", "") })
		require.Equal(t, strings.Fields(want), names, story)
	}
}

func TestCart_DefaultButtonIsUpdate(t *testing.T) {
	t.Parallel()
	require.Equal(t, "Update Enamel mug", renderStory(t, "cart-default").Find("form button").First().Text())
}

func TestOrder_OffersPaymentOnlyAfterFailure(t *testing.T) {
	t.Parallel()
	for _, step := range orderSteps {
		t.Run(string(step), func(t *testing.T) {
			v, forms := sampleOrder(step, testCard), 0
			v.RetryURL = "/retry"
			if step == storefront.StepDeclined || step == storefront.StepFailed {
				forms = 1
			}
			doc := render(t, storefront.OrderPage(v))
			requireCount(t, doc, forms, "[data-pay]", `form[action="/retry"]`)
			requireCount(t, doc, 1, "#status-heading:not(:empty)", `.sum:contains("$237.00")`)
		})
	}
}

func TestOrder_SanitizesActionURL(t *testing.T) {
	t.Parallel()
	v := storefront.OrderView{Step: storefront.StepActionRequired, ActionURL: "javascript:alert(1)"}
	doc := render(t, storefront.OrderStatus(v))
	requireCount(t, doc, 1, "a")
	requireCount(t, doc, 0, "a[href*=javascript]")
}

func TestOrder_MessageOverridesDefaultText(t *testing.T) {
	t.Parallel()
	v := storefront.OrderView{Step: storefront.StepPaid, Message: "The receipt bounced."}
	require.Equal(t, v.Message, render(t, storefront.OrderStatus(v)).Find("p").Text())
}

func TestPages_ZeroDecimalCurrency(t *testing.T) {
	t.Parallel()
	yen := money.Money{Amount: 14400, Currency: "jpy"}
	lines := []ui.LineItem{{Quantity: 1, UnitPrice: yen, Total: yen}}
	checkout := storefront.CheckoutPage(storefront.CheckoutView{
		Lines: lines, Total: yen, ExpectedTotal: yen, Card: storefront.CardView{Amount: yen},
	})
	requireCount(t, render(t, checkout), 1, `[name=expected_total][value="14400"]`, `#pay:contains("Pay ¥14,400")`)

	for _, page := range []templ.Component{
		checkout,
		storefront.ProductPage(storefront.ProductPageView{Product: storefront.ProductView{Price: yen}}),
		storefront.OrderPage(storefront.OrderView{Lines: lines, Total: yen}),
		email.Receipt(email.ReceiptView{Lines: lines, Total: yen, Captured: yen}).HTML(),
	} {
		text := render(t, page).Text()
		require.Contains(t, text, "¥14,400")
		require.NotRegexp(t, `¥[\d,]+\.\d`, text)
	}
}
