package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
)

// CaptureResult is the stored result of a capture or void.
type CaptureResult struct {
	PaymentIntent string `json:"payment_intent"`
	Amount        int64  `json:"amount"` // captured by this operation, in minor units
	Currency      string `json:"currency"`
}

// Capture is the [once.Handler] for CaptureKind.
//
// Stripe captures or cancels a PaymentIntent at most once, whatever the idempotency key, and the PaymentIntent shows
// which happened. Capture and Void read it first, so they recover from a crash or a restore at any later time.
//
// Each lease uses its own key, so that a stored 500 does not block retries. A restore can reissue a fencing token
// and with it a key. Stripe then replays or rejects the request, which only costs one retry.
func (s *Service) Capture(ctx context.Context, lease *once.Op) error {
	var p CaptureParams
	if err := lease.DecodeParams(&p); err != nil {
		return err
	}
	intent, err := s.retrieveIntent(ctx, lease, p.PaymentIntent)
	if err == nil && intent.Status == stripe.StatusRequiresCapture {
		if lease.CancelRequested {
			return completeCapture(ctx, lease, p, AbandonedMessage, nil)
		}
		if s.keyExpired(lease) {
			return completeCapture(ctx, lease, p, "the capture did not succeed in time; request it again", nil)
		}
		intent, err = s.captureIntent(ctx, lease, p)
	}

	if e, ok := errors.AsType[*stripe.Error](err); ok {
		if e.Code == "amount_too_large" || e.Code == "charge_expired_for_capture" {
			return completeCapture(ctx, lease, p, once.CleanText(e.Error()), nil)
		}
	}
	if err != nil {
		return s.handleError(ctx, lease, err)
	}
	return s.recordCapture(ctx, lease, p, intent)
}

// Void is the [once.Handler] for VoidKind. See [Service.Capture] for how it recovers.
func (s *Service) Void(ctx context.Context, lease *once.Op) error {
	var p CaptureParams
	if err := lease.DecodeParams(&p); err != nil {
		return err
	}
	intent, err := s.retrieveIntent(ctx, lease, p.PaymentIntent)
	if err == nil && intent.Status == stripe.StatusRequiresCapture {
		if lease.CancelRequested {
			return completeCapture(ctx, lease, p, AbandonedMessage, nil)
		}
		intent, err = s.cancelIntent(ctx, lease, p.PaymentIntent, stripe.CancelAbandoned)
	}
	if err != nil {
		return s.handleError(ctx, lease, err)
	}
	return s.recordCapture(ctx, lease, p, intent)
}

// captureIntent tries to capture a PaymentIntent and returns its current state.
func (s *Service) captureIntent(
	ctx context.Context, lease *once.Op, p CaptureParams,
) (stripe.PaymentIntent, error) {
	intent, err := post(ctx, lease, func(ctx context.Context) (stripe.PaymentIntent, once.CallInfo, error) {
		return s.gateway.CaptureIntent(ctx, lease.Key, lease.Fence, stripe.CaptureParams{
			PaymentIntent: p.PaymentIntent, Amount: p.Amount, Metadata: map[string]string{stripe.MetadataCapture: p.ID},
		})
	})
	if needsRetrieve(err) {
		lease.OutcomeUnknown = true
		return s.retrieveIntent(ctx, lease, p.PaymentIntent)
	}
	return intent, err
}

// recordCapture completes a capture or void. If the authorization ended in another way than requested, the request
// fails and the actual outcome is recorded in the same transaction.
func (s *Service) recordCapture(
	ctx context.Context, lease *once.Op, p CaptureParams, intent stripe.PaymentIntent,
) error {
	var asRequested bool
	switch intent.Status {
	case stripe.StatusSucceeded:
		asRequested = intent.Metadata[stripe.MetadataCapture] == p.ID
	case stripe.StatusCanceled:
		asRequested = lease.Kind == VoidKind
	case stripe.StatusRequiresCapture:
		return retryLater(ctx, lease, errNoProgress)
	case stripe.StatusProcessing:
		return pollLater(ctx, lease)
	default:
		return markUnexpectedStatus(ctx, lease, intent)
	}
	if !asRequested {
		return completeCapture(ctx, lease, p, describeAuthorization(intent), func(tx pgx.Tx, pay Payment) error {
			return s.importCapture(ctx, tx, pay, intent)
		})
	}

	actual := money.Money{Amount: intent.Received, Currency: intent.Currency}
	if expected := (money.Money{Amount: p.Amount, Currency: p.Currency}); actual != expected {
		return lease.MarkStuck(ctx, mismatchParams(intent.ID, actual, expected), nil)
	}
	return completeCapture(ctx, lease, p, "", func(tx pgx.Tx, pay Payment) error {
		if lease.Kind == VoidKind && pay.State == PaymentCanceled {
			return nil // see adoptVoid
		}
		return s.finalizeAuthorization(ctx, tx, pay, intent, "The order was canceled.")
	})
}

