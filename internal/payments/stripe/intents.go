package stripe

import (
	"context"
	"fmt"
	"slices"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"shop/internal/operations"
)

// Statuses of PaymentIntents and refunds.
const (
	StatusRequiresPaymentMethod = "requires_payment_method"
	StatusRequiresConfirmation  = "requires_confirmation"
	StatusRequiresAction        = "requires_action"
	StatusProcessing            = "processing"
	StatusRequiresCapture       = "requires_capture"
	StatusSucceeded             = "succeeded"
	StatusCanceled              = "canceled"
	StatusPending               = "pending" // refunds only
	StatusFailed                = "failed"  // refunds only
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
	LastError          *Error
	CancellationReason string
	Operation          operations.Key // from the metadata; empty if the shop did not create it
	Metadata           map[string]string
	Created            time.Time
	Canceled           time.Time // meaningful only with StatusCanceled
}

// CreateParams are the parameters of [Gateway.CreateIntent].
type CreateParams struct {
	Amount        int64
	Currency      string
	Description   string
	MethodTypes   []string
	ManualCapture bool
	Metadata      map[string]string
}

// CreateIntent creates a PaymentIntent without confirming it.
//
// Creating and confirming separately is safe even after the idempotency key expires. Stripe refuses to confirm a
// paid PaymentIntent, but retrying a combined request would charge again.
func (g *Gateway) CreateIntent(
	ctx context.Context, op operations.Key, p CreateParams,
) (PaymentIntent, operations.Call, error) {
	params := &sdk.PaymentIntentParams{
		Params: g.keyed(op.Call("create")), Amount: &p.Amount, Currency: &p.Currency, Description: &p.Description,
		PaymentMethodTypes: sdk.StringSlice(p.MethodTypes), Metadata: g.metadata(op, p.Metadata),
	}
	if p.ManualCapture {
		params.CaptureMethod = sdk.String("manual")
	}
	return g.sendIntent(ctx, "create", &params.Params, func() (*sdk.PaymentIntent, error) {
		return g.api.PaymentIntents.New(params)
	})
}

// ConfirmParams are the parameters of [Gateway.ConfirmIntent].
type ConfirmParams struct {
	PaymentIntent     string
	PaymentMethod     string // ignored if ConfirmationToken is set
	ConfirmationToken string
	ReturnURL         string // optional; where the shopper returns after 3D Secure
}

// ConfirmIntent charges or authorizes the card.
func (g *Gateway) ConfirmIntent(
	ctx context.Context, op operations.Key, p ConfirmParams,
) (PaymentIntent, operations.Call, error) {
	params := &sdk.PaymentIntentConfirmParams{Params: g.keyed(op.Call("confirm"))}
	if p.ConfirmationToken != "" {
		params.ConfirmationToken = &p.ConfirmationToken
		params.UseStripeSDK = sdk.Bool(false) // tokens default to true, which yields no 3D Secure redirect URL
	} else {
		params.PaymentMethod = &p.PaymentMethod
	}
	if p.ReturnURL != "" {
		params.ReturnURL = &p.ReturnURL
	}
	return g.sendIntent(ctx, "confirm", &params.Params, func() (*sdk.PaymentIntent, error) {
		return g.api.PaymentIntents.Confirm(p.PaymentIntent, params)
	})
}

// leaseKey returns a key that differs for each lease. Use it only for requests that Stripe applies at most once
// whatever their key. With a fixed key, a stored 500 would be replayed for a day.
func leaseKey(op operations.Key, name string, fence int64) operations.CallKey {
	return op.Call(fmt.Sprintf("%s-%d", name, fence))
}

// CancelIntent cancels an unpaid PaymentIntent or voids its authorization. fence is the lease's fencing token.
func (g *Gateway) CancelIntent(
	ctx context.Context, op operations.Key, fence int64, id string,
) (PaymentIntent, operations.Call, error) {
	params := &sdk.PaymentIntentCancelParams{
		Params: g.keyed(leaseKey(op, "cancel", fence)), CancellationReason: sdk.String("abandoned"),
	}
	return g.sendIntent(ctx, "cancel", &params.Params, func() (*sdk.PaymentIntent, error) {
		return g.api.PaymentIntents.Cancel(id, params)
	})
}

// CaptureParams are the parameters of [Gateway.CaptureIntent].
type CaptureParams struct {
	PaymentIntent string
	Amount        int64
	Metadata      map[string]string // merged into the PaymentIntent's metadata
}

// CaptureIntent captures all or part of an authorization, and Stripe releases the rest. A second capture fails
// with ClassUnexpectedState. fence is the lease's fencing token.
func (g *Gateway) CaptureIntent(
	ctx context.Context, op operations.Key, fence int64, p CaptureParams,
) (PaymentIntent, operations.Call, error) {
	params := &sdk.PaymentIntentCaptureParams{
		Params: g.keyed(leaseKey(op, "capture", fence)), AmountToCapture: &p.Amount, Metadata: p.Metadata,
	}
	return g.sendIntent(ctx, "capture", &params.Params, func() (*sdk.PaymentIntent, error) {
		return g.api.PaymentIntents.Capture(p.PaymentIntent, params)
	})
}

