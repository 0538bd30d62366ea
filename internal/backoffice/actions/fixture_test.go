package actions_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

var (
	ada = auth.Actor{ID: "usr_ada", Name: "Ada", Role: auth.Operator}
	bob = auth.Actor{ID: "usr_bob", Name: "Bob", Role: auth.Operator}
	vic = auth.Actor{ID: "usr_vic", Name: "Vic", Role: auth.Viewer}

	root = auth.Actor{ID: "usr_root", Name: "Root", Role: auth.Admin}
)

// fixture is an installation without workers. Every order is for $36.00.
type fixture struct {
	*paymentstest.Fixture
	actions *actions.Service
}

func newFixture(t *testing.T) *fixture { return newFixtureWithLimits(t, nil) }

func newFixtureWithLimits(t *testing.T, dualApprovalAbove map[string]int64) *fixture {
	f := &fixture{Fixture: paymentstest.New(t)}
	f.actions = actions.NewService(actions.Config{
		Pool: f.Pool, Ops: f.Ops, Installation: f.Installation, Log: f.Log,
		Emails: receipts.NewService(f.Pool, f.Orders,
			receipts.NewSender(nil, from, f.Installation), receipts.Config{}),
		DualApprovalAbove: dualApprovalAbove,
	})
	for _, a := range []auth.Actor{ada, bob, vic, root} {
		f.Exec(`INSERT INTO users (id, email, name, role) VALUES ($1, $1, $2, $3)`, a.ID, a.Name, a.Role)
	}
	return f
}

func chargeOf(order orders.Order) once.Key { return payments.InitialChargeKey(order.PublicID, 1) }

func (f *fixture) paidCharge() once.Key { return chargeOf(f.Paid()) }

func (f *fixture) pendingCharge() once.Key {
	_, key := f.Place(paymentstest.Visa)
	return key
}

// unknownCharge succeeded at Stripe, but the response was lost.
func (f *fixture) unknownCharge() once.Key {
	return f.LoseResponse(f.pendingCharge(), paymentstest.ConfirmIntent).Key
}

// stuckCharge was sent and definitely rejected.
func (f *fixture) stuckCharge() once.Key { return f.markStuck(f.pendingCharge()) }

func (f *fixture) markStuck(key once.Key) once.Key {
	f.Exec(`
		UPDATE operations
		SET state = 'stuck', due_at = NULL, error = 'rejected', attempts = 1, first_sent_at = now()
		WHERE op_key = $1`, key)
	return key
}

// claim leaves an operation running, as a frozen worker would.
func (f *fixture) claim(key once.Key) once.Lease {
	op, err := f.Ops.Driver().ForceClaim(f.T.Context(), key, nil)
	require.NoError(f.T, err)
	return op
}

func (f *fixture) expireLeases() {
	f.Exec(`UPDATE operations SET due_at = now() WHERE state = 'running'`)
}

// plan enqueues a new operation with arbitrary parameters.
func (f *fixture) plan(name string, params any) once.Key {
	id := once.ID{"id": rand.Text()}
	encoded, err := json.Marshal(params)
	require.NoError(f.T, err)
	key, err := once.NewKind[json.RawMessage, any](name, func(json.RawMessage) once.ID { return id }).
		WithSubject(func(json.RawMessage) (string, string) { return "order", "1" }).
		Enqueue(f.T.Context(), f.Ops, encoded, nil)
	require.NoError(f.T, err)
	return key
}

func (f *fixture) stuckReceipt() once.Key {
	return f.markStuck(f.plan(receipts.Kind, map[string]any{"order_id": f.Paid().ID, "receipt": "paid"}))
}

// drain runs the pending payment operations and checks the invariants.
func (f *fixture) drain() {
	f.T.Helper()
	pending, err := onceadmin.NewQueries(f.Pool).List(f.T.Context(), onceadmin.Filter{State: once.Pending})
	require.NoError(f.T, err)
	for _, op := range pending {
		f.Succeed(op.Key)
	}
	f.RequireInvariants()
}

