package main

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"github.com/stripe/stripe-go/v85"
	"gorm.io/gorm"

	"once"
)

type purchase struct {
	ID, Account, PaymentIntent string // ID is a session's or an invoice's
	Amount, Credits            int64
}

var grant = once.NewKind[purchase, any]("grant", func(p purchase) once.ID { return once.ID{"object": p.ID} })

type session struct {
	ID, Mode, Status string
	PaymentStatus    string `json:"payment_status"`
	PaymentIntent    string `json:"payment_intent"`
	AmountTotal      int64  `json:"amount_total"`
	Metadata         map[string]string
}

func paidSession(c session) (purchase, bool, error) {
	paid := c.Status == "complete" && (c.PaymentStatus == "paid" || c.PaymentStatus == "no_payment_required")
	if !paid || c.Mode != "payment" || c.Metadata["credits"] == "" {
		return purchase{}, false, nil // not paid yet, granted by its invoice, or for another product
	}
	credits, err := strconv.ParseInt(c.Metadata["credits"], 10, 64)
	return purchase{c.ID, c.Metadata["account"], c.PaymentIntent, c.AmountTotal, credits}, true, err
}

func paidInvoice(in stripe.Invoice) (purchase, bool, error) {
	if in.BillingReason != "subscription_create" && in.BillingReason != "subscription_cycle" {
		return purchase{}, false, nil // a change within the month, or not for a subscription
	}
	if in.Parent == nil || in.Parent.SubscriptionDetails == nil {
		return purchase{}, false, errors.New("the invoice has no parent; use API version 2025-05-28 or later")
	}
	metadata := in.Parent.SubscriptionDetails.Metadata
	credits, err := strconv.ParseInt(cmp.Or(metadata["credits"], "0"), 10, 64) // another product has none
	return purchase{in.ID, metadata["account"], "", in.AmountPaid, credits}, credits > 0, err
}

// A refund names only its PaymentIntent, and an invoice does not, so a payment links the two.
type payment struct{ ID, Invoice, PaymentIntent string }

var link = once.NewKind[payment, any]("link", func(p payment) once.ID { return once.ID{"payment": p.ID} })

func paymentOfInvoice(p stripe.InvoicePayment) (payment, bool, error) {
	if p.Payment.PaymentIntent == nil {
		return payment{}, false, nil // paid outside Stripe
	}
	return payment{p.ID, p.Invoice.ID, p.Payment.PaymentIntent.ID}, true, nil
}

type refund struct {
	ID, Status    string
	PaymentIntent string `json:"payment_intent"`
	Amount        int64
}

// A refund can fail even after it has succeeded, so each of its statuses is stored. The view balances subtracts it.
var takeBack = once.NewKind[refund, any]("take-back", func(r refund) once.ID {
	return once.ID{"refund": r.ID, "status": r.Status}
})

func refundOfPayment(r refund) (refund, bool, error) { return r, r.PaymentIntent != "", nil }

// insert returns a handler that stores its parameters as a row.
func insert[T any](s *service) func(context.Context, *once.Op, T) (any, error) {
	return func(_ context.Context, op *once.Op, row T) (any, error) {
		s.onCommit(op, func(db *gorm.DB) error { return db.Create(&row).Error })
		return nil, nil
	}
}

// balance is a row of the view balances.
type balance struct {
	Plan    string
	Credits int
}

func (s *service) balanceOf(ctx context.Context, a account) (balance, error) {
	return gorm.G[balance](s.db).Where("account = ?", a.ID).Take(ctx)
}
