package oncestripe

import (
	"context"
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
	// The restrictions of a once.Step apply to it.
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
func (c *Client) Refund(ctx context.Context, op *once.Op, p RefundParams) (Refunded, error) {
	if p.PaymentIntent == "" {
		return Refunded{}, invalidParams("a PaymentIntent ID is required")
	}
	r := &refundRun{Client: c, op: op, params: p}
	if err := op.Load(serverErrorName, &r.serverError); err != nil {
		return Refunded{}, err
	}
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
	result := Refunded{r.refund, ref.Adopted}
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

const serverErrorName = "refund_server_error"

// refundRun is the state of a refund during one lease.
type refundRun struct {
	*Client
	op     *once.Op
	params RefundParams
	refund *stripe.Refund // its current state, if this lease has read it

	// serverError means that Stripe has responded with a 500. It may still create the refund at any later time
	// (https://docs.stripe.com/error-low-level#server-errors).
	serverError bool
}

func (r *refundRun) find(ctx context.Context, call *once.CallInfo) (none refundRef, found bool, err error) {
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
	switch {
	case r.serverError && (r.op.CancelRequested || !r.params.Remainder && sentBefore(r.op, r.config.KeyWindow)):
		err = &once.StuckError{Reason: ReasonServerError, Err: fmt.Errorf(
			"a server error means that Stripe may still create this refund; contact Stripe support, and only if they "+
				"confirm that it will not be created, create it in Stripe with the metadata %s=%s",
			MetadataOperation, r.op.Key)}
	case r.params.BeforeSend != nil && !r.serverError && !r.op.CancelRequested:
		err = Decide(r.op, r.params.BeforeSend(ctx, all))
	}
	return none, false, err
}

func (r *refundRun) send(ctx context.Context, call *once.CallInfo) (none refundRef, _ error) {
	key := call.Key
	if r.params.Remainder {
		key = leaseKey(r.op, "refund") // a second one finds nothing left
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
	if detail := refusal(e); detail != "" {
		if r.params.Remainder { // an earlier lease's request may have arrived since the lookup
			if ref, found, err := r.find(ctx, new(once.CallInfo)); err != nil || found {
				return ref, err
			}
		}
		return none, Decide(r.op, &Failure{Outcome: once.Failed, Code: e.Code, Detail: detail})
	}
	stored := e.Status == http.StatusInternalServerError || e.Replayed && e.Status > http.StatusInternalServerError
	if stored {
		r.op.Store(serverErrorName, true)
	}
	return none, Decide(r.op, e)
}

// refusal explains a definite refusal of a refund. It returns "" for any other error.
func refusal(e *Error) string {
	switch {
	case e.Class() != ClassInvalid:
		return ""
	case e.Code == "balance_insufficient" || strings.Contains(e.Message, "Stripe balance"): // may have no code
		return "the Stripe balance is too low; add funds and request the refund again"
	case e.Code == "charge_disputed" || e.Code == "refund_disputed_payment":
		return "the payment is disputed and cannot be refunded"
	case e.Code == "charge_already_refunded":
		return "the payment has already been refunded in full"
	case e.Param == "amount":
		return "Stripe cannot refund this amount"
	}
	return ""
}
