package admin_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/pquerna/otp/totp"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/backoffice/stats"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/jobs"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/web/admin"
	"shop/internal/web/httpx"
)

func init() { gin.SetMode(gin.ReleaseMode) } // before any test makes a router

const password = "four words do well"

var root = auth.Actor{ID: "command-line", Name: "command line", Role: auth.Admin}

// desk is the dashboard over a database of its own.
type desk struct {
	t      *testing.T
	pool   *pgxpool.Pool
	ops    *operations.Store
	people *auth.Store
	router *gin.Engine
	url    string
}

func newDesk(t *testing.T, c admin.Config) *desk {
	t.Helper()
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	d := &desk{t: t, pool: dbtest.New(t), router: gin.New()}
	d.people = auth.NewStore(d.pool)
	d.ops = operations.NewStore(d.pool, operations.Options{Owner: "worker/1", TTL: time.Minute})
	os := orders.NewStore(d.pool)
	k := httpx.NewKit(log, false)
	d.router.ContextWithFallback = true
	d.router.Use(httpx.Identify, k.Recover)
	require.NoError(t, d.router.SetTrustedProxies(nil))
	inserter, err := jobs.NewInserter(d.pool, log)
	require.NoError(t, err)
	board, err := jobs.NewBoard(inserter, "/admin/jobs", log)
	require.NoError(t, err)
	admin.Register(d.router.Group("/admin", k.LimitBody(64<<10), k.SameOrigin), k, c, admin.Deps{Pool: d.pool, Ops: d.ops, Orders: os, Access: d.people,
		Actions: actions.NewService(d.pool, d.ops, os, payments.NewEvents(d.pool, d.ops, log), actions.Config{}, nil, log),
		Jobs:    jobs.NewReader(d.pool), JobBoard: board, Log: log, Outbox: outbox.NewReader(d.pool), Payments: payments.NewReader(d.pool), Receipts: receipts.NewReader(d.pool),
		Pulse: stats.NewReader(d.pool)})
	server := httptest.NewServer(d.router)
	t.Cleanup(server.Close)
	d.url = server.URL
	return d
}

// browser keeps cookies and does not follow redirects.
type browser struct {
	*desk
	client *http.Client
}

