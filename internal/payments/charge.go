package payments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/platform/postgres"
)

// This file follows a charge from the outbox to the commit. charge_request.go starts the later attempts and additional
// charges, and charge_recovery.go has what only a restore or a wrong amount calls for.

// ChargeRequestFor returns the operation of an order's first attempt, given the payload of orders.TopicPlaced.
func ChargeRequestFor(payload []byte) (once.Request, error) {
	p, err := firstAttempt(payload)
	return charges.Request(p, nil), err
}

// InsertFirstAttempts inserts the charge of each orders.TopicPlaced among messages, unless it exists. The relay calls
// it in the transaction that enqueues their operations.
func InsertFirstAttempts(ctx context.Context, tx pgx.Tx, messages []outbox.Message) error {
	var rows []newCharge
	for _, m := range messages {
		if m.Topic != orders.TopicPlaced {
			continue
		}
		p, err := firstAttempt(m.Payload)
		if err != nil {
			return err
		}
		rows = append(rows, newCharge{ChargeParams: p, Key: InitialChargeKey(p.OrderPublicID, 1), At: m.CreatedAt})
	}
	if len(rows) == 0 {
		return nil
	}
	if err := insertCharges(ctx, tx, rows...); err != nil {
		return fmt.Errorf("inserting %d charges: %w", len(rows), err)
	}
	return nil
}

// newCharge is the input of insertCharges, which reads its JSON members as columns.
type newCharge struct {
	ChargeParams
	Key         once.Key  `json:"op_key"`
	PublicID    string    `json:"public_id"` // set by insertCharges
	RequestedBy string    `json:"requested_by"`
	At          time.Time `json:"created_at,omitzero"` // default now
}

func insertCharges(ctx context.Context, tx pgx.Tx, rows ...newCharge) error {
	for i, r := range rows {
		rows[i].PublicID = cmp.Or(r.AdditionalID, InitialChargeID(r.Key))
	}
	encoded, err := json.Marshal(rows)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, `
		INSERT INTO charges (op_key, public_id, order_id, order_public_id, purpose, sequence, attempt,
			amount, currency, capture_method, requested_by, created_at)
		SELECT op_key, public_id, order_id, order_public_id, coalesce(purpose, 'order'), coalesce(sequence, 0),
			coalesce(attempt, 0), amount, currency, coalesce(capture_method, 'automatic'), requested_by,
			coalesce(created_at, clock_timestamp())
		FROM jsonb_populate_recordset(NULL::charges, $1::text::jsonb)
		ON CONFLICT (op_key) DO NOTHING`, string(encoded))
	return err
}

// charge makes one attempt at a payment. The operation's result, the charge's row, the payment, the order's new state
// and the outbox message commit in one transaction, under the fencing token.
func (s *Service) charge(ctx context.Context, op *once.Op, p ChargeParams) (_ ChargeResult, err error) {
	payment := p.Payment()
	payment.Since = cmp.Or(p.PlacedAt, op.CreatedAt)
	payment.Timeout = 20 * time.Hour // after which the customer no longer expects the charge
	history := oncestripe.History{Generation: p.Generation, SingleAttempt: p.isAdditional()}
	if history.Known, err = unclaimedIntents(ctx, s.pool, payment.ID); err != nil {
		return ChargeResult{}, err // never final, so it needs no OnFailure
	}

	// Create a PaymentIntent, checkpoint its ID and confirm it. After a crash, this continues from the checkpoint.
	charged, err := s.stripe.Requests().Charge(ctx, op, payment, history)
	intent := stripe.IntentOf(charged.Object)
	switch {
	case errors.Is(err, oncestripe.ErrAmountMismatch):
		err = s.handleMismatch(ctx, op, p, intent)
	case err == nil && charged.Adopted && p.isAdditional():
		err = s.awaitInitialPayment(ctx, op, p)
	}
	var returned bool
	if err == nil {
		returned, err = s.confirmReturn(ctx, op, intent)
	}

	result := chargeResult(p, charged, intent, err)
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		if charged.Retrieved {
			if err := catchUp(ctx, tx, p, charged, intent, returned); err != nil {
				return err
			}
		}
		paidAt, err := succeedCharge(ctx, tx, op.Key, result, stripe.LatestCharge(intent).Created)
		if err != nil {
			return err
		}
		if err := syncUnclaimed(ctx, tx, history.Known); err != nil {
			return err
		}
		if p.isAdditional() {
			return s.recordAdditionalCharge(ctx, tx, p, paidAt)
		}
		return s.recordInitialCharge(ctx, tx, op, p)
	})
	op.OnFailure(func(ctx context.Context, tx pgx.Tx, cause error) error {
		if err := failCharge(ctx, tx, op, result, cause); err != nil {
			return err
		}
		if err := syncUnclaimed(ctx, tx, history.Known); err != nil {
			return err
		}
		if err := s.recordChargeFailure(ctx, tx, p, cause); err != nil {
			return err
		}
		if err := alertOnDeclines(ctx, tx); err != nil {
			return err
		}
		if result.DeclineCode == "resource_missing" {
			return alerts.Raise(ctx, tx, unknownCardAlert)
		}
		return nil
	})

	return result, err
}

