package jobs

import (
	"testing"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/rivertype"
	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	"shop/internal/platform/alerts"
)

func (f *fixture) alertText() (text string) {
	active, err := alerts.Active(f.ctx, f.pool)
	require.NoError(f.t, err)
	for _, a := range active {
		text += a.Message + "\n"
	}
	return text
}

func TestPeriodicJob_AlertsWhileFailing(t *testing.T) {
	f := newFixture(t)
	worker := periodicWorker{worker: f.Worker}
	job := &river.Job[periodicArgs]{Args: periodicArgs{Task: "cleanup"}}

	require.Panics(t, func() { _ = f.watchPeriodic(f.ctx, "cleanup", func() error { panic("bug") }) })
	require.Empty(t, f.alertText())

	f.exec(`ALTER TABLE carts RENAME TO missing`)
	require.Error(t, worker.Work(f.ctx, job))
	require.Contains(t, f.alertText(), `"cleanup" keeps failing: cleaning up idle carts`)

	f.exec(`ALTER TABLE missing RENAME TO carts`)
	require.NoError(t, worker.Work(f.ctx, job))
	require.Empty(t, f.alertText())
}

func TestSyncJob_AlertsWhenFailingOrDropped(t *testing.T) {
	f := newFixture(t)
	f.placeWith(payments.Method{PaymentMethod: visa, Capture: payments.CaptureManual})
	f.drain()
	f.exec(`UPDATE payments SET provider_ref = 'pi_missing'`)
	args := syncArgs{Topic: payments.TopicSyncAuthorization, Request: payments.SyncRequest{PaymentIntent: "pi_missing"}}
	fail := func(attempt int) string {
		row := &rivertype.JobRow{Attempt: attempt, MaxAttempts: 100}
		require.Error(t, f.watchSync(f.ctx, &river.Job[syncArgs]{JobRow: row, Args: args}))
		return f.alertText()
	}

	f.call("POST", f.stripeURL+"/_sim/faults", `{"kind":"html_502","count":1}`, nil)
	require.Empty(t, fail(1))
	f.call("POST", f.stripeURL+"/_sim/faults", `{"kind":"unauthorized","count":3}`, nil)
	require.Empty(t, fail(1))
	require.Regexp(t, `keeps failing: .*Stripe rejected the API key`, fail(syncAlertAttempts))
	require.Regexp(t, `will not be retried: .*401`, fail(100))
	require.Regexp(t, `will not be retried: .*404`, fail(1))
}
