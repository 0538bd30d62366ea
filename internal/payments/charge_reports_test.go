package payments_test

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
)

// These tests reproduce bugs reported against other Stripe integrations.

// https://github.com/Automattic/woocommerce-payments/issues/3998
func TestSchema_AllowsOneLiveChargePerOrder(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	planSecondAttempt := func(order orders.Order) error {
		_, err := f.Pool.Exec(t.Context(), `
			INSERT INTO charges (op_key, public_id, order_id, order_public_id, purpose, sequence, attempt,
				amount, currency)
			VALUES ('key', 'pay_2', $1, $2, 'order', 0, 2, 3600, 'usd')`, order.ID, order.PublicID)
		return err
	}

	const constraint = "charges_one_live_attempt"
	order, key := f.Place(paymentstest.Visa)
	require.ErrorContains(t, planSecondAttempt(order), constraint)
	f.LoseResponse(key, paymentstest.ConfirmIntent)
	require.ErrorContains(t, planSecondAttempt(order), constraint)
	f.Succeed(key)
	require.ErrorContains(t, planSecondAttempt(order), constraint)
	f.RequirePaidOnce(order, key)

	order, key = f.Place(paymentstest.Declined)
	f.Run(key)
	require.NoError(t, planSecondAttempt(order))
}

// https://github.com/Automattic/woocommerce-payments/issues/6977
func TestSchema_AllowsOneChargePerIntent(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	used := f.IntentID(f.Paid())
	order, key := f.Place(paymentstest.Visa)
	_, err := f.Pool.Exec(t.Context(), `UPDATE charges SET provider_ref = $2 WHERE op_key = $1`, key, used)
	require.ErrorContains(t, err, "charges_one_per_intent")

	intent := f.Intent(f.Succeed(key).ProviderRef)
	require.Equal(t, order.PublicID, intent.Metadata[stripe.MetadataOrder])
	f.RequireInvariants()
}

// https://github.com/FOSSBilling/FOSSBilling/pull/4231
func TestCharge_RetryIgnoresOrderAndCatalogChanges(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.Visa)
	f.LoseResponse(key, paymentstest.CreateIntent)
	f.Exec(`UPDATE orders SET name = 'Grace', email = 'grace@example.com'; UPDATE products SET price = price * 2`)

	f.Succeed(key)
	require.True(t, f.Requests()[1].Replayed, "Stripe replays only identical parameters")
	f.RequirePaidOnce(order, key)
}

// https://github.com/Automattic/woocommerce-payments/issues/163
func TestCharge_NewAttemptUsesNewConfirmationToken(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, first := f.Place(paymentstest.Declined)
	f.Run(first)

	var token struct{ ID string }
	form := url.Values{"payment_method": {paymentstest.Visa}}
	f.API(http.MethodPost, "/v1/test_helpers/confirmation_tokens", form, &token)
	f.InTx(func(tx pgx.Tx) error {
		method := payments.Method{ConfirmationToken: token.ID}
		_, err := payments.RequestRetry(t.Context(), tx, f.Ops, f.Orders, order, 1, method)
		return err
	})
	f.RequirePaidOnce(order, f.Succeed(payments.InitialChargeKey(order.PublicID, 2)).Key)
}

// https://github.com/stripe/stripe-ios/issues/1897
func TestCharge_NewAttemptAfterCanceledIntent(t *testing.T) {
	t.Parallel()
	for _, canceledBy := range []string{"timeout", "Stripe"} {
		t.Run(canceledBy, func(t *testing.T) {
			t.Parallel()
			f := paymentstest.New(t)
			order, first := f.Place(paymentstest.ThreeDSecure)
			intent := f.Run(first).ProviderRef
			if canceledBy == "timeout" {
				f.Advance(16 * time.Minute)
			} else {
				f.API(http.MethodPost, "/v1/payment_intents/"+intent+"/cancel", nil, nil)
			}
			require.Equal(t, once.Canceled, f.Run(first).Outcome)
			require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(intent).Status)

			f.RequirePaidOnce(order, f.Succeed(f.RequestRetry(order, 1, paymentstest.Visa)).Key)
			f.RequireInvariants()
		})
	}
}
