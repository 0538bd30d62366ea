package jobs

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	"shop/internal/payments/reconcile"
	"shop/internal/platform/alerts"
	"shop/internal/platform/postgres"
)

// skipAhead moves the clocks of the database and the simulator.
func (f *fixture) skipAhead(d time.Duration) {
	require.NoError(f.t, postgres.MakeClockMovable(f.ctx, f.pool))
	require.NoError(f.t, postgres.MoveClock(f.ctx, f.pool, d))
	f.call("POST", f.stripeURL+"/_sim/clock", fmt.Sprintf(`{"advance":%q}`, d), nil)
}

// stripeReads returns the number of GET requests that the simulator has received.
func (f *fixture) stripeReads() (reads int) {
	for last := 0; ; {
		var page struct {
			Requests []struct {
				N      int
				Method string
			}
		}
		f.call("GET", fmt.Sprintf("%s/_sim/requests?account=jobs&limit=1000&since=%d", f.stripeURL, last), "", &page)
		if len(page.Requests) == 0 {
			return reads
		}
		for _, r := range page.Requests {
			if last = r.N; r.Method == http.MethodGet {
				reads++
			}
		}
	}
}

// runTick runs every periodic job twice at once, as after a leader change, and then the jobs that they request.
func (f *fixture) runTick() {
	for name := range f.periodicTasks() {
		var wg sync.WaitGroup
		for range 2 {
			wg.Go(func() { assert.NoError(f.t, f.runPeriodic(f.ctx, name)) })
		}
		wg.Wait()
	}
	f.drain()
}

// requireReadBudget counts the reads of one cycle of the schedule, shortly after the given number of sales.
// That overestimates a month, because the sales eventually leave every window.
// Stripe allows at least 10,000 reads in 30 days: https://docs.stripe.com/rate-limits
func (f *fixture) requireReadBudget(sales int) {
	for range sales {
		f.place(visa)
	}
	for range 2 * maxRechecks {
		f.place("pm_card_createDispute")
		f.placeWith(payments.Method{PaymentMethod: visa, Capture: payments.CaptureManual})
	}
	f.drain()
	f.skipAhead(time.Hour)
	f.runTick()

	var cycle time.Duration
	for _, task := range f.periodicTasks() {
		cycle = max(cycle, task.interval)
	}
	before := f.stripeReads()
	for tick := range cycle / periodicTick {
		f.skipAhead(periodicTick)
		f.runTick()
		if tick%2 == 0 { // as the sweeper does
			require.NoError(f.t, f.services.Reconciler.FetchEvents(f.ctx, new(reconcile.Report)))
		}
	}

	monthly := (f.stripeReads() - before) * int(30*24*time.Hour/cycle)
	f.t.Logf("%d reads in 30 days", monthly)
	require.Greater(f.t, monthly, 4000, "the tasks must keep running")
	require.Less(f.t, monthly, 6500)
}

func TestPeriodic_IdleShopStaysWithinReadBudget(t *testing.T) { newFixture(t).requireReadBudget(1) }

func TestPeriodic_RunsAfterRestoreButNotAfterRestart(t *testing.T) {
	f := newFixture(t)
	f.runTick()
	reads := f.stripeReads()
	f.runTick()
	require.Equal(t, reads, f.stripeReads())

	f.exec(`
		ALTER TABLE periodic_tasks RENAME TO backup;
		CREATE TABLE periodic_tasks (LIKE backup INCLUDING ALL);
		INSERT INTO periodic_tasks TABLE backup`)
	f.runTick()
	require.Equal(t, 2*reads, f.stripeReads())
}

func TestPeriodic_RetriesAndAlertsUntilTaskSucceeds(t *testing.T) {
	f := newFixture(t)
	f.call("POST", f.stripeURL+"/_sim/faults",
		`{"kind":"unauthorized","count":2,"match":{"endpoint":"GET /v1/refunds"}}`, nil)

	for run, want := range []int{0, 1, 0} {
		require.Equal(t, run < 2, f.runPeriodic(f.ctx, "reconcile") != nil)
		require.NoError(t, f.runPeriodic(f.ctx, "reconcile"), "not due yet")

		active, err := alerts.Active(f.ctx, f.pool)
		require.NoError(t, err)
		require.Len(t, active, want)
		f.skipAhead(periodicTick)
	}
}

func TestPeriodic_IgnoresATaskOfAnotherVersion(t *testing.T) {
	f := newFixture(t)
	require.NoError(t, f.runPeriodic(f.ctx, "unknown"))
}

func TestWorker_FetchesMissedEventsAndReportsGaps(t *testing.T) {
	f := newFixture(t)
	f.skipAhead(31 * 24 * time.Hour)
	f.runTick()
	// Reconciliation is not due, so the sweeper fetches.
	f.exec(`UPDATE once_stripe_cursors SET read_to = added_at; DELETE FROM operations`)
	f.place(declinedCard)
	f.drain()

	f.start(f.ctx)
	f.awaitRows(1, `operations WHERE params ->> 'type' = 'payment_intent.payment_failed' AND state = 'done'`)
	f.awaitRows(1, `operations WHERE reason = 'events_expired' AND kind = '`+payments.EventRetryKind+`'`)
	f.requireInvariants()
}
