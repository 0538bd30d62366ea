package model

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/jobs"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/reconcile"
	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/web"
	"shop/internal/web/live"
)

const (
	shopURL   = "http://shop.example"
	apiKey    = "shop_model"
	secretKey = "sk_test_model"
)

var discardLog = slog.New(slog.DiscardHandler)

// snapshotSQL creates a schema with the procedures save and load, which copy every table and sequence of the shop.
// The test clock has its own schema, so a restore does not rewind it.
const snapshotSQL = `
CREATE SCHEMA snapshot;
CREATE TABLE snapshot.sequences (name text, value bigint, called boolean);
DO $$
DECLARE
	t record;
	save text := 'DELETE FROM snapshot.sequences;
		INSERT INTO snapshot.sequences
		SELECT sequencename, coalesce(last_value, start_value), last_value IS NOT NULL
		FROM pg_sequences
		WHERE schemaname = ''public'';';
	clear text := 'SET CONSTRAINTS ALL DEFERRED;';
	load text := 'PERFORM setval(name, value, called) FROM snapshot.sequences;';
BEGIN
	FOR t IN SELECT conrelid::regclass AS name, conname FROM pg_constraint WHERE contype = 'f' AND NOT condeferrable
	LOOP
		EXECUTE format('ALTER TABLE %s ALTER CONSTRAINT %I DEFERRABLE', t.name, t.conname);
	END LOOP;
	ALTER TABLE audit_entries DISABLE TRIGGER audit_entries_append_only;

	FOR t IN
		SELECT table_name AS name, string_agg(quote_ident(column_name), ', ') AS columns
		FROM information_schema.columns
		JOIN pg_tables ON (schemaname, tablename) = (table_schema, table_name)
		WHERE table_schema = 'public' AND is_generated = 'NEVER'
		GROUP BY table_name
		ORDER BY table_name = 'debts'
	LOOP
		IF t.name = 'debts' THEN -- unlike pg_restore, loading the other tables has fired the triggers that fill it
			load := load || 'DELETE FROM public.debts;';
		END IF;
		EXECUTE format('CREATE TABLE snapshot.%1$I (LIKE public.%1$I)', t.name);
		save := save || format('DELETE FROM snapshot.%1$I; INSERT INTO snapshot.%1$I TABLE public.%1$I;', t.name);
		clear := clear || format('DELETE FROM public.%I;', t.name);
		load := load || format('INSERT INTO public.%1$I (%2$s) OVERRIDING SYSTEM VALUE SELECT %2$s FROM snapshot.%1$I;',
			t.name, t.columns);
	END LOOP;
	EXECUTE format('CREATE PROCEDURE snapshot.save() LANGUAGE plpgsql AS %L', 'BEGIN ' || save || ' END');
	EXECUTE format('CREATE PROCEDURE snapshot.load() LANGUAGE plpgsql AS %L', 'BEGIN ' || clear || load || ' END');
END $$;
CALL snapshot.save()`

// shop is the part of an installation that all histories share. Nothing in it runs in the background.
type shop struct {
	ctx       context.Context
	pool      *pgxpool.Pool
	inst      installation.Installation
	ops       *once.Client
	orders    *orders.Store
	events    *payments.Events
	payments  *payments.Service
	actions   *actions.Service
	relay     *outbox.Relay
	handler   http.Handler
	histories int
}

func newShop(t *testing.T) *shop {
	fault.Enable(nil)
	ctx, pool := t.Context(), dbtest.New(t)
	require.NoError(t, postgres.MakeClockMovable(ctx, pool))
	inst, err := installation.Load(ctx, pool)
	require.NoError(t, err)

	s := &shop{ctx: ctx, pool: pool, inst: inst, orders: orders.NewStore(pool)}
	s.ops = once.NewClient(pool,
		&once.Config{LeaseTTL: time.Minute, Logger: discardLog, Hooks: fault.Hooks})
	s.events = payments.NewEvents(pool, s.ops, inst, discardLog)
	s.payments = new(payments.Service) // replaced for each task
	s.payments.Register(s.ops)
	s.events.Register(s.ops)
	s.actions = actions.NewService(
		actions.Config{Pool: pool, Ops: s.ops, Installation: inst, Log: discardLog})
	queue, err := jobs.NewQueue(pool, s.ops, discardLog)
	require.NoError(t, err)
	s.relay = outbox.NewRelay(pool, queue.Dispatch, outbox.RelayOptions{IdleTimeout: time.Minute, Log: discardLog})

	keys := auth.NewStore(pool)
	s.handler, err = web.Handler(web.Config{ShopURL: shopURL, Installation: inst}, web.Deps{
		Pool: pool, Orders: s.orders, Ops: s.ops, Auth: keys, Events: s.events, Wake: func() {}, Log: discardLog,
		Feed: live.NewHub(s.pool, live.Options{Log: discardLog}),
	})
	require.NoError(t, err)
	require.NoError(t, keys.AddKey(ctx, apiKey, orders.DefaultMerchant))
	require.NoError(t, s.orders.Seed(ctx, "usd"))

	for _, schema := range []string{"empty", "backup"} {
		_, err := pool.Exec(ctx, strings.ReplaceAll(snapshotSQL, "snapshot", schema))
		require.NoError(t, err)
	}
	return s
}

