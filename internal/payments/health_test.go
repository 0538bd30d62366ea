package payments_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
)

func readHealth(f *paymentstest.Fixture) payments.ProviderHealth {
	health, err := payments.Health(f.T.Context(), f.Pool)
	require.NoError(f.T, err)
	return health
}

func TestHealthReporter_ReschedulesAfterOutage(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	reporter := payments.NewHealthReporter(f.Pool, f.Ops, f.Gateway, f.Log)
	_, sent := f.Place(paymentstest.Visa)
	_, unsent := f.Place(paymentstest.Visa)

	f.Fault("html_502", "", 0)
	for f.Gateway.Breaker() != stripe.BreakerOpen {
		require.Equal(t, payments.ReasonOutcomeUnknown, f.Run(sent).Reason)
	}
	op := f.Run(unsent)
	require.Equal(t, payments.ReasonProviderUnavailable, op.Reason)
	require.Zero(t, op.Attempts)
	require.False(t, op.OutcomeUnknown)
	require.True(t, f.Run(sent).OutcomeUnknown, "a throttled retry resolves nothing")

	require.NoError(t, reporter.RunOnce(t.Context()))
	health := readHealth(f)
	require.Equal(t, stripe.BreakerOpen, health.Breaker)
	require.EqualValues(t, 1000, health.FailuresPerMille())
	require.Equal(t, new("no valid response from Stripe: HTTP 502 with an HTML body"), health.Processes[0].LastError)

	f.Exec(`UPDATE operations SET due_at = now() + interval '1 hour'`)
	f.ClearFaults()
	require.Eventually(t, func() bool { return f.Gateway.Breaker() != stripe.BreakerOpen },
		time.Minute, 50*time.Millisecond)
	require.NoError(t, reporter.RunOnce(t.Context()))
	require.Equal(t, stripe.BreakerClosed, readHealth(f).Breaker)
	require.Equal(t, 2, f.Count(`SELECT count(DISTINCT due_at) FROM operations WHERE due_at < now() + '3 s'`))

	f.Succeed(sent)
	f.Succeed(unsent)
	require.Len(t, f.Charged(), 2)
}

func TestHealth_CombinesLiveProcesses(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	f.Exec(`
		INSERT INTO provider_health (owner, breaker, since, calls, failures, seen_at)
		VALUES ('healthy', 'closed', now(), 150, 0, now()),
			('probing/1', 'half-open', now(), 50, 50, now()),
			('probing/2', 'half-open', '2020-06-01', 0, 0, now()),
			('probing/3', 'half-open', now(), 0, 0, now()),
			('quiet', 'closed', '2019-06-01', 0, 0, now()),
			('expired', 'open', now(), 50, 50, now() - interval '2 hours')`)
	health := readHealth(f)
	require.Equal(t, stripe.BreakerHalfOpen, health.Breaker)
	require.Equal(t, 2020, health.Since.Year())
	require.EqualValues(t, 250, health.FailuresPerMille())

	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { payments.NewHealthReporter(f.Pool, f.Ops, f.Gateway, f.Log).Run(ctx) })
	require.Eventually(t, func() bool { return len(readHealth(f).Processes) == 6 }, time.Minute, 20*time.Millisecond)
	stop()
	wg.Wait()
	require.Equal(t, 5, f.Count(`SELECT count(*) FROM provider_health`), "stopped and expired reports are deleted")
}
