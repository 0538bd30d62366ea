// Package email renders customer emails. The text and HTML parts are built from the same Message.
package email

import (
	"cmp"
	"fmt"
	"time"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// Order is the data common to all emails.
type Order struct {
	Number     string
	PublicID   string
	Name       string // customer's name; untrusted
	OrderURL   string // absolute
	FooterNote string // optional

	ShopName string
	Zone     *time.Location // of all dates; default UTC
}

// Message is an email that can be rendered with Text and HTML.
type Message struct {
	Subject string

	order   Order
	heading string
	body    string
	lines   []ui.LineItem
	rows    []row // between the line items and the total
	total   row
	button  string // defaults to "View order"
}

type row struct{ label, amount string }

// ReceiptView is the data of Receipt.
type ReceiptView struct {
	Order
	PaidAt   time.Time
	Lines    []ui.LineItem
	Total    money.Money
	Captured money.Money // less than Total after a partial capture
}

// Receipt returns the receipt for a paid order.
func Receipt(v ReceiptView) Message {
	m := Message{
		Subject: v.subject("receipt", v.Captured),
		order:   v.Order,
		heading: "Payment received",
		body:    fmt.Sprintf("This is your receipt for order %s, paid on %s.", v.Number, v.date(v.PaidAt)),
		lines:   v.Lines,
		total:   row{"Amount paid", v.Captured.Format()},
	}
	if v.Captured.Amount < v.Total.Amount {
		m.rows = []row{{"Order total", v.Total.Format()}}
	}
	return m
}

// AuthorizationView is the data of Confirmation and Cancellation.
type AuthorizationView struct {
	Order
	Lines []ui.LineItem
	Total money.Money
}

// Confirmation returns the confirmation of an order whose payment is authorized. Its capture gets a Receipt.
func Confirmation(v AuthorizationView) Message {
	return Message{
		Subject: fmt.Sprintf("%s: order %s is confirmed", v.ShopName, v.Number),
		order:   v.Order,
		heading: "Order confirmed",
		body: fmt.Sprintf("We received order %s and placed a hold on your card. "+
			"We will send a receipt when we charge it.", v.Number),
		lines: v.Lines,
		total: row{"Amount held", v.Total.Format()},
	}
}

// Cancellation returns the notice that an order's authorization was voided or has expired.
func Cancellation(v AuthorizationView) Message {
	return Message{
		Subject: fmt.Sprintf("%s: order %s was canceled", v.ShopName, v.Number),
		order:   v.Order,
		heading: "Order canceled",
		body: fmt.Sprintf("We canceled order %s and released the hold on your card without charging it. "+
			"Your bank may take a few days to remove the hold from your statement.", v.Number),
		lines: v.Lines,
		total: row{"Amount released", v.Total.Format()},
	}
}

// ChargeView is the data of Charge.
type ChargeView struct {
	Order
	ChargedAt time.Time
	Tip       bool // charged on top of the order total, not toward it
	Amount    money.Money
	Total     money.Money // of the order
}

// Charge returns the receipt for an additional charge.
func Charge(v ChargeView) Message {
	kind := "additional payment"
	if v.Tip {
		kind = "tip"
	}
	return Message{
		Subject: v.subject(kind, v.Amount),
		order:   v.Order,
		heading: "Payment received",
		body:    fmt.Sprintf("We received your %s for order %s on %s.", kind, v.Number, v.date(v.ChargedAt)),
		rows:    []row{{"Order total", v.Total.Format()}},
		total:   row{ui.Label(kind), v.Amount.Format()},
	}
}

// RefundView is the data of Refund.
type RefundView struct {
	Order
	RefundedAt time.Time
	Amount     money.Money
	Paid       money.Money // before any refunds
	Net        money.Money // after this and earlier refunds
}

// Refund returns the receipt for a refund.
func Refund(v RefundView) Message {
	m := Message{
		Subject: v.subject("refund", v.Amount),
		order:   v.Order,
		heading: v.Amount.Format() + " refunded",
		body: fmt.Sprintf("We issued a refund for order %s on %s. "+
			"It may take 5-10 business days to appear on your statement.", v.Number, v.date(v.RefundedAt)),
		rows:  []row{{"Amount paid", v.Paid.Format()}, {"This refund", "-" + v.Amount.Format()}},
		total: row{"Adjusted total", v.Net.Format()},
	}
	previous := money.Money{Amount: v.Paid.Amount - v.Net.Amount - v.Amount.Amount, Currency: v.Amount.Currency}
	if previous.Amount > 0 {
		m.rows = append(m.rows, row{"Previous refunds", "-" + previous.Format()})
	}
	return m
}

// RefundFailedView is the data of RefundFailed.
type RefundFailedView struct {
	Order
	Amount money.Money
}

// RefundFailed returns the correction of a refund's receipt, for a refund that has failed or was canceled. The email
// names no cause and promises no money, because what is owed is only an estimate.
func RefundFailed(v RefundFailedView) Message {
	return Message{
		Subject: v.subject("refund not completed", v.Amount),
		order:   v.Order,
		heading: "Refund not completed",
		body: fmt.Sprintf("A refund for order %s was not completed. Please disregard the receipt for that refund. "+
			"Your order page shows what has been refunded. If you expect more, contact us.", v.Number),
		total: row{"Not refunded", v.Amount.Format()},
	}
}

// ShipmentView is the data of Shipment.
type ShipmentView struct {
	Order
	Lines    []ui.LineItem
	Total    money.Money
	Tracking string // carrier and tracking number; optional
}

// Shipment returns the notice that an order has shipped. It omits the address, which could carry spam; see greeting.
func Shipment(v ShipmentView) Message {
	m := Message{
		Subject: fmt.Sprintf("%s: order %s has shipped", v.ShopName, v.Number),
		order:   v.Order,
		heading: "Your order has shipped",
		body:    fmt.Sprintf("Order %s is on its way.", v.Number),
		lines:   v.Lines,
		total:   row{"Order total", v.Total.Format()},
	}
	if v.Tracking != "" {
		m.body += " Tracking: " + v.Tracking
	}
	return m
}

// ReminderView is the data of Reminder.
type ReminderView struct {
	Order
	Lines []ui.LineItem
	Total money.Money
	Until time.Time // when the order expires
}

// Reminder returns the reminder for an unpaid order.
func Reminder(v ReminderView) Message {
	return Message{
		Subject: v.subject("reminder", v.Total) + " due",
		order:   v.Order,
		heading: "Complete your payment",
		body: fmt.Sprintf("A payment for order %s failed. If you have not paid since, you can pay with another card "+
			"until %s, when the order expires.", v.Number, v.date(v.Until)),
		lines:  v.Lines,
		total:  row{"Amount due", v.Total.Format()},
		button: "Pay with another card",
	}
}

func (o Order) subject(kind string, amount money.Money) string {
	return fmt.Sprintf("%s: %s for order %s, %s", o.ShopName, kind, o.Number, amount.Format())
}

func (o Order) date(t time.Time) string { return ui.DateTime(t, cmp.Or(o.Zone, time.UTC)) }
