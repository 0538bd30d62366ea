package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// RefundParams are the parameters of [Client.Refund].
type RefundParams struct {
	PaymentIntent string
	Amount        int64
	Remainder     bool // refund whatever is left, instead of Amount
	Metadata      map[string]string
	Extra         Params // such as reason, reverse_transfer or refund_application_fee
}

// Refund refunds a payment, and returns without an error once the refund has succeeded. If Stripe refuses it, it fails
// or it is abandoned, the error wraps a [*Failure]. A second refund in one operation marks that stuck, unless a
// later run asks for exactly the same one, which is a retry.
//
// Unlike a charge, a refund moves money in a single call and cannot be canceled. Refund therefore lists the payment's
// refunds before it sends or abandons one, which finds one left by a crash or a restore even after its key has expired.
// It also keeps a marker in the PaymentIntent's metadata, so that a refund that Stripe may still create after a 500 is
// neither abandoned nor sent under an expired key, and so that a restore cannot revive one that has ended.
//
// A refund that Stripe has neither created nor refused within Config.KeyWindow is stuck. With an operator's consent, a
// retry then sends it under the same key, and abandoning it ends it.
func (c *Client) Refund(ctx context.Context, op *once.Op, p RefundParams) (Object, error) {
	return runStep(ctx, op, returnStep(p.PaymentIntent), func() (Object, error) { return c.refund(ctx, op, p) })
}

func (c *Client) refund(ctx context.Context, op *once.Op, p RefundParams) (Object, error) {
	if p.PaymentIntent == "" {
		return Object{}, invalidParams("a PaymentIntent ID is required")
	}
	if err := p.Extra.check("refund"); err != nil {
		return Object{}, err
	}
	refund, err := refundRun{Client: c, op: op, params: p}.runOnce(ctx)
	if err != nil {
		return Object{}, Decide(op, err)
	}

	op.Adapter().Store(refundCheckpointName, refund.ID)
	op.SetProviderRef(refund.ID)
	object := refundObject(refund)
	switch {
	case refund.Status == stripe.RefundStatusFailed, refund.Status == stripe.RefundStatusCanceled:
		return object, Decide(op, &Failure{
			Outcome: once.Failed, Code: "refund_failed", Detail: "the card issuer did not accept the refund",
		})
	case !p.Remainder && refund.Amount != p.Amount:
		return object, amountMismatch(refund.ID, refund.Amount, refund.Currency, p.Amount)
	case refund.Status == stripe.RefundStatusSucceeded:
		return object, nil
	}
	return object, c.pollLater(op)
}

// refundCheckpointName names the ID of a refund that exists at Stripe, so that polling it takes one request. Without
// it, a run finds the refund in the payment's list.
const refundCheckpointName = "oncestripe:refund"

// refundRun is a refund during one lease.
type refundRun struct {
	*Client
	op     *once.Op
	params RefundParams
}

// key returns the refund's idempotency key.
func (r refundRun) key() string { return r.op.Key.Call("refund") }

// runOnce is run, unless the operation has made another refund, whose result would pass for this one's.
func (r refundRun) runOnce(ctx context.Context) (*stripe.Refund, error) {
	amount := r.params.Amount
	if r.params.Remainder {
		amount = 0
	}
	if err := checkFirstCall(r.op, "refund", "", amount); err != nil {
		return nil, err
	}
	refund, err := r.run(ctx)
	if _, failed := err.(*Failure); err != nil && !failed {
		return nil, err
	}
	if err == nil && refund.PaymentIntent != nil && refund.PaymentIntent.ID != r.params.PaymentIntent {
		return nil, invalidParams("the operation has already refunded another payment; use one operation for each")
	}
	return refund, cmp.Or(markSettled(ctx, r.op, "refund", "", amount), err)
}

// run finds, sends or abandons the refund. It returns the refund's current state, or an error if there is none.
func (r refundRun) run(ctx context.Context) (*stripe.Refund, error) {
	var id string
	if err := r.op.Adapter().Load(refundCheckpointName, &id); err != nil {
		return nil, err
	}
	if id != "" {
		return r.retrieveRefund(ctx, id)
	}

	// Read the marker before the list, because another refund can remove it as soon as this one is listed.
	intent, err := r.retrieve(ctx, r.op, r.params.PaymentIntent)
	if err != nil {
		return nil, err
	}
	listed, err := r.list(ctx)
	if err != nil {
		return nil, err
	}
	for _, refund := range slices.Backward(listed) { // oldest first, in case the metadata was copied
		if refund.Metadata[MetadataOperation] == string(r.op.Key) {
			return r.retrieveRefund(ctx, refund.ID) // a list does not keep the JSON of its items
		}
	}
	if err := prepareToSend(ctx, r.op); err != nil {
		return nil, err
	}

	m := r.readMarkers(intent, listed)
	consented := r.op.ConsentedAt != nil && r.op.UpdatedAt.Sub(*r.op.ConsentedAt) <= r.config.KeyWindow
	switch {
	case m.own.state == markerEnded:
		return nil, r.failure(m.own.refusal)
	case m.own.state == markerSent && fullyRefunded(intent, listed):
		return nil, r.end(ctx, "charge_already_refunded")
	case m.own.state == markerSent && m.now.Sub(m.own.sentAt) > r.config.KeyWindow && !consented:
		return nil, mayStillBeCreated(ReasonRefundUnconfirmed, fmt.Sprintf(
			"this refund of %s was first sent on %s, and Stripe has neither created nor refused it",
			intent.ID, m.own.sentAt.UTC().Format("January 2 at 15:04 UTC")))
	}

	if err := r.makeRoom(ctx, m); err != nil {
		return nil, err
	}
	if r.op.CancelRequested && consented {
		return nil, r.end(ctx, "") // the refund's own key may have expired, or hold a stored error
	}
	if r.op.CancelRequested {
		return r.abandon(ctx, intent)
	}
	if m.own.state == markerAbsent {
		if err := r.markSent(ctx, m); err != nil {
			return nil, err
		}
	}
	return r.send(ctx, intent)
}

