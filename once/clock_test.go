package once_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

// withJumpingClock returns a fixture whose database clock advances by a minute whenever it is read.
func withJumpingClock(t *testing.T) optest.Fixture {
	f := optest.New(t)
	f.Exec(`
		CREATE SEQUENCE readings;
		CREATE OR REPLACE FUNCTION public.clock_timestamp() RETURNS timestamptz LANGUAGE sql
			AS $$SELECT timestamptz '2030-01-01' + nextval('public.readings') * interval '1 minute'$$`)
	return f
}

func TestClock_AJumpDuringAGroupClaimDoesNotOverlapLeases(t *testing.T) {
	f := withJumpingClock(t)
	f.Exec(`CREATE TABLE expiries (key text, expiry timestamptz)`)
	var keys []once.Key
	for id := range 10 {
		keys = append(keys, f.Lease(f.Enqueue(id)).Key)
	}
	f.Exec(`UPDATE operations SET due_at = (SELECT clock_timestamp() + interval '8 minutes')`)
	f.MakeDue(keys[0]) // the others expire while the statement runs
	f.Exec(`INSERT INTO expiries SELECT op_key, due_at FROM operations`)

	queued, release := f.HoldGroups()
	claimed := make(chan error)
	for i, key := range keys {
		go func() { claimed <- claim(f, key)(ctx) }()
		eventually(t, func() bool { return queued() == i+1 })
	}
	release()
	for range keys {
		<-claimed //nolint:errcheck // the rows below are the result
	}
	require.Positive(t, f.Count(`operations WHERE fence = 2`))
	require.Zero(t, f.Count(`operations JOIN expiries ON key = op_key WHERE fence = 2 AND claimed_at < expiry`))
}

func TestClock_TheTimesOfOneWriteAgree(t *testing.T) {
	f := withJumpingClock(t)
	key := f.Enqueue(1)
	requireDueIn := func(want time.Duration) {
		t.Helper()
		op := f.Read(key)
		require.Equal(t, want, op.DueAt.Sub(op.UpdatedAt))
	}
	requireDueIn(0)
	op := f.Lease(key)
	requireDueIn(time.Hour)
	require.NoError(t, op.Adapter().Renew(ctx))
	requireDueIn(time.Hour)
	require.NoError(t, op.Finish(ctx, nil, once.Snooze(time.Second)))
	requireDueIn(time.Second)
	require.Len(t, sweep(f), 1)
	requireDueIn(time.Hour)
	done := f.Finish(key, nil)
	require.Equal(t, done.UpdatedAt, *done.FinishedAt)

	local, err := transfer.RunTx(ctx, f.Client, params(2, 1), &once.TxOptions{TTL: time.Hour},
		func(context.Context, pgx.Tx, once.Key) (string, error) { return "ok", nil })
	require.NoError(t, err)
	require.Equal(t, time.Hour, local.ExpiresAt.Sub(*local.FinishedAt))
}

func TestClock_AJumpBackDoesNotCancelARunningOperation(t *testing.T) {
	f := optest.New(t)
	lease := f.Lease(f.Enqueue(1))
	f.Advance(-time.Hour)
	require.NoError(t, lease.Save(ctx))
	require.NoError(t, callStep(ctx, lease.Op, "pay", func() error { return nil }))
}
