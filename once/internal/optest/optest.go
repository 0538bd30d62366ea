// Package optest is the fixture that the library's own tests share.
package optest

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/testdb"
	"once/onceadmin"
)

// Schema is not in search_path and needs quoting, so any statement with an unqualified table fails.
const Schema = "Once Tables"

// Params are the parameters of a Transfer.
type Params struct {
	ID     string `json:"id"`
	Amount int    `json:"amount"`
}

// Transfer is the kind that most tests use.
var Transfer = once.NewKind[Params, string]("transfer", func(p Params) once.ID { return once.ID{"id": p.ID} }).
	WithSubject(func(Params) (string, string) { return "account", "a1" })

// Fixture is a client on its own database. Its leases last an hour, so they expire only through MakeDue or Advance.
type Fixture struct {
	*once.Client
	T        *testing.T
	Pool     *pgxpool.Pool
	DB       *pgxpool.Pool // for the test's own statements, with Schema in search_path
	Queries  onceadmin.Queries
	Commands onceadmin.Commands
}

// movableClock defines a clock_timestamp() that Fixture.Advance can move. Queries call it instead of PostgreSQL's own
// function, because the fixture's search_path lists pg_catalog last.
const movableClock = `
	CREATE TABLE clock AS SELECT interval '0' AS ahead;
	CREATE FUNCTION public.clock_timestamp() RETURNS timestamptz LANGUAGE sql
		AS 'SELECT pg_catalog.clock_timestamp() + ahead FROM public.clock'`

// template describes every fixture's database. oncemigrate.Up sets its own search_path, so the column defaults that it
// creates call PostgreSQL's clock. The After statement switches the default of updated_at to movableClock.
var template = testdb.Template{
	Schema: Schema,
	Before: movableClock,
	After:  `ALTER TABLE "` + Schema + `".operations ALTER updated_at SET DEFAULT public.clock_timestamp()`,
}