func (d *desk) browser() *browser {
	jar, err := cookiejar.New(nil)
	require.NoError(d.t, err)
	return &browser{d, &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
}

func (b *browser) do(method, path string, form url.Values, header ...string) (*http.Response, *goquery.Document) {
	b.t.Helper()
	req, err := http.NewRequest(method, b.url+path, strings.NewReader(form.Encode()))
	require.NoError(b.t, err)
	if method != http.MethodGet {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := b.client.Do(req)
	require.NoError(b.t, err)
	defer resp.Body.Close()
	doc, err := goquery.NewDocumentFromReader(resp.Body)
	require.NoError(b.t, err)
	return resp, doc
}

func (b *browser) get(path string) (*http.Response, *goquery.Document) {
	return b.do(http.MethodGet, path, nil)
}

func (b *browser) post(path string, form url.Values) (*http.Response, *goquery.Document) {
	return b.do(http.MethodPost, path, form)
}

// someone makes an account and signs in.
func (d *desk) someone(name string, role auth.Role) (*browser, auth.User) {
	d.t.Helper()
	u, err := d.people.AddUser(context.Background(), root, "first day", auth.NewUser{Email: name + "@example.com", Name: name, Role: role, Password: password})
	require.NoError(d.t, err)
	b := d.browser()
	b.signIn(u.Email, password)
	return b, u
}

func (b *browser) signIn(email, password string) {
	b.t.Helper()
	resp, doc := b.post("/admin/sign-in", url.Values{"email": {email}, "password": {password}, "next": {"/admin/audit"}})
	require.Equal(b.t, http.StatusSeeOther, resp.StatusCode, doc.Text())
	require.Equal(b.t, "/admin/audit", resp.Header.Get("Location"))
}

// stuck makes an operation that a person has to decide about.
func (d *desk) stuck(id int, problem string) operations.Operation {
	d.t.Helper()
	ctx := context.Background()
	in, err := operations.NewIntent(operations.Spec{Kind: payments.EventKind, Identity: map[string]int{"id": id}, SubjectType: "payment_intent", SubjectID: "pi_" + fmt.Sprint(id), Params: map[string]string{}})
	require.NoError(d.t, err)
	lease, _, err := d.ops.Claim(ctx, in, operations.ClaimOptions{Source: operations.SourceQueue})
	require.NoError(d.t, err)
	require.NoError(d.t, d.ops.Stick(ctx, lease, problem, false))
	op, err := d.ops.Get(ctx, in.Key)
	require.NoError(d.t, err)
	return op
}

// Every route with every role, by the table that the router itself has: a
// route that somebody adds is in this test.
func TestEveryRouteByEveryRole(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	d.someone("root", auth.Admin)
	browsers := map[auth.Role]*browser{"": d.browser()}
	for _, role := range auth.Roles {
		browsers[role], _ = d.someone(string(role), role)
	}
	open := map[string]bool{"GET /admin/sign-in": true, "POST /admin/sign-in": true, "POST /admin/sign-in/code": true}
	own := "POST /admin/account/"
	admins := map[string]bool{"POST /admin/people": true, "POST /admin/people/:id": true, "POST /admin/api-keys": true, "POST /admin/api-keys/:id/revoke": true}
	seen := 0
	for _, route := range d.router.Routes() {
		name := route.Method + " " + route.Path
		if open[name] || route.Path == "/admin/sign-out" || route.Path == "/admin/account/sign-out-everywhere" || strings.HasSuffix(route.Path, "/events") {
			continue
		}
		seen++
		needs := auth.Viewer
		switch {
		case admins[name]:
			needs = auth.Admin
		case route.Method != http.MethodGet && route.Method != http.MethodHead && !strings.HasPrefix(name, own):
			needs = auth.Operator
		}
		path := strings.NewReplacer(":key", strings.Repeat("0", 64), ":id", "1", ":action", "replay", "*path", "").Replace(route.Path)
		for role, b := range browsers {
			resp, doc := b.do(route.Method, path, url.Values{})
			switch {
			case role == "":
				require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "%s for a stranger", name)
				require.NotContains(t, doc.Text(), "viewer@example.com", "%s for a stranger", name)
			case !role.Covers(needs):
				require.Equal(t, http.StatusForbidden, resp.StatusCode, "%s for a %s", name, role)
			default:
				require.NotContains(t, []int{http.StatusUnauthorized, http.StatusForbidden}, resp.StatusCode, "%s for a %s", name, role)
				require.Less(t, resp.StatusCode, 500, "%s for a %s: %s", name, role, doc.Text())
			}
		}
	}
	require.Greater(t, seen, 15)
}

func TestClosedByDefault(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b := d.browser()
	resp, doc := b.get("/admin/operations?state=stuck")
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	require.Equal(t, "/admin/operations?state=stuck", doc.Find("input[name=next]").AttrOr("value", ""), "and afterwards one is where one wanted to be")
	require.Contains(t, doc.Text(), "shop user add")
	resp, _ = b.get("/admin/api/audit")
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	require.Equal(t, "application/problem+json", resp.Header.Get("Content-Type"))
	for _, next := range []string{"https://evil.example", "//evil.example", "/admin/../../x\r\n", "/admin\\evil", "/checkout", "/admin/sign-in?token=x"} {
		_, doc = b.get("/admin/sign-in?next=" + url.QueryEscape(next))
		require.Equal(t, "/admin", doc.Find("input[name=next]").AttrOr("value", ""), next)
	}
}

func TestASessionEndsWhenItShould(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{Secure: false})
	ctx := context.Background()
	ok := func(b *browser) bool { resp, _ := b.get("/admin/audit"); return resp.StatusCode == http.StatusOK }

	planted := d.browser()
	planted.get("/admin/sign-in")
	address, err := url.Parse(d.url + "/admin/")
	require.NoError(t, err)
	planted.client.Jar.SetCookies(address, []*http.Cookie{{Name: "admin", Value: "planted", Path: "/admin"}})
	d.someone("root", auth.Admin)
	_, ada := d.someone("ada", auth.Operator)
	planted.signIn(ada.Email, password)
	cookie := planted.client.Jar.Cookies(address)[0]
	require.NotEqual(t, "planted", cookie.Value, "signing in gives a new token")
	require.True(t, ok(planted))
	require.Zero(t, d.count(`SELECT count(*) FROM sessions WHERE token = $1`, cookie.Value), "the table does not hold what the cookie holds")

	second := d.browser()
	second.signIn(ada.Email, password)
	require.NoError(t, d.people.SetRole(ctx, root, "x", ada.ID, auth.Viewer))
	require.False(t, ok(planted), "another role ends a session")
	require.False(t, ok(second))
	second.signIn(ada.Email, password)
	require.NoError(t, d.people.Disable(ctx, root, "x", ada.ID))
	require.False(t, ok(second), "so does being disabled")
	resp, _ := second.post("/admin/sign-in", url.Values{"email": {ada.Email}, "password": {password}})
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)

	bob, _ := d.someone("bob", auth.Operator)
	resp, _ = bob.post("/admin/sign-out", nil)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	require.False(t, ok(bob))
}

