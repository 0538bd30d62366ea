package once_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

var (
	errUnavailable = &once.SnoozeError{After: time.Hour, Reason: "unavailable", Err: errors.New("503")}
	errKeyExpired  = &once.StuckError{Reason: once.ReasonKeyExpired, OutcomeUnknown: true, NeedsConsent: true}
)

// claimDue claims an operation as a delivery does.
func claimDue(f optest.Fixture, key once.Key) once.Lease {
	f.T.Helper()
	op, err := f.Claim(ctx, key, nil)
	require.NoError(f.T, err)
	return op
}

func TestWake_RunsOneStatusCheck(t *testing.T) {
	f := optest.New(t)
	for _, test := range []struct {
		name   string
		end    error
		reason once.Reason // that the check sees
	}{
		{"waiting", errUnavailable, "unavailable"},
		{"stuck", errKeyExpired, ""},
	} {
		ended := f.Enqueue(test.name)
		before := f.Finish(ended, test.end)
		require.NoError(t, f.Wake(ctx, ended))
		require.Equal(t, before.DeadlineAt, f.Read(ended).DeadlineAt)

		running := f.Lease(f.Enqueue(test.name + " after the wake-up"))
		require.NoError(t, f.Wake(ctx, running.Key))
		require.NoError(t, running.Finish(ctx, nil, test.end))

		require.Len(t, sweep(f), 2, test.name)
		for _, key := range []once.Key{ended, running.Key} {
			check := claimDue(f, key)
			require.Equal(t, []any{true, test.reason, before.Errors},
				[]any{check.IsStatusCheck(), check.Reason, check.Errors})
			require.Nil(t, check.ConsentedAt)
			require.NoError(t, check.Finish(ctx, nil, once.Snooze(time.Hour)))
			require.Equal(t, once.Waiting, check.State)

			f.MakeDue(key)
			require.False(t, claimDue(f, key).IsStatusCheck(), "the retry after the check")
		}
	}
}

func TestWake_SurvivesCrashes(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	f.Lease(key)
	require.NoError(t, f.Wake(ctx, key))
	for range 2 {
		f.MakeDue(key)
		require.True(t, claimDue(f, key).IsStatusCheck())
	}
}

func TestWake_LeavesOtherOperationsAlone(t *testing.T) {
	f := optest.New(t)
	scheduled := f.EnqueueAt("scheduled", time.Now().Add(time.Hour))
	done := f.Finish(f.Enqueue("done"), nil).Key
	stuck := f.Finish(f.Enqueue("stuck"), once.MarkStuck(errors.New("rejected"))).Key
	_, err := transfer.RunTx(ctx, f.Client, params("no handler", 1), nil,
		func(ctx context.Context, tx pgx.Tx, _ once.Key) (string, error) {
			_, err := tx.Exec(ctx, `COMMIT`)
			return "", err
		})
	require.ErrorContains(t, err, "sent COMMIT")
	withoutHandler, err := transfer.Key(params("no handler", 1))
	require.NoError(t, err)
	for _, key := range []once.Key{scheduled, done, stuck, withoutHandler} {
		before := f.Read(key)
		require.NoError(t, f.Wake(ctx, key))
		require.Equal(t, before, f.Read(key))
	}

	running := f.Lease(f.Enqueue("stuck after the wake-up"))
	require.NoError(t, f.Wake(ctx, running.Key))
	require.NoError(t, running.Finish(ctx, nil, once.MarkStuck(errors.New("rejected"))))
	require.Equal(t, once.Stuck, running.State)

	require.NoError(t, f.Commands.Retry(ctx, running.Operation, nil))
	require.NoError(t, f.Wake(ctx, running.Key))
	require.False(t, claimDue(f, running.Key).IsStatusCheck(), "an operator's retry stays one")

	require.ErrorIs(t, f.Wake(ctx, "unknown"), once.ErrNotFound)
}

func TestWake_DeliversToTheQueueWithoutHandlers(t *testing.T) {
	f := optest.New(t)
	key := f.Finish(f.Enqueue(1), errUnavailable).Key
	var delivered []once.Delivery
	f.SetQueue(queueFunc(func(due []once.Delivery) error { delivered = append(delivered, due...); return nil }))
	for range 2 {
		require.NoError(t, f.Wake(ctx, key))
	}
	require.Equal(t, []once.Delivery{{Key: key, Kind: transfer.Name()}}, delivered)
	require.Empty(t, sweep(f), "the sweeper leaves time for that delivery")
}

func TestWake_GivesUpOnALock(t *testing.T) {
	f := optest.New(t)
	key := f.Finish(f.Enqueue(1), errUnavailable).Key
	f.Lock(key)
	err := f.Wake(ctx, key)
	require.ErrorIs(t, err, onceadmin.ErrLocked)
	require.False(t, once.IsSkipped(err), "nobody else is responsible for the check")
}
