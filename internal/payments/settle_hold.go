package payments

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/platform/money"
)

// authorized enters the hold that the bank has agreed to. Nothing is taken, and
// the order says so; what becomes of the hold is another operation's business.
func (c charge) authorized(ctx context.Context, pi PaymentIntent) error {
	if c.params.Capture != CaptureManual {
		return c.ops.Stick(ctx, c.lease, fmt.Sprintf("the PaymentIntent %s waits for a capture that nobody asked for", pi.ID), false)
	}
	if pi.Capturable != c.params.Amount || pi.Currency != c.params.Currency {
		return c.mismatched(ctx, pi, pi.Capturable)
	}
	return c.hold(ctx, pi, false)
}

// hold completes the charge with a hold, and with it the review of one that did not
// look right before. When it is known to have ended already, it is looked at again in
// the same breath.
func (c charge) hold(ctx context.Context, pi PaymentIntent, ended bool) error {
	return c.ops.Complete(ctx, c.lease, c.completion(pi, paymentAuthorized, c.params.Amount), func(ctx context.Context, tx pgx.Tx) error {
		if err := insertPayment(ctx, tx, c.lease.Key, c.params, pi, paymentAuthorized); err != nil {
			return err
		}
		if err := settleReview(ctx, tx, pi.ID); err != nil {
			return err
		}
		if err := c.orders.MarkAuthorized(ctx, tx, c.params.OrderID); err != nil || !ended {
			return err
		}
		return noteHold(ctx, tx, c.params.OrderID, pi.ID)
	})
}

// mismatched stops a charge whose PaymentIntent is not over what the order owes.
// The order is never paid by it: a person has to look, at the evidence that is
// entered with it. When all of it has been given back at the provider, the
// attempt is over and another one may follow.
func (c charge) mismatched(ctx context.Context, pi PaymentIntent, got int64) error {
	back, err := c.givenBack(ctx, pi)
	if err != nil {
		return c.refused(ctx, err)
	}
	if back >= pi.Received && back > 0 {
		return c.over(ctx, ending{Outcome: operations.Canceled, DeclineCode: "amount_mismatch",
			Problem: fmt.Sprintf("the PaymentIntent %s was over %d %s, and all of it went back at the provider", pi.ID, got, pi.Currency),
			Reason:  "The payment did not match your order and was given back in full."})
	}
	problem := fmt.Sprintf("the PaymentIntent %s is over %d %s, and %d %s was asked for", pi.ID, got, pi.Currency, c.params.Amount, c.params.Currency)
	return c.ops.StickWith(ctx, c.lease, problem, false, func(ctx context.Context, tx pgx.Tx) error {
		return c.enterReview(ctx, tx, pi, got, problem)
	})
}

// givenBack is what of a PaymentIntent has gone back, in minor units.
func (c charge) givenBack(ctx context.Context, pi PaymentIntent) (back int64, err error) {
	if pi.Received == 0 {
		return 0, nil
	}
	err = c.send(ctx, func(ctx context.Context) (string, operations.Call, error) {
		refunds, call, err := c.gateway.RefundsOf(ctx, pi.ID)
		for _, r := range refunds {
			if r.Status == "succeeded" {
				back += r.Amount
			}
		}
		return "", call, err
	})
	if err != nil || back == pi.Received {
		return back, err
	}
	lost, err := c.gateway.lostOf(ctx, pi.ID, pi.Received)
	return back + lost, err
}

func (c charge) enterReview(ctx context.Context, tx pgx.Tx, pi PaymentIntent, got int64, note string) error {
	if err := insertReview(ctx, tx, Review{Intent: pi.ID, OrderID: c.params.OrderID, OpKey: c.lease.Key, Note: note,
		Expected: money.Money{Amount: c.params.Amount, Currency: c.params.Currency}, Received: money.Money{Amount: got, Currency: pi.Currency}}); err != nil {
		return err
	}
	return c.orders.MarkNeedsReview(ctx, tx, c.params.OrderID)
}