func TestIdleAndAbsoluteTimeouts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]admin.Config{"idle": {Idle: time.Second, Absolute: time.Hour}, "absolute": {Idle: 2 * time.Second, Absolute: 2 * time.Second}} {
		d := newDesk(t, c)
		b, _ := d.someone("ada", auth.Operator)
		if name == "absolute" {
			// Somebody who is never idle is out at the end all the same.
			require.Eventually(t, func() bool { resp, _ := b.get("/admin/audit"); return resp.StatusCode == http.StatusUnauthorized }, time.Minute, 100*time.Millisecond)
			continue
		}
		address, err := url.Parse(d.url + "/admin/")
		require.NoError(t, err)
		require.Eventually(t, func() bool { return d.count(`SELECT count(*) FROM sessions WHERE expiry > now()`) == 0 }, time.Minute, 100*time.Millisecond)
		require.NotEmpty(t, b.client.Jar.Cookies(address), "the browser still has the cookie")
		resp, _ := b.get("/admin/audit")
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	}
}

func (d *desk) count(sql string, args ...any) (n int) {
	d.t.Helper()
	require.NoError(d.t, d.pool.QueryRow(context.Background(), sql, args...).Scan(&n))
	return n
}

func TestSigningInWithAnApp(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, ada := d.someone("ada", auth.Viewer)
	resp, doc := b.post("/admin/account/app", url.Values{"app_password": {password}})
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.True(t, strings.HasPrefix(doc.Find("img.qr").AttrOr("src", ""), "data:image/png;base64,"))
	secret := doc.Find("#secret").Text()
	resp, doc = b.post("/admin/account/app/confirm", url.Values{"action_id": {actions.NewID()}, "secret": {secret}, "code": {"123"}})
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Equal(t, secret, doc.Find("#secret").Text(), "a mistake does not make a new secret")
	code, err := totp.GenerateCode(secret, time.Now())
	require.NoError(t, err)
	resp, doc = b.post("/admin/account/app/confirm", url.Values{"action_id": {actions.NewID()}, "secret": {secret}, "code": {code}})
	require.Equal(t, http.StatusOK, resp.StatusCode, doc.Text())
	recovery, another := doc.Find(".codes code").First().Text(), doc.Find(".codes code").Last().Text()
	require.Equal(t, 10, doc.Find(".codes code").Length())
	resp, doc = b.get("/admin/account")
	require.Equal(t, http.StatusOK, resp.StatusCode, "the session in hand goes on")
	require.Zero(t, doc.Find(".codes").Length(), "the codes are shown once")

	other := d.browser()
	resp, doc = other.post("/admin/sign-in", url.Values{"email": {ada.Email}, "password": {password}, "next": {"/admin/people"}})
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Equal(t, 1, doc.Find("form[action='/admin/sign-in/code']").Length())
	resp, _ = other.get("/admin/audit")
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "half-way in is not in")
	resp, _ = other.post("/admin/sign-in/code", url.Values{"code": {"999999"}})
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	resp, _ = other.post("/admin/sign-in/code", url.Values{"code": {recovery}, "next": {"/admin/people"}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	require.Equal(t, "/admin/people", resp.Header.Get("Location"))
	resp, _ = d.browser().post("/admin/sign-in/code", url.Values{"code": {recovery}})
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "a code without a password")

	for at, wrong := range map[string]url.Values{"#remove_password": {"remove_password": {"wrong wrong wrong"}, "remove_code": {another}}, "#remove_code": {"remove_password": {password}, "remove_code": {recovery}}} {
		wrong.Set("action_id", actions.NewID())
		resp, doc = b.post("/admin/account/app/remove", wrong)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
		require.Equal(t, 1, doc.Find(at+"[aria-invalid]").Length(), at)
	}
	resp, _ = b.post("/admin/account/app/remove", url.Values{"action_id": {actions.NewID()}, "remove_password": {password}, "remove_code": {another}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	resp, _ = other.get("/admin/audit")
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode, "other sessions have ended")
}

func TestChangingOnesPassword(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, ada := d.someone("ada", auth.Viewer)
	other := d.browser()
	other.signIn(ada.Email, password)
	for name, form := range map[string]url.Values{"wrong": {"current": {"not the password"}, "next": {"another four words"}}, "weak": {"current": {password}, "next": {"short"}}} {
		form.Set("action_id", actions.NewID())
		resp, doc := b.post("/admin/account/password", form)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, name)
		require.Equal(t, 1, doc.Find("#error-summary").Length(), name)
	}
	resp, _ := b.post("/admin/account/password", url.Values{"action_id": {actions.NewID()}, "current": {password}, "next": {"another four words"}})
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	resp, _ = b.get("/admin/account")
	require.Equal(t, http.StatusOK, resp.StatusCode)
	resp, _ = other.get("/admin/account")
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	d.browser().signIn(ada.Email, "another four words")
}

