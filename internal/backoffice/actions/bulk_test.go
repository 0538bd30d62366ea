package actions_test

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// mixed makes charges in several states: paid, unknown, held and stuck.
func (w *world) mixed() (ops []operations.Operation) {
	w.t.Helper()
	for range 3 {
		_, charge := w.paid()
		ops = append(ops, charge)
	}
	w.fault("html_502_with_effect", confirm, 2)
	for range 2 {
		order := w.place("pm_card_visa")
		w.work(w.operation(order, payments.ChargeKind))
		unknown := w.operation(order, payments.ChargeKind)
		require.True(w.t, unknown.OutcomeUnknown)
		ops = append(ops, unknown)
	}
	_, stuck := w.stuck()
	ops = append(ops, stuck)
	order := w.place("pm_card_visa")
	held := w.operation(order, payments.ChargeKind)
	_, _, err := w.ops.Claim(context.Background(), held.Intent(), operations.ClaimOptions{Source: operations.SourceQueue, Outside: true})
	require.NoError(w.t, err)
	return append(ops, w.op(held.Key))
}

func (w *world) plan(name actions.Name, ops []operations.Operation) string {
	w.t.Helper()
	id := actions.NewBulkID()
	require.NoError(w.t, w.actions.PlanBulk(context.Background(), id, name, "by hand", ops, ada))
	return id
}

// begun starts a bulk that replays operations, and returns its own operation too.
func (w *world) begun(ops []operations.Operation) (string, operations.Key) {
	w.t.Helper()
	id := w.plan(actions.Replay, ops)
	require.NoError(w.t, w.actions.StartBulk(context.Background(), id, ada, "x", ""))
	key, err := w.bulk(id).Key()
	require.NoError(w.t, err)
	return id, key
}

func (w *world) bulk(id string) actions.Bulk {
	w.t.Helper()
	b, err := w.actions.Bulk(context.Background(), id)
	require.NoError(w.t, err)
	return b
}

func (w *world) tally(id string) actions.Tally {
	w.t.Helper()
	tally, err := w.actions.Tally(context.Background(), id)
	require.NoError(w.t, err)
	return tally
}

func (w *world) runBulk(id string) {
	w.t.Helper()
	key, err := w.bulk(id).Key()
	require.NoError(w.t, err)
	require.NoError(w.t, w.actions.RunBulk(context.Background(), key, operations.ClaimOptions{Source: operations.SourceQueue}))
}

// standings are what the audit log says of a bulk: each action with the state
// before and after it.
func (w *world) standings(id string) (all []string) {
	w.t.Helper()
	for _, e := range w.entries() {
		var was, is struct{ State string }
		if e.SubjectID == id {
			require.NoError(w.t, json.Unmarshal(e.Before, &was))
			require.NoError(w.t, json.Unmarshal(e.After, &is))
			all = append(all, e.Action+" "+was.State+" "+is.State)
		}
	}
	return all
}

// queue sends what a bulk has made due through the workers.
func (w *world) queue() {
	w.t.Helper()
	_, err := w.ops.Sweep(context.Background(), operations.Kinds{}, 0, 1000, func(context.Context, pgx.Tx, []operations.Overdue) error { return nil })
	require.NoError(w.t, err)
	w.drain()
}

