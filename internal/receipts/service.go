// Package receipts sends customer email: receipts, notices about an order or a refund, and payment reminders.
//
// Each email is an operation. The RequestFor functions derive it from an outbox message, [Service] renders and
// records it, and [Sender] handles delivery and retries. [Reader] lists what was sent.
package receipts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/alerts"
	"shop/internal/platform/mail"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
	views "shop/templates/email"
	"shop/templates/ui"
)

// Config configures a Service.
type Config struct {
	ShopURL    string         // origin for links to orders
	FooterNote string         // ends every email; optional
	Zone       *time.Location // the shop's time zone; default UTC
	// Now determines whether a reminder is still current. The default is the database clock.
	Now func(ctx context.Context) (time.Time, error)
}

// Service renders and sends customer email.
type Service struct {
	pool   *pgxpool.Pool
	orders *orders.Store
	sender *Sender
	config Config
}

// NewService returns a Service. sender may be nil if only Preview is used.
func NewService(pool *pgxpool.Pool, orders *orders.Store, sender *Sender, c Config) *Service {
	c.Zone = cmp.Or(c.Zone, time.UTC)
	if c.Now == nil {
		c.Now = func(ctx context.Context) (time.Time, error) { return postgres.Now(ctx, pool) }
	}
	return &Service{pool: pool, orders: orders, sender: sender, config: c}
}

// Register makes client send emails.
func (s *Service) Register(client *once.Client) { emailKind.Handle(client, s.handle) }

var refusedAlert = alerts.Alert{
	Code: "mail_refused",
	Message: "The mail server refused an email without naming the cause. If other emails are delivered, the " +
		"customer's address is probably at fault. Otherwise check the mail settings and the server's policy.",
}

// handle sends an email, and warns of a refusal that would otherwise go unnoticed.
func (s *Service) handle(ctx context.Context, op *once.Op, p params) (*Result, error) {
	result, err := s.send(ctx, op, p)
	if wait, ok := errors.AsType[*once.SnoozeError](err); ok && wait.Reason == ReasonMailRefused {
		_ = alerts.Raise(ctx, s.pool, refusedAlert) // the next attempt raises it again
	}
	return result, err
}

func (s *Service) send(ctx context.Context, op *once.Op, p params) (*Result, error) {
	getOrder := s.orders.AwaitOrder // waits for an erasure in progress
	if template, _ := p.source(); template == typePaid && op.Claims == 1 {
		// A payment receipt is requested under the order's lock, so an erasure is refused during its first attempt.
		// Skip the row lock, which costs a write.
		getOrder = s.orders.OrderByID
	}
	return s.sender.Send(ctx, op, func() (email Email, err error) {
		order, err := getOrder(ctx, p.OrderID)
		if err != nil {
			return email, err
		}
		if order.Erased() {
			return Email{CancelReason: "the customer was erased"}, nil
		}
		if p.Type == typeCanceled && order.State == orders.Paid {
			return Email{CancelReason: "the order has been paid since"}, nil
		}
		if email.Message, err = s.render(ctx, p, order); err != nil {
			return email, err
		}
		if savedCheckpoint(op.Operation).Accepted != nil { // only the record is left to write
			if email.To, err = lastRecipient(ctx, s.pool, op.Operation, order); err != nil {
				return email, err
			}
		}
		email.Record = func(ctx context.Context, tx pgx.Tx, r Result) error {
			return insertReceipt(ctx, tx, op.Key, p, email.Message, r)
		}
		if p.Type == typeReminder {
			email.CancelReason, err = s.reminderCancelReason(ctx, p.Reference, order)
		}
		return email, err
	})
}

// reminderCancelReason returns why a reminder has become obsolete since it was planned, or "".
func (s *Service) reminderCancelReason(ctx context.Context, date string, order orders.Order) (string, error) {
	if order.State != orders.PaymentFailed {
		return fmt.Sprintf("the order is %s", order.State), nil
	}
	switch payability, err := payments.CheckPayable(ctx, s.pool, order.ID); {
	case err != nil:
		return "", err
	case payability.Refusal != nil:
		return "the order cannot be paid: " + payability.Refusal.Message, nil
	case payability.MaybeReplaced:
		return "the customer may have replaced the order", nil
	}
	now, err := s.config.Now(ctx)
	if err != nil {
		return "", err
	}
	if today := now.In(s.config.Zone).Format(time.DateOnly); today != date {
		return fmt.Sprintf("the reminder was for %s and today is %s", date, today), nil
	}
	return "", nil
}

