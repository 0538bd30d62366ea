package admin

import (
	"time"

	"shop/internal/platform/money"
)

// OrderView is the data of OrderPage.
type OrderView struct {
	Shell
	Now       time.Time
	Title, ID string
	Customer  string
	Email     string // empty if the customer was erased
	PlacedAt  time.Time
	Badges    []Cell
	Stats     []Stat
	Tasks     []Task
	CanAct    bool // the current user is an operator
	Actions   []ActionForm
	Erase     ActionForm
	Items     []Item
	Address   []string // lines
	Waterfall Waterfall
	Records   []Section
	Timeline  []TimelineEntry
	JSONURL   string
}

// OrderFacts is what a form shows of the order that it concerns. Empty fields are left out.
type OrderFacts struct {
	Title, URL string
	Customer   string
	Badges     []Cell // the order's present state
	Items      []Item
	Address    []string // lines
	Refunds    []Refund
	Original   OperationRow // the email that is resent
	Recipient  string       // the order's current email address
}

// Item is a line of an order.
type Item struct {
	Name, SKU        string
	Quantity         int
	UnitPrice, Total money.Money
}

// Refund is a refund that has been requested, in any state.
type Refund struct {
	Amount    money.Money
	State     Cell
	CreatedAt time.Time
	Reason    string // why it was requested
	URL       string // its operation or approval request; empty if it was made in Stripe
}
