package stories

import (
	"shop/templates/admin"
	"shop/templates/email"
	"shop/templates/lab"
	"shop/templates/storefront"
	"shop/templates/ui"
)

var (
	shopShell    = ui.Shell{CartCount: "3"}
	sampleTotal  = usd(23700)
	sampleLines  = []ui.LineItem{sampleLine("enamel-mug", 2, 2400), sampleLine("brass-lamp", 1, 18900)}
	hostileLines = []ui.LineItem{{
		SKU: "oak-stool", Name: hostileText, Image: "products/oak-stool.svg", Quantity: 1,
		UnitPrice: sampleTotal, Total: sampleTotal, Error: "Enter a quantity from 1 to 20.",
	}}
	emailOrder = email.Order{
		Number: "1042", PublicID: "ord_1", Name: "Ada Lovelace", OrderURL: "http://localhost/orders/ord_1",
		ShopName: ui.DefaultName, FooterNote: lab.Disclaimer,
	}
	orderSteps = []storefront.OrderStep{
		storefront.StepPlaced, storefront.StepCharging, storefront.StepWaiting, storefront.StepActionRequired,
		storefront.StepDeclined, storefront.StepFailed, storefront.StepPaid, storefront.StepReceiptSent,
		storefront.StepReceiptDelayed, storefront.StepReceiptFailed,
		storefront.StepNeedsReview, storefront.StepExpired, storefront.StepAuthorized, storefront.StepCanceled,
		storefront.StepOrphaned, storefront.StepSettled,
	}
)

func sampleProduct(sku string, cents int64) storefront.ProductView {
	return storefront.ProductView{
		SKU: sku, Name: ui.Label(sku), Image: "products/" + sku + ".svg", Price: usd(cents),
		Summary: "Made to last.", Description: []string{"Every part is replaceable. Includes a lifetime warranty."},
	}
}

func sampleLine(sku string, quantity int, cents int64) ui.LineItem {
	p := sampleProduct(sku, cents)
	return ui.LineItem{
		SKU: sku, Name: p.Name, Image: p.Image,
		Quantity: quantity, UnitPrice: p.Price, Total: usd(cents * int64(quantity)),
	}
}

func sampleCard(stripeJS, publishableKey string) storefront.CardView {
	return storefront.CardView{
		StripeJS: stripeJS, PublishableKey: publishableKey, APIVersion: "2023-10-16", ReturnURL: emailOrder.OrderURL,
		Amount: sampleTotal, Name: "Ada Lovelace", Email: "ada@example.com", TestCards: storefront.TestCards(),
	}
}

func catalogStories() []Story {
	mug, hostile := sampleProduct("enamel-mug", 2400), sampleProduct("oak-stool", 12800)
	hostile.Name, hostile.Summary = hostileText, hostileText
	products := []storefront.ProductView{sampleProduct("brass-lamp", 18900), mug, hostile}
	products[0].Stock, products[1].Stock = new(0), new(3)
	invalid := storefront.ProductPageView{Product: hostile, Quantity: "99", Error: "Enter a quantity from 1 to 20."}
	last := storefront.LastOrder{Number: "1042", URL: "/orders/ord_1", Status: "is paid"}

	return []Story{
		{"products", "Catalog", storefront.CatalogPage(storefront.CatalogView{Shell: shopShell, Products: products})},
		{"search", "Catalog", storefront.CatalogPage(storefront.CatalogView{
			Products: products, Search: hostileText, After: "moka-pot", Next: "oak-stool",
		})},
		{"empty", "Catalog", storefront.CatalogPage(storefront.CatalogView{})},
		{"default", "Product", storefront.ProductPage(storefront.ProductPageView{Product: mug, AddToken: "token"})},
		{"sold out", "Product", storefront.ProductPage(storefront.ProductPageView{Product: products[0]})},
		{"invalid", "Product", storefront.ProductPage(invalid)},
		{"default", "Cart", storefront.CartPage(storefront.CartView{Lines: sampleLines, Total: sampleTotal})},
		{"invalid", "Cart", storefront.CartPage(storefront.CartView{Lines: hostileLines, Total: sampleTotal})},
		{"empty", "Cart", storefront.CartPage(storefront.CartView{Last: last})},
	}
}

