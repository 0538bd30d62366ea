package storefront

import (
	"strconv"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// CheckoutView is the page on which a shopper pays.
type CheckoutView struct {
	ui.Shell
	Lines         []ui.LineItem
	Total         money.Money
	CheckoutToken string          // makes a repeated submission meet the first order
	ExpectedTotal money.Money     // the total the shopper saw; the server compares it with its own
	Name, Email   string          // what was typed
	Errors        []ui.FieldError // fields "name", "email", "payment" or "cart"
	Notice        ui.Notice
	Card          CardView
}

func (v CheckoutView) errorFor(field string) string { return ui.ErrorFor(v.Errors, field) }

// CardView is what the card form needs. StripeJS is the address of Stripe.js
// or of its local stand-in; the page is the same with either.
type CardView struct {
	StripeJS       string
	PublishableKey string
	ReturnURL      string // absolute address to which a bank's page returns
	Amount         money.Money
	Name, Email    string // billing details where the form does not ask for them
	TestCards      []TestCard
	// Held: the money is set aside, and taken when the order is sent.
	Held bool
}

func (c CardView) buttonLabel() string {
	if c.Held {
		return "Order for " + c.Amount.Format()
	}
	return "Pay " + c.Amount.Format()
}

func (c CardView) busyLabel() string {
	if c.Held {
		return "Ordering…"
	}
	return "Paying…"
}

func (c CardView) payNote() string {
	if c.Held {
		return "Your bank sets the amount aside. It is taken when the order is sent, once."
	}
	return "You pay once, even if you press twice."
}

func (c CardView) amount() string { return strconv.FormatInt(c.Amount.Amount, 10) }

// TestCard is a choice offered where scripts do not run; only a test account
// has them.
type TestCard struct {
	PaymentMethod string // such as "pm_card_visa"
	Label         string
}

// DemoTestCards are the cards to choose from without JavaScript. The names are
// Stripe's (docs.stripe.com/testing).
func DemoTestCards() []TestCard {
	return []TestCard{
		{"pm_card_visa", "Visa, succeeds"},
		{"pm_card_visa_chargeDeclined", "Visa, declined"},
		{"pm_card_visa_chargeDeclinedInsufficientFunds", "Visa, insufficient funds"},
	}
}
