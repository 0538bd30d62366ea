package once_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

func TestSweeper_RedeliversOverdueOperations(t *testing.T) {
	f := optest.New(t)
	f = withQueue(f, func([]once.Delivery) error { return nil })
	pending, running, waiting := f.Enqueue(1), f.Enqueue(2), f.Enqueue(3)
	f.Lease(running)
	f.Finish(waiting, once.Snooze(time.Hour))
	require.Empty(t, sweep(f))

	want := map[once.Key]bool{pending: false, running: true, waiting: false} // whether it is a recovery
	for key := range want {
		f.MakeDue(key)
	}
	_, err := withQueue(f, func([]once.Delivery) error { return assert.AnError }).Sweep(ctx)
	require.ErrorIs(t, err, assert.AnError, "a failed sweep must leave the operations overdue")

	got := map[once.Key]bool{}
	for _, op := range sweep(f) {
		got[op.Key] = op.Recovery
	}
	require.Equal(t, want, got)
	require.Empty(t, sweep(f))
	require.Equal(t, []string{"claimed", "lease_expired"}, f.EventTypes(running))
}

func TestSweeper_BacksOffDuringABacklog(t *testing.T) {
	f := optest.New(t).With(once.Config{LeaseTTL: 100 * time.Second})
	key := withQueue(f, func([]once.Delivery) error { return nil }).Enqueue(1)
	for _, seconds := range []float64{200, 400, 600, 600} {
		f.Advance(time.Hour)
		require.Len(t, sweep(f), 1)
		op := f.Read(key)
		require.InDelta(t, seconds, op.DueAt.Sub(op.UpdatedAt).Seconds(), 40)
	}
	require.NotContains(t, f.EventTypes(key), "swept")
}

func TestSweeper_SharesWorkWithOtherSweepers(t *testing.T) {
	f := optest.New(t)
	requests := make([]once.Request, 1100)
	for i := range requests {
		requests[i] = transfer.Request(params(i, 100), nil)
	}
	enqueueMany(f, requests...)
	f.Exec(`UPDATE operations SET state = 'waiting', reason = 'busy', due_at = clock_timestamp()`)

	running, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	for range 3 {
		wg.Go(func() { withQueue(f, func([]once.Delivery) error { return nil }).RunSweeper(running) })
	}
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		var events, keys int
		assert.NoError(t, f.DB.QueryRow(ctx,
			`SELECT count(*), count(DISTINCT op_key) FROM operation_events WHERE type = 'swept'`).Scan(&events, &keys))
		assert.Equal(t, []int{1100, 1100}, []int{events, keys})
	}, time.Minute, 20*time.Millisecond)
}
