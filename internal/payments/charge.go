package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/orders"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
)

// ChargeResult is the stored result of a charge.
type ChargeResult struct {
	PaymentIntent  string `json:"payment_intent"`
	Charge         string `json:"charge,omitempty"`
	Amount         int64  `json:"amount"` // minor units
	Currency       string `json:"currency"`
	Status         string `json:"status,omitempty"`       // PaymentAuthorized after an authorization, otherwise empty
	DeclineCode    string `json:"decline_code,omitempty"` // why the attempt failed
	Adopted        bool   `json:"adopted,omitzero"`       // see oncestripe.Charged
	NextGeneration int    `json:"next_generation"`        // likewise
}

// charge makes one attempt at a payment. Its result, the payment, the order's new state and the outbox message commit
// in one transaction, under the fencing token.
func (s *Service) charge(ctx context.Context, op *once.Op, p ChargeParams) (ChargeResult, error) {
	op.OnFailure(func(ctx context.Context, tx pgx.Tx, cause error) error {
		if err := s.recordChargeFailure(ctx, tx, op, p, cause); err != nil {
			return err
		}
		return alertOnDeclines(ctx, tx)
	})
	payment, err := s.payment(ctx, op, p)
	if err != nil {
		return ChargeResult{}, err
	}
	charged, err := s.stripe.Charge(ctx, op, payment)
	intent := stripe.IntentOf(charged.Object)
	switch {
	case errors.Is(err, oncestripe.ErrAmountMismatch):
		err = s.handleMismatch(ctx, op, p, intent)
	case err == nil && charged.Adopted && p.isAdditional():
		err = s.awaitInitialPayment(ctx, op, p)
	case !p.isAdditional():
		releaseStockIfCardIsUnknown(err, p.OrderID)
	}

	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		if err := insertPayment(ctx, tx, op.Key, p, intent.ID); err != nil {
			return err
		}
		if charged.Retrieved {
			if err := catchUp(ctx, tx, p, intent); err != nil {
				return err
			}
		}
		if p.isAdditional() {
			return s.recordAdditionalCharge(ctx, tx, op.Key, p)
		}
		return s.recordInitialCharge(ctx, tx, op, p)
	})

	result := ChargeResult{
		PaymentIntent: intent.ID, Amount: p.Amount, Currency: p.Currency,
		Adopted: charged.Adopted, NextGeneration: charged.NextGeneration,
	}
	if f, ok := errors.AsType[*oncestripe.Failure](err); ok {
		result.DeclineCode = f.Code
		return result, err
	}
	result.Charge = stripe.LatestCharge(intent).ID
	if p.Capture == CaptureManual {
		result.Status = PaymentAuthorized
	}
	return result, err
}

// payment adds to the frozen parameters what is not sent to Stripe.
func (s *Service) payment(ctx context.Context, op *once.Op, p ChargeParams) (payment oncestripe.Payment, err error) {
	payment = p.Payment()
	payment.Since = cmp.Or(p.PlacedAt, op.CreatedAt)
	payment.Timeout = s.stripe.Config().KeyWindow // after which the customer no longer expects the charge
	payment.Known, err = unclaimedIntents(ctx, s.pool, payment.ID)
	return payment, err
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
	return orders.RestoreStock(ctx, tx, p.OrderID) // see releaseStockIfCardIsUnknown
}

func (s *Service) recordChargeFailure(ctx context.Context, tx pgx.Tx, op *once.Op, p ChargeParams, cause error) error {
	if p.isAdditional() {
		return finalizeAdditionalCharge(ctx, tx, op.Key, cause)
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

// awaitInitialPayment delays the adoption of an additional charge until its order is paid, which after a restore may
// take another adoption. If an operator gives up on that, the payment becomes an orphan.
func (s *Service) awaitInitialPayment(ctx context.Context, op *once.Op, p ChargeParams) error {
	order, err := orders.Get(ctx, s.pool, p.OrderID)
	switch {
	case err != nil, order.State == orders.Paid:
		return err
	case op.CancelRequested:
		op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error {
			return RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: op.ProviderRef})
		})
		return once.Cancel(errors.New("it was paid, but its order was not; return the orphan payment"))
	}
	return &once.SnoozeError{
		After: min(max(op.Age()/4, time.Second), time.Hour), Reason: ReasonProcessing,
		Err: errors.New("the order's initial payment is not recorded; abandon this charge if it never will be"),
	}
}