// tester is a *testing.T or a *rapid.T.
type tester interface {
	Logf(format string, args ...any)
	Fatalf(format string, args ...any)
	Cleanup(func())
}

// machine is the state of one history.
type machine struct {
	*shop
	t      tester
	choose func(n int) int // returns a number below n
	stripe *simulator

	history  []string
	requests []request
	placed   int // orders
	restored bool
	crashAt  string // suffix of the fault point at which a worker will crash

	settlements, savedSettlements []settlement // now, and in the backup

	// A restore erases none of these.
	account       account // after the last action
	refundTimes   map[refundKey]*refundTimes
	endedRefunds  map[refundKey]bool // ever reported as refused or abandoned
	forgotFailure map[string]bool    // PaymentIntents with a failed refund that the shop no longer shows
	returned      map[string]bool    // PaymentIntents that were ever paid back in full while they had no payment
}

// start begins a history with an empty shop and a new Stripe account.
func (s *shop) start(t tester, choose func(n int) int) *machine {
	m := &machine{
		shop: s, t: t, choose: choose,
		refundTimes: map[refundKey]*refundTimes{}, endedRefunds: map[refundKey]bool{}, returned: map[string]bool{},
	}
	m.stripe = newSimulator(m)
	m.exec(`CALL empty.load()`)
	m.exec(`UPDATE movable_clock.ahead SET by = '0'`)
	if s.histories++; s.histories%25 == 0 {
		m.exec(`VACUUM`)
	}
	return m
}

// services returns those of a new worker process, because a gateway's circuit breaker runs on real time.
func (m *machine) services() jobs.Services {
	gateway := m.gateway()
	return jobs.Services{
		Reconciler: reconcile.New(m.pool, m.ops, gateway, m.inst, discardLog),
		Payments: payments.NewService(
			payments.Config{Pool: m.pool, Ops: m.ops, Orders: m.orders, Gateway: gateway, Log: discardLog}),
	}
}

func (m *machine) gateway() *stripe.Gateway {
	return stripe.NewGateway(stripe.Config{
		Installation: m.inst.ID, SecretKey: secretKey, BaseURL: m.stripe.url, Timeout: time.Minute,
	})
}

var moneyKinds = []string{
	payments.ChargeKind, payments.CaptureKind, payments.VoidKind, payments.RefundKind, payments.ReturnKind,
}

// kinds omits emails and merchant webhooks, which move no money.
var kinds = append([]string{payments.EventKind}, moneyKinds...)

// task is work for a worker: an unfinished operation, or a job that requests a status check or a sync.
type task struct {
	Name    string // operation kind or sync topic
	Key     once.Key
	JobID   int64
	Request payments.SyncRequest
	DueIn   time.Duration
	Reason  once.Reason
}

// tasks runs the relay and returns all outstanding work. It takes the place of River and the sweeper.
func (m *machine) tasks() []task {
	m.runRelay()
	return query[task](m, `
		SELECT name, key, job_id, request, due_in, reason
		FROM (
			SELECT kind AS name, op_key AS key, 0 AS job_id, '{}'::jsonb AS request, created_at,
				CASE state WHEN 'pending' THEN '0' ELSE due_at - clock_timestamp() END AS due_in,
				CASE state WHEN 'waiting' THEN reason ELSE '' END AS reason
			FROM operations
			WHERE state NOT IN ('done', 'stuck') AND kind = ANY($1)
			UNION ALL
			SELECT coalesce(args ->> 'topic', args ->> 'kind'), coalesce(args ->> 'op_key', ''), id,
				coalesce(args -> 'payload', '{}'), NULL, '0', ''
			FROM river_job
			WHERE kind = 'sync' OR args ? 'early'
		) tasks
		ORDER BY created_at, job_id, key`, kinds)
}

