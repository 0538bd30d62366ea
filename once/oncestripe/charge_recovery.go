package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// lookUp cancels the payment's unpaid PaymentIntents, and moves above their generations. If one is paid, authorized or
// processing, it makes that a.intent and reports true. Otherwise it returns a Failure if it must leave one alone.
//
// It never leaves one to be confirmed. Its create key may have expired, and after a restore the same key would then
// create a second PaymentIntent.
func (a *attempt) lookUp(ctx context.Context, d depth) (found bool, _ error) {
	ids, err := a.search(ctx, d)
	if err != nil {
		return false, err
	}

	var (
		intents []*stripe.PaymentIntent
		failure *Failure
	)
	for _, id := range ids {
		if id == a.saved.Intent || a.seenCanceled[id] {
			continue
		}
		intent, err := a.retrieve(ctx, a.op, id)
		if err == nil {
			err = a.checkCustomer(intent)
		}
		if err == nil {
			intent, err = a.retire(ctx, intent)
		}
		if f, ok := err.(*Failure); ok {
			failure = f // unless another one is paid
			continue
		}
		if err != nil {
			return false, err
		}
		intents, a.seenCanceled[id] = append(intents, intent), intent.Status == stripe.PaymentIntentStatusCanceled
	}
	slices.SortFunc(intents, func(x, y *stripe.PaymentIntent) int { return generationOf(y) - generationOf(x) })

	if i := slices.IndexFunc(intents, isFunded); i >= 0 {
		a.intent, a.retrieved, a.saved.Adopted = intents[i], true, true
		return true, a.checkpoint(ctx)
	}
	for _, intent := range intents {
		if intent.Status != stripe.PaymentIntentStatusCanceled {
			a.intent = intent
			return true, nil
		}
	}
	if failure != nil {
		return false, failure
	}
	for _, intent := range intents {
		if a.advancePast(generationOf(intent)); a.endedBy(intent) {
			return false, a.whyCanceled(intent)
		}
	}
	return false, nil
}

// checkCustomer returns an error if a PaymentIntent that is not canceled belongs to another customer. Adopting it would
// let one customer pay for both, and canceling it would disturb the other.
func (a *attempt) checkCustomer(intent *stripe.PaymentIntent) error {
	var customer string
	if intent.Customer != nil {
		customer = intent.Customer.ID
	}
	switch {
	case customer == a.payment.Customer, intent.Status == stripe.PaymentIntentStatusCanceled:
		return nil
	case a.payment.Customer == "" && slices.Contains(a.payment.history.Known, intent.ID):
		return nil // a guest's payment can be given a customer later, in Stripe's Dashboard
	case a.op.CancelRequested && a.op.ConsentedAt != nil:
		return failureAbandoned
	}
	return &once.StuckError{Reason: ReasonCustomerMismatch, Err: fmt.Errorf(
		"%s has the same Payment.ID, %q, but the customer %q instead of %q; each payment needs its own ID",
		intent.ID, a.payment.ID, customer, a.payment.Customer)}
}

// retire cancels a PaymentIntent that this attempt will not confirm, unless it is paid, and returns its new state.
// It returns a Failure instead if this attempt must give way to the one that has the PaymentIntent.
func (a *attempt) retire(ctx context.Context, intent *stripe.PaymentIntent) (*stripe.PaymentIntent, error) {
	if !isUnpaid(intent) {
		return intent, nil
	}
	switch held, err := a.holderOf(ctx, intent.ID); {
	case err != nil:
		return nil, err
	case held.ByAnother && a.op.CancelRequested:
		return nil, failureAbandoned
	case held.ByNewer, held.ByAnother && a.failing:
		return nil, failureReplaced
	}
	reason := stripe.PaymentIntentCancellationReasonDuplicate
	if intent.LastPaymentError != nil {
		reason = stripe.PaymentIntentCancellationReasonAbandoned
	}
	canceled, err := a.sendCancel(ctx, intent.ID, reason)
	if !needsRetrieve(err) {
		return canceled, err
	}
	if intent, err = a.retrieve(ctx, a.op, intent.ID); err == nil && isUnpaid(intent) {
		err = errNoProgress
	}
	return intent, err
}

// endedBy reports whether a canceled PaymentIntent that a restore has erased shows that the card must not be tried:
// the payment's only attempt has already failed, or it succeeded and its authorization was then voided.
func (a *attempt) endedBy(canceled *stripe.PaymentIntent) bool {
	charge := canceled.LatestCharge
	if charge != nil && charge.Status == stripe.ChargeStatusSucceeded &&
		generationOf(canceled) >= a.payment.history.Generation {
		return true
	}
	return a.payment.history.SingleAttempt &&
		canceled.CancellationReason != stripe.PaymentIntentCancellationReasonDuplicate
}

// refresh sets a.intent to the current state of a PaymentIntent.
func (a *attempt) refresh(ctx context.Context, id string) error {
	intent, err := a.retrieve(ctx, a.op, id)
	if err == nil {
		a.intent, a.retrieved = intent, true
	}
	return err
}

// recoverCreate handles a create request that did not return a new PaymentIntent. Should Stripe create one after
// returning an error, it is never confirmed and so moves no money. Its results are those of create.
func (a *attempt) recoverCreate(
	ctx context.Context, replayed *stripe.PaymentIntent, cause error,
) (found bool, _ error) {
	generation := a.saved.Generation
	e, ok := errors.AsType[*Error](cause)
	switch {
	case errors.Is(cause, errReplayed):
		return a.resumeReplayed(ctx, replayed.ID)
	case !ok:
		return false, cause
	case e.keyConflict():
		// The key was used with other parameters, and the response does not say what that created.
		if found, err := a.lookUp(ctx, anyCustomer); err != nil || found {
			return found, err
		}
		fallthrough
	case e.replayed:
		a.advancePast(generation) // this key will never return a PaymentIntent that can be paid
		return false, nil
	}

	// An error that Stripe has not replayed may not be stored, so the generation stays.
	if f := a.failureOf(e); f != nil {
		return false, f
	}
	return false, cause
}

// resumeReplayed continues with the PaymentIntent of a replayed create request. If a card has been tried on it, or
// another attempt has it, it is canceled as if it had been listed. Its results are those of create.
func (a *attempt) resumeReplayed(ctx context.Context, id string) (found bool, _ error) {
	if err := a.refresh(ctx, id); err != nil {
		return false, err
	}
	missed, err := a.wasMissed(ctx)
	if err != nil {
		return false, err
	}
	held, err := a.holderOf(ctx, id)
	if err != nil {
		return false, err
	}
	// On its first run, the attempt cannot have created it, although whoever did may have yet to checkpoint it.
	if missed || held.ByAnother || a.op.Claims == 1 || !isUnconfirmed(a.intent) {
		intent, err := a.retire(ctx, a.intent)
		if err != nil {
			return false, err
		}
		a.intent = intent
	}
	if a.intent.Status != stripe.PaymentIntentStatusCanceled {
		a.saved.Adopted = !isUnconfirmed(a.intent)
		return true, a.checkpoint(ctx)
	}
	if a.advancePast(a.saved.Generation); a.endedBy(a.intent) {
		return false, a.whyCanceled(a.intent)
	}
	return false, nil
}

// generationOf returns 0 for a PaymentIntent that this package did not create.
func generationOf(intent *stripe.PaymentIntent) int {
	generation, _ := strconv.Atoi(intent.Metadata[MetadataGeneration])
	return generation
}
