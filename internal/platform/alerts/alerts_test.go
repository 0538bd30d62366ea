package alerts_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/alerts"
	"shop/internal/platform/postgres"
)

func TestRaise_IsActiveFromMinCountUntilTTL(t *testing.T) {
	t.Parallel()
	ctx, pool := t.Context(), dbtest.New(t)
	require.NoError(t, postgres.MakeClockMovable(ctx, pool))
	alert := alerts.Alert{Code: "disk_full", Message: "Full\x00\xff", MinCount: 2}
	raise := func() { require.NoError(t, alerts.Raise(ctx, pool, alert)) }
	active := func() []alerts.Record {
		records, err := alerts.Active(ctx, pool)
		require.NoError(t, err)
		return records
	}

	raise()
	require.Empty(t, active())
	raise()
	require.Equal(t, "Full \uFFFD", active()[0].Message)

	require.NoError(t, postgres.InTx(ctx, pool, func(tx pgx.Tx) error {
		defer raise() // must not wait for the transaction
		return alerts.Raise(ctx, tx, alert)
	}))
	require.EqualValues(t, 3, active()[0].Count)

	require.NoError(t, postgres.MoveClock(ctx, pool, time.Hour))
	require.Empty(t, active())
	raise()
	require.Empty(t, active(), "the count restarts after the TTL")

	raise()
	require.NoError(t, alerts.Clear(ctx, pool, alert.Code))
	require.Empty(t, active())
}
