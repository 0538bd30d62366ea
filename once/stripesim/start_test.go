package stripesim_test

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/webhook"

	"once/stripesim"
)

func TestStartControlsFaultsClockAndLedger(t *testing.T) {
	s := stripesim.Start(t)
	pay := func() (*stripe.PaymentIntent, error) {
		return s.API.PaymentIntents.New(&stripe.PaymentIntentParams{
			Params: stripe.Params{IdempotencyKey: stripe.String("pay")},
			Amount: stripe.Int64(2500), Currency: stripe.String("usd"), Confirm: stripe.Bool(true),
			PaymentMethod: stripe.String("pm_card_visa"), PaymentMethodTypes: stripe.StringSlice([]string{"card"}),
		})
	}

	s.FailNext("POST /v1/payment_intents", "drop_after")
	_, err := pay()
	require.Error(t, err)
	require.Equal(t, 1, s.Faults()[0].Hits)
	intent, err := pay()
	require.NoError(t, err)
	require.Len(t, s.Charges(), 1)

	s.Inject(stripesim.FaultRule{Kind: "unauthorized"})
	s.ClearFaults()
	_, err = s.API.Refunds.New(&stripe.RefundParams{PaymentIntent: &intent.ID, Amount: stripe.Int64(500)})
	require.NoError(t, err)
	require.EqualValues(t, 500, s.Refunds()[0].Amount)

	s.Advance(13 * time.Hour)
	s.Advance(12 * time.Hour)
	_, err = pay()
	require.NoError(t, err)
	require.Len(t, s.Charges(), 2, "the key has expired")
}

func TestStartFinishes3DSecureAndDeliversEachEventOnce(t *testing.T) {
	s := stripesim.Start(t)
	challenge := func(account string) *stripe.PaymentIntent {
		intent, err := s.API.PaymentIntents.New(&stripe.PaymentIntentParams{
			Params: stripe.Params{StripeAccount: &account},
			Amount: stripe.Int64(2500), Currency: stripe.String("usd"), Confirm: stripe.Bool(true),
			PaymentMethod: stripe.String("pm_card_threeDSecure2Required"), ReturnURL: stripe.String(returnURL),
		})
		require.NoError(t, err)
		return intent
	}
	deliver := func() (events []string) {
		mux := http.NewServeMux()
		mux.HandleFunc("POST /hook", func(_ http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			require.NoError(t, err)
			event, err := webhook.ConstructEvent(body, r.Header.Get("Stripe-Signature"), s.WebhookSecret)
			require.NoError(t, err)
			events = append(events, event.Account+" "+string(event.Type))
		})
		require.NoError(t, s.DeliverWebhooks(mux, "/hook"))
		return events
	}
	first, second := challenge("acct_a"), challenge("acct_b")
	require.ErrorContains(t, s.DeliverWebhooks(http.NotFoundHandler(), "/hook"), "status 404")
	require.Len(t, deliver(), 4)

	s.Reject(first.ID)
	s.Approve(second.NextAction.RedirectToURL.URL)
	require.Equal(t, []string{
		"acct_a payment_intent.payment_failed", "acct_b charge.succeeded", "acct_b payment_intent.succeeded",
	}, deliver())
	require.Len(t, s.Charges(), 1)
	require.Equal(t, "acct_b", s.Charges()[0].Account)
}
