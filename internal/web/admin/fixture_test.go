package admin_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/gin-gonic/gin"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/devweb"
	"shop/internal/jobs"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/receipts"
	"shop/internal/web/admin"
	"shop/internal/web/httpx"
)

func init() { auth.UseMinimumHashCost() }

func init() { gin.SetMode(gin.ReleaseMode) }

const (
	password    = "correct horse battery"
	newPassword = "another long passphrase"
	from        = "orders@once.example"
)

var cli = auth.Actor{ID: auth.CommandLine, Name: "CLI", Role: auth.Admin}

// fixture serves the dashboard without workers. Amounts above $10.00 require dual approval.
type fixture struct {
	*paymentstest.Fixture
	auth   *auth.Store
	router *gin.Engine
	url    string
}

func newFixture(t *testing.T) *fixture { return newFixtureWithConfig(t, admin.Config{}) }

func newFixtureWithConfig(t *testing.T, c admin.Config) *fixture {
	return buildFixture(t, c, map[string]int64{"usd": 1000})
}

func newFixtureWithoutApproval(t *testing.T) *fixture { return buildFixture(t, admin.Config{}, nil) }

func buildFixture(t *testing.T, c admin.Config, dualApprovalAbove map[string]int64) *fixture {
	f := &fixture{Fixture: paymentstest.New(t), router: gin.New()}
	f.auth, c.Installation = auth.NewStore(f.Pool), f.Installation
	c.Hooks.SignIn = devweb.SignInByLink(f.Pool)
	queue, err := jobs.NewQueue(f.Pool, f.Ops, f.Log)
	require.NoError(t, err)
	ui, err := jobs.NewUI(queue, "/admin/jobs")
	require.NoError(t, err)

	k := httpx.NewKit(slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError})))
	f.router.Use(httpx.AssignRequestID, k.Recover)
	require.NoError(t, f.router.SetTrustedProxies(nil))
	sameOrigin := k.SameOrigin(http.NewCrossOriginProtection())
	admin.Register(f.router.Group("/admin", k.LimitBody(64<<10), sameOrigin), k, c, admin.Deps{
		Pool: f.Pool, Ops: f.Ops, Orders: f.Orders, Auth: f.auth, Jobs: queue, JobsUI: ui, Log: f.Log,
		Actions: actions.NewService(actions.Config{
			Pool: f.Pool, Ops: f.Ops, Installation: f.Installation,
			Emails: receipts.NewService(f.Pool, f.Orders,
				receipts.NewSender(nil, from, f.Installation), receipts.Config{}),
			DualApprovalAbove: dualApprovalAbove,
		}),
	})
	server := httptest.NewServer(f.router)
	t.Cleanup(server.Close)
	f.url = server.URL
	return f
}

// stuckEvent returns the URL of a stuck operation that moves no money.
func (f *fixture) stuckEvent() string {
	op := f.Receive(stripe.Event{
		Type: "payment_intent.succeeded", PaymentIntent: "pi_1", Installation: f.Installation.ID,
	})
	f.Exec(`UPDATE operations SET state = 'stuck', due_at = NULL, error = 'x' WHERE op_key = $1`, op.Key)
	return "/admin/operations/" + string(op.Key)
}

func refundURL(order orders.Order) string {
	return "/admin/operations/" + string(payments.InitialChargeKey(order.PublicID, 1)) + "/actions/refund"
}

func (f *fixture) addOrphan() {
	f.Exec(`
		INSERT INTO unclaimed_intents (provider_ref, amount, currency, created_at, note)
		VALUES ('pi_orphan', 777, 'usd', now(), 'no order')`)
}

func (f *fixture) audited(action string) int {
	return f.Count(`SELECT count(*) FROM audit_entries WHERE action = $1 AND request_id <> ''`, action)
}

// whileLocked starts the requests, waits until all are blocked on table, calls meanwhile, and lets them finish.
func (f *fixture) whileLocked(table string, meanwhile func(), requests ...func() response) []response {
	f.T.Helper()
	return f.whileBlocked(`LOCK TABLE `+table, meanwhile, requests...)
}

// whileBlocked is like whileLocked, with any statement that takes a lock.
func (f *fixture) whileBlocked(lock string, meanwhile func(), requests ...func() response) []response {
	f.T.Helper()
	ctx := context.Background()
	tx, err := f.Pool.Begin(ctx)
	require.NoError(f.T, err)
	defer tx.Rollback(ctx)
	_, err = tx.Exec(ctx, `SET LOCAL idle_in_transaction_session_timeout = 0; `+lock)
	require.NoError(f.T, err)

	responses := make([]response, len(requests))
	var wg sync.WaitGroup
	for i, send := range requests {
		wg.Go(func() { responses[i] = send() })
	}
	f.awaitLockWaiters(len(requests))
	meanwhile()
	require.NoError(f.T, tx.Rollback(ctx))
	wg.Wait()
	return responses
}

