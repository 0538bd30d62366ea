//go:build slow

package jobs_test

import (
	"bytes"
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/payments"
)

// The provider is away while orders come in. They wait without a single lost
// attempt, and once one probe has gone through all are paid within seconds.
func TestAnOutageEndsForEveryOrderWithinSeconds(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	running, stop := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		payments.NewHealthReporter(s.pool, s.ops, s.gateway, quiet).Run(running)
	}()
	t.Cleanup(func() { stop(); <-ended })
	s.run()

	resp, err := http.Post(s.stripe+"/_sim/faults", "application/json", bytes.NewReader([]byte(`{"kind":"html_502_with_effect","count":0}`)))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	const placed = 40
	for range placed {
		s.place("ada@example.com", "pm_card_visa")
	}
	require.Eventually(t, func() bool {
		return s.count(`SELECT count(*) FROM operations WHERE state = 'waiting'`) == placed && s.count(`SELECT count(*) FROM provider_health WHERE breaker <> 'closed'`) == 1
	}, 60*time.Second, 20*time.Millisecond)
	require.Positive(t, s.count(`SELECT count(*) FROM operations WHERE wait_reason = 'provider unavailable' AND idle_claims = claims`))
	require.Zero(t, s.count(`SELECT count(*) FROM payments`))

	// A long outage has pushed them far away; nobody waits for so long when it is over.
	_, err = s.pool.Exec(ctx, `UPDATE operations SET retry_at = clock_timestamp() + interval '1 day' WHERE state = 'waiting'`)
	require.NoError(t, err)
	req, err := http.NewRequest(http.MethodDelete, s.stripe+"/_sim/faults", nil)
	require.NoError(t, err)
	resp, err = http.DefaultClient.Do(req)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	back := time.Now()
	s.settled()
	t.Logf("%d orders were paid and told %s after the provider was back", placed, time.Since(back).Round(100*time.Millisecond))
	require.Equal(t, placed, s.count(`SELECT count(*) FROM payments`))
	require.Equal(t, placed, s.count(`SELECT count(*) FROM receipts`))
	require.Zero(t, s.count(`SELECT count(*) FROM river_job WHERE attempt > 1`), "no job has burnt an attempt")
	require.Equal(t, 1, s.count(`SELECT count(*) FROM provider_health WHERE breaker = 'closed'`))
	s.requireInvariants()
}
