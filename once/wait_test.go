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
)

func TestWait_ReportsAnotherEndWithoutEndingTheCallersOperation(t *testing.T) {
	f := optest.New(t)
	declined := f.Finish(f.Enqueue("declined"), once.Decline(errors.New("no funds"))).Key
	result, declinedErr := transfer.Wait(ctx, f.Client, declined)
	var final *once.FinalError
	require.ErrorAs(t, declinedErr, &final)
	require.Equal(t, []any{"ok", once.Declined, "no funds"}, []any{result, final.Outcome, final.Error()})

	_, stuckErr := transfer.Wait(ctx, f.Client, f.Finish(f.Enqueue("stuck"), errKeyExpired).Key)
	var stuck *once.StuckError
	require.ErrorAs(t, stuckErr, &stuck)
	require.Equal(t, []any{once.ReasonKeyExpired, true}, []any{stuck.Reason, stuck.OutcomeUnknown})

	caller := f.Enqueue("caller")
	for _, err := range []error{declinedErr, stuckErr} {
		op := f.Finish(caller, err)
		require.Equal(t, []any{once.Waiting, once.ReasonOutcomeUnknown}, []any{op.State, op.Reason})
	}
	require.Equal(t, once.Failed, f.Finish(caller, once.Fail(declinedErr)).Outcome, "unless its handler says so")
}

func TestWait_FailsWithoutAResult(t *testing.T) {
	f := optest.New(t)
	_, err := transfer.Wait(ctx, f.Client, "unknown")
	require.ErrorIs(t, err, once.ErrNotFound)

	pending := f.Enqueue("pending")
	_, err = payout.Wait(ctx, f.Client, pending)
	require.ErrorContains(t, err, `its kind is "transfer"`)

	impatient, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	_, err = transfer.Wait(impatient, f.Client, pending)
	require.ErrorIs(t, err, context.DeadlineExceeded)

	bound := transfer.WithLocation(func(location string) string { return location })
	purged, err := bound.RunTx(ctx, f.Client, params("purged", 1), &once.TxOptions{TTL: time.Hour},
		func(context.Context, pgx.Tx, once.Key) (string, error) { return "/transfers/1", nil })
	require.NoError(t, err)
	_, err = bound.Wait(ctx, f.Client, purged.Key)
	require.NoError(t, err)
	f.Advance(2 * time.Hour)
	_, err = f.Commands.PurgeExpired(ctx, 0, 1)
	require.NoError(t, err)
	_, err = bound.Wait(ctx, f.Client, purged.Key)
	require.ErrorIs(t, err, once.ErrExpired)
}

func TestWait_OutlastsLostConnectionsButNotAMissingTable(t *testing.T) {
	f := optest.New(t)
	key := f.Finish(f.Enqueue(1), nil).Key
	f.Exec(`
		CREATE SEQUENCE polls;
		ALTER TABLE operations RENAME TO stored;
		CREATE VIEW "` + optest.Schema + `".operations AS
			SELECT * FROM stored
			WHERE CASE WHEN nextval('polls') > 3 THEN true ELSE pg_terminate_backend(pg_backend_pid()) AND
				pg_sleep(60) IS NULL END`)
	result, err := transfer.Wait(ctx, f.Client, key)
	require.NoError(t, err)
	require.Equal(t, []any{"ok", 1}, []any{result, f.Count(`polls WHERE last_value = 4`)})

	f.Exec(`DROP VIEW operations`)
	_, err = transfer.Wait(ctx, f.Client, key)
	require.ErrorContains(t, err, "does not exist")
}
