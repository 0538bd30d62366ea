package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// This file handles a failed confirm request, and ends an attempt that has not paid. See charge.go for the terms, and
// "The charge protocol" in once/DESIGN.md.

var (
	failureAbandoned = &Failure{Outcome: once.Canceled, Code: "abandoned", Detail: "abandoned by an operator"}
	failureCanceled  = &Failure{Outcome: once.Canceled, Code: "canceled", Detail: "the PaymentIntent was canceled"}

	failureReplaced = &Failure{
		Outcome: once.Canceled, Code: "replaced", Detail: "a later attempt at the payment is in progress",
	}
	failureAuthenticationTimeout = &Failure{
		Outcome: once.Canceled, Code: "authentication_abandoned",
		Detail: "the customer did not complete 3D Secure in time",
	}
	failureTimeout = &Failure{
		Outcome: once.Canceled, Code: "provider_unavailable",
		Detail: "the PaymentIntent could not be confirmed in time",
	}
	failureWrongAmount = &Failure{
		Outcome: once.Failed, Code: "amount_mismatch",
		Detail: "the PaymentIntent was created with a different amount or currency",
	}
	failureNothingToAdopt = &Failure{
		Outcome: once.Failed, Code: "payment_missing",
		Detail: "the attempt has no payment method, and Stripe has no payment to adopt",
	}
)

func declineFailure(e *Error) *Failure {
	return &Failure{Outcome: once.Declined, Type: e.Type, Code: cmp.Or(e.DeclineCode, e.Code), Detail: e.Error()}
}

// failureOf returns a Failure if retrying the create or confirm request that returned e cannot succeed.
func (a *attempt) failureOf(e *Error) *Failure {
	f := &Failure{Outcome: once.Failed, Type: e.Type, Detail: e.Error()}
	switch class := e.class(); {
	case class == classDeclined:
		return declineFailure(e)
	case class == classInvalid && a.op.CancelRequested:
		return failureAbandoned
	case e.Code == "amount_too_small" || e.Code == "amount_too_large":
		f.Code = e.Code
	case class == classInvalid && e.Executed,
		// ConfirmParams can hold a customer's input, such as an email address, so a refused value fails the attempt. An
		// unknown parameter name is the service's own mistake, and is left for an operator.
		class == classInvalid && e.Code != "parameter_unknown" && a.payment.ConfirmParams.has(e.Param):
		f.Code = cmp.Or(e.Code, string(ReasonRequestRejected))
	case class == classInvalid && a.op.Reason == ReasonRequestRejected:
		// The first rejection made the operation stuck. An operator's retry has been rejected too, so give up.
		f.Code = string(ReasonRequestRejected)
	default:
		return nil
	}
	return f
}

// recoverConfirm handles a confirm request that did not return the PaymentIntent's current state. If it returns nil,
// a.intent has a new state or the attempt has a new idempotency key for confirming.
func (a *attempt) recoverConfirm(ctx context.Context, cause error) error {
	if needsRetrieve(cause) {
		// An earlier request has used this key or changed the PaymentIntent, so read what it has done. That request may
		// even have paid with another card, in an attempt that a restore has erased.
		if err := a.refresh(ctx, a.intent.ID); err != nil {
			return err
		}
		if !isUnconfirmed(a.intent) {
			return nil
		}
	}
	e, ok := errors.AsType[*Error](cause)
	switch {
	case errors.Is(cause, errReplayed), ok && e.class() == classUnexpectedState:
		return errNoProgress
	case !ok:
		return cause
	case e.keyConflict(), e.replayed && e.Status >= http.StatusInternalServerError:
		// This key is used up: Stripe repeats the error for as long as it keeps the key. But Stripe may still complete
		// the key's first request (https://docs.stripe.com/error-low-level#server-errors), so a new PaymentIntent could
		// be paid as well as this one. We therefore confirm the same PaymentIntent under a new key, because it can
		// succeed only once.
		//
		// No delay is needed here: the backoff after the original error has already passed.
		a.saved.SpentKeys++
		return a.save(ctx)
	}
	if f := a.failureOf(e); f != nil {
		return a.cancel(ctx, f)
	}
	if a.payment.enteredCardCaused(e) {
		return a.cancel(ctx, declineFailure(e))
	}
	return cause
}

