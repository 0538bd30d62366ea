package once_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

func TestLease_RejectsStaleWrites(t *testing.T) {
	f := newFixture(t)
	mustNotRun := func(context.Context, pgx.Tx) error { return errors.New("the transaction function ran") }
	for name, write := range map[string]func(*once.Op) error{
		"renew":    func(l *once.Op) error { return l.Renew(ctx) },
		"complete": func(l *once.Op) error { return l.Complete(ctx, succeeded, mustNotRun) },
		"wait":     func(l *once.Op) error { return l.Wait(ctx, once.WaitParams{Reason: "busy"}) },
		"checkpoint": func(l *once.Op) error {
			return l.SaveCheckpoint(ctx, once.Checkpoint{ProviderRef: "ref"})
		},
		"mark stuck": func(l *once.Op) error {
			return l.MarkStuck(ctx, once.StuckParams{Error: "x"}, mustNotRun)
		},
	} {
		key := f.plan(name)
		stale := f.claim(key)
		f.makeDue(key)
		expired := f.get(key)
		require.ErrorIs(t, write(stale), once.ErrLeaseLost, name)
		require.Equal(t, expired, f.get(key), name)

		successor := f.claim(key)
		require.ErrorIs(t, write(stale), once.ErrLeaseLost, name)
		require.Equal(t, successor.Operation, f.get(key), name)
		require.Equal(t, []string{"claimed", "fenced_off", "taken_over", "fenced_off"}, f.eventTypes(key))
	}
}

func TestLease_RejectsAClaimLostInAFailover(t *testing.T) {
	f := newFixture(t)
	lost := f.claim(f.plan(1))
	_, err := f.pool.Exec(ctx, `DELETE FROM operation_events; DELETE FROM operations`)
	require.NoError(t, err)

	current := f.claim(f.plan(1))
	require.Equal(t, lost.Fence, current.Fence)
	require.ErrorIs(t, lost.Renew(ctx), once.ErrLeaseLost)
	require.ErrorIs(t, complete(ctx, lost), once.ErrLeaseLost)
	require.NoError(t, complete(ctx, current))
}

func TestLease_ExpiresByTheDatabaseClock(t *testing.T) {
	f := newFixture(t)
	require.NoError(t, postgres.MakeClockMovable(ctx, f.pool))
	lease := f.claim(f.plan(1))
	require.NoError(t, postgres.MoveClock(ctx, f.pool, 2*time.Hour))
	require.ErrorIs(t, complete(ctx, lease), once.ErrLeaseLost)
}

func TestLease_CheckpointSurvivesTakeover(t *testing.T) {
	f := newFixture(t)
	lease := f.claim(f.plan(1))
	require.NoError(t, lease.Track(ctx, send))
	require.NoError(t, lease.SaveCheckpoint(ctx, once.Checkpoint{Data: 7}))
	require.NoError(t, lease.SaveCheckpoint(ctx, once.Checkpoint{ProviderRef: "ref_1"}))
	f.makeDue(lease.Key)

	next := f.claim(lease.Key)
	require.Equal(t, "ref_1", next.ProviderRef)
	require.JSONEq(t, "7", string(next.Checkpoint))
	require.Equal(t, []string{"claimed", "provider_call", "taken_over"}, f.eventTypes(lease.Key))
}

func TestLease_CompleteRollsBackWithItsTransaction(t *testing.T) {
	f := newFixture(t)
	lease := f.claim(f.plan(1))
	err := lease.Complete(ctx, succeeded, func(context.Context, pgx.Tx) error { return assert.AnError })
	require.ErrorIs(t, err, assert.AnError)
	require.Equal(t, once.Running, f.get(lease.Key).State)
}

func TestLease_CountsAttemptsThatCalledTheProvider(t *testing.T) {
	f := newFixture(t)
	key := f.plan(1)
	require.NoError(t, f.claim(key).Wait(ctx, once.WaitParams{Reason: "breaker_open"}))

	lease := f.claim(key)
	require.Zero(t, lease.Attempts)
	require.EqualValues(t, "breaker_open", lease.Reason)
	require.NoError(t, lease.Track(ctx, send))
	require.NoError(t, lease.Wait(ctx, once.WaitParams{Reason: "busy", Error: "bad\x00bytes\xff"}))
	require.Equal(t, 1, lease.Attempts)
	require.Equal(t, lease.ClaimedAt, lease.FirstSentAt)
	require.Equal(t, "bad bytes\uFFFD", lease.Error)
}

func TestCall_RenewsTheLease(t *testing.T) {
	f := newFixture(t).withTTL(6 * time.Second)
	lease := f.claim(f.plan(1))
	require.NoError(t, lease.Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		renewed := func() bool { return f.get(lease.Key).DueAt.After(*lease.DueAt) }
		require.Eventually(t, renewed, time.Minute, 50*time.Millisecond)
		return once.CallInfo{Name: "send"}, ctx.Err()
	}))
}

func TestCall_IsCanceledWhenTheLeaseCannotBeRenewed(t *testing.T) {
	f := newFixture(t).withTTL(time.Second)
	lease := f.claim(f.plan(1))
	require.Error(t, lease.Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		f.pool.Close()
		return once.CallInfo{Name: "send"}, backoff.Sleep(ctx, time.Minute)
	}))
}

func TestLease_RecordsCallsWithARejectedWrite(t *testing.T) {
	f := newFixture(t)
	stale, call := f.claim(f.plan(1)), once.CallInfo{Name: "confirm", Status: 200}
	require.NoError(t, stale.Call(ctx, func(context.Context) (once.CallInfo, error) { return call, nil }))
	f.makeDue(stale.Key)
	require.ErrorIs(t, stale.Complete(ctx, succeeded, nil), once.ErrLeaseLost)

	var detail onceadmin.EventDetail
	err := f.pool.QueryRow(ctx, `SELECT detail FROM operation_events WHERE type = 'fenced_off'`).Scan(&detail)
	require.NoError(t, err)
	require.Len(t, detail.Calls, 1)
	require.Equal(t, call, detail.Calls[0].Call)
}
