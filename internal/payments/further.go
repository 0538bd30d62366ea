package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
)

// FurtherCharged is the payload of charge.succeeded and charge.failed.
type FurtherCharged struct {
	ID       string  `json:"id"`
	OrderID  int64   `json:"order_id"`
	Purpose  Purpose `json:"purpose"`
	Sequence int     `json:"sequence"`
	Amount   int64   `json:"amount"` // minor units
	Currency string  `json:"currency"`
	// ChargedAt is when it was booked, by the database's clock; zero in charge.failed.
	ChargedAt time.Time `json:"charged_at,omitzero"`
}

// bookFurther settles the request and adds what was taken to the order, except a
// tip, which is beyond its total.
func (c charge) bookFurther(ctx context.Context, tx pgx.Tx) error {
	if err := settleRequest(ctx, tx, "additional_charges", c.lease.Key, ""); err != nil {
		return err
	}
	if c.params.Purpose != Tip {
		if err := c.orders.AddTaken(ctx, tx, c.params.OrderID, c.params.Amount); err != nil {
			return err
		}
	}
	at, err := dbNow(ctx, tx)
	if err != nil {
		return err
	}
	return tellFurther(ctx, tx, TopicCharged, c.params, at)
}

// failFurther settles a request that came to nothing. The order is what it was,
// and the amount may be asked for again, as a charge of its own.
func failFurther(ctx context.Context, tx pgx.Tx, key operations.Key, p ChargeParams, problem string) error {
	if err := settleRequest(ctx, tx, "additional_charges", key, problem); err != nil {
		return err
	}
	return tellFurther(ctx, tx, TopicChargeFailed, p, time.Time{})
}

func tellFurther(ctx context.Context, tx pgx.Tx, topic outbox.Topic, p ChargeParams, at time.Time) error {
	return outbox.Append(ctx, tx, topic, orders.SubjectType, fmt.Sprint(p.OrderID), FurtherCharged{ID: p.Metadata[paymentMetadata],
		OrderID: p.OrderID, Purpose: p.Purpose, Sequence: p.Sequence, Amount: p.Amount, Currency: p.Currency, ChargedAt: at})
}
