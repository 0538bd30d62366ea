package receipts

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/a-h/templ"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/platform/money"
	"shop/templates"
)

// Mail is a message ready to be sent.
type Mail struct {
	Key        string // the idempotency key, for a provider that knows them
	MessageID  string // without angle brackets; the same on every repeat
	To, ToName string
	Subject    string
	HTML, Text string
}

// hash names the content, so that the ledger can say what was sent.
func (m Mail) hash() string {
	sum := sha256.Sum256([]byte(m.Subject + "\x00" + m.Text + "\x00" + m.HTML))
	return hex.EncodeToString(sum[:])
}

// letter is the content of a mail before it is rendered.
type letter struct {
	subject, text string
	html          templ.Component
}

// compose writes a letter. Everything in it comes from the frozen order and the
// frozen parameters, so that a repeat is the same letter under the same names.
func (s *Service) compose(ctx context.Context, key operations.Key, p params, o orders.Order) (Mail, error) {
	l := s.write(p, o)
	var html bytes.Buffer
	if err := l.html.Render(ctx, &html); err != nil {
		return Mail{}, fmt.Errorf("rendering the %s letter of order %d: %w", p.Receipt, o.ID, err)
	}
	_, domain, _ := strings.Cut(s.config.From, "@")
	domain, mailKey := strings.TrimRight(domain, "> "), key.Call("email").String()
	if s.config.Store != "" {
		domain, mailKey = s.config.Store+"."+domain, s.config.Store+"."+mailKey
	}
	return Mail{Key: mailKey, MessageID: string(key) + "@" + domain,
		To: o.Email, ToName: o.Name, Subject: l.subject, HTML: html.String(), Text: l.text}, nil
}

func (s *Service) write(p params, o orders.Order) letter {
	envelope := templates.MailView{Number: fmt.Sprint(o.ID), PublicID: o.PublicID, Name: o.Name,
		OrderURL: s.config.ShopURL + "/orders/" + o.PublicID, Demo: s.config.Demo}
	var lines []templates.LineView
	for _, l := range o.Lines {
		lines = append(lines, templates.LineView{SKU: l.SKU, Name: l.Name, Quantity: l.Quantity, UnitPrice: l.UnitPrice, Total: l.Total})
	}
	switch {
	case p.Charge != nil:
		v := templates.ChargeView{MailView: envelope, ChargedAt: p.Charge.At, Tip: p.Charge.Purpose == "tip", Total: o.Total,
			Amount: money.Money{Amount: p.Charge.Amount, Currency: p.Charge.Currency}}
		return letter{templates.ChargeSubject(v), templates.ChargeText(v), templates.ChargeEmailHTML(v)}
	case p.Failure != nil:
		v := templates.RefundFailedView{MailView: envelope, FailedAt: p.Failure.At, Amount: money.Money{Amount: p.Failure.Amount, Currency: p.Failure.Currency}}
		return letter{templates.RefundFailedSubject(v), templates.RefundFailedText(v), templates.RefundFailedEmailHTML(v)}
	case p.Refund != nil:
		v := templates.RefundView{MailView: envelope, RefundedAt: p.Refund.At, Paid: money.Money{Amount: cmp.Or(p.Refund.Paid, o.Total.Amount), Currency: o.Total.Currency},
			Amount: money.Money{Amount: p.Refund.Amount, Currency: p.Refund.Currency},
			Kept:   money.Money{Amount: p.Refund.Kept, Currency: p.Refund.Currency}}
		return letter{templates.RefundSubject(v), templates.RefundText(v), templates.RefundEmailHTML(v)}
	case p.Reminder != nil:
		v := templates.ReminderView{MailView: envelope, Lines: lines, Total: o.Total, Until: p.Reminder.Until.In(s.config.zone())}
		return letter{templates.ReminderSubject(v), templates.ReminderText(v), templates.ReminderEmailHTML(v)}
	}
	v := templates.ReceiptView{MailView: envelope, Lines: lines, Total: o.Total, Taken: o.Total}
	if p.Amount != 0 {
		v.Taken.Amount = p.Amount
	}
	if o.PaidAt != nil {
		v.PaidAt = *o.PaidAt
	}
	return letter{templates.ReceiptSubject(v), templates.ReceiptText(v), templates.ReceiptEmailHTML(v)}
}
