package stories

import (
	"shop/internal/platform/money"
	"shop/templates/storefront"
	"shop/templates/ui"
)

func (t teller) shopStories() []Story {
	products := storyProducts()
	hostile := products[1]
	hostile.Name, hostile.Summary = hostileName(), hostileName()
	yen := products[7]
	yen.Price = jpy(7200)
	return []Story{
		{"all products", "Catalogue",
			storefront.CatalogPage(storefront.CatalogView{Shell: storyShell(), Products: products})},
		{"no products", "Catalogue", storefront.CatalogPage(storefront.CatalogView{})},
		{"hostile names", "Catalogue",
			storefront.CatalogPage(storefront.CatalogView{Products: []storefront.ProductView{products[0], hostile,
				products[2]}})},
		{"product", "Product",
			storefront.ProductPage(storefront.ProductPageView{Shell: storyShell(), Product: products[0]})},
		{"quantity refused", "Product", storefront.ProductPage(storefront.ProductPageView{Product: products[4],
			Quantity: "1000000000", Error: "Quantity must be a whole number from 1 to 20; 1000000000 is too many."})},
		{"hostile name", "Product", storefront.ProductPage(storefront.ProductPageView{Product: hostile})},
		{"in yen", "Product", storefront.ProductPage(storefront.ProductPageView{Product: yen})},
		{"lines", "Cart",
			storefront.CartPage(storefront.CartView{Shell: storyShell(), Lines: storyLines(), Total: storyTotal()})},
		{"just added", "Cart", storefront.CartPage(storefront.CartView{Shell: storyShell(), Lines: storyLines(),
			Total: storyTotal(), Notice: ui.Notice{Kind: ui.NoticeOK, Text: "Brass lamp is in your cart."}})},
		{"quantity refused", "Cart",
			storefront.CartPage(storefront.CartView{Shell: storyShell(), Lines: refusedLines(), Total: storyTotal()})},
		{"hostile name", "Cart", storefront.CartPage(storefront.CartView{Lines: hostileLines(), Total: usd(6400)})},
		{"spent", "Cart", storefront.CartPage(storefront.CartView{Shell: ui.Shell{CartCount: "0", Demo: true},
			Last: storefront.LastOrder{"1042", "/orders/ord_01jdy3m2q8", "is paid"}})},
		{"empty", "Cart", storefront.CartPage(storefront.CartView{Shell: ui.Shell{CartCount: "0", Demo: true}})},
		{"fresh", "Checkout", storefront.CheckoutPage(t.storyCheckout(storyLines(), storyTotal()))},
		{"refused", "Checkout", storefront.CheckoutPage(t.refusedCheckout())},
		{"total changed", "Checkout", storefront.CheckoutPage(t.changedCheckout())},
		{"needs javascript", "Checkout", storefront.CheckoutPage(t.liveCheckout())},
		{"hostile name", "Checkout", storefront.CheckoutPage(t.storyCheckout(hostileLines(), usd(6400)))},
		{"in yen", "Checkout", storefront.CheckoutPage(t.storyCheckout(yenLines(), jpy(14400)))},
	}
}

func refusedLines() []ui.LineItem {
	lines := storyLines()
	lines[1].Error = "Quantity must be a whole number from 1 to 20. It is still 2."
	return lines
}

func hostileLines() []ui.LineItem {
	line := storyLine("cast-iron-pan", 1)
	line.Name = hostileName()
	return []ui.LineItem{line}
}

func yenLines() []ui.LineItem {
	line := storyLine("steel-scissors", 2)
	line.UnitPrice, line.Total = jpy(7200), jpy(14400)
	return []ui.LineItem{line}
}

func (t teller) storyCheckout(lines []ui.LineItem, total money.Money) storefront.CheckoutView {
	card := t.storyCard(total)
	card.Name, card.Email = "", ""
	return storefront.CheckoutView{
		Shell: storyShell(), Lines: lines, Total: total,
		CheckoutToken: "cht_story", ExpectedTotal: total, Card: card,
	}
}

func (t teller) refusedCheckout() storefront.CheckoutView {
	v := t.storyCheckout(storyLines(), storyTotal())
	v.Name, v.Email = hostileName(), "ada@"
	v.Errors = []ui.FieldError{
		{"name", "The name is too long. Use at most 200 characters."},
		{"email", "“ada@” has no domain. Write the address like ada@example.com."},
		{"payment", "Enter the card again. We never keep it between two tries."},
	}
	return v
}

func (t teller) changedCheckout() storefront.CheckoutView {
	v := t.storyCheckout(storyLines(), storyTotal())
	v.Notice = ui.Notice{Kind: ui.NoticeWarn, Title: "The total has changed",
		Text: "A price changed while you were here. Look at the new total below, and pay if you agree. Nothing was charged."}
	return v
}

func (t teller) liveCheckout() storefront.CheckoutView {
	v := t.storyCheckout(storyLines(), storyTotal())
	v.Demo, v.Card.TestCards = false, nil
	return v
}
