package stats_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/stats"
	"shop/internal/dev/testutil/dbtest"
)

const addEvent = `INSERT INTO operation_events (op_key, type, fence) VALUES (repeat('a', 64), 'planned', 0)`

// A page of the dashboard is asked for again when the marks have moved, so whatever
// a page shows has to move them.
func TestMarksMoveWithWhateverIsShown(t *testing.T) {
	t.Parallel()
	pool, ctx := dbtest.New(t), context.Background()
	r := stats.NewReader(pool)
	last, err := r.Marks(ctx)
	require.NoError(t, err)
	for _, change := range []struct {
		what, sql string
		waiting   bool // for a second person, or not any more
	}{
		{"an event of an operation", addEvent, false},
		{"a message", `INSERT INTO outbox_messages (topic, subject_type, subject_id, payload) VALUES ('order.placed', 'order', '1', '{}')`, false},
		{"a message that is parked", `UPDATE outbox_messages SET attempts = 1, last_error = 'no'`, false},
		{"one that is parked again", `UPDATE outbox_messages SET attempts = 2`, false},
		{"one that is published at last", `UPDATE outbox_messages SET dispatched_at = clock_timestamp()`, false},
		{"a process that calls the provider", `INSERT INTO provider_health (owner, breaker, since, calls, failures, seen_at) VALUES ('worker/1', 'closed', now(), 0, 0, clock_timestamp())`, false},
		{"a breaker that opens", `UPDATE provider_health SET breaker = 'open'`, false},
		{"a process that is silent", `UPDATE provider_health SET seen_at = seen_at - interval '1 min'`, false},
		{"what somebody did", `INSERT INTO audit_entries (action, actor_id, actor_name, actor_role, reason, subject_type, subject_id, before, after)
			VALUES ('refund', 'usr_1', 'Ada', 'operator', 'broken', 'order', '1', '{}', '{}')`, false},
		{"an action that waits", `INSERT INTO action_requests (action_id, action, op_key, subject_type, subject_id, amount, currency, reason, requested_by, requested_name)
			VALUES ('act_1', 'refund', repeat('a', 64), 'order', '1', 100, 'usd', 'broken', 'usr_1', 'Ada')`, true},
		{"a decision", `UPDATE action_requests SET state = 'rejected', decided_by = 'usr_2', decided_name = 'Bob', decided_at = now(), decision = 'no'`, true},
		{"a bulk", `INSERT INTO bulks (id, action, selection, created_by, created_name) VALUES ('blk_' || repeat('a', 26), 'replay', 'all', 'usr_1', 'Ada')`, false},
		{"a part of its plan", `INSERT INTO bulk_items (bulk_id, position, op_key, subject, plan) SELECT id, 1, repeat('a', 64), 'order 1', 'look' FROM bulks`, false},
		{"a bulk that waits", `UPDATE bulks SET state = 'asked', reason = 'all', started_by = 'usr_1', started_name = 'Ada', started_at = now()`, true},
		{"a result of it", `UPDATE bulk_items SET state = 'skipped'`, false},
	} {
		_, err := pool.Exec(ctx, change.sql)
		require.NoError(t, err, change.what)
		now, err := r.Marks(ctx)
		require.NoError(t, err)
		require.NotEqual(t, last, now, change.what)
		require.Equal(t, change.waiting, last.Waiting != now.Waiting, change.what)
		same, err := r.Marks(ctx)
		require.NoError(t, err)
		require.Equal(t, now, same, "they stay while nothing happens after %s", change.what)
		last = now
	}
}

// Ids are drawn before the commit: what commits late has a lower one than what is
// there already.
func TestMarksMissNoLateCommit(t *testing.T) {
	t.Parallel()
	pool, ctx := dbtest.New(t), context.Background()
	for range 150 { // more than are looked at
		_, err := pool.Exec(ctx, addEvent)
		require.NoError(t, err)
	}
	late, err := pool.Begin(ctx)
	require.NoError(t, err)
	_, err = late.Exec(ctx, addEvent)
	require.NoError(t, err)
	_, err = pool.Exec(ctx, addEvent)
	require.NoError(t, err)
	r := stats.NewReader(pool)
	before, err := r.Marks(ctx)
	require.NoError(t, err)
	require.NoError(t, late.Commit(ctx))
	after, err := r.Marks(ctx)
	require.NoError(t, err)
	require.NotEqual(t, before, after)
}
