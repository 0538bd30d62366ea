package stripe

import (
	"context"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/platform/money"
)

// Dispute is a subset of https://docs.stripe.com/api/disputes/object.
type Dispute struct {
	ID            string
	Status        string // such as "needs_response" or "lost"
	Reason        string
	PaymentIntent string
	Amount        money.Money
	EvidenceDue   time.Time // zero if no response is possible
	Created       time.Time
	Refundable    bool // part of the payment can still be refunded
}

// Closed reports whether the dispute has been decided.
func (d Dispute) Closed() bool {
	switch d.Status {
	case "won", "lost", "warning_closed", "charge_refunded", "prevented":
		return true
	}
	return false
}

// AmountLost returns how much of the received amount the dispute has charged back. Exchange rates can make a full
// chargeback slightly smaller than the payment, so one within 5% that leaves nothing to refund counts as full.
func (d Dispute) AmountLost(received int64) int64 {
	switch {
	case d.Status != "lost":
		return 0
	case !d.Refundable && d.Amount.Amount >= received-received/20:
		return received
	}
	return d.Amount.Amount
}

// RetrieveDispute returns a dispute's current state.
func (g *Gateway) RetrieveDispute(ctx context.Context, id string) (dispute Dispute, call once.CallInfo, err error) {
	params := &sdk.DisputeParams{}
	call, err = g.requests.Send(ctx, "retrieve", &params.Params, func() (*sdk.APIResponse, error) {
		d, err := g.api.Disputes.Get(id, params)
		if err != nil {
			return nil, err
		}
		dispute = convertDispute(d)
		return d.LastResponse, nil
	})
	call.Result = dispute.Status
	return dispute, call, err
}

// Disputes calls fn for each of the account's disputes opened in r, newest first.
func (g *Gateway) Disputes(ctx context.Context, r Range, fn func(Dispute) error) error {
	return g.listDisputes(ctx, &sdk.DisputeListParams{CreatedRange: r.params()}, fn)
}

// DisputesOf calls fn for each of a PaymentIntent's disputes.
func (g *Gateway) DisputesOf(ctx context.Context, intent string, fn func(Dispute) error) error {
	return g.listDisputes(ctx, &sdk.DisputeListParams{PaymentIntent: &intent}, fn)
}

// AmountLost returns the sum of [Dispute.AmountLost] over a PaymentIntent's disputes.
func (g *Gateway) AmountLost(ctx context.Context, intent string, received int64) (lost int64, err error) {
	err = g.DisputesOf(ctx, intent, func(d Dispute) error {
		lost += d.AmountLost(received)
		return nil
	})
	return lost, err
}

func (g *Gateway) listDisputes(ctx context.Context, params *sdk.DisputeListParams, fn func(Dispute) error) error {
	_, err := pager[*sdk.Dispute]{
		gateway: g, params: &params.ListParams,
		list: func() *sdk.Iter { return g.api.Disputes.List(params).Iter },
		id:   func(d *sdk.Dispute) string { return d.ID },
	}.each(ctx, func(d *sdk.Dispute) error { return fn(convertDispute(d)) })
	return err
}

func convertDispute(d *sdk.Dispute) Dispute {
	out := Dispute{
		ID: d.ID, Status: string(d.Status), Reason: string(d.Reason), Created: time.Unix(d.Created, 0),
		Amount: money.Money{Amount: d.Amount, Currency: string(d.Currency)}, Refundable: d.IsChargeRefundable,
	}
	if d.PaymentIntent != nil {
		out.PaymentIntent = d.PaymentIntent.ID
	}
	if d.EvidenceDetails != nil && d.EvidenceDetails.DueBy != 0 {
		out.EvidenceDue = time.Unix(d.EvidenceDetails.DueBy, 0)
	}
	return out
}
