package orders

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/outbox"
	"shop/internal/platform/apperr"
)

// TopicShipped is published once per order. Its payload is a StateChange.
const TopicShipped outbox.Topic = "order.shipped"

// Shipment states.
const (
	ShipmentRequested = "requested"
	ShipmentFailed    = "failed"  // can be requested again
	Shipped           = "shipped" // final
)

// Shipment is an order's fulfillment. An order ships whole, and at most once.
type Shipment struct {
	State     string // empty until requested
	Tracking  Tracking
	ShippedAt *time.Time
}

// Tracking identifies a parcel. Both fields are optional.
type Tracking struct {
	Carrier string `json:"carrier,omitempty"`
	Number  string `json:"tracking_number,omitempty"`
}

// String returns text such as "UPS 1Z999".
func (t Tracking) String() string { return strings.TrimSpace(t.Carrier + " " + t.Number) }

// Normalize trims t in place. It returns an apperr.Invalid error if a field is not a short line of text.
func (t *Tracking) Normalize() error {
	invalid := normalizeText("", textField{"carrier", &t.Carrier, ""}, textField{"tracking_number", &t.Number, ""})
	if invalid != nil {
		return apperr.InvalidFields(invalid...)
	}
	return nil
}

// MarkShipmentRequested records a request to ship an order, and reserves any stock that the order still lacks.
// It fails if the order has shipped, and returns an apperr.Conflict error if its buyer was erased or that stock is
// still missing. After any error, tx must be rolled back.
//
// Use payments.RequestShipment, which also checks the payment.
func MarkShipmentRequested(ctx context.Context, tx pgx.Tx, orderID int64, t Tracking) error {
	// The update comes first, because it waits for an erasure in progress.
	if _, err := setShipment(ctx, tx, orderID, ShipmentRequested, &t); err != nil {
		return err
	}

	var erased bool
	if err := tx.QueryRow(ctx, `SELECT email = '' FROM orders WHERE id = $1`, orderID).Scan(&erased); err != nil {
		return fmt.Errorf("checking that order %d can ship: %w", orderID, err)
	}
	if erased {
		return apperr.New(apperr.Conflict, "The order cannot ship because the customer's name and address were erased.")
	}
	return reserveShortLines(ctx, tx, orderID)
}

// MarkShipmentFailed records that an order could not ship. It fails if the order has shipped.
func MarkShipmentFailed(ctx context.Context, tx pgx.Tx, orderID int64) error {
	_, err := setShipment(ctx, tx, orderID, ShipmentFailed, nil)
	return err
}

// MarkShipped records the shipment and publishes TopicShipped. It fails if the order is unpaid or has shipped, and
// returns an error of TypeOutOfStock if it has lost its stock since the request. tx must then be rolled back.
func MarkShipped(ctx context.Context, tx pgx.Tx, orderID int64) error {
	change, err := setShipment(ctx, tx, orderID, Shipped, nil)
	if err != nil {
		return err
	}
	if err := reserveShortLines(ctx, tx, orderID); err != nil {
		return err
	}
	return change.publish(ctx, tx, TopicShipped)
}

// setShipment keeps the stored tracking details if t is nil.
func setShipment(ctx context.Context, tx pgx.Tx, orderID int64, state string, t *Tracking) (c StateChange, err error) {
	err = tx.QueryRow(ctx, `
		UPDATE orders
		SET shipment_state = $2, tracking = coalesce($3, tracking),
			shipped_at = CASE WHEN $2 = 'shipped' THEN clock_timestamp() END
		WHERE id = $1 AND shipped_at IS NULL
		RETURNING id, public_id`, orderID, state, t).Scan(&c.OrderID, &c.PublicID)
	if err != nil {
		return c, fmt.Errorf("marking the shipment of order %d as %s: %w", orderID, state, err)
	}
	return c, nil
}
