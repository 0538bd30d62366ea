// Package shared has what packages oncestripe and stripeshared both need, and services must not see.
package shared

import (
	"context"
	"errors"
	"net/http"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// Hooks is set by package oncestripe. Package stripeshared declares its methods.
var Hooks any

// Metadata keys that only the protocols read.
const (
	MetadataGeneration = "generation" // on a PaymentIntent: its position in the payment's sequence, from 1
	MetadataOperation  = "operation"  // on a refund: the key of the operation that created it
)

// History is what a caller knows of a payment's other attempts. Every field is optional.
type History struct {
	// Generation is Details.NextGeneration of the previous attempt. It saves requests, and skips a PaymentIntent that
	// was found to be fully refunded or disputed. It must not come from anywhere else.
	Generation int
	// SingleAttempt means that no other card will be tried, so any failed PaymentIntent of the payment is this one's.
	SingleAttempt bool
	// Known lists PaymentIntents of the payment that the caller has seen, for example in a webhook. They are adopted or
	// canceled like those that the search finds. If Generation is set, those of finished operations are skipped.
	Known []string
}

// Details says how a charge came by its PaymentIntent.
type Details struct {
	Adopted        bool // another attempt confirmed it, possibly one that a restore has erased
	Retrieved      bool // it was read back rather than just confirmed, so it may have been refunded or disputed
	NextGeneration int  // see History.Generation
}

// Diagnosis describes a failed request.
type Diagnosis struct {
	Cause        string // in plain words, without details of the request
	Throttled    bool   // the request was not sent
	Replayed     bool   // this is the stored response to an earlier request with the same key
	RateLimited  bool   // the account exceeded its rate limit
	Unauthorized bool   // Stripe rejected the API key
	Unavailable  bool   // there was no valid response, or a conflict or a server error
}

// Sender sends single requests.
type Sender interface {
	// Send sets the context and the account in params, and calls request, which must send one request with them. name
	// labels it on the timeline. After a 429, Send first waits up to 30 seconds for the request's turn.
	Send(
		ctx context.Context, name string, params *stripe.Params, request func() (*stripe.APIResponse, error),
	) (once.CallInfo, error)
}

// Page is one page of a list, newest first.
type Page[T any] struct {
	Items []T
	Next  string // the next page's cursor, which does not expire; empty on the last page
}

// ListPage returns the page after cursor of the list that list requests with params. Reading one page at a time gives
// each request its own timeout. The default page size is 100.
func ListPage[T any](
	ctx context.Context, r Sender, params *stripe.ListParams, cursor string,
	list func() *stripe.Iter, id func(T) string,
) (page Page[T], _ once.CallInfo, _ error) {
	params.Single, params.StartingAfter = true, nil
	if cursor != "" {
		params.StartingAfter = &cursor
	}
	if params.Limit == nil {
		params.Limit = stripe.Int64(100)
	}
	common := stripe.Params{StripeAccount: params.StripeAccount}
	call, err := r.Send(ctx, "find", &common, func() (*stripe.APIResponse, error) {
		params.Context, params.StripeAccount = common.Context, common.StripeAccount
		iter := list()
		for iter.Next() {
			item, ok := iter.Current().(T)
			if !ok {
				return nil, errors.New("the list has objects of another type")
			}
			page.Items = append(page.Items, item)
		}
		if len(page.Items) > 0 && iter.Meta().HasMore {
			page.Next = id(page.Items[len(page.Items)-1])
		}
		return &stripe.APIResponse{StatusCode: http.StatusOK}, iter.Err()
	})
	return page, call, err
}
