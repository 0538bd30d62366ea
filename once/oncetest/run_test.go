package oncetest_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
	"once/oncetest"
)

func TestRun_PassesACorrectService(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, testService(func(*service) {}))
}

func TestRun_RetriesALocalEffectAfterACrash(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		env.Exec(`CREATE TABLE notes (id serial)`)
		insert := func(ctx context.Context, tx pgx.Tx, _ once.Key) (string, error) {
			_, err := tx.Exec(ctx, `INSERT INTO notes DEFAULT VALUES`)
			return "", err
		}
		env.Do(func(ctx context.Context) error {
			_, err := payouts.RunTx(ctx, env.Client, payout{"inv_1"}, nil, insert)
			return err
		})
		var notes int
		require.NoError(t, env.Pool.QueryRow(t.Context(), `SELECT count(*) FROM notes`).Scan(&notes))
		require.Equal(t, 1, notes)
	})
}

func TestRestore_RewindsTablesAndSequencesButNotTheClock(t *testing.T) {
	t.Parallel()
	env := oncetest.New(t)
	env.Exec(`CREATE TABLE notes (id serial PRIMARY KEY, at timestamptz DEFAULT clock_timestamp())`)
	backup := env.Backup()
	env.Exec(`INSERT INTO notes DEFAULT VALUES`)
	env.Advance(48 * time.Hour)
	env.Restore(backup)

	var (
		id int
		at time.Time
	)
	require.NoError(t, env.Pool.QueryRow(t.Context(), `INSERT INTO notes DEFAULT VALUES RETURNING *`).Scan(&id, &at))
	require.Equal(t, 1, id)
	require.WithinDuration(t, time.Now().Add(48*time.Hour), at, time.Minute)
}

func TestDrain_DoesNotRunOutACustomersTime(t *testing.T) {
	t.Parallel()
	env := oncetest.New(t)
	runs := 0
	payouts.Handle(env.Client, func(context.Context, *once.Op, payout) (string, error) {
		runs++
		return "", &once.SnoozeError{After: time.Hour, Reason: oncestripe.ReasonRequiresAction}
	})
	env.Do(func(ctx context.Context) error {
		_, err := payouts.Enqueue(ctx, env.Client, payout{"inv_1"}, nil)
		return err
	})
	require.Equal(t, 1, runs)

	env.Advance(time.Hour)
	env.Drain()
	require.Equal(t, 2, runs)
}
