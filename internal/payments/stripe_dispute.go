package payments

import (
	"context"
	"time"

	"github.com/stripe/stripe-go/v76"

	"shop/internal/operations"
	"shop/internal/platform/money"
)

// ProviderDispute is what we need to know of Stripe's dispute.
type ProviderDispute struct {
	ID            string
	Status        string // Stripe's word, such as needs_response or lost
	Reason        string
	PaymentIntent string
	Amount        money.Money
	EvidenceDue   time.Time // when the merchant has to have answered; zero when nothing is to be answered
	Created       time.Time
	Refundable    bool // something of the payment can still be given back
}

// lostOver is what the provider has taken back of an amount that was received, in minor
// units. A dispute over all of it may be over a little less, since rates change, and
// leaves nothing to give back all the same.
func (d ProviderDispute) lostOver(received int64) int64 {
	switch {
	case d.Status != "lost":
		return 0
	case !d.Refundable && d.Amount.Amount >= received-received/20:
		return received
	}
	return d.Amount.Amount
}

// RetrieveDispute reads a dispute; it changes nothing and needs no key.
func (g *Gateway) RetrieveDispute(ctx context.Context, id string) (ProviderDispute, operations.Call, error) {
	params := &stripe.DisputeParams{}
	d, call, err := exchange(ctx, g, &params.Params, "retrieve", operations.CallKey{}, func() (*stripe.Dispute, error) {
		return g.api.Disputes.Get(id, params)
	})
	if err != nil {
		return ProviderDispute{}, call, err
	}
	call.Result = string(d.Status)
	answered(&call, d.LastResponse)
	return readDispute(d), call, nil
}

// Disputes gives each every dispute of the account that was opened since a moment; the
// zero time gives all there are.
func (g *Gateway) Disputes(ctx context.Context, since time.Time, each func(ProviderDispute) error) error {
	return g.disputes(ctx, since, time.Time{}, each)
}

// disputes gives each every dispute of the account that was opened from one moment
// until before another, the zero time being no end.
func (g *Gateway) disputes(ctx context.Context, since, until time.Time, each func(ProviderDispute) error) error {
	return g.listDisputes(ctx, &stripe.DisputeListParams{CreatedRange: madeBetween(since, until)}, each)
}

// lostOf is what of a PaymentIntent that received an amount the provider has taken back
// after disputes that were lost, in minor units.
func (g *Gateway) lostOf(ctx context.Context, intent string, received int64) (lost int64, err error) {
	err = g.listDisputes(ctx, &stripe.DisputeListParams{PaymentIntent: stripe.String(intent)}, func(d ProviderDispute) error {
		lost += d.lostOver(received)
		return nil
	})
	return lost, err
}

func (g *Gateway) listDisputes(ctx context.Context, params *stripe.DisputeListParams, each func(ProviderDispute) error) error {
	return eachListed(ctx, g, "disputes", &params.ListParams, func() ([]*stripe.Dispute, bool, error) {
		page := g.api.Disputes.List(params)
		if err := page.Err(); err != nil {
			return nil, false, err
		}
		return page.DisputeList().Data, page.DisputeList().HasMore, nil
	}, func(d *stripe.Dispute) (string, error) { return d.ID, each(readDispute(d)) })
}

func readDispute(d *stripe.Dispute) ProviderDispute {
	out := ProviderDispute{ID: d.ID, Status: string(d.Status), Reason: string(d.Reason), Created: time.Unix(d.Created, 0), Refundable: d.IsChargeRefundable,
		Amount: money.Money{Amount: d.Amount, Currency: string(d.Currency)}}
	if d.PaymentIntent != nil {
		out.PaymentIntent = d.PaymentIntent.ID
	}
	if d.EvidenceDetails != nil && d.EvidenceDetails.DueBy != 0 {
		out.EvidenceDue = time.Unix(d.EvidenceDetails.DueBy, 0)
	}
	return out
}
