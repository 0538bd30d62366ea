package stripe

import (
	"context"
	"fmt"
	"strconv"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once"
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

// Cancellation reasons that the shop sends.
const (
	CancelAbandoned = "abandoned" // the attempt or authorization ends
	CancelDuplicate = "duplicate" // the next generation replaces the PaymentIntent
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
	Payment            string // from the metadata; see CreateParams
	Generation         int    // likewise
	Metadata           map[string]string
	Created            time.Time
	Canceled           time.Time // meaningful only with StatusCanceled
}

// Funded reports whether the PaymentIntent is paid or authorized. It disregards refunds.
func (pi PaymentIntent) Funded() bool {
	return pi.Status == StatusSucceeded || pi.Status == StatusRequiresCapture
}

// Unpaid reports whether the PaymentIntent holds no money, but could still be confirmed or authenticated.
func (pi PaymentIntent) Unpaid() bool {
	return pi.Status == StatusRequiresPaymentMethod || pi.Status == StatusRequiresConfirmation ||
		pi.Status == StatusRequiresAction
}

// CreateParams are the parameters of [Gateway.CreateIntent]. The first two determine the idempotency key.
type CreateParams struct {
	Payment       string // public ID, which is the same for every card that is tried
	Generation    int    // position in the payment's sequence of PaymentIntents, from 1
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
func (g *Gateway) CreateIntent(ctx context.Context, p CreateParams) (PaymentIntent, once.CallInfo, error) {
	key, _, err := once.Derive("payment", map[string]string{"paymentId": p.Payment})
	if err != nil {
		return PaymentIntent{}, once.CallInfo{}, err
	}
	generation := strconv.Itoa(p.Generation)
	params := &sdk.PaymentIntentParams{
		Params: g.keyed(key.Call("create-" + generation)),
		Amount: &p.Amount, Currency: &p.Currency, Description: &p.Description,
		PaymentMethodTypes: sdk.StringSlice(p.MethodTypes),
		Metadata: g.metadata(p.Metadata,
			map[string]string{MetadataPayment: p.Payment, MetadataGeneration: generation}),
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
	ctx context.Context, op once.Key, p ConfirmParams,
) (PaymentIntent, once.CallInfo, error) {
	params := &sdk.PaymentIntentConfirmParams{Params: g.keyed(op.Call("confirm-" + p.PaymentIntent))}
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
func leaseKey(op once.Key, name string, fence int64) string {
	return op.Call(fmt.Sprintf("%s-%d", name, fence))
}

// CancelIntent cancels an unpaid PaymentIntent or voids its authorization. fence is the lease's fencing token,
// and reason is CancelAbandoned or CancelDuplicate.
func (g *Gateway) CancelIntent(
	ctx context.Context, op once.Key, fence int64, id, reason string,
) (PaymentIntent, once.CallInfo, error) {
	params := &sdk.PaymentIntentCancelParams{
		Params: g.keyed(leaseKey(op, "cancel-"+id, fence)), CancellationReason: &reason,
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
	ctx context.Context, op once.Key, fence int64, p CaptureParams,
) (PaymentIntent, once.CallInfo, error) {
	params := &sdk.PaymentIntentCaptureParams{
		Params: g.keyed(leaseKey(op, "capture", fence)), AmountToCapture: &p.Amount, Metadata: p.Metadata,
	}
	return g.sendIntent(ctx, "capture", &params.Params, func() (*sdk.PaymentIntent, error) {
		return g.api.PaymentIntents.Capture(p.PaymentIntent, params)
	})
}

// RetrieveIntent returns a PaymentIntent's current state.
func (g *Gateway) RetrieveIntent(ctx context.Context, id string) (PaymentIntent, once.CallInfo, error) {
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
		if intent := convertIntent(pi); !g.IsForeign(intent) {
			return fn(intent)
		}
		return nil
	})
	return err
}

// FindParams are the parameters of [Gateway.FindIntents].
type FindParams struct {
	Payment string    // as in CreateParams
	Since   time.Time // as in Range
	Cursor  string    // the previous FindResult.Next; empty for the first page
}

// FindResult is one page of the result of [Gateway.FindIntents].
type FindResult struct {
	Intents []PaymentIntent // may be empty even if there is a next page
	Next    string          // the next page's cursor, which does not expire; empty on the last page
}

// FindIntents looks for a payment's PaymentIntents on one page of the account's list, newest first.
// It does not use Stripe's Search API, whose results lag and so cannot prove that an object does not exist.
func (g *Gateway) FindIntents(ctx context.Context, p FindParams) (FindResult, once.CallInfo, error) {
	params := &sdk.PaymentIntentListParams{CreatedRange: Range{Since: p.Since}.params()}
	page, next, call, err := g.intentPager(params).page(ctx, p.Cursor)
	if err != nil {
		return FindResult{}, call, err
	}
	result := FindResult{Next: next}
	for _, pi := range page {
		if intent := convertIntent(pi); intent.Payment == p.Payment && !g.IsForeign(intent) {
			result.Intents = append(result.Intents, intent)
		}
	}
	call.Result = fmt.Sprintf("%d found", len(result.Intents))
	return result, call, nil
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
) (intent PaymentIntent, call once.CallInfo, err error) {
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
	if pi.LastPaymentError != nil {
		out.LastError = AsError(pi.LastPaymentError)
	}
	return out
}
