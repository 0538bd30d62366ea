package stripeshared

import (
	"context"

	"github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"once/oncestripe/internal/shared"
)

// Requests sends single requests, without the safeguards of [oncestripe.Client]. Use its reads for reconciliation, and
// its writes only in tests of Stripe's behavior.
//
// Each method also returns a description of the request for the timeline. A failed request is an [*oncestripe.Error].
type Requests interface {
	shared.Sender

	RetrieveIntent(ctx context.Context, id string) (*stripe.PaymentIntent, once.CallInfo, error)
	RetrieveRefund(ctx context.Context, id string) (*stripe.Refund, once.CallInfo, error)

	CreateIntent(
		ctx context.Context, p oncestripe.Payment, generation int,
	) (*stripe.PaymentIntent, once.CallInfo, error)
	ConfirmIntent(
		ctx context.Context, key, id string, p oncestripe.Payment,
	) (*stripe.PaymentIntent, once.CallInfo, error)
	CancelIntent(
		ctx context.Context, key, id string, reason stripe.PaymentIntentCancellationReason,
	) (*stripe.PaymentIntent, once.CallInfo, error)
	CaptureIntent(
		ctx context.Context, key string, p oncestripe.CaptureParams,
	) (*stripe.PaymentIntent, once.CallInfo, error)
	CreateRefund(
		ctx context.Context, key string, op once.Key, p oncestripe.RefundParams,
	) (*stripe.Refund, once.CallInfo, error)
}

// RequestsOf returns the single requests from which c's methods are built.
func RequestsOf(c *oncestripe.Client) Requests { return hooks.Requests(c).(Requests) }

// Page is one page of a list, newest first.
type Page[T any] = shared.Page[T]

// ListPage returns the page after cursor of the list that list requests with params. The default page size is 100.
func ListPage[T any](
	ctx context.Context, r Requests, params *stripe.ListParams, cursor string,
	list func() *stripe.Iter, id func(T) string,
) (Page[T], once.CallInfo, error) {
	return shared.ListPage(ctx, r, params, cursor, list, id)
}
