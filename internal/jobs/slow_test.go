//go:build slow

package jobs

import (
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/fault"
	"shop/internal/payments"
)

func TestFaultMatrix_Full(t *testing.T) {
	t.Parallel()
	for _, point := range fault.Points {
		t.Run(point, func(t *testing.T) { testFaultPoint(t, faultCase{point: point}) })
		if strings.HasPrefix(point, "charge.") && point != "charge.cancel.after" {
			t.Run("tip "+point, func(t *testing.T) {
				testFaultPoint(t, faultCase{point: point, onTip: true})
			})
		}
	}
}

func TestWorker_ResumesAfterStripeOutage(t *testing.T) {
	f := newFixture(t)
	f.call("POST", f.stripeURL+"/_sim/faults", `{"kind":"html_502_with_effect","count":0}`, nil)
	const n = 40
	for range n {
		f.place(visa)
	}
	f.drain()
	f.requireRows(n, `operations WHERE state = 'waiting'`)
	f.requireRows(0, `payments`)
	require.Positive(t, f.count(`operations WHERE reason = 'provider_unavailable' AND attempts = 0`))

	// After a long outage, the retries are far away. Closing the circuit breaker must bring them forward.
	f.exec(`UPDATE operations SET due_at = now() + interval '1 day'`)
	var reporter sync.WaitGroup
	reporter.Go(func() { payments.NewHealthReporter(f.pool, f.ops, f.gateway, f.queue.log).Run(f.ctx) })
	t.Cleanup(reporter.Wait)
	f.awaitRows(1, `provider_health WHERE breaker <> 'closed'`)

	f.start(f.ctx)
	f.call("DELETE", f.stripeURL+"/_sim/faults", "", nil)
	f.awaitRows(n, `receipts`)
	f.requireEffects(totals{charges: n, emails: n})
}

func TestPeriodic_ReadBudgetHoldsAfterBusyDay(t *testing.T) { newFixture(t).requireReadBudget(506) }
