package jobs

import (
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// challenge runs jobs until the order's charge needs 3D Secure, and returns its PaymentIntent.
func (f *fixture) challenge(order orders.Order) *sdk.PaymentIntent {
	f.drain()
	charge := f.lastCharge(order)
	require.True(f.t, payments.RequiresAction(charge))
	return f.intent(charge.ProviderRef)
}

func (f *fixture) intent(id string) *sdk.PaymentIntent {
	pi, _, err := f.gateway.RetrieveIntent(f.ctx, id)
	require.NoError(f.t, err)
	return pi
}

// authenticate answers the challenge with "approve" or "fail", without returning to the shop.
func (f *fixture) authenticate(pi *sdk.PaymentIntent, result string) {
	resp, err := http.PostForm(stripe.ActionURL(pi), url.Values{"result": {result}, "stay": {"1"}})
	require.NoError(f.t, err)
	require.NoError(f.t, resp.Body.Close())
}

func stripeEvent(eventType, intent string) stripe.Event {
	return stripe.Event{
		ID: "evt_" + orders.NewToken(), Type: eventType, APIVersion: stripe.APIVersion,
		Object: intent, PaymentIntent: intent,
	}
}

func (f *fixture) timeOutAuthentication() {
	require.NoError(f.t, postgres.MakeClockMovable(f.ctx, f.pool))
	require.NoError(f.t, postgres.MoveClock(f.ctx, f.pool, 16*time.Minute))
	f.sweep()
}

func (f *fixture) requirePaidOnce() {
	f.t.Helper()
	f.drain()
	f.requireRows(1, `orders WHERE state = 'paid'`)
	f.requireEffects(totals{charges: 1, emails: 1})
}

// https://github.com/Payum/PayumBundle/issues/575, https://github.com/makerspace/makeradmin/issues/666
// https://github.com/getdokan/dokan/issues/2994
// https://github.com/woocommerce/woocommerce-gateway-stripe/issues/1302
func TestAuthentication_CompletesWithoutRedirect(t *testing.T) {
	t.Parallel()
	for name, notify := range map[string]func(f *fixture, intent string){
		"webhooks": func(f *fixture, intent string) {
			for _, event := range slices.Repeat([]string{"payment_intent.succeeded", "charge.succeeded"}, 3) {
				require.NoError(f.t, f.services.Events.Receive(f.ctx, stripeEvent(event, intent)))
			}
		},
		"reconciliation": func(f *fixture, _ string) {
			require.NoError(f.t, f.periodicTasks()["reconcile"].run(f.ctx))
		},
		"sweeper": func(f *fixture, _ string) { f.timeOutAuthentication() },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			pi := f.challenge(f.place(threeDSCard))
			f.requireEffects(totals{})

			f.authenticate(pi, "approve")
			notify(f, pi.ID)
			f.requirePaidOnce()
		})
	}
}
