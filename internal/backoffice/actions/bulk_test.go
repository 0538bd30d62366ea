package actions_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

type states = map[string]int

func (f *fixture) createBulk(name actions.Name, filter opstore.Filter) string {
	p := actions.BulkParams{ID: actions.NewBulkID(), Action: name, Filter: filter, Actor: ada}
	f.InTx(func(tx pgx.Tx) error { return f.actions.CreateBulk(f.T.Context(), tx, p) })
	require.NoError(f.T, f.actions.PlanBulk(f.T.Context(), p.ID, time.Time{})) // one batch
	return p.ID
}

func (f *fixture) planBulk(name actions.Name, keys ...once.Key) string {
	return f.createBulk(name, opstore.Filter{Keys: keys, Sort: opstore.Oldest})
}

func (f *fixture) startBulk(name actions.Name, keys ...once.Key) string {
	id := f.planBulk(name, keys...)
	require.NoError(f.T, f.step(f.actions.StartBulk, id, ada))
	return id
}

func bulkKey(id string) once.Key {
	key, _ := actions.Bulk{ID: id}.Key()
	return key
}

func (f *fixture) runBulk(id string) error {
	_, err := f.Ops.Run(f.T.Context(), bulkKey(id), nil)
	return err
}

func (f *fixture) requireRun(id string, want states) {
	f.T.Helper()
	require.NoError(f.T, f.runBulk(id))
	require.Equal(f.T, want, f.summary(id).ByState)
}

func (f *fixture) summary(id string) actions.Summary {
	summary, err := f.actions.BulkSummary(f.T.Context(), id)
	require.NoError(f.T, err)
	return summary
}

// lock holds an operation's row lock until the returned function is called.
func (f *fixture) lock(key once.Key) (unlock func()) {
	ctx := context.Background()
	tx, err := f.Pool.Begin(ctx)
	require.NoError(f.T, err)
	unlock = func() { _ = tx.Rollback(ctx) }
	f.T.Cleanup(unlock)
	require.NoError(f.T, postgres.SetIdleTimeout(ctx, tx, 0))
	_, err = opstore.Lock(ctx, tx, key)
	require.NoError(f.T, err)
	return unlock
}

// runUntilBlocked starts a worker and returns when it is waiting for a lock.
func (f *fixture) runUntilBlocked(id string) <-chan error {
	const waiters = `
		SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`
	before, result := f.Count(waiters), make(chan error, 1)
	go func() { result <- f.runBulk(id) }()
	require.Eventually(f.T, func() bool { return f.Count(waiters) > before }, time.Minute, 5*time.Millisecond)
	return result
}

func usd(amount int64) []money.Money { return []money.Money{{Amount: amount, Currency: "usd"}} }

func TestBulk_PreviewsThenRunsEachItemOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	stuck, running := f.stuckCharge(), f.claim(f.pendingCharge()).Key
	id := f.planBulk(actions.Retry, stuck, running, f.paidCharge(), f.unknownCharge(), f.unknownCharge())
	require.Equal(t, actions.Summary{
		Total: actions.Total{Items: 5, Amounts: usd(10800)},
		ByPlan: map[string]actions.Total{
			"stored": {Items: 1}, "rejected": {Items: 1},
			"check": {Items: 2, Amounts: usd(7200)}, "send": {Items: 1, Amounts: usd(3600)},
		},
		ByState: states{"pending": 4, "rejected": 1},
	}, f.summary(id))
	require.Zero(t, f.audited("true"))

	requireKind(t, apperr.Forbidden, f.step(f.actions.StartBulk, id, vic))
	require.Len(t, race(t, 3, func(int) error { return f.step(f.actions.StartBulk, id, ada) }), 1)
	f.claim(stuck) // no longer safe to retry
	for range 2 {
		f.requireRun(id, states{"done": 3, "rejected": 2})
	}
	require.Equal(t, 3, f.audited(`bulk_id = $1 AND id IN (SELECT audit_entry FROM bulk_items)`, id))

	f.expireLeases()
	f.requireRun(f.startBulk(actions.ReleaseLease, stuck, running), states{"done": 2})
	f.drain()
	require.Len(t, f.Charged(), 5)
}

func TestCreateBulk_ValidatesParams(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	create := func(id string, name actions.Name, by auth.Actor) error {
		return f.actions.CreateBulk(t.Context(), nil, actions.BulkParams{ID: id, Action: name, Actor: by})
	}
	requireKind(t, apperr.Invalid, create(actions.NewBulkID(), actions.Refund, ada))
	requireKind(t, apperr.Invalid, create(actions.NewBulkID(), actions.Abandon, ada))
	requireKind(t, apperr.Forbidden, create(actions.NewBulkID(), actions.Retry, vic))
	requireKind(t, apperr.Malformed, create("blk_1", actions.Retry, ada))

	// An empty selection must not turn into an absent filter when it is stored.
	f.pendingCharge()
	for _, filter := range []opstore.Filter{{Keys: []once.Key{}}, {SubjectIDs: []string{}}} {
		id := f.createBulk(actions.Retry, filter)
		require.Zero(t, f.summary(id).Items)
		requireKind(t, apperr.Conflict, f.step(f.actions.StartBulk, id, ada))
	}
}

