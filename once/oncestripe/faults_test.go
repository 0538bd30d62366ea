//go:build slow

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

// perform runs an action under env's faults, requires it to succeed, and returns the PaymentIntent's final state.
func perform(
	t *testing.T, env *oncetest.Env, base *stripe.PaymentIntentParams, act action,
) (*stripesim.Sim, *stripe.PaymentIntent) {
	t.Helper()
	sim := stripesim.Start(t)
	intent := createIntent(t, sim, base)
	env.Connect(sim)
	kind := newKind(env, sim, act)
	var key once.Key
	env.Do(func(ctx context.Context) (err error) {
		key, err = kind.Enqueue(ctx, env.Client, intent.ID, nil)
		return err
	})
	op, err := env.Client.Get(t.Context(), key)
	require.NoError(t, err)
	require.True(t, op.Succeeded(), op.Error)

	intent, err = sim.API.PaymentIntents.Get(intent.ID, nil)
	require.NoError(t, err)
	return sim, intent
}

func TestCharge_FindsAPaymentWithoutACustomer(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		since := env.Now().Add(-time.Minute)
		sim, _ := perform(t, env, paid, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
			_, err := c.Charge(ctx, op, Payment{
				ID: "inv_1", Amount: 500, Currency: "usd", PaymentMethod: "pm_card_visa", Since: since,
			})
			return err
		})
		require.Len(t, sim.Charges(), 2, "the existing payment and one more")
	})
}

func TestCapture_CapturesOnce(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		_, intent := perform(t, env, held, func(ctx context.Context, c *Client, op *once.Op, id string) error {
			_, err := c.Capture(ctx, op, CaptureParams{PaymentIntent: id, Amount: 1200})
			return err
		})
		require.EqualValues(t, 1200, intent.AmountReceived)
	})
}

func TestVoid_ReleasesTheAuthorization(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		_, intent := perform(t, env, held, func(ctx context.Context, c *Client, op *once.Op, id string) error {
			_, err := c.Void(ctx, op, id)
			return err
		})
		require.Equal(t, stripe.PaymentIntentStatusCanceled, intent.Status)
	})
}

func TestRefund_RefundsOnce(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		sim, _ := perform(t, env, paid, refund500)
		require.Len(t, sim.Refunds(), 1)
	})
}