// completeCapture commits the result of a capture or void together with the changes of fn, which may be nil.
// An empty failureMessage means success.
func completeCapture(
	ctx context.Context, lease *once.Op, p CaptureParams, failureMessage string,
	fn func(pgx.Tx, Payment) error,
) error {
	outcome, captured := once.Succeeded, p.Amount
	if failureMessage != "" {
		outcome, captured = once.Failed, 0
		if lease.CancelRequested {
			outcome = once.Canceled
		}
	}
	completion := once.Completion{
		Outcome: outcome, ProviderRef: p.PaymentIntent, Error: failureMessage,
		Result: CaptureResult{PaymentIntent: p.PaymentIntent, Amount: captured, Currency: p.Currency},
	}
	return complete(ctx, lease, completion, func(ctx context.Context, tx pgx.Tx) error {
		pay, err := lockPaymentByIntent(ctx, tx, p.PaymentIntent)
		if err != nil {
			return err
		}
		if err := finalizeCapture(ctx, tx, lease.Key, failureMessage); err != nil || fn == nil {
			return err
		}
		return fn(tx, pay)
	})
}

// finalizeAuthorization updates a payment and its order from a captured or canceled PaymentIntent.
// The customer sees cancelMessage if nothing was captured.
func (s *Service) finalizeAuthorization(
	ctx context.Context, tx pgx.Tx, pay Payment, intent stripe.PaymentIntent, cancelMessage string,
) error {
	if err := finalizePayment(ctx, tx, pay.ID, intent.Received); err != nil {
		return err
	}
	if intent.Received == 0 {
		return s.orders.MarkCanceled(ctx, tx, pay.OrderID, cancelMessage)
	}
	if err := requestRefundSync(ctx, tx, pay.OrderID, intent); err != nil {
		return err
	}
	return s.orders.MarkPaid(ctx, tx, pay.OrderID, intent.Received)
}

// importCapture records an authorization that was captured or canceled without an open request. The caller has
// locked the payment. Like importRefund, it recreates a capture request that a restore erased.
func (s *Service) importCapture(ctx context.Context, tx pgx.Tx, pay Payment, intent stripe.PaymentIntent) error {
	if id := intent.Metadata[stripe.MetadataCapture]; intent.Received > 0 && isPublicID(id, "cap") {
		_, found, err := queryCapture(ctx, tx, "c.public_id = $1", id)
		if err != nil {
			return err
		}
		if !found {
			return createCapture(ctx, tx, s.ops, pay, captureAction, CaptureRequest{
				ID: id, Amount: intent.Received,
				Reason: reasonRecovered, Actor: actorRecovery, Source: onceadmin.SourceReconcile,
			})
		}
	}

	kind, actor, message := VoidKind, actorProvider, "The hold on your card was released."
	switch {
	case intent.Received > 0:
		kind = CaptureKind
	case authorizationExpired(intent):
		message = "The hold on your card expired. Nothing was charged."
	case intent.CancellationReason == stripe.CancelAbandoned:
		actor = actorRecovery
	}
	_, err := tx.Exec(ctx, `
		INSERT INTO captures
			(public_id, order_id, payment_id, action, amount, currency, reason, requested_by, state, finalized_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, 'succeeded', clock_timestamp())`,
		intent.ID, pay.OrderID, pay.ID, kind, intent.Received, intent.Currency, describeAuthorization(intent), actor)
	if err != nil {
		return fmt.Errorf("importing the %s of %s: %w", kind, intent.ID, err)
	}
	return s.finalizeAuthorization(ctx, tx, pay, intent, message)
}

func authorizationExpired(intent stripe.PaymentIntent) bool {
	return intent.CancellationReason == "automatic" || intent.CancellationReason == "expired"
}

// describeAuthorization tells operators how an authorization ended at Stripe.
func describeAuthorization(intent stripe.PaymentIntent) string {
	switch {
	case intent.Received > 0:
		return money.Money{Amount: intent.Received, Currency: intent.Currency}.String() + " was captured in Stripe"
	case authorizationExpired(intent):
		return "the authorization expired"
	}
	return "the authorization was canceled in Stripe: " + cmp.Or(intent.CancellationReason, "no reason given")
}