// chargeResult describes an attempt that has ended with err.
func chargeResult(p ChargeParams, charged oncestripe.ChargeDetails, intent *sdk.PaymentIntent, err error) ChargeResult {
	result := ChargeResult{
		PaymentIntent: intent.ID, Amount: p.Amount, Currency: p.Currency,
		Adopted: charged.Adopted, NextGeneration: charged.NextGeneration,
	}
	if f, ok := errors.AsType[*oncestripe.Failure](err); ok {
		result.DeclineCode = f.Code
		return result
	}
	result.Charge = stripe.LatestCharge(intent).ID
	if p.Capture == CaptureManual {
		result.Status = PaymentAuthorized
	}
	return result
}

// succeedCharge marks a charge as succeeded and inserts its payment. It returns the time of both. authorizedAt is the
// Unix time of the charge at Stripe, or 0 if the response to confirm is being recorded, which does not have it.
func succeedCharge(
	ctx context.Context, tx pgx.Tx, key once.Key, r ChargeResult, authorizedAt int64,
) (at time.Time, err error) {
	err = tx.QueryRow(ctx, `
		WITH charge AS (
			UPDATE charges
			SET state = 'succeeded', provider_ref = $2, adopted = $3, next_generation = $4,
				finalized_at = clock_timestamp()
			WHERE op_key = $1 AND state = 'requested'
			RETURNING *, capture_method = 'automatic' AS captured
		)
		INSERT INTO payments (public_id, order_id, op_key, provider_ref, purpose, sequence, authorized, currency,
			created_at, state, amount, finalized_at, authorized_at)
		SELECT public_id, order_id, op_key, provider_ref, purpose, sequence, amount, currency, finalized_at,
			CASE WHEN captured THEN 'captured' ELSE 'authorized' END,
			CASE WHEN captured THEN amount ELSE 0 END,
			CASE WHEN captured THEN finalized_at END,
			to_timestamp(nullif($5::bigint, 0))
		FROM charge
		RETURNING created_at`, key, r.PaymentIntent, r.Adopted, r.NextGeneration, authorizedAt).Scan(&at)
	if err != nil {
		return at, fmt.Errorf("recording the payment of charge %s: %w", key, err)
	}
	return at, nil
}

func (s *Service) recordInitialCharge(ctx context.Context, tx pgx.Tx, op *once.Op, p ChargeParams) (err error) {
	if p.Capture == CaptureManual {
		err = s.orders.MarkAuthorized(ctx, tx, p.OrderID)
	} else {
		err = s.orders.MarkPaid(ctx, tx, p.OrderID, p.Amount)
	}
	if err != nil {
		return err
	}
	if op.Claims == 1 {
		return nil
	}
	return orders.RestoreStock(ctx, tx, p.OrderID) // before 0.3.0, a stuck charge released its order's stock
}

func (s *Service) recordAdditionalCharge(ctx context.Context, tx pgx.Tx, p ChargeParams, paidAt time.Time) error {
	if p.Purpose != Tip {
		if err := s.orders.AddCaptured(ctx, tx, p.OrderID, p.Amount); err != nil {
			return err
		}
		if err := syncStock(ctx, tx, p.OrderID); err != nil {
			return err
		}
	}
	return publish(ctx, tx, TopicCharged, p.OrderID, p.event(paidAt))
}

// failCharge gives a charge the outcome with which cause ends its operation.
func failCharge(ctx context.Context, tx pgx.Tx, op *once.Op, r ChargeResult, cause error) error {
	outcome, code := once.Failed, ""
	if final, ok := errors.AsType[*once.FinalError](cause); ok {
		outcome = cmp.Or(final.Outcome, outcome)
	}
	if f, ok := errors.AsType[*oncestripe.Failure](cause); ok {
		code = f.Code
	}
	// Record op.ProviderRef, because r.PaymentIntent may belong to an earlier attempt. Two attempts can also find the
	// same settled orphan. Only one charge may record a PaymentIntent, so the later attempt stores NULL.
	err := tx.QueryRow(ctx, `
		UPDATE charges
		SET state = $2, failure_code = nullif($3, ''), adopted = $5,
			provider_ref = CASE
				WHEN NOT EXISTS (SELECT FROM charges WHERE provider_ref = $4 AND op_key <> $1) THEN nullif($4, '')
			END,
			next_generation = $6, finalized_at = clock_timestamp()
		WHERE op_key = $1 AND state = 'requested'
		RETURNING op_key`,
		op.Key, outcome, postgres.CleanText(code), op.ProviderRef, r.Adopted, r.NextGeneration).Scan(nil)
	if err != nil {
		return fmt.Errorf("recording the failure of charge %s: %w", op.Key, err)
	}
	return nil
}

func (s *Service) recordChargeFailure(ctx context.Context, tx pgx.Tx, p ChargeParams, cause error) error {
	if p.isAdditional() {
		return publish(ctx, tx, TopicChargeFailed, p.OrderID, p.event(time.Time{}))
	}
	if err := s.orders.EndReview(ctx, tx, p.OrderID); err != nil {
		return err
	}
	f, ok := errors.AsType[*oncestripe.Failure](cause)
	if !ok {
		return fmt.Errorf("the charge has no message for the customer: %v", cause)
	}
	return s.orders.MarkPaymentFailed(ctx, tx, p.OrderID, customerMessage(f))
}
