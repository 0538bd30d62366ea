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

// See "The refund protocol" in once/DESIGN.md. refundRun.run is the protocol from top to bottom. It relies on a marker,
// an entry in the PaymentIntent's metadata that says whether the refund has been sent or has ended (refund_marker.go).
// refund_refusal.go decides which of Stripe's errors end a refund.

// RefundParams are the parameters of [Client.Refund].
type RefundParams struct {
	PaymentIntent string
	Amount        int64
	Remainder     bool // refund whatever is left, instead of Amount
	Metadata      map[string]string
	Extra         Params // such as reason, reverse_transfer or refund_application_fee
}

// Refund refunds a payment, and returns without an error once the refund has succeeded. If the refund is refused, fails
// or is abandoned, the error wraps a [*Failure].
//
// An operation can make only one refund, and a second refund marks the operation stuck. A later run that asks for
// exactly the same refund is a retry, and is allowed.
//
// Unlike a charge, a refund moves money in a single request and cannot be canceled. Refund therefore lists the
// payment's refunds first. The list shows a refund that a crash or a restore has made us forget, even after its
// idempotency key has expired.
//
// Refund also keeps a marker in the PaymentIntent's metadata, where no restore can erase it. After a 500, Stripe may
// still create the refund, and the marker keeps it from being abandoned or sent again under an expired key. Once the
// refund is refused or abandoned, the marker keeps a restore from reviving it.
//
// If Stripe has neither created nor refused the refund within Config.KeyWindow, the operation is stuck. An operator
// must then check at Stripe that the request can no longer take effect, and state that by giving consent. With consent,
// Retry sends the refund under the same key, and Abandon ends it.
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
			Outcome: once.Failed, Code: "refund_failed",
			Detail: DescribeRefundFailure(string(refund.Status), string(refund.FailureReason)),
		})
	case !p.Remainder && refund.Amount != p.Amount:
		return object, amountMismatch(refund.ID, refund.Amount, refund.Currency, p.Amount)
	case refund.Status == stripe.RefundStatusSucceeded:
		return object, nil
	}
	return object, c.pollLater(op)
}

// refundCheckpointName names the checkpoint value that holds the refund's ID, once the refund exists at Stripe. With
// the ID, polling takes one request. If the value is lost, the next run finds the refund in the payment's list.
const refundCheckpointName = "oncestripe:refund"

// refundRun is a refund during one lease.
type refundRun struct {
	*Client
	op     *once.Op
	params RefundParams
}

// key returns the refund's idempotency key.
func (r refundRun) key() string { return r.op.Key.Call("refund") }

// runOnce calls run, and returns an error if the operation has already made a different refund. Both refunds would have
// the same idempotency key and metadata, so the first refund would be taken for the result of the second.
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

// run finds, sends or abandons the refund. It returns the refund's current state, or an error if Stripe shows no such
// refund.
func (r refundRun) run(ctx context.Context) (*stripe.Refund, error) {
	var id string
	if err := r.op.Adapter().Load(refundCheckpointName, &id); err != nil {
		return nil, err
	}
	if id != "" {
		return r.retrieveRefund(ctx, id)
	}

	// Read the marker before the list. In the other order we could miss both: we read the list, Stripe then creates our
	// refund, and another refund's run sees it and removes our marker as stale.
	intent, err := r.retrieve(ctx, r.op, r.params.PaymentIntent)
	if err != nil {
		return nil, err
	}
	listed, err := r.list(ctx)
	if err != nil {
		return nil, err
	}
	for _, refund := range slices.Backward(listed) { // oldest first, in case a later refund has a copy of our metadata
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
	case m.own.state == markerSent && m.now.Sub(m.own.sentAt) > r.config.KeyWindow && !consented:
		return nil, mayStillBeCreated(ReasonRefundUnconfirmed, fmt.Sprintf(
			"this refund of %s was first sent on %s, and Stripe has neither created nor refused it",
			intent.ID, m.own.sentAt.UTC().Format("January 2 at 15:04 UTC")))
	}

	if err := r.makeRoom(ctx, m); err != nil {
		return nil, err
	}
	if r.op.CancelRequested && consented {
		// Abandoning normally needs takeKey to prove that the refund was never sent. Here an operator has vouched that
		// it cannot take effect, so just write the ended marker. end uses a fresh idempotency key for that, because the
		// refund's own key may hold a stored error.
		return nil, r.end(ctx, "")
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

// send sends the refund. A crash after the request leaves a marker that says sent, and perhaps a refund, which the next
// run finds in the list.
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
	case e.Type == "idempotency_error":
		// An abandoned run may have used the key (see takeKey), and failed to write the marker. If we ended the refund
		// here, Stripe would have no record of the end, and a restore could revive the refund.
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
		// Stripe may have refused this request before looking at its key. An earlier request under the same key, such
		// as one that got a 500, could then still create the refund. Taking the key rules that out.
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

// abandon tries to end the refund by taking its idempotency key (see takeKey). If the key is already used, the refund
// has been sent and cannot be called off. abandon then repeats the request only to learn its outcome, from the response
// that Stripe replays.
func (r refundRun) abandon(ctx context.Context, intent *stripe.PaymentIntent) (*stripe.Refund, error) {
	err := r.takeKey(ctx)
	if errors.Is(err, errKeyUsed) {
		return r.send(ctx, intent) // the key is used, so Stripe only replays its response
	}
	if err != nil {
		return nil, err
	}
	return nil, r.failure("")
}

// end writes the ended marker, and only then returns the refund's Failure. refusal is the code with which the refund
// was refused, or "" if it was abandoned.
//
// After the failure is reported, the service may request a replacement. Without the marker, a restore could revive this
// refund, and both could succeed.
func (r refundRun) end(ctx context.Context, refusal string) error {
	if err := r.markEnded(ctx, refusal); err != nil {
		return err
	}
	return r.failure(refusal)
}

// mayStillBeCreated returns the error that makes a refund stuck until an operator consents to retry or abandon it.
func mayStillBeCreated(reason once.Reason, why string) error {
	return &once.StuckError{Reason: reason, OutcomeUnknown: true, NeedsConsent: true, Err: errors.New(why)}
}
