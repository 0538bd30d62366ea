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
	"once/onceadmin"
)

// insertEffect writes one row to the table that newEffectsFixture creates.
func insertEffect(ctx context.Context, tx pgx.Tx, key once.Key) (once.Completion, error) {
	_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, key)
	return succeeded, err
}

func newEffectsFixture(t *testing.T) fixture {
	f := newFixture(t)
	f.exec(`CREATE TABLE effects (op_key text)`)
	return f
}

func (f fixture) effects() (n int) {
	require.NoError(f.t, f.pool.QueryRow(ctx, `SELECT count(*) FROM effects`).Scan(&n))
	return n
}

func TestRunTx_RunsOnceUnderContention(t *testing.T) {
	f := newEffectsFixture(t)
	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			result, err := f.RunTx(ctx, spec(1, 100), once.TxOptions{MaxWait: time.Minute}, insertEffect)
			assert.NoError(t, err)
			assert.JSONEq(t, `"ok"`, string(result.Result))
		})
	}
	wg.Wait()

	stored, err := f.RunTx(ctx, spec(1, 200), once.TxOptions{}, insertEffect)
	require.ErrorIs(t, err, once.ErrFingerprint)
	require.EqualValues(t, 15, stored.Replays)
	require.Equal(t, 1, f.effects())
}

func TestRunTx_FailedEffectStoresNothing(t *testing.T) {
	f := newEffectsFixture(t)
	opts := once.TxOptions{MaxWait: time.Millisecond}
	_, err := f.RunTx(ctx, spec(1, 100), opts,
		func(ctx context.Context, tx pgx.Tx, key once.Key) (once.Completion, error) {
			_, err := f.RunTx(ctx, spec(1, 100), opts, insertEffect)
			require.ErrorIs(t, err, once.ErrInFlight)
			_, err = insertEffect(ctx, tx, key)
			return succeeded, errors.Join(err, assert.AnError)
		})
	require.ErrorIs(t, err, assert.AnError)

	retry, err := f.RunTx(ctx, spec(1, 100), opts, insertEffect)
	require.NoError(t, err)
	require.False(t, retry.Replayed)
	require.Equal(t, 1, f.effects())
}

// Plan does not take the advisory lock, so only the primary key can stop the effect.
func TestRunTx_RollsBackWhenPlannedConcurrently(t *testing.T) {
	f := newEffectsFixture(t)
	_, err := f.RunTx(ctx, spec(1, 100), once.TxOptions{MaxWait: time.Minute},
		func(ctx context.Context, tx pgx.Tx, key once.Key) (once.Completion, error) {
			f.plan(1)
			return insertEffect(ctx, tx, key)
		})
	require.ErrorIs(t, err, once.ErrInFlight)
	require.Zero(t, f.effects())
}

func TestRunTx_RunsAgainAfterTheTTL(t *testing.T) {
	f := newEffectsFixture(t)
	commands := onceadmin.NewCommands(f.pool)
	opts := once.TxOptions{TTL: time.Hour}
	for i, purge := range []bool{true, false, false} {
		first, err := f.RunTx(ctx, spec(1, i), opts, insertEffect)
		require.NoError(t, err)
		require.Len(t, f.eventTypes(first.Key), 1)

		_, err = commands.PurgeExpired(ctx, 0, 10)
		require.NoError(t, err)
		retry, err := f.RunTx(ctx, spec(1, i), opts, insertEffect)
		require.NoError(t, err)
		require.Equal(t, once.RunResult{Operation: first.Operation, Replayed: true}, retry)

		f.exec(`UPDATE operations SET expires_at = clock_timestamp()`)
		if purge {
			_, err := commands.PurgeExpired(ctx, 0, 10)
			require.NoError(t, err)
			require.Empty(t, f.eventTypes(first.Key))
		}
	}
	require.Equal(t, 3, f.effects())
}

func TestRunTx_BoundKeyNeverRunsAgain(t *testing.T) {
	f := newEffectsFixture(t)
	commands := onceadmin.NewCommands(f.pool)
	opts := once.TxOptions{TTL: time.Microsecond}
	_, err := f.RunTx(ctx, spec(1, 100), opts,
		func(context.Context, pgx.Tx, once.Key) (once.Completion, error) {
			return once.Completion{Outcome: once.Succeeded, Location: "/transfers/1"}, nil
		})
	require.NoError(t, err)

	for _, want := range []int{1, 0} {
		stored, err := f.RunTx(ctx, spec(1, 200), opts, insertEffect)
		require.ErrorIs(t, err, once.ErrExpired)
		require.Equal(t, "/transfers/1", stored.Location)

		purged, err := commands.PurgeExpired(ctx, 0, 10)
		require.NoError(t, err)
		require.Equal(t, want, purged)
		_, err = commands.Purge(ctx, "transfer", 0, 10)
		require.NoError(t, err)
	}
	require.Zero(t, f.effects())
}
