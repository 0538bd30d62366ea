package oncestripe

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// LookupParams are the parameters of Payment.Lookup.
//
// A lookup must return every PaymentIntent of the payment whose create key may have expired. It may omit the others,
// because the create request replays them, but only if none of the payment's keys has expired. It must not use Stripe's
// Search API, whose results lag and so cannot prove that an object does not exist. A caller that supplies a lookup must
// also ensure that a payment has at most one unfinished attempt.
type LookupParams struct {
	Complete bool      // no create request follows, so nothing may be omitted
	After    time.Time // if not zero, PaymentIntents created before it have been dealt with

	keyConflict bool // a create key has been used with other parameters
}

// clockMargin covers the skew between the database's clock and Stripe's.
const clockMargin = time.Hour

// maxKeyAge is a generous bound on how long Stripe keeps a key. It documents only the minimum of 24 hours.
const maxKeyAge = 7 * 24 * time.Hour

// find calls Payment.Lookup or its default.
func (a *attempt) find(ctx context.Context, p LookupParams) (ids []string, _ error) {
	if a.payment.Lookup != nil {
		return a.payment.Lookup(ctx, p)
	}
	intents, err := a.list(ctx, p)
	for _, intent := range intents {
		ids = append(ids, intent.ID)
	}
	return ids, err
}

// list returns the payment's PaymentIntents. A customer's list is short, so it is always read. The account's is read
// only if the payment is old enough for a key to have expired, or if a key may have been used for another customer.
func (a *attempt) list(ctx context.Context, p LookupParams) (intents []*stripe.PaymentIntent, _ error) {
	payment := a.payment
	if payment.Customer == "" && !p.Complete && a.op.UpdatedAt.Sub(payment.Since) <= a.config.KeyWindow {
		return nil, nil
	}
	since := max(payment.Since.Add(-clockMargin).Unix(), p.After.Unix())
	if p.keyConflict {
		payment.Customer, since = "", max(since, a.op.UpdatedAt.Add(-maxKeyAge).Unix())
	}
	params := &stripe.PaymentIntentListParams{Customer: optional(payment.Customer)}
	if since > 0 {
		params.CreatedRange = &stripe.RangeQueryParams{GreaterThanOrEqual: since}
	}

	for cursor := ""; ; {
		page, err := track(ctx, a.op, func(ctx context.Context) (Page[*stripe.PaymentIntent], once.CallInfo, error) {
			return ListPage(ctx, a.requests, &params.ListParams, cursor,
				func() *stripe.Iter { return a.requests.api.PaymentIntents.List(params).Iter },
				func(intent *stripe.PaymentIntent) string { return intent.ID })
		})
		if err != nil {
			return nil, err
		}
		for _, intent := range page.Items {
			ours := intent.Metadata[MetadataPayment] == payment.ID &&
				intent.Metadata[MetadataInstallation] == a.config.Installation
			if ours && generationOf(intent) >= payment.Generation {
				intents = append(intents, intent)
			}
		}
		if cursor = page.Next; cursor == "" {
			return intents, nil
		}
	}
}

// hasRival reports whether another of the payment's PaymentIntents can be paid, or has been. After a key has expired,
// overlapping attempts can each create one. Both list between creating and confirming, so at least one sees the other.
func (a *attempt) hasRival(ctx context.Context) (bool, error) {
	if a.payment.Lookup != nil {
		return false, nil
	}
	intents, err := a.list(ctx, LookupParams{})
	return slices.ContainsFunc(intents, func(other *stripe.PaymentIntent) bool {
		return other.ID != a.intent.ID && other.Status != stripe.PaymentIntentStatusCanceled
	}), err
}

// lookUp cancels the payment's unpaid PaymentIntents, and moves above their generations. If one is paid, authorized or
// processing, it makes that a.intent and reports true.
//
// It never leaves one to be confirmed. Its create key may have expired, and after a restore the same key would then
// create a second PaymentIntent.
func (a *attempt) lookUp(ctx context.Context, p LookupParams) (found bool, _ error) {
	p.After = a.saved.Created
	ids, err := a.find(ctx, p)
	if err != nil {
		return false, err
	}

	var intents []*stripe.PaymentIntent
	for _, id := range slices.DeleteFunc(ids, func(id string) bool { return id == a.saved.Intent }) {
		intent, err := a.retrieve(ctx, a.op, id)
		if err == nil {
			intent, err = a.retire(ctx, intent)
		}
		if err != nil {
			return false, err
		}
		intents = append(intents, intent)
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
	for _, intent := range intents {
		if a.advancePast(generationOf(intent)); a.endedBy(intent) {
			return false, a.whyCanceled(intent)
		}
	}
	return false, nil
}

// retire cancels a PaymentIntent that this attempt will not confirm, unless it is paid, and returns its new state.
func (a *attempt) retire(ctx context.Context, intent *stripe.PaymentIntent) (*stripe.PaymentIntent, error) {
	if !isUnpaid(intent) {
		return intent, nil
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
		generationOf(canceled) >= a.payment.Generation {
		return true
	}
	return a.payment.SingleAttempt && canceled.CancellationReason != stripe.PaymentIntentCancellationReasonDuplicate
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
// returning an error, it is never confirmed and so moves no money.
func (a *attempt) recoverCreate(ctx context.Context, replayed *stripe.PaymentIntent, cause error) error {
	generation := a.saved.Generation
	e, ok := errors.AsType[*Error](cause)
	switch {
	case errors.Is(cause, errReplayed):
		return a.resumeReplayed(ctx, replayed.ID)
	case !ok:
		return cause
	case e.keyConflict():
		// The key was used with other parameters, and the response does not say what that created.
		if found, err := a.lookUp(ctx, LookupParams{Complete: true, keyConflict: true}); err != nil || found {
			return err
		}
		fallthrough
	case e.Replayed:
		a.advancePast(generation) // this key will never return a PaymentIntent that can be paid
		return errNextGeneration
	}

	// An error that Stripe has not replayed may not be stored, so the generation stays.
	if f := a.failureOf(e); f != nil {
		return f
	}
	return cause
}

// resumeReplayed continues with the PaymentIntent of a replayed create request. If its card has already failed, it
// belongs to an earlier attempt.
func (a *attempt) resumeReplayed(ctx context.Context, id string) error {
	if err := a.refresh(ctx, id); err != nil {
		return err
	}
	if a.intent.LastPaymentError != nil && a.intent.Status != stripe.PaymentIntentStatusRequiresAction {
		intent, err := a.retire(ctx, a.intent)
		if err != nil {
			return err
		}
		a.intent = intent
	}
	if a.intent.Status != stripe.PaymentIntentStatusCanceled {
		a.saved.Adopted = !isUnconfirmed(a.intent)
		return a.checkpoint(ctx)
	}
	if a.advancePast(a.saved.Generation); a.endedBy(a.intent) {
		return a.whyCanceled(a.intent)
	}
	return errNextGeneration
}

// generationOf returns 0 for a PaymentIntent that this package did not create.
func generationOf(intent *stripe.PaymentIntent) int {
	generation, _ := strconv.Atoi(intent.Metadata[MetadataGeneration])
	return generation
}
