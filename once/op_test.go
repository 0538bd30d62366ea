package once_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

func TestLease_RejectsStaleWrites(t *testing.T) {
	f := optest.New(t)
	mustNotRun := func(context.Context, pgx.Tx) error { t.Error("a change ran without the lease"); return nil }
	for name, write := range map[string]func(once.Lease) error{
		"renew":    func(op once.Lease) error { return op.Adapter().Renew(ctx) },
		"complete": func(op once.Lease) error { op.OnCommit(mustNotRun); return complete(op) },
		"decline":  func(op once.Lease) error { return op.Finish(ctx, nil, once.Decline(nil)) },
		"snooze":   func(op once.Lease) error { return op.Finish(ctx, nil, once.Snooze(0)) },
		"save":     func(op once.Lease) error { op.SetProviderRef("ref"); return op.Save(ctx) },
		"mark stuck": func(op once.Lease) error {
			return op.Finish(ctx, nil, &once.StuckError{OnCommit: mustNotRun})
		},
	} {
		expired := f.Lease(f.Enqueue(name + " after expiry"))
		f.MakeDue(expired.Key)
		before := f.Read(expired.Key)
		require.ErrorIs(t, write(expired), once.ErrLeaseLost, name)
		require.Equal(t, before, f.Read(expired.Key), name)
		require.Equal(t, []string{"claimed", "fenced_off"}, f.EventTypes(expired.Key))

		stale := f.Lease(f.Enqueue(name + " after takeover"))
		f.MakeDue(stale.Key)
		successor := f.Lease(stale.Key)
		require.ErrorIs(t, write(stale), once.ErrLeaseLost, name)
		require.Equal(t, successor.Operation, f.Read(stale.Key), name)
		require.Equal(t, []string{"claimed", "taken_over", "fenced_off"}, f.EventTypes(stale.Key))
	}
}

func TestLease_EveryWriteHasTheWholeFence(t *testing.T) {
	const fence = `WHERE op_key = w.key AND fence = w.token AND claimed_at = w.claimed ` +
		`AND owner IS NOT NULL AND due_at > clock_timestamp() RETURNING`
	for _, sql := range once.WritesUnderALease {
		sql = strings.Join(strings.Fields(sql), " ")
		require.Equal(t, 1, strings.Count(sql, "UPDATE /* schema */operations"), sql)
		require.Contains(t, sql, fence)
	}
}

func TestLease_RejectsAClaimLostInAFailover(t *testing.T) {
	f := optest.New(t)
	lost := f.Lease(f.Enqueue(1))
	f.Exec(`DELETE FROM operation_events; DELETE FROM operations`)

	current := f.Lease(f.Enqueue(1))
	require.Equal(t, lost.Fence, current.Fence)
	require.ErrorIs(t, lost.Adapter().Renew(ctx), once.ErrLeaseLost)
	require.ErrorIs(t, complete(lost), once.ErrLeaseLost)
	require.NoError(t, complete(current))
}

func TestLease_ExpiresByTheDatabaseClock(t *testing.T) {
	f := optest.New(t)
	lease := f.Lease(f.Enqueue(1))
	f.Advance(2 * time.Hour)
	require.ErrorIs(t, complete(lease), once.ErrLeaseLost)
}

func TestLease_CheckpointSurvivesTakeover(t *testing.T) {
	f := optest.New(t)
	lease := f.Lease(f.Enqueue(1))
	require.NoError(t, lease.Adapter().Track(ctx, send))
	lease.Store("n", 7)
	require.NoError(t, lease.Save(ctx))
	lease.Store("m", 8)
	lease.SetProviderRef("ref_1")
	require.NoError(t, lease.Save(ctx))
	f.MakeDue(lease.Key)

	next := f.Lease(lease.Key)
	require.Equal(t, "ref_1", next.ProviderRef)
	require.JSONEq(t, `{"handler:n": 7, "handler:m": 8}`, string(next.Checkpoint))
	require.Equal(t, []string{"claimed", "provider_call", "taken_over"}, f.EventTypes(lease.Key))
}