// Preview renders an operation's email without sending it. The hash equals Sent.ContentHash unless the templates or
// the configuration have changed since. For the address that it went to, see Sent.Recipient.
func (s *Service) Preview(ctx context.Context, key once.Key) (m mail.Message, hash string, err error) {
	op, err := onceadmin.NewQueries(s.pool).Get(ctx, key)
	if err != nil {
		return m, "", err
	}
	p, err := emailKind.Params(op)
	if err != nil {
		return m, "", err
	}
	order, err := s.orders.OrderByID(ctx, p.OrderID)
	if err != nil {
		return m, "", err
	}
	m, err = s.render(ctx, p, order)
	return m, contentHash(m), err
}

// render uses only immutable data, so every attempt produces the same content. Only the recipient can be corrected.
func (s *Service) render(ctx context.Context, p params, o orders.Order) (mail.Message, error) {
	zone, err := s.zone(p)
	if err != nil {
		return mail.Message{}, fmt.Errorf("loading the time zone of the %s email for order %d: %w", p.Type, o.ID, err)
	}
	content := s.template(p, o, zone)
	var html strings.Builder
	if err := content.HTML().Render(ctx, &html); err != nil {
		return mail.Message{}, fmt.Errorf("rendering the %s email for order %d: %w", p.Type, o.ID, err)
	}
	return mail.Message{
		To: o.Email, ToName: o.Name, Subject: content.Subject, Text: content.Text(), HTML: html.String(),
	}, nil
}

// zone returns the time zone of an email's dates. If none is stored, a reminder uses the shop's, and the rest UTC.
func (s *Service) zone(p params) (*time.Location, error) {
	if p.Zone == "" && p.Type == typeReminder {
		return s.config.Zone, nil
	}
	return time.LoadLocation(p.Zone)
}

func (s *Service) template(p params, o orders.Order, zone *time.Location) views.Message {
	base := views.Order{
		Number: fmt.Sprint(o.ID), PublicID: o.PublicID, Name: o.Name,
		OrderURL: s.config.ShopURL + "/orders/" + o.PublicID, FooterNote: s.config.FooterNote,
		ShopName: cmp.Or(p.ShopName, defaultName), Zone: zone,
	}
	amount := func(n int64) money.Money { return money.Money{Amount: n, Currency: o.Total.Currency} }
	var lines []ui.LineItem
	for _, l := range o.Lines {
		lines = append(lines,
			ui.LineItem{SKU: l.SKU, Name: l.Name, Quantity: l.Quantity, UnitPrice: l.UnitPrice, Total: l.Total})
	}

	switch p.Type {
	case typeAuthorized:
		return views.Confirmation(views.AuthorizationView{Order: base, Lines: lines, Total: o.Total})
	case typeCanceled:
		return views.Cancellation(views.AuthorizationView{Order: base, Lines: lines, Total: o.Total})
	case typeCharge:
		v := views.ChargeView{
			Order: base, ChargedAt: p.At, Tip: p.Purpose == "tip", Total: o.Total, Amount: amount(p.Amount),
		}
		return views.Charge(v)
	case typeRefund:
		v := views.RefundView{
			Order: base, RefundedAt: p.At,
			Paid: amount(cmp.Or(p.Paid, o.Total.Amount)), Amount: amount(p.Amount), Net: amount(p.Net),
		}
		return views.Refund(v)
	case typeRefundFailed:
		return views.RefundFailed(views.RefundFailedView{Order: base, Amount: amount(p.Amount)})
	case typeShipped:
		v := views.ShipmentView{Order: base, Lines: lines, Total: o.Total, Tracking: o.Shipment.Tracking.String()}
		return views.Shipment(v)
	case typeReminder:
		v := views.ReminderView{Order: base, Lines: lines, Total: o.Total, Until: p.At}
		return views.Reminder(v)
	}
	v := views.ReceiptView{
		Order: base, Lines: lines, Total: o.Total, Captured: amount(cmp.Or(p.Amount, o.Total.Amount)),
	}
	if o.PaidAt != nil {
		v.PaidAt = *o.PaidAt
	}
	return views.Receipt(v)
}
