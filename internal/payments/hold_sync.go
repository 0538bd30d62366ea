package payments

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
)

// HoldSeen is the payload of hold.seen.
type HoldSeen struct {
	PaymentIntent string `json:"payment_intent"`
}

// isHold says whether a charge has ended with a hold.
func isHold(charge operations.Operation) bool {
	var result ChargeResult
	return charge.Succeeded() && json.Unmarshal(charge.Result, &result) == nil && result.Status == paymentAuthorized
}

// CaptureOf says when the money of a charge is taken, as it was agreed when its
// order was placed.
func CaptureOf(charge operations.Operation) CaptureMethod {
	var p struct { // no more than is asked, so that whatever else cannot be read does not matter
		Capture CaptureMethod `json:"capture_method"`
	}
	if json.Unmarshal(charge.Params, &p) == nil && p.Capture == CaptureManual {
		return CaptureManual
	}
	return CaptureAutomatic
}

func noteHold(ctx context.Context, tx pgx.Tx, orderID int64, intent string) error {
	return outbox.Append(ctx, tx, TopicHoldSeen, orders.SubjectType, fmt.Sprint(orderID), HoldSeen{PaymentIntent: intent})
}

// Sync looks at the hold of a PaymentIntent. When a request of ours is ending
// it, that is moved on through its own door; otherwise what the provider says of
// it is entered: it ran out, or somebody ended it at the provider itself.
// Whoever comes first, the event or our own commit, a hold ends once.
func (s *Holds) Sync(ctx context.Context, intent string) error {
	pay, err := paymentOf(ctx, s.pool, intent)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil // its charge is not booked; booking looks at the hold itself
	}
	if err != nil || pay.state != paymentAuthorized {
		return err
	}
	live, found, err := liveCapture(ctx, s.pool, pay.id)
	if err != nil {
		return err
	}
	if found {
		end := s.Capture
		if live.Void {
			end = s.Void
		}
		proven, err := s.decided(ctx, *live.OpKey, intent)
		if err == nil {
			err = end(ctx, *live.OpKey, operations.ClaimOptions{Source: operations.SourceWebhook, Early: true, Proven: proven})
		}
		if errors.Is(err, operations.ErrNotFound) {
			return nil // it is entered and not planned yet; it looks by itself
		}
		return err
	}
	pi, _, err := s.gateway.RetrieveIntent(ctx, intent)
	if err != nil || (pi.Status != "succeeded" && pi.Status != "canceled") {
		return err
	}
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		pay, err := lockIntent(ctx, tx, intent)
		if err != nil || pay.state != paymentAuthorized {
			return err
		}
		if _, found, err := liveCapture(ctx, tx, pay.id); err != nil || found {
			return err // asked for meanwhile: it finds what we have found
		}
		s.log.InfoContext(ctx, "a hold ended at the provider", "order", pay.orderID, "payment_intent", intent, "taken", pi.Received, "why", whyReleased(pi))
		return bookForeignEnd(ctx, tx, s.orders, pay, pi)
	})
}

// decided says whether a hold has ended at the provider whose end is stuck here: somebody
// captured or canceled it there, or it ran out.
func (s *Holds) decided(ctx context.Context, end operations.Key, intent string) (bool, error) {
	op, err := s.ops.Get(ctx, end)
	if err != nil || op.State != operations.Stuck {
		return false, err
	}
	pi, _, err := s.gateway.RetrieveIntent(ctx, intent)
	return pi.Status == "succeeded" || pi.Status == "canceled", err
}

// holdLook is how often a hold is looked at when no event comes.
const holdLook = 6 * time.Hour

// LookAtHolds asks for a look at at most limit holds that nobody has looked at
// for six hours. A hold runs out by the provider's clock, after about seven days
// and for some cards sooner, and its event may not reach us.
func (s *Holds) LookAtHolds(ctx context.Context, limit int) (int, error) {
	n := 0
	err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, `UPDATE payments SET last_synced_at = clock_timestamp() WHERE id IN (SELECT id FROM payments
			WHERE state = 'authorized' AND last_synced_at < (SELECT clock_timestamp() - make_interval(secs => $1))
			ORDER BY last_synced_at LIMIT $2 FOR UPDATE SKIP LOCKED) RETURNING order_id, provider_ref`, holdLook.Seconds(), limit)
		if err != nil {
			return fmt.Errorf("looking for holds: %w", err)
		}
		type hold struct {
			OrderID int64
			Intent  string
		}
		holds, err := pgx.CollectRows(rows, pgx.RowToStructByPos[hold])
		if err != nil {
			return fmt.Errorf("looking for holds: %w", err)
		}
		n = len(holds)
		for _, h := range holds {
			if err := noteHold(ctx, tx, h.OrderID, h.Intent); err != nil {
				return err
			}
		}
		return nil
	})
	return n, err
}
