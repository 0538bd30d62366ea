// Command credits sells credits through Stripe Checkout. It also rewards referrers and bills a monthly fee.
package main

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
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

type account struct {
	ID, Referrer string // Referrer is a connected account, or empty
	Customer     string `gorm:"not null;uniqueIndex"`
	TokenHash    []byte `gorm:"uniqueIndex"`
	Credits      int64  `gorm:"not null;default:0"`
	BilledMonth  string `gorm:"not null;default:''"`
}

type service struct {
	db       *gorm.DB
	ops      *once.Client
	payments *oncestripe.Client
	sdk      *stripe.Client
	price    string // of 100 credits
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	check(err)
	db, err := gorm.Open(postgres.New(postgres.Config{Conn: stdlib.OpenDBFromPool(pool)}))
	check(err)
	check(errors.Join(db.AutoMigrate(&account{}), oncemigrate.Up(ctx, pool, "")))
	secretKey := os.Getenv("STRIPE_SECRET_KEY")
	payments := oncestripe.New(secretKey, &oncestripe.Config{Installation: os.Getenv("INSTALLATION")})
	s := &service{db, once.NewClient(pool, nil), payments, stripe.NewClient(secretKey), os.Getenv("STRIPE_PRICE")}
	routes, err := s.register(ctx, os.Getenv("STRIPE_WEBHOOK_SECRET"))
	check(err)
	s.ops.Every("monthly-fees", time.Hour, func(ctx context.Context) error { return s.billMonth(ctx, time.Now()) })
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

var since = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func (s *service) register(ctx context.Context, signingSecret string) (http.Handler, error) {
	reward.Handle(s.ops, s.reward)
	fee.Handle(s.ops, s.fee)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /checkout", s.checkout)
	grant.Handle(s.ops, s.grant)
	events, err := s.payments.ReceiveEvents(ctx, s.ops, oncestripe.RouteTo(grant, since, paidSession,
		"checkout.session.completed", "checkout.session.async_payment_succeeded"))
	if err != nil {
		return nil, err
	}
	webhook, err := events.Webhook(signingSecret)
	mux.Handle("POST /webhooks/stripe", webhook)
	return mux, err
}

// checkout needs no operation, because a session that nobody pays has no effect.
func (s *service) checkout(w http.ResponseWriter, r *http.Request) {
	hash := sha256.Sum256([]byte(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")))
	a, err := gorm.G[account](s.db).Where("token_hash = ?", hash[:]).Take(r.Context())
	if errors.Is(err, gorm.ErrRecordNotFound) {
		http.Error(w, "Send your token as Authorization: Bearer.", http.StatusUnauthorized)
		return
	}
	var session *stripe.CheckoutSession
	if err == nil {
		session, err = s.sdk.V1CheckoutSessions.Create(r.Context(), &stripe.CheckoutSessionCreateParams{
			Mode: new("payment"), Customer: &a.Customer, SuccessURL: new("https://example.com/thanks"),
			LineItems: []*stripe.CheckoutSessionCreateLineItemParams{{Price: &s.price, Quantity: new(int64(1))}},
			// Only the server can set metadata. A visitor can set client_reference_id, in the URL of a Payment Link.
			Metadata: map[string]string{"account": a.ID, "credits": "100", "referrer": a.Referrer,
				oncestripe.MetadataInstallation: s.payments.Config().Installation},
		})
	}
	if err != nil {
		log.Print(oncestripe.Redact(err.Error()))
		http.Error(w, "Try again later.", http.StatusServiceUnavailable)
		return
	}
	http.Redirect(w, r, session.URL, http.StatusSeeOther)
}

type purchase struct {
	Session, Account, Referrer string
	Credits                    int64
}

var grant = once.NewKind[purchase, any]("grant", func(p purchase) once.ID { return once.ID{"session": p.Session} })

type checkoutSession struct {
	ID            string            `json:"id"`
	PaymentStatus string            `json:"payment_status"`
	Metadata      map[string]string `json:"metadata"`
}

func paidSession(c checkoutSession) (purchase, bool, error) {
	if c.PaymentStatus != "paid" || c.Metadata["credits"] == "" {
		return purchase{}, false, nil // not paid yet, or for another product
	}
	credits, err := strconv.ParseInt(c.Metadata["credits"], 10, 64)
	return purchase{c.ID, c.Metadata["account"], c.Metadata["referrer"], credits}, true, err
}

func (s *service) grant(_ context.Context, op *once.Op, p purchase) (any, error) {
	oncesql.OnCommit(op, func(ctx context.Context, tx *sql.Tx) error {
		db := s.db.WithContext(ctx)
		db.Statement.ConnPool = tx // the credits commit with the operation
		if err := addCredits(db, p.Account, p.Credits); err != nil || p.Referrer == "" {
			return err
		}
		_, err := oncesql.Enqueue(ctx, reward, s.ops, tx, p, &once.Options{RunAt: op.CreatedAt}) // the event's time
		return err
	})
	return nil, nil
}

func addCredits(db *gorm.DB, id string, credits int64) error {
	result := db.Model(&account{}).Where("id = ?", id).Update("credits", gorm.Expr("credits + ?", credits))
	if result.Error == nil && result.RowsAffected == 0 {
		return fmt.Errorf("the account %q does not exist", id)
	}
	return result.Error
}

var reward = once.NewKind[purchase, string]("reward", func(p purchase) once.ID { return once.ID{"session": p.Session} })

func (s *service) reward(ctx context.Context, op *once.Op, p purchase) (string, error) {
	transfer, err := s.payments.Create(ctx, op, oncestripe.CreateParams{
		Path: "/v1/transfers", ListBy: "transfer_group",
		Params: oncestripe.Params{
			"amount": "100", "currency": "usd", "destination": p.Referrer, "transfer_group": p.Session,
		},
	})
	return transfer.ID, err
}

type bill struct{ Customer, Month string }

var fee = once.NewKind[bill, string]("fee", func(b bill) once.ID {
	return once.ID{"customer": b.Customer, "month": b.Month}
})

func (s *service) billMonth(ctx context.Context, now time.Time) error {
	start := time.Date(now.UTC().Year(), now.UTC().Month(), 1, 0, 0, 0, 0, time.UTC)
	month := start.Format("2006-01")
	return s.db.WithContext(ctx).Transaction(func(db *gorm.DB) error {
		var due []string
		err := db.Raw("UPDATE accounts SET billed_month = $1 WHERE billed_month < $1 RETURNING customer", month).
			Scan(&due).Error
		tx := db.Statement.ConnPool.(oncesql.Tx)
		for i := 0; err == nil && i < len(due); i++ {
			_, err = oncesql.Enqueue(ctx, fee, s.ops, tx, bill{due[i], month}, &once.Options{RunAt: start})
		}
		return err
	})
}

func (s *service) fee(ctx context.Context, op *once.Op, b bill) (string, error) {
	item, err := s.payments.Create(ctx, op, oncestripe.CreateParams{
		Path: "/v1/invoiceitems", ListBy: "customer",
		Params: oncestripe.Params{"customer": b.Customer, "amount": "500", "currency": "usd", "description": b.Month},
	})
	return item.ID, err
}
