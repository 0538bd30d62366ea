package once_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
)

func TestSweeper_RedeliversOverdueOperations(t *testing.T) {
	f := newFixture(t)
	pending, running, waiting := f.plan(1), f.plan(2), f.plan(3)
	f.claim(running)
	require.NoError(t, f.claim(waiting).Wait(ctx, once.WaitParams{After: time.Hour, Reason: "busy"}))
	require.Empty(t, f.sweep())

	want := map[once.Key]once.State{
		pending: once.Pending, running: once.Running, waiting: once.Waiting,
	}
	for key := range want {
		f.makeDue(key)
	}
	_, err := f.sweeper(func([]once.Overdue) error { return assert.AnError }).RunOnce(ctx)
	require.ErrorIs(t, err, assert.AnError, "a failed sweep must leave the operations overdue")

	got := map[once.Key]once.State{}
	for _, op := range f.sweep() {
		got[op.Key] = op.PreviousState
	}
	require.Equal(t, want, got)
	require.Empty(t, f.sweep())
	require.Equal(t, []string{"claimed", "lease_expired"}, f.eventTypes(running))
}

func TestSweeper_BacksOffDuringABacklog(t *testing.T) {
	f := newFixture(t).withTTL(100 * time.Second)
	key := f.plan(1)
	for _, seconds := range []float64{200, 400, 600, 600} {
		f.exec(`UPDATE operations SET due_at = due_at - interval '1 hour', updated_at = updated_at - interval '1 hour'`)
		op := f.sweep()[0]
		require.InDelta(t, seconds, op.DueAt.Sub(op.UpdatedAt).Seconds(), 40)
	}
	require.NotContains(t, f.eventTypes(key), "swept")
}

func TestSweeper_MarksUnknownKindStuck(t *testing.T) {
	f := newFixture(t)
	results, err := f.planAll(once.Spec{Kind: "retired", Identity: 1})
	require.NoError(t, err)
	f.makeDue(results[0].Key)
	require.Empty(t, f.sweep())
	op := f.get(results[0].Key)
	require.Equal(t, once.Stuck, op.State)
	require.Equal(t, once.ReasonUnknownKind, op.Reason)
}

func TestSweeper_SharesWorkWithOtherSweepers(t *testing.T) {
	f := newFixture(t)
	specs := make([]once.Spec, 1100)
	for i := range specs {
		specs[i] = spec(i, 100)
	}
	_, err := f.planAll(specs...)
	require.NoError(t, err)
	f.exec(`UPDATE operations SET state = 'waiting', reason = 'busy', due_at = clock_timestamp()`)

	running, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	for range 3 {
		wg.Go(func() { f.sweeper(func([]once.Overdue) error { return nil }).Run(running) })
	}
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		var events, keys int
		require.NoError(t, f.pool.QueryRow(ctx,
			`SELECT count(*), count(DISTINCT op_key) FROM operation_events WHERE type = 'swept'`).Scan(&events, &keys))
		require.Equal(t, []int{1100, 1100}, []int{events, keys})
	}, time.Minute, 20*time.Millisecond)
}
