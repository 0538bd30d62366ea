package templates

import (
	"time"

	"shop/internal/platform/money"
)

// MailView is what every letter to a shopper says of its order.
type MailView struct {
	Number   string
	PublicID string
	Name     string
	OrderURL string // absolute
	Demo     bool
}

// ReceiptView is the receipt of one paid order, for the HTML and for the text
// part of the mail, as are the other letters.
type ReceiptView struct {
	MailView
	PaidAt time.Time
	Lines  []LineView
	Total  money.Money
	Taken  money.Money // of the total; less when only a part was taken
}

// RefundView is the receipt of one refund.
type RefundView struct {
	MailView
	RefundedAt time.Time
	Amount     money.Money // what went back
	Paid       money.Money // what was taken for the order
	Kept       money.Money // what remains of it
}

// ChargeView is the receipt of one further charge of an order.
type ChargeView struct {
	MailView
	ChargedAt time.Time
	Tip       bool        // beyond the total
	Amount    money.Money // what was taken
	Total     money.Money // of the order
}

// RefundFailedView is the news that a refund came back.
type RefundFailedView struct {
	MailView
	FailedAt time.Time   // when we learned of it
	Amount   money.Money // what did not arrive
}

// ReminderView reminds of an order that has not been paid.
type ReminderView struct {
	MailView
	Lines []LineView
	Total money.Money
	Until time.Time // when the order is given up, in the store's time zone
}
