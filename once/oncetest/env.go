package oncetest

import (
	"context"
	"database/sql"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"once"
	"once/internal/testdb"
	"once/onceadmin"
)

// Env is a database and a client for one test. Its methods fail the test instead of returning errors, so call them
// from the test's goroutine. Now, HTTPClient and Response may be called from any goroutine.
type Env struct {
	// Pool is a new database with the library's tables. Add your own before calling Do.
	Pool *pgxpool.Pool
	// DB is the same database for code that uses database/sql. It borrows its connections from Pool, so it sees the
	// environment's clock and keeps working after a restore.
	DB *sql.DB
	// Client has no queue and runs one handler at a time. Register your handlers on it, and do not run its sweeper.
	// [Env.Start] replaces it.
	Client *once.Client
	// KeyLifetime is how long Run waits for the providers' idempotency keys to expire. It starts at 24 hours.
	KeyLifetime time.Duration
	// IgnoreTables names what a fault may rightly change: a table, such as a log of attempts or a history of
	// changes, or a column, as "table.column". [Run] expects every other column to end as it does without faults.
	IgnoreTables []string
	// IgnoreKinds relaxes [Run]'s checks for kinds that are harmless to repeat, such as an email that an
	// oncestripe.Sync handler enqueues for each change that it finds. Never name a kind that moves money. For these
	// kinds:
	//
	//   - Results are not compared.
	//   - A canceled operation counts as succeeded, so that the handler may drop a notice that is too old.
	//   - If the service uses Sync, an effect may happen again under a new idempotency key after a restore.
	//
	// Run's other checks still apply. For example, it compares what the kind writes to your tables, and rejects two
	// effects with one idempotency key.
	IgnoreKinds []string
	// ExpectStuck lets the test end with a stuck operation even without a fault, which [Run] otherwise rejects.
	ExpectStuck bool

	t            testing.TB
	database     *testdb.Database
	ahead        atomic.Int64 // how far Now is ahead of the real time, in nanoseconds
	providers    []Provider
	eventSources []eventSource // those providers that send webhooks
	servers      []*Server
	start        func() // from Start
	routes       string // identifies the event routes at the latest start (see fetchTasks); empty if there are none
	nextReason   string // why the operation that nextOperation last found is waiting, if it is

	// These are for Run.
	trial          trial
	baseline       *summary // how the subtest without faults ended; nil during that subtest
	samples        []state  // the final states of the subtests without faults; see scenario.isSample
	calls          int      // how often Do has been called
	mostDue        int      // the most operations that one sweep has run
	backup         Backup
	toRepeat       []func(context.Context) error
	outageRetries  int
	repeatedEvents int
	beforeRestore  string // for the failure report: the operations' timelines just before the latest restore

	effectsBeforeRestore []Effect
	blocked              atomic.Pointer[string] // explains the first step that was misused; see noteBlocked
}

// New returns an environment that is removed when the test ends.
func New(t testing.TB) *Env {
	t.Helper()
	return newEnv(t, template.Clone(t), scenario{})
}

func newEnv(t testing.TB, database *testdb.Database, s scenario) *Env {
	t.Helper()
	e := &Env{t: t, database: database, Pool: database.Pool, KeyLifetime: 24 * time.Hour, trial: trial{scenario: s}}
	e.DB = stdlib.OpenDBFromPool(e.Pool)
	t.Cleanup(func() { e.must(e.DB.Close()) })
	e.Advance(s.skew)
	e.Exec(testdb.StartScansNow)
	e.newClient()
	return e
}

func (e *Env) newClient() {
	e.Client = once.NewClient(e.Pool, &once.Config{
		Concurrency: 1, Logger: slog.New(slog.NewTextHandler(e.t.Output(), nil)),
		Hooks: once.Hooks{Fault: e.trial.hook, StepBlocked: e.noteBlocked},
	})
	// Only an environment of Run has a scenario name. Run needs every subtest to take the same steps, and the rate
	// limit on Sync handlers would make those steps depend on timing.
	if e.trial.name != "" {
		e.Client.Driver().DisablePacing()
	}
}

// Start calls start, which builds your service as its main function would. It calls start again after every restore.
// Each call gets a new Env.Client, so register all handlers and routes inside start. Keep what it builds, such as the
// webhook handler, in a variable that your work reads when it runs. Create tables and providers before Start.
//
// After each start, the tasks of Client.Every get a turn, as they would from a sweeper. [Run] requires Start of a
// service that has event routes.
func (e *Env) Start(start func()) {
	e.t.Helper()
	e.start = start
	e.restart()
	e.startTasks()
}

// restart replaces the service, if Start has been called.
func (e *Env) restart() {
	if e.start != nil {
		e.newClient()
		e.start()
	}
}

// startTasks runs the tasks of the service that has just started. Without Start, it only makes them due.
func (e *Env) startTasks() {
	e.t.Helper()
	if e.start == nil {
		e.makeTasksDue()
		return
	}
	e.Exec(`DELETE FROM once_tasks`)
	e.Client.Driver().RunTasks(e.t.Context())
	e.routes = e.fetchTasks()
}

// Exec runs SQL, such as your schema. Without args, it may have several statements.
func (e *Env) Exec(query string, args ...any) {
	e.t.Helper()
	_, err := e.Pool.Exec(e.t.Context(), query, args...)
	e.must(err)
}

// Now returns the time in the environment. Use it as the clock of your service and of a fake provider.
func (e *Env) Now() time.Time { return time.Now().Add(time.Duration(e.ahead.Load())) }

// Advance moves Now, the connected providers, and the database's clock_timestamp() and now() forward.
// CURRENT_TIMESTAMP does not move.
func (e *Env) Advance(d time.Duration) {
	e.t.Helper()
	e.ahead.Add(int64(d))
	e.setClock()
	for _, p := range e.providers {
		p.Advance(d)
	}
}

// operations returns every operation, oldest first.
func (e *Env) operations() []once.Operation {
	e.t.Helper()
	ops, err := onceadmin.NewQueries(e.Pool).List(e.t.Context(), onceadmin.Filter{})
	e.must(err)
	slices.Reverse(ops)
	return ops
}

func (e *Env) must(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatalf("oncetest: %v", err)
	}
}