// catchUp accounts for what happened to a PaymentIntent while it had no payment record: reconciliation may have
// flagged it, and it may have been captured, refunded or disputed.
func catchUp(ctx context.Context, tx pgx.Tx, p ChargeParams, intent *sdk.PaymentIntent) error {
	if err := adoptOrphan(ctx, tx, intent.ID); err != nil {
		return err
	}
	if err := resolveReview(ctx, tx, intent.ID); err != nil {
		return err
	}
	if err := syncOtherIntents(ctx, tx, intent); err != nil {
		return err
	}
	if stripe.LatestCharge(intent).Disputed {
		if err := RequestSync(ctx, tx, TopicSyncDispute, SyncRequest{PaymentIntent: intent.ID}); err != nil {
			return err
		}
	}
	if p.Capture == CaptureManual && intent.Status == sdk.PaymentIntentStatusSucceeded {
		return requestAuthorizationSync(ctx, tx, p.OrderID, intent.ID)
	}
	return requestRefundSync(ctx, tx, p.OrderID, intent)
}

// handleMismatch opens a review for a PaymentIntent that captured or authorized the wrong amount. It never pays the
// order. Once all of it has been refunded in Stripe, a retry of the operation ends the attempt.
func (s *Service) handleMismatch(ctx context.Context, op *once.Op, p ChargeParams, intent *sdk.PaymentIntent) error {
	returned, err := s.fullyReturned(ctx, op, intent)
	if err != nil {
		return err
	}
	if returned {
		return once.Cancel(&oncestripe.Failure{
			Outcome: once.Canceled, Code: "amount_mismatch",
			Detail: "the payment had a different amount or currency and was refunded in Stripe",
		})
	}

	received := cmp.Or(intent.AmountReceived, intent.AmountCapturable)
	review := Review{
		Intent: intent.ID, OrderID: p.OrderID, OpKey: op.Key,
		Expected: money.Money{Amount: p.Amount, Currency: p.Currency},
		Received: money.Money{Amount: received, Currency: string(intent.Currency)},
	}
	review.Note = fmt.Sprintf("Stripe reports %s for %s, but %s was requested",
		review.Received, intent.ID, review.Expected)
	return &once.StuckError{
		Reason: ReasonAmountMismatch, Err: errors.New(review.Note),
		OnCommit: func(ctx context.Context, tx pgx.Tx) error {
			if err := insertReview(ctx, tx, review); err != nil {
				return err
			}
			return s.orders.MarkNeedsReview(ctx, tx, p.OrderID)
		},
	}
}

// fullyReturned reports whether refunds and lost disputes have returned everything that intent captured.
func (s *Service) fullyReturned(ctx context.Context, op *once.Op, intent *sdk.PaymentIntent) (bool, error) {
	if intent.AmountReceived == 0 {
		return false, nil
	}
	refunds, err := track(ctx, op, func(ctx context.Context) ([]*sdk.Refund, once.CallInfo, error) {
		return s.gateway.RefundsOf(ctx, intent.ID)
	})
	if err != nil {
		return false, err
	}
	returned, err := s.gateway.AmountLost(ctx, intent.ID, intent.AmountReceived)
	for _, r := range refunds {
		if r.Status == sdk.RefundStatusSucceeded {
			returned += r.Amount
		}
	}
	return returned >= intent.AmountReceived, oncestripe.Decide(op, err)
}
