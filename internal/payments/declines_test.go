package payments_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
)

func TestCharge_AlertsOnARunOfDeclines(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	decline := func(n int) (alerts int) {
		for range n {
			_, key := f.Place(pt.Declined)
			f.Run(key)
		}
		return f.Count(`SELECT count(*) FROM alerts WHERE code = 'many_declines'`)
	}
	require.Zero(t, decline(10), "as many as one storefront address can cause")
	f.Paid()
	require.Equal(t, 1, decline(11), "one valid card does not hide the run")

	f.Exec(`DELETE FROM alerts; UPDATE operations SET finished_at = finished_at - interval '1 hour'`)
	require.Zero(t, decline(1), "old declines do not count")
	f.Exec(`UPDATE operations SET finished_at = now(), outcome = 'canceled' WHERE outcome = 'declined'`)
	require.Zero(t, decline(1), "other outcomes do not count")
}

func TestCharge_DeclinesAnUnknownCardWithAWarning(t *testing.T) {
	f := stocked(t)
	for _, m := range []payments.Method{{PaymentMethod: "pm_invented"}, {ConfirmationToken: "ctoken_invented"}} {
		setMugs(f, 2)
		f.Exec(`DELETE FROM alerts`)
		order, key := f.PlaceWith("", m)
		op := f.Run(key)
		require.Equal(t, once.Declined, op.Outcome)
		require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(op.ProviderRef).Status)
		require.Equal(t, 1, f.Count(`SELECT count(*) FROM alerts WHERE message LIKE '%different Stripe accounts%'`))
		requireMugs(f, 2)

		require.Equal(t, once.Declined, f.Run(f.RequestRetry(order, 1, "pm_invented")).Outcome)
		f.Succeed(f.RequestRetry(order, 2, pt.Visa))
		f.RequireInvariants()
	}
}
