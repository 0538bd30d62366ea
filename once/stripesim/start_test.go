package stripesim_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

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