// awaitLockWaiters returns once n statements are waiting for a lock.
func (f *fixture) awaitLockWaiters(n int) {
	f.T.Helper()
	require.Eventually(f.T, func() bool {
		return n == f.Count(`
			SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`)
	}, time.Minute, 5*time.Millisecond)
}

// browser keeps cookies and does not follow redirects.
type browser struct {
	*fixture
	client *http.Client
	user   auth.User
}

func (f *fixture) browser() *browser {
	jar, err := cookiejar.New(nil)
	require.NoError(f.T, err)
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &browser{fixture: f, client: &http.Client{Jar: jar, CheckRedirect: noRedirect}}
}

// newUser creates a user and signs in.
func (f *fixture) newUser(name string, role auth.Role) *browser {
	user, err := f.auth.AddUser(f.T.Context(), cli, "hired",
		auth.NewUser{Email: name + "@example.com", Name: name, Role: role, Password: password})
	require.NoError(f.T, err)
	return f.newSession(user)
}

func (f *fixture) newSession(user auth.User) *browser {
	b := f.browser()
	b.user = user
	b.signIn(user.Email, password).want(303)
	return b
}

func (b *browser) signIn(email, password string) response {
	return b.post("/admin/sign-in", url.Values{"email": {email}, "password": {password}})
}

func (b *browser) signedIn() bool { return b.get("/admin/api/account").StatusCode == http.StatusOK }

func (b *browser) get(path string) response { return b.do(http.MethodGet, path, nil) }

func (b *browser) post(path string, form url.Values, header ...string) response {
	header = append(header, "Content-Type", "application/x-www-form-urlencoded")
	return b.do(http.MethodPost, path, strings.NewReader(form.Encode()), header...)
}

// postConcurrently submits a form three times. All three are authenticated before any of them takes effect.
func (b *browser) postConcurrently(path string, form url.Values) []response {
	post := func() response { return b.post(path, form) }
	return b.whileLocked("operations", func() {}, post, post, post)
}

func (b *browser) do(method, path string, body io.Reader, header ...string) response {
	req, err := http.NewRequest(method, b.url+path, body)
	require.NoError(b.T, err)
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := b.client.Do(req)
	require.NoError(b.T, err)
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	require.NoError(b.T, err)
	doc, err := goquery.NewDocumentFromReader(bytes.NewReader(raw))
	require.NoError(b.T, err)
	return response{resp, doc, b.T, string(raw)}
}

func (b *browser) json(path string) (body map[string]any) {
	b.T.Helper()
	raw := b.get(strings.Replace(path, "/admin", "/admin/api", 1)).want(200).raw
	require.NoError(b.T, json.Unmarshal([]byte(raw), &body))
	return body
}

type response struct {
	*http.Response
	*goquery.Document
	t   *testing.T
	raw string
}

// want checks the status and that the page contains each text.
func (r response) want(status int, texts ...string) response {
	r.t.Helper()
	require.Equal(r.t, status, r.StatusCode, "%s %s: %s", r.Request.Method, r.Request.URL, r.Find("main").Text())
	for _, text := range texts {
		require.Contains(r.t, r.Text(), text)
	}
	return r
}

func (r response) redirect() string {
	r.t.Helper()
	return r.want(303).Header.Get("Location")
}

func (r response) count(selector string) int    { return r.Find(selector).Length() }
func (r response) value(selector string) string { return r.Find(selector).AttrOr("value", "") }
func (r response) href(selector string) string  { return r.Find(selector).AttrOr("href", "") }

// form returns the hidden fields of the form that posts to action, and the given name and value pairs.
func (r response) form(action string, pairs ...string) url.Values {
	values := url.Values{}
	for _, input := range r.Find("form[action='" + action + "'] input[type=hidden]").EachIter() {
		values.Set(input.AttrOr("name", ""), input.AttrOr("value", ""))
	}
	return with(values, pairs...)
}

// newForm returns a form with a new token, a reason and the given name and value pairs.
func newForm(pairs ...string) url.Values {
	return with(url.Values{"action_id": {actions.NewID()}, "reason": {"ticket 4711"}, "confirm": {"yes"}}, pairs...)
}

func with(form url.Values, pairs ...string) url.Values {
	form = maps.Clone(form)
	for pair := range slices.Chunk(pairs, 2) {
		form.Set(pair[0], pair[1])
	}
	return form
}
