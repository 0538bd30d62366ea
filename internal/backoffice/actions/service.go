package actions

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/money"
)

// Config of the actions.
type Config struct {
	// Resend is how long after the first send the same key may be sent again; 0
	// means 20 hours. It is the policy of the payments.
	Resend time.Duration
	// SecondPersonAbove holds, by currency, the most that one person may move
	// alone, in minor units. When it holds anything, a currency that is missing
	// always needs a second person. Empty never needs one.
	SecondPersonAbove map[string]int64
}

// Service does actions.
type Service struct {
	pool   *pgxpool.Pool
	ops    *operations.Store
	orders *orders.Store
	events *payments.Events
	config Config
	wake   func()
	log    *slog.Logger
}

// NewService returns a service over its stores. wake tells the relay of this
// process that a message may have committed; nil wakes nobody.
func NewService(pool *pgxpool.Pool, ops *operations.Store, os *orders.Store, events *payments.Events, c Config, wake func(), log *slog.Logger) *Service {
	if c.Resend == 0 {
		c.Resend = 20 * time.Hour
	}
	if wake == nil {
		wake = func() {}
	}
	return &Service{pool: pool, ops: ops, orders: os, events: events, config: c, wake: wake, log: log}
}

// Limited says whether large amounts take a second person at all.
func (s *Service) Limited() bool { return len(s.config.SecondPersonAbove) > 0 }

// needsSecond says whether moving an amount takes two people.
func (c Config) needsSecond(m money.Money) bool {
	if m.Amount == 0 || len(c.SecondPersonAbove) == 0 {
		return false
	}
	most, known := c.SecondPersonAbove[m.Currency]
	return !known || m.Amount > most
}

// facts are what has to be known beside the operation to say what is safe.
type facts struct {
	now    time.Time // by the database clock
	asks   money.Money
	paid   bool // a payment was booked for it
	refund payments.Refundable
	asked  int64       // minor units of it that wait for a second person to give them back
	orphan money.Money // of the payment that an event is about, when no order here asked for it
}

func (s *Service) gather(ctx context.Context, q operations.Querier, op operations.Operation) (f facts, err error) {
	rows, err := q.Query(ctx, `SELECT clock_timestamp()`)
	if err != nil {
		return f, fmt.Errorf("reading the database clock: %w", err)
	}
	for rows.Next() {
		err = rows.Scan(&f.now)
	}
	rows.Close()
	if err != nil || rows.Err() != nil {
		return f, fmt.Errorf("reading the database clock: %w", rows.Err())
	}
	if f.asks, err = payments.Asks(op); err != nil {
		f.asks = money.Money{} // such an operation is stuck, and has to be shown all the same
	}
	if op.Kind == payments.EventKind && op.SubjectID != "" {
		f.orphan, err = payments.OpenOrphan(ctx, q, op.SubjectID)
		return f, err
	}
	if op.Kind == payments.ChargeKind && op.Succeeded() {
		if f.refund, f.paid, err = payments.RefundableOf(ctx, q, op.Key); err != nil {
			return f, err
		}
		f.asked, err = askedBack(ctx, q, op.Key)
		return f, err
	}
	return f, nil
}
