package stripe

import (
	"cmp"
	"context"
	"encoding/json"
	"strconv"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
)

// Funded reports whether a PaymentIntent is paid or authorized. It disregards refunds.
func Funded(pi *sdk.PaymentIntent) bool {
	return pi.Status == sdk.PaymentIntentStatusSucceeded || pi.Status == sdk.PaymentIntentStatusRequiresCapture
}

// LatestCharge returns a PaymentIntent's latest charge, or an empty one. It has only an ID unless the PaymentIntent
// was retrieved or listed. Its AmountRefunded includes authorization reversals.
func LatestCharge(pi *sdk.PaymentIntent) *sdk.Charge { return cmp.Or(pi.LatestCharge, &sdk.Charge{}) }

// ActionURL returns a PaymentIntent's 3D Secure redirect, or "". It is a secret for the customer alone.
func ActionURL(pi *sdk.PaymentIntent) string {
	if pi.NextAction == nil || pi.NextAction.RedirectToURL == nil {
		return ""
	}
	return pi.NextAction.RedirectToURL.URL
}

// Generation returns a PaymentIntent's position in its payment's sequence, or 0 if the shop did not create it.
func Generation(pi *sdk.PaymentIntent) int {
	generation, _ := strconv.Atoi(pi.Metadata[MetadataGeneration])
	return generation
}

// IntentID returns the ID of the PaymentIntent of a refund or dispute, or "" if it has none.
func IntentID(pi *sdk.PaymentIntent) string {
	if pi == nil {
		return ""
	}
	return pi.ID
}

// RetrieveIntent returns a PaymentIntent's current state.
func (g *Gateway) RetrieveIntent(ctx context.Context, id string) (*sdk.PaymentIntent, once.CallInfo, error) {
	return g.requests.RetrieveIntent(ctx, id)
}

// PaymentIntents calls fn for each PaymentIntent created in r, newest first. It stops at the first error.
func (g *Gateway) PaymentIntents(ctx context.Context, r Range, fn func(*sdk.PaymentIntent) error) error {
	params := &sdk.PaymentIntentListParams{CreatedRange: r.params()}
	params.AddExpand("data.latest_charge")
	_, err := g.intentPager(params).each(ctx, func(pi *sdk.PaymentIntent) error {
		if g.IsForeign(pi) {
			return nil
		}
		return fn(pi)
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

// IntentOf decodes the PaymentIntent that oncestripe has returned. It returns an empty one if there is none.
func IntentOf(object oncestripe.Object) *sdk.PaymentIntent {
	var pi sdk.PaymentIntent
	_ = json.Unmarshal(object.JSON, &pi) // oncestripe has already decoded it into the same type
	return &pi
}
