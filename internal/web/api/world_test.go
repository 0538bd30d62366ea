package api_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/idempotency"
	"shop/internal/jobs"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/secrets"
	"shop/internal/receipts"
	"shop/internal/web"
	"shop/internal/web/api"
	"shop/internal/web/api/apitest"
	"shop/internal/web/storefront"
	"shop/internal/webhooks"
)

var quiet = slog.New(slog.NewTextHandler(io.Discard, nil))

// good is an order that can be placed.
const good = `{"email":"ada@example.com","name":"Ada","lines":[{"sku":"enamel-mug","quantity":2}],"payment_method":"pm_card_visa"}`

// world is the shop behind its API: real PostgreSQL, River, the local Stripe,
// HTTP and SMTP.
type world struct {
	t      testing.TB
	pool   *pgxpool.Pool
	orders *orders.Store
	ops    *operations.Store
	access *auth.Store
	relay  *outbox.Relay
	url    string
	stripe string
	inbox  string
	stop   func() // ends the worker; what is asked for from then on stays asked for
	guard  webhooks.Guard
	box    *secrets.Box

	options options
	gateway *payments.Gateway

	waitTimeouts atomic.Int64
}

// options of a world.
type options struct {
	pool   *pgxpool.Pool // a database of the caller's
	limits api.Limits
	times  idempotency.Times
	still  bool          // no worker: what was asked for stays asked for
	public bool          // webhooks reach nothing on this machine, as outside of tests
	write  time.Duration // the server's write timeout; 0 is none
}

func newWorld(t testing.TB, o options) *world {
	t.Helper()
	ctx := context.Background()
	w := &world{t: t, pool: o.pool, options: o}
	if w.pool == nil {
		w.pool = dbtest.New(t)
	}
	if !o.public {
		w.guard = webhooks.NewGuard([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")})
	} else {
		w.guard = webhooks.NewGuard(nil)
	}
	var err error
	w.box, err = secrets.NewBox(bytes.Repeat([]byte("k"), secrets.KeySize))
	require.NoError(t, err)
	w.orders, w.access = orders.NewStore(w.pool), auth.NewStore(w.pool)
	w.ops = operations.NewStore(w.pool, operations.Options{Owner: "web/1", TTL: 15 * time.Second})
	require.NoError(t, w.orders.Seed(ctx, "usd"))
	require.NoError(t, w.access.AddKey(ctx, "shop_house", orders.House))
	require.NoError(t, w.access.AddKey(ctx, "shop_other", "other"))

	w.stripe = simtest.Stripe(t)
	w.gateway = payments.NewGateway(payments.GatewayConfig{SecretKey: "sk_test_api", BaseURL: w.stripe, Timeout: 5 * time.Second})

	inserter, err := jobs.NewInserter(w.pool, quiet)
	require.NoError(t, err)
	w.relay = outbox.NewRelay(w.pool, jobs.NewDispatcher(w.ops, inserter).Dispatch, 0, quiet)
	w.serve()
	if !o.still {
		w.work(w.gateway)
	}
	return w
}

// serve starts a web server and has all that follows ask it. It is a process of
// its own: what another keeps at hand it has to look up.
func (w *world) serve() {
	w.t.Helper()
	o := w.options
	feed := storefront.NewFeed(w.ops, quiet)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { feed.Run(ctx) })
	server := httptest.NewUnstartedServer(nil)
	w.url = "http://" + server.Listener.Addr().String()
	handler, err := web.Handler(web.Config{ShopURL: w.url, APILimits: o.limits, RequestTimes: o.times, Guard: w.guard, Box: w.box},
		web.Deps{Pool: w.pool, Orders: w.orders, Ops: w.ops, Access: w.access, Feed: feed, Log: quiet,
			Events: payments.NewEvents(w.pool, w.ops, quiet), Gateway: w.gateway, Wake: w.relay.Wake,
			OnWaitTimeout: func() { w.waitTimeouts.Add(1) }})
	require.NoError(w.t, err)
	server.Config.Handler, server.Config.WriteTimeout = apitest.Described(w.t, handler), o.write
	server.Start()
	w.t.Cleanup(func() { server.Close(); cancel(); wg.Wait() })
}

// work starts a worker, a relay and a sweeper.
func (w *world) work(gateway *payments.Gateway) {
	t := w.t
	t.Helper()
	var smtpAddr string
	w.inbox, smtpAddr = simtest.Inbox(t)
	mailer, err := receipts.NewSMTP("smtp://"+smtpAddr, "Once <orders@once.example>")
	require.NoError(t, err)
	inserter, err := jobs.NewInserter(w.pool, quiet)
	require.NoError(t, err)
	client, err := jobs.NewWorker(w.pool, jobs.Config{Workers: 4, Timeout: time.Minute, Rescue: 5 * time.Minute, Wake: w.relay.Wake},
		jobs.Services{Payments: payments.NewService(w.ops, w.orders, gateway, payments.Policy{}, quiet),
			Refunds: payments.NewRefunds(w.pool, w.ops, gateway, payments.Policy{}, quiet), Events: payments.NewEvents(w.pool, w.ops, quiet),
			Holds:      payments.NewHolds(w.pool, w.ops, w.orders, gateway, payments.Policy{}, quiet),
			Reconciler: payments.NewReconciler(w.pool, w.ops, gateway, quiet),
			Receipts:   receipts.NewService(w.ops, w.orders, mailer, receipts.Config{ShopURL: w.url, From: "Once <orders@once.example>"}, quiet),
			Webhooks:   webhooks.NewService(w.pool, w.ops, w.guard, quiet).WithBox(w.box), Notices: webhooks.NewNotices(w.pool, w.ops, mailer, quiet),
			Tidier:   jobs.NewTidier(w.pool, w.orders, w.ops, w.access, jobs.TidyTimes{ExpireAfter: 72 * time.Hour}, quiet),
			Reminder: jobs.NewReminder(w.pool, w.orders, w.ops, jobs.NewDispatcher(w.ops, inserter), jobs.Calendar{ExpireAfter: 72 * time.Hour}, quiet)}, quiet)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	require.NoError(t, client.Start(ctx))
	var wg sync.WaitGroup
	wg.Go(func() { w.relay.Run(ctx) })
	w.stop = sync.OnceFunc(func() {
		stopCtx, stop := context.WithTimeout(context.Background(), 20*time.Second)
		defer stop()
		require.NoError(t, client.Stop(stopCtx))
		cancel()
		wg.Wait()
	})
	t.Cleanup(w.stop)
}

// reply is an answer of the API.
type reply struct {
	status int
	header http.Header
	raw    string
}

// member returns a member of the body by its path, such as "data.0.id".
func (r reply) json(t testing.TB) (out map[string]any) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(r.raw), &out), r.raw)
	return out
}

