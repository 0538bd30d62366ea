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
	// Known lists PaymentIntents of the payment that the caller has seen, for example in a webhook. They are adopted or
	// canceled like the PaymentIntents that the library finds itself. If Generation is set, a PaymentIntent that
	// belongs to a finished operation is skipped.
	Known []string
}

// ChargeDetails is the result of [Requests.Charge]. Its Object is the PaymentIntent.
type ChargeDetails struct {
	Object

	Adopted        bool // another attempt confirmed the PaymentIntent; a restore may have erased that attempt
	Retrieved      bool // the PaymentIntent was read back, not just confirmed, so it may be refunded or disputed
	NextGeneration int  // see History.Generation
}

// Charge is [Client.Charge] for a caller that records a payment's attempts in its own tables, and supplies them as
// history. The library trusts history without checking it.
func (r Requests) Charge(ctx context.Context, op *once.Op, p Payment, history History) (ChargeDetails, error) {
	p.history = history
	return r.client.charge(ctx, op, p)
}

// In version 0.3.0, the fields of History were fields of Payment, and services have stored Payments as the parameters
// of operations. Payment embeds history so that its JSON, and therefore their fingerprints, stay the same. A Payment
// that is decoded from such parameters keeps its history, so that the operation ends as it would have then.
//
// Embedding would also let any caller set payment.Generation. Payment therefore embeds hideHistory too, which has the
// same field names. Go rejects such an ambiguous selector at compile time.
type (
	history     = History
	hideHistory struct{ Generation, SingleAttempt, Known struct{} }
)
