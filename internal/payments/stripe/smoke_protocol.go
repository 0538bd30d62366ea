package stripe

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
)

// The checks in this file run the payment protocol from operations, as the shop does.

// smokeParams are the parameters of the smoke test's operations.
type smokeParams struct {
	ID string // of the operation

	Payment       string
	Since         time.Time
	Card, Token   string
	ManualCapture bool

	PaymentIntent string // to capture, void or refund
	Description   string // of a customer
}

type smokeKind = once.Kind[smokeParams, any]

func newSmokeKind(name string) smokeKind {
	return once.NewKind[smokeParams, any](name, func(p smokeParams) once.ID { return once.ID{"id": p.ID} })
}

var (
	smokeCharge  = newSmokeKind("smoke_charge")
	smokeCapture = newSmokeKind("smoke_capture")
	smokeVoid    = newSmokeKind("smoke_void")
	smokeRefund  = newSmokeKind("smoke_refund")
	smokeCreate  = newSmokeKind("smoke_create")
)

func handleSmokeKinds(ops *once.Client, client *oncestripe.Client) {
	smokeCharge.Handle(ops, func(ctx context.Context, op *once.Op, p smokeParams) (any, error) {
		_, err := client.Charge(ctx, op, oncestripe.Payment{
			ID: p.Payment, Since: p.Since, Amount: smokeAmount, Currency: "usd", Description: smokeDescription,
			ManualCapture: p.ManualCapture, PaymentMethod: p.Card, ConfirmationToken: p.Token,
			ReturnURL: "https://example.com/return",
		})
		return nil, err
	})
	smokeCapture.Handle(ops, func(ctx context.Context, op *once.Op, p smokeParams) (any, error) {
		params := oncestripe.CaptureParams{PaymentIntent: p.PaymentIntent, Amount: smokePartAmount}
		_, err := client.Capture(ctx, op, params)
		return nil, err
	})
	smokeVoid.Handle(ops, func(ctx context.Context, op *once.Op, p smokeParams) (any, error) {
		_, err := client.Void(ctx, op, p.PaymentIntent)
		return nil, err
	})
	smokeRefund.Handle(ops, func(ctx context.Context, op *once.Op, p smokeParams) (any, error) {
		params := oncestripe.RefundParams{PaymentIntent: p.PaymentIntent, Amount: smokePartAmount}
		_, err := client.Refund(ctx, op, params)
		return nil, err
	})
	smokeCreate.Handle(ops, func(ctx context.Context, op *once.Op, p smokeParams) (any, error) {
		_, err := client.Create(ctx, op, oncestripe.CreateParams{
			Name: "customer", APIVersion: sdk.APIVersion, Path: "/v1/customers", ListBy: "email",
			Params: oncestripe.Params{
				"email": strings.ToLower(p.Payment) + "@example.com", "description": p.Description,
			},
		})
		return nil, err
	})
}

func (s *smokeCheck) chargeToken(ctx context.Context) error {
	token, err := s.createToken(ctx, cardValid)
	if err != nil {
		return err
	}
	op, err := s.perform(ctx, smokeCharge, smokeParams{Token: token}, once.Succeeded)
	if err != nil {
		return err
	}
	return s.expectStatus(ctx, op.ProviderRef, sdk.PaymentIntentStatusSucceeded)
}

func (s *smokeCheck) chargeSecondCard(ctx context.Context) error {
	first, err := s.perform(ctx, smokeCharge, smokeParams{Card: cardDeclined}, once.Declined)
	if err != nil {
		return err
	}
	second, err := s.charge(ctx)
	if err != nil {
		return err
	}
	return errors.Join(
		s.expectStatus(ctx, first.ProviderRef, sdk.PaymentIntentStatusCanceled),
		s.expectStatus(ctx, second, sdk.PaymentIntentStatusSucceeded),
	)
}