func checkoutStories(card storefront.CardView) []Story {
	v := storefront.CheckoutView{
		Shell: shopShell, Lines: sampleLines, Total: sampleTotal,
		CheckoutToken: "cht_1", ExpectedTotal: sampleTotal, Card: card,
		Address: lab.SampleAddress, Countries: map[string]string{"US": "United States"},
	}
	invalid, live, manual := v, v, v
	invalid.Lines, invalid.Name, invalid.Email = hostileLines, hostileText, "ada@"
	invalid.Errors = []ui.FieldError{
		fieldError("email", "Enter a valid email address."), fieldError("payment", "Enter your card again."),
	}
	live.Card.TestCards = nil
	manual.Card.ManualCapture = true
	v.Scenario = lab.ChoicePanel(lab.KillWorker)

	return []Story{
		{"default", "Checkout", storefront.CheckoutPage(v)},
		{"invalid", "Checkout", storefront.CheckoutPage(invalid)},
		{"live mode", "Checkout", storefront.CheckoutPage(live)},
		{"manual capture", "Checkout", storefront.CheckoutPage(manual)},
	}
}

func sampleOrder(step storefront.OrderStep, card storefront.CardView) storefront.OrderView {
	v := storefront.OrderView{
		Number: "1042", PlacedAt: storyNow, Name: card.Name, Email: card.Email,
		Lines: sampleLines, Total: sampleTotal, Step: step, Attempt: 3, EventsURL: "/orders/ord_1/events", Card: card,
	}
	switch step {
	case storefront.StepDeclined, storefront.StepFailed:
		v.FailureReason, v.RetryURL = "Your card could not be charged.", "/orders/ord_1/pay"
	case storefront.StepActionRequired:
		v.ActionURL = "/orders/ord_1/authenticate"
	case storefront.StepReceiptSent, storefront.StepReceiptFailed, storefront.StepExpired, storefront.StepCanceled:
		v.Final, v.ReceiptLink = true, lab.InboxLink("http://localhost:8025")
	}
	return v
}

func orderStories(card storefront.CardView) (stories []Story) {
	recovered := sampleOrder(storefront.StepReceiptSent, card)
	scenario, _ := lab.FindScenario(lab.KillWorker)
	recovered.TimelineLink, recovered.Scenario = lab.TimelineLink("1042"), lab.ReportPanel(&lab.Report{
		Scenario: scenario, Steps: takeoverSteps(), Counts: "1 killed worker, 1 charge, 1 receipt",
	})
	stories = append(stories, Story{"scenario", "Order", storefront.OrderPage(recovered)})

	for _, step := range orderSteps {
		page := storefront.OrderPage(sampleOrder(step, card))
		stories = append(stories, Story{ui.Humanize(string(step)), "Order", page})
	}

	shipped := sampleOrder(storefront.StepReceiptSent, card)
	shipped.Address, shipped.ShippedAt, shipped.Tracking = []string{hostileText, "Ireland"}, &storyNow, "UPS 1Z999"
	stories = append(stories, Story{"shipped", "Order", storefront.OrderPage(shipped)})

	adjusted := sampleOrder(storefront.StepReceiptSent, card)
	adjusted.Captured, adjusted.Refunded, adjusted.RefundPending = usd(18900), usd(2000), usd(1000)
	adjusted.AdditionalCharges = []storefront.AdditionalCharge{
		{Label: "Tip", Amount: usd(900), State: "Declined", Failed: true},
		{Label: "Tip", Amount: usd(500), State: "Authentication required", ActionURL: "/orders/ord_1/authenticate"},
	}
	refunded := sampleOrder(storefront.StepReceiptSent, card)
	refunded.Refunded, refunded.FullyRefunded = sampleTotal, true
	repaid := refunded
	repaid.Refunded, repaid.Repaid = usd(sampleTotal.Amount-2000), usd(2000)
	owed, canceled := sampleOrder(storefront.StepReceiptSent, card), sampleOrder(storefront.StepReceiptSent, card)
	owed.FailedRefunds = []storefront.FailedRefund{{Amount: usd(4800)}}
	owed.Refunded, owed.RefundOutstanding = usd(800), true
	canceled.FailedRefunds = []storefront.FailedRefund{{Amount: sampleTotal, Canceled: true}}
	closed := sampleOrder(storefront.StepDeclined, card)
	closed.Name, closed.Email, closed.FailureReason, closed.RetryURL = hostileText, hostileText, hostileText, ""
	lost := storefront.LostOrderView{PublicID: "ord_k5xw2mzq7hbd4tnc6ryj3fvpla", Amount: sampleTotal}
	returned, settled := lost, lost
	returned.Returned, settled.Settled = true, true

	return append(stories,
		Story{"lost", "Order", storefront.LostOrderPage(lost)},
		Story{"lost and returned", "Order", storefront.LostOrderPage(returned)},
		Story{"lost and settled", "Order", storefront.LostOrderPage(settled)},
		Story{"adjusted", "Order", storefront.OrderPage(adjusted)},
		Story{"refunded", "Order", storefront.OrderPage(refunded)},
		Story{"repaid", "Order", storefront.OrderPage(repaid)},
		Story{"refund owed", "Order", storefront.OrderPage(owed)},
		Story{"refund canceled", "Order", storefront.OrderPage(canceled)},
		Story{"no retry", "Order", storefront.OrderPage(closed)},
	)
}