func TestABulkPlansFirstAndThenDoesEachOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	ctx := context.Background()
	ops := w.mixed()
	id := w.plan(actions.Replay, ops)
	require.NoError(t, w.actions.PlanBulk(ctx, id, actions.Replay, "by hand", ops, ada), "the same form twice is one plan")
	planned := w.tally(id)
	require.Equal(t, []int{7, 3, 2, 1, 1, 6}, []int{planned.Items, planned.Stored, planned.Look, planned.Send, planned.PlannedNot, planned.Open})
	require.Len(t, planned.Moves, 1)
	require.Equal(t, 3*3600, int(planned.Moves[0].Amount), "the stored ones move nothing, and neither does what is held")
	require.Equal(t, map[string][]money.Money{actions.PlanLook: {{Amount: 2 * 3600, Currency: "usd"}}, actions.PlanSend: {{Amount: 3600, Currency: "usd"}}}, planned.MovesBy)
	require.Zero(t, w.count(`SELECT count(*) FROM audit_entries`), "a plan does nothing")

	require.Equal(t, apperr.Invalid, apperr.KindOf(w.actions.StartBulk(ctx, id, ada, " ", "")))
	require.Equal(t, apperr.Forbidden, apperr.KindOf(w.actions.StartBulk(ctx, id, vic, "x", "")))
	require.NoError(t, w.actions.StartBulk(ctx, id, ada, "all that expired", ""))
	require.NoError(t, w.actions.StartBulk(ctx, id, ada, "all that expired", ""), "a double click starts it once")
	require.Equal(t, 1, w.count(`SELECT count(*) FROM operations WHERE kind = $1`, actions.BulkKind))
	require.Equal(t, 1, w.count(`SELECT count(*) FROM audit_entries WHERE action = 'bulk'`))

	// One of them is taken by a worker meanwhile: it is refused, and the others go on.
	taken := ops[5]
	w.exec(`UPDATE operations SET state = 'pending' WHERE op_key = $1`, taken.Key)
	_, _, err := w.ops.Claim(ctx, taken.Intent(), operations.ClaimOptions{Source: operations.SourceQueue})
	require.NoError(t, err)
	w.runBulk(id)
	w.runBulk(id) // a second delivery does nothing
	require.Equal(t, "done", w.bulk(id).State)
	after := w.tally(id)
	require.Equal(t, []int{0, 5, 2}, []int{after.Open, after.Done, after.Refused})
	require.Equal(t, 5, w.count(`SELECT count(*) FROM audit_entries WHERE bulk_id = $1 AND action = 'replay'`, id))
	items, err := w.actions.BulkItems(ctx, id, 0, 100)
	require.NoError(t, err)
	require.Contains(t, items[5].Note, "holds the lease")
	require.NotNil(t, items[0].AuditEntry)
	w.exec(`UPDATE operations SET lease_until = clock_timestamp() WHERE state = 'running'`)
	w.queue()
	for _, op := range ops {
		require.True(t, w.op(op.Key).Succeeded(), op.Key)
	}
	w.requireMovedOnce()
}

// The process dies between two items, and after the last: whoever comes next
// goes on, and nothing is done twice.
func TestABulkGoesOnAfterACrash(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	ctx := context.Background()
	var ops []operations.Operation
	for range 6 {
		_, charge := w.paid()
		ops = append(ops, charge)
	}
	id, key := w.begun(ops)
	// The third item cannot commit: the database refuses every mark of it.
	w.exec(`CREATE FUNCTION crash() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.position = 3 THEN RAISE EXCEPTION 'power cut'; END IF; RETURN NEW; END $$`)
	w.exec(`CREATE TRIGGER crash BEFORE UPDATE ON bulk_items FOR EACH ROW EXECUTE FUNCTION crash()`)
	require.ErrorContains(t, w.actions.RunBulk(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}), "power cut")
	require.Equal(t, 2, w.tally(id).Done)
	require.Equal(t, 2, w.count(`SELECT count(*) FROM audit_entries WHERE bulk_id = $1 AND action = 'replay'`, id), "an action without its mark is not there")
	w.exec(`DROP TRIGGER crash ON bulk_items`)
	w.runBulk(id)
	require.Equal(t, 2, w.tally(id).Done, "the lease of the dead one has to pass first")
	w.exec(`UPDATE operations SET lease_until = clock_timestamp() WHERE op_key = $1`, key)
	// Several take over at once.
	var wg sync.WaitGroup
	errs := make([]error, 4)
	for i := range errs {
		wg.Go(func() { errs[i] = w.actions.RunBulk(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}) })
	}
	wg.Wait()
	for _, err := range errs {
		require.NoError(t, err)
	}
	require.Equal(t, "done", w.bulk(id).State)
	require.Equal(t, 6, w.tally(id).Done)
	for _, op := range ops {
		require.EqualValues(t, 1, w.op(op.Key).Replays, "each was replayed once")
	}
	w.requireMovedOnce()
}