// fullyRefunded reports whether other refunds have left nothing for Stripe to refund later. Pending ones do not count,
// because they may fail. Stripe lists the released part of an authorization as a refund, so the total is compared with
// the authorized amount.
func fullyRefunded(intent *stripe.PaymentIntent, listed []*stripe.Refund) bool {
	var total int64
	for _, refund := range listed {
		if refund.Status == stripe.RefundStatusSucceeded {
			total += refund.Amount
		}
	}
	return total >= max(intent.Amount, intent.AmountReceived)
}

// list returns the payment's refunds, newest first.
func (r refundRun) list(ctx context.Context) ([]*stripe.Refund, error) {
	var all []*stripe.Refund
	params := &stripe.RefundListParams{PaymentIntent: &r.params.PaymentIntent}
	for cursor := ""; ; {
		page, err := track(ctx, r.op, func(ctx context.Context) (pageOf[*stripe.Refund], once.CallInfo, error) {
			page, call, err := listPage(ctx, r.requests, &params.ListParams, cursor,
				func() *stripe.Iter { return r.requests.api.Refunds.List(params).Iter },
				func(refund *stripe.Refund) string { return refund.ID })
			if err == nil {
				call.Result = fmt.Sprintf("%d listed", len(page.Items))
			}
			return page, call, err
		})
		if err != nil {
			return nil, err
		}
		all = append(all, page.Items...)
		if cursor = page.Next; cursor == "" {
			return all, nil
		}
	}
}

func (r refundRun) retrieveRefund(ctx context.Context, id string) (*stripe.Refund, error) {
	return track(ctx, r.op, func(ctx context.Context) (*stripe.Refund, once.CallInfo, error) {
		return r.requests.RetrieveRefund(ctx, id)
	})
}

// send sends the refund. A crash after the request leaves the sent marker, and perhaps a refund for the next list.
func (r refundRun) send(ctx context.Context, intent *stripe.PaymentIntent) (*stripe.Refund, error) {
	refund, err := track(ctx, r.op, func(ctx context.Context) (*stripe.Refund, once.CallInfo, error) {
		return r.requests.CreateRefund(ctx, r.key(), r.op.Key, r.params)
	})
	if errors.Is(err, errReplayed) {
		return r.retrieveRefund(ctx, refund.ID)
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return nil, r.sendFailed(ctx, intent, e)
	}
	return refund, err
}

// sendFailed returns the error for a refund that Stripe has responded to with e.
func (r refundRun) sendFailed(ctx context.Context, intent *stripe.PaymentIntent, e *Error) error {
	switch {
	case e.Type == "idempotency_error": // a request to abandon has taken the key, but may not have written its marker
		return retryLater(r.op, e)
	case r.op.CancelRequested && e.replayed && e.Status >= http.StatusInternalServerError:
		return mayStillBeCreated(ReasonServerError,
			"Stripe responded to this refund with a server error, and may still create it")
	}
	code := refusalCode(e, intent.Status)
	if code == "" {
		return e
	}
	if !e.Executed && !e.replayed {
		// Stripe may not have looked up the key, so this says nothing about another request with it.
		err := r.takeKey(ctx)
		if errors.Is(err, errKeyUsed) {
			return retryLater(r.op, e)
		}
		if err != nil {
			return err
		}
	}
	return r.end(ctx, code)
}

// abandon ends the refund unless it has been sent, in which case Stripe's stored response decides.
func (r refundRun) abandon(ctx context.Context, intent *stripe.PaymentIntent) (*stripe.Refund, error) {
	err := r.takeKey(ctx)
	if errors.Is(err, errKeyUsed) {
		return r.send(ctx, intent) // only a replay, so it has no effect
	}
	if err != nil {
		return nil, err
	}
	return nil, r.failure("")
}

// end records a refusal, or "" for a request to abandon, at Stripe, and only then returns its Failure.
func (r refundRun) end(ctx context.Context, refusal string) error {
	if err := r.markEnded(ctx, refusal); err != nil {
		return err
	}
	return r.failure(refusal)
}

// mayStillBeCreated stops a refund for an operator's consent.
func mayStillBeCreated(reason once.Reason, why string) error {
	return &once.StuckError{Reason: reason, OutcomeUnknown: true, NeedsConsent: true, Err: errors.New(why)}
}
