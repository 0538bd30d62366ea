package jobs_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/jobs"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/webhooks"
)

var quiet = slog.New(slog.NewTextHandler(io.Discard, nil))

// shop is the whole chain from order to receipt in one process: real
// PostgreSQL, River, HTTP and SMTP.
type shop struct {
	t             *testing.T
	pool          *pgxpool.Pool
	orders        *orders.Store
	ops           *operations.Store
	relay         *outbox.Relay
	sweeper       *jobs.Sweeper
	dispatcher    *jobs.Dispatcher
	client        *river.Client[pgx.Tx]
	gateway       *payments.Gateway
	events        *payments.Events
	reconciler    *payments.Reconciler
	mailer        receipts.Mailer
	calendar      jobs.Calendar
	limits        jobs.Config
	name          string // of the store, in the names of its letters
	stripe, inbox string
}

func newShop(t *testing.T) *shop {
	t.Helper()
	return newShopOn(t, dbtest.New(t))
}

func newShopOn(t *testing.T, pool *pgxpool.Pool) *shop {
	t.Helper()
	ctx := context.Background()
	s := &shop{t: t, pool: pool, calendar: jobs.Calendar{ExpireAfter: 72 * time.Hour},
		limits: jobs.Config{Workers: 8, Timeout: time.Minute, Rescue: 5 * time.Minute}}
	s.orders = orders.NewStore(s.pool)
	require.NoError(t, s.orders.Seed(ctx, "usd"))
	s.ops = operations.NewStore(s.pool, operations.Options{Owner: "worker/1", TTL: 15 * time.Second})

	s.stripe = simtest.Stripe(t)

	var smtpAddr string
	s.inbox, smtpAddr = simtest.Inbox(t)

	inserter, err := jobs.NewInserter(s.pool, quiet)
	require.NoError(t, err)
	s.dispatcher = jobs.NewDispatcher(s.ops, inserter)
	s.relay = outbox.NewRelay(s.pool, s.dispatcher.Dispatch, 0, quiet)
	s.sweeper = jobs.NewSweeper(s.ops, s.dispatcher, quiet)

	s.mailer, err = receipts.NewSMTP("smtp://"+smtpAddr, "Once <orders@once.example>")
	require.NoError(t, err)
	s.gateway = payments.NewGateway(payments.GatewayConfig{SecretKey: "sk_test_journey", BaseURL: s.stripe, Timeout: 5 * time.Second})
	s.events = payments.NewEvents(s.pool, s.ops, quiet)
	s.reconciler = payments.NewReconciler(s.pool, s.ops, s.gateway, quiet)
	s.client = newWorker(t, s)
	return s
}

// newShopByResend is a shop whose letters leave by HTTP with idempotency keys.
func newShopByResend(t *testing.T) *shop {
	t.Helper()
	s := newShop(t)
	api, err := receipts.NewResendAPI("re_test", s.inbox, "Once <orders@once.example>")
	require.NoError(t, err)
	s.mailer = api
	s.client = newWorker(t, s)
	return s
}

// reminder plans by the calendar of the shop, as every worker process does.
func (s *shop) reminder() *jobs.Reminder {
	return jobs.NewReminder(s.pool, s.orders, s.ops, s.dispatcher, s.calendar, quiet)
}

// newWorker is another worker process of the shop.
func newWorker(t *testing.T, s *shop) *river.Client[pgx.Tx] {
	t.Helper()
	limits := s.limits
	limits.Wake = s.relay.Wake
	client, err := jobs.NewWorker(s.pool, limits,
		jobs.Services{Payments: payments.NewService(s.ops, s.orders, s.gateway, payments.Policy{}, quiet),
			Refunds: payments.NewRefunds(s.pool, s.ops, s.gateway, payments.Policy{}, quiet), Events: s.events,
			Holds:      payments.NewHolds(s.pool, s.ops, s.orders, s.gateway, payments.Policy{}, quiet),
			Disputes:   payments.NewDisputes(s.pool, s.ops, s.gateway, quiet),
			Reconciler: s.reconciler,
			Webhooks:   webhooks.NewService(s.pool, s.ops, webhooks.NewGuard(nil), quiet), Notices: webhooks.NewNotices(s.pool, s.ops, s.mailer, quiet),
			Receipts: receipts.NewService(s.ops, s.orders, s.mailer, receipts.Config{ShopURL: "http://shop.example", Store: s.name,
				From: "Once <orders@once.example>", Zone: s.calendar.Zone, Now: s.calendar.Now}, quiet),
			Tidier:   jobs.NewTidier(s.pool, s.orders, s.ops, auth.NewStore(s.pool), jobs.TidyTimes{ExpireAfter: s.calendar.ExpireAfter}, quiet),
			Reminder: s.reminder()}, quiet)
	require.NoError(t, err)
	return client
}

