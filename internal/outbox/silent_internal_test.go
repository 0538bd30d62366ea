package outbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
)

// The database falls silent in the middle of a round. The relay does not wait for
// it: the message moves in the next transaction.
func TestASilentConnectionDoesNotStopTheRelay(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	ctx := context.Background()
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return Append(ctx, tx, "order.placed", "order", "1", nil) }))
	calls := 0
	var relay *Relay
	relay = NewRelay(pool, func(ctx context.Context, tx pgx.Tx, _ []Message) error {
		if calls++; calls > 1 {
			return nil
		}
		relay.limit = time.Minute // of the next transaction
		_, err := tx.Exec(ctx, `SELECT pg_sleep(3600)`)
		return err
	}, 0, slog.New(slog.DiscardHandler))
	relay.limit = 2 * time.Second
	n, err := relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, 1, n)
	require.Equal(t, 2, calls)
}

// One message can never be dispatched, and behind it there are more than one round
// has time for. What was done is kept, so that the next round does not begin with
// the same one.
func TestAPoisonMessageBeforeABacklogIsPostponed(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	ctx := context.Background()
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		for i := range 200 {
			if err := Append(ctx, tx, "order.placed", "order", fmt.Sprint(i), nil); err != nil {
				return err
			}
		}
		return nil
	}))
	relay := NewRelay(pool, func(ctx context.Context, tx pgx.Tx, messages []Message) error {
		if messages[0].SubjectID == "0" {
			return errors.New("nobody can read it")
		}
		// A busy machine may be silent for longer than a relay is.
		_, err := tx.Exec(ctx, `SELECT set_config('idle_in_transaction_session_timeout', '1min', true), pg_sleep(0.05)`)
		return err
	}, 0, slog.New(slog.DiscardHandler))
	relay.limit = 12 * time.Second // two hundred of them take ten, and half of it is for them
	n, err := relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Less(t, n, 200)
	reader := NewReader(pool)
	backlog, err := reader.Backlog(ctx)
	require.NoError(t, err)
	require.EqualValues(t, 1, backlog.Parked)
	require.EqualValues(t, 200-n+1, backlog.Pending)
}

// How long a message waited that a person had published again counts from then.
func TestTheLagOfAMessageThatIsPublishedAgain(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	ctx := context.Background()
	relay := NewRelay(pool, func(context.Context, pgx.Tx, []Message) error { return nil }, 0, slog.New(slog.DiscardHandler))
	reader := NewReader(pool)
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return Append(ctx, tx, "order.placed", "order", "1", nil) }))
	_, err := relay.RunOnce(ctx)
	require.NoError(t, err)
	_, err = pool.Exec(ctx, `UPDATE outbox_messages SET created_at = created_at - interval '20 days', dispatched_at = dispatched_at - interval '20 days'`)
	require.NoError(t, err)
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return Again(ctx, tx, 1) }))
	backlog, err := reader.Backlog(ctx)
	require.NoError(t, err)
	require.Less(t, backlog.Lag, time.Hour)
	_, err = relay.RunOnce(ctx)
	require.NoError(t, err)
	m, err := reader.Get(ctx, 1)
	require.NoError(t, err)
	require.Positive(t, m.Lag())
	require.Less(t, m.Lag(), time.Hour)
}