// RetrieveIntent returns a PaymentIntent's current state.
func (g *Gateway) RetrieveIntent(ctx context.Context, id string) (PaymentIntent, operations.Call, error) {
	params := &sdk.PaymentIntentParams{}
	params.AddExpand("latest_charge") // has the refunded amount
	return g.sendIntent(ctx, "retrieve", &params.Params, func() (*sdk.PaymentIntent, error) {
		return g.api.PaymentIntents.Get(id, params)
	})
}

// PaymentIntents calls fn for each PaymentIntent created in r, newest first. It stops at the first error.
func (g *Gateway) PaymentIntents(ctx context.Context, r Range, fn func(PaymentIntent) error) error {
	params := &sdk.PaymentIntentListParams{CreatedRange: r.params()}
	params.AddExpand("data.latest_charge")
	_, err := g.intentPager(params).each(ctx, func(pi *sdk.PaymentIntent) error {
		if g.IsForeign(pi.Metadata) {
			return nil
		}
		return fn(convertIntent(pi))
	})
	return err
}

// FindParams are the parameters of [Gateway.FindIntent].
type FindParams struct {
	Operation    operations.Key
	Successors   []operations.Key // operations whose PaymentIntents end the search
	Since, Until time.Time        // as in Range
	Cursor       string           // the previous FindResult.Next; empty for the first page
}

// FindResult is the result of [Gateway.FindIntent]. If it is the zero value, there is no such PaymentIntent.
type FindResult struct {
	ID         string // the PaymentIntent, if it was on this page
	Next       string // otherwise the next page's cursor, which does not expire
	Superseded bool   // a successor's PaymentIntent was found first
}

// FindIntent looks for an operation's PaymentIntent on one page of the list, newest first.
// It does not use Stripe's Search API, whose results lag and so cannot prove that an object does not exist.
func (g *Gateway) FindIntent(ctx context.Context, p FindParams) (FindResult, operations.Call, error) {
	params := &sdk.PaymentIntentListParams{CreatedRange: Range{p.Since, p.Until}.params()}
	intents, next, call, err := g.intentPager(params).page(ctx, p.Cursor)
	if err != nil {
		return FindResult{}, call, err
	}
	for _, pi := range intents {
		switch key := operations.Key(pi.Metadata[MetadataOperation]); {
		case g.IsForeign(pi.Metadata):
		case slices.Contains(p.Successors, key):
			call.Result = "superseded by " + pi.ID
			return FindResult{Superseded: true}, call, nil
		case key == p.Operation:
			call.Result = pi.ID
			return FindResult{ID: pi.ID}, call, nil
		}
	}
	call.Result = "none"
	if next != "" {
		call.Result = "not on this page"
	}
	return FindResult{Next: next}, call, nil
}

// Probe sends one cheap request, which closes a half-open circuit breaker if Stripe has recovered.
func (g *Gateway) Probe(ctx context.Context) {
	_, _, _, _ = g.intentPager(&sdk.PaymentIntentListParams{CreatedRange: Range{Since: time.Now()}.params()}).
		page(ctx, "")
}

func (g *Gateway) intentPager(params *sdk.PaymentIntentListParams) pager[*sdk.PaymentIntent] {
	return pager[*sdk.PaymentIntent]{
		gateway: g, params: &params.ListParams,
		list: func() *sdk.Iter { return g.api.PaymentIntents.List(params).Iter },
		id:   func(pi *sdk.PaymentIntent) string { return pi.ID },
	}
}

func (g *Gateway) sendIntent(
	ctx context.Context, name string, params *sdk.Params, request func() (*sdk.PaymentIntent, error),
) (intent PaymentIntent, call operations.Call, err error) {
	call, err = g.send(ctx, name, params, func() (*sdk.APIResponse, error) {
		pi, err := request()
		if err != nil {
			return nil, err
		}
		intent = convertIntent(pi)
		return pi.LastResponse, nil
	})
	call.Result = intent.Status
	return intent, call, err
}

func convertIntent(pi *sdk.PaymentIntent) PaymentIntent {
	out := PaymentIntent{
		ID: pi.ID, Status: string(pi.Status), CancellationReason: string(pi.CancellationReason),
		Amount: pi.Amount, Received: pi.AmountReceived, Capturable: pi.AmountCapturable, Currency: string(pi.Currency),
		Operation: operations.Key(pi.Metadata[MetadataOperation]), Metadata: pi.Metadata,
		Created: time.Unix(pi.Created, 0), Canceled: time.Unix(pi.CanceledAt, 0),
	}
	if pi.LatestCharge != nil {
		out.Charge, out.Refunded = pi.LatestCharge.ID, pi.LatestCharge.AmountRefunded
		out.Disputed = pi.LatestCharge.Disputed
	}
	if pi.NextAction != nil && pi.NextAction.RedirectToURL != nil {
		out.ActionURL = pi.NextAction.RedirectToURL.URL
	}
	if pi.LastPaymentError != nil {
		out.LastError = AsError(pi.LastPaymentError)
	}
	return out
}
