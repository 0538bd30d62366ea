package outbox_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/outbox"
	"shop/internal/platform/postgres"
)

var ctx = context.Background()

// fixture has a relay that copies each message's subject into a table, in the relay's transaction.
type fixture struct {
	t      *testing.T
	pool   *pgxpool.Pool
	relay  *outbox.Relay
	poison func(context.Context, pgx.Tx) error // runs after dispatching the subject "poison"
}

func newFixture(t *testing.T, subjects ...string) *fixture {
	t.Parallel()
	f := &fixture{t: t, pool: dbtest.New(t)}
	f.relay = outbox.NewRelay(f.pool, f.dispatch,
		outbox.RelayOptions{PollInterval: time.Hour, IdleTimeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
	f.exec(`CREATE TABLE delivered (subject text)`)
	for _, subject := range subjects {
		require.NoError(t, f.begin(subject).Commit(ctx))
	}
	return f
}

func (f *fixture) dispatch(ctx context.Context, tx pgx.Tx, messages []outbox.Message) error {
	assert.NotEmpty(f.t, messages)
	for _, m := range messages {
		if _, err := tx.Exec(ctx, `INSERT INTO delivered VALUES ($1)`, m.SubjectID); err != nil {
			return err
		}
		if m.SubjectID == "poison" && f.poison != nil {
			return f.poison(ctx, tx)
		}
	}
	return nil
}

// begin appends a message in a transaction that it leaves open.
func (f *fixture) begin(subject string) pgx.Tx {
	tx, err := f.pool.Begin(ctx)
	require.NoError(f.t, err)
	f.t.Cleanup(func() { _ = tx.Rollback(ctx) })
	require.NoError(f.t, outbox.Append(ctx, tx, "note.created", "note", subject, nil))
	return tx
}

func (f *fixture) exec(sql string) {
	_, err := f.pool.Exec(ctx, sql)
	require.NoError(f.t, err)
}

func (f *fixture) delivered() (subjects []string) {
	err := f.pool.QueryRow(ctx, `SELECT array_agg(subject ORDER BY subject) FROM delivered`).Scan(&subjects)
	require.NoError(f.t, err)
	return subjects
}

// runOnce runs the relay and returns everything delivered so far.
func (f *fixture) runOnce() []string {
	_, err := f.relay.RunOnce(ctx)
	require.NoError(f.t, err)
	return f.delivered()
}

func TestRelay_DispatchesMessagesThatCommitOutOfOrder(t *testing.T) {
	f := newFixture(t)
	first, second, rolledBack := f.begin("a"), f.begin("b"), f.begin("c")
	require.NoError(t, second.Commit(ctx))
	require.Equal(t, []string{"b"}, f.runOnce())
	require.NoError(t, first.Commit(ctx))
	require.NoError(t, rolledBack.Rollback(ctx))
	require.Equal(t, []string{"a", "b"}, f.runOnce())
}

func TestRelay_SharesMessagesWithOtherRelays(t *testing.T) {
	f := newFixture(t)
	f.exec(`ALTER TABLE delivered ADD UNIQUE (subject);
		INSERT INTO outbox_messages (topic, subject_type, subject_id, payload)
		SELECT 'note.created', 'note', n, '{}' FROM generate_series(1, 1200) n`)
	var wg sync.WaitGroup
	for range 6 {
		wg.Go(func() {
			_, err := f.relay.RunOnce(ctx)
			assert.NoError(t, err)
		})
	}
	wg.Wait()
	require.Len(t, f.delivered(), 1200)
}

func TestRelay_ParksPoisonMessage(t *testing.T) {
	f := newFixture(t, "a", "poison", "b")
	f.exec(`UPDATE outbox_messages SET attempts = 10`) // makes the next backoff minutes long
	f.poison = func(context.Context, pgx.Tx) error { return errors.New("no route\x00") }
	require.Equal(t, []string{"a", "b"}, f.runOnce())
	parked, err := outbox.NewQueries(f.pool).List(ctx, outbox.Filter{Status: outbox.StatusParked, Limit: 10})
	require.NoError(t, err)
	require.Len(t, parked, 1)
	require.Equal(t, "no route", parked[0].LastError)

	f.poison = nil
	require.Equal(t, []string{"a", "b"}, f.runOnce())
	f.exec(`UPDATE outbox_messages SET retry_at = clock_timestamp()`)
	require.Equal(t, []string{"a", "b", "poison"}, f.runOnce())
}

func TestRelay_DoesNotParkOnTransientError(t *testing.T) {
	f := newFixture(t, "poison", "a")
	f.poison = func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `DO $$ BEGIN RAISE deadlock_detected; END $$`)
		return err
	}
	_, err := f.relay.RunOnce(ctx)
	require.True(t, postgres.IsTransient(err))
	require.Equal(t, []string{"a"}, f.delivered())
	backlog, err := outbox.NewQueries(f.pool).Backlog(ctx)
	require.NoError(t, err)
	require.Equal(t, []int64{1, 0}, []int64{backlog.Pending, backlog.Parked})
}

