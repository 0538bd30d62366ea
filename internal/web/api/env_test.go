package api_test

import (
	"bytes"
	"context"
	"log/slog"
	"net/http/httptest"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/jobs"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
	"shop/internal/platform/mail"
	"shop/internal/platform/secrets"
	"shop/internal/receipts"
	"shop/internal/web"
	"shop/internal/web/api"
	"shop/internal/web/api/apitest"
	"shop/internal/web/live"
	"shop/internal/webhooks"
)

// API keys of two merchants.
const (
	defaultKey = "shop_default"
	otherKey   = "shop_other"
)

var (
	discardLog = slog.New(slog.DiscardHandler)
	admin      = auth.Actor{ID: auth.CommandLine, Name: "ada", Role: auth.Admin}
)

// env runs the API with PostgreSQL, a worker and the Stripe and mail simulators. Every response is validated
// against openapi.json.
type env struct {
	t       *testing.T
	options options
	pool    *pgxpool.Pool
	orders  *orders.Store
	ops     *once.Client
	auth    *auth.Store
	relay   *outbox.Relay
	guard   webhooks.Guard
	box     *secrets.Box
	gateway *stripe.Gateway
	inst    installation.Installation

	url, stripe, inbox string // base URLs
	stopWorker         func()
}

type options struct {
	pool         *pgxpool.Pool // default: a new database
	limits       api.Limits
	keyWait      time.Duration
	writeTimeout time.Duration
	noWorker     bool // start neither the worker nor the relay
	publicOnly   bool // block webhooks to loopback addresses, as in production
}

func newEnv(t *testing.T, o options) *env {
	t.Helper()
	ctx := t.Context()
	e := &env{t: t, pool: o.pool, options: o}
	if e.pool == nil {
		e.pool = dbtest.New(t)
	}
	if !o.publicOnly {
		e.guard = webhooks.NewGuard([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")})
	} else {
		e.guard = webhooks.NewGuard(nil)
	}
	var err error
	e.box, err = secrets.NewBox(bytes.Repeat([]byte("k"), secrets.KeySize))
	require.NoError(t, err)
	e.orders, e.auth = orders.NewStore(e.pool), auth.NewStore(e.pool)
	e.ops = once.NewClient(e.pool, &once.Config{
		Owner: "web/1", Logger: discardLog, LeaseTTL: 15 * time.Second,
		Hooks: fault.Hooks,
	})
	require.NoError(t, e.orders.Seed(ctx, "usd"))
	require.NoError(t, e.auth.AddKey(ctx, defaultKey, orders.DefaultMerchant))
	require.NoError(t, e.auth.AddKey(ctx, otherKey, "other"))

	e.stripe = simtest.Stripe(t)
	e.inst, err = installation.Load(ctx, e.pool)
	require.NoError(t, err)
	e.gateway = stripe.NewGateway(stripe.Config{
		Installation: e.inst.ID, SecretKey: "sk_test_api", BaseURL: e.stripe, Timeout: 5 * time.Second,
	})

	queue, err := jobs.NewQueue(e.pool, e.ops, discardLog)
	require.NoError(t, err)
	e.relay = outbox.NewRelay(e.pool, queue.Dispatch, outbox.RelayOptions{Log: discardLog})
	e.serve()
	if !o.noWorker {
		e.startWorker(queue)
	}
	return e
}

// serve starts a server with its own in-memory state and directs later requests to it.
func (e *env) serve() {
	e.t.Helper()
	o := e.options
	feed := live.NewHub(e.pool, live.Options{Log: discardLog})
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { feed.Run(ctx) })

	server := httptest.NewUnstartedServer(nil)
	e.url = "http://" + server.Listener.Addr().String()
	handler, err := web.Handler(web.Config{
		ShopURL: e.url, APILimits: o.limits, IdempotencyWait: o.keyWait,
		Installation: e.inst, Guard: e.guard, Box: e.box,
	}, web.Deps{
		Pool: e.pool, Orders: e.orders, Ops: e.ops, Auth: e.auth, Feed: feed, Log: discardLog,
		Events: payments.NewEvents(e.pool, e.ops, e.inst, discardLog), Gateway: e.gateway, Wake: e.relay.Wake,
	})
	require.NoError(e.t, err)
	server.Config.Handler, server.Config.WriteTimeout = apitest.ValidateResponses(e.t, handler), o.writeTimeout
	server.Start()
	e.t.Cleanup(func() { server.Close(); cancel(); wg.Wait() })
}

func (e *env) startWorker(queue *jobs.Queue) {
	const from = "Once <orders@once.example>"
	var smtpAddr string
	e.inbox, smtpAddr = simtest.Inbox(e.t)
	transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + smtpAddr, From: from})
	require.NoError(e.t, err)
	sender := receipts.NewSender(transport, from, e.inst)
	worker, err := jobs.NewWorker(e.t.Context(), queue, jobs.Services{
		Payments: payments.NewService(
			payments.Config{Pool: e.pool, Ops: e.ops, Orders: e.orders, Gateway: e.gateway, Log: discardLog}),
		Receipts: receipts.NewService(e.pool, e.orders, sender, receipts.Config{ShopURL: e.url}),
		Webhooks: webhooks.NewService(e.pool,
			webhooks.Config{Guard: e.guard, Box: e.box, Sender: sender, Log: discardLog}),
	}, jobs.Config{Workers: 4, Wake: e.relay.Wake, DisablePeriodic: true})
	require.NoError(e.t, err)

	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { e.relay.Run(ctx) })
	wg.Go(func() { assert.NoError(e.t, worker.Run(ctx)) })
	e.stopWorker = func() { cancel(); wg.Wait() }
	e.t.Cleanup(e.stopWorker)
}

func (e *env) runRelay() {
	e.t.Helper()
	_, err := e.relay.RunOnce(e.t.Context())
	require.NoError(e.t, err)
}

func (e *env) exec(sql string, args ...any) {
	e.t.Helper()
	_, err := e.pool.Exec(e.t.Context(), sql, args...)
	require.NoError(e.t, err)
}

func (e *env) count(sql string, args ...any) (n int) {
	e.t.Helper()
	require.NoError(e.t, e.pool.QueryRow(context.Background(), sql, args...).Scan(&n))
	return n
}

func (e *env) waitFor(condition func() bool) {
	e.t.Helper()
	require.Eventually(e.t, condition, time.Minute, 10*time.Millisecond)
}

func (e *env) waitForCount(want int, sql string) {
	e.t.Helper()
	e.waitFor(func() bool { return e.count(sql) == want })
}
