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
	"shop/internal/outbox"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// awaitInitialPayment makes an additional charge, such as a tip, wait until its order is paid. After a restore, Stripe
// can have both payments while the order has yet to adopt the initial one. If an operator abandons the waiting charge,
// the additional payment becomes an orphan.
func (s *Service) awaitInitialPayment(ctx context.Context, op *once.Op, p ChargeParams) error {
	order, err := orders.Get(ctx, s.pool, p.OrderID)
	switch {
	case err != nil:
		return err
	case order.State == orders.Paid:
		return nil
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

// wakeAdditionalCharges ends the wait in awaitInitialPayment. Call it when an order becomes paid.
func wakeAdditionalCharges(ctx context.Context, tx pgx.Tx, orderID int64) error {
	keys, err := collectRows(ctx, tx, "finding unfinished charges", pgx.RowTo[once.Key], `
		SELECT op_key
		FROM charges
		WHERE order_id = $1 AND purpose <> 'order' AND state = 'requested'`, orderID)
	if err != nil {
		return err
	}
	for _, key := range keys {
		if err := publish(ctx, tx, TopicCheck, orderID, Check{OpKey: key}); err != nil {
			return err
		}
	}
	return nil
}

// catchUp handles what happened while a PaymentIntent had no payment row. It closes the PaymentIntent's orphan and
// review, wakes the order's additional charges, and requests syncs for any capture, refund or dispute.
//
// Call it before inserting the payment. Once the payment exists, the orphan's state reads as adopted, which would hide
// a return or a settlement. returned is the result of confirmReturn.
func catchUp(
	ctx context.Context, tx pgx.Tx, p ChargeParams, charged oncestripe.ChargeDetails, intent *sdk.PaymentIntent,
	returned bool,
) error {
	if err := adoptOrphan(ctx, tx, intent, returned); err != nil {
		return err
	}
	if err := resolveReview(ctx, tx, intent.ID); err != nil {
		return err
	}
	if !p.isAdditional() {
		if err := wakeAdditionalCharges(ctx, tx, p.OrderID); err != nil {
			return err
		}
	}

	// A charge that adopts a PaymentIntent reads it first, and checkpoints its ID afterward. In between, an event
	// without our metadata is not recognized, and is ignored. An adoption therefore requests every sync. Any other
	// charge has missed no event, so it requests only the syncs that its copy of the PaymentIntent calls for.
	charge := stripe.LatestCharge(intent)
	var topics []outbox.Topic
	if p.Capture == CaptureManual && (charged.Adopted || isFinal(intent)) {
		topics = append(topics, TopicSyncAuthorization)
	}
	if charged.Adopted || charge.Disputed {
		topics = append(topics, TopicSyncDispute)
	}
	if charged.Adopted || charge.AmountRefunded > 0 {
		topics = append(topics, TopicSyncIntent)
	}
	for _, topic := range topics {
		if err := publish(ctx, tx, topic, p.OrderID, SyncRequest{PaymentIntent: intent.ID}); err != nil {
			return err
		}
	}
	return nil
}

// handleMismatch opens a review for a PaymentIntent that captured or authorized the wrong amount, and marks the charge
// stuck. Such a PaymentIntent never pays for the order. Once an operator has refunded it in Stripe or settled it, the
// charge's next run ends the attempt.
func (s *Service) handleMismatch(ctx context.Context, op *once.Op, p ChargeParams, intent *sdk.PaymentIntent) error {
	// An operator may be undoing the orphan's settlement right now, having passed CheckUndo before this charge
	// checkpointed the PaymentIntent. Locking the orphan waits for the undo to commit. Without the lock, the charge
	// could fail because of a settlement that is being withdrawn.
	var orphan OrphanPayment
	err := postgres.InTx(ctx, s.pool, func(tx pgx.Tx) (err error) {
		orphan, err = lockOrphan(ctx, tx, intent.ID)
		return err
	})
	if err != nil {
		return err
	}
	if orphan.State == OrphanSettled {
		return errSettled
	}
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
		ProviderRef: intent.ID, OrderID: p.OrderID, OpKey: op.Key,
		Expected: money.Money{Amount: p.Amount, Currency: p.Currency},
		Received: money.Money{Amount: received, Currency: string(intent.Currency)},
	}
	review.Note = fmt.Sprintf("Stripe reports %s for %s, but %s was requested",
		review.Received, intent.ID, review.Expected)
	return &once.StuckError{
		Reason: ReasonAmountMismatch, Err: errors.New(review.Note),
		OnCommit: func(ctx context.Context, tx pgx.Tx) error {
			if err := s.orders.MarkNeedsReview(ctx, tx, p.OrderID); err != nil {
				return err
			}
			if _, err := insertReview(ctx, tx, review); err != nil {
				return err
			}
			return RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: intent.ID})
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