func TestALargeBulkTakesTwoPeopleAndCanBeStopped(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{SecondPersonAbove: map[string]int64{"usd": 5000}})
	ctx := context.Background()
	var ops []operations.Operation
	for range 2 { // 3600 each: one alone would be allowed
		_, stuck := w.stuck()
		ops = append(ops, stuck)
	}
	id := w.plan(actions.Replay, ops)
	require.NoError(t, w.actions.StartBulk(ctx, id, ada, "x", ""))
	require.Equal(t, "asked", w.bulk(id).State)
	require.Zero(t, w.count(`SELECT count(*) FROM operations WHERE kind = $1`, actions.BulkKind))
	require.Equal(t, apperr.Forbidden, apperr.KindOf(w.actions.ApproveBulk(ctx, id, ada, "x", "")))
	require.NoError(t, w.actions.ApproveBulk(ctx, id, bob, "fine", ""))
	require.NoError(t, w.actions.ApproveBulk(ctx, id, bob, "fine", ""), "a double click")
	require.Equal(t, 1, w.count(`SELECT count(*) FROM audit_entries WHERE action = 'approve.bulk'`))
	require.NoError(t, w.actions.StopBulk(ctx, id, ada, "changed my mind", ""))
	require.Equal(t, []string{"request.bulk planned asked", "approve.bulk asked running", "bulk.stop running stopping"}, w.standings(id))
	w.runBulk(id)
	require.Equal(t, "stopped", w.bulk(id).State)
	require.Equal(t, 2, w.tally(id).Not)
	require.Equal(t, operations.Stuck, w.op(ops[0].Key).State)

	again := w.plan(actions.Replay, ops)
	require.NoError(t, w.actions.StartBulk(ctx, again, ada, "x", ""))
	require.NoError(t, w.actions.ApproveBulk(ctx, again, bob, "fine", ""))
	w.runBulk(again)
	require.Equal(t, 2, w.tally(again).Done)
	w.queue()
	w.requireMovedOnce()

	small := w.plan(actions.Replay, []operations.Operation{w.op(ops[0].Key)})
	require.NoError(t, w.actions.StartBulk(ctx, small, ada, "x", ""))
	require.Equal(t, []string{"bulk planned running"}, w.standings(small))

	// A bulk that is stuck has no worker that would hear of it: it ends at once, whether
	// it was stopped before that or not.
	key, err := w.bulk(small).Key()
	require.NoError(t, err)
	require.NoError(t, w.actions.StopBulk(ctx, small, ada, "x", ""))
	w.exec(`UPDATE operations SET state = 'stuck', error = 'unreadable' WHERE op_key = $1`, key)
	for range 2 { // a double click
		require.NoError(t, w.actions.StopBulk(ctx, small, bob, "x", ""))
	}
	require.Equal(t, []string{"bulk planned running", "bulk.stop running stopping", "bulk.stop stopping stopped"}, w.standings(small))
	require.Equal(t, operations.Canceled, *w.op(key).Outcome)
	require.Equal(t, 1, w.tally(small).Not)
}

// Whoever stops a bulk is heard before the next item, not after the next twenty.
func TestABulkStopsAfterTheItemInHand(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	ctx := context.Background()
	var ops []operations.Operation
	for range 3 {
		_, stuck := w.stuck()
		ops = append(ops, stuck)
	}
	id, key := w.begun(ops)
	// The first item has to wait for its operation, and is stopped meanwhile.
	holder, err := w.pool.Begin(ctx)
	require.NoError(t, err)
	defer holder.Rollback(ctx)
	_, err = w.ops.Lock(ctx, holder, ops[0].Key)
	require.NoError(t, err)
	ran := make(chan error, 1)
	go func() { ran <- w.actions.RunBulk(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}) }()
	require.Eventually(t, func() bool {
		return w.count(`SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`) == 1
	}, time.Minute, time.Millisecond)
	require.NoError(t, w.actions.StopBulk(ctx, id, ada, "enough", ""))
	require.NoError(t, holder.Rollback(ctx))
	require.NoError(t, <-ran)
	require.Equal(t, "stopped", w.bulk(id).State)
	after := w.tally(id)
	require.Equal(t, []int{1, 2}, []int{after.Done, after.Not})
	require.Equal(t, operations.Stuck, w.op(ops[1].Key).State)
}

func TestABulkThatCannotBe(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	ctx := context.Background()
	_, charge := w.paid()
	for name, err := range map[string]error{
		"nothing":   w.actions.PlanBulk(ctx, actions.NewBulkID(), actions.Replay, "", nil, ada),
		"refunds":   w.actions.PlanBulk(ctx, actions.NewBulkID(), actions.Refund, "", []operations.Operation{charge}, ada),
		"giving up": w.actions.PlanBulk(ctx, actions.NewBulkID(), actions.GiveUp, "", []operations.Operation{charge}, ada),
	} {
		require.Equal(t, apperr.Invalid, apperr.KindOf(err), name)
	}
	require.Equal(t, apperr.Malformed, apperr.KindOf(w.actions.PlanBulk(ctx, "blk_1", actions.Replay, "", []operations.Operation{charge}, ada)))
	require.Equal(t, apperr.Forbidden, apperr.KindOf(w.actions.PlanBulk(ctx, actions.NewBulkID(), actions.Replay, "", []operations.Operation{charge}, vic)))
	id := w.plan(actions.Release, []operations.Operation{charge})
	require.Equal(t, apperr.Conflict, apperr.KindOf(w.actions.StartBulk(ctx, id, ada, "x", "")), "a plan that does nothing is not started")
	_, err := w.actions.Bulk(ctx, fmt.Sprintf("blk_%d", time.Now().UnixNano()))
	require.Equal(t, apperr.NotFound, apperr.KindOf(err))
}
