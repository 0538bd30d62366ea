package stripe

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"time"

	"once"
	"once/oncestripe"
)

const (
	// smokeInstallation is not the ID of any shop, so every shop on the account ignores the smoke test's objects.
	smokeInstallation = "smoke-test"
	smokeAmount       = 2000
	smokePartAmount   = 1200
)

// ErrNotTestKey means that [Smoke] refused to run.
var ErrNotTestKey = errors.New("the smoke test requires a test key")

// CheckAccess returns an error unless the API key can list every type of object that the shop reads.
func (g *Gateway) CheckAccess(ctx context.Context) error {
	now := Range{Since: time.Now()}
	err := g.PaymentIntents(ctx, now, func(PaymentIntent) error { return nil })
	if err != nil && oncestripe.AsError(err).Status != http.StatusForbidden {
		return err // not a missing permission, so the other requests would fail in the same way
	}
	return errors.Join(err,
		g.Refunds(ctx, now, func(Refund) error { return nil }),
		g.Disputes(ctx, now, func(Dispute) error { return nil }),
		g.Events(ctx, now, func(Event) error { return nil }),
	)
}

// Smoke tests the shop's assumptions about Stripe with test cards (https://docs.stripe.com/testing). The sequence runs
// independent scenarios and yields the name and result of each. It needs no database and ignores c.Installation.
func Smoke(ctx context.Context, c Config) (iter.Seq2[string, error], error) {
	if !strings.HasPrefix(c.SecretKey, "sk_test_") && !strings.HasPrefix(c.SecretKey, "rk_test_") {
		return nil, ErrNotTestKey
	}
	c.Installation = smokeInstallation
	gateway := NewGateway(c)

	return func(yield func(string, error) bool) {
		for _, scenario := range []struct {
			name string
			run  func(*smokePayment, context.Context) error
		}{
			{"Charge", (*smokePayment).charge},
			{"Replay", (*smokePayment).replay},
			{"Decline", (*smokePayment).decline},
			{"3D Secure redirect", (*smokePayment).redirect},
			{"Partial capture", (*smokePayment).capture},
			{"Refund", (*smokePayment).refund},
		} {
			payment := &smokePayment{gateway: gateway, key: once.Key(rand.Text())}
			err := scenario.run(payment, ctx)
			if !yield(scenario.name, errors.Join(err, payment.cleanUp(ctx))) {
				return
			}
		}
	}, nil
}

// smokePayment is the state of one scenario.
type smokePayment struct {
	gateway       *Gateway
	key           once.Key
	manualCapture bool

	id        string        // empty until the PaymentIntent is created
	confirmed PaymentIntent // the response to the last confirmation
	replayed  bool          // Stripe replayed both requests of the last call to pay
}

// pay creates and confirms a PaymentIntent. A second call uses the same idempotency keys.
func (p *smokePayment) pay(ctx context.Context, card, wantStatus string) error {
	payment := oncestripe.Payment{
		ID: string(p.key), Amount: smokeAmount, Currency: "usd", Description: "shop doctor --smoke",
		ManualCapture: p.manualCapture, PaymentMethod: card, ReturnURL: "https://example.com/return",
	}
	created, create, err := p.gateway.requests.CreateIntent(ctx, payment, 1)
	if err != nil {
		return fmt.Errorf("creating a PaymentIntent: %w", err)
	}
	p.id = created.ID

	confirmed, confirm, err := p.gateway.requests.ConfirmIntent(ctx, p.key.Call("confirm"), p.id, payment)
	if err != nil {
		return fmt.Errorf("confirming %s: %w", p.id, err)
	}
	p.confirmed, p.replayed = ConvertIntent(confirmed), create.Replayed && confirm.Replayed
	return p.expect("status", p.confirmed.Status, wantStatus)
}

func (p *smokePayment) charge(ctx context.Context) error {
	if err := p.pay(ctx, "pm_card_visa", StatusSucceeded); err != nil {
		return err
	}
	return p.expect("amount_received", p.confirmed.Received, int64(smokeAmount))
}

