package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// CaptureParams are the parameters of [Client.Capture].
type CaptureParams struct {
	PaymentIntent string
	Amount        int64             // at most the authorized amount; Stripe releases the rest
	Metadata      map[string]string // merged into the PaymentIntent's
	Extra         Params            // such as application_fee_amount or transfer_data[amount]
}

// Capture captures an authorization. It also succeeds if someone else, such as another operation, has already captured
// the same amount. Two operations can therefore succeed for one capture, so make sure that your OnCommit changes apply
// only once per PaymentIntent.
//
// If the authorization has ended in another way, such as by expiring, the error wraps a [*Failure]. The PaymentIntent
// is returned with that error, unless the Failure comes from Stripe's refusal of the capture request itself.
//
// Stripe captures or cancels a PaymentIntent at most once, whatever the idempotency key, and the PaymentIntent shows
// which happened. Capture and Void read it first, so they recover from a crash or a restore at any later time.
func (c *Client) Capture(ctx context.Context, op *once.Op, p CaptureParams) (Object, error) {
	return runStep(ctx, op, "capture of "+p.PaymentIntent, func() (Object, error) { return c.capture(ctx, op, p) })
}

func (c *Client) capture(ctx context.Context, op *once.Op, p CaptureParams) (Object, error) {
	if err := cmp.Or(p.Extra.check("capture"), checkFirstCall(op, "capture", p.PaymentIntent, p.Amount)); err != nil {
		return Object{}, err
	}
	invalid, metadata := c.checkMetadata(p.Metadata, nil), map[string]string{}
	maps.Copy(metadata, p.Metadata)
	metadata[metadataCapture], p.Metadata = string(op.Key), metadata

	intent, err := c.endAuthorization(ctx, op, p.PaymentIntent,
		func(ctx context.Context) (*stripe.PaymentIntent, once.CallInfo, error) {
			if invalid != nil {
				return nil, once.CallInfo{}, invalid
			}
			intent, call, err := c.requests.CaptureIntent(ctx, leaseKey(op, "capture"), p)
			if e := AsError(err); e != nil && (e.Code == "amount_too_large" || e.Code == "charge_expired_for_capture") {
				err = &Failure{Outcome: once.Failed, Code: e.Code, Detail: e.Error()}
			}
			return intent, call, err
		})
	if err == nil {
		err = markSettled(ctx, op, "capture", p.PaymentIntent, p.Amount)
	}
	if err != nil {
		return Object{}, err
	}
	return intentObject(intent), checkCaptured(op, intent, p.Amount)
}

// checkCaptured returns an error unless an authorization has ended with a capture of the amount.
func checkCaptured(op *once.Op, intent *stripe.PaymentIntent, amount int64) error {
	switch {
	case intent.Status != stripe.PaymentIntentStatusSucceeded:
		return endedOtherwise(op, intent)
	case intent.AmountReceived == amount:
		return nil
	case intent.Metadata[metadataCapture] == string(op.Key):
		return amountMismatch(intent.ID, intent.AmountReceived, intent.Currency, amount)
	}
	return endedOtherwise(op, intent)
}

// Void cancels an authorization. If the authorization has been captured, Void returns the PaymentIntent together with
// an error that wraps a [*Failure].
func (c *Client) Void(ctx context.Context, op *once.Op, paymentIntent string) (Object, error) {
	return runStep(ctx, op, returnStep(paymentIntent), func() (Object, error) { return c.void(ctx, op, paymentIntent) })
}

func (c *Client) void(ctx context.Context, op *once.Op, paymentIntent string) (Object, error) {
	intent, err := c.endAuthorization(ctx, op, paymentIntent,
		func(ctx context.Context) (*stripe.PaymentIntent, once.CallInfo, error) {
			const reason = stripe.PaymentIntentCancellationReasonAbandoned
			return c.requests.CancelIntent(ctx, leaseKey(op, "cancel"), paymentIntent, reason)
		})
	if err == nil && intent.Status != stripe.PaymentIntentStatusCanceled {
		err = endedOtherwise(op, intent)
	}
	return intentObject(intent), err
}

// endAuthorization sends a capture or void unless the authorization has ended. It returns a PaymentIntent that has
// succeeded or is canceled, or an error.
func (c *Client) endAuthorization(
	ctx context.Context, op *once.Op, id string,
	send func(context.Context) (*stripe.PaymentIntent, once.CallInfo, error),
) (*stripe.PaymentIntent, error) {
	if id == "" {
		return nil, invalidParams("a PaymentIntent ID is required")
	}
	intent, err := c.retrieve(ctx, op, id)
	if err != nil {
		return nil, op.Adapter().LookupFailed(Decide(op, err))
	}
	if intent.Status == stripe.PaymentIntentStatusRequiresCapture {
		if err := checkStillWanted(ctx, op); err != nil {
			return nil, err
		}
		intent, err = track(ctx, op, send)
		if needsRetrieve(err) {
			intent, err = c.retrieve(ctx, op, id)
		}
		if err != nil {
			return nil, Decide(op, err)
		}
	}
	if err := c.checkEnded(op, intent); err != nil {
		return nil, err
	}
	return intent, nil
}

// checkStillWanted returns an error if an operator has abandoned a capture or void. If an earlier request may still
// take effect, canceling the operation needs the operator's consent.
func checkStillWanted(ctx context.Context, op *once.Op) error {
	if err := prepareToSend(ctx, op); err != nil || !op.CancelRequested {
		return err
	}
	if !op.OutcomeUnknown || op.ConsentedAt != nil {
		return once.Cancel(errors.New("abandoned by an operator"))
	}
	return &once.StuckError{Reason: once.ReasonAbandoned, NeedsConsent: true, Err: errors.New(
		"abandoned, but Stripe may still carry out an earlier request; check its log, and then abandon it with " +
			"consent or retry it")}
}

// checkEnded returns an error unless a PaymentIntent is in a final status.
func (c *Client) checkEnded(op *once.Op, intent *stripe.PaymentIntent) error {
	switch intent.Status {
	case stripe.PaymentIntentStatusSucceeded, stripe.PaymentIntentStatusCanceled:
		return nil
	case stripe.PaymentIntentStatusRequiresCapture:
		return Decide(op, errNoProgress)
	case stripe.PaymentIntentStatusProcessing:
		return c.pollLater(op)
	}
	return unexpectedStatus(intent)
}

func endedOtherwise(op *once.Op, intent *stripe.PaymentIntent) error {
	detail := fmt.Sprintf("the authorization has already ended: %s is %s", intent.ID, intent.Status)
	return Decide(op, &Failure{Outcome: once.Failed, Code: "authorization_ended", Detail: detail})
}
