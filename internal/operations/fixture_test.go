package operations_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
	"shop/internal/platform/postgres"
)

var (
	ctx       = context.Background()
	succeeded = operations.Completion{Outcome: operations.Succeeded, Result: "ok"}
)

// fixture is a store on its own database. Its leases last an hour, so they expire only through makeDue.
type fixture struct {
	*operations.Store
	t    *testing.T
	pool *pgxpool.Pool
}

func newFixture(t *testing.T) fixture {
	t.Parallel()
	return fixture{t: t, pool: dbtest.New(t)}.withTTL(time.Hour)
}

func (f fixture) withTTL(ttl time.Duration) fixture {
	f.Store = operations.NewStore(f.pool,
		operations.Options{Owner: "worker/1", LeaseTTL: ttl, Log: slog.New(slog.DiscardHandler)})
	return f
}

func spec(id any, amount int) operations.Spec {
	return operations.Spec{
		Kind: "transfer", Identity: map[string]any{"id": id}, Params: map[string]int{"amount": amount},
		SubjectType: "account", SubjectID: "a1",
	}
}

func (f fixture) planAll(specs ...operations.Spec) (results []operations.PlanResult, err error) {
	err = postgres.InTx(ctx, f.pool, func(tx pgx.Tx) error {
		results, err = f.Plan(ctx, tx, operations.SourceRelay, specs...)
		return err
	})
	return results, err
}

func (f fixture) plan(id any) operations.Key {
	f.t.Helper()
	results, err := f.planAll(spec(id, 100))
	require.NoError(f.t, err)
	return results[0].Key
}

func (f fixture) claim(key operations.Key) *operations.Lease {
	f.t.Helper()
	lease, err := f.Claim(ctx, key)
	require.NoError(f.t, err)
	return lease
}

func (f fixture) get(key operations.Key) operations.Operation {
	f.t.Helper()
	op, err := f.Queries().Get(ctx, key)
	require.NoError(f.t, err)
	return op
}

func (f fixture) exec(sql string, args ...any) {
	f.t.Helper()
	_, err := f.pool.Exec(ctx, sql, args...)
	require.NoError(f.t, err)
}

// makeDue expires an operation's lease or ends its wait.
func (f fixture) makeDue(key operations.Key) {
	f.t.Helper()
	f.exec(`UPDATE operations SET due_at = '2000-01-01' WHERE op_key = $1 AND due_at IS NOT NULL`, key)
}

func (f fixture) eventTypes(key operations.Key) (types []string) {
	f.t.Helper()
	events, err := f.Queries().Timeline(ctx, key)
	require.NoError(f.t, err)
	for _, e := range events {
		types = append(types, e.Type)
	}
	return types
}

func (f fixture) sweep() (all []operations.Overdue) {
	f.t.Helper()
	_, err := f.sweeper(func(overdue []operations.Overdue) error {
		all = append(all, overdue...)
		return nil
	}).RunOnce(ctx)
	require.NoError(f.t, err)
	return all
}

func (f fixture) sweeper(enqueue func([]operations.Overdue) error) *operations.Sweeper {
	return operations.NewSweeper(f.Store, operations.SweeperConfig{
		Kinds:   []string{"transfer"},
		Enqueue: func(_ context.Context, _ pgx.Tx, overdue []operations.Overdue) error { return enqueue(overdue) },
	})
}

func complete(ctx context.Context, lease *operations.Lease) error {
	return lease.Complete(ctx, succeeded, nil)
}

func send(context.Context) (operations.Call, error) {
	return operations.Call{Name: "send", RequestID: "req_1"}, nil
}
