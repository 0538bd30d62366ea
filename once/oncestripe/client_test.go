package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/onceadmin"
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
	p.Amount, p.Currency = stripe.Int64(1800), stripe.String("usd")
	p.PaymentMethod = cmp.Or(p.PaymentMethod, stripe.String("pm_card_visa"))
	p.PaymentMethodTypes = stripe.StringSlice([]string{"card"})
	intent, err := sim.API.PaymentIntents.New(&p)
	require.NoError(t, err)
	return intent
}

func newClient(sim *stripesim.Sim, config Config) *Client {
	config.URL, config.HTTPClient = sim.URL, cmp.Or(config.HTTPClient, sim.HTTPClient())
	return mustNew(sim.Key, NoInstallation, &config)
}

func mustNew(secretKey, installation string, config *Config) *Client {
	client, err := New(secretKey, installation, config)
	if err != nil {
		panic(err)
	}
	return client
}

func newKind(env *oncetest.Env, sim *stripesim.Sim, act action) once.Kind[string, any] {
	client := newClient(sim, Config{})
	kind := once.NewKind[string, any]("test", func(intent string) once.ID { return once.ID{"intent": intent} })
	kind.Handle(env.Client, func(ctx context.Context, op *once.Op, intent string) (any, error) {
		return nil, act(ctx, client, op, intent)
	})
	return kind
}

// scenario is one operation in an environment without generated faults.
type scenario struct {
	*oncetest.Env
	t      *testing.T
	sim    *stripesim.Sim
	intent string
	key    once.Key
}

func start(t *testing.T, intent *stripe.PaymentIntentParams, act action) *scenario {
	s := &scenario{Env: oncetest.New(t), t: t, sim: stripesim.Start(t)}
	s.Connect(s.sim)
	kind := newKind(s.Env, s.sim, act)
	s.intent = createIntent(t, s.sim, intent).ID
	var err error
	s.key, err = kind.Enqueue(t.Context(), s.Client, s.intent, nil)
	require.NoError(t, err)
	return s
}

func (s *scenario) run() once.Operation {
	s.t.Helper()
	op, err := s.Client.Driver().ForceRun(s.t.Context(), s.key, &once.RunOptions{Early: true})
	require.NoError(s.t, err)
	return op
}

func TestCharge_RefusesASecondPayment(t *testing.T) {
	t.Parallel()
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
	t.Parallel()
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

func TestAbandon_NeedsConsentAfterA500(t *testing.T) {
	for endpoint, act := range map[string]action{
		"POST /v1/payment_intents/{id}/capture": func(ctx context.Context, c *Client, op *once.Op, id string) error {
			_, err := c.Capture(ctx, op, CaptureParams{PaymentIntent: id, Amount: 1800})
			return err
		},
		"POST /v1/payment_intents/{id}/cancel": func(ctx context.Context, c *Client, op *once.Op, id string) error {
			_, err := c.Void(ctx, op, id)
			return err
		},
		"POST /v1/customers": func(ctx context.Context, c *Client, op *once.Op, _ string) error {
			_, err := c.Create(ctx, op, customer)
			return err
		},
	} {
		t.Run(endpoint, func(t *testing.T) {
			t.Parallel()
			s := start(t, held, act)
			s.sim.FailNext(endpoint, "error_500_without_effect")
			s.run()
			s.abandon()
			s.Drain()
			commands := onceadmin.NewCommands(s.Pool)
			require.ErrorIs(t, commands.Abandon(t.Context(), s.get(), nil), onceadmin.ErrNeedsConsent)
			require.NoError(t, commands.Abandon(t.Context(), s.get(), s.consent()))
			require.Equal(t, once.Canceled, s.run().Outcome)
		})
	}
}

func TestAbandon_WithConsentEndsACaptureOrVoidWhoseReadIsRefused(t *testing.T) {
	capture := func(ctx context.Context, c *Client, op *once.Op, id string) error {
		_, err := c.Capture(ctx, op, CaptureParams{PaymentIntent: id, Amount: 1800})
		return err
	}
	void := func(ctx context.Context, c *Client, op *once.Op, id string) error {
		_, err := c.Void(ctx, op, id)
		return err
	}
	for name, test := range map[string]struct {
		act       action
		hasEffect bool
	}{"capture": {capture, false}, "void": {void, false}, "captured earlier": {capture, true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			deleted := !test.hasEffect
			s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, id string) error {
				if deleted {
					id = "pi_deleted"
				}
				deleted = true
				return cmp.Or(test.act(ctx, c, op, id), errors.New("the handler fails after the effect"))
			})
			s.run()
			s.abandon()
			s.Drain()
			require.Equal(t, ReasonRequestRejected, s.get().Reason)

			op := s.operate(onceadmin.Commands.Abandon, s.consent())
			if test.hasEffect {
				require.Equal(t, once.Stuck, op.State)
			} else {
				require.Equal(t, once.Canceled, op.Outcome)
			}
		})
	}
}

