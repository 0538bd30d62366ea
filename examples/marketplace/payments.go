package main

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/stripe/stripe-go/v85"

	"once"
	"once/oncestripe"
)

// booking is a guest's request to stay. Guest is a Stripe customer, Host a connected account, and Amount is in cents.
type booking struct {
	ID, Guest, Host, Card, ReturnURL string
	Amount                           int64
}

// change is a capture, void or refund. Like a booking's, its ID comes from the request's idempotency key.
type change struct {
	ID, Booking, PaymentIntent string
	Amount                     int64
}

func bookingID(b booking) once.ID { return once.ID{"guest": b.Guest, "id": b.ID} }
func changeID(c change) once.ID   { return once.ID{"id": c.ID} }

// Each result is the ID of Stripe's object.
var (
	authorize = once.NewKind[booking, string]("authorize", bookingID)
	capture   = once.NewKind[change, string]("capture", changeID)
	void      = once.NewKind[change, string]("void", changeID)
	refund    = once.NewKind[change, string]("refund", changeID)
)

func (s *service) authorize(ctx context.Context, op *once.Op, b booking) (string, error) {
	onFailure(op, `UPDATE bookings SET status = 'unpaid' WHERE id = $1`, b.ID)
	paid, err := s.stripe.Charge(ctx, op, oncestripe.Payment{
		ID: b.ID, Customer: b.Guest, Amount: b.Amount, Currency: "usd", ManualCapture: true,
		PaymentMethod: b.Card, ReturnURL: b.ReturnURL,
		CreateParams: map[string]string{
			"transfer_data[destination]": b.Host, "application_fee_amount": strconv.FormatInt(b.Amount/10, 10),
		},
	})
	onCommit(op, `UPDATE bookings SET status = 'authorized', payment_intent = $2 WHERE id = $1`, b.ID, paid.ID)
	return paid.ID, err
}

// followSQL records the PaymentIntent's status $2 after a capture or void has failed or was abandoned.
const followSQL = `
	UPDATE bookings
	SET status = CASE $2 WHEN 'succeeded' THEN 'paid' WHEN 'canceled' THEN 'unpaid' ELSE 'authorized' END
	WHERE id = $1`

func (s *service) capture(ctx context.Context, op *once.Op, c change) (string, error) {
	params := oncestripe.CaptureParams{PaymentIntent: c.PaymentIntent, Amount: c.Amount}
	captured, err := s.stripe.Capture(ctx, op, params)
	onFailure(op, followSQL, c.Booking, captured.Status)
	if err != nil {
		return "", err
	}
	var intent stripe.PaymentIntent
	if err := json.Unmarshal(captured.JSON, &intent); err != nil {
		return "", err
	}
	onCommit(op, `UPDATE bookings SET status = 'paid', fee = $2 WHERE id = $1`, c.Booking, intent.ApplicationFeeAmount)
	return captured.ID, nil
}

func (s *service) void(ctx context.Context, op *once.Op, c change) (string, error) {
	onCommit(op, `UPDATE bookings SET status = 'voided' WHERE id = $1`, c.Booking)
	voided, err := s.stripe.Void(ctx, op, c.PaymentIntent)
	onFailure(op, followSQL, c.Booking, voided.Status)
	return voided.ID, err
}

// refund takes the amount back from the host. The marketplace keeps its fee.
func (s *service) refund(ctx context.Context, op *once.Op, c change) (string, error) {
	onFailure(op, `UPDATE bookings SET refunded = refunded - $2 WHERE id = $1`, c.Booking, c.Amount)
	refunded, err := s.stripe.Refund(ctx, op, oncestripe.RefundParams{
		PaymentIntent: c.PaymentIntent, Amount: c.Amount, Extra: map[string]string{"reverse_transfer": "true"},
	})
	return refunded.ID, err
}

func onCommit(op *once.Op, sql string, args ...any) {
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, sql, args...)
		return err
	})
}

func onFailure(op *once.Op, sql string, args ...any) {
	op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error {
		_, err := tx.Exec(ctx, sql, args...)
		return err
	})
}
