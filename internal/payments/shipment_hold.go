package payments

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/oncestripe"
	"shop/internal/orders"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

const (
	typeInDoubt      = "payment-in-doubt" // the type of holdForDoubts' Conflict
	checkpointDoubts = "doubts"           // the IDs of the doubts for which a shipment was last held
)

// A doubt is a fact about an order's money that holds its shipment until an operator accepts it. Facts that nobody can
// accept, such as a dispute, are left to checkPaid.
type doubt struct {
	id   string // the same for the same fact
	text string // a sentence for the operator
}

// inspectPayments asks Stripe about an order's captured payments, whose events may be late or lost. It reports whether
// it skipped a payment that is only authorized: its capture finds out whether the authorization still stands.
func (s *Service) inspectPayments(ctx context.Context, orderID int64) (doubts []doubt, skipped bool, err error) {
	all, err := queryPayments(ctx, s.pool, "p.order_id = $1 ORDER BY p.id", orderID)
	if err != nil {
		return nil, false, err
	}
	for _, p := range all {
		switch p.State {
		case PaymentAuthorized:
			skipped = true
		case PaymentCaptured:
			found, err := s.inspectPayment(ctx, p)
			if err != nil {
				return nil, false, fmt.Errorf("checking payment %s: %w", p.PublicID, err)
			}
			doubts = append(doubts, found...)
		}
	}
	return doubts, skipped, nil
}

// inspectPayment records a payment's disputes and refunds, and returns the doubts that its PaymentIntent raises.
// It makes one request if the payment has neither.
func (s *Service) inspectPayment(ctx context.Context, p Payment) (doubts []doubt, err error) {
	pi, _, err := s.gateway.RetrieveIntent(ctx, p.ProviderRef)
	if oncestripe.IsNotFound(err) {
		return []doubt{{p.ProviderRef, fmt.Sprintf("Stripe cannot find %s.", p.ProviderRef)}}, nil
	}
	if err != nil {
		return nil, err
	}

	charge := stripe.LatestCharge(pi)
	if charge.Disputed {
		if err := s.SyncDispute(ctx, SyncRequest{PaymentIntent: p.ProviderRef}); err != nil {
			return nil, err
		}
	}
	if charge.AmountRefunded > 0 || p.Refunded.Amount > 0 {
		if err := s.syncRefundsForShipment(ctx, p); err != nil {
			return nil, err
		}
	}

	if received := (money.Money{Amount: pi.AmountReceived, Currency: string(pi.Currency)}); received != p.Amount {
		doubts = append(doubts, doubt{
			fmt.Sprintf("%s %d %s", p.ProviderRef, received.Amount, received.Currency),
			fmt.Sprintf("Stripe captured %s for %s, but %s is recorded.", received, p.ProviderRef, p.Amount),
		})
	}
	if f := charge.FraudDetails; f != nil && (f.UserReport == "fraudulent" || f.StripeReport == "fraudulent") {
		doubts = append(doubts, doubt{"fraud " + charge.ID, fmt.Sprintf("%s is reported as fraudulent.", charge.ID)})
	}
	if pi.Review != nil {
		text := fmt.Sprintf("Radar placed %s in review (%s).", p.ProviderRef, pi.Review.ID)
		doubts = append(doubts, doubt{pi.Review.ID, text})
	}
	return doubts, nil
}

// syncRefundsForShipment syncs a payment's refunds, except those whose operation is unfinished. They already count
// against the shipment, which need not wait for their lease.
func (s *Service) syncRefundsForShipment(ctx context.Context, p Payment) error {
	listed, _, err := s.gateway.RefundsOf(ctx, p.ProviderRef)
	if err != nil {
		return err
	}
	for _, remote := range slices.Backward(listed) {
		local, _, err := matchRefund(ctx, s.pool, p, remote)
		if err != nil {
			return err
		}
		if local.State == StateRequested && !local.pendingInStripe() {
			continue
		}
		if err := s.syncRefund(ctx, p, remote); err != nil {
			return err
		}
	}
	return nil
}

// loadAcceptedDoubts returns the IDs of the doubts for which a shipment was last held, if an operator has accepted them
// by requesting the shipment again.
//
// Otherwise it forgets them. This run may get stuck for another reason, and the next request would then accept doubts
// that the shipment no longer shows. A status check always forgets them, because a wake-up may have kept the previous
// run from getting stuck, and so from showing them to anyone.
func (s *Service) loadAcceptedDoubts(ctx context.Context, op *once.Op, orderID int64) (ids []string, err error) {
	if err := op.Load(checkpointDoubts, &ids); err != nil || len(ids) == 0 {
		return nil, err
	}
	order, err := orders.Get(ctx, s.pool, orderID)
	if err != nil {
		return nil, err
	}
	// A hold fails the shipment, and Retry leaves it failed. Only a new request changes its state.
	if order.Shipment.State == orders.ShipmentRequested && !op.IsStatusCheck() {
		return ids, nil
	}
	op.Store(checkpointDoubts, []string(nil))
	return nil, op.Save(ctx)
}

// recordedDoubts returns the doubts that an order's own records raise: a capture in Stripe that has left part of it
// unpaid, and each refund that nobody knew of when its shipment was first requested.
func recordedDoubts(ctx context.Context, tx pgx.Tx, order orders.Order, since time.Time) (doubts []doubt, _ error) {
	capture, found, err := queryCapture(ctx, tx, "c.order_id = $1 AND c.op_key IS NULL AND c.amount > 0", order.ID)
	if err != nil {
		return nil, err
	}
	if found && order.AmountCaptured.Amount < order.Total.Amount {
		text := fmt.Sprintf("Only %s of %s was captured in Stripe.", capture.Amount, order.Total)
		doubts = append(doubts, doubt{"capture " + capture.ID, text})
	}

	refunds, err := queryRefunds(ctx, tx, `
		r.order_id = $1 AND (r.op_key IS NULL OR r.requested_by = $3) AND r.state <> 'failed' AND r.created_at >= $2
		ORDER BY r.id`, order.ID, since, actorRecovery)
	for _, r := range refunds {
		doubts = append(doubts, doubt{r.PublicID, fmt.Sprintf("%s was refunded in Stripe (%s).", r.Amount, r.PublicID)})
	}
	return doubts, err
}

// holdForDoubts returns a Conflict of typeInDoubt unless accepted has the ID of each given and each recorded doubt.
// The caller has locked the order's payments.
func holdForDoubts(
	ctx context.Context, tx pgx.Tx, op *once.Op, orderID int64, doubts []doubt, accepted []string,
) error {
	order, err := orders.Get(ctx, tx, orderID)
	if err != nil {
		return err
	}
	recorded, err := recordedDoubts(ctx, tx, order, op.CreatedAt)
	if err != nil {
		return err
	}
	doubts = append(doubts, recorded...)
	if !slices.ContainsFunc(doubts, func(d doubt) bool { return !slices.Contains(accepted, d.id) }) {
		return nil
	}

	var ids, texts []string
	for _, d := range doubts {
		ids, texts = append(ids, d.id), append(texts, d.text)
	}
	op.Store(checkpointDoubts, ids)
	return apperr.New(apperr.Conflict, "The order is on hold. %s", strings.Join(texts, " ")).WithType(typeInDoubt)
}
