package web_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76/webhook"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/backoffice/stats"
	"shop/internal/dev/devweb"
	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/jobs"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/web"
	"shop/internal/web/admin"
	"shop/internal/web/api/apitest"
	"shop/internal/web/httpx"
	"shop/internal/web/live"
)

// site is a web server with its own database and an empty Stripe account. It runs no relay or worker.
type site struct {
	t          *testing.T
	url        string
	pool       *pgxpool.Pool
	orders     *orders.Store
	ops        *once.Client
	auth       *auth.Store
	events     *payments.Events
	invariants *verify.Monitor
	aggregator *stats.Aggregator
	adminFeed  *live.Hub
	woken      chan struct{} // one value per relay wakeup
}

func newSite(t *testing.T, options ...func(*web.Config)) *site {
	t.Helper()
	return newSiteOn(t, dbtest.New(t), options...)
}

func newSiteOn(t *testing.T, pool *pgxpool.Pool, options ...func(*web.Config)) *site {
	t.Helper()
	ctx, log := t.Context(), slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	inst, err := installation.Load(ctx, pool)
	require.NoError(t, err)
	emptyStripe := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Count(r.URL.Path, "/") > 2 {
			http.Error(w, `{"error":{"type":"invalid_request_error","code":"resource_missing"}}`, http.StatusNotFound)
			return
		}
		fmt.Fprint(w, `{"object":"list","data":[]}`)
	}))
	t.Cleanup(emptyStripe.Close)
	gateway := stripe.NewGateway(stripe.Config{SecretKey: "sk_test_x", BaseURL: emptyStripe.URL, Timeout: time.Minute})

	server := httptest.NewUnstartedServer(nil)
	ops := once.NewClient(pool, &once.Config{
		Owner: "web/1", LeaseTTL: time.Minute, Logger: log,
		Hooks: fault.Hooks,
	})
	s := &site{
		t: t, url: "http://" + server.Listener.Addr().String(), pool: pool, ops: ops,
		orders:     orders.NewStore(pool),
		auth:       auth.NewStore(pool),
		events:     payments.NewEvents(pool, ops, inst, log),
		invariants: verify.NewMonitor(verify.Sources{Pool: pool, Provider: gateway}, time.Hour, 7*24*time.Hour, log),
		aggregator: stats.NewAggregator(pool, log),
		woken:      make(chan struct{}, 1000),
	}
	require.NoError(t, s.orders.Seed(ctx, "usd"))
	queue, err := jobs.NewQueue(pool, ops, log)
	require.NoError(t, err)

	feed := live.NewHub(pool, live.Options{Log: log})
	s.adminFeed = admin.NewFeed(pool, log)
	var wg sync.WaitGroup
	wg.Go(func() { feed.Run(ctx) })
	wg.Go(func() { s.adminFeed.Run(ctx) })
	t.Cleanup(wg.Wait)

	config := web.Config{
		Installation: inst, ShopURL: s.url, TestCards: true,
		StripeJS: "http://stripe.example/_sim/js/v3/", StripeURL: "http://stripe.example", StripeAccount: "acct",
		PublishableKey: "pk_test_x", WebhookSecrets: []string{"whsec_a", "whsec_b"},
		Dashboard: admin.Hooks{SignIn: devweb.SignInByLink(pool)},
	}
	devweb.AddHooks(&config, "", true)
	for _, option := range options {
		option(&config)
	}
	handler, err := web.Handler(config, web.Deps{
		Pool: pool, Orders: s.orders, Ops: ops, Auth: s.auth, Gateway: gateway, Events: s.events, Jobs: queue,
		Feed: feed, AdminFeed: s.adminFeed, Log: log,
		Receipts: receipts.NewService(pool, s.orders, nil, receipts.Config{ShopURL: s.url}),
		Actions: actions.NewService(actions.Config{
			Pool: pool, Ops: ops, Installation: inst, Log: log,
		}),
		Wake:      func() { s.woken <- struct{}{} },
		MorePages: []func(gin.IRouter, *httpx.Kit){devweb.Stories(config.StripeJS, config.PublishableKey)},
	})
	require.NoError(t, err)
	server.Config.Handler = apitest.ValidateResponses(t, handler)
	server.Start()
	t.Cleanup(server.Close)
	return s
}

func (s *site) exec(sql string, args ...any) {
	s.t.Helper()
	_, err := s.pool.Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err)
}

// countRows counts the rows of a FROM clause, which may be followed by WHERE.
func (s *site) countRows(from string, args ...any) (n int) {
	s.t.Helper()
	require.NoError(s.t, s.pool.QueryRow(s.t.Context(), `SELECT count(*) FROM `+from, args...).Scan(&n))
	return n
}

// rows counts orders, outbox messages and operations.
func (s *site) rows() [3]int {
	s.t.Helper()
	return [3]int{s.countRows("orders"), s.countRows("outbox_messages"), s.countRows("operations")}
}

// planCharge plans the latest order's charge, as the relay would.
func (s *site) planCharge() once.Key {
	s.t.Helper()
	ctx := s.t.Context()
	var payload []byte
	row := s.pool.QueryRow(ctx, `SELECT payload FROM outbox_messages WHERE topic = 'order.placed' ORDER BY id DESC`)
	require.NoError(s.t, row.Scan(&payload))
	require.NoError(s.t, postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		return payments.InsertFirstAttempts(ctx, tx, []outbox.Message{{Topic: orders.TopicPlaced, Payload: payload}})
	}))
	return s.enqueue(payments.ChargeRequestFor(payload))
}