func (r reply) text(t testing.TB, member string) string {
	t.Helper()
	s, _ := r.json(t)[member].(string)
	return s
}

// problem returns the name of the type of the problem that an answer is.
func (r reply) problem(t testing.TB) string {
	t.Helper()
	require.Equal(t, "application/problem+json", r.header.Get("Content-Type"), r.raw)
	name, found := strings.CutPrefix(r.text(t, "type"), "/api/problems/")
	require.True(t, found, r.raw)
	return name
}

// ask sends a request. The server holds the answer against openapi.json (apitest).
func (w *world) ask(ctx context.Context, apiKey, method, path, body string, header http.Header) (reply, error) {
	req, err := http.NewRequestWithContext(ctx, method, w.url+api.Base+path, strings.NewReader(body))
	if err != nil {
		return reply{}, err
	}
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	if apiKey != "" {
		req.Header.Set("Authorization", "Bearer "+apiKey)
	}
	for name, values := range header {
		req.Header[name] = values
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return reply{}, err
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		return reply{}, err
	}
	return reply{resp.StatusCode, resp.Header, string(raw)}, nil
}

// call is ask for one test that cannot go on without the answer.
func (w *world) call(apiKey, method, path, idempotencyKey, body string) reply {
	w.t.Helper()
	header := http.Header{}
	if idempotencyKey != "" {
		header.Set("Idempotency-Key", idempotencyKey)
	}
	r, err := w.ask(context.Background(), apiKey, method, path, body, header)
	require.NoError(w.t, err, "%s %s\n%s", method, path, r.raw)
	return r
}

func (w *world) get(path string) reply {
	w.t.Helper()
	return w.call("shop_house", http.MethodGet, path, "", "")
}

func (w *world) post(path, idempotencyKey, body string) reply {
	w.t.Helper()
	return w.call("shop_house", http.MethodPost, path, idempotencyKey, body)
}

func (w *world) count(sql string, args ...any) (n int) {
	w.t.Helper()
	require.NoError(w.t, w.pool.QueryRow(context.Background(), sql, args...).Scan(&n))
	return n
}

// later moves the finish of every request so far into the past, as if so much
// time had gone by the database's clock. No process remembers it by then.
func (w *world) later(d time.Duration) {
	w.t.Helper()
	_, err := w.pool.Exec(context.Background(), `UPDATE operations SET finished_at = finished_at - make_interval(secs => $1)
		WHERE kind = 'http-request'`, d.Seconds())
	require.NoError(w.t, err)
	w.serve()
}
