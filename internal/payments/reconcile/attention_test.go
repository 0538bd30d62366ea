package reconcile_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/payments/paymentstest"
)

func TestRun_ReportsChargeThatCannotFinish(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place("pm_card_visa")
	f.Fault("html_502_with_effect", "POST /v1/payment_intents/{id}/confirm", 1)
	f.Fault("unauthorized", "GET /v1/payment_intents/{id}", 0)
	f.Run(key)
	require.Len(t, f.Charged(), 1)
	require.NoError(t, run(f).Err())

	for _, d := range []time.Duration{time.Hour, 240 * time.Hour} {
		f.Advance(d)
		require.Equal(t, once.Waiting, f.Run(key).State)
		require.Regexp(t, `charge: 1 past deadline .*Stripe rejected the API key`, run(f).Err())
	}

	f.ClearFaults()
	f.Succeed(key)
	f.RequirePaidOnce(order, key)
	require.NoError(t, run(f).Err())
}