// chargePaidPayment makes an attempt that knows nothing of the first, as after a restore.
func (s *smokeCheck) chargePaidPayment(ctx context.Context) error {
	first, err := s.charge(ctx)
	if err != nil {
		return err
	}
	second, err := s.charge(ctx)
	if err != nil {
		return err
	}
	return expect("the second attempt's PaymentIntent", second, first)
}

// abandon3DSecure stops at the redirect, because only a browser can complete it.
func (s *smokeCheck) abandon3DSecure(ctx context.Context) error {
	token, err := s.createToken(ctx, card3DSecure)
	if err != nil {
		return err
	}
	op, err := s.enqueue(ctx, smokeCharge, smokeParams{Token: token})
	if err != nil {
		return err
	}
	if op, err = s.run(ctx, op); err != nil {
		return err
	}
	if op.Reason != oncestripe.ReasonRequiresAction {
		return unexpectedState(op, "waiting for 3D Secure")
	}
	pi, _, err := s.gateway.RetrieveIntent(ctx, op.ProviderRef)
	if err != nil {
		return fmt.Errorf("retrieving %s: %w", op.ProviderRef, err)
	}
	if ActionURL(pi) == "" {
		return fmt.Errorf("%s has no redirect URL", pi.ID)
	}

	if err := s.abandon(ctx, op); err != nil {
		return err
	}
	return s.expectStatus(ctx, pi.ID, sdk.PaymentIntentStatusCanceled)
}

// capture also checks that the released remainder is not mistaken for a refund.
func (s *smokeCheck) capture(ctx context.Context) error {
	id, err := s.authorize(ctx)
	if err != nil {
		return err
	}
	if _, err := s.perform(ctx, smokeCapture, smokeParams{PaymentIntent: id}, once.Succeeded); err != nil {
		return err
	}
	return errors.Join(s.expectStatus(ctx, id, sdk.PaymentIntentStatusSucceeded), s.expectRefunded(ctx, id, 0))
}

func (s *smokeCheck) void(ctx context.Context) error {
	id, err := s.authorize(ctx)
	if err != nil {
		return err
	}
	if _, err := s.perform(ctx, smokeVoid, smokeParams{PaymentIntent: id}, once.Succeeded); err != nil {
		return err
	}
	return s.expectStatus(ctx, id, sdk.PaymentIntentStatusCanceled)
}

func (s *smokeCheck) refund(ctx context.Context) error {
	id, err := s.charge(ctx)
	if err != nil {
		return err
	}
	if _, err := s.perform(ctx, smokeRefund, smokeParams{PaymentIntent: id}, once.Succeeded); err != nil {
		return err
	}
	return s.expectRefunded(ctx, id, smokePartAmount)
}

// abandonRefund ends with the request of a worker that has run on after losing its lease.
func (s *smokeCheck) abandonRefund(ctx context.Context) error {
	id, err := s.charge(ctx)
	if err != nil {
		return err
	}
	op, err := s.enqueue(ctx, smokeRefund, smokeParams{PaymentIntent: id})
	if err != nil {
		return err
	}
	if err := s.abandon(ctx, op); err != nil {
		return err
	}
	late := s.createRefund(ctx, op.Key.Call("refund"), id, smokePartAmount)
	return errors.Join(
		expectError("a refund with the abandoned one's key", late, errorKeyConflict),
		s.expectRefunded(ctx, id, 0),
	)
}

// createCustomer repeats an operation after erasing it, as a restore would. The second has another description, with
// which Stripe would refuse the idempotency key, so only the lookup can return the customer.
func (s *smokeCheck) createCustomer(ctx context.Context) error {
	var ids []string
	for _, description := range []string{smokeDescription, smokeDescription + ", repeated"} {
		op, err := s.perform(ctx, smokeCreate, smokeParams{ID: s.payment, Description: description}, once.Succeeded)
		if op.ProviderRef != "" {
			s.customers[op.ProviderRef] = true
		}
		if err != nil {
			return err
		}
		ids = append(ids, op.ProviderRef)
		if _, err := s.commands.Purge(ctx, smokeCreate.Name(), 0, 1); err != nil {
			return err
		}
	}
	return expect("the second run's customer", ids[1], ids[0])
}

