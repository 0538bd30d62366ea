package payments

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/payments/stripe"
)

// Charge is the [operations.Handler] for ChargeKind. It creates a PaymentIntent, checkpoints its ID, confirms it and
// records the result.
//
// Creating and confirming are separate calls because only confirming moves money, and a PaymentIntent can succeed
// only once. After the checkpoint, no retry can charge twice, even if Stripe has dropped the idempotency key.
func (s *Service) Charge(ctx context.Context, lease *operations.Lease) error {
	c, err := s.loadCharge(lease)
	if err != nil {
		return err
	}
	if err := c.run(ctx); err != nil {
		return c.handleError(ctx, err)
	}
	return nil
}

// maxChargeSteps is the longest path through run: confirm, cancel after a decline, record.
const maxChargeSteps = 3

func (c *charge) run(ctx context.Context) error {
	intent, err := c.create(ctx)
	for step := 0; err == nil && step < maxChargeSteps; step++ {
		if f := c.reasonToCancel(intent); f != nil {
			intent, err = c.cancel(ctx, f)
			continue
		}
		switch intent.Status {
		case stripe.StatusRequiresPaymentMethod, stripe.StatusRequiresConfirmation:
			intent, err = c.confirm(ctx, intent)
		case stripe.StatusSucceeded, stripe.StatusRequiresCapture:
			return c.record(ctx, intent)
		case stripe.StatusRequiresAction:
			return c.waitForAuthentication(ctx)
		case stripe.StatusProcessing:
			return pollLater(ctx, c.lease)
		case stripe.StatusCanceled:
			return c.recordFailure(ctx, c.whyCanceled(intent))
		default:
			return markUnexpectedStatus(ctx, c.lease, intent)
		}
	}
	return cmp.Or(err, errNoProgress)
}

// create returns the charge's PaymentIntent, with its ID checkpointed.
//
// A crash before the checkpoint leaves an unconfirmed PaymentIntent. Retrying with the same key returns it.
func (c *charge) create(ctx context.Context) (stripe.PaymentIntent, error) {
	if intent, err := c.findExisting(ctx); err != nil || intent.ID != "" {
		return intent, err
	}
	intent, err := post(ctx, c.lease, func(ctx context.Context) (stripe.PaymentIntent, operations.Call, error) {
		return c.gateway.CreateIntent(ctx, c.lease.Key, c.params.CreateParams())
	})
	if err != nil {
		return c.recoverCreate(ctx, intent, err)
	}
	return intent, c.lease.SaveCheckpoint(ctx, operations.Checkpoint{ProviderRef: intent.ID})
}

// confirm charges the card.
//
// A crash after the call leaves a payment that only Stripe knows about. The next lease holder retrieves the
// checkpointed PaymentIntent and records it.
func (c *charge) confirm(ctx context.Context, intent stripe.PaymentIntent) (stripe.PaymentIntent, error) {
	if c.confirmSent {
		return intent, cmp.Or(c.confirmErr, errNoProgress)
	}
	c.confirmSent = true
	confirmed, err := post(ctx, c.lease, func(ctx context.Context) (stripe.PaymentIntent, operations.Call, error) {
		return c.gateway.ConfirmIntent(ctx, c.lease.Key, c.params.ConfirmParams(intent.ID))
	})
	if err != nil {
		return c.recoverConfirm(ctx, intent, err)
	}
	return confirmed, nil
}

// record commits the operation's result, the payment, the order's new state and the outbox message in one
// transaction, under the fencing token.
func (c *charge) record(ctx context.Context, intent stripe.PaymentIntent) error {
	p := c.params
	if !p.paidBy(intent) {
		return c.handleMismatch(ctx, intent)
	}

	result := ChargeResult{PaymentIntent: intent.ID, Charge: intent.Charge, Amount: p.Amount, Currency: p.Currency}
	if p.Capture == CaptureManual {
		result.Status = PaymentAuthorized
	}
	completion := operations.Completion{Outcome: operations.Succeeded, Result: result}
	return c.lease.Complete(ctx, completion, func(ctx context.Context, tx pgx.Tx) error {
		if err := insertPayment(ctx, tx, c.lease.Key, p, intent.ID); err != nil {
			return err
		}
		if err := c.catchUp(ctx, tx, intent); err != nil {
			return err
		}
		switch {
		case p.isAdditional():
			return c.recordAdditionalCharge(ctx, tx, c.lease.Key, p)
		case p.Capture == CaptureManual:
			return c.orders.MarkAuthorized(ctx, tx, p.OrderID)
		default:
			return c.orders.MarkPaid(ctx, tx, p.OrderID, p.Amount)
		}
	})
}

// waitForAuthentication waits until a status check or the deadline, which starts when 3D Secure is first requested.
func (c *charge) waitForAuthentication(ctx context.Context) error {
	if c.saved.AuthenticateBy.IsZero() {
		c.saved.AuthenticateBy = c.lease.UpdatedAt.Add(c.policy.AuthenticationTimeout)
		if err := c.save(ctx); err != nil {
			return err
		}
	}
	remaining := c.saved.AuthenticateBy.Sub(c.lease.UpdatedAt)
	return c.lease.Wait(ctx, operations.WaitParams{
		After: remaining, Reason: ReasonRequiresAction, ExpectedUntil: c.saved.AuthenticateBy,
	})
}

// ChargeResult is the stored result of a charge.
type ChargeResult struct {
	PaymentIntent string `json:"payment_intent"`
	Charge        string `json:"charge,omitempty"`
	Amount        int64  `json:"amount"` // minor units
	Currency      string `json:"currency"`
	DeclineCode   string `json:"decline_code,omitempty"`
	Status        string `json:"status,omitempty"` // PaymentAuthorized with manual capture, otherwise empty
}

// charge is the state of a charge operation during one lease.
type charge struct {
	*Service
	lease   *operations.Lease
	params  ChargeParams
	saved   chargeCheckpoint
	history chargeHistory

	resumed     bool // an earlier attempt has reached Stripe
	confirmSent bool // confirm and cancel are each sent at most once per lease
	cancelSent  bool
	confirmErr  error // why Stripe refused to confirm
}

// chargeCheckpoint is the state that a charge keeps between leases, in addition to the PaymentIntent's ID.
type chargeCheckpoint struct {
	Failure        *failure  `json:"failure,omitzero"`         // why the PaymentIntent is being canceled
	AuthenticateBy time.Time `json:"authenticate_by,omitzero"` // 3D Secure deadline
	SearchCursor   string    `json:"search_cursor,omitzero"`   // position of an unfinished search
	SearchStarted  time.Time `json:"search_started,omitzero"`
}

func (s *Service) loadCharge(lease *operations.Lease) (*charge, error) {
	c := &charge{Service: s, lease: lease}
	return c, cmp.Or(lease.DecodeParams(&c.params), decodeCheckpoint(lease, &c.saved))
}

func (c *charge) save(ctx context.Context) error {
	return c.lease.SaveCheckpoint(ctx, operations.Checkpoint{Data: c.saved})
}
