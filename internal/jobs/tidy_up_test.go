package jobs_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/jobs"
	"shop/internal/operations"
)

// What is over goes, what somebody may still need stays.
func TestTidyingUp(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	people := auth.NewStore(s.pool)
	tidier := jobs.NewTidier(s.pool, s.orders, s.ops, people, jobs.TidyTimes{ExpireAfter: 24 * time.Hour}, quiet)

	for _, kind := range []string{"http-request", "stripe-event", "charge"} {
		for _, age := range []string{"1 hour", "25 hours", "31 days"} {
			in, err := operations.NewIntent(operations.Spec{Kind: kind, Identity: age, SubjectType: "test", SubjectID: "1", Params: 1})
			require.NoError(t, err)
			lease, _, err := s.ops.Claim(ctx, in, operations.ClaimOptions{})
			require.NoError(t, err)
			require.NoError(t, s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Succeeded}, nil))
			_, err = s.pool.Exec(ctx, `UPDATE operations SET finished_at = clock_timestamp() - $2::interval WHERE op_key = $1`, in.Key, age)
			require.NoError(t, err)
		}
	}
	stuck, err := operations.NewIntent(operations.Spec{Kind: "http-request", Identity: "stuck", SubjectType: "test", SubjectID: "1", Params: 1})
	require.NoError(t, err)
	require.NoError(t, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return s.ops.Plan(ctx, tx, operations.SourceHTTP, stuck) }))

	_, err = s.orders.AddToCart(ctx, "", "enamel-mug", 1)
	require.NoError(t, err)
	old, err := s.orders.AddToCart(ctx, "", "enamel-mug", 1)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `UPDATE carts SET updated_at = clock_timestamp() - interval '31 days' WHERE id = $1`, old)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, dispatched_at)
		VALUES ('old', '', '', '{}', now() - interval '31 days'), ('new', '', '', '{}', now()), ('pending', '', '', '{}', NULL)`)
	require.NoError(t, err)
	somebody, err := people.AddDemoUser(ctx, "ada@example.com", "Ada", auth.Viewer)
	require.NoError(t, err)
	require.NoError(t, people.AddLink(ctx, "old", somebody, -48*time.Hour))
	require.NoError(t, people.AddLink(ctx, "new", somebody, time.Hour))

	var orderIDs []int64
	for i, c := range []struct{ state, age string }{{"payment_failed", "25 hours"}, {"payment_failed", "1 hour"}, {"placed", "25 hours"}} {
		o := s.place("ada@example.com", "pm_card_visa")
		orderIDs = append(orderIDs, o.ID)
		_, err := s.pool.Exec(ctx, `UPDATE orders SET state = $2, placed_at = clock_timestamp() - $3::interval WHERE id = $1`, o.ID, c.state, c.age)
		require.NoError(t, err, i)
	}

	for range 2 {
		require.NoError(t, tidier.RunOnce(ctx))
	}
	require.Equal(t, 2+1, s.count(`SELECT count(*) FROM operations WHERE kind = 'http-request'`), "two that are young, and one that is not done")
	require.Equal(t, 2, s.count(`SELECT count(*) FROM operations WHERE kind = 'stripe-event'`))
	require.Equal(t, 3, s.count(`SELECT count(*) FROM operations WHERE kind = 'charge'`), "charges are kept")
	require.Zero(t, s.count(`SELECT count(*) FROM operation_events WHERE op_key NOT IN (SELECT op_key FROM operations)`))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM carts`))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM sign_in_links`))
	require.Zero(t, s.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'old'`))
	require.Equal(t, 2, s.count(`SELECT count(*) FROM outbox_messages WHERE topic IN ('new', 'pending')`))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM orders WHERE state = 'expired' AND id = $1`, orderIDs[0]))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM orders WHERE state = 'expired'`), "one that is being charged is not given up")
	require.Equal(t, 1, s.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'order.expired' AND subject_id = $1`, fmt.Sprint(orderIDs[0])))
}

// Several processes that tidy up at once share the work, one that is stopped in
// the middle leaves the rest to the next round, and one that meets a fault still
// does everything else.
func TestTidyingUpBySeveralAtOnce(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	const n = 2300 // several batches
	_, err := s.pool.Exec(ctx, `INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, outcome, start_by, finished_at)
		SELECT encode(sha256(i::text::bytea), 'hex'), 'http-request', '1', 'test', '1', '1', encode(sha256('1'), 'hex'), 'done', 'succeeded', now(), now() - interval '31 days'
		FROM generate_series(1, $1::int) i`, n)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `INSERT INTO operation_events (op_key, type, fence) SELECT op_key, 'completed', 1 FROM operations`)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, dispatched_at)
		SELECT 'old', '', '', '{}', now() - interval '31 days' FROM generate_series(1, $1::int)`, n)
	require.NoError(t, err)

	tidier := func() *jobs.Tidier {
		return jobs.NewTidier(s.pool, s.orders, s.ops, auth.NewStore(s.pool), jobs.TidyTimes{ExpireAfter: time.Hour}, quiet)
	}
	stopped, stop := context.WithCancel(ctx)
	defer stop()
	var wg sync.WaitGroup
	wg.Go(func() { _ = tidier().RunOnce(stopped) }) // whatever it has done by then is done
	for range 3 {
		wg.Go(func() {
			stop()
			if err := tidier().RunOnce(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	require.NoError(t, tidier().RunOnce(ctx), "the next round")
	require.Zero(t, s.count(`SELECT (SELECT count(*) FROM operations) + (SELECT count(*) FROM operation_events) + (SELECT count(*) FROM outbox_messages)`))

	// The carts cannot be read, and what comes after them is tidied up all the same.
	_, err = s.pool.Exec(ctx, `ALTER TABLE carts RENAME TO lost_carts`)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `INSERT INTO outbox_messages (topic, subject_type, subject_id, payload, dispatched_at) VALUES ('old', '', '', '{}', now() - interval '31 days')`)
	require.NoError(t, err)
	require.ErrorContains(t, tidier().RunOnce(ctx), "tidying up idle carts")
	require.Zero(t, s.count(`SELECT count(*) FROM outbox_messages`))
}