func TestTooManyAttemptsSayWhenToComeBack(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b := d.browser()
	for range 5 {
		resp, _ := b.post("/admin/sign-in", url.Values{"email": {"ada@example.com"}, "password": {"x"}})
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	}
	resp, doc := b.do(http.MethodPost, "/admin/sign-in", url.Values{"email": {"ada@example.com"}, "password": {"x"}}, "X-Forwarded-For", "203.0.113.9")
	require.Equal(t, http.StatusTooManyRequests, resp.StatusCode)
	require.NotEmpty(t, resp.Header.Get("Retry-After"))
	require.Contains(t, doc.Text(), "Too many attempts")
	require.Equal(t, "ada@example.com", doc.Find("#email").AttrOr("value", ""))
}

func TestAFormFromElsewhereDoesNothing(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Admin)
	op := d.stuck(1, "x")
	form := url.Values{"action_id": {actions.NewID()}, "reason": {"x"}}
	for _, header := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", "https://evil.example"}} {
		resp, _ := b.do(http.MethodPost, "/admin/operations/"+string(op.Key)+"/actions/replay", form, header...)
		require.Equal(t, http.StatusForbidden, resp.StatusCode, header)
		resp, _ = b.do(http.MethodPost, "/admin/sign-in", url.Values{"email": {"ada@example.com"}, "password": {password}}, header...)
		require.Equal(t, http.StatusForbidden, resp.StatusCode, header)
	}
	require.Zero(t, d.count(`SELECT count(*) FROM audit_entries WHERE action = 'replay'`))
}

