package payments_test

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/payments"
)

func (w *world) reporter() *payments.HealthReporter {
	return payments.NewHealthReporter(w.pool, w.ops, w.gateway, slog.New(slog.NewTextHandler(w.log, nil)))
}

// down makes every request fail until up.
func (w *world) down() {
	w.post("/_sim/faults", map[string]any{"kind": "html_502", "count": 0})
}

func (w *world) up() {
	w.t.Helper()
	req, err := http.NewRequest(http.MethodDelete, w.stripe+"/_sim/faults", nil)
	require.NoError(w.t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(w.t, err)
	require.NoError(w.t, resp.Body.Close())
	require.Less(w.t, resp.StatusCode, 300)
}

// The provider is down and comes back: all processes can see since when and
// why, what was held back has used nothing up, and what waits comes back within
// seconds instead of at the end of a long pause.
func TestWhatWaitedForTheProviderComesBackWithIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	report := w.reporter()
	require.NoError(t, report.RunOnce(ctx))
	well, err := payments.Health(ctx, w.pool)
	require.NoError(t, err)
	require.Equal(t, payments.BreakerClosed, well.Breaker)

	w.down()
	var keys []operations.Key
	for range 8 {
		_, key := w.place("pm_card_visa")
		keys = append(keys, key)
	}
	for _, key := range keys {
		w.charge(key)
	}
	require.NoError(t, report.RunOnce(ctx))
	ill, err := payments.Health(ctx, w.pool)
	require.NoError(t, err)
	require.Equal(t, payments.BreakerOpen, ill.Breaker)
	require.True(t, ill.Since.After(well.Since))
	require.EqualValues(t, 5, ill.Failures, "after five failures nothing more is sent")
	require.EqualValues(t, 1000, ill.FailuresPerMille())
	require.Len(t, ill.Processes, 1)
	require.Equal(t, "worker/1", ill.Processes[0].Owner)
	require.Contains(t, *ill.Processes[0].LastError, "no usable answer")
	require.WithinDuration(t, ill.Processes[0].SeenAt, *ill.Processes[0].LastErrorAt, time.Minute)

	for i, key := range keys {
		op := w.op(key)
		require.Equal(t, operations.Waiting, op.State)
		if i < 5 {
			require.Equal(t, "provider unknown", *op.WaitReason)
			continue
		}
		require.Equal(t, "provider unavailable", *op.WaitReason)
		require.EqualValues(t, 1, op.IdleClaims, "it was not tried")
		require.Nil(t, op.FirstSentAt, "nothing was sent, so no time runs")
	}
	// A long outage has pushed them far away.
	_, err = w.pool.Exec(ctx, `UPDATE operations SET retry_at = clock_timestamp() + interval '10 minutes' WHERE state = 'waiting'`)
	require.NoError(t, err)

	w.up()
	require.Eventually(t, func() bool {
		require.NoError(t, report.RunOnce(ctx))
		health, err := payments.Health(ctx, w.pool)
		return err == nil && health.Breaker == payments.BreakerClosed
	}, 30*time.Second, 100*time.Millisecond, "one probe closes it, without a charge that asks")
	require.Equal(t, len(keys), w.count(`SELECT count(*) FROM operations WHERE state = 'waiting' AND retry_at < clock_timestamp() + interval '3 seconds'`))
	require.Greater(t, w.count(`SELECT count(DISTINCT retry_at) FROM operations`), 1, "not all at once")
	for _, key := range keys {
		require.True(t, w.chargeUntilDone(key).Succeeded())
	}
	require.Len(t, w.moved(), len(keys))
	lists := 0
	for _, r := range w.requests() {
		if r.Endpoint == "GET /v1/payment_intents" && r.Status == http.StatusOK {
			lists++
		}
	}
	require.Equal(t, 1+5, lists, "the probe, and one page for each charge that had been sent: no list is read to its end while the provider gets up")
}

// The limit is the account's: when one process is told to slow down, the others
// do so as well, and a pause that is followed is not passed on for ever.
func TestAllProcessesSlowDownTogether(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	other := payments.NewGateway(payments.GatewayConfig{SecretKey: secretKey, BaseURL: w.stripe, Timeout: patient})
	follower := payments.NewHealthReporter(w.pool, operations.NewStore(w.pool, operations.Options{Owner: "worker/2"}), other, slog.New(slog.NewTextHandler(w.log, nil)))
	require.NoError(t, follower.Follow(ctx))
	ask := func(g *payments.Gateway) (problem *payments.ProviderError) {
		_, _, err := g.RetrieveIntent(ctx, "pi_none")
		require.ErrorAs(t, err, &problem)
		return problem
	}
	require.False(t, ask(other).Paused)
	// The second 429 pauses the first process for 2 s, long enough for the follower to see it.
	w.post("/_sim/faults", map[string]any{"kind": "rate_limit", "count": 2})
	for range 2 {
		require.Eventually(t, func() bool { return ask(w.gateway).Status == http.StatusTooManyRequests }, 60*time.Second, 20*time.Millisecond)
	}
	require.NoError(t, w.reporter().RunOnce(ctx))
	health, err := payments.Health(ctx, w.pool)
	require.NoError(t, err)
	require.NotNil(t, health.Processes[0].PausedUntil)
	require.NoError(t, follower.Follow(ctx))
	require.True(t, ask(other).Paused)
	require.NoError(t, follower.RunOnce(ctx))
	require.Eventually(t, func() bool {
		require.NoError(t, follower.RunOnce(ctx))
		require.NoError(t, w.reporter().RunOnce(ctx))
		require.NoError(t, follower.Follow(ctx))
		return !ask(other).Paused && !ask(w.gateway).Paused
	}, 60*time.Second, 50*time.Millisecond)
}

// The worst state counts, a process that is silent does not, and one that ends says so.
func TestTheHealthOfAllProcessesIsOne(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	_, err := w.pool.Exec(ctx, `INSERT INTO provider_health (owner, breaker, since, calls, failures, last_error, last_error_at, seen_at) VALUES
		('worker/2', 'closed', now() - interval '1 hour', 300, 3, NULL, NULL, now()),
		('worker/3', 'half-open', now() - interval '2 minutes', 50, 50, 'x', now(), now()),
		('worker/4', 'open', now() - interval '9 minutes', 50, 50, 'x', now(), now() - interval '1 minute'),
		('worker/5', 'open', now() - interval '9 hours', 50, 50, 'x', now(), now() - interval '2 hours')`)
	require.NoError(t, err)
	health, err := payments.Health(ctx, w.pool)
	require.NoError(t, err)
	require.Equal(t, payments.BreakerHalfOpen, health.Breaker)
	require.Len(t, health.Processes, 2)
	require.EqualValues(t, 350, health.Calls)
	require.EqualValues(t, 53*1000/350, health.FailuresPerMille())

	running, stop := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() { defer close(ended); w.reporter().Run(running) }()
	require.Eventually(t, func() bool { return w.count(`SELECT count(*) FROM provider_health WHERE owner = 'worker/1'`) == 1 }, 20*time.Second, 20*time.Millisecond)
	stop()
	<-ended
	require.Zero(t, w.count(`SELECT count(*) FROM provider_health WHERE owner = 'worker/1'`))
	require.Zero(t, w.count(`SELECT count(*) FROM provider_health WHERE owner = 'worker/5'`), "long gone")
	require.Equal(t, 1, w.count(`SELECT count(*) FROM provider_health WHERE owner = 'worker/4'`))
}