func emailStories() []Story {
	receipt := email.ReceiptView{
		Order: emailOrder, PaidAt: storyNow, Lines: sampleLines, Total: sampleTotal, Captured: sampleTotal,
	}
	partial := receipt
	partial.Name, partial.Lines, partial.Captured = hostileText, hostileLines, usd(4800)
	tip := email.ChargeView{Order: emailOrder, ChargedAt: storyNow, Tip: true, Amount: usd(500), Total: sampleTotal}
	refund := email.RefundView{
		Order: emailOrder, RefundedAt: storyNow, Amount: usd(4800), Paid: sampleTotal, Net: usd(16900),
	}
	failed := email.RefundFailedView{Order: emailOrder, Amount: usd(4800)}
	held := email.AuthorizationView{Order: emailOrder, Lines: sampleLines, Total: sampleTotal}
	reminder := email.ReminderView{Order: emailOrder, Lines: sampleLines, Total: sampleTotal, Until: storyNow}

	return []Story{
		{"receipt", "Email", email.Receipt(receipt).HTML()},
		{"partial capture", "Email", email.Receipt(partial).HTML()},
		{"confirmation", "Email", email.Confirmation(held).HTML()},
		{"cancellation", "Email", email.Cancellation(held).HTML()},
		{"tip", "Email", email.Charge(tip).HTML()},
		{"refund", "Email", email.Refund(refund).HTML()},
		{"refund failed", "Email", email.RefundFailed(failed).HTML()},
		{"reminder", "Email", email.Reminder(reminder).HTML()},
	}
}

func referenceStories() []Story {
	api := storefront.APIView{
		Base: "https://once.example/api/v1", Events: []string{"order.placed", "order.paid"},
		Problems: []storefront.APIProblem{{Name: "conflict", Title: "Conflict", Text: "The order is already paid."}},
		Groups: []storefront.APIGroup{{Name: "Orders", Endpoints: []storefront.APIEndpoint{{
			ID: "placeOrder", Method: "POST", Path: "/orders", Summary: "Create an order", Status: "201",
			Body: []storefront.APIField{{Name: "email", Type: "string", Required: true, Text: "Receipt address."}},
		}}}},
	}
	return []Story{
		{"reference", "API", storefront.APIPage(api)},
		{"storefront", "Error", ui.ErrorPage(ui.ErrorView{Status: 404, RequestID: "req_1"})},
		{"dashboard", "Error", admin.ErrorPage(adminShell, ui.ErrorView{Status: 500})},
	}
}