// run starts worker, relay and sweeper until the test ends.
func (s *shop) run() {
	s.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	require.NoError(s.t, s.client.Start(ctx))
	var wg sync.WaitGroup
	wg.Go(func() { s.relay.Run(ctx) })
	wg.Go(func() { s.sweeper.Run(ctx) })
	wg.Go(func() { jobs.NewRescuer(s.pool, s.client, s.ops.TTL(), s.limits.Timeout, quiet).Run(ctx) })
	s.t.Cleanup(func() {
		stopCtx, stop := context.WithTimeout(context.Background(), 20*time.Second)
		defer stop()
		require.NoError(s.t, s.client.Stop(stopCtx))
		cancel()
		wg.Wait()
	})
}

func (s *shop) place(email, method string) orders.Order {
	s.t.Helper()
	ctx := context.Background()
	payment, err := json.Marshal(payments.Method{PaymentMethod: method, ShopURL: "http://shop.example"})
	require.NoError(s.t, err)
	var order orders.Order
	require.NoError(s.t, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) (err error) {
		order, err = s.orders.PlaceRequest(ctx, tx, orders.Request{Buyer: orders.Buyer{Email: email, Name: "Ada"},
			Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}}, Payment: payment})
		return err
	}))
	s.relay.Wake()
	return order
}

// settled waits until nothing is left to do.
func (s *shop) settled() {
	s.t.Helper()
	require.Eventually(s.t, func() bool {
		var open int
		err := s.pool.QueryRow(context.Background(), `SELECT (SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL)
			+ (SELECT count(*) FROM operations WHERE state IN ('pending', 'running', 'waiting'))
			+ (SELECT count(*) FROM river_job WHERE state NOT IN ('completed', 'discarded', 'cancelled'))`).Scan(&open)
		return err == nil && open == 0
	}, 60*time.Second, 20*time.Millisecond)
}

func (s *shop) count(sql string, args ...any) (n int) {
	s.t.Helper()
	require.NoError(s.t, s.pool.QueryRow(context.Background(), sql, args...).Scan(&n))
	return n
}

func (s *shop) getJSON(url string, into any) {
	s.t.Helper()
	resp, err := http.Get(url)
	require.NoError(s.t, err)
	defer resp.Body.Close()
	require.NoError(s.t, json.NewDecoder(resp.Body).Decode(into))
}

func (s *shop) postJSON(url string, what any) {
	s.t.Helper()
	body, err := json.Marshal(what)
	require.NoError(s.t, err)
	resp, err := http.Post(url, "application/json", bytes.NewReader(body))
	require.NoError(s.t, err)
	require.NoError(s.t, resp.Body.Close())
	require.Less(s.t, resp.StatusCode, 300)
}

