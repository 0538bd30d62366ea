package orders

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/outbox"
	"shop/internal/platform/postgres"
)

// State is an order's position in its lifecycle.
type State string

// Order states.
const (
	Placed        State = "placed"         // awaiting payment
	Authorized    State = "authorized"     // awaiting capture
	Paid          State = "paid"           // captured in full or in part; final
	PaymentFailed State = "payment_failed" // the latest attempt definitely failed
	Expired       State = "expired"        // not paid in time
	Canceled      State = "canceled"       // the authorization was voided or expired
	NeedsReview   State = "needs_review"   // the payment does not match the order
)

// Outbox topics. The payload is a Placement for TopicPlaced and a StateChange for the others.
const (
	TopicPlaced        outbox.Topic = "order.placed"
	TopicAuthorized    outbox.Topic = "order.authorized"
	TopicPaid          outbox.Topic = "order.paid"
	TopicPaymentFailed outbox.Topic = "order.payment_failed"
	TopicExpired       outbox.Topic = "order.expired"
	TopicCanceled      outbox.Topic = "order.canceled"
	TopicNeedsReview   outbox.Topic = "order.needs_review"
)

// StateChange is the payload of a message about an existing order.
type StateChange struct {
	OrderID  int64  `json:"order_id"`
	PublicID string `json:"public_id"`
	Amount   int64  `json:"amount,omitempty"` // for TopicPaid, the minor units captured if less than the total
	// Transition counts the order's changes to states other than Paid. It distinguishes two messages with the same
	// topic, such as two declines.
	Transition int `json:"transition,omitempty"`
}

func (c StateChange) publish(ctx context.Context, tx pgx.Tx, topic outbox.Topic) error {
	return outbox.Append(ctx, tx, topic, SubjectType, fmt.Sprint(c.OrderID), c)
}

// MarkPaid records an order's first capture. A failed, expired or canceled order can still become paid, because the
// money has moved. MarkPaid fails if the order needs review or is already paid, so no payment is recorded twice.
func (s *Store) MarkPaid(ctx context.Context, tx pgx.Tx, orderID, amount int64) error {
	change, err := addCaptured(ctx, tx, orderID, amount, Placed, Authorized, PaymentFailed, Expired, Canceled)
	if err != nil {
		return err
	}
	return change.publish(ctx, tx, TopicPaid)
}

// AddCaptured records another capture for a paid order. It fails if the sum would exceed the order's total.
func (s *Store) AddCaptured(ctx context.Context, tx pgx.Tx, orderID, amount int64) error {
	_, err := addCaptured(ctx, tx, orderID, amount, Paid)
	return err
}

func addCaptured(ctx context.Context, tx pgx.Tx, orderID, amount int64, from ...State) (StateChange, error) {
	change := StateChange{OrderID: orderID}
	var previous State
	var tracked bool
	err := tx.QueryRow(ctx, `
		UPDATE orders
		SET state = 'paid', state_message = NULL, paid_at = coalesce(paid_at, clock_timestamp()),
			amount_captured = amount_captured + $2
		FROM (SELECT state AS previous FROM orders WHERE id = $1 FOR NO KEY UPDATE) locked
		WHERE id = $1 AND previous = ANY($3)
		RETURNING public_id, CASE WHEN total = $2 THEN 0 ELSE $2 END, previous, `+usesStock,
		orderID, amount, from).Scan(&change.PublicID, &change.Amount, &previous, &tracked)
	if err == nil && tracked {
		err = acceptShortage(ctx, tx, orderID, moveStock(ctx, tx, orderID, previous, Paid))
	}
	if errors.Is(err, pgx.ErrNoRows) {
		err = fmt.Errorf("its state is not one of %v", from)
	}
	if err != nil {
		return change, fmt.Errorf("recording a capture of %d for order %d: %w", amount, orderID, err)
	}
	return change, nil
}

// MarkAuthorized records an authorization. It fails if the order is already authorized, paid or canceled.
func (s *Store) MarkAuthorized(ctx context.Context, tx pgx.Tx, orderID int64) error {
	from := []State{Placed, PaymentFailed, Expired, NeedsReview}
	changed, err := transition{from: from, to: Authorized, topic: TopicAuthorized}.apply(ctx, tx, orderID)
	if err == nil && !changed {
		return fmt.Errorf("marking order %d as authorized: its state is not one of %v", orderID, from)
	}
	return err
}

// MarkPaymentFailed records a definite failure, with a reason for the shopper, and releases the order's stock. It does
// nothing if the order has another payment or is canceled.
func (s *Store) MarkPaymentFailed(ctx context.Context, tx pgx.Tx, orderID int64, reason string) error {
	_, err := transition{
		from: []State{Placed, PaymentFailed, Expired}, to: PaymentFailed, reason: reason, topic: TopicPaymentFailed,
	}.apply(ctx, tx, orderID)
	return err
}

