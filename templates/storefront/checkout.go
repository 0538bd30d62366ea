package storefront

import (
	"maps"
	"slices"
	"strings"

	"github.com/a-h/templ"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// CheckoutView is the data of CheckoutPage.
type CheckoutView struct {
	ui.Shell
	Lines         []ui.LineItem
	Total         money.Money
	CheckoutToken string      // deduplicates form submissions
	ExpectedTotal money.Money // posted back so that the server can detect a price change
	Name, Email   string      // submitted values
	Address       Address
	Countries     map[string]string // names by code
	Errors        []ui.FieldError   // for an input's ID, "payment" or "cart"
	Notice        ui.Notice
	Card          CardView
	Scenario      *Panel // lets a visitor choose a fault; optional
}

// Panel is a section that shopdev adds to a page.
type Panel struct {
	Content         templ.Component
	Styles, Scripts []string // names of assets
	Changing        bool     // browsers without JavaScript should reload the page
}

// Address holds the values of the shipping address inputs.
type Address struct{ Line1, Line2, City, State, PostalCode, Country string }

// input describes a text field of the checkout form.
type input struct {
	label, autocomplete string
	optional            bool
}

var inputs = map[string]input{
	"name":        {label: "Name", autocomplete: "shipping name"},
	"email":       {label: "Email", autocomplete: "shipping email"},
	"line1":       {label: "Address", autocomplete: "shipping address-line1"},
	"line2":       {label: "Apartment or suite (optional)", autocomplete: "shipping address-line2", optional: true},
	"city":        {label: "City", autocomplete: "shipping address-level2"},
	"state":       {label: "State or province (if any)", autocomplete: "shipping address-level1", optional: true},
	"postal_code": {label: "Postal code (if any)", autocomplete: "shipping postal-code", optional: true},
}

// countryCodes returns the codes, sorted by name.
func (v CheckoutView) countryCodes() []string {
	return slices.SortedFunc(maps.Keys(v.Countries),
		func(a, b string) int { return strings.Compare(v.Countries[a], v.Countries[b]) })
}

func (v CheckoutView) head() ui.Head {
	h := ui.Head{
		Title: "Checkout", Description: "Complete your purchase.",
		StripeJS: v.Card.StripeJS, Scripts: []string{"checkout.js"},
	}
	if v.Scenario != nil {
		h.Styles = v.Scenario.Styles
	}
	return h
}

func (v CheckoutView) errorFor(field string) string { return ui.ErrorFor(v.Errors, field) }

// CardView configures the card form.
type CardView struct {
	StripeJS       string // URL of Stripe.js or the simulator's equivalent
	PublishableKey string
	APIVersion     string // for Stripe.js, which otherwise uses the account's version
	ReturnURL      string // absolute URL to return to after 3D Secure
	Amount         money.Money
	Name, Email    string // billing details, for forms without these inputs
	TestCards      []TestCard
	ManualCapture  bool // authorize now and capture when the order ships
}

// captureMethod must match the PaymentIntent's, or Stripe rejects the ConfirmationToken.
func (c CardView) captureMethod() string {
	if c.ManualCapture {
		return "manual"
	}
	return "automatic"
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

// TestCards returns a selection from https://docs.stripe.com/testing.
func TestCards() []TestCard {
	return []TestCard{
		{"pm_card_visa", "Visa, succeeds"},
		{"pm_card_visa_chargeDeclined", "Visa, declined"},
		{"pm_card_visa_chargeDeclinedInsufficientFunds", "Visa, insufficient funds"},
		{"pm_card_refundFail", "Visa, refund fails"},
	}
}