// createToken stands in for the Payment Element.
func (s *smokeCheck) createToken(ctx context.Context, card string) (id string, _ error) {
	params := &sdk.TestHelpersConfirmationTokenParams{PaymentMethod: &card}
	_, err := s.gateway.requests.Send(ctx, "smoke", &params.Params, func() (*sdk.APIResponse, error) {
		token, err := s.gateway.api.TestHelpersConfirmationTokens.New(params)
		id = token.ID
		return token.LastResponse, err
	})
	if err != nil {
		return "", fmt.Errorf("creating a ConfirmationToken: %w", err)
	}
	return id, nil
}

// charge pays the check's payment and returns the ID of its PaymentIntent.
func (s *smokeCheck) charge(ctx context.Context) (string, error) {
	op, err := s.perform(ctx, smokeCharge, smokeParams{Card: cardValid}, once.Succeeded)
	return op.ProviderRef, err
}

// authorize is like charge, with manual capture.
func (s *smokeCheck) authorize(ctx context.Context) (string, error) {
	op, err := s.perform(ctx, smokeCharge, smokeParams{Card: cardValid, ManualCapture: true}, once.Succeeded)
	if err != nil {
		return "", err
	}
	return op.ProviderRef, s.expectStatus(ctx, op.ProviderRef, sdk.PaymentIntentStatusRequiresCapture)
}

// perform enqueues and runs an operation, and returns an error unless it ends with the given outcome.
func (s *smokeCheck) perform(
	ctx context.Context, kind smokeKind, p smokeParams, want once.Outcome,
) (once.Operation, error) {
	op, err := s.enqueue(ctx, kind, p)
	if err != nil {
		return op, err
	}
	return s.finish(ctx, op, want)
}

func (s *smokeCheck) abandon(ctx context.Context, op once.Operation) error {
	if err := s.commands.Abandon(ctx, op, nil); err != nil {
		return err
	}
	_, err := s.finish(ctx, op, once.Canceled)
	return err
}

func (s *smokeCheck) enqueue(ctx context.Context, kind smokeKind, p smokeParams) (once.Operation, error) {
	p.ID, p.Payment, p.Since = cmp.Or(p.ID, rand.Text()), s.payment, s.since
	key, err := kind.Enqueue(ctx, s.ops, p, nil)
	if err != nil {
		return once.Operation{}, err
	}
	return s.ops.Get(ctx, key)
}

func (s *smokeCheck) finish(ctx context.Context, op once.Operation, want once.Outcome) (once.Operation, error) {
	op, err := s.run(ctx, op)
	if err == nil && op.Outcome != want {
		return op, unexpectedState(op, string(want))
	}
	return op, err
}

// run runs an operation once. Nothing is retried, so that every error from Stripe is reported.
func (s *smokeCheck) run(ctx context.Context, op once.Operation) (once.Operation, error) {
	op, err := s.ops.Run(ctx, op.Key, nil)
	if op.Kind == smokeCharge.Name() && op.ProviderRef != "" {
		s.intents[op.ProviderRef] = true
	}
	return op, err
}

func unexpectedState(op once.Operation, want string) error {
	return fmt.Errorf("%s is %s (%s%s), expected %s: %s", op.Kind, op.State, op.Outcome, op.Reason, want, op.Error)
}

func (s *smokeCheck) expectStatus(ctx context.Context, id string, want sdk.PaymentIntentStatus) error {
	pi, _, err := s.gateway.RetrieveIntent(ctx, id)
	if err != nil {
		return fmt.Errorf("retrieving %s: %w", id, err)
	}
	return expect("the status of "+id, pi.Status, want)
}

func (s *smokeCheck) expectRefunded(ctx context.Context, id string, want int64) error {
	refunds, _, err := s.gateway.RefundsOf(ctx, id)
	if err != nil {
		return fmt.Errorf("listing the refunds of %s: %w", id, err)
	}
	return expect("the total of the listed refunds of "+id, TotalRefunded(refunds), want)
}
