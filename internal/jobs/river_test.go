package jobs_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/jobs"
	"shop/internal/operations"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/receipts"
)

// docs/peers.md row 78: a job whose mail server never answers ends with its
// time, and is not "running" for ever; the letter leaves once when the server is
// well again.
func TestRow78_AHangingServerHoldsNoJobForEver(t *testing.T) {
	t.Parallel()
	for name, newShop := range map[string]func(*testing.T) *shop{"smtp": newShop, "resend": newShopByResend} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.limits.Timeout = 2 * time.Second
			s.client = newWorker(t, s)
			s.postJSON(s.inbox+"/api/faults", map[string]any{"kind": "hang", "count": 1})
			s.run()
			s.place("ada@example.com", "pm_card_visa")
			require.Eventually(t, func() bool {
				return s.count(`SELECT count(*) FROM river_job WHERE kind = 'send_receipt' AND state = 'running'`) == 1
			}, 60*time.Second, 5*time.Millisecond)
			require.Eventually(t, func() bool {
				return s.count(`SELECT count(*) FROM river_job WHERE kind = 'send_receipt' AND state = 'running'`) == 0
			}, 30*time.Second, 20*time.Millisecond, "the job's time is up after two seconds")
			req, err := http.NewRequest(http.MethodDelete, s.inbox+"/api/faults", nil)
			require.NoError(t, err)
			resp, err := http.DefaultClient.Do(req)
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
			s.settled()
			require.Len(t, s.mails("ada@example.com"), 1)
			s.requireInvariants()
		})
	}
}

var kindOfJob = regexp.MustCompile(`\) Kind\(\) string \{ return "([a-z_]+)" \}`)

// docs/peers.md row 80: a process that does not know a kind of job discards it
// when it rescues. A worker knows every kind that there is, and a process that
// only queues never becomes the one that rescues.
func TestRow80_EveryWorkerKnowsEveryKindOfJob(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	var kinds []string
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range kindOfJob.FindAllSubmatch(source, -1) {
			kinds = append(kinds, string(m[1]))
			_, err := s.pool.Exec(ctx, `INSERT INTO river_job (kind, args, state, max_attempts) VALUES ($1, '{}', 'available', 1)`, string(m[1]))
			require.NoError(t, err)
		}
	}
	require.GreaterOrEqual(t, len(kinds), 8)
	s.run()
	require.Eventually(t, func() bool {
		return s.count(`SELECT count(*) FROM river_job WHERE max_attempts = 1 AND finalized_at IS NOT NULL`) == len(kinds)
	}, 60*time.Second, 20*time.Millisecond)
	rows := s.count(`SELECT count(*) FROM river_job WHERE EXISTS (SELECT FROM unnest(errors) e WHERE e->>'error' ILIKE '%unhandled%' OR e->>'error' ILIKE '%not registered%')`)
	require.Zero(t, rows, "each of %v is known", kinds)

	inserter, err := jobs.NewInserter(s.pool, quiet)
	require.NoError(t, err)
	require.Error(t, inserter.Start(ctx), "a client that only queues can lead nothing")
}

// docs/peers.md rows 81 and 82: a job that finds its operation held comes again
// until it is free, as often as it takes; that uses up none of its attempts.
func TestRows81_82_FiftySnoozesUseUpNoAttempt(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	s.place("ada@example.com", "pm_card_visa")
	_, err := s.relay.RunOnce(ctx)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `DELETE FROM river_job`)
	require.NoError(t, err)
	ops, err := s.ops.List(ctx, operations.Filter{Limit: 10})
	require.NoError(t, err)
	require.Len(t, ops, 1)
	holder := operations.NewStore(s.pool, operations.Options{Owner: "worker/other", TTL: 10 * time.Minute})
	lease, _, err := holder.Claim(ctx, ops[0].Intent(), operations.ClaimOptions{})
	require.NoError(t, err)
	job, err := s.client.Insert(ctx, jobs.ChargeOrderArgs{OpKey: ops[0].Key, Early: true}, nil)
	require.NoError(t, err)
	s.run()
	// Time passes for the job alone.
	again := func(snoozes int, until string) {
		t.Helper()
		require.Eventually(t, func() bool {
			_, err := s.pool.Exec(ctx, `UPDATE river_job SET state = 'available', scheduled_at = now() WHERE id = $1 AND state IN ('available', 'scheduled')`, job.Job.ID)
			return err == nil && s.count(`SELECT count(*) FROM river_job WHERE id = $1 AND coalesce((metadata->>'snoozes')::int, 0) >= $2 AND `+until, job.Job.ID, snoozes) == 1
		}, 150*time.Second, 50*time.Millisecond)
	}
	again(2, `state <> 'running'`)
	// Advance the counter: each real snooze waits for River's next poll.
	_, err = s.pool.Exec(ctx, `UPDATE river_job SET metadata = metadata || '{"snoozes": 49}' WHERE id = $1`, job.Job.ID)
	require.NoError(t, err)
	again(50, `state <> 'running'`)
	require.Zero(t, s.count(`SELECT coalesce(array_length(errors, 1), 0) FROM river_job WHERE id = $1`, job.Job.ID))
	require.LessOrEqual(t, s.count(`SELECT attempt FROM river_job WHERE id = $1`, job.Job.ID), 1)
	require.Equal(t, 1, s.count(`SELECT claims FROM operations WHERE op_key = $1`, ops[0].Key), "what bounds the tries is counted by the operation")

	// It does not go on for ever, and nothing is lost with the job.
	_, err = s.pool.Exec(ctx, `UPDATE river_job SET metadata = metadata || '{"snoozes": 149}' WHERE id = $1`, job.Job.ID)
	require.NoError(t, err)
	again(150, `state = 'cancelled' AND errors[1]->>'error' LIKE '%given up after 150 looks%'`)
	require.NoError(t, holder.Release(ctx, lease))
	s.settled()
	require.Equal(t, 1, s.charges())
}