func (f *fixture) describe(name actions.Name, key once.Key) actions.Action {
	action, err := f.actions.Describe(f.T.Context(), f.Op(key), name, ada)
	require.NoError(f.T, err)
	return action
}

func request(name actions.Name, key once.Key) actions.Request {
	return actions.Request{
		ID: actions.NewID(), Name: name, Key: key, Actor: ada, Reason: "ticket 4711",
		Outcome: once.Canceled, Confirmed: true,
	}
}

func refund(key once.Key, amount int64) actions.Request {
	r := request(actions.Refund, key)
	r.Amount = amount
	return r
}

// dispatch passes r to the method that handles its action.
func (f *fixture) dispatch(tx pgx.Tx, r actions.Request) (actions.Result, error) {
	switch r.Name {
	case actions.MarkSettled:
		return f.actions.Settle(f.T.Context(), tx, r)
	case actions.UndoSettlement:
		return f.actions.Undo(f.T.Context(), tx, r)
	}
	return f.actions.Perform(f.T.Context(), tx, r)
}

func (f *fixture) try(r actions.Request) error {
	return postgres.InTx(f.T.Context(), f.Pool, func(tx pgx.Tx) error {
		_, err := f.dispatch(tx, r)
		return err
	})
}

func (f *fixture) perform(r actions.Request) (result actions.Result) {
	f.T.Helper()
	f.InTx(func(tx pgx.Tx) (err error) {
		result, err = f.dispatch(tx, r)
		return err
	})
	return result
}

// submit sends a request that must need approval.
func (f *fixture) submit(r actions.Request) actions.Approval {
	f.T.Helper()
	require.True(f.T, f.perform(r).AwaitingApproval)
	a, err := f.actions.Approval(f.T.Context(), r.ID)
	require.NoError(f.T, err)
	return a
}

// created returns the operation that an action has planned.
func (f *fixture) created(result actions.Result) once.Key {
	entry, err := audit.Get(f.T.Context(), f.Pool, result.AuditID)
	require.NoError(f.T, err)
	key, _ := entry.After["created_operation"].(string)
	return once.Key(key)
}

// awaitLockWaiter returns once a transaction is waiting for a lock.
func (f *fixture) awaitLockWaiter() {
	f.T.Helper()
	require.Eventually(f.T, func() bool {
		return f.Count(`
			SELECT count(*)
			FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event_type = 'Lock'`) > 0
	}, 20*time.Second, 10*time.Millisecond)
}

type stepFunc func(ctx context.Context, tx pgx.Tx, id string, by auth.Actor, reason string) error

// step calls a method such as Reject in its own transaction.
func (f *fixture) step(fn stepFunc, id string, by auth.Actor) error {
	return postgres.InTx(f.T.Context(), f.Pool, func(tx pgx.Tx) error { return fn(f.T.Context(), tx, id, by, "ok") })
}

func (f *fixture) approve(ctx context.Context, tx pgx.Tx, id string, by auth.Actor, reason string) error {
	_, err := f.actions.Approve(ctx, tx, id, by, reason)
	return err
}

func (f *fixture) audited(where string, args ...any) int {
	return f.Count(`SELECT count(*) FROM audit_entries WHERE `+where, args...)
}

func requireKind(t *testing.T, want apperr.Kind, err error) {
	t.Helper()
	require.Equal(t, want, apperr.KindOf(err), "error: %v", err)
}

func requireConflict(t *testing.T, message string, err error) {
	t.Helper()
	requireKind(t, apperr.Conflict, err)
	require.ErrorContains(t, err, message)
}

// race calls fn n times concurrently and returns the indexes that succeeded. The others must get a Conflict error.
func race(t *testing.T, n int, fn func(i int) error) (winners []int) {
	t.Helper()
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { errs[i] = fn(i) })
	}
	wg.Wait()
	for i, err := range errs {
		if err == nil {
			winners = append(winners, i)
		} else {
			requireKind(t, apperr.Conflict, err)
		}
	}
	return winners
}