// New returns a fixture and makes the test parallel. The options change the pool's connections.
func New(t *testing.T, options ...func(*pgx.ConnConfig)) Fixture {
	t.Parallel()
	database := template.Clone(t).Pool
	connect := func(searchPath string, options ...func(*pgx.ConnConfig)) *pgxpool.Pool {
		config := database.Config()
		config.ConnConfig.RuntimeParams["search_path"] = searchPath
		for _, option := range options {
			option(config.ConnConfig)
		}
		pool, err := pgxpool.NewWithConfig(context.Background(), config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	pool := connect("public, pg_catalog", options...)

	f := Fixture{
		T: t, Pool: pool, DB: connect(`public, "` + Schema + `", pg_catalog`),
		Queries: onceadmin.NewQueries(pool).InSchema(Schema), Commands: onceadmin.NewCommands(pool).InSchema(Schema),
	}
	f.Exec(testdb.StartScansNow)
	return f.With(once.Config{LeaseTTL: time.Hour})
}

// With returns the fixture with another client, which has no handlers.
func (f Fixture) With(config once.Config) Fixture {
	config.Schema, config.Logger = Schema, slog.New(slog.DiscardHandler)
	f.Client = once.NewClient(f.Pool, &config)
	return f
}

// Handling returns the fixture with another client, which runs handler for every Transfer.
func (f Fixture) Handling(handler func(context.Context, *once.Op, Params) (string, error)) Fixture {
	f = f.With(f.Config())
	Transfer.Handle(f.Client, handler)
	return f
}

// Succeed is a handler with the result "ok".
func Succeed(context.Context, *once.Op, Params) (string, error) { return "ok", nil }

// Enqueue enqueues a Transfer of 100.
func (f Fixture) Enqueue(id any) once.Key {
	f.T.Helper()
	return f.EnqueueAt(id, time.Time{})
}

// EnqueueAt is Enqueue with a RunAt.
func (f Fixture) EnqueueAt(id any, runAt time.Time) once.Key {
	f.T.Helper()
	params := Params{ID: fmt.Sprint(id), Amount: 100}
	key, err := Transfer.Enqueue(f.T.Context(), f.Client, params, &once.Options{RunAt: runAt})
	require.NoError(f.T, err)
	return key
}

// Lock locks operations from another session, until unlock is called or the test ends.
func (f Fixture) Lock(keys ...once.Key) (unlock func()) {
	f.T.Helper()
	tx, err := f.DB.Begin(f.T.Context())
	require.NoError(f.T, err)
	unlock = func() { _ = tx.Rollback(context.Background()) }
	f.T.Cleanup(unlock)
	for _, key := range keys {
		_, err = tx.Exec(f.T.Context(), `SELECT FROM operations WHERE op_key = $1 FOR UPDATE`, key)
		require.NoError(f.T, err)
	}
	return unlock
}

// Lease claims an operation, even before it is due.
func (f Fixture) Lease(key once.Key) once.Lease {
	f.T.Helper()
	op, err := f.Claim(f.T.Context(), key, &once.RunOptions{Early: true})
	require.NoError(f.T, err)
	return op
}

// Finish runs an operation as if its handler had returned "ok" and cause.
func (f Fixture) Finish(key once.Key, cause error) once.Operation {
	f.T.Helper()
	require.NoError(f.T, f.Lease(key).Finish(f.T.Context(), "ok", cause))
	return f.Read(key)
}

// MustRun runs an operation's handler.
func (f Fixture) MustRun(key once.Key) once.Operation {
	f.T.Helper()
	op, err := f.Run(f.T.Context(), key, nil)
	require.NoError(f.T, err)
	return op
}

// RunOptions lists the ways to run an operation, for a table of cases.
type RunOptions struct{ Early, Force bool }

// RunWith calls Client.Run or, with Force, Driver.ForceRun.
func (f Fixture) RunWith(ctx context.Context, key once.Key, opts RunOptions) (once.Operation, error) {
	if opts.Force {
		return f.Driver().ForceRun(ctx, key, &once.RunOptions{Early: opts.Early})
	}
	return f.Run(ctx, key, &once.RunOptions{Early: opts.Early})
}

// MustSweep sweeps once, and returns the number of operations that were due.
func (f Fixture) MustSweep() int {
	f.T.Helper()
	n, err := f.Sweep(f.T.Context())
	require.NoError(f.T, err)
	return n
}

// Read returns a stored operation.
func (f Fixture) Read(key once.Key) once.Operation {
	f.T.Helper()
	op, err := f.Get(f.T.Context(), key)
	require.NoError(f.T, err)
	return op
}

// Consent returns a consent to pass to Retry or Abandon, as if an operator had just viewed op and checked the provider.
func Consent(t *testing.T, db onceadmin.DB, op once.Operation) *onceadmin.Consent {
	t.Helper()
	var now time.Time
	require.NoError(t, db.QueryRow(t.Context(), `SELECT clock_timestamp()`).Scan(&now))
	return &onceadmin.Consent{By: "ada", Token: onceadmin.Available(op, now).Abandon.ConsentToken}
}

// Consent reads the operation with the given key, and returns what the function [Consent] does for it.
func (f Fixture) Consent(key once.Key) *onceadmin.Consent {
	f.T.Helper()
	return Consent(f.T, f.Pool, f.Read(key))
}

// Exec runs a statement.
func (f Fixture) Exec(sql string, args ...any) {
	f.T.Helper()
	_, err := f.DB.Exec(f.T.Context(), sql, args...)
	require.NoError(f.T, err)
}

// Count counts rows, such as "operations WHERE fence > 1".
func (f Fixture) Count(from string) (n int) {
	f.T.Helper()
	require.NoError(f.T, f.DB.QueryRow(f.T.Context(), `SELECT count(*) FROM `+from).Scan(&n))
	return n
}

// MakeDue expires an operation's lease or ends its wait.
func (f Fixture) MakeDue(key once.Key) {
	f.T.Helper()
	f.Exec(`UPDATE operations SET due_at = '2000-01-01' WHERE op_key = $1 AND due_at IS NOT NULL`, key)
}

// Advance moves the database clock.
func (f Fixture) Advance(d time.Duration) {
	f.T.Helper()
	f.Exec(`UPDATE clock SET ahead = ahead + $1::interval`, d)
}

// EventTypes returns an operation's timeline.
func (f Fixture) EventTypes(key once.Key) (types []string) {
	f.T.Helper()
	events, err := f.Queries.Timeline(f.T.Context(), key)
	require.NoError(f.T, err)
	for _, e := range events {
		types = append(types, e.Type)
	}
	return types
}
