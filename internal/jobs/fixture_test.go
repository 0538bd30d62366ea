package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceriver"
	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/reconcile"
	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
	"shop/internal/platform/mail"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/webhooks"
)

const (
	visa         = "pm_card_visa"
	declinedCard = "pm_card_visa_chargeDeclined"
	threeDSCard  = "pm_card_threeDSecure2Required"
)

func TestMain(m *testing.M) {
	fault.Enable(nil)
	m.Run()
}

// fixture is the path from order to receipt, on PostgreSQL and the simulators. Most tests run jobs synchronously
// with drain. Those that need River call start.
type fixture struct {
	*Worker
	t                   *testing.T
	ctx                 context.Context
	pool                *pgxpool.Pool
	ops                 *once.Client
	orders              *orders.Store
	relay               *outbox.Relay
	gateway             *stripe.Gateway
	stripeURL, inboxURL string

	installationID string
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	pool := dbtest.New(t)
	log := slog.New(slog.DiscardHandler)
	f := &fixture{t: t, ctx: t.Context(), pool: pool, orders: orders.NewStore(pool), stripeURL: simtest.Stripe(t)}
	require.NoError(t, f.orders.Seed(f.ctx, "usd"))
	inst, err := installation.Load(f.ctx, pool)
	require.NoError(t, err)
	f.installationID = inst.ID
	f.ops = once.NewClient(pool, &once.Config{
		Owner: "test", LeaseTTL: time.Minute, Logger: log,
		Hooks: fault.Hooks,
	})
	f.gateway = stripe.NewGateway(stripe.Config{
		SecretKey: "sk_test_jobs", BaseURL: f.stripeURL, Timeout: 30 * time.Second, Installation: inst.ID,
	})

	const from = "Once <orders@once.example>"
	var smtpAddr string
	f.inboxURL, smtpAddr = simtest.Inbox(t)
	transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + smtpAddr, From: from})
	require.NoError(t, err)
	sender := receipts.NewSender(transport, from, inst)

	queue, err := NewQueue(pool, f.ops, log)
	require.NoError(t, err)
	f.relay = outbox.NewRelay(pool, queue.Dispatch, outbox.RelayOptions{Log: log})
	f.Worker, err = NewWorker(f.ctx, queue, Services{
		Payments: payments.NewService(payments.Config{
			Pool: pool, Ops: f.ops, Orders: f.orders, Gateway: f.gateway, Log: log,
		}),
		Events:     payments.NewEvents(pool, f.ops, inst, log),
		Monitor:    verify.NewMonitor(verify.Sources{Pool: pool, Provider: f.gateway}, time.Hour, 7*24*time.Hour, log),
		Reconciler: reconcile.New(pool, f.ops, f.gateway, inst, log),
		Receipts:   receipts.NewService(pool, f.orders, sender, receipts.Config{ShopURL: "http://shop.example"}),
		Webhooks:   webhooks.NewService(pool, webhooks.Config{Guard: webhooks.NewGuard(nil), Sender: sender, Log: log}),
	}, Config{Wake: f.relay.Wake})
	require.NoError(t, err)
	return f
}

// start runs the worker and the relay until the test ends, or until ctx is done.
func (f *fixture) start(ctx context.Context) (wait func()) {
	var wg sync.WaitGroup
	wg.Go(func() { assert.NoError(f.t, f.Run(ctx)) })
	wg.Go(func() { f.relay.Run(ctx) })
	f.t.Cleanup(wg.Wait)
	return wg.Wait
}

// runJobs dispatches messages and runs jobs on the calling goroutine until none is left or one fails.
// It deletes each job first, so a crash loses the job.
func (f *fixture) runJobs(ctx context.Context) error {
	for {
		if _, err := f.relay.RunOnce(ctx); err != nil {
			return err
		}

		var op river.Job[onceriver.Args]
		var syncJob river.Job[syncArgs]
		err := f.pool.QueryRow(ctx, `
			DELETE FROM river_job
			WHERE id = (SELECT min(id) FROM river_job)
			RETURNING args, args`).Scan(&op.Args, &syncJob.Args)
		switch {
		case errors.Is(err, pgx.ErrNoRows):
			return nil
		case op.Args.Key != "":
			err = onceriver.NewWorker(f.ops).Work(ctx, &op)
		case err == nil:
			err = f.runSync(ctx, &syncJob)
		}
		if err != nil {
			return err
		}
	}
}

func (f *fixture) drain() {
	f.t.Helper()
	require.NoError(f.t, f.runJobs(f.ctx))
}

func (f *fixture) dispatch() {
	_, err := f.relay.RunOnce(f.ctx)
	require.NoError(f.t, err)
}

func (f *fixture) sweep() {
	_, err := f.ops.Sweep(f.ctx)
	require.NoError(f.t, err)
}

// makeOverdue expires every lease and makes every retry due.
const makeOverdue = `UPDATE operations SET due_at = clock_timestamp() WHERE due_at IS NOT NULL`

