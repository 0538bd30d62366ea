package payments

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/orders"
	"shop/internal/payments/stripe"
)

// Charge is the [once.Handler] for ChargeKind. It makes one attempt at a payment: it creates a PaymentIntent,
// checkpoints its ID, confirms it and records the result.
//
// A payment has a sequence of PaymentIntents, numbered by generation, of which at most one can still succeed. The
// create key depends only on the payment and the generation, and the generation advances only when Stripe shows that
// the current one cannot be paid. Whatever a restore erases, an attempt therefore reaches the paid PaymentIntent
// before it can create another. See docs/architecture.md.
func (s *Service) Charge(ctx context.Context, lease *once.Op) error {
	c, err := s.loadCharge(lease)
	if err != nil {
		return err
	}
	return c.handleError(ctx, c.run(ctx))
}

const (
	maxGenerationsPerLease = 25
	maxChargeSteps         = 3 // confirm, cancel after a decline, record
)

// errNextGeneration means that Stripe has shown that the current generation cannot be paid, and the attempt goes on.
var errNextGeneration = errors.New("the PaymentIntent must be replaced")

func (c *charge) run(ctx context.Context) error {
	if err := c.checkRetryBudget(c.lease); err != nil {
		return err
	}
	for range maxGenerationsPerLease {
		intent, err := c.create(ctx)
		if err == nil {
			err = c.pay(ctx, intent)
		}
		if !errors.Is(err, errNextGeneration) {
			return err
		}
		c.saved = chargeCheckpoint{Generation: c.saved.Generation, Search: c.saved.Search}
		if err := c.save(ctx); err != nil {
			return err
		}
	}
	return errNoProgress
}

// create returns the charge's PaymentIntent, or an earlier one that is paid or processing.
//
// A crash before the checkpoint leaves an unconfirmed PaymentIntent. Retrying with the same key returns it.
func (c *charge) create(ctx context.Context) (stripe.PaymentIntent, error) {
	if c.saved.Intent != "" {
		return c.resume(ctx, c.saved.Intent)
	}
	if intent, err := c.findEarlier(ctx); err != nil || intent.ID != "" {
		return intent, err
	}
	switch {
	case c.params.Method.token() == "":
		return stripe.PaymentIntent{}, failureNothingToAdopt
	case c.keyExpired(c.lease):
		return stripe.PaymentIntent{}, failureTimeout
	}

	intent, err := post(ctx, c.lease, func(ctx context.Context) (stripe.PaymentIntent, once.CallInfo, error) {
		return c.gateway.CreateIntent(ctx, c.params.CreateParams(c.saved.Generation))
	})
	if err != nil {
		return c.recoverCreate(ctx, intent, err)
	}
	return intent, c.checkpoint(ctx, intent)
}

// pay takes a PaymentIntent to a final status, or to one that it must wait for.
func (c *charge) pay(ctx context.Context, intent stripe.PaymentIntent) (err error) {
	for range maxChargeSteps {
		switch f := c.reasonToCancel(intent); {
		case f != nil:
			intent, err = c.cancel(ctx, f)
		case intent.Funded():
			return c.record(ctx, intent)
		case intent.Status == stripe.StatusRequiresAction:
			return c.waitForAuthentication(ctx)
		case intent.Unpaid():
			intent, err = c.confirm(ctx, intent)
		case intent.Status == stripe.StatusProcessing:
			return pollLater(ctx, c.lease)
		case intent.Status == stripe.StatusCanceled:
			return c.whyCanceled(intent)
		default:
			return markUnexpectedStatus(ctx, c.lease, intent)
		}
		if err != nil {
			return err
		}
	}
	return errNoProgress
}

