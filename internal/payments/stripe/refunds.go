package stripe

import (
	"context"
	"fmt"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once"
)

// Unsuccessful reports whether a refund failed or was canceled. This can happen after it has succeeded.
func Unsuccessful(r *sdk.Refund) bool {
	return r.Status == sdk.RefundStatusFailed || r.Status == sdk.RefundStatusCanceled
}

// OperationOf returns the key in a refund's metadata, or "" if the shop did not create it.
func OperationOf(r *sdk.Refund) once.Key { return once.Key(r.Metadata[MetadataOperation]) }

// FailedAt returns when a failed refund's funds returned to the balance. It is zero unless the refund was listed.
func FailedAt(r *sdk.Refund) time.Time {
	if r.FailureBalanceTransaction == nil || r.FailureBalanceTransaction.Created == 0 {
		return time.Time{}
	}
	return time.Unix(r.FailureBalanceTransaction.Created, 0)
}

// TotalRefunded returns the sum of the refunds that have succeeded or are in progress.
func TotalRefunded(refunds []*sdk.Refund) (total int64) {
	for _, r := range refunds {
		if !Unsuccessful(r) {
			total += r.Amount
		}
	}
	return total
}

// RetrieveRefund returns a refund's current state.
func (g *Gateway) RetrieveRefund(ctx context.Context, id string) (*sdk.Refund, once.CallInfo, error) {
	return g.requests.RetrieveRefund(ctx, id)
}

// Refunds calls fn for each refund created in r, newest first. It omits authorization reversals.
func (g *Gateway) Refunds(ctx context.Context, r Range, fn func(*sdk.Refund) error) error {
	_, err := g.listRefunds(ctx, &sdk.RefundListParams{CreatedRange: r.params()}, fn)
	return err
}

// RefundsOf returns all refunds of a PaymentIntent, newest first. It omits authorization reversals.
func (g *Gateway) RefundsOf(ctx context.Context, intent string) ([]*sdk.Refund, once.CallInfo, error) {
	var refunds []*sdk.Refund
	call, err := g.listRefunds(ctx, &sdk.RefundListParams{PaymentIntent: &intent}, func(r *sdk.Refund) error {
		refunds = append(refunds, r)
		return nil
	})
	if err != nil {
		return nil, call, err
	}
	call.Result = fmt.Sprintf("%d listed", len(refunds))
	return refunds, call, nil
}

func (g *Gateway) listRefunds(
	ctx context.Context, params *sdk.RefundListParams, fn func(*sdk.Refund) error,
) (once.CallInfo, error) {
	params.AddExpand("data.charge")
	params.AddExpand("data.balance_transaction")
	params.AddExpand("data.failure_balance_transaction")
	return pager[*sdk.Refund]{
		gateway: g, params: &params.ListParams,
		list: func() *sdk.Iter { return g.api.Refunds.List(params).Iter },
		id:   func(r *sdk.Refund) string { return r.ID },
	}.each(ctx, func(r *sdk.Refund) error {
		if isAuthorizationReversal(r) {
			return nil
		}
		return fn(r)
	})
}

// isAuthorizationReversal reports whether r only released uncaptured funds. APIVersion represents that as a refund.
func isAuthorizationReversal(r *sdk.Refund) bool {
	switch {
	case r.Charge == nil || r.Charge.Amount == 0: // not expanded
		return false
	case !r.Charge.Captured:
		return true
	case r.BalanceTransaction != nil:
		return r.BalanceTransaction.ReportingCategory == sdk.BalanceTransactionReportingCategoryPartialCaptureReversal
	}
	// Guess from the amount. A real refund mistaken here gets a balance transaction when it succeeds.
	return r.Amount == r.Charge.Amount-r.Charge.AmountCaptured && r.Metadata[MetadataOperation] == ""
}