func (p *smokePayment) replay(ctx context.Context) error {
	if err := p.charge(ctx); err != nil {
		return err
	}
	first := p.confirmed
	if err := p.charge(ctx); err != nil {
		return err
	}
	return errors.Join(
		p.expect("latest_charge", p.confirmed.Charge, first.Charge),
		p.expect("Idempotent-Replayed", p.replayed, true),
	)
}

func (p *smokePayment) decline(ctx context.Context) error {
	err := p.pay(ctx, "pm_card_visa_chargeDeclinedInsufficientFunds", StatusRequiresPaymentMethod)
	switch {
	case err == nil:
		return fmt.Errorf("confirming %s returned no card error", p.id)
	case oncestripe.AsError(err).Class() != oncestripe.ClassDeclined:
		return err
	}
	return p.expect("decline_code", oncestripe.AsError(err).DeclineCode, "insufficient_funds")
}

func (p *smokePayment) redirect(ctx context.Context) error {
	err := p.pay(ctx, "pm_card_threeDSecure2Required", StatusRequiresAction)
	if err == nil && p.confirmed.ActionURL == "" {
		return fmt.Errorf("%s has no redirect URL", p.id)
	}
	return err
}

// capture also checks that the released remainder is not mistaken for a refund.
func (p *smokePayment) capture(ctx context.Context) error {
	p.manualCapture = true
	if err := p.pay(ctx, "pm_card_visa", StatusRequiresCapture); err != nil {
		return err
	}
	pi, _, err := p.gateway.requests.CaptureIntent(ctx, p.key.Call("capture"),
		oncestripe.CaptureParams{PaymentIntent: p.id, Amount: smokePartAmount})
	if err != nil {
		return fmt.Errorf("capturing %s: %w", p.id, err)
	}
	return errors.Join(
		p.expect("status", string(pi.Status), StatusSucceeded),
		p.expect("amount_received", pi.AmountReceived, int64(smokePartAmount)),
		p.expectRefunded(ctx, 0),
	)
}

// refund sends a partial refund twice. The payment is large enough for both, so only the key prevents a duplicate.
func (p *smokePayment) refund(ctx context.Context) error {
	if err := p.charge(ctx); err != nil {
		return err
	}
	params := oncestripe.RefundParams{PaymentIntent: p.id, Amount: smokeAmount / 4}
	for range 2 {
		if _, _, err := p.gateway.requests.CreateRefund(ctx, p.key.Call("refund"), p.key, params); err != nil {
			return fmt.Errorf("refunding %s: %w", p.id, err)
		}
	}
	return p.expectRefunded(ctx, params.Amount)
}

// cleanUp refunds or cancels the payment. A crash before it leaves a test payment that no shop reads.
func (p *smokePayment) cleanUp(ctx context.Context) error {
	if p.id == "" {
		return nil
	}
	pi, _, err := p.gateway.RetrieveIntent(ctx, p.id)
	switch {
	case pi.Status == StatusSucceeded:
		rest := oncestripe.RefundParams{PaymentIntent: p.id, Remainder: true}
		_, _, err = p.gateway.requests.CreateRefund(ctx, p.key.Call("refund-rest"), p.key, rest)
	case err == nil:
		_, _, err = p.gateway.requests.CancelIntent(ctx, p.key.Call("cancel"), p.id, "abandoned")
	}
	if err != nil {
		return fmt.Errorf("cleaning up %s: %w", p.id, err)
	}
	return nil
}

func (p *smokePayment) expectRefunded(ctx context.Context, want int64) error {
	refunds, _, err := p.gateway.RefundsOf(ctx, p.id)
	if err != nil {
		return fmt.Errorf("listing the refunds of %s: %w", p.id, err)
	}
	return p.expect("refund total", TotalRefunded(refunds), want)
}

func (p *smokePayment) expect(field string, got, want any) error {
	if got != want {
		return fmt.Errorf("%s: %s is %v, expected %v", p.id, field, got, want)
	}
	return nil
}
