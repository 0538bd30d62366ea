package oncestripe

import (
	"context"

	"once"
)

// History is what a caller knows of a payment's other attempts, for [Requests.Charge]. Every field is optional.
type History struct {
	// Generation says where in the payment's sequence of PaymentIntents this attempt begins. Pass zero, or the previous
	// attempt's ChargeDetails.NextGeneration. Any other value can skip a paid PaymentIntent, and so charge twice.
	//
	// With NextGeneration, the attempt needs fewer requests, and skips a PaymentIntent that was found to be fully
	// refunded or disputed.
	Generation int
	// SingleAttempt means that no other card will be tried, so any failed PaymentIntent of the payment means that this
	// attempt has failed.
	SingleAttempt bool
	// Known lists the IDs of the payment's PaymentIntents that the caller has seen, for example in a webhook. The
	// attempt treats them like those that it finds itself: a paid one becomes its result, and an unpaid one is
	// canceled.
	//
	// If Generation is set, the caller has already accounted for the earlier attempts. An ID is then ignored if it
	// belongs to a finished operation.
	Known []string
}

// ChargeDetails is the result of [Requests.Charge]. Its Object is the PaymentIntent.
type ChargeDetails struct {
	Object

	Adopted        bool // another attempt confirmed the PaymentIntent; a restore may have erased that attempt
	Retrieved      bool // Object comes from a read, not from our confirm request, so check it for refunds and disputes
	NextGeneration int  // see History.Generation
}

// Charge is [Client.Charge] for a caller that records a payment's attempts in its own tables, and supplies them as
// history. The library trusts history without checking it.
func (r Requests) Charge(ctx context.Context, op *once.Op, p Payment, history History) (ChargeDetails, error) {
	p.history = history
	return r.client.charge(ctx, op, p)
}