func TestLease_CountsAttemptsThatCalledTheProvider(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	unsent := f.Lease(key)
	cause := unsent.Adapter().Track(ctx, func(context.Context) (once.CallInfo, error) {
		return once.CallInfo{}, &once.SnoozeError{Reason: "breaker_open"}
	})
	require.NoError(t, unsent.Finish(ctx, nil, cause))

	lease := f.Lease(key)
	require.Zero(t, lease.Attempts)
	require.EqualValues(t, "breaker_open", lease.Reason)
	require.NoError(t, lease.Adapter().Track(ctx, send))
	require.NoError(t, lease.Finish(ctx, nil, errors.New("bad\x00bytes\xff")))
	require.Equal(t, 1, lease.Attempts)
	require.Equal(t, lease.ClaimedAt, lease.FirstSentAt)
	require.Equal(t, "bad bytes\uFFFD", lease.Error)
}

func TestTrack_RenewsTheLease(t *testing.T) {
	f := optest.New(t).With(once.Config{LeaseTTL: 6 * time.Second})
	lease := f.Lease(f.Enqueue(1))
	require.NoError(t, lease.Adapter().Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		renewed := func() bool { return f.Read(lease.Key).DueAt.After(*lease.DueAt) }
		require.Eventually(t, renewed, time.Minute, 50*time.Millisecond)
		return once.CallInfo{Name: "send"}, ctx.Err()
	}))
}

func TestTrack_IsCanceledWhenTheLeaseCannotBeRenewed(t *testing.T) {
	f := optest.New(t).With(once.Config{LeaseTTL: time.Second})
	lease := f.Lease(f.Enqueue(1))
	require.ErrorIs(t, lease.Adapter().Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		f.Exec(`ALTER TABLE operations RENAME TO unreachable`)
		<-ctx.Done()
		return once.CallInfo{Name: "send"}, context.Cause(ctx)
	}), once.ErrLeaseLost)
}

func TestTrack_IsCanceledWhileSaveHangs(t *testing.T) {
	f := optest.New(t).With(once.Config{LeaseTTL: 2 * time.Second})
	lease := f.Lease(f.Enqueue(1))
	_, release := f.HoldGroups()
	defer release()
	limit, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	var saveErr error
	require.Error(t, lease.Adapter().Track(limit, func(ctx context.Context) (once.CallInfo, error) {
		f.MakeDue(lease.Key)
		saveErr = lease.Save(ctx)
		return once.CallInfo{}, saveErr
	}))
	require.ErrorIs(t, saveErr, context.Canceled)
}

func TestLease_RecordsCallsWithARejectedWrite(t *testing.T) {
	f := optest.New(t)
	stale, call := f.Lease(f.Enqueue(1)), once.CallInfo{Name: "confirm", Status: 200}
	send := func(context.Context) (once.CallInfo, error) { return call, nil }
	require.NoError(t, stale.Adapter().Track(ctx, send))
	f.MakeDue(stale.Key)
	require.ErrorIs(t, complete(stale), once.ErrLeaseLost)

	var detail onceadmin.EventDetail
	err := f.DB.QueryRow(ctx, `SELECT detail FROM operation_events WHERE type = 'fenced_off'`).Scan(&detail)
	require.NoError(t, err)
	require.Len(t, detail.Calls, 1)
	require.Equal(t, call, detail.Calls[0].CallInfo)
}

func TestLease_SendsNothingOnceItIsKnownToBeLost(t *testing.T) {
	f := optest.New(t)
	lease := f.Lease(f.Enqueue(1))
	f.MakeDue(lease.Key)
	require.ErrorIs(t, lease.Save(ctx), once.ErrLeaseLost)

	err := lease.Adapter().Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		t.Error("a request was sent without the lease")
		return send(ctx)
	})
	require.ErrorIs(t, err, once.ErrLeaseLost)
	require.True(t, once.IsSkipped(err))
}

func TestFault_StopsEveryLaterWrite(t *testing.T) {
	f, crash := optest.New(t), errors.New("crash")
	config := f.Config()
	config.Hooks.Fault = func(_ context.Context, point string) error {
		if point == "transfer.checkpoint.after" {
			return crash
		}
		return nil
	}
	lease := f.With(config).Lease(f.Enqueue(1))
	require.ErrorIs(t, lease.Adapter().Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		_ = lease.Save(ctx)
		return send(ctx)
	}), crash)

	before := f.Read(lease.Key)
	require.ErrorIs(t, lease.Save(ctx), crash)
	require.ErrorIs(t, lease.Finish(ctx, nil, errSnoozed), crash)
	require.Equal(t, before, f.Read(lease.Key))
}