// unfinished counts the messages and operations that still need work.
const unfinished = `(
	SELECT FROM outbox_messages WHERE dispatched_at IS NULL
	UNION ALL
	SELECT FROM operations WHERE state <> 'done') unfinished`

func orderRequest(email string, method payments.Method) orders.Request {
	method.ShopURL = "http://shop.example"
	payment, _ := json.Marshal(method)
	return orders.Request{
		PublicID: "ord_" + orders.NewToken(), Merchant: orders.DefaultMerchant, Payment: payment,
		Buyer: orders.Buyer{Email: email, Name: "Ada"},
		Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}},
	}
}

func (f *fixture) place(card string) orders.Order {
	return f.placeWith(payments.Method{PaymentMethod: card})
}

func (f *fixture) placeWith(method payments.Method) (order orders.Order) {
	f.inTx(func(tx pgx.Tx) (err error) {
		order, err = f.orders.Place(f.ctx, tx, orderRequest("ada@example.com", method))
		return err
	})
	return order
}

// request calls a function such as payments.RequestRefund in a transaction.
func request[R, T any](
	f *fixture, fn func(context.Context, pgx.Tx, *once.Client, R) (T, bool, error), params R,
) error {
	return postgres.InTx(f.ctx, f.pool, func(tx pgx.Tx) error {
		_, _, err := fn(f.ctx, tx, f.ops, params)
		return err
	})
}

func (f *fixture) lastCharge(order orders.Order) once.Operation {
	last, _, err := payments.LastCharge(f.ctx, f.pool, order.ID)
	require.NoError(f.t, err)
	op, err := f.ops.Get(f.ctx, last.OpKey)
	require.NoError(f.t, err)
	return op
}

func (f *fixture) publish(topic outbox.Topic, payload any) {
	f.inTx(func(tx pgx.Tx) error { return outbox.Append(f.ctx, tx, topic, "test", "1", payload) })
}

func (f *fixture) inTx(fn func(pgx.Tx) error) {
	f.t.Helper()
	require.NoError(f.t, postgres.InTx(f.ctx, f.pool, fn))
}

func (f *fixture) exec(sql string, args ...any) {
	f.t.Helper()
	_, err := f.pool.Exec(f.ctx, sql, args...)
	require.NoError(f.t, err)
}

func (f *fixture) count(from string, args ...any) (n int) {
	f.t.Helper()
	require.NoError(f.t, f.pool.QueryRow(f.ctx, `SELECT count(*) FROM `+from, args...).Scan(&n))
	return n
}

func (f *fixture) requireRows(want int, from string, args ...any) {
	f.t.Helper()
	require.Equal(f.t, want, f.count(from, args...), from)
}

func (f *fixture) awaitRows(want int, from string) {
	f.t.Helper()
	require.Eventually(f.t, func() bool { return f.count(from) == want }, time.Minute, 20*time.Millisecond, from)
}

// call sends JSON to a simulator and decodes the response into result, if that is not nil.
func (f *fixture) call(method, url, body string, result any) {
	f.t.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	require.NoError(f.t, err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	require.NoError(f.t, err)
	defer resp.Body.Close()

	require.Less(f.t, resp.StatusCode, 300)
	if result != nil {
		require.NoError(f.t, json.NewDecoder(resp.Body).Decode(result))
	}
}

type totals struct{ charges, emails int }

// requireEffects compares the simulators' records with want, and checks the invariants.
func (f *fixture) requireEffects(want totals) {
	f.t.Helper()
	var records struct {
		Accounts []struct{ Charges []struct{} }
		Messages []struct{}
	}
	f.call("GET", f.stripeURL+"/_sim/ledger", "", &records)
	f.call("GET", f.inboxURL+"/api/messages", "", &records)

	got := totals{emails: len(records.Messages)}
	for _, account := range records.Accounts {
		got.charges += len(account.Charges)
	}
	require.Equal(f.t, want, got)
	f.requireInvariants()
}

func (f *fixture) requireInvariants() {
	f.t.Helper()
	report, err := verify.Run(f.ctx, verify.Sources{
		Pool: f.pool, Provider: f.gateway, InboxURL: f.inboxURL,
		Simulator: verify.Simulator{URL: f.stripeURL, Account: "jobs"},
	})
	require.NoError(f.t, err)
	require.NoError(f.t, report.Err(), "%+v", report.Violated())
}

// onPoint is a fault.Source that calls do the first time that a point is reached.
type onPoint struct {
	name string
	do   func() error
	used atomic.Bool
}

func (p *onPoint) Take(_ context.Context, name string) (fault.Fault, bool) {
	return fault.Fault{Do: p.do}, name == p.name && !p.used.Swap(true)
}

func (f *fixture) at(point string, do func() error) context.Context {
	return fault.With(f.ctx, &onPoint{name: point, do: do})
}
