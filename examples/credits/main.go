// Command credits sells credits through Stripe Checkout, in packs and as a monthly plan.
package main

import (
	"context"
	"database/sql"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stripe/stripe-go/v85"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"once"
	"once/onceadmin"
	"once/oncemigrate"
	"once/oncesql"
	"once/oncestripe"
)

const address = "127.0.0.1:8090"

type service struct {
	db       *gorm.DB
	ops      *once.Client
	admin    onceadmin.Commands
	payments *oncestripe.Client
	sdk      *stripe.Client
	events   *oncestripe.Events // set by register
	syncWait time.Duration      // how long the success page waits for Stripe
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	check(err)
	db, err := gorm.Open(postgres.New(postgres.Config{Conn: stdlib.OpenDBFromPool(pool)}))
	check(err)
	check(errors.Join(applySchema(ctx, pool, schema), oncemigrate.Up(ctx, pool, "")))
	secretKey := os.Getenv("STRIPE_SECRET_KEY")
	payments, err := oncestripe.New(secretKey, os.Getenv("INSTALLATION"), &oncestripe.Config{
		AllowReadBack: os.Getenv("ALLOW_READ_BACK") == "true", // lets a new route act on past events
	})
	check(err)
	s := &service{
		db: db, ops: once.NewClient(pool, nil), admin: onceadmin.NewCommands(pool),
		payments: payments, sdk: stripe.NewClient(secretKey), syncWait: 3 * time.Second,
	}
	routes, err := s.register(ctx, os.Getenv("STRIPE_WEBHOOK_SECRET"))
	check(err)
	server := &http.Server{Addr: address, Handler: routes, ReadTimeout: time.Minute}
	go func() { log.Print(server.ListenAndServe()); stop() }()
	s.ops.RunSweeper(ctx)
	_ = server.Shutdown(context.Background()) // waits for the requests in flight
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// since is when these routes take over: they act on the events from then on. If they replace code that has already
// granted credits, set it to just after your rollout, or those sales would be granted again.
//
// For that reason, ReceiveEvents refuses to start a new route whose since has passed, if the key is live. A new service
// has nothing to repeat, so set ALLOW_READ_BACK=true for its first start.
var since = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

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
	s.events = events
	mux := http.NewServeMux()
	mux.Handle("POST /webhooks/stripe", webhook)
	mux.HandleFunc("POST /checkout", s.signedIn(s.checkout))
	mux.HandleFunc("GET /thanks", s.signedIn(s.thanks))
	return mux, err
}

// onCommit runs fn in the transaction that finishes op.
func (s *service) onCommit(op *once.Op, fn func(*gorm.DB) error) {
	oncesql.OnCommit(op, func(ctx context.Context, tx *sql.Tx) error {
		db := s.db.WithContext(ctx)
		db.Statement.ConnPool = tx
		return fn(db)
	})
}
