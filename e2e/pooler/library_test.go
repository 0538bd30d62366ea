//go:build slow && unix

package pooler

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncemigrate"
)

func TestPgBouncer_RunsTheLibraryWithoutAQueue(t *testing.T) {
	s := newShop(t, map[string]string{})
	pool, err := pgxpool.New(t.Context(), s.startPgBouncer()+execMode)
	require.NoError(t, err)
	defer pool.Close()
	require.NoError(t, oncemigrate.Up(t.Context(), pool, ""))

	const ttl = 3 * time.Second
	client := once.NewClient(pool, &once.Config{LeaseTTL: ttl})
	kind := once.NewKind[int, string]("slow", func(n int) once.ID { return once.ID{"n": n} })
	kind.Handle(client, func(ctx context.Context, op *once.Op, n int) (string, error) {
		return once.Call(ctx, op, once.Step[string]{
			Name: "send",
			Send: func(ctx context.Context, _ *once.CallInfo) (_ string, err error) {
				if n == 0 { // this one needs the heartbeat
					_, err = pool.Exec(ctx, `SELECT pg_sleep($1)`, 1.5*ttl.Seconds())
				}
				return "sent", err
			},
		})
	})
	running, stop := context.WithCancel(t.Context())
	var sweeper sync.WaitGroup
	defer sweeper.Wait()
	defer stop()
	sweeper.Go(func() { client.RunSweeper(running) })

	for n := range 20 {
		_, err := kind.Enqueue(t.Context(), client, n, nil)
		require.NoError(t, err)
	}
	s.waitFor(20, `SELECT count(*) FROM operations WHERE outcome = 'succeeded' AND claims = 1`)

	// A listening session would pass notifications to PgBouncer's other clients. Round robin visits every session.
	for range 20 {
		var channels int
		require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_listening_channels()`).Scan(&channels))
		require.Zero(t, channels)
	}
}