func TestAnActionOnThePage(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("ada", auth.Operator)
	viewer, _ := d.someone("vic", auth.Viewer)
	op := d.stuck(1, `<script>alert(1)</script>`)
	path := "/admin/operations/" + string(op.Key) + "/actions/replay"
	resp, doc := viewer.get(path)
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Zero(t, doc.Find("form.act").Length(), "whoever may not do it has no form")
	require.Contains(t, doc.Text(), "role operator")

	_, doc = b.get(path)
	form := url.Values{"reason": {""}}
	doc.Find("form.act input[type=hidden]").Each(func(_ int, in *goquery.Selection) { form.Set(in.AttrOr("name", ""), in.AttrOr("value", "")) })
	require.Equal(t, path, doc.Find("form.act").AttrOr("action", ""))
	resp, doc = b.post(path, form)
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Equal(t, form.Get("action_id"), doc.Find("input[name=action_id]").AttrOr("value", ""), "a mistake is mended on the same form")
	form.Set("reason", `<img src=x onerror=alert(1)> ticket "4711"`)
	resp, _ = b.post(path, form)
	require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	entry := resp.Header.Get("Location")
	require.Regexp(t, `^/admin/audit/\d+\?done=now$`, entry)
	resp, _ = b.post(path, form)
	require.Contains(t, resp.Header.Get("Location"), "done=before", "a double click is one action")
	require.Equal(t, 1, d.count(`SELECT count(*) FROM audit_entries WHERE action = 'replay'`))

	resp, doc = b.get(entry)
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Zero(t, doc.Find("main img, main script").Length(), "a reason is shown and not run")
	require.Contains(t, doc.Find(".changes").Text(), "stuck")
	resp, doc = b.get("/admin/audit?action=replay")
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Equal(t, 1, doc.Find("tbody tr").Length())
	resp, doc = b.get(path)
	require.Equal(t, http.StatusOK, resp.StatusCode)
	stale := url.Values{"action_id": {actions.NewID()}, "reason": {"x"}, "outcome": {"failed"}}
	require.NoError(t, d.ops.Do(context.Background(), op.Kind, op.Key, operations.ClaimOptions{Source: operations.SourceQueue}, func(ctx context.Context, l *operations.Lease) error {
		resp, doc = b.post("/admin/operations/"+string(op.Key)+"/actions/give_up", stale)
		return d.ops.Complete(ctx, l, operations.Completion{Outcome: operations.Succeeded}, nil)
	}))
	require.Equal(t, http.StatusConflict, resp.StatusCode, "what is not safe any more is refused")
	require.Contains(t, doc.Text(), "Somebody holds it")
}

func TestTheKeyInspector(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("vic", auth.Viewer)
	op := d.stuck(7, "x")
	resp, doc := b.get("/admin/inspector?" + url.Values{"kind": {op.Kind}, "identity": {`{ "id" : 7.0 }`}}.Encode())
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Equal(t, string(op.Key), doc.Find("#key").Text())
	require.Equal(t, op.Kind+`:{"id":7}`, doc.Find("#canonical").Text())
	require.Contains(t, doc.Text(), "payment_intent pi_7")
	for _, bad := range []string{`{`, `{"a":1,"a":2}`, `{"n":9007199254740993}`} {
		resp, doc = b.get("/admin/inspector?" + url.Values{"kind": {"charge"}, "identity": {bad}}.Encode())
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, bad)
		require.NotEmpty(t, doc.Find("#identity-error").Text(), bad)
	}
	raw, err := b.client.Get(b.url + "/admin/api/inspector?" + url.Values{"kind": {"x"}, "identity": {`1`}}.Encode())
	require.NoError(t, err)
	defer raw.Body.Close()
	var answer struct {
		Key       string
		Operation *struct{}
	}
	require.NoError(t, json.NewDecoder(raw.Body).Decode(&answer))
	require.Len(t, answer.Key, 64)
	require.Nil(t, answer.Operation)
}

