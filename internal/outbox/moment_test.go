package outbox_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/outbox"
)

// A deadlock says nothing about the message whose turn it was: it is not set aside
// like one that can never be dispatched, however often it happens.
func TestAnErrorOfTheMomentCostsAMessageNothing(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"deadlock_detected", "lock_not_available", "too_many_connections"} {
		t.Run(code, func(t *testing.T) {
			t.Parallel()
			pool := dbtest.New(t)
			ctx := context.Background()
			appendOne(t, pool, "unlucky")
			appendOne(t, pool, "2")
			s, unlucky := newSink(), true
			relay := outbox.NewRelay(pool, func(ctx context.Context, tx pgx.Tx, messages []outbox.Message) error {
				if unlucky && messages[0].SubjectID == "unlucky" {
					_, err := tx.Exec(ctx, `DO $$ BEGIN RAISE EXCEPTION 'just now' USING ERRCODE = '`+code+`'; END $$`)
					return err
				}
				return s.dispatch(ctx, tx, messages)
			}, 0, quiet)
			for range 3 {
				_, err := relay.RunOnce(ctx)
				require.ErrorContains(t, err, "just now", "so that the relay pauses")
			}
			require.Equal(t, map[string]int{"2": 1}, s.seen, "the others pass")
			var attempts int
			require.NoError(t, pool.QueryRow(ctx, `SELECT attempts FROM outbox_messages WHERE dispatched_at IS NULL`).Scan(&attempts))
			require.Zero(t, attempts)
			unlucky = false
			_, err := relay.RunOnce(ctx)
			require.NoError(t, err)
			require.Equal(t, 1, s.seen["unlucky"], "it does not wait")
		})
	}
}
