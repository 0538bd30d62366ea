package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
)

// failure is why a charge ends without a payment. Its message is about this attempt only: after a restore, the order
// may have been paid by another.
type failure struct {
	Outcome once.Outcome `json:"outcome"`
	Code    string       `json:"code"`
	Detail  string       `json:"detail"`  // for operators
	Message string       `json:"message"` // for the customer
}

func (f *failure) Error() string { return f.Detail }

// messageNotMade is shown to the customer when the card is not at fault.
const messageNotMade = "The payment could not be made."

var (
	// failureReplaced cancels a PaymentIntent without ending the attempt.
	failureReplaced = &failure{Code: "replaced"}

	failureAbandoned = &failure{
		Outcome: once.Canceled, Code: "abandoned", Detail: AbandonedMessage, Message: "The payment was canceled.",
	}
	failureCanceled = &failure{
		Outcome: once.Canceled, Code: "canceled",
		Detail:  "the PaymentIntent was canceled",
		Message: "The payment was canceled.",
	}
	failureAuthenticationTimeout = &failure{
		Outcome: once.Canceled, Code: "authentication_abandoned",
		Detail:  "the customer did not complete 3D Secure in time",
		Message: "The payment was not confirmed with the bank in time.",
	}
	failureTimeout = &failure{
		Outcome: once.Canceled, Code: "provider_unavailable",
		Detail:  "the PaymentIntent could not be confirmed in time",
		Message: "The payment could not be made in time.",
	}
	failureWrongAmount = &failure{
		Outcome: once.Failed, Code: "amount_mismatch",
		Detail:  "the PaymentIntent was created with a different amount or currency",
		Message: messageNotMade,
	}
	failureMismatchRefunded = &failure{
		Outcome: once.Canceled, Code: "amount_mismatch",
		Detail:  "the payment had a different amount or currency and was refunded in Stripe",
		Message: "The payment did not match your order and was refunded in full.",
	}
	failureNothingToAdopt = &failure{
		Outcome: once.Failed, Code: "payment_missing",
		Detail:  "the payment that reconciliation found is no longer paid or authorized",
		Message: messageNotMade,
	}
	failureOrphanReturned = &failure{
		Outcome: once.Canceled, Code: "payment_returned",
		Detail:  "an operator returned the payment while it had no order",
		Message: "Your earlier payment is being refunded. Please pay again.",
	}
)

func declineFailure(e *stripe.Error) *failure {
	return &failure{
		Outcome: once.Declined, Code: cmp.Or(e.DeclineCode, e.Code),
		Detail: once.CleanText(e.Error()), Message: e.CustomerMessage(),
	}
}

// failureOf returns a failure if retrying the create or confirm request that returned err cannot succeed.
func (c *charge) failureOf(err error) *failure {
	e, ok := errors.AsType[*stripe.Error](err)
	if !ok {
		return nil
	}
	f := &failure{Outcome: once.Failed, Detail: once.CleanText(e.Error()), Message: messageNotMade}
	switch class := stripe.Classify(e, 0); {
	case class == stripe.ClassDeclined:
		return declineFailure(e)
	case isKeyConflict(e), e.Replayed && e.Status >= http.StatusInternalServerError:
		return failureReplaced // Stripe repeats the error for as long as it keeps the key
	case class == stripe.ClassInvalid && c.lease.CancelRequested:
		return failureAbandoned
	case e.Code == "amount_too_small" || e.Code == "amount_too_large":
		f.Code, f.Message = e.Code, "This amount cannot be charged to a card."
	case class == stripe.ClassInvalid && c.lease.Reason == ReasonRequestRejected:
		f.Code = string(ReasonRequestRejected) // rejected again after an operator's retry
	default:
		return nil
	}
	return f
}

// reasonToCancel returns why an unpaid PaymentIntent must be canceled, or nil if the charge can go on.
func (c *charge) reasonToCancel(intent stripe.PaymentIntent) *failure {
	authenticating := intent.Status == stripe.StatusRequiresAction
	timedOut := !c.saved.AuthenticateBy.IsZero() && !c.lease.UpdatedAt.Before(c.saved.AuthenticateBy)
	switch {
	case !intent.Unpaid():
		return nil
	case c.lease.CancelRequested:
		return failureAbandoned
	case c.saved.Failure != nil:
		return c.saved.Failure
	case authenticating && timedOut:
		return failureAuthenticationTimeout
	case authenticating:
		return nil
	case intent.LastError != nil:
		return declineFailure(intent.LastError)
	case intent.Amount != c.params.Amount || intent.Currency != c.params.Currency:
		return failureWrongAmount
	case c.keyExpired(c.lease):
		return failureTimeout // the customer no longer expects the charge
	}
	return nil
}

