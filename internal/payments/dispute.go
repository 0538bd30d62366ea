package payments

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/money"
)

// Topics of disputes.
const (
	// TopicDisputeSeen says that something about a dispute has changed at the provider.
	TopicDisputeSeen   outbox.Topic = "dispute.seen"
	TopicDisputeOpened outbox.Topic = "dispute.opened"
	TopicDisputeClosed outbox.Topic = "dispute.closed"
)

// Dispute is a payment that the shopper has called into question with the bank.
// The provider takes the money back at once and says later who was right.
type Dispute struct {
	ID            string // of the provider, du_…
	OrderID       int64
	Payment       string // pay_…
	Amount        money.Money
	Reason        string
	State         string // the provider's word, such as needs_response, under_review, won or lost
	EvidenceDueAt *time.Time
	OpenedAt      time.Time
	ClosedAt      *time.Time
}

// DisputeSeen is the payload of dispute.seen.
type DisputeSeen struct {
	Dispute       string `json:"dispute"`
	PaymentIntent string `json:"payment_intent"`
}

// DisputeTold is the payload of dispute.opened and dispute.closed.
type DisputeTold struct {
	Dispute  string `json:"dispute"`
	OrderID  int64  `json:"order_id"`
	Payment  string `json:"payment"`
	Amount   int64  `json:"amount"` // minor units
	Currency string `json:"currency"`
	Reason   string `json:"reason"`
	State    string `json:"state"`
}

// over says whether the provider has decided.
func (d ProviderDispute) over() bool {
	switch d.Status {
	case "won", "lost", "warning_closed", "charge_refunded", "prevented":
		return true
	}
	return false
}

// Disputes keeps what the provider says of disputes.
type Disputes struct {
	pool    *pgxpool.Pool
	ops     *operations.Store
	gateway *Gateway
	log     *slog.Logger
}

// NewDisputes returns a service over its stores and the provider.
func NewDisputes(pool *pgxpool.Pool, ops *operations.Store, g *Gateway, log *slog.Logger) *Disputes {
	return &Disputes{pool: pool, ops: ops, gateway: g, log: log}
}

// ErrNotBooked: the payment that is meant is not booked yet; ask again shortly.
var ErrNotBooked = errors.New("the payment is not booked yet")

// Sync reads a dispute at the provider and enters how it stands. Events of it
// come in any order and more than once; what is entered is what the provider
// says now. ErrNotBooked while the charge that it is about is under way.
//
// An answer may take its time. It counts for nothing when somebody has begun to read
// the dispute after us and has entered that: what it says may be older.
func (s *Disputes) Sync(ctx context.Context, seen DisputeSeen) error {
	pay, err := paymentOf(ctx, s.pool, seen.PaymentIntent)
	if errors.Is(err, pgx.ErrNoRows) {
		return s.wait(ctx, seen)
	}
	if err != nil {
		return err
	}
	began, err := s.ops.Now(ctx)
	if err != nil {
		return err
	}
	found, _, err := s.gateway.RetrieveDispute(ctx, seen.Dispute)
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		if err := lockBooks(ctx, tx, pay.orderID); err != nil {
			return err
		}
		was, read, err := disputeState(ctx, tx, found.ID)
		if err != nil || !began.After(read) {
			return err
		}
		if err := upsertDispute(ctx, tx, pay, found, began); err != nil || was == found.Status {
			return err
		}
		s.log.WarnContext(ctx, "a payment is disputed", "order", pay.orderID, "payment", pay.publicID, "dispute", found.ID, "state", found.Status,
			"reason", found.Reason, "amount", found.Amount.Amount, "currency", found.Amount.Currency)
		told := DisputeTold{Dispute: found.ID, OrderID: pay.orderID, Payment: pay.publicID, Amount: found.Amount.Amount,
			Currency: found.Amount.Currency, Reason: found.Reason, State: found.Status}
		if was == "" {
			if err := outbox.Append(ctx, tx, TopicDisputeOpened, orders.SubjectType, fmt.Sprint(pay.orderID), told); err != nil {
				return err
			}
		}
		if !found.over() {
			return nil
		}
		return outbox.Append(ctx, tx, TopicDisputeClosed, orders.SubjectType, fmt.Sprint(pay.orderID), told)
	})
}

// wait decides about a dispute of a payment that is not in the books: while its
// charge is under way it will be.
func (s *Disputes) wait(ctx context.Context, seen DisputeSeen) error {
	charge, err := s.ops.FindEffect(ctx, s.pool, ChargeKind, "", seen.PaymentIntent)
	if err == nil && charge.State != operations.Done && charge.State != operations.Stuck {
		return fmt.Errorf("entering dispute %s of %s: %w", seen.Dispute, seen.PaymentIntent, ErrNotBooked)
	}
	if err != nil && !errors.Is(err, operations.ErrNotFound) {
		return err
	}
	s.log.ErrorContext(ctx, "a payment that is not in the books is disputed", "dispute", seen.Dispute, "payment_intent", seen.PaymentIntent)
	return nil
}

// isDispute says whether an event is about a dispute.
func isDispute(e Event) bool { return strings.HasPrefix(e.Type, "charge.dispute.") }
