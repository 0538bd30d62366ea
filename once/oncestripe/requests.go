package oncestripe

import (
	"cmp"
	"context"
	"maps"
	"strconv"
	"time"

	"github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/client"

	"once"
)

// Metadata keys that this package sets. They identify an object after a lost response or a database restore.
//
// Do not use these keys, "capture_operation" or the prefix "refund_sent_" in your own metadata. If you do, the
// operation is stuck as once.ReasonInvalidParams before it changes anything at Stripe. The exceptions are
// MetadataInstallation and, in a charge, MetadataPayment: you may set them to the values that the package sets anyway.
const (
	MetadataInstallation = "installation"     // see New
	MetadataPayment      = "payment_id"       // on a PaymentIntent: Payment.ID
	MetadataReference    = "create_reference" // on an object from Client.Create: the operation's key and the Name
	MetadataGeneration   = "generation"       // on a PaymentIntent: its position in the payment's sequence, from 1
	MetadataOperation    = "operation"        // on a refund: the key of the operation that created it

	metadataCapture    = "capture_operation" // on a PaymentIntent: the key of the operation that captured it
	metadataRefundSent = "refund_sent_"      // on a PaymentIntent: prefix of the markers of Client.Refund
)

// createCall is the name of the request that starts a payment, which is paced apart from the others.
const createCall = "create"

// Requests has the methods of a [Client] that can defeat its safeguards. Get one from [Client.Requests].
//
// Apart from Charge and Route, each method sends a single request, and also returns a description of it for
// [once.Adapter.Track]. A failed request is an [*Error]. Use the reads for reconciliation, and the writes only in tests
// of Stripe's behavior: nothing keeps them from moving money twice.
type Requests struct {
	client *Client // set by Client.Requests, for Charge

	api     *client.API
	config  Config
	account *string // see Client.Connected

	installation string // empty for NoInstallation
	version      string // the API version of raw requests (raw.go); empty for stripe-go's version

	reads, writes *pacer // Stripe may limit them separately
}

// Requests is for test harnesses, and for applications that keep their own record of Stripe's payments and reconcile
// it. Most services do not need it. It is the only part of this package that exposes the types of stripe-go v76.
//
// A minor release may change the methods of Requests.
func (c *Client) Requests() Requests {
	r := c.requests
	r.client = c
	return r
}

// Send makes a request of your own with the client's pacing, timeout and error handling. It sets the context and the
// account in params, and calls the function request, which must send one request with those params. name labels the
// request on the operation's timeline. After a 429, Send first waits up to 30 seconds for the request's turn.
//
// A write must have params.IdempotencyKey. Otherwise Send takes it for a read, and does not set CallInfo.Lost when its
// outcome is unknown. Send uses the key as it is, whereas the other methods prefix theirs with the installation.
//
// Config.Timeout and Config.Around apply even if the function uses your own stripe-go client. After a success, the
// function must return a response that is not nil.
//
// Lists in stripe-go take ListParams instead of Params. To read a page of a list, pass empty params to Send. In the
// function, copy params.Context and params.StripeAccount to your ListParams, and set Single so that only one page is
// requested. Return a response that has only a StatusCode.
func (r Requests) Send(
	ctx context.Context, name string, params *stripe.Params, request func() (*stripe.APIResponse, error),
) (call once.CallInfo, _ error) {
	if err := r.checkAccount(); err != nil {
		return call, err
	}
	send := func() (once.CallInfo, *Error) {
		ctx, cancel := context.WithTimeout(ctx, r.config.Timeout)
		defer cancel()
		params.Context, params.StripeAccount = ctx, cmp.Or(r.account, params.StripeAccount)

		start := time.Now()
		response, err := request()
		call = once.CallInfo{
			Name: name, Key: stripe.StringValue(params.IdempotencyKey), DurationMS: time.Since(start).Milliseconds(),
		}
		e := AsError(err)
		if e == nil {
			call.RequestID, call.Status, call.Replayed = response.RequestID, response.StatusCode, isReplay(response)
			return call, nil
		}
		e.lost = call.Key != "" && e.class() == classUnknown
		call.RequestID, call.Status, call.Replayed = e.RequestID, e.Status, e.replayed
		call.Error, call.Lost = e.Error(), e.lost
		return call, e
	}

	pacer := r.reads
	if params.IdempotencyKey != nil {
		pacer = r.writes
	}
	failure := pacer.do(ctx, name == createCall, func() (e *Error) {
		if r.config.Around != nil {
			return r.config.Around(ctx, send)
		}
		_, e = send()
		return e
	})
	if failure != nil {
		return call, failure
	}
	return call, nil
}

func isReplay(r *stripe.APIResponse) bool {
	return r != nil && r.Header.Get("Idempotent-Replayed") == "true"
}

// keyed returns the common parameters of a write.
func (r Requests) keyed(key string) stripe.Params {
	if r.installation != "" {
		key = r.installation + "." + key
	}
	return stripe.Params{IdempotencyKey: &key}
}

// metadata returns a copy of the caller's metadata, with the entries of ours and the installation added.
func (r Requests) metadata(callers, ours map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, callers)
	maps.Copy(all, ours)
	if r.installation != "" {
		all[MetadataInstallation] = r.installation
	}
	return all
}