// enteredCardCaused reports whether Stripe refused a confirm request because of a card that the customer has just
// entered. Such a refusal counts as a decline. Any visitor can invent a card's ID or create an unsuitable token, and
// could otherwise page an operator at will. A saved card's ID comes from the service, so its refusal does need an
// operator.
func (p Payment) enteredCardCaused(e *Error) bool {
	saved := p.ConfirmationToken == "" && (p.OffSession || p.Customer != "")
	if saved || e.class() != classInvalid || e.Code == "parameter_unknown" {
		return false
	}
	// e.Param names the parameter that Stripe has refused. The card is not to blame if Stripe names none, or one that
	// the library or the service supplies. Anything else counts as the customer's input: the card's ID, or data that a
	// confirmation token carries, such as a shipping address.
	return !slices.Contains([]string{"", "id", "intent", "return_url", "off_session", "use_stripe_sdk"}, e.Param)
}

// isUnconfirmed reports whether no card has been tried on a PaymentIntent that is still open.
func isUnconfirmed(intent *stripe.PaymentIntent) bool {
	return isUnpaid(intent) && intent.Status != stripe.PaymentIntentStatusRequiresAction &&
		intent.LastPaymentError == nil
}

// reasonToCancel returns why an attempt with an unpaid PaymentIntent must end, or nil.
func (a *attempt) reasonToCancel() *Failure {
	authenticating := a.intent.Status == stripe.PaymentIntentStatusRequiresAction
	switch {
	case a.op.CancelRequested:
		return failureAbandoned
	case a.saved.Failure != nil:
		return a.saved.Failure
	case authenticating && !a.saved.AuthenticateBy.IsZero() && !a.op.UpdatedAt.Before(a.saved.AuthenticateBy):
		return failureAuthenticationTimeout
	case authenticating:
		return nil
	case a.intent.LastPaymentError != nil:
		return declineFailure(AsError(a.intent.LastPaymentError))
	case a.intent.Amount != a.payment.Amount || !strings.EqualFold(string(a.intent.Currency), a.payment.Currency):
		return failureWrongAmount
	case a.timedOut():
		return failureTimeout
	}
	return nil
}

// cancel cancels the attempt's PaymentIntent. Left open, it could still succeed after the customer has paid with
// another card. The attempt then ends with f. If f is nil, it goes on to the next generation instead.
//
// If the PaymentIntent has already succeeded, Stripe refuses to cancel it. cancel then returns nil, with the paid
// PaymentIntent in a.intent.
//
// A crash after the call leaves a canceled PaymentIntent that does not say why, so the reason is checkpointed first.
func (a *attempt) cancel(ctx context.Context, f *Failure) error {
	a.saved.Failure, a.saved.Replacing = f, f == nil
	reason := stripe.PaymentIntentCancellationReasonAbandoned
	if a.saved.Replacing {
		reason = stripe.PaymentIntentCancellationReasonDuplicate
	}
	if err := a.save(ctx); err != nil {
		return err
	}
	intent, err := a.sendCancel(ctx, a.intent.ID, reason)
	if err == nil {
		a.intent, a.canceled = intent, !a.saved.Replacing
	}
	if !needsRetrieve(err) {
		return err
	}
	if err := a.refresh(ctx, a.intent.ID); err != nil {
		return err
	}
	if isUnpaid(a.intent) {
		return errNoProgress
	}
	return nil
}

func (a *attempt) sendCancel(
	ctx context.Context, id string, reason stripe.PaymentIntentCancellationReason,
) (*stripe.PaymentIntent, error) {
	return track(ctx, a.op, func(ctx context.Context) (*stripe.PaymentIntent, once.CallInfo, error) {
		return a.requests.CancelIntent(ctx, leaseKey(a.op, "cancel-"+id), id, reason)
	})
}

func (a *attempt) whyCanceled(intent *stripe.PaymentIntent) *Failure {
	switch {
	case a.saved.Failure != nil:
		return a.saved.Failure
	case intent.LastPaymentError != nil:
		return declineFailure(AsError(intent.LastPaymentError))
	}
	return failureCanceled
}

// failUnlessPaid searches the payment's PaymentIntents once more, and returns f unless one is paid or processing.
// Suppose that this attempt's card was declined, a second card paid, and a restore brought back only this attempt.
// Without the search, the service would never learn of the payment.
//
// The search is not needed if this run has just canceled its PaymentIntent. A later attempt would have canceled that
// PaymentIntent before paying, so no later attempt has paid.
func (a *attempt) failUnlessPaid(ctx context.Context, f *Failure) error {
	a.failing = true
	found, err := a.lookUp(ctx, complete)
	if _, alsoFailed := err.(*Failure); alsoFailed || err == nil && !found {
		return f
	}
	if err != nil {
		return err
	}
	return a.outcome() // the PaymentIntent is paid or processing
}
