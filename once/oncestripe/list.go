package oncestripe

import (
	"context"
	"errors"
	"net/http"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// pageOf is one page of a list, newest first.
type pageOf[T any] struct {
	Items []T
	Next  string // the next page's cursor, which does not expire; empty on the last page
}

// listPage returns one page of a list: the page after cursor, or the first page if cursor is empty. The function list
// must request the list with params, which listPage fills in. Reading one page at a time gives each request its own
// timeout. The default page size is 100.
func listPage[T any](
	ctx context.Context, r Requests, params *stripe.ListParams, cursor string,
	list func() *stripe.Iter, id func(T) string,
) (page pageOf[T], _ once.CallInfo, _ error) {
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