func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// CreateIntent creates one of a payment's PaymentIntents without confirming it.
// The key and the parameters do not depend on the card or the attempt.
func (r Requests) CreateIntent(
	ctx context.Context, p Payment, generation int,
) (*stripe.PaymentIntent, once.CallInfo, error) {
	key, err := once.ID{"paymentId": p.ID}.Key("payment")
	if err != nil {
		return nil, once.CallInfo{}, err
	}
	n := strconv.Itoa(generation)
	params := &stripe.PaymentIntentParams{
		Params: r.keyed(key.Call("create-" + n)), Amount: &p.Amount, Currency: &p.Currency,
		Description: optional(p.Description), Customer: optional(p.Customer),
		PaymentMethodTypes: stripe.StringSlice(p.MethodTypes),
		Metadata:           r.metadata(p.Metadata, map[string]string{MetadataPayment: p.ID, MetadataGeneration: n}),
	}
	if len(p.MethodTypes) == 0 {
		params.PaymentMethodTypes = stripe.StringSlice([]string{"card"})
	}
	if p.ManualCapture {
		params.CaptureMethod = stripe.String("manual")
	}
	p.CreateParams.addTo(&params.Params)
	return r.sendIntent(ctx, createCall, &params.Params, func() (*stripe.PaymentIntent, error) {
		return r.api.PaymentIntents.New(params)
	})
}

// ConfirmIntent charges or authorizes p's card.
func (r Requests) ConfirmIntent(
	ctx context.Context, key, id string, p Payment,
) (*stripe.PaymentIntent, once.CallInfo, error) {
	params := &stripe.PaymentIntentConfirmParams{Params: r.keyed(key), ReturnURL: optional(p.ReturnURL)}
	if p.ConfirmationToken != "" {
		params.ConfirmationToken = &p.ConfirmationToken
		if _, chosen := p.ConfirmParams["use_stripe_sdk"]; !chosen {
			params.UseStripeSDK = stripe.Bool(false) // tokens default to true, which yields no 3D Secure redirect URL
		}
	} else {
		params.PaymentMethod = &p.PaymentMethod
	}
	if p.OffSession {
		params.OffSession = &p.OffSession
	}
	p.ConfirmParams.addTo(&params.Params)
	return r.sendIntent(ctx, "confirm", &params.Params, func() (*stripe.PaymentIntent, error) {
		return r.api.PaymentIntents.Confirm(id, params)
	})
}

// CancelIntent cancels an unpaid PaymentIntent or voids its authorization.
func (r Requests) CancelIntent(
	ctx context.Context, key, id string, reason stripe.PaymentIntentCancellationReason,
) (*stripe.PaymentIntent, once.CallInfo, error) {
	params := &stripe.PaymentIntentCancelParams{Params: r.keyed(key), CancellationReason: optional(string(reason))}
	return r.sendIntent(ctx, "cancel", &params.Params, func() (*stripe.PaymentIntent, error) {
		return r.api.PaymentIntents.Cancel(id, params)
	})
}

// CaptureIntent captures an authorization.
func (r Requests) CaptureIntent(
	ctx context.Context, key string, p CaptureParams,
) (*stripe.PaymentIntent, once.CallInfo, error) {
	params := &stripe.PaymentIntentCaptureParams{Params: r.keyed(key), AmountToCapture: &p.Amount, Metadata: p.Metadata}
	p.Extra.addTo(&params.Params)
	return r.sendIntent(ctx, "capture", &params.Params, func() (*stripe.PaymentIntent, error) {
		return r.api.PaymentIntents.Capture(p.PaymentIntent, params)
	})
}

// RetrieveIntent returns a PaymentIntent's current state, with its latest charge expanded.
func (r Requests) RetrieveIntent(ctx context.Context, id string) (*stripe.PaymentIntent, once.CallInfo, error) {
	params := &stripe.PaymentIntentParams{}
	params.AddExpand("latest_charge")
	return r.sendIntent(ctx, "retrieve", &params.Params, func() (*stripe.PaymentIntent, error) {
		return r.api.PaymentIntents.Get(id, params)
	})
}

func (r Requests) sendIntent(
	ctx context.Context, name string, params *stripe.Params, request func() (*stripe.PaymentIntent, error),
) (intent *stripe.PaymentIntent, call once.CallInfo, err error) {
	call, err = r.Send(ctx, name, params, func() (_ *stripe.APIResponse, err error) {
		intent, err = request()
		if err != nil {
			return nil, err
		}
		return intent.LastResponse, nil
	})
	if err != nil {
		return nil, call, err
	}
	call.Result = string(intent.Status)
	return intent, call, nil
}

// CreateRefund creates a refund under the given idempotency key, with the operation key op in its metadata.
func (r Requests) CreateRefund(
	ctx context.Context, key string, op once.Key, p RefundParams,
) (*stripe.Refund, once.CallInfo, error) {
	params := &stripe.RefundParams{
		Params: r.keyed(key), PaymentIntent: &p.PaymentIntent,
		Metadata: r.metadata(p.Metadata, map[string]string{MetadataOperation: string(op)}),
	}
	if !p.Remainder {
		params.Amount = &p.Amount
	}
	p.Extra.addTo(&params.Params)
	return r.sendRefund(ctx, "refund", &params.Params, func() (*stripe.Refund, error) {
		return r.api.Refunds.New(params)
	})
}

// RetrieveRefund returns a refund's current state.
func (r Requests) RetrieveRefund(ctx context.Context, id string) (*stripe.Refund, once.CallInfo, error) {
	params := &stripe.RefundParams{}
	return r.sendRefund(ctx, "retrieve", &params.Params, func() (*stripe.Refund, error) {
		return r.api.Refunds.Get(id, params)
	})
}

func (r Requests) sendRefund(
	ctx context.Context, name string, params *stripe.Params, request func() (*stripe.Refund, error),
) (refund *stripe.Refund, call once.CallInfo, err error) {
	call, err = r.Send(ctx, name, params, func() (_ *stripe.APIResponse, err error) {
		refund, err = request()
		if err != nil {
			return nil, err
		}
		return refund.LastResponse, nil
	})
	if err != nil {
		return nil, call, err
	}
	call.Result = string(refund.Status)
	return refund, call, nil
}