// MarkCanceled records that an authorization ended uncaptured, with a reason for the shopper. It does nothing unless
// the order is authorized.
func (s *Store) MarkCanceled(ctx context.Context, tx pgx.Tx, orderID int64, reason string) error {
	_, err := transition{
		from: []State{Authorized}, to: Canceled, reason: reason, topic: TopicCanceled,
	}.apply(ctx, tx, orderID)
	return err
}

// MarkNeedsReview records that a payment does not match its order. It does nothing if the order is paid or already
// needs review.
func (s *Store) MarkNeedsReview(ctx context.Context, tx pgx.Tx, orderID int64) error {
	_, err := transition{
		from: []State{Placed, Authorized, PaymentFailed, Expired, Canceled}, to: NeedsReview, topic: TopicNeedsReview,
	}.apply(ctx, tx, orderID)
	return err
}

// EndReview returns an order from NeedsReview to Placed. It does nothing in any other state.
func (s *Store) EndReview(ctx context.Context, tx pgx.Tx, orderID int64) error {
	_, err := transition{from: []State{NeedsReview}, to: Placed}.apply(ctx, tx, orderID)
	return err
}

// ReopenForPayment returns a failed or expired order to Placed, because a payment for it has been found. Unlike Reopen,
// it refuses nothing. It reports false in any other state.
func (s *Store) ReopenForPayment(ctx context.Context, tx pgx.Tx, orderID int64) (bool, error) {
	return transition{from: []State{PaymentFailed, Expired}, to: Placed}.apply(ctx, tx, orderID)
}

// transition is a change to a state other than Paid.
type transition struct {
	from   []State
	to     State
	reason string
	topic  outbox.Topic // empty publishes nothing

	requireStock bool // fail instead of raising an alert if released stock has been sold
}

// apply locks the order and, if its state is in t.from, changes it.
func (t transition) apply(ctx context.Context, tx pgx.Tx, orderID int64) (changed bool, err error) {
	order, err := Lock(ctx, tx, orderID)
	if err != nil || !slices.Contains(t.from, order.State) {
		return false, err
	}

	change := StateChange{OrderID: orderID, PublicID: order.PublicID}
	var tracked bool
	err = tx.QueryRow(ctx, `
		UPDATE orders
		SET state = @to, state_message = nullif(@reason, ''), transitions = transitions + 1,
			attempts = attempts + CASE WHEN @retry THEN 1 ELSE 0 END,
			attempted_at = CASE WHEN @retry THEN clock_timestamp() ELSE attempted_at END,
			attempt_time = attempt_time + CASE WHEN @failure THEN clock_timestamp() - attempted_at ELSE '0' END
		WHERE id = @id
		RETURNING transitions, `+usesStock,
		pgx.NamedArgs{
			"id": orderID, "to": t.to, "reason": t.reason,
			"retry":   t.to == Placed && !order.State.needsStock(),
			"failure": t.to == PaymentFailed && order.State == Placed,
		}).Scan(&change.Transition, &tracked)
	if err == nil && tracked {
		err = moveStock(ctx, tx, orderID, order.State, t.to)
	}
	if !t.requireStock {
		err = acceptShortage(ctx, tx, orderID, err)
	}
	if err != nil {
		return false, fmt.Errorf("marking order %d as %s: %w", orderID, t.to, err)
	}
	if t.topic == "" {
		return true, nil
	}
	return true, change.publish(ctx, tx, t.topic)
}

// ExpireUnpaid expires up to limit orders that were placed more than age ago and whose payment failed. It returns the
// number expired. Their known PaymentIntents are already canceled.
func (s *Store) ExpireUnpaid(ctx context.Context, age time.Duration, limit int) (int, error) {
	var expired []StateChange
	err := postgres.InTx(ctx, s.pool, func(tx pgx.Tx) (err error) {
		rows, _ := tx.Query(ctx, `
			UPDATE orders
			SET state = 'expired', transitions = transitions + 1
			WHERE id IN (
				SELECT id
				FROM orders
				WHERE state = 'payment_failed' AND placed_at < (SELECT clock_timestamp() - $1::interval)
				ORDER BY id
				LIMIT $2
				FOR UPDATE SKIP LOCKED
			)
			RETURNING id AS order_id, public_id, transitions AS transition`, age, limit)
		if expired, err = pgx.CollectRows(rows, pgx.RowToStructByNameLax[StateChange]); err != nil {
			return err
		}

		for _, change := range expired {
			if err := change.publish(ctx, tx, TopicExpired); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return 0, fmt.Errorf("expiring unpaid orders: %w", err)
	}
	return len(expired), nil
}
