package operations_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/platform/postgres"
)

// The clock of the shop is the database's, and a test can move it: leases pass,
// waits end and stored answers grow old, without anybody sleeping or rows being
// written behind the program's back.
func TestTheClockCanBeMoved(t *testing.T) {
	t.Parallel()
	s, pool := newStore(t)
	ctx := context.Background()
	require.NoError(t, postgres.MakeClockMovable(ctx, pool))
	require.NoError(t, postgres.MakeClockMovable(ctx, pool), "once is enough")
	move := func(by time.Duration) { require.NoError(t, postgres.MoveClock(ctx, pool, by)) }
	start, err := s.Now(ctx)
	require.NoError(t, err)
	require.WithinDuration(t, time.Now(), start, time.Minute)

	first := mustClaim(t, s, intent(t, "charge", 1, 100))
	_, _, err = s.Claim(ctx, first.Intent(), operations.ClaimOptions{})
	require.ErrorIs(t, err, operations.ErrLeaseHeld)
	move(2 * time.Minute)
	require.ErrorIs(t, s.Heartbeat(ctx, first), operations.ErrLeaseLost)
	second := mustClaim(t, s, first.Intent())
	require.EqualValues(t, 2, second.Fence)

	require.NoError(t, s.Wait(ctx, second, operations.Wait{After: 20 * time.Hour, Reason: "a long time"}))
	_, _, err = s.Claim(ctx, first.Intent(), operations.ClaimOptions{})
	require.ErrorIs(t, err, operations.ErrNotDue)
	none := func(context.Context, pgx.Tx, []operations.Overdue) error { return nil }
	n, err := s.Sweep(ctx, operations.Kinds{}, 0, 10, none)
	require.NoError(t, err)
	require.Zero(t, n)
	move(20 * time.Hour)
	n, err = s.Sweep(ctx, operations.Kinds{}, 0, 10, none)
	require.NoError(t, err)
	require.Equal(t, 1, n)

	require.NoError(t, s.Complete(ctx, mustClaim(t, s, first.Intent()), operations.Completion{Outcome: operations.Succeeded}, nil))
	forget := func() int {
		n, err := s.Forget(ctx, "charge", 24*time.Hour, 10)
		require.NoError(t, err)
		return n
	}
	move(23 * time.Hour)
	require.Zero(t, forget())
	move(-46 * time.Hour) // a clock that is set back lets nothing pass sooner
	require.Zero(t, forget())
	move(48 * time.Hour)
	require.Equal(t, 1, forget())

	// Defaults move as well, and other connections see the same time.
	var written time.Time
	require.NoError(t, pool.QueryRow(ctx, `INSERT INTO outbox_messages (topic, subject_type, subject_id, payload) VALUES ('x', '', '', '{}')
		RETURNING created_at`).Scan(&written))
	require.WithinDuration(t, start.Add(45*time.Hour+2*time.Minute), written, time.Minute)
	other, err := postgres.Open(ctx, pool.Config().ConnString(), postgres.Options{})
	require.NoError(t, err)
	defer other.Close()
	there, err := store(other, "worker/2", time.Minute).Now(ctx)
	require.NoError(t, err)
	require.WithinDuration(t, written, there, time.Minute)
}
