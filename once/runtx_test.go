package once_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

// insertEffect writes one row to the table that newEffectsFixture creates.
func insertEffect(ctx context.Context, tx pgx.Tx, key once.Key) (string, error) {
	_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, key)
	return "ok", err
}

func newEffectsFixture(t *testing.T) optest.Fixture {
	f := optest.New(t)
	f.Exec(`CREATE TABLE effects (op_key text)`)
	return f
}

func TestRunTx_RunsOnceUnderContention(t *testing.T) {
	f := newEffectsFixture(t)
	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			opts := &once.TxOptions{MaxWait: time.Minute}
			result, err := transfer.RunTx(ctx, f.Client, params(1, 100), opts, insertEffect)
			assert.NoError(t, err)
			assert.JSONEq(t, `"ok"`, string(result.Result))
		})
	}
	wg.Wait()

	stored, err := transfer.RunTx(ctx, f.Client, params(1, 200), nil, insertEffect)
	require.ErrorIs(t, err, once.ErrFingerprint)
	require.EqualValues(t, 15, stored.Replays)
	require.Equal(t, 1, f.Count(`effects`))
}

func TestRunTx_FailedEffectStoresNothing(t *testing.T) {
	f := newEffectsFixture(t)
	opts := &once.TxOptions{MaxWait: time.Millisecond}
	_, err := transfer.RunTx(ctx, f.Client, params(1, 100), opts,
		func(ctx context.Context, tx pgx.Tx, key once.Key) (string, error) {
			_, err := transfer.RunTx(ctx, f.Client, params(1, 100), opts, insertEffect)
			require.ErrorIs(t, err, once.ErrInFlight)
			_, err = insertEffect(ctx, tx, key)
			return "ok", errors.Join(err, assert.AnError)
		})
	require.ErrorIs(t, err, assert.AnError)

	retry, err := transfer.RunTx(ctx, f.Client, params(1, 100), opts, insertEffect)
	require.NoError(t, err)
	require.False(t, retry.Replayed)
	require.Equal(t, 1, f.Count(`effects`))
}

// Enqueue does not take the advisory lock, so only the primary key can stop the effect.
func TestRunTx_RollsBackWhenEnqueuedConcurrently(t *testing.T) {
	f := newEffectsFixture(t)
	_, err := transfer.RunTx(ctx, f.Client, params(1, 100), &once.TxOptions{MaxWait: time.Minute},
		func(ctx context.Context, tx pgx.Tx, key once.Key) (string, error) {
			f.Enqueue(1)
			return insertEffect(ctx, tx, key)
		})
	require.ErrorIs(t, err, once.ErrInFlight)
	require.Zero(t, f.Count(`effects`))
}

func TestRunTx_RunsAgainAfterTheTTL(t *testing.T) {
	f := newEffectsFixture(t)
	opts := &once.TxOptions{TTL: time.Hour}
	for i, purge := range []bool{true, false, false} {
		first, err := transfer.RunTx(ctx, f.Client, params(1, i), opts, insertEffect)
		require.NoError(t, err)
		require.Len(t, f.EventTypes(first.Key), 1)

		_, err = f.Commands.PurgeExpired(ctx, 0, 10)
		require.NoError(t, err)
		retry, err := transfer.RunTx(ctx, f.Client, params(1, i), opts, insertEffect)
		require.NoError(t, err)
		require.Equal(t, once.TxResult[string]{Operation: first.Operation, Value: "ok", Replayed: true}, retry)

		f.Exec(`UPDATE operations SET expires_at = clock_timestamp()`)
		if purge {
			_, err := f.Commands.PurgeExpired(ctx, 0, 10)
			require.NoError(t, err)
			require.Empty(t, f.EventTypes(first.Key))
		}
	}
	require.Equal(t, 3, f.Count(`effects`))
}

func TestRunTx_BoundKeyNeverRunsAgain(t *testing.T) {
	f := newEffectsFixture(t)
	opts := &once.TxOptions{TTL: time.Microsecond}
	_, err := transfer.WithLocation(func(id string) string { return "/transfers/" + id }).
		RunTx(ctx, f.Client, params(1, 100), opts,
			func(context.Context, pgx.Tx, once.Key) (string, error) { return "1", nil })
	require.NoError(t, err)

	for _, want := range []int{1, 0} {
		stored, err := transfer.RunTx(ctx, f.Client, params(1, 200), opts, insertEffect)
		require.ErrorIs(t, err, once.ErrExpired)
		require.Equal(t, "/transfers/1", stored.Location)

		purged, err := f.Commands.PurgeExpired(ctx, 0, 10)
		require.NoError(t, err)
		require.Equal(t, want, purged)
		_, err = f.Commands.Purge(ctx, "transfer", 0, 10)
		require.NoError(t, err)
	}
	require.Zero(t, f.Count(`effects`))
}