func TestPlanBulk_ResumesFromItsCursor(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	// The matches fill two batches and part of a third.
	f.Exec(`
		INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state,
			error, created_at)
		SELECT lpad(n::text, 64, '0'), 'charge', '{}', 'order', n, '{"amount":100,"currency":"usd"}', repeat('0', 64),
			'stuck', CASE WHEN n <= 2000 OR n > 2100 THEN 'bank closed' ELSE 'other' END, now() - n * interval '1s'
		FROM generate_series(1, 2200) n`)
	id := f.createBulk(actions.Retry, opstore.Filter{Error: "Bank"})
	require.Equal(t, 1000, f.summary(id).Items)
	requireKind(t, apperr.Conflict, f.step(f.actions.StartBulk, id, ada))

	race(t, 3, func(int) error { return f.actions.PlanBulk(t.Context(), id, time.Now().Add(time.Hour)) })
	require.Equal(t, actions.Total{Items: 2100, Amounts: usd(210000)}, f.summary(id).Total)
	require.NoError(t, f.step(f.actions.StartBulk, id, ada))
}

func TestRunBulk_ResumesAfterACrash(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	keys := []once.Key{f.paidCharge(), f.paidCharge(), f.paidCharge()}
	id := f.startBulk(actions.Retry, keys...)
	f.Exec(`ALTER TABLE bulk_items ADD CONSTRAINT crash CHECK (position <> 2 OR state = 'pending')`)
	require.NoError(t, f.runBulk(id))
	require.Contains(t, f.Op(bulkKey(id)).Error, "crash")
	require.Equal(t, 1, f.audited(`action = 'retry'`), "an action commits only with its item")
	f.Exec(`ALTER TABLE bulk_items DROP CONSTRAINT crash`)

	// The next worker stalls on the second item and is taken over, so two workers attempt it.
	unlock := f.lock(keys[1])
	f.Exec(`UPDATE operations SET due_at = now() WHERE state = 'waiting'`)
	stalled := f.runUntilBlocked(id)
	f.expireLeases()
	successor := f.runUntilBlocked(id)
	unlock()
	require.ErrorIs(t, <-stalled, once.ErrLeaseLost)
	<-successor //nolint:errcheck // only waits for the goroutine

	f.Exec(`UPDATE operations SET due_at = now() WHERE state = 'waiting'`) // if the successor was the slower one
	f.requireRun(id, states{"done": 3})
	for _, key := range keys {
		require.EqualValues(t, 1, f.Op(key).Replays)
	}
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM bulk_actions WHERE state = 'done'`))
}

func TestRunBulk_ContinuesPastFailedItems(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	invalid, failing := f.markStuck(f.plan(receipts.Kind, "invalid")), f.stuckReceipt()
	f.Exec(`ALTER TABLE audit_entries ADD CONSTRAINT corrupt CHECK (op_key <> '` + string(failing) + `')`)
	id := f.startBulk(actions.ResendReceipt, invalid, failing, f.stuckReceipt())
	f.requireRun(id, states{"rejected": 1, "failed": 1, "done": 1})

	items, err := f.actions.BulkItems(t.Context(), id, 1, 1)
	require.NoError(t, err)
	require.Contains(t, items[0].Note, "corrupt")
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM operations WHERE identity ->> 'template' = 'resend'`))
}

func TestRunBulk_ReusesKeysAfterARestore(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	id := f.startBulk(actions.ResendReceipt, f.stuckReceipt())
	restore := f.Backup()
	f.requireRun(id, states{"done": 1})
	restore()
	f.Exec(`UPDATE bulk_actions SET state = 'running'; UPDATE bulk_items SET state = 'pending'`)
	f.requireRun(id, states{"done": 1})
	require.Equal(t, 2, f.audited(`after ->> 'created_operation' IN (SELECT op_key FROM operations)`))
}

func TestStartBulk_RequiresApprovalForTheTotal(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, map[string]int64{"usd": 5000})
	id := f.startBulk(actions.Retry, f.stuckCharge(), f.stuckCharge())
	require.ErrorIs(t, f.runBulk(id), once.ErrNotFound)
	requireKind(t, apperr.Conflict, f.step(f.actions.StopBulk, id, bob))

	require.NoError(t, f.step(f.actions.ApproveBulk, id, bob))
	requireKind(t, apperr.Conflict, f.step(f.actions.RejectBulk, id, ada))
	f.requireRun(id, states{"done": 2})
	f.drain()
	require.Len(t, f.Charged(), 2)
	require.Equal(t, 2, f.audited(`action IN ('request.bulk', 'approve.bulk')`))
}

func TestStopBulk_SkipsTheRemainingItems(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	first, second := f.stuckCharge(), f.stuckCharge()
	id := f.startBulk(actions.Retry, first, second)
	unlock := f.lock(first)
	worker := f.runUntilBlocked(id)
	require.NoError(t, f.step(f.actions.StopBulk, id, ada))
	unlock()
	require.NoError(t, <-worker)
	require.Equal(t, states{"done": 1, "skipped": 1}, f.summary(id).ByState)
	require.Equal(t, once.Stuck, f.Op(second).State)

	stuck := f.startBulk(actions.Retry, second)
	f.markStuck(bulkKey(stuck))
	require.NoError(t, f.step(f.actions.StopBulk, stuck, ada))
	for _, id := range []string{id, stuck} {
		require.Equal(t, once.Canceled, f.Op(bulkKey(id)).Outcome)
	}
}