// confirm charges the card. Only confirming moves money, and a PaymentIntent can succeed only once, even after Stripe
// has dropped the idempotency key.
//
// A crash after the call leaves a payment that only Stripe knows about. The next lease holder retrieves the
// checkpointed PaymentIntent and records it.
func (c *charge) confirm(ctx context.Context, intent stripe.PaymentIntent) (stripe.PaymentIntent, error) {
	confirmed, err := post(ctx, c.lease, func(ctx context.Context) (stripe.PaymentIntent, once.CallInfo, error) {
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
	if p.isAdditional() && c.saved.Adopted {
		// After a restore, the order's initial payment may still be waiting for its own adoption.
		order, err := orders.Get(ctx, c.pool, p.OrderID)
		if err != nil {
			return err
		}
		if order.State != orders.Paid {
			return pollLater(ctx, c.lease)
		}
	}

	result := ChargeResult{
		PaymentIntent: intent.ID, Charge: intent.Charge, Amount: p.Amount, Currency: p.Currency,
		Adopted: c.saved.Adopted,
	}
	if p.Capture == CaptureManual {
		result.Status = PaymentAuthorized
	}
	completion := once.Completion{Outcome: once.Succeeded, Result: result}
	return complete(ctx, c.lease, completion, func(ctx context.Context, tx pgx.Tx) error {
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
	return c.lease.Wait(ctx, once.WaitParams{
		After: remaining, Reason: ReasonRequiresAction, ExpectedUntil: c.saved.AuthenticateBy,
	})
}

// ChargeResult is the stored result of a charge.
type ChargeResult struct {
	PaymentIntent string `json:"payment_intent"`
	Charge        string `json:"charge,omitempty"`
	Amount        int64  `json:"amount"` // minor units
	Currency      string `json:"currency"`
	Status        string `json:"status,omitempty"` // PaymentAuthorized with manual capture, otherwise empty
	Adopted       bool   `json:"adopted,omitzero"` // an attempt that a restore has erased confirmed it

	// These are set if the attempt was unsuccessful.
	DeclineCode    string `json:"decline_code,omitempty"`
	NextGeneration int    `json:"next_generation,omitzero"` // where the next attempt starts
}

// charge is the state of a charge operation during one lease.
type charge struct {
	*Service
	lease  *once.Op
	params ChargeParams
	saved  chargeCheckpoint

	resumed  bool // an earlier attempt has reached Stripe
	canceled bool // this lease has canceled the PaymentIntent to end the attempt
}

// chargeCheckpoint is the state that a charge keeps between leases.
type chargeCheckpoint struct {
	Intent         string    `json:"payment_intent,omitzero"`  // the current PaymentIntent, if any
	Generation     int       `json:"generation"`               // the one to create, once Intent cannot be paid
	Adopted        bool      `json:"adopted,omitzero"`         // see ChargeResult
	Failure        *failure  `json:"failure,omitzero"`         // why the PaymentIntent is being canceled
	AuthenticateBy time.Time `json:"authenticate_by,omitzero"` // 3D Secure deadline
	Search         search    `json:"search,omitzero"`
}

func (s *Service) loadCharge(lease *once.Op) (*charge, error) {
	c := &charge{Service: s, lease: lease}
	if err := lease.DecodeParams(&c.params); err != nil {
		return nil, err
	}
	c.saved.Generation = cmp.Or(c.params.Generation, 1)
	return c, decodeCheckpoint(lease, &c.saved)
}

// checkpoint makes intent the charge's PaymentIntent. The payment's older ones are accounted for, so a later search
// can start from it.
func (c *charge) checkpoint(ctx context.Context, intent stripe.PaymentIntent) error {
	c.saved.Intent, c.saved.Search = intent.ID, search{From: intent.Created}
	c.advancePast(intent.Generation)
	return c.save(ctx)
}

func (c *charge) advancePast(generation int) {
	c.saved.Generation = max(c.saved.Generation, generation+1)
}

func (c *charge) save(ctx context.Context) error {
	return c.lease.SaveCheckpoint(ctx, once.Checkpoint{ProviderRef: c.saved.Intent, Data: c.saved})
}
