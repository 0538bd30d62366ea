package lab

import (
	"strings"

	"shop/internal/platform/fault"
	views "shop/templates/lab"
)

// part is a part of the journey, and how somebody who has only this demo gets
// there: in words, and in lines for a terminal when a browser is not enough.
type part struct{ title, how, lines string }

const (
	// placeOrder is an order as a program places it.
	placeOrder = `curl "$SHOP_URL/api/v1/orders" -H "Authorization: Bearer $SHOP_API_KEY" -H "Idempotency-Key: lab-$RANDOM" \
  -d '{"email": "ada@example.com", "name": "Ada", "payment_method": "pm_card_visa", "lines": [{"sku": "enamel-mug", "quantity": 1}]}'`
	// payWithoutOrder is a payment that no order asked for.
	payWithoutOrder = `curl "$STRIPE_API_BASE/v1/payment_intents" -u "$STRIPE_SECRET_KEY:" -d amount=500 -d currency=usd \
  -d "payment_method_types[]=card" -d payment_method=pm_card_visa -d confirm=true`
)

// holdMoney is an order whose money is only held.
var holdMoney = strings.Replace(placeOrder, `"lines"`, `"capture_method": "manual", "lines"`, 1)

// parts are the parts of the journey by the first word of their points.
var parts = map[string]part{
	"form-submission": {"The order", "Buy something.", ""},
	"http-request": {"A program’s request",
		"Order as a program does, and repeat the same line when no answer comes.", placeOrder},
	"relay": {"The relay", "Buy something.", ""},
	"charge": {"The charge",
		"Buy something. A PaymentIntent is canceled when the card is declined: pay with 4000 0000 0000 9995.", ""},
	"receipt-email": {"The receipt", "Buy something; the receipt follows the payment.", ""},
	"stripe-event": {"An event of Stripe",
		"Buy something; Stripe tells of each payment. An event waits for its charge when there is none, as after a payment without an order.", payWithoutOrder},
	"refund": {"A refund",
		"Buy something, and give the money back at the dashboard, on the page of the charge.", ""},
	"capture": {"Taking held money", "Have the money of an order held, and take it.", holdMoney +
		"\nshop capture ORDER --all --reason lab"},
	"void": {"Giving a hold up", "Have the money of an order held, and give it up.", holdMoney +
		"\nshop void ORDER --reason lab"},
	"orphan-return": {"Money that no order asked for",
		"Pay without an order, and let the comparison with Stripe find it. On the dashboard’s list of payments, its note leads to giving it back. Until then “No unrecorded charges” and “Keys match operations” do not hold. With -d capture_method=manual it is a hold.",
		payWithoutOrder + "\nshop reconcile"},
}

// groups are the points by the part of the journey, in its order.
func groups() (all []views.CrashGroup) {
	for _, p := range fault.Points {
		name, _, _ := strings.Cut(p.Name, ".")
		of := parts[name]
		if n := len(all); n == 0 || all[n-1].Title != of.title {
			all = append(all, views.CrashGroup{Title: of.title, How: of.how, Lines: of.lines})
		}
		last := &all[len(all)-1]
		last.Points = append(last.Points,
			views.CrashPoint{Point: p.Name, Where: p.When, Cut: p.Recovery, Shop: strings.Contains(p.Name, ".commit.")})
	}
	return all
}
