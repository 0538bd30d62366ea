package jobs

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

func TestWorker_LockedChargesDoNotBlockOtherOrders(t *testing.T) {
	f := newFixture(t)
	const locked, unrelated = 12, 8
	require.LessOrEqual(t, int(f.pool.Config().MaxConns), locked, "the locks must be able to fill the pool")
	for range locked {
		f.place(visa)
	}
	f.dispatch()

	session, err := pgx.ConnectConfig(f.ctx, f.pool.Config().ConnConfig)
	require.NoError(t, err)
	defer session.Close(context.Background())
	_, err = session.Exec(f.ctx, `SET idle_in_transaction_session_timeout = 0; BEGIN`)
	require.NoError(t, err)
	tag, err := session.Exec(f.ctx, `SELECT FROM operations WHERE kind = 'charge' FOR UPDATE`)
	require.NoError(t, err)
	require.EqualValues(t, locked, tag.RowsAffected())

	for range unrelated {
		f.place(visa)
	}
	f.start(f.ctx)
	f.awaitRows(unrelated, `orders WHERE state = 'paid'`)

	require.NoError(t, session.Close(f.ctx))
	f.exec(makeOverdue + ` AND state = 'pending'`)
	f.awaitRows(locked+unrelated, `receipts`)
	f.requireEffects(totals{charges: locked + unrelated, emails: locked + unrelated})
}
