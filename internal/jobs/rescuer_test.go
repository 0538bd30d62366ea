package jobs_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"shop/internal/jobs"
	"shop/internal/operations"
	"shop/internal/platform/postgres"
)

// A look at the provider has no lease. When its worker is killed, another one
// takes it up as soon as the first has been silent for as long as a lease.
func TestTheJobsOfADeadWorkerAreFreed(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	rescuer := jobs.NewRescuer(s.pool, s.client, 15*time.Minute, time.Hour, quiet)
	insert := func(by, ago string, attempt int) int64 {
		job, err := s.client.Insert(ctx, jobs.SyncRefundsArgs{PaymentIntent: "pi_" + by}, nil)
		require.NoError(t, err)
		_, err = s.pool.Exec(ctx, `UPDATE river_job SET state = 'running', attempt = $2, attempted_at = now() - $3::interval, attempted_by = ARRAY['before', $4] WHERE id = $1`,
			job.Job.ID, attempt, ago, by)
		require.NoError(t, err)
		return job.Job.ID
	}
	_, err := s.pool.Exec(ctx, `INSERT INTO job_workers (id, seen_at) VALUES ('alive', now()), ('dead', now() - interval '16 minutes'), ('forgotten', now() - interval '2 days')`)
	require.NoError(t, err)
	freed := []int64{insert("dead", "16 minutes", 1), insert("unknown", "16 minutes", 1)}
	insert("alive", "1 hour", 1)
	insert(s.client.ID(), "1 hour", 1)
	// Both are there and have these jobs without knowing it: the answer that named them was lost.
	freed = append(freed, insert("alive", "76 minutes", 1), insert(s.client.ID(), "76 minutes", 1))
	insert("new", "1 minute", 1) // it has had no time to say that it is there
	insert("dead", "16 minutes", 25)
	n, err := rescuer.RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, len(freed), n)
	require.Equal(t, len(freed), s.count(`SELECT count(*) FROM river_job WHERE state = 'available' AND id = ANY($1) AND (metadata->>'river:rescue_count')::int = 1`, freed))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM job_workers WHERE id = $1`, s.client.ID()))
	require.Zero(t, s.count(`SELECT count(*) FROM job_workers WHERE id = 'forgotten'`))
	s.run()
	require.Eventually(t, func() bool {
		return s.count(`SELECT count(*) FROM river_job WHERE state = 'completed' AND id = ANY($1)`, freed) == len(freed)
	}, 60*time.Second, 20*time.Millisecond)
}

// What a dead worker had begun is sent round by the sweeper, once; its old job
// would only do the same beside it.
func TestTheJobOfAnOperationIsFreedOnlyWhenNothingElseBringsIt(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	rescuer := jobs.NewRescuer(s.pool, s.client, 15*time.Second, time.Minute, quiet)
	insert := func(state string, args jobs.ChargeOrderArgs) int64 {
		in, err := operations.NewIntent(operations.Spec{Kind: "charge", Identity: map[string]string{"order": string(args.OpKey)}, SubjectType: "order", SubjectID: string(args.OpKey), Params: struct{}{}})
		require.NoError(t, err)
		args.OpKey = in.Key
		require.NoError(t, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return s.ops.Plan(ctx, tx, operations.SourceRelay, in) }))
		if state == "running" {
			_, _, err := s.ops.Claim(ctx, in, operations.ClaimOptions{})
			require.NoError(t, err)
		}
		job, err := s.client.Insert(ctx, args, nil)
		require.NoError(t, err)
		if state == "sent round" {
			_, err := s.client.Insert(ctx, args, nil)
			require.NoError(t, err)
		}
		_, err = s.pool.Exec(ctx, `UPDATE river_job SET state = 'running', attempt = 1, attempted_at = now() - interval '16 seconds', attempted_by = ARRAY['dead'] WHERE id = $1`, job.Job.ID)
		require.NoError(t, err)
		return job.Job.ID
	}
	want := map[int64]string{
		insert("never begun", jobs.ChargeOrderArgs{OpKey: "1"}):          "available",
		insert("running", jobs.ChargeOrderArgs{OpKey: "2"}):              "cancelled",
		insert("running", jobs.ChargeOrderArgs{OpKey: "3", Early: true}): "available",
		insert("sent round", jobs.ChargeOrderArgs{OpKey: "4"}):           "cancelled",
	}
	n, err := rescuer.RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, 2, n)
	for id, state := range want {
		require.Equal(t, 1, s.count(`SELECT count(*) FROM river_job WHERE id = $1 AND state::text = $2`, id, state), state)
	}
}

// However often the workers die before they can begin, nobody waits longer for
// the next one than a lease.
func TestAnOperationWhoseJobsAreLostIsNotPutOffLongerEachTime(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	s.place("ada@example.com", "pm_card_visa")
	_, err := s.relay.RunOnce(ctx)
	require.NoError(t, err)
	for range 4 {
		_, err := s.pool.Exec(ctx, `UPDATE river_job SET state = 'running', attempt = 1, attempted_at = now(), attempted_by = '{dead}' WHERE state = 'available'`)
		require.NoError(t, err)
		_, err = s.pool.Exec(ctx, `UPDATE operations SET start_by = clock_timestamp() - interval '1 second', updated_at = updated_at - interval '1 minute' WHERE kind = 'charge'`)
		require.NoError(t, err)
		n, err := s.sweeper.RunOnce(ctx)
		require.NoError(t, err)
		require.Equal(t, 1, n)
		require.Equal(t, 1, s.count(`SELECT count(*) FROM river_job WHERE state = 'available' AND queue = 'lost'`))
		require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE kind = 'charge' AND start_by <= clock_timestamp() + interval '15 seconds'`))
	}
}