func TestRefund_AbandonedBeforeItIsDueStaysEndedAfterARestore(t *testing.T) {
	t.Parallel()
	env, sim := oncetest.New(t), stripesim.Start(t)
	env.Connect(sim)
	kind := newKind(env, sim, refund500)
	due := &once.Options{RunAt: env.Now().AddDate(0, 0, 7)}
	key, err := kind.Enqueue(t.Context(), env.Client, createIntent(t, sim, paid).ID, due)
	require.NoError(t, err)
	backup := env.Backup()

	op, err := env.Client.Get(t.Context(), key)
	require.NoError(t, err)
	require.NoError(t, onceadmin.NewCommands(env.Pool).Abandon(t.Context(), op, nil))
	env.Drain()
	env.Restore(backup)
	env.Drain()
	require.Empty(t, sim.Refunds())
}

func TestClient_RefusesASecondCallThatWouldGetTheFirstResult(t *testing.T) {
	t.Parallel()
	charge := func(ctx context.Context, c *Client, op *once.Op, card string) error {
		_, err := c.Charge(ctx, op, Payment{
			ID: "inv_1", Amount: 500, Currency: "usd", PaymentMethod: card, Since: op.CreatedAt,
		})
		return err
	}
	capture := func(ctx context.Context, c *Client, op *once.Op, id string) error {
		_, err := c.Capture(ctx, op, CaptureParams{PaymentIntent: id, Amount: 400})
		return err
	}
	for name, s := range map[string]*scenario{
		"another card": start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
			_ = charge(ctx, c, op, declinedCard)
			return charge(ctx, c, op, goodCard)
		}),
		"capture": start(t, held, func(ctx context.Context, c *Client, op *once.Op, id string) error {
			return cmp.Or(capture(ctx, c, op, id), capture(ctx, c, op, id))
		}),
		"refund in a later run": start(t, paid, func(ctx context.Context, c *Client, op *once.Op, id string) error {
			_, err := c.Refund(ctx, op, RefundParams{PaymentIntent: id, Amount: 500, Remainder: op.Claims > 1})
			return cmp.Or(err, once.Snooze(0))
		}),
	} {
		s.Drain()
		op, err := s.Client.Get(t.Context(), s.key)
		require.NoError(t, err)
		require.Equal(t, once.ReasonInvalidParams, op.Reason, name)
	}
}

func TestNew_RequiresAnInstallation(t *testing.T) {
	_, err := New("sk_test_a", "", nil)
	require.ErrorContains(t, err, "the installation is empty")
	_, err = New("prod", "sk_test_a", nil)
	require.ErrorContains(t, err, "pass the API key first")
}

func TestNew_RefusesANegativeSyncRate(t *testing.T) {
	_, err := New("sk_test_a", "prod", &Config{SyncRate: -1})
	require.ErrorContains(t, err, "SyncRate is negative")
}

func TestDecide_SaysWhyAnOperationWaits(t *testing.T) {
	wait := func(op once.Operation, e *Error) (snooze *once.SnoozeError) {
		require.ErrorAs(t, Decide(&once.Op{Operation: op}, e), &snooze)
		return snooze
	}
	limited := &Error{responded: true, Status: 429}
	require.Equal(t, ReasonProviderBusy, wait(once.Operation{}, limited).Reason)
	require.Equal(t, once.ReasonOutcomeUnknown, wait(once.Operation{OutcomeUnknown: true}, limited).Reason)

	throttled := wait(once.Operation{}, Throttled(time.Hour, "the circuit is open"))
	require.Equal(t, ReasonProviderUnavailable, throttled.Reason)
	require.GreaterOrEqual(t, throttled.After, time.Hour)

	old := once.Operation{CreatedAt: time.Now().Add(-time.Hour), UpdatedAt: time.Now()}
	require.Less(t, wait(old, errPaced).After, 10*time.Second, "the pacer has already delayed the request")
}

// The values are those of version 0.3.0.
func TestNew_KeepsTheKeysMetadataAndScanOfAnInstallation(t *testing.T) {
	none := mustNew("sk_test_a", NoInstallation, nil)
	require.Equal(t, "k", *none.requests.keyed("k").IdempotencyKey)
	require.Empty(t, none.requests.metadata(nil, nil))
	require.Empty(t, none.Installation(), "the scope of its cursors")
	require.Equal(t, "63841a27f798f656", none.scope)

	prod := mustNew("sk_test_a", "prod", nil)
	require.Equal(t, "prod.k", *prod.requests.keyed("k").IdempotencyKey)
	require.Equal(t, map[string]string{"installation": "prod"}, prod.Connected("acct_1").requests.metadata(nil, nil))
	require.Equal(t, "d7642852fcefb5ef", prod.scope)
}