// readyTasks omits those that wait for the customer or for more than a few minutes.
func (m *machine) readyTasks() []task {
	return slices.DeleteFunc(m.tasks(), func(t task) bool {
		return t.DueIn > 5*time.Minute || t.DueIn > 0 && t.Reason == payments.ReasonRequiresAction
	})
}

func (m *machine) runRelay() bool {
	_, err := m.relay.RunOnce(m.ctx)
	m.must(err)
	return true
}

// step runs one task once.
func (m *machine) step() bool {
	ready := m.readyTasks()
	if len(ready) > 0 {
		m.run(pick(m, ready))
	}
	return len(ready) > 0
}

// work runs tasks until none is ready. It gives up on those that keep failing.
func (m *machine) work() (worked bool) {
	for range 5 {
		ready := m.readyTasks()
		if len(ready) == 0 {
			break
		}
		for _, t := range ready {
			m.run(t)
		}
		worked = true
	}
	return worked
}

// run waits for a task's backoff or expired lease, and runs it.
func (m *machine) run(t task) {
	if t.DueIn > 0 {
		m.advance(t.DueIn)
	}
	*m.payments = *m.services().Payments
	var err error
	switch outbox.Topic(t.Name) {
	case payments.TopicSyncIntent:
		err = m.payments.SyncIntent(m.ctx, t.Request.PaymentIntent)
	case payments.TopicSyncAuthorization:
		err = m.payments.SyncAuthorization(m.ctx, t.Request.PaymentIntent)
	case payments.TopicSyncDispute:
		err = m.payments.SyncDispute(m.ctx, t.Request)
	default:
		m.runOperation(t)
	}
	if t.Key == "" {
		m.note("%s", t.Name)
	}
	if err != nil {
		m.note("%v", err)
		if _, ok := errors.AsType[*oncestripe.Error](err); !ok || oncestripe.IsRetryable(err) {
			return // the job stays, and is retried
		}
	}
	if t.JobID != 0 {
		m.exec(`DELETE FROM river_job WHERE id = $1`, t.JobID)
	}
}

func (m *machine) runOperation(t task) {
	m.expect(t.Key != "", "no handler for %s", t.Name)
	if t.JobID != 0 {
		m.must(m.ops.Wake(m.ctx, t.Key))
		m.note("%s %.6s: woken", t.Name, t.Key)
		return
	}
	op, err := m.ops.Run(fault.With(m.ctx, m), t.Key, &once.RunOptions{Source: opstore.SourceQueue})
	if err != nil {
		m.note("%s %.6s: %v", t.Name, t.Key, err) // an error that persists fails the drain
		return
	}
	m.note("%s %.6s: %s", t.Name, t.Key, strings.TrimSpace(fmt.Sprintf("%s %s%s", op.State, op.Outcome, op.Reason)))
}

// Take implements fault.Source. The injected error stops the worker and leaves its lease to expire.
func (m *machine) Take(_ context.Context, point string) (fault.Fault, bool) {
	if m.crashAt == "" || !strings.HasSuffix(point, m.crashAt) {
		return fault.Fault{}, false
	}
	m.crashAt = ""
	return fault.Fault{Point: point, Mode: fault.Error}, true
}

// advance moves the clocks of the database and the simulator.
func (m *machine) advance(d time.Duration) {
	m.must(postgres.MoveClock(m.ctx, m.pool, d))
	m.stripe.call(http.MethodPost, "/_sim/clock", "advance="+d.String(), nil)
}

// noteStripeError adds a failed Stripe request to the history. Any other error fails the test.
func (m *machine) noteStripeError(err error) {
	if _, ok := errors.AsType[*oncestripe.Error](err); !ok {
		m.must(err)
	}
	m.note("%v", err)
}

func (m *machine) must(err error) { m.expect(err == nil, "unexpected error: %v", err) }

func (m *machine) exec(sql string, args ...any) {
	_, err := m.pool.Exec(m.ctx, sql, args...)
	m.must(err)
}

func query[T any](m *machine, sql string, args ...any) []T {
	rows, _ := m.pool.Query(m.ctx, sql, args...)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[T])
	m.must(err)
	return all
}

// pickID returns one of the IDs that a query selects, if there are any.
func (m *machine) pickID(sql string, args ...any) (string, bool) {
	rows := query[struct{ ID string }](m, sql, args...)
	if len(rows) == 0 {
		return "", false
	}
	return pick(m, rows).ID, true
}