// A hold whose PaymentIntent the provider does not know, since test data was
// deleted or the key is that of another account, is asked about once for each
// look and not every few seconds.
func TestRows81_82_WhatTheProviderDoesNotKnowIsNotAskedForAgain(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	s.run()
	o := s.placeHeld("ada@example.com")
	s.settled()
	_, err := s.pool.Exec(ctx, `UPDATE payments SET provider_ref = 'pi_gone' WHERE order_id = $1`, o.ID)
	require.NoError(t, err)
	job, err := s.client.Insert(ctx, jobs.SyncHoldArgs{PaymentIntent: "pi_gone"}, nil)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		return s.count(`SELECT count(*) FROM river_job WHERE id = $1 AND state = 'cancelled' AND errors[1]->>'error' LIKE '%404%'`, job.Job.ID) == 1
	}, 60*time.Second, 20*time.Millisecond)
	require.Zero(t, s.count(`SELECT coalesce((metadata->>'snoozes')::int, 0) FROM river_job WHERE id = $1`, job.Job.ID))
}

// docs/peers.md rows 83, 84 and 85: River deletes finished jobs after a day, and
// with them what its uniqueness knows. Ours does not rest on it: after that, all
// that was ever asked for may be asked for again.
func TestRows83_84_85_NothingIsSentAgainAfterRiverHasForgotten(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", "pm_card_visa")
	s.settled()
	s.refund(o, "rfd_1", 1000)
	s.settled()
	require.Zero(t, s.count(`SELECT count(*) FROM river_job WHERE unique_key IS NOT NULL OR unique_states IS NOT NULL`))
	ctx := context.Background()
	_, err := s.pool.Exec(ctx, `DELETE FROM river_job WHERE state = 'completed'`)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `UPDATE outbox_messages SET dispatched_at = NULL`)
	require.NoError(t, err)
	s.relay.Wake()
	s.settled()
	require.Len(t, s.mails("ada@example.com"), 2, "a receipt and one for the refund")
	require.Equal(t, 1, s.charges())
	for _, kind := range []string{"paid", "refund"} {
		_, err = s.pool.Exec(ctx, `INSERT INTO receipts (order_id, kind, about, op_key, message_id, recipient, content_hash, provider_response)
			SELECT order_id, kind, about, (SELECT op_key FROM operations WHERE kind = 'charge'), 'other', recipient, content_hash, '' FROM receipts WHERE kind = $1`, kind)
		require.ErrorContains(t, err, "receipts_once", "the table itself refuses a second %s receipt", kind)
	}
	s.requireInvariants()
}

// docs/peers.md row 95: an error while a job is queued leaves the whole
// transaction aborted. Nothing of it stays, and the message goes when it can.
func TestRow95_AJobThatCannotBeQueuedLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	for _, sql := range []string{`CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION ''no jobs today''; END'`,
		`CREATE TRIGGER refuse BEFORE INSERT ON river_job EXECUTE FUNCTION refuse()`} {
		_, err := s.pool.Exec(ctx, sql)
		require.NoError(t, err)
	}
	s.place("ada@example.com", "pm_card_visa")
	_, err := s.relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, 1, s.count(`SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL AND last_error LIKE '%no jobs today%'`))
	require.Zero(t, s.count(`SELECT (SELECT count(*) FROM operations) + (SELECT count(*) FROM operation_events) + (SELECT count(*) FROM river_job)`))
	// A letter that an operator asks for goes the same way: both or neither.
	_, err = s.pool.Exec(ctx, `DROP TRIGGER refuse ON river_job`)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `UPDATE outbox_messages SET not_before = '-infinity'`)
	require.NoError(t, err)
	s.run()
	s.settled()
	require.Equal(t, 1, s.charges())
	require.Len(t, s.mails("ada@example.com"), 1)
	s.requireInvariants()
}

