package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// RefundParams are the parameters of [Client.Refund].
type RefundParams struct {
	PaymentIntent string
	Amount        int64
	Remainder     bool // refund whatever is left, instead of Amount
	Metadata      map[string]string
	// BeforeSend, if not nil, receives the payment's other refunds. It can return an error instead of sending this one.
	// A refund that was sent but is not listed has only Status, Created and MetadataOperation, and no ID.
	BeforeSend func(ctx context.Context, others []*stripe.Refund) error
}

// Refunded is the result of [Client.Refund]. With an error, the Refund may be nil.
type Refunded struct {
	*stripe.Refund
	Adopted bool // a run that a restore has erased created it
}

// Refund refunds a payment, and returns without an error once the refund has succeeded. If Stripe refuses it or it
// fails, the error wraps a [*Failure].
//
// Unlike a charge, a refund moves money in a single call and cannot be canceled. Refund therefore lists the payment's
// refunds before it sends or abandons one, which finds one left by a crash or a restore even after its key has expired.
// It also marks the PaymentIntent's metadata before sending, so that a refund that Stripe may still create after a 500
// is neither abandoned nor sent under an expired key. Such an operation is stuck with ReasonServerError.
func (c *Client) Refund(ctx context.Context, op *once.Op, p RefundParams) (Refunded, error) {
	op.AcceptAbandon()
	if p.PaymentIntent == "" {
		return Refunded{}, invalidParams("a PaymentIntent ID is required")
	}
	r := &refundRun{Client: c, op: op, params: p}
	ref, err := once.Call(ctx, op, once.Step[refundRef]{Name: "refund", Lookup: r.find, Send: r.send})
	if err == nil && r.refund == nil {
		r.refund, err = track(ctx, op, func(ctx context.Context) (*stripe.Refund, once.CallInfo, error) {
			return c.requests.RetrieveRefund(ctx, ref.ID)
		})
	}
	if err != nil {
		return Refunded{}, Decide(op, err)
	}

	op.SetProviderRef(ref.ID)
	result := Refunded{Refund: r.refund, Adopted: ref.Adopted}
	switch {
	case result.Status == stripe.RefundStatusFailed, result.Status == stripe.RefundStatusCanceled:
		return result, Decide(op, &Failure{
			Outcome: once.Failed, Code: "refund_failed", Detail: "the card issuer did not accept the refund",
		})
	case !p.Remainder && result.Amount != p.Amount:
		return result, amountMismatch(ref.ID, result.Amount, result.Currency, p.Amount)
	case result.Status == stripe.RefundStatusSucceeded:
		return result, nil
	}
	return result, pollLater(op)
}

// refundRef is the checkpoint of a refund that exists at Stripe.
type refundRef struct {
	ID      string `json:"id"`
	Adopted bool   `json:"adopted,omitzero"`
}

// refundRun is the state of a refund during one lease.
type refundRun struct {
	*Client
	op     *once.Op
	params RefundParams
	refund *stripe.Refund // its current state, if this lease has read it
	marker marker
}

func (r *refundRun) find(ctx context.Context, call *once.CallInfo) (none refundRef, found bool, err error) {
	key := call.Key
	// Read the marker before the list, because another refund can remove it as soon as this one is listed.
	intent, retrieved, err := r.requests.RetrieveIntent(ctx, r.params.PaymentIntent)
	if err != nil {
		*call = retrieved
		return none, false, Decide(r.op, err)
	}

	var all []*stripe.Refund
	params := &stripe.RefundListParams{PaymentIntent: &r.params.PaymentIntent}
	for page := (Page[*stripe.Refund]{}); ; {
		page, *call, err = ListPage(ctx, r.requests, &params.ListParams, page.Next,
			func() *stripe.Iter { return r.requests.api.Refunds.List(params).Iter },
			func(refund *stripe.Refund) string { return refund.ID })
		if err != nil {
			return none, false, Decide(r.op, err)
		}
		if all = append(all, page.Items...); page.Next == "" {
			break
		}
	}
	call.Result = fmt.Sprintf("%d listed", len(all))

	for _, refund := range slices.Backward(all) { // oldest first, in case the metadata was copied
		if refund.Metadata[MetadataOperation] == string(r.op.Key) {
			r.refund = refund
			return refundRef{ID: refund.ID, Adopted: !r.op.OutcomeUnknown}, true, nil
		}
	}
	r.marker = r.parseMarker(intent, all)
	return none, false, r.checkUnlisted(ctx, key, append(all, r.marker.others...))
}

// checkUnlisted returns an error unless a refund that Stripe does not list can be sent or, on request, abandoned.
func (r *refundRun) checkUnlisted(ctx context.Context, key string, others []*stripe.Refund) (err error) {
	sent := !r.marker.sentAt.IsZero()
	if sent && r.marker.now.Sub(r.marker.sentAt) > r.config.KeyWindow {
		return r.mayStillBeCreated()
	}
	if r.params.BeforeSend != nil && !r.op.CancelRequested {
		err = Decide(r.op, r.params.BeforeSend(ctx, others))
	}
	if _, final := errors.AsType[*once.FinalError](err); sent && (final || r.op.CancelRequested) {
		if err := r.requireUnusedKey(ctx, key); err != nil {
			return err
		}
	}
	return err
}

func (r *refundRun) send(ctx context.Context, call *once.CallInfo) (none refundRef, err error) {
	key := call.Key
	if r.marker.sentAt.IsZero() {
		if *call, err = r.writeMarker(ctx, fmt.Sprintf("%d %s", r.marker.now.Unix(), r.op.Key)); err != nil {
			return none, Decide(r.op, err)
		}
	}
	refund, sent, err := r.requests.CreateRefund(ctx, key, r.op.Key, r.params)
	*call = sent
	if err == nil {
		if !sent.Replayed {
			r.refund = refund
		}
		return refundRef{ID: refund.ID}, nil
	}

	e := AsError(err)
	if r.provesNoEffect(e) {
		if _, err := r.writeMarker(ctx, ""); err != nil {
			return none, Decide(r.op, err)
		}
	}
	if e.Status == http.StatusForbidden { // the key has just read the payment, so it is valid but restricted
		err := fmt.Errorf("the API key is not allowed to create refunds; Stripe returned 403: %s", e.Message)
		return none, &once.StuckError{Reason: ReasonPermissionDenied, Err: err, OutcomeUnknown: e.Lost}
	}
	if f := refusal(e); f != nil {
		return none, Decide(r.op, f)
	}
	return none, Decide(r.op, e)
}

// refusal returns a Failure if e is a definite refusal of a refund, and otherwise nil.
func refusal(e *Error) *Failure {
	f := &Failure{Outcome: once.Failed, Code: e.Code}
	switch {
	case e.Class() != ClassInvalid:
		return nil
	case e.Code == "balance_insufficient" || strings.Contains(e.Message, "Stripe balance"): // may have no code
		f.Detail = "the Stripe balance is too low; add funds and request the refund again"
	case e.Code == "charge_disputed" || e.Code == "refund_disputed_payment":
		f.Detail = "the payment is disputed and cannot be refunded"
	case e.Code == "charge_already_refunded":
		f.Detail = "the payment has already been refunded in full"
	case e.Param == "amount":
		f.Detail = "Stripe cannot refund this amount"
	default:
		return nil
	}
	return f
}
