package oncestripe

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/oncetest"
	"once/stripesim"
)

// action performs an operation's effect. intent is a PaymentIntent for $18 that existed before the operation.
type action func(ctx context.Context, c *Client, op *once.Op, intent string) error

var (
	paid = &stripe.PaymentIntentParams{Confirm: stripe.Bool(true)}
	held = &stripe.PaymentIntentParams{Confirm: stripe.Bool(true), CaptureMethod: stripe.String("manual")}
)

func createIntent(t *testing.T, sim *stripesim.Sim, base *stripe.PaymentIntentParams) *stripe.PaymentIntent {
	t.Helper()
	p := *base
	p.Amount, p.Currency, p.PaymentMethod = stripe.Int64(1800), stripe.String("usd"), stripe.String("pm_card_visa")
	p.PaymentMethodTypes = stripe.StringSlice([]string{"card"})
	intent, err := sim.API.PaymentIntents.New(&p)
	require.NoError(t, err)
	return intent
}

func newKind(env *oncetest.Env, sim *stripesim.Sim, act action) once.Kind[string, any] {
	client := New(sim.API, nil)
	kind := once.NewKind[string, any]("test", func(intent string) once.ID { return once.ID{"intent": intent} })
	kind.Handle(env.Client, func(ctx context.Context, op *once.Op, intent string) (any, error) {
		return nil, act(ctx, client, op, intent)
	})
	return kind
}

// scenario is one operation in an environment without generated faults.
type scenario struct {
	*oncetest.Env
	t   *testing.T
	sim *stripesim.Sim
	key once.Key
}

func start(t *testing.T, intent *stripe.PaymentIntentParams, act action) *scenario {
	s := &scenario{Env: oncetest.New(t), t: t, sim: stripesim.Start(t)}
	s.Connect(s.sim)
	kind := newKind(s.Env, s.sim, act)
	var err error
	s.key, err = kind.Enqueue(t.Context(), s.Client, createIntent(t, s.sim, intent).ID, nil)
	require.NoError(t, err)
	return s
}

func (s *scenario) run() once.Operation {
	s.t.Helper()
	op, err := s.Client.Run(s.t.Context(), s.key, &once.RunOptions{Force: true, Early: true})
	require.NoError(s.t, err)
	return op
}

func TestCharge_RefusesASecondPayment(t *testing.T) {
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) (err error) {
		for _, id := range []string{"inv_1", "inv_2"} {
			_, err = c.Charge(ctx, op, Payment{
				ID: id, Amount: 500, Currency: "usd", PaymentMethod: "pm_card_visa", Since: op.CreatedAt,
			})
		}
		return err
	})
	require.Equal(t, once.ReasonInvalidParams, s.run().Reason)
}

func TestCapture_ContinuesOnceTheCardIsAuthorized(t *testing.T) {
	var intent string
	unconfirmed := &stripe.PaymentIntentParams{CaptureMethod: stripe.String("manual")}
	s := start(t, unconfirmed, func(ctx context.Context, c *Client, op *once.Op, id string) error {
		intent = id
		_, err := c.Capture(ctx, op, CaptureParams{PaymentIntent: id, Amount: 1800})
		return err
	})
	require.Equal(t, ReasonUnexpectedStatus, s.run().Reason)

	_, err := s.sim.API.PaymentIntents.Confirm(intent, nil)
	require.NoError(t, err)
	require.True(t, s.run().Succeeded())
}

func refund500(ctx context.Context, c *Client, op *once.Op, id string) error {
	_, err := c.Refund(ctx, op, RefundParams{PaymentIntent: id, Amount: 500})
	return err
}

func TestRefund_OutcomeIsUnknownIfTheSDKRetried(t *testing.T) {
	for _, lastTry := range []string{"rate_limit", "permission_denied"} {
		s := start(t, paid, refund500)
		s.sim.API.Refunds.B.SetMaxNetworkRetries(1)
		s.sim.FailNext("POST /v1/refunds", "drop_before") // to the client, this request may still be on its way
		s.sim.FailNext("POST /v1/refunds", lastTry)
		require.True(t, s.run().OutcomeUnknown, lastTry)

		s.sim.Advance(48 * time.Hour)
		require.Equal(t, ReasonServerError, s.run().Reason, "the marker must stay")
	}
}

// After an upgrade, only these keep a refund that Stripe may still create from being sent twice.
func TestRefund_KeyAndMarkerNeverChange(t *testing.T) {
	s := start(t, paid, refund500)
	s.sim.FailNext("POST /v1/refunds", "error_500_without_effect")
	s.run()

	intents := s.sim.API.PaymentIntents.List(nil)
	require.True(t, intents.Next())
	intent, key := intents.PaymentIntent(), string(s.key)
	require.Regexp(t, `^\d{10} `+key+`$`, intent.Metadata["refund_sent_"+key[:24]])
	_, err := s.sim.API.Refunds.New(&stripe.RefundParams{
		Params: stripe.Params{IdempotencyKey: stripe.String(key + ":refund")}, PaymentIntent: &intent.ID,
	})
	require.ErrorContains(t, err, "idempotency_error")
}