func TestRunTx_StoresARefusalWithoutItsChanges(t *testing.T) {
	f := newEffectsFixture(t)
	for _, replayed := range []bool{false, true} {
		result, err := transfer.RunTx(ctx, f.Client, params(1, 100), nil,
			func(ctx context.Context, tx pgx.Tx, key once.Key) (string, error) {
				_, err := insertEffect(ctx, tx, key)
				return "sold out", once.Decline(err)
			})
		require.NoError(t, err)
		require.Equal(t, []any{once.Declined, "sold out", replayed},
			[]any{result.Outcome, result.Value, result.Replayed})
	}
	require.Zero(t, f.Count(`effects`))
}

func TestRunTx_ReplaysEvenIfTheReplayCannotBeCounted(t *testing.T) {
	f := newEffectsFixture(t)
	f.Exec(`ALTER TABLE operations ADD CHECK (replays = 0)`)
	for _, replayed := range []bool{false, true} {
		result, err := transfer.RunTx(ctx, f.Client, params(1, 100), nil, insertEffect)
		require.NoError(t, err)
		require.Equal(t, replayed, result.Replayed)
	}
}

func TestRunTx_StoresAnInvalidOutcomeAsFailed(t *testing.T) {
	f := newEffectsFixture(t)
	for _, outcome := range []once.Outcome{"", once.Succeeded, "other"} {
		result, err := transfer.RunTx(ctx, f.Client, params(outcome+"1", 100), nil,
			func(context.Context, pgx.Tx, once.Key) (string, error) { return "", &once.FinalError{Outcome: outcome} })
		require.NoError(t, err)
		require.Equal(t, once.Failed, result.Outcome)
	}
}

func TestRunTx_KeepsTheTransactionFromItsFunction(t *testing.T) {
	commit := func(tx pgx.Tx) error { return tx.Commit(ctx) }
	exec := func(sql string) func(pgx.Tx) error {
		return func(tx pgx.Tx) error { _, err := tx.Exec(ctx, sql); return err }
	}
	for name, c := range map[string]struct {
		end     func(pgx.Tx) error
		err     string
		effects int
		state   once.State
	}{
		"commit":         {end: commit, err: "must not call Commit"},
		"ignored commit": {func(tx pgx.Tx) error { _ = commit(tx); return nil }, "", 1, once.Done},
		"ignored commit and deferred rollback": {
			end: func(tx pgx.Tx) error { defer tx.Rollback(ctx); _ = commit(tx); return nil }, err: "called Rollback",
		},
		"rollback and refusal": {func(tx pgx.Tx) error { return once.Decline(tx.Rollback(ctx)) }, "", 0, once.Done},
		"savepoint": {
			func(tx pgx.Tx) error { return pgx.BeginFunc(ctx, tx, exec(`SELECT 1`)) }, "", 1, once.Done,
		},
		"COMMIT statement":   {exec(`COMMIT`), "COMMIT or ROLLBACK", 1, once.Stuck},
		"ROLLBACK statement": {exec(`ROLLBACK`), "COMMIT or ROLLBACK", 0, once.Stuck},
	} {
		t.Run(name, func(t *testing.T) {
			f := newEffectsFixture(t)
			fn := func(ctx context.Context, tx pgx.Tx, key once.Key) (string, error) {
				_, err := insertEffect(ctx, tx, key)
				require.NoError(t, err)
				return "ok", c.end(tx)
			}
			if _, err := transfer.RunTx(ctx, f.Client, params(1, 100), nil, fn); c.err == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.err)
			}
			retry, _ := transfer.RunTx(ctx, f.Client, params(1, 100), nil, fn)
			require.Equal(t, c.state, retry.State)
			require.Equal(t, c.effects, f.Count(`effects`))
		})
	}
}

func TestRunTx_JoinsTheCallersTransaction(t *testing.T) {
	f := newEffectsFixture(t)
	tx, err := f.Pool.Begin(ctx)
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(ctx) }()
	opts := &once.TxOptions{Tx: tx}

	interrupted, cancel := context.WithCancel(ctx)
	defer cancel()
	_, err = transfer.RunTx(interrupted, f.Client, params(1, 100), opts,
		func(ctx context.Context, tx pgx.Tx, key once.Key) (string, error) {
			_, err := insertEffect(ctx, tx, key)
			require.NoError(t, err)
			cancel()
			_ = tx.Rollback(ctx)
			return "", ctx.Err()
		})
	require.ErrorIs(t, err, context.Canceled)
	for _, replayed := range []bool{false, true} {
		result, err := transfer.RunTx(ctx, f.Client, params(1, 100), opts, insertEffect)
		require.NoError(t, err)
		require.Equal(t, replayed, result.Replayed)
	}
	require.Zero(t, f.Count(`effects`))

	require.NoError(t, tx.Commit(ctx))
	require.Equal(t, 1, f.Count(`effects`))
	require.Equal(t, 1, f.Count(`operations WHERE replays = 1`))
}
