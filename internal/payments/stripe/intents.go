package stripe

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
)

// Statuses of PaymentIntents and refunds.
const (
	StatusRequiresPaymentMethod = "requires_payment_method"
	StatusRequiresAction        = "requires_action"
	StatusRequiresCapture       = "requires_capture"
	StatusSucceeded             = "succeeded"
	StatusCanceled              = "canceled"
	StatusFailed                = "failed" // refunds only
)

// PaymentIntent is a subset of https://docs.stripe.com/api/payment_intents/object.
type PaymentIntent struct {
	ID                 string
	Status             string
	Amount             int64
	Received           int64
	Capturable         int64
	Refunded           int64 // includes authorization reversals; set only when retrieved or listed
	Disputed           bool  // set only when retrieved or listed
	Currency           string
	Charge             string // ID of the latest charge, if any
	ActionURL          string // 3D Secure redirect, if any
	CancellationReason string
	Payment            string // from the metadata; see oncestripe.Payment
	Generation         int    // likewise
	Metadata           map[string]string
	Created            time.Time
	Canceled           time.Time // meaningful only with StatusCanceled
}

// Funded reports whether the PaymentIntent is paid or authorized. It disregards refunds.
func (pi PaymentIntent) Funded() bool {
	return pi.Status == StatusSucceeded || pi.Status == StatusRequiresCapture
}

// RetrieveIntent returns a PaymentIntent's current state.
func (g *Gateway) RetrieveIntent(ctx context.Context, id string) (PaymentIntent, once.CallInfo, error) {
	pi, call, err := g.requests.RetrieveIntent(ctx, id)
	return ConvertIntent(pi), call, err
}

// PaymentIntents calls fn for each PaymentIntent created in r, newest first. It stops at the first error.
func (g *Gateway) PaymentIntents(ctx context.Context, r Range, fn func(PaymentIntent) error) error {
	params := &sdk.PaymentIntentListParams{CreatedRange: r.params()}
	params.AddExpand("data.latest_charge")
	_, err := g.intentPager(params).each(ctx, func(pi *sdk.PaymentIntent) error {
		if intent := ConvertIntent(pi); !g.IsForeign(intent) {
			return fn(intent)
		}
		return nil
	})
	return err
}

// Probe sends one cheap request, which closes a half-open circuit breaker if Stripe has recovered.
func (g *Gateway) Probe(ctx context.Context) {
	_, _, _ = g.intentPager(&sdk.PaymentIntentListParams{CreatedRange: Range{Since: time.Now()}.params()}).
		page(ctx, "")
}

func (g *Gateway) intentPager(params *sdk.PaymentIntentListParams) pager[*sdk.PaymentIntent] {
	return pager[*sdk.PaymentIntent]{
		gateway: g, params: &params.ListParams,
		list: func() *sdk.Iter { return g.api.PaymentIntents.List(params).Iter },
		id:   func(pi *sdk.PaymentIntent) string { return pi.ID },
	}
}

// IntentOf decodes the PaymentIntent that oncestripe has returned. It returns the zero value if there is none.
func IntentOf(object oncestripe.Object) PaymentIntent {
	var pi *sdk.PaymentIntent
	_ = json.Unmarshal(object.JSON, &pi) // oncestripe has already decoded it into the same type
	return ConvertIntent(pi)
}

// ConvertIntent converts stripe-go's type. It returns the zero value for nil.
func ConvertIntent(pi *sdk.PaymentIntent) PaymentIntent {
	if pi == nil {
		return PaymentIntent{}
	}
	out := PaymentIntent{
		ID: pi.ID, Status: string(pi.Status), CancellationReason: string(pi.CancellationReason),
		Amount: pi.Amount, Received: pi.AmountReceived, Capturable: pi.AmountCapturable, Currency: string(pi.Currency),
		Payment: pi.Metadata[MetadataPayment], Metadata: pi.Metadata,
		Created: time.Unix(pi.Created, 0), Canceled: time.Unix(pi.CanceledAt, 0),
	}
	out.Generation, _ = strconv.Atoi(pi.Metadata[MetadataGeneration]) // 0 if the shop did not create it
	if pi.LatestCharge != nil {
		out.Charge, out.Refunded = pi.LatestCharge.ID, pi.LatestCharge.AmountRefunded
		out.Disputed = pi.LatestCharge.Disputed
	}
	if pi.NextAction != nil && pi.NextAction.RedirectToURL != nil {
		out.ActionURL = pi.NextAction.RedirectToURL.URL
	}
	return out
}
