package storefront

import (
	"shop/internal/platform/money"
	"shop/templates/lab"
	"shop/templates/ui"
)

// CheckoutView is the data of CheckoutPage.
type CheckoutView struct {
	ui.Shell
	Lines         []ui.LineItem
	Total         money.Money
	CheckoutToken string          // deduplicates form submissions
	ExpectedTotal money.Money     // posted back so that the server can detect a price change
	Name, Email   string          // submitted values
	Errors        []ui.FieldError // for "name", "email", "payment" or "cart"
	Notice        ui.Notice
	Card          CardView
	Scenario      *lab.Scenario // the selected scenario; nil hides the choice
}

func (v CheckoutView) head() ui.Head {
	h := ui.Head{
		Title: "Checkout", Description: "Complete your purchase.",
		StripeJS: v.Card.StripeJS, Scripts: []string{"checkout.js"},
	}
	if v.Scenario != nil {
		h.Styles = []string{"lab.css"}
	}
	return h
}

func (v CheckoutView) errorFor(field string) string { return ui.ErrorFor(v.Errors, field) }

// CardView configures the card form.
type CardView struct {
	StripeJS       string // URL of Stripe.js or the simulator's equivalent
	PublishableKey string
	ReturnURL      string // absolute URL to return to after 3D Secure
	Amount         money.Money
	Name, Email    string // billing details, for forms without these inputs
	TestCards      []TestCard
	ManualCapture  bool // authorize now and capture when the order ships
}

func (c CardView) buttonLabel() string {
	if c.ManualCapture {
		return "Authorize " + c.Amount.Format()
	}
	return "Pay " + c.Amount.Format()
}

func (c CardView) busyLabel() string {
	if c.ManualCapture {
		return "Authorizing…"
	}
	return "Paying…"
}

// TestCard is a payment method offered in test mode when JavaScript is disabled.
type TestCard struct {
	PaymentMethod string
	Label         string
}

// DemoTestCards returns a selection from https://docs.stripe.com/testing.
func DemoTestCards() []TestCard {
	return []TestCard{
		{"pm_card_visa", "Visa, succeeds"},
		{"pm_card_visa_chargeDeclined", "Visa, declined"},
		{"pm_card_visa_chargeDeclinedInsufficientFunds", "Visa, insufficient funds"},
	}
}
