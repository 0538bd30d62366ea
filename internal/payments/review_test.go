package payments_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/platform/money"
	"shop/internal/verify"
)

// chargeWrongAmount runs a charge whose PaymentIntent was already confirmed for another amount.
func chargeWrongAmount(f *paymentstest.Fixture, key once.Key, amount money.Money) (intentID string) {
	p := f.Params(key)
	p.Amount, p.Currency = amount.Amount, amount.Currency
	requests := f.Gateway.Client().Requests()
	intent, _, err := requests.CreateIntent(f.T.Context(), p.Payment(), 1)
	require.NoError(f.T, err)
	_, _, err = requests.ConfirmIntent(f.T.Context(), key.Call("confirm"), intent.ID, p.Payment())
	require.NoError(f.T, err)

	require.Equal(f.T, payments.ReasonAmountMismatch, f.Run(key).Reason)
	return intent.ID
}

// https://github.com/InvoicePlane/InvoicePlane/issues/1677
func TestReview_ComparesMinorUnitsAndCurrency(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	require.NoError(t, f.Orders.Seed(t.Context(), "jpy"))
	total := f.Paid().Total.Amount

	for _, received := range []money.Money{
		{Amount: total * 100, Currency: "jpy"}, {Amount: total - 1, Currency: "jpy"},
		{Amount: total, Currency: "usd"}, {Amount: total * 100, Currency: "usd"},
	} {
		order, key := f.Place(paymentstest.Visa)
		chargeWrongAmount(f, key, received)
		require.Equal(t, orders.NeedsReview, f.Order(order).State)
		require.Equal(t, order.Total, f.Reviews()[0].Expected)
		require.Equal(t, received, f.Reviews()[0].Received)
	}
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM payments`))
}

func TestReview_FullRefundAllowsNewAttempt(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.Visa)
	intent := chargeWrongAmount(f, key, money.Money{Amount: 3610, Currency: "usd"})
	report, err := verify.Run(t.Context(), verify.Sources{Pool: f.Pool, Provider: f.Gateway})
	require.NoError(t, err)
	require.ErrorContains(t, report.Err(), intent)

	f.RefundInStripe(intent, 10)
	require.Equal(t, once.Stuck, f.Retry(key).State, "a partial refund is not enough")
	require.Len(t, f.Reviews(), 1)
	review := f.Reviews()[0]

	f.RefundInStripe(intent, 3600)
	require.Equal(t, once.Canceled, f.Retry(key).Outcome)
	require.Equal(t, 1, f.Messages(orders.TopicNeedsReview))
	require.Zero(t, f.Count(`SELECT count(*) FROM payments`))
	_, err = payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log).RecheckReview(t.Context(), review)
	require.NoError(t, err)
	require.Empty(t, f.Reviews())

	f.Succeed(f.RequestRetry(order, 1, paymentstest.Visa))
	require.Equal(t, orders.Paid, f.Order(order).State)
	f.RequireInvariants()
}

func TestReview_ResolvedByCapturingTheExpectedAmount(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.PlaceWith("", payments.Method{PaymentMethod: paymentstest.Visa, Capture: payments.CaptureManual})
	intent := chargeWrongAmount(f, key, money.Money{Amount: 3610, Currency: "usd"})
	require.Equal(t, orders.NeedsReview, f.Order(order).State)

	f.CaptureInStripe(intent, 3600)
	f.Retry(key)
	f.RunSyncs()
	f.RequirePaidOnce(order, key)
	require.Empty(t, f.Reviews())
	f.RequireInvariants()
}
