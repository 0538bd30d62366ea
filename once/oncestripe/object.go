package oncestripe

import (
	"encoding/json"

	"github.com/stripe/stripe-go/v76"
)

// Object is a PaymentIntent, a refund or a result of Create, as Stripe last returned it. Its ID is empty if there is no
// such object, which happens only together with an error.
type Object struct {
	ID     string
	Status string // such as "succeeded" or "requires_capture"; empty if its type has none
	// JSON is Stripe's response, in CreateParams.APIVersion or else in 2023-10-16. Decode it with json.Unmarshal into
	// your own SDK's type. It can have a client secret and the customer's details, so store only the fields that you
	// need.
	JSON json.RawMessage
}

func intentObject(intent *stripe.PaymentIntent) Object {
	if intent == nil {
		return Object{}
	}
	return Object{ID: intent.ID, Status: string(intent.Status), JSON: intent.LastResponse.RawJSON}
}

func refundObject(refund *stripe.Refund) Object {
	return Object{ID: refund.ID, Status: string(refund.Status), JSON: refund.LastResponse.RawJSON}
}
