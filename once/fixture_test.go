package once_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

var (
	ctx       = context.Background()
	succeeded = once.Completion{Outcome: once.Succeeded, Result: "ok"}
)

// fixture is a store on its own database. Its leases last an hour, so they expire only through makeDue.
type fixture struct {
	*once.Client
	t    *testing.T
	pool *pgxpool.Pool
}

func newFixture(t *testing.T) fixture {
	t.Parallel()
	return fixture{t: t, pool: dbtest.New(t)}.withTTL(time.Hour)
}

func (f fixture) withTTL(ttl time.Duration) fixture {
	f.Store = once.NewClient(f.pool,
		&once.Config{InTx: postgres.InTx, Hook: fault.Hook, Owner: "worker/1", LeaseTTL: ttl, Logger: slog.New(slog.DiscardHandler)})
	return f
}

func spec(id any, amount int) once.Spec {
	return once.Spec{
		Kind: "transfer", Identity: map[string]any{"id": id}, Params: map[string]int{"amount": amount},
		SubjectType: "account", SubjectID: "a1",
	}
}

func (f fixture) planAll(specs ...once.Spec) (results []once.Enqueued, err error) {
	err = postgres.InTx(ctx, f.pool, func(tx pgx.Tx) error {
		results, err = f.Plan(ctx, tx, onceadmin.SourceRelay, specs...)
		return err
	})
	return results, err
}

func (f fixture) plan(id any) once.Key {
	f.t.Helper()
	results, err := f.planAll(spec(id, 100))
	require.NoError(f.t, err)
	return results[0].Key
}

func (f fixture) claim(key once.Key) *once.Op {
	f.t.Helper()
	lease, err := f.Claim(ctx, key)
	require.NoError(f.t, err)
	return lease
}

func (f fixture) get(key once.Key) once.Operation {
	f.t.Helper()
	op, err := f.Get(ctx, key)
	require.NoError(f.t, err)
	return op
}

func (f fixture) exec(sql string, args ...any) {
	f.t.Helper()
	_, err := f.pool.Exec(ctx, sql, args...)
	require.NoError(f.t, err)
}

// makeDue expires an operation's lease or ends its wait.
func (f fixture) makeDue(key once.Key) {
	f.t.Helper()
	f.exec(`UPDATE operations SET due_at = '2000-01-01' WHERE op_key = $1 AND due_at IS NOT NULL`, key)
}

func (f fixture) eventTypes(key once.Key) (types []string) {
	f.t.Helper()
	events, err := f.Queries().Timeline(ctx, key)
	require.NoError(f.t, err)
	for _, e := range events {
		types = append(types, e.Type)
	}
	return types
}

func (f fixture) sweep() (all []once.Overdue) {
	f.t.Helper()
	_, err := f.sweeper(func(overdue []once.Overdue) error {
		all = append(all, overdue...)
		return nil
	}).RunOnce(ctx)
	require.NoError(f.t, err)
	return all
}

func (f fixture) sweeper(enqueue func([]once.Overdue) error) *once.Sweeper {
	return once.NewSweeper(f.Store, once.SweeperConfig{
		Kinds:   []string{"transfer"},
		Enqueue: func(_ context.Context, _ pgx.Tx, overdue []once.Overdue) error { return enqueue(overdue) },
	})
}

func complete(ctx context.Context, lease *once.Op) error {
	return lease.Complete(ctx, succeeded, nil)
}

func send(context.Context) (once.CallInfo, error) {
	return once.CallInfo{Name: "send", RequestID: "req_1"}, nil
}
