package stripe

import (
	"context"
	"fmt"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once"
)

// Refund is a subset of https://docs.stripe.com/api/refunds/object.
type Refund struct {
	ID            string
	Status        string
	Amount        int64
	Currency      string
	PaymentIntent string
	Operation     once.Key // from the metadata; empty if the shop did not create it
	Metadata      map[string]string
	Created       time.Time
	Failed        time.Time // when a failed refund's funds returned to the balance; set only in lists
}

// Unsuccessful reports whether the refund failed or was canceled. This can happen after it has succeeded.
func (r Refund) Unsuccessful() bool { return r.Status == StatusFailed || r.Status == StatusCanceled }

// TotalRefunded returns the sum of the refunds that have succeeded or are in progress.
func TotalRefunded(refunds []Refund) (total int64) {
	for _, r := range refunds {
		if !r.Unsuccessful() {
			total += r.Amount
		}
	}
	return total
}

// RetrieveRefund returns a refund's current state.
func (g *Gateway) RetrieveRefund(ctx context.Context, id string) (Refund, once.CallInfo, error) {
	r, call, err := g.requests.RetrieveRefund(ctx, id)
	if err != nil {
		return Refund{}, call, err
	}
	return ConvertRefund(r), call, nil
}

// Refunds calls fn for each refund created in r, newest first. It omits authorization reversals.
func (g *Gateway) Refunds(ctx context.Context, r Range, fn func(Refund) error) error {
	_, err := g.listRefunds(ctx, &sdk.RefundListParams{CreatedRange: r.params()}, fn)
	return err
}

// RefundsOf returns all refunds of a PaymentIntent, newest first. It omits authorization reversals.
func (g *Gateway) RefundsOf(ctx context.Context, intent string) (refunds []Refund, call once.CallInfo, err error) {
	call, err = g.listRefunds(ctx, &sdk.RefundListParams{PaymentIntent: &intent}, func(r Refund) error {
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
	ctx context.Context, params *sdk.RefundListParams, fn func(Refund) error,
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
		return fn(ConvertRefund(r))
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

// ConvertRefund converts stripe-go's type.
func ConvertRefund(r *sdk.Refund) Refund {
	out := Refund{
		ID: r.ID, Status: string(r.Status), Amount: r.Amount, Currency: string(r.Currency),
		Operation: once.Key(r.Metadata[MetadataOperation]), Metadata: r.Metadata,
		Created: time.Unix(r.Created, 0),
	}
	if r.PaymentIntent != nil {
		out.PaymentIntent = r.PaymentIntent.ID
	}
	if failure := r.FailureBalanceTransaction; failure != nil && failure.Created != 0 {
		out.Failed = time.Unix(failure.Created, 0)
	}
	return out
}