// A process that is frozen in the middle of what it sends is at work for PostgreSQL,
// which waits for the rest. Its messages are moved by another one all the same.
func TestWhatAFrozenProcessHasLockedIsFreed(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	rescuer := jobs.NewRescuer(s.pool, s.client, time.Second, time.Minute, quiet)
	never, unsent := io.Pipe()
	defer unsent.Close()
	for what, begin := range map[string]func(*pgconn.PgConn){
		"statements that are sent together": func(c *pgconn.PgConn) {
			half := c.StartPipeline(ctx)
			half.SendQueryParams(`SELECT`, nil, nil, nil, nil)
			_ = half.Flush()
		},
		"jobs": func(c *pgconn.PgConn) {
			_, _ = c.CopyFrom(ctx, never, `COPY river_job (kind, max_attempts) FROM STDIN`)
		},
	} {
		s.place("ada@example.com", "pm_card_visa")
		config := s.pool.Config().ConnConfig
		config.RuntimeParams["application_name"] = "shop web"
		frozen, err := pgx.ConnectConfig(ctx, config)
		require.NoError(t, err)
		_, err = frozen.Exec(ctx, `BEGIN; SELECT FROM outbox_messages WHERE dispatched_at IS NULL FOR UPDATE`)
		require.NoError(t, err)
		go begin(frozen.PgConn())
		require.Eventually(t, func() bool {
			return s.count(`SELECT count(*) FROM pg_stat_activity WHERE pid = $1 AND state = 'active' AND wait_event = 'ClientRead'`, frozen.PgConn().PID()) == 1
		}, time.Minute, 5*time.Millisecond)
		n, err := s.relay.RunOnce(ctx)
		require.NoError(t, err)
		require.Zero(t, n, what)
		require.Eventually(t, func() bool {
			_, wrong := rescuer.RunOnce(ctx)
			n, err := s.relay.RunOnce(ctx)
			return wrong == nil && err == nil && n == 1
		}, time.Minute, 20*time.Millisecond, what)
	}
}

// The clock of the database was an hour ahead and has been put right. Nothing that
// was in flight waits for that hour, and nobody loses a lease that he has.
func TestAClockThatIsSetBackHoldsNothingUp(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	require.NoError(t, postgres.MakeClockMovable(ctx, s.pool))
	require.NoError(t, postgres.MoveClock(ctx, s.pool, time.Hour))
	held := s.deadCharge(10 * time.Minute)
	s.place("bob@example.com", "pm_card_visa")
	_, err := s.relay.RunOnce(ctx)
	require.NoError(t, err)
	s.place("carl@example.com", "pm_card_visa") // whose message cannot be passed on just now
	_, err = s.pool.Exec(ctx, `UPDATE outbox_messages SET not_before = clock_timestamp() + interval '1 minute' WHERE dispatched_at IS NULL`)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `INSERT INTO webhook_endpoints (id, merchant, url, secret, trying, trying_until)
		VALUES ('we_' || repeat('a', 26), 'store', 'http://127.0.0.1:9/', decode(repeat('ab', 24), 'hex'), $1, clock_timestamp() + interval '15 seconds')`, held)
	require.NoError(t, err)
	require.NoError(t, postgres.MoveClock(ctx, s.pool, -time.Hour))
	_, err = s.client.Insert(ctx, jobs.SyncHoldArgs{}, nil)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `UPDATE river_job SET scheduled_at = now() + interval '1 hour'`)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `UPDATE river_job SET state = 'running', attempt = 1, attempted_at = scheduled_at, attempted_by = '{before}' WHERE kind = 'sync_hold'`)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `INSERT INTO job_workers (id, seen_at) VALUES ($1, now() + interval '1 hour')`, s.client.ID())
	require.NoError(t, err)
	_, err = jobs.NewRescuer(s.pool, s.client, 15*time.Second, time.Minute, quiet).RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE op_key = $1 AND lease_until - clock_timestamp() BETWEEN interval '8 minutes' AND interval '10 minutes'
		AND clock_timestamp() - first_sent_at BETWEEN interval '0' AND interval '2 minutes'`, held))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE state = 'pending' AND start_by < clock_timestamp() + interval '15 seconds'`))
	require.Equal(t, 2, s.count(`SELECT count(*) FROM river_job WHERE greatest(scheduled_at, attempted_at) <= now()`))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL AND not_before <= clock_timestamp()`))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM webhook_endpoints WHERE trying IS NULL`), "whoever had the turn may be dead")
}