// cancel cancels the PaymentIntent, which could otherwise still succeed after the customer has paid with another.
// If it has succeeded already, Stripe refuses and the next step records the payment.
//
// A crash after the call leaves a canceled PaymentIntent that does not say why, so f is checkpointed first.
func (c *charge) cancel(ctx context.Context, f *failure) (stripe.PaymentIntent, error) {
	c.saved.Failure = f
	if err := c.save(ctx); err != nil {
		return stripe.PaymentIntent{}, err
	}
	reason := stripe.CancelAbandoned
	if f.Code == failureReplaced.Code {
		reason = stripe.CancelDuplicate
	}
	intent, err := post(ctx, c.lease, func(ctx context.Context) (stripe.PaymentIntent, once.CallInfo, error) {
		return c.gateway.CancelIntent(ctx, c.lease.Key, c.lease.Fence, c.saved.Intent, reason)
	})
	if !needsRetrieve(err) {
		c.canceled = err == nil && reason == stripe.CancelAbandoned
		return intent, err
	}
	if intent, err = c.resume(ctx, c.saved.Intent); err == nil && intent.Unpaid() {
		err = errNoProgress
	}
	return intent, err
}

// whyCanceled returns a *failure, or errNextGeneration if the attempt goes on with a new PaymentIntent.
func (c *charge) whyCanceled(intent stripe.PaymentIntent) error {
	switch {
	case c.saved.Failure != nil && c.saved.Failure.Code == failureReplaced.Code:
		return errNextGeneration
	case c.saved.Failure != nil:
		return c.saved.Failure
	case intent.LastError != nil:
		return declineFailure(intent.LastError)
	}
	return failureCanceled
}

// fail ends the attempt, provided that Stripe shows the payment as unpaid. Having just canceled the PaymentIntent shows
// that, because one that was still open has no successor. Otherwise a restore may have erased a later attempt.
func (c *charge) fail(ctx context.Context, f *failure) error {
	if !c.canceled {
		intent, err := c.searchEarlier(ctx)
		if _, ended := errors.AsType[*failure](err); err != nil && !ended {
			return err
		}
		if intent.ID != "" {
			return c.pay(ctx, intent)
		}
	}
	return c.recordFailure(ctx, f)
}

// recordFailure completes a charge that can no longer succeed, which allows a new attempt.
func (c *charge) recordFailure(ctx context.Context, f *failure) error {
	if f.Outcome == once.Failed {
		c.log.ErrorContext(ctx, "charge failed", "op_key", c.lease.Key, "code", f.Code, "error", f.Detail)
	}
	p := c.params
	result := ChargeResult{
		PaymentIntent: c.lease.ProviderRef, Amount: p.Amount, Currency: p.Currency,
		Adopted: c.saved.Adopted, DeclineCode: f.Code, NextGeneration: c.saved.Generation,
	}
	completion := once.Completion{Outcome: f.Outcome, Error: f.Detail, Result: result}
	return c.lease.Complete(ctx, completion, func(ctx context.Context, tx pgx.Tx) error {
		if p.isAdditional() {
			return finalizeAdditionalCharge(ctx, tx, c.lease.Key, f.Detail)
		}
		if err := c.orders.EndReview(ctx, tx, p.OrderID); err != nil {
			return err
		}
		return c.orders.MarkPaymentFailed(ctx, tx, p.OrderID, f.Message)
	})
}

// handleMismatch opens a review for a PaymentIntent that captured or authorized the wrong amount. It never pays the
// order. Once all of it has been refunded in Stripe, a retry of the operation ends the attempt.
func (c *charge) handleMismatch(ctx context.Context, intent stripe.PaymentIntent) error {
	if intent.Status == stripe.StatusRequiresCapture && c.params.Capture != CaptureManual {
		return markUnexpectedStatus(ctx, c.lease, intent)
	}
	returned, err := c.fullyReturned(ctx, intent)
	if err != nil {
		return err
	}
	if returned {
		return c.recordFailure(ctx, failureMismatchRefunded)
	}

	expected := money.Money{Amount: c.params.Amount, Currency: c.params.Currency}
	received := money.Money{Amount: cmp.Or(intent.Received, intent.Capturable), Currency: intent.Currency}
	stuck := mismatchParams(intent.ID, received, expected)
	return c.lease.MarkStuck(ctx, stuck, func(ctx context.Context, tx pgx.Tx) error {
		err := insertReview(ctx, tx, Review{
			Intent: intent.ID, OrderID: c.params.OrderID, OpKey: c.lease.Key,
			Expected: expected, Received: received, Note: stuck.Error,
		})
		if err != nil {
			return err
		}
		return c.orders.MarkNeedsReview(ctx, tx, c.params.OrderID)
	})
}

// fullyReturned reports whether refunds and lost disputes have returned everything that intent captured.
func (c *charge) fullyReturned(ctx context.Context, intent stripe.PaymentIntent) (bool, error) {
	if intent.Received == 0 {
		return false, nil
	}
	refunds, err := c.listRefunds(ctx, c.lease, intent.ID)
	if err != nil {
		return false, err
	}
	returned, err := c.gateway.AmountLost(ctx, intent.ID, intent.Received)
	for _, r := range refunds {
		if r.Status == stripe.StatusSucceeded {
			returned += r.Amount
		}
	}
	return returned >= intent.Received, err
}

func mismatchParams(stripeID string, actual, expected money.Money) once.StuckParams {
	return once.StuckParams{
		Reason: ReasonAmountMismatch,
		Error:  fmt.Sprintf("Stripe reports %s for %s, but %s was requested", actual, stripeID, expected),
	}
}
