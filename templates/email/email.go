package email

import (
	"time"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// Order is what every letter to a shopper says of its order.
type Order struct {
	Number   string
	PublicID string
	Name     string
	OrderURL string // absolute
	Demo     bool
}

// ReceiptView is the receipt of one paid order, for the HTML and for the text
// part of the mail, as are the other letters.
type ReceiptView struct {
	Order
	PaidAt time.Time
	Lines  []ui.LineItem
	Total  money.Money
	Taken  money.Money // of the total; less when only a part was taken
}

// RefundView is the receipt of one refund.
type RefundView struct {
	Order
	RefundedAt time.Time
	Amount     money.Money // what went back
	Paid       money.Money // what was taken for the order
	Kept       money.Money // what remains of it
}

// ChargeView is the receipt of one further charge of an order.
type ChargeView struct {
	Order
	ChargedAt time.Time
	Tip       bool        // beyond the total
	Amount    money.Money // what was taken
	Total     money.Money // of the order
}

// RefundFailedView is the news that a refund came back.
type RefundFailedView struct {
	Order
	FailedAt time.Time   // when we learned of it
	Amount   money.Money // what did not arrive
}

// ReminderView reminds of an order that has not been paid.
type ReminderView struct {
	Order
	Lines []ui.LineItem
	Total money.Money
	Until time.Time // when the order is given up, in the store's time zone
}

// ReceiptSubject is the subject of the receipt of a payment.
func ReceiptSubject(v ReceiptView) string {
	return ui.ShopName + ": receipt for order " + v.Number + ", " + v.Taken.Format()
}

// ReceiptText is the text part of the receipt of a payment.
func ReceiptText(v ReceiptView) string {
	var b textMail
	b.begin(v.Order, "Paid, thank you. This is the receipt for order "+v.Number+", paid on "+ui.DateTime(v.PaidAt)+".")
	b.lines(v.Lines)
	if v.partlyTaken() {
		b.WriteString(textRow("Order "+v.Number, v.Total.Format()))
		return b.end(v.Order, "Taken", v.Taken)
	}
	return b.end(v.Order, "Total", v.Total)
}

// partlyTaken reports whether less than the total was taken; the rest that the
// bank had set aside is free again.
func (v ReceiptView) partlyTaken() bool { return v.Taken.Amount < v.Total.Amount }

// RefundSubject is the subject of the receipt of a refund.
func RefundSubject(v RefundView) string {
	return ui.ShopName + ": refund for order " + v.Number + ", " + v.Amount.Format()
}

// RefundText is the text part of the receipt of a refund.
func RefundText(v RefundView) string {
	var b textMail
	b.begin(v.Order, v.Amount.Format()+" goes back to you. "+refundWords(v))
	b.WriteString(textRow("Order "+v.Number, v.Paid.Format()))
	b.WriteString(textRow("This refund", "-"+v.Amount.Format()))
	if v.earlier().Amount > 0 {
		b.WriteString(textRow("Refunded before", "-"+v.earlier().Format()))
	}
	return b.end(v.Order, "Remains paid", v.Kept)
}

func refundWords(v RefundView) string {
	return "We gave it back on " + ui.DateTime(v.RefundedAt) + ", to the card that paid for order " + v.Number +
		". Banks show it within five to ten business days."
}

// earlier is what had gone back before this refund.
func (v RefundView) earlier() money.Money {
	return money.Money{Amount: max(v.Paid.Amount-v.Kept.Amount-v.Amount.Amount, 0), Currency: v.Amount.Currency}
}

// ChargeSubject is the subject of the receipt of a further charge.
func ChargeSubject(v ChargeView) string {
	return ui.ShopName + ": receipt of a further payment, order " + v.Number + ", " + v.Amount.Format()
}

// ChargeText is the text part of the receipt of a further charge.
func ChargeText(v ChargeView) string {
	var b textMail
	b.begin(v.Order, "Paid, thank you. "+chargeWords(v))
	b.WriteString(textRow("Order "+v.Number, v.Total.Format()))
	return b.end(v.Order, chargeLabel(v), v.Amount)
}

func chargeWords(v ChargeView) string {
	what := "a further payment"
	if v.Tip {
		what = "your tip"
	}
	return "This is the receipt of " + what + " for order " + v.Number + ", paid on " + ui.DateTime(v.ChargedAt) + "."
}

func chargeLabel(v ChargeView) string {
	if v.Tip {
		return "Tip"
	}
	return "This payment, of that"
}

// RefundFailedSubject is the subject of the news that a refund came back.
func RefundFailedSubject(v RefundFailedView) string {
	return ui.ShopName + ": your refund failed, order " + v.Number + ", " + v.Amount.Format()
}

// RefundFailedText is the text part of the news that a refund came back.
func RefundFailedText(v RefundFailedView) string {
	var b textMail
	b.begin(v.Order, "Your refund did not arrive. "+refundFailedWords(v))
	return b.end(v.Order, "Still to be given back", v.Amount)
}

func refundFailedWords(v RefundFailedView) string {
	return "The bank of your card did not take the refund of " + v.Amount.Format() + " for order " + v.Number +
		", as we learned on " +
		ui.DateTime(v.FailedAt) + ". The money is with us, and we will ask you for another way to give it back."
}

// ReminderSubject is the subject of the reminder of an unpaid order.
func ReminderSubject(v ReminderView) string {
	return ui.ShopName + ": reminder for order " + v.Number + ", " + v.Total.Format() + " is not paid yet"
}

// ReminderText is the text part of the reminder of an unpaid order.
func ReminderText(v ReminderView) string {
	var b textMail
	b.begin(v.Order, "Your order is not paid yet. "+reminderWords(v))
	b.lines(v.Lines)
	return b.end(v.Order, "To pay", v.Total)
}

func reminderWords(v ReminderView) string {
	return "The last payment for order " + v.Number +
		" did not go through, and nothing was charged. You can pay with another card until " +
		storeTime(v.Until) + "; after that the order is given up and nothing more happens."
}
