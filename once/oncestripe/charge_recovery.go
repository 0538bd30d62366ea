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

// This file handles the PaymentIntents that an earlier run or another attempt has left, whether the search finds them
// or a create request replays them. See charge.go for the terms, and "The charge protocol" in once/DESIGN.md.

// lookUp searches for the payment's other PaymentIntents, and cancels the unpaid ones. The first of these cases that
// applies is its result:
//   - A PaymentIntent is paid, authorized or processing. lookUp sets a.intent to it, and reports true.
//   - A PaymentIntent must be left to another attempt (see retire), or shows that the card must not be tried (see
//     endedBy). lookUp returns a Failure.
//   - Nothing is left that can be paid. lookUp advances above the highest generation found, and reports false.
//
// An unpaid PaymentIntent from the search is never confirmed, because its create key may have expired. If we paid it
// and a restore erased that, the same key would create a second PaymentIntent.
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
			failure = f // returned below, unless another PaymentIntent is paid or processing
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

// checkCustomer returns an error if a PaymentIntent that is not canceled belongs to another customer. That happens if a
// service gives two customers' payments the same ID. Adopting the PaymentIntent would count the other customer's money
// for this payment too, and canceling it would make their payment fail.
func (a *attempt) checkCustomer(intent *stripe.PaymentIntent) error {
	var customer string
	if intent.Customer != nil {
		customer = intent.Customer.ID
	}
	switch {
	case customer == a.payment.Customer, intent.Status == stripe.PaymentIntentStatusCanceled:
		return nil
	case a.payment.Customer == "" && slices.Contains(a.payment.history.Known, intent.ID):
		// The caller says that this PaymentIntent belongs to the guest's payment. Its customer is no sign of a mix-up,
		// because someone may have added the customer later, in Stripe's Dashboard.
		return nil
	case a.op.CancelRequested && a.op.ConsentedAt != nil:
		return failureAbandoned
	}
	return &once.StuckError{Reason: ReasonCustomerMismatch, Err: fmt.Errorf(
		"%s has the same Payment.ID, %q, but the customer %q instead of %q; each payment needs its own ID",
		intent.ID, a.payment.ID, customer, a.payment.Customer)}
}

// retire cancels a PaymentIntent that this attempt will not confirm, and returns its new state. A PaymentIntent that is
// paid, authorized or processing stays as it is.
//
// If a newer attempt holds the PaymentIntent (see holder), retire leaves it alone and returns a Failure. An attempt
// that is abandoned or failing has no card to try, so it gives way to an older attempt too.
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

// endedBy reports whether a canceled PaymentIntent shows that this attempt's card must not be tried. After a restore,
// the PaymentIntent may be the only trace of how the payment has ended. There are two cases:
//   - The payment was authorized, and the authorization was then voided.
//   - The payment has only one attempt, which has already failed. A PaymentIntent that was canceled as a duplicate does
//     not show that, because it was only being replaced.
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

// recoverCreate handles a create request that did not return a new PaymentIntent. Its results mean the same as in
// attempt.create.
//
// Stripe may still create a PaymentIntent after a stored 500. That is harmless: nothing confirms that PaymentIntent, so
// it moves no money.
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
		// An earlier request has used the create key with other parameters, perhaps another customer. The response does
		// not say which PaymentIntent that request has created, so search the whole account.
		if found, err := a.lookUp(ctx, anyCustomer); err != nil || found {
			return found, err
		}
		fallthrough
	case e.replayed:
		a.advancePast(generation) // this key will never return a PaymentIntent that can be paid
		return false, nil
	}

	// Keep the generation, because only a replay proves that Stripe has stored the error under the key. If we left the
	// key unused and paid the next generation, a run after a restore could use the key and pay again.
	if f := a.failureOf(e); f != nil {
		return false, f
	}
	return false, cause
}

// resumeReplayed continues with the PaymentIntent of a replayed create request. Its results mean the same as in
// attempt.create.
//
// Usually an earlier run of this attempt has created the PaymentIntent, and lost the response or crashed. The attempt
// then goes on to confirm it. The PaymentIntent is retired instead if the scan has skipped it, if it is another
// attempt's, or if a card has been tried on it.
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
	// Claims == 1 means that this is the attempt's first run, as far as the database knows. The replay then suggests
	// that another attempt has created the PaymentIntent. held.ByAnother can still be false, because that attempt may
	// not have checkpointed the PaymentIntent yet.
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

// generationOf returns a PaymentIntent's generation, or 0 if this package did not create it.
func generationOf(intent *stripe.PaymentIntent) int {
	generation, _ := strconv.Atoi(intent.Metadata[MetadataGeneration])
	return generation
}