func TestAnAdminLetsPeopleIn(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, self := d.someone("root", auth.Admin)
	add := url.Values{"action_id": {actions.NewID()}, "email": {"new@example.com"}, "name": {"New"}, "role": {"operator"}, "reason": {"hired"}, "password": {password}}
	resp, doc := b.post("/admin/people", add)
	require.Equal(t, http.StatusOK, resp.StatusCode, doc.Text())
	shown := doc.Find(".copy-row code").Text()
	d.browser().signIn("new@example.com", shown)
	_, doc = b.get("/admin/people")
	require.NotContains(t, doc.Text(), shown)
	add.Set("action_id", actions.NewID())
	resp, _ = b.post("/admin/people", add)
	require.Equal(t, http.StatusConflict, resp.StatusCode)
	resp, doc = b.post("/admin/people/"+self.ID, url.Values{"action_id": {actions.NewID()}, "do": {"disable"}, "reason": {"bye"}})
	require.Equal(t, http.StatusConflict, resp.StatusCode)
	require.Contains(t, doc.Text(), "last admin")
	resp, _ = b.post("/admin/people/usr_nobody", url.Values{"action_id": {actions.NewID()}, "do": {"disable"}, "reason": {"bye"}})
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
}

func TestKeysOfPrograms(t *testing.T) {
	t.Parallel()
	d := newDesk(t, admin.Config{})
	b, _ := d.someone("root", auth.Admin)
	operator, _ := d.someone("ada", auth.Operator)
	form := url.Values{"action_id": {actions.NewID()}, "merchant": {"acme-prints"}, "reason": {"their shop goes live"}, "password": {password}}
	resp, _ := operator.post("/admin/api-keys", form)
	require.Equal(t, http.StatusForbidden, resp.StatusCode)
	resp, doc := b.post("/admin/api-keys", form)
	require.Equal(t, http.StatusOK, resp.StatusCode)
	secret := doc.Find("#new-key").Text()
	credential, err := d.people.CheckKey(context.Background(), secret)
	require.NoError(t, err)
	require.Equal(t, "acme-prints", credential.Merchant)
	for _, path := range []string{"/admin/api-keys", "/admin/api/api-keys", "/admin/audit", "/admin/api/audit"} {
		_, doc = b.get(path)
		require.NotContains(t, doc.Text(), secret, path)
	}
	for _, bad := range []url.Values{{"merchant": {"Acme Prints"}, "reason": {"x"}}, {"merchant": {"acme"}, "reason": {""}}} {
		bad.Set("action_id", actions.NewID())
		bad.Set("password", password)
		resp, _ = b.post("/admin/api-keys", bad)
		require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode, bad)
	}
	require.Equal(t, 1, d.count(`SELECT count(*) FROM api_keys`), "without a reason there is no key")
	_, doc = b.get("/admin/api-keys")
	revoke := doc.Find("form[action$='/revoke']").AttrOr("action", "")
	for range 2 {
		resp, _ = b.post(revoke, url.Values{"reason": {"leaked"}})
		require.Equal(t, http.StatusSeeOther, resp.StatusCode)
	}
	_, err = d.people.CheckKey(context.Background(), secret)
	require.Error(t, err)
	require.Equal(t, 1, d.count(`SELECT count(*) FROM audit_entries WHERE action = 'key.revoke' AND reason = 'leaked'`))
	resp, _ = b.post("/admin/api-keys/key_nothing/revoke", url.Values{"reason": {"x"}})
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
}
