package stripe

import (
	"context"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once"
)

// EvidenceDue returns the deadline for responding to a dispute. It is zero if no response is possible.
func EvidenceDue(d *sdk.Dispute) time.Time {
	if d.EvidenceDetails == nil || d.EvidenceDetails.DueBy == 0 {
		return time.Time{}
	}
	return time.Unix(d.EvidenceDetails.DueBy, 0)
}

// ChargedBack returns how much of the received amount a lost dispute has taken. Exchange rates can make a full
// chargeback slightly smaller than the payment, so one within 5% that leaves nothing to refund counts as full.
func ChargedBack(d *sdk.Dispute, received int64) int64 {
	switch {
	case d.Status != sdk.DisputeStatusLost:
		return 0
	case !d.IsChargeRefundable && d.Amount >= received-received/20:
		return received
	}
	return d.Amount
}

// RetrieveDispute returns a dispute's current state.
func (g *Gateway) RetrieveDispute(ctx context.Context, id string) (d *sdk.Dispute, call once.CallInfo, err error) {
	params := &sdk.DisputeParams{}
	call, err = g.requests.Send(ctx, "retrieve", &params.Params, func() (_ *sdk.APIResponse, err error) {
		if d, err = g.api.Disputes.Get(id, params); err != nil {
			return nil, err
		}
		return d.LastResponse, nil
	})
	if err != nil {
		return nil, call, err
	}
	call.Result = string(d.Status)
	return d, call, nil
}

// Disputes calls fn for each of the account's disputes opened in r, newest first.
func (g *Gateway) Disputes(ctx context.Context, r Range, fn func(*sdk.Dispute) error) error {
	return g.listDisputes(ctx, &sdk.DisputeListParams{CreatedRange: r.params()}, fn)
}

// DisputesOf calls fn for each of a PaymentIntent's disputes.
func (g *Gateway) DisputesOf(ctx context.Context, intent string, fn func(*sdk.Dispute) error) error {
	return g.listDisputes(ctx, &sdk.DisputeListParams{PaymentIntent: &intent}, fn)
}

// AmountLost returns how much of the received amount a PaymentIntent's disputes have charged back.
func (g *Gateway) AmountLost(ctx context.Context, intent string, received int64) (lost int64, err error) {
	err = g.DisputesOf(ctx, intent, func(d *sdk.Dispute) error {
		lost += ChargedBack(d, received)
		return nil
	})
	return lost, err
}

func (g *Gateway) listDisputes(ctx context.Context, params *sdk.DisputeListParams, fn func(*sdk.Dispute) error) error {
	_, err := pager[*sdk.Dispute]{
		gateway: g, params: &params.ListParams,
		list: func() *sdk.Iter { return g.api.Disputes.List(params).Iter },
		id:   func(d *sdk.Dispute) string { return d.ID },
	}.each(ctx, fn)
	return err
}