// docs/peers.md row 96: River's rows of jobs that failed for good vanish after a
// week. What is stuck is a row of ours and stays.
func TestRow96_WhatIsStuckIsListedWithoutRiver(t *testing.T) {
	t.Parallel()
	s := newShopByResend(t)
	ctx := context.Background()
	order := s.place("ada@example.com", "pm_card_visa")
	key := s.dieAfterSending(order.ID, func(operations.Key) {})
	_, err := s.pool.Exec(ctx, `UPDATE operations SET first_sent_at = clock_timestamp() - interval '2 days' WHERE op_key = $1`, key)
	require.NoError(t, err)
	s.run()
	s.settled()
	_, err = s.pool.Exec(ctx, `DELETE FROM river_job`)
	require.NoError(t, err)
	stuck, err := s.ops.List(ctx, operations.Filter{State: operations.Stuck, Limit: 10})
	require.NoError(t, err)
	require.Len(t, stuck, 1)
	require.Equal(t, key, stuck[0].Key)
	require.NotEmpty(t, *stuck[0].Error)
}

// docs/peers.md rows 79 and 97: River takes a job for dead that is still at
// work, and runs it once more beside the first. That one finds the operation
// held and has no effect; what has happened is read from the database.
func TestRow97_ARescueWhileTheJobStillWorksHasNoEffect(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	s.place("ada@example.com", "pm_card_visa")
	_, err := s.relay.RunOnce(ctx)
	require.NoError(t, err)
	ops, err := s.ops.List(ctx, operations.Filter{Kind: payments.ChargeKind, Limit: 10})
	require.NoError(t, err)
	require.Len(t, ops, 1)
	slow := operations.NewStore(s.pool, operations.Options{Owner: "worker/slow", TTL: 10 * time.Minute})
	lease, _, err := slow.Claim(ctx, ops[0].Intent(), operations.ClaimOptions{Outside: true})
	require.NoError(t, err)
	// This is what River's rescuer leaves; ours would close the job, since its operation is held.
	_, err = s.pool.Exec(ctx, `UPDATE river_job SET state = 'available', attempt = 1, attempted_at = now() - interval '10 minutes', attempted_by = '{slow}',
		metadata = metadata || '{"river:rescue_count": 1}'`)
	require.NoError(t, err)
	s.run()
	require.Eventually(t, func() bool {
		return s.count(`SELECT count(*) FROM river_job WHERE kind = 'charge_order' AND state = 'completed' AND (metadata->>'river:rescue_count')::int = 1`) == 1
	}, 120*time.Second, 50*time.Millisecond)
	require.Zero(t, s.charges())
	require.Equal(t, 1, s.count(`SELECT claims FROM operations WHERE op_key = $1`, ops[0].Key))
	require.NoError(t, slow.Release(ctx, lease))
	s.settled()
	require.Equal(t, 1, s.charges())
	s.requireInvariants()
}

// A repeat of the message that asks for a receipt, written by an older release,
// still leads to the receipt that it has always led to.
func TestAReceiptsKeyDoesNotChangeWithTheRelease(t *testing.T) {
	t.Parallel()
	in, err := receipts.Intent([]byte(`{"order_id":1042}`))
	require.NoError(t, err)
	require.JSONEq(t, `{"order_id":1042,"receipt":"paid"}`, string(in.Params))
	require.JSONEq(t, `{"orderId":1042}`, string(in.Identity))
	old, wanted, err := receipts.RefundIntent([]byte(`{"refund_id":"rfd_1","order_id":1042,"payment_intent":"pi_1","amount":100,"currency":"usd","metadata":{}}`))
	require.NoError(t, err)
	require.False(t, wanted, "a message from before there were receipts of refunds asks for none")
	require.Empty(t, old.Key)
	reminder, err := receipts.ReminderIntent(1042, "2026-03-29", time.Date(2026, 4, 1, 9, 0, 0, 0, time.UTC))
	require.NoError(t, err)
	var identity map[string]any
	require.NoError(t, json.Unmarshal(reminder.Identity, &identity))
	require.Equal(t, "map[date:2026-03-29 orderId:1042]", fmt.Sprint(identity))
}

// A worker takes a job when the database says that it is due. The clock of whoever
// queues it has no say: one that is ahead would hold the job up.
func TestAJobIsDueByTheClockOfTheDatabase(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.place("ada@example.com", "pm_card_visa")
	due := false
	relay := outbox.NewRelay(s.pool, func(ctx context.Context, tx pgx.Tx, messages []outbox.Message) error {
		if err := s.dispatcher.Dispatch(ctx, tx, messages); err != nil {
			return err
		}
		// River itself queues what comes periodically.
		if _, err := s.client.InsertTx(ctx, tx, jobs.SyncHoldArgs{}, nil); err != nil {
			return err
		}
		// Since before the jobs were made, now() has stood still.
		return tx.QueryRow(ctx, `SELECT count(*) = 2 AND bool_and(scheduled_at = now() AND created_at = now()) FROM river_job`).Scan(&due)
	}, 0, quiet)
	_, err := relay.RunOnce(context.Background())
	require.NoError(t, err)
	require.True(t, due)
}