// remove sends a DELETE to a simulator.
func (s *shop) remove(url string) {
	s.t.Helper()
	req, err := http.NewRequest(http.MethodDelete, url, nil)
	require.NoError(s.t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(s.t, err)
	require.NoError(s.t, resp.Body.Close())
	require.Less(s.t, resp.StatusCode, 300)
}

// requireInvariants asks the checks of shop verify, from outside.
func (s *shop) requireInvariants() verify.Report {
	s.t.Helper()
	report, err := verify.Run(context.Background(), verify.Sources{Pool: s.pool, Provider: s.gateway,
		Simulator: verify.Simulator{URL: s.stripe, Account: "journey"}, InboxURL: s.inbox})
	require.NoError(s.t, err)
	require.NoError(s.t, report.Err(), "%+v", report.Broken())
	return report
}

// mails returns the Message-IDs that reached an address.
func (s *shop) mails(to string) (ids []string) {
	s.t.Helper()
	var body struct {
		Messages []struct {
			MessageID string `json:"message_id"`
		} `json:"messages"`
	}
	s.getJSON(s.inbox+"/api/messages?to="+to, &body)
	for _, m := range body.Messages {
		ids = append(ids, m.MessageID)
	}
	return ids
}

func (s *shop) charges() (n int) {
	s.t.Helper()
	var body struct {
		Accounts []struct {
			Charges []struct{} `json:"charges"`
		} `json:"accounts"`
	}
	s.getJSON(s.stripe+"/_sim/ledger", &body)
	for _, a := range body.Accounts {
		n += len(a.Charges)
	}
	return n
}

func TestOrdersBecomeChargesAndReceiptsOnce(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	const n = 30
	for i := range n {
		s.place(fmt.Sprintf("ada%d@example.com", i), "pm_card_visa")
	}
	s.settled()
	require.Equal(t, n, s.count(`SELECT count(*) FROM orders WHERE state = 'paid'`))
	require.Equal(t, n, s.count(`SELECT count(*) FROM payments`))
	require.Equal(t, n, s.count(`SELECT count(*) FROM receipts`))
	require.Equal(t, n, s.charges())
	for i := range n {
		ids := s.mails(fmt.Sprintf("ada%d@example.com", i))
		require.Len(t, ids, 1)
		require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE kind = 'receipt-email' AND $1 = op_key || '@once.example'`, ids[0]),
			"the Message-ID is derived from the operation")
	}
}

// docs/peers.md rows 79 and 94: jobs that are delivered again, rescued or retried
// from outside have no second effect.
func TestRows79_94_RunningEveryJobAgainHasNoEffect(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	for range 5 {
		s.place("ada@example.com", "pm_card_visa")
	}
	s.settled()
	ctx := context.Background()
	// One for each operation: on a slow machine the sweeper may have queued another.
	rows, err := s.pool.Query(ctx, `SELECT min(id) FROM river_job WHERE state = 'completed' AND NOT metadata ? 'periodic' GROUP BY args ->> 'op_key'`)
	require.NoError(t, err)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	require.NoError(t, err)
	require.Len(t, ids, 10)
	replays := s.count(`SELECT sum(replays) FROM operations`)
	for _, id := range ids {
		_, err := s.client.JobRetry(ctx, id)
		require.NoError(t, err)
	}
	s.settled()
	require.Equal(t, replays+10, s.count(`SELECT sum(replays) FROM operations`))
	require.Equal(t, 5, s.charges())
	require.Len(t, s.mails("ada@example.com"), 5)
	require.Equal(t, 5, s.count(`SELECT count(*) FROM payments`))
}

// docs/peers.md row 70: a message that is dispatched twice leads to the same
// operation, so nothing happens twice.
func TestRow70_DispatchingEveryMessageAgainHasNoEffect(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	s.place("ada@example.com", "pm_card_visa")
	s.settled()
	_, err := s.pool.Exec(context.Background(), `UPDATE outbox_messages SET dispatched_at = NULL`)
	require.NoError(t, err)
	s.relay.Wake()
	s.settled()
	require.Equal(t, 1, s.charges())
	require.Len(t, s.mails("ada@example.com"), 1)
	require.Equal(t, 2, s.count(`SELECT count(*) FROM operation_events WHERE type = 'replayed' AND source = 'relay'`), "the page of replays says how they came")
}

// A worker took the lease and died, its job is "running" in River for ever: the
// sweeper sends the operation round again and another worker finishes it.
func TestTheSweeperRecoversWhatADeadWorkerHeld(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	s.place("ada@example.com", "pm_card_visa")
	_, err := s.relay.RunOnce(ctx)
	require.NoError(t, err)
	ops, err := s.ops.List(ctx, operations.Filter{Limit: 10})
	require.NoError(t, err)
	require.Len(t, ops, 1)
	dead := operations.NewStore(s.pool, operations.Options{Owner: "worker/dead", TTL: time.Minute})
	lease, _, err := dead.Claim(ctx, ops[0].Intent(), operations.ClaimOptions{Outside: true})
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `UPDATE river_job SET state = 'running', attempt = 1, attempted_at = now(), attempted_by = '{dead}'`)
	require.NoError(t, err)
	_, err = s.pool.Exec(ctx, `UPDATE operations SET lease_until = clock_timestamp() - interval '1 minute'`)
	require.NoError(t, err)
	n, err := s.sweeper.RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, 1, n)
	s.run()
	require.Eventually(t, func() bool { return s.count(`SELECT count(*) FROM receipts`) == 1 }, 60*time.Second, 20*time.Millisecond)
	require.Equal(t, 1, s.charges())
	require.ErrorIs(t, dead.Heartbeat(ctx, lease), operations.ErrLeaseLost)
}

func TestAnUnknownTopicStaysPendingAndIsSeen(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	require.NoError(t, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return outbox.Append(ctx, tx, "order.teleported", "order", "1", nil) }))
	_, err := s.relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, 1, s.count(`SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL AND last_error LIKE '%order.teleported%'`))
}

// docs/peers.md row 92: a worker that is told to stop finishes what it has begun.
func TestRow92_StoppingFinishesWhatHasBegun(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.postJSON(s.stripe+"/_sim/faults", map[string]any{"kind": "slow", "delay_ms": 700, "count": 1, "match": map[string]string{"endpoint": "POST /v1/payment_intents"}})
	ctx := context.Background()
	require.NoError(t, s.client.Start(ctx))
	s.place("ada@example.com", "pm_card_visa")
	_, err := s.relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Eventually(t, func() bool { return s.count(`SELECT count(*) FROM operations WHERE state = 'running'`) == 1 }, 20*time.Second, 5*time.Millisecond)
	stopCtx, stop := context.WithTimeout(ctx, 20*time.Second)
	defer stop()
	require.NoError(t, s.client.Stop(stopCtx))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM orders WHERE state = 'paid'`))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE kind = 'charge' AND claims = 1 AND outcome = 'succeeded'`))
}

// Whatever somebody does on River's own page, no effect happens twice and none is lost.
func TestRow94_ThePageOfJobsDoublesNothing(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	order := s.place("ada@example.com", "pm_card_visa")
	s.settled()
	require.Equal(t, 1, s.charges())

	inserter, err := jobs.NewInserter(s.pool, quiet)
	require.NoError(t, err)
	board, err := jobs.NewBoard(inserter, "/admin/jobs", quiet)
	require.NoError(t, err)
	ctx := context.Background()
	server := httptest.NewServer(board)
	t.Cleanup(server.Close)
	page, err := http.Get(server.URL + "/admin/jobs/")
	require.NoError(t, err)
	html, err := io.ReadAll(page.Body)
	require.NoError(t, err)
	require.NoError(t, page.Body.Close())
	require.Contains(t, string(html), `src="/admin/jobs/assets/`, "its pages are embedded in the module")

	var ids []string
	rows, err := s.pool.Query(ctx, `SELECT id::text FROM river_job WHERE kind IN ('charge_order', 'send_receipt') AND state = 'completed'`)
	require.NoError(t, err)
	ids, err = pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(ids), 2)
	for range 2 {
		before := s.count(`SELECT sum(attempt) FROM river_job WHERE id::text = ANY($1)`, ids)
		s.postJSON(server.URL+"/admin/jobs/api/jobs/retry", map[string]any{"ids": ids})
		require.Eventually(t, func() bool {
			return s.count(`SELECT sum(attempt) FROM river_job WHERE id::text = ANY($1)`, ids) >= before+len(ids)
		}, time.Minute, 20*time.Millisecond, "the jobs do run again")
		s.settled()
	}
	require.Equal(t, 1, s.charges())
	require.Len(t, s.mails("ada@example.com"), 1)
	require.GreaterOrEqual(t, s.count(`SELECT sum(replays) FROM operations WHERE subject_id = $1`, fmt.Sprint(order.ID)), 4, "each time it was answered from the stored result")

	// Deleting finished jobs forgets nothing that matters.
	s.postJSON(server.URL+"/admin/jobs/api/jobs/delete", map[string]any{"ids": ids})
	require.Zero(t, s.count(`SELECT count(*) FROM river_job WHERE id::text = ANY($1)`, ids))
	s.place("bob@example.com", "pm_card_visa")
	s.settled()
	require.Equal(t, 2, s.charges())
	s.requireInvariants()
}
