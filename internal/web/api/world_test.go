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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/jobs"
	"shop/internal/operations"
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
	gateway *stripe.Gateway
	inst    installation.Installation

	waitTimeouts atomic.Int64
}

// options of a world.
type options struct {
	pool    *pgxpool.Pool // a database of the caller's
	limits  api.Limits
	keyWait time.Duration
	still   bool          // no worker: what was asked for stays asked for
	public  bool          // webhooks reach nothing on this machine, as outside of tests
	write   time.Duration // the server's write timeout; 0 is none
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
	w.ops = operations.NewStore(w.pool, operations.Options{Owner: "web/1", Log: quiet, LeaseTTL: 15 * time.Second})
	require.NoError(t, w.orders.Seed(ctx, "usd"))
	require.NoError(t, w.access.AddKey(ctx, "shop_house", orders.DefaultMerchant))
	require.NoError(t, w.access.AddKey(ctx, "shop_other", "other"))

	w.stripe = simtest.Stripe(t)
	w.inst, err = installation.Load(ctx, w.pool)
	require.NoError(t, err)
	w.gateway = stripe.NewGateway(stripe.Config{Installation: w.inst.ID, SecretKey: "sk_test_api", BaseURL: w.stripe, Timeout: 5 * time.Second})

	queue, err := jobs.NewQueue(w.pool, w.ops, quiet)
	require.NoError(t, err)
	w.relay = outbox.NewRelay(w.pool, queue.Dispatch, outbox.RelayOptions{Log: quiet})
	w.serve()
	if !o.still {
		w.work(queue)
	}
	return w
}

// serve starts a web server and has all that follows ask it. It is a process of
// its own: what another keeps at hand it has to look up.
func (w *world) serve() {
	w.t.Helper()
	o := w.options
	feed := live.NewHub(w.ops.Queries(), live.Options{Log: quiet})
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { feed.Run(ctx) })
	server := httptest.NewUnstartedServer(nil)
	w.url = "http://" + server.Listener.Addr().String()
	handler, err := web.Handler(web.Config{ShopURL: w.url, APILimits: o.limits, IdempotencyWait: o.keyWait, Installation: w.inst, Guard: w.guard, Box: w.box},
		web.Deps{Pool: w.pool, Orders: w.orders, Ops: w.ops, Auth: w.access, Feed: feed, Log: quiet,
			Events: payments.NewEvents(w.pool, w.ops, w.inst, quiet), Gateway: w.gateway, Wake: w.relay.Wake,
			OnWaitTimeout: func() { w.waitTimeouts.Add(1) }})
	require.NoError(w.t, err)
	server.Config.Handler, server.Config.WriteTimeout = apitest.Described(w.t, handler), o.write
	server.Start()
	w.t.Cleanup(func() { server.Close(); cancel(); wg.Wait() })
}

// work starts a worker and a relay.
func (w *world) work(queue *jobs.Queue) {
	const from = "Once <orders@once.example>"
	var smtpAddr string
	w.inbox, smtpAddr = simtest.Inbox(w.t)
	transport, err := mail.NewSMTP("smtp://"+smtpAddr, from)
	require.NoError(w.t, err)
	sender := receipts.NewSender(transport, from, w.inst)
	worker, err := jobs.NewWorker(queue, jobs.Services{
		Payments: payments.NewService(
			payments.Config{Pool: w.pool, Ops: w.ops, Orders: w.orders, Gateway: w.gateway, Log: quiet}),
		Receipts: receipts.NewService(w.pool, w.orders, sender, receipts.Config{ShopURL: w.url}),
		Webhooks: webhooks.NewService(w.pool, webhooks.Config{Guard: w.guard, Box: w.box, Sender: sender, Log: quiet}),
	}, jobs.Config{Workers: 4, Wake: w.relay.Wake, DisablePeriodic: true})
	require.NoError(w.t, err)

	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { w.relay.Run(ctx) })
	wg.Go(func() { assert.NoError(w.t, worker.Run(ctx)) })
	w.stop = func() { cancel(); wg.Wait() }
	w.t.Cleanup(w.stop)
}

// deliver runs a webhook delivery without a worker.
func (w *world) deliver(ctx context.Context, key operations.Key, opts operations.DoOptions) error {
	service := webhooks.NewService(w.pool, webhooks.Config{Guard: w.guard, Box: w.box, Log: quiet})
	_, err := w.ops.Do(ctx, key, opts, service.Deliver)
	return err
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

// later ages every idempotency key by d.
func (w *world) later(d time.Duration) {
	w.t.Helper()
	_, err := w.pool.Exec(context.Background(), `UPDATE operations SET expires_at = expires_at - $1::interval`, d)
	require.NoError(w.t, err)
}