func TestRelay_KeepsTheBatchPendingDuringAnOutage(t *testing.T) {
	f := newFixture(t, "poison", "a")
	// The outage begins before a batch, and then during a failed batch's individual retries.
	for _, failures := range [][]error{{outbox.ErrUnavailable}, {errors.New("no route"), outbox.ErrUnavailable}} {
		f.poison = func(context.Context, pgx.Tx) (err error) {
			require.NotEmpty(t, failures, "dispatched again during the outage")
			err, failures = failures[0], failures[1:]
			return err
		}
		_, err := f.relay.RunOnce(ctx)
		require.ErrorIs(t, err, outbox.ErrUnavailable)
		require.Empty(t, f.delivered())
	}
	f.poison = nil
	require.Equal(t, []string{"a", "poison"}, f.runOnce())
}

func TestRelay_FrozenRelayReleasesItsMessages(t *testing.T) {
	f := newFixture(t, "a")
	frozen := outbox.NewRelay(f.pool, func(context.Context, pgx.Tx, []outbox.Message) error {
		require.Eventually(t, func() bool { return len(f.runOnce()) == 1 }, time.Minute, 50*time.Millisecond)
		return nil
	}, outbox.RelayOptions{})
	_, _ = frozen.RunOnce(ctx)
	require.Equal(t, []string{"a"}, f.delivered())
}

func TestRelay_WakeSkipsThePollInterval(t *testing.T) {
	f := newFixture(t)
	go f.relay.Run(t.Context())
	for want := 1; want <= 3; want++ {
		require.NoError(t, f.begin("a").Commit(ctx))
		f.relay.Wake()
		require.Eventually(t, func() bool { return len(f.delivered()) == want }, time.Minute, 5*time.Millisecond)
	}
}

func TestRelay_PollsForMessagesOfOtherProcesses(t *testing.T) {
	f := newFixture(t)
	go outbox.NewRelay(f.pool, f.dispatch, outbox.RelayOptions{PollInterval: time.Millisecond}).Run(t.Context())
	for want := 1; want <= 2; want++ {
		require.NoError(t, f.begin("a").Commit(ctx))
		require.Eventually(t, func() bool { return len(f.delivered()) == want }, time.Minute, 5*time.Millisecond)
	}
}

func TestRelay_ContinuesAfterAFullBatch(t *testing.T) {
	f := newFixture(t)
	f.exec(`
		INSERT INTO outbox_messages (topic, subject_type, subject_id, payload)
		SELECT 'note.created', 'note', n, '{}' FROM generate_series(1, 501) n`)
	go f.relay.Run(t.Context())
	require.Eventually(t, func() bool { return len(f.delivered()) == 501 }, time.Minute, 20*time.Millisecond)
}

func TestRelay_ReportsAFailureToLockAndParksNothing(t *testing.T) {
	f := newFixture(t, "poison")
	f.exec(`
		CREATE SEQUENCE locks;
		ALTER TABLE outbox_messages ADD CONSTRAINT broken CHECK (dispatched_at IS NULL OR nextval('locks') = 1)`)
	f.poison = func(context.Context, pgx.Tx) error { return errors.New("no route") }
	// Only the first lock succeeds, so the first run fails at its individual retry, and the second at its batch.
	for range 2 {
		_, err := f.relay.RunOnce(ctx)
		require.ErrorContains(t, err, "broken")
	}
	entry, err := outbox.NewQueries(f.pool).Get(ctx, 1)
	require.NoError(t, err)
	require.Equal(t, outbox.StatusPending, entry.Status())
}

func TestRepublish_RestartsLagAndRetention(t *testing.T) {
	f := newFixture(t, "a", "b")
	f.runOnce()
	f.exec(`UPDATE outbox_messages SET created_at = '2000-01-01', dispatched_at = '2000-01-01'`)
	require.NoError(t, postgres.InTx(ctx, f.pool, func(tx pgx.Tx) error {
		_, err := outbox.Republish(ctx, tx, 1)
		return err
	}))
	_, err := outbox.Purge(ctx, f.pool, time.Hour, 10)
	require.NoError(t, err)
	require.Equal(t, []string{"a", "a", "b"}, f.runOnce())

	entry, err := outbox.NewQueries(f.pool).Get(ctx, 1)
	require.NoError(t, err)
	require.Less(t, entry.Lag(), time.Hour)
	_, err = outbox.NewQueries(f.pool).Get(ctx, 2)
	require.ErrorIs(t, err, outbox.ErrNotFound)
}
