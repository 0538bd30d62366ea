// Command credits sells credits through Stripe Checkout, in packs and as a monthly plan.
package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	_ "embed"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stripe/stripe-go/v85"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"once"
	"once/oncemigrate"
	"once/oncesql"
	"once/oncestripe"
)

//go:embed schema.sql
var schema string

type service struct {
	db       *gorm.DB
	ops      *once.Client
	payments *oncestripe.Client
	sdk      *stripe.Client
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	check(err)
	db, err := gorm.Open(postgres.New(postgres.Config{Conn: stdlib.OpenDBFromPool(pool)}))
	check(err)
	check(errors.Join(db.Exec(schema).Error, oncemigrate.Up(ctx, pool, "")))
	secretKey := os.Getenv("STRIPE_SECRET_KEY")
	payments, err := oncestripe.New(secretKey, os.Getenv("INSTALLATION"), nil)
	check(err)
	s := &service{db, once.NewClient(pool, nil), payments, stripe.NewClient(secretKey)}
	routes, err := s.register(ctx, os.Getenv("STRIPE_WEBHOOK_SECRET"))
	check(err)
	server := &http.Server{Addr: "127.0.0.1:8090", Handler: routes, ReadTimeout: time.Minute}
	go func() { log.Print(server.ListenAndServe()); stop() }()
	s.ops.RunSweeper(ctx)
	_ = server.Shutdown(context.Background()) // waits for the requests in flight
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

var since = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) // when these routes first ran

func (s *service) register(ctx context.Context, signingSecret string) (http.Handler, error) {
	customer.Handle(s.ops, s.createCustomer)
	grant.Handle(s.ops, insert[purchase](s))
	link.Handle(s.ops, insert[payment](s))
	takeBack.Handle(s.ops, insert[refund](s))
	events, err := s.payments.ReceiveEvents(ctx, s.ops,
		oncestripe.RouteTo(grant, since, paidSession,
			"checkout.session.completed", "checkout.session.async_payment_succeeded"),
		oncestripe.RouteTo(grant, since, paidInvoice, "invoice.paid"),
		oncestripe.RouteTo(link, since, paymentOfInvoice, "invoice_payment.paid"),
		oncestripe.RouteTo(takeBack, since, refundOfPayment, "refund.created", "refund.updated", "refund.failed"),
		oncestripe.Sync("plan", since, subscriber, s.syncPlan,
			"customer.subscription.created", "customer.subscription.updated", "customer.subscription.deleted"),
	)
	if err != nil {
		return nil, err
	}
	webhook, err := events.Webhook(signingSecret)
	mux := http.NewServeMux()
	mux.Handle("POST /webhooks/stripe", webhook)
	mux.HandleFunc("POST /checkout", s.checkout)
	return mux, err
}

func (s *service) checkout(w http.ResponseWriter, r *http.Request) {
	token := sha256.Sum256([]byte(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")))
	opened, err := s.openSession(r.Context(), token[:], r.FormValue("plan") == "pro")
	switch {
	case errors.Is(err, gorm.ErrRecordNotFound):
		http.Error(w, "Send your token as Authorization: Bearer.", http.StatusUnauthorized)
	case err != nil:
		log.Print(oncestripe.Redact(err.Error()))
		http.Error(w, "Try again later.", http.StatusServiceUnavailable)
	default:
		http.Redirect(w, r, opened.URL, http.StatusSeeOther)
	}
}

// openSession needs no operation for the session, because one that nobody pays has no effect.
func (s *service) openSession(ctx context.Context, tokenHash []byte, pro bool) (*stripe.CheckoutSession, error) {
	a, err := gorm.G[account](s.db).Where("token_hash = ?", tokenHash).Take(ctx)
	if err != nil {
		return nil, err
	}
	key, err := customer.Enqueue(ctx, s.ops, a, &once.Options{RunAt: time.Unix(a.CreatedAt, 0)})
	if err != nil && !errors.Is(err, once.ErrFingerprint) { // which only means that the email has changed since
		return nil, err
	}
	customerID, err := customer.Wait(ctx, s.ops, key)
	if err != nil {
		return nil, err
	}
	// Only the server can set metadata. A visitor can set client_reference_id, in the URL of a Payment Link.
	metadata := map[string]string{"account": a.ID, "credits": "100", "installation": s.payments.Installation()}
	item := &stripe.CheckoutSessionCreateLineItemParams{Price: new(os.Getenv("PACK_PRICE")), Quantity: new(int64(1))}
	params := &stripe.CheckoutSessionCreateParams{
		Mode: new("payment"), Customer: &customerID, SuccessURL: new("https://example.com/thanks"),
		LineItems: []*stripe.CheckoutSessionCreateLineItemParams{item}, Metadata: metadata,
	}
	if pro { // a subscription and its invoices do not inherit the session's metadata
		params.Mode, item.Price, metadata["credits"] = new("subscription"), new(os.Getenv("PRO_PRICE")), "1000"
		params.SubscriptionData = &stripe.CheckoutSessionCreateSubscriptionDataParams{Metadata: metadata}
	}
	return s.sdk.V1CheckoutSessions.Create(ctx, params)
}

type account struct {
	ID, Email string
	CreatedAt int64
}

var customer = once.NewKind[account, string]("customer", func(a account) once.ID { return once.ID{"account": a.ID} })

func (s *service) createCustomer(ctx context.Context, op *once.Op, a account) (string, error) {
	created, err := s.payments.Create(ctx, op, oncestripe.CreateParams{
		Name: "customer", APIVersion: "2026-05-27.dahlia",
		Path: "/v1/customers", ListBy: "email", Params: oncestripe.Params{"email": a.Email},
	})
	return created.ID, err
}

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

func subscriber(sub stripe.Subscription) (string, error) { return sub.Customer.ID, nil }

type plan struct{ ID, Name string } // ID is the account's

// syncPlan reads all of a customer's subscriptions, because one can end after the next has begun.
func (s *service) syncPlan(ctx context.Context, op *once.Op, customerID string) error {
	p := plan{Name: "free"}
	params := &stripe.SubscriptionListParams{Customer: &customerID, Status: new("all")}
	for sub, err := range s.sdk.V1Subscriptions.List(ctx, params).All(ctx) {
		if err != nil {
			return err
		}
		if sub.Metadata["credits"] == "" {
			continue // for another product
		}
		p.ID = sub.Metadata["account"]
		if sub.Status == "active" || sub.Status == "trialing" || sub.Status == "past_due" {
			p.Name = "pro"
		}
	}
	if p.ID != "" {
		s.onCommit(op, func(db *gorm.DB) error { return db.Save(&p).Error })
	}
	return nil
}

// onCommit runs fn in the transaction that finishes op.
func (s *service) onCommit(op *once.Op, fn func(*gorm.DB) error) {
	oncesql.OnCommit(op, func(ctx context.Context, tx *sql.Tx) error {
		db := s.db.WithContext(ctx)
		db.Statement.ConnPool = tx
		return fn(db)
	})
}