// run calls handler under the operation's lease, even if the operation is stuck, and records what it returns.
func (s *site) run(key once.Key, handler func(context.Context, *once.Op) error) {
	s.t.Helper()
	ctx := s.t.Context()
	op, err := s.ops.Driver().ForceClaim(ctx, key, &once.RunOptions{Source: opstore.SourceQueue})
	require.NoError(s.t, err)
	require.NoError(s.t, op.Finish(ctx, nil, handler(ctx, op.Op)))
}

// finish runs an operation as if its handler had returned cause.
func (s *site) finish(key once.Key, cause error) {
	s.t.Helper()
	s.run(key, func(context.Context, *once.Op) error { return cause })
}

// decline declines the first attempt of order 1001.
func (s *site) decline(reason string) {
	s.t.Helper()
	s.declineCharge(s.planCharge(), 1001, reason)
}

func (s *site) declineCharge(key once.Key, orderID int64, reason string) {
	s.t.Helper()
	s.run(key, func(_ context.Context, op *once.Op) error {
		op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error {
			_, err := tx.Exec(ctx, `UPDATE charges SET state = 'declined', finalized_at = now() WHERE op_key = $1`, key)
			require.NoError(s.t, err)
			return s.orders.MarkPaymentFailed(ctx, tx, orderID, reason)
		})
		return once.Decline(errors.New(reason))
	})
}

// deliver posts a signed Stripe event.
func (s *site) deliver(body []byte, secret string, signedAt time.Time) (int, http.Header) {
	s.t.Helper()
	signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{
		Payload: body, Secret: secret, Timestamp: signedAt,
	})
	header := http.Header{"Stripe-Signature": {signed.Header}}
	resp, _ := s.visitor().roundTrip(http.MethodPost, "/webhooks/stripe", string(body), header)
	return resp.StatusCode, resp.Header
}

// visitor is an HTTP client that keeps cookies and does not follow redirects.
type visitor struct {
	*site
	client *http.Client
}

func (s *site) visitor() *visitor {
	jar, err := cookiejar.New(nil)
	require.NoError(s.t, err)
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &visitor{site: s, client: &http.Client{Jar: jar, CheckRedirect: noRedirects, Timeout: 2 * time.Minute}}
}

// fork returns a visitor with a copy of v's cookies. Use it to simulate a response that v never receives.
func (v *visitor) fork() *visitor {
	origin, err := url.Parse(v.url)
	require.NoError(v.t, err)
	other := v.visitor()
	other.client.Jar.SetCookies(origin, v.client.Jar.Cookies(origin))
	return other
}

func (v *visitor) roundTrip(method, path, body string, header http.Header) (*http.Response, []byte) {
	v.t.Helper()
	req, err := http.NewRequest(method, v.url+path, strings.NewReader(body))
	require.NoError(v.t, err)
	maps.Copy(req.Header, header)
	resp, err := v.client.Do(req)
	require.NoError(v.t, err)
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	require.NoError(v.t, err)
	return resp, data
}

func (v *visitor) do(method, path string, form url.Values, extra http.Header) (*http.Response, *goquery.Document) {
	v.t.Helper()
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	maps.Copy(header, extra)
	resp, body := v.roundTrip(method, path, form.Encode(), header)
	doc, err := goquery.NewDocumentFromReader(bytes.NewReader(body))
	require.NoError(v.t, err)
	return resp, doc
}

func (v *visitor) get(path string) (*http.Response, *goquery.Document) {
	return v.do(http.MethodGet, path, nil, nil)
}

func (v *visitor) post(path string, form url.Values) (*http.Response, *goquery.Document) {
	return v.do(http.MethodPost, path, form, nil)
}

// open gets a page and requires status 200.
func (v *visitor) open(path string) *goquery.Document {
	v.t.Helper()
	resp, doc := v.get(path)
	require.Equal(v.t, http.StatusOK, resp.StatusCode, path)
	return doc
}

// location requires a redirect and returns its target.
func (v *visitor) location(resp *http.Response, doc *goquery.Document) string {
	v.t.Helper()
	require.Equal(v.t, http.StatusSeeOther, resp.StatusCode, doc.Find("main").Text())
	return resp.Header.Get("Location")
}

func (v *visitor) addToCart(sku, quantity string) {
	v.t.Helper()
	v.location(v.post("/cart/items", url.Values{"sku": {sku}, "quantity": {quantity}}))
}

// checkoutForm adds two mugs ($36) to the cart and returns a completed checkout form.
func (v *visitor) checkoutForm() url.Values {
	v.t.Helper()
	v.addToCart("enamel-mug", "2")
	form := hiddenInputs(v.open("/checkout"))
	maps.Copy(form, url.Values{"line1": {"1 Main Street"}, "city": {"Dublin"}, "country": {"IE"}})
	maps.Copy(form, url.Values{"name": {"Ada"}, "email": {"ada@example.com"}, "payment_method": {"pm_card_visa"}})
	return form
}

// buy places an order and returns the path of its page.
func (v *visitor) buy() string {
	v.t.Helper()
	return v.location(v.post("/checkout", v.checkoutForm()))
}

func hiddenInputs(doc *goquery.Document) url.Values {
	form := url.Values{}
	for _, input := range doc.Find("main form input[type=hidden]").EachIter() {
		form.Add(input.AttrOr("name", ""), input.AttrOr("value", ""))
	}
	return form
}

func withField(form url.Values, name, value string) url.Values {
	form = maps.Clone(form)
	form.Set(name, value)
	return form
}
