// Package restore tests that no effect is repeated after the database loses commits. Each test runs the shop
// binary, restores its database with pg_dump and pg_restore, and checks the simulators, which keep their state.
// The erasure and upgrade tests use the same setup, to search a backup for personal data and to load an old one.
package restore

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/localpg"
	"shop/internal/dev/testutil/binarytest"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/platform/postgres"
)

const (
	apiKey   = "shop_restoretestrestoretestkey2"
	password = "seven quiet lanterns"
	price    = 7600 // of one wall-clock
)

var binary string

func TestMain(m *testing.M) { os.Exit(binarytest.With(&binary, m.Run)) }

type shop struct {
	t                                     *testing.T
	pool                                  *pgxpool.Pool
	url, databaseURL, stripeURL, inboxURL string
	binary, dumpFile                      string
	env                                   []string
	socket                                *os.File // outlives the processes, so the address stays the same
	process                               *exec.Cmd
	browser                               *http.Client
}

// newShop starts a shop with a worker, the sample catalog and a movable clock.
func newShop(t *testing.T) *shop {
	t.Parallel()
	s := newStoppedShop(t, simtest.Stripe(t))
	require.NoError(t, postgres.MakeClockMovable(t.Context(), s.pool))
	s.run("migrate", "--seed")
	s.start("--with-worker")
	return s
}

func newStoppedShop(t *testing.T, stripeURL string) *shop {
	s := &shop{t: t, binary: binary, stripeURL: stripeURL, dumpFile: filepath.Join(t.TempDir(), "dump")}
	s.pool, s.databaseURL = dbtest.Open(t)
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	s.browser = &http.Client{Jar: jar, Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	s.listen()

	var smtp string
	s.inboxURL, smtp = simtest.Inbox(t)
	s.env = []string{
		"DATABASE_URL=" + s.databaseURL, "SMTP_URL=smtp://" + smtp, "STRIPE_API_BASE=" + s.stripeURL,
		"STRIPE_SECRET_KEY=sk_test_restore", "STRIPE_PUBLISHABLE_KEY=pk_test_restore",
		"SHOP_ADDR=fd:3", "SHOP_URL=" + s.url, "SHOP_API_KEY=" + apiKey, "SHOP_DEMO=true", "SHOP_DB_CONNS=7",
	}
	return s
}

// listen gives the shop an address of its own.
func (s *shop) listen() {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(s.t, err)
	defer listener.Close()
	s.url = "http://" + listener.Addr().String()
	s.socket, err = listener.File()
	require.NoError(s.t, err)
	s.t.Cleanup(func() { s.kill(); s.socket.Close() })
}

func (s *shop) command(args ...string) *exec.Cmd {
	cmd := exec.Command(s.binary, args...)
	cmd.Env = s.env
	return cmd
}

func (s *shop) mustRun(cmd *exec.Cmd) {
	s.t.Helper()
	out, err := cmd.CombinedOutput()
	require.NoError(s.t, err, "%s:\n%s", cmd, out)
}

func (s *shop) run(args ...string) {
	s.t.Helper()
	s.mustRun(s.command(args...))
}

// fail runs a command that must fail, and returns its output.
func (s *shop) fail(args ...string) string {
	s.t.Helper()
	out, err := s.command(args...).CombinedOutput()
	require.Error(s.t, err, "%s", out)
	return string(out)
}

func (s *shop) signIn(role string) {
	const email = "operator@example.com"
	addUser := s.command("user", "add", email, "--name", "Grace", "--role", role, "--password-file=-")
	addUser.Stdin = strings.NewReader(password)
	s.mustRun(addUser)
	s.form("/admin/sign-in", url.Values{"email": {email}, "password": {password}})(http.StatusOK)
}

// start replaces the running process with a new "shop web".
func (s *shop) start(flags ...string) {
	s.kill()
	s.process = s.command(append([]string{"web"}, flags...)...)
	s.process.ExtraFiles, s.process.Stderr = []*os.File{s.socket}, s.t.Output()
	require.NoError(s.t, s.process.Start())
	s.body(s.browser.Get(s.url + "/readyz"))
}

func (s *shop) kill() {
	if s.process != nil {
		_ = s.process.Process.Kill()
		_ = s.process.Wait()
	}
}

func (s *shop) runPostgresTool(name string, args ...string) {
	dir, err := localpg.FindBin(os.Getenv("SHOP_PG_BIN"))
	require.NoError(s.t, err)
	s.mustRun(exec.Command(filepath.Join(dir, name), args...))
}

func (s *shop) backUp() {
	s.runPostgresTool("pg_dump", "--format=custom", "--file", s.dumpFile, s.databaseURL)
}

// restore kills the shop, restores the backup, and advances the database's and Stripe's clocks by downtime.
func (s *shop) restore(downtime time.Duration) {
	s.kill()
	s.runPostgresTool("pg_restore", "--clean", "--single-transaction", "--dbname", s.databaseURL, s.dumpFile)
	s.pool.Reset()
	if downtime > 0 {
		require.NoError(s.t, postgres.MoveClock(s.t.Context(), s.pool, downtime))
		advance := strings.NewReader(fmt.Sprintf(`{"advance":%q}`, downtime))
		s.body(http.Post(s.stripeURL+"/_sim/clock", "application/json", advance))
	}
}

// waitIdle waits until every message is dispatched and every operation is done. Stripe events are excluded, because
// those about a lost order wait for that order for several minutes.
func (s *shop) waitIdle() {
	s.t.Helper()
	require.EventuallyWithT(s.t, func(t *assert.CollectT) {
		var open []string
		require.NoError(t, s.pool.QueryRow(s.t.Context(), `SELECT ARRAY(
			SELECT concat_ws(' ', topic, last_error) FROM outbox_messages WHERE dispatched_at IS NULL
			UNION ALL
			SELECT concat_ws(' ', kind, state, error)
			FROM operations
			WHERE state <> 'done' AND kind <> 'stripe-event')`,
		).Scan(&open))
		require.Empty(t, open)
	}, 3*time.Minute, 25*time.Millisecond) // River takes up to 90 seconds to rescue a killed worker's job
}

func (s *shop) query(sql string, args ...any) (value string) {
	s.t.Helper()
	require.NoError(s.t, s.pool.QueryRow(s.t.Context(), `SELECT (`+sql+`)::text`, args...).Scan(&value))
	return value
}

// body returns the body of a successful response.
func (s *shop) body(resp *http.Response, err error) []byte {
	s.t.Helper()
	require.NoError(s.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(s.t, err)
	require.Less(s.t, resp.StatusCode, 300, "%s: %s", resp.Request.URL, body)
	return body
}

// post sends an API request and returns the ID of the object it creates.
func (s *shop) post(key, path, body string) string {
	s.t.Helper()
	var created struct{ ID string }
	require.NoError(s.t, json.Unmarshal(s.body(s.send(key, path, body)), &created))
	return created.ID
}

// send sends an API request, which may be refused.
func (s *shop) send(key, path, body string) (*http.Response, error) {
	req, err := http.NewRequest(http.MethodPost, s.url+"/api/v1"+path, strings.NewReader(body))
	require.NoError(s.t, err)
	req.Header = http.Header{
		"Authorization": {"Bearer " + apiKey}, "Content-Type": {"application/json"}, "Idempotency-Key": {key},
	}
	return s.browser.Do(req)
}

// order orders one item for key@example.com.
func (s *shop) order(key, captureMethod string) string {
	s.t.Helper()
	return s.post(key, "/orders", fmt.Sprintf(`{"email":"%s@example.com","name":"Ada","capture_method":%q,
		"payment_method":"pm_card_visa","lines":[{"sku":"wall-clock","quantity":1}]}`, key, captureMethod))
}

// payment waits for an order's initial payment and returns one of its columns.
func (s *shop) payment(orderID, column string) string {
	s.t.Helper()
	s.waitIdle()
	return s.query(`SELECT p.`+column+` FROM payments p JOIN orders o ON o.id = order_id
		WHERE o.public_id = $1 AND purpose = 'order'`, orderID)
}

// form loads a page and returns a function that submits its hidden fields, and values, to the same path.
func (s *shop) form(path string, values url.Values) (submit func(wantStatus int)) {
	s.t.Helper()
	page, err := goquery.NewDocumentFromReader(strings.NewReader(string(s.body(s.browser.Get(s.url + path)))))
	require.NoError(s.t, err)
	for _, input := range page.Find("input[type=hidden]").EachIter() {
		values.Add(input.AttrOr("name", ""), input.AttrOr("value", ""))
	}
	return func(wantStatus int) {
		resp, err := s.browser.PostForm(s.url+path, values)
		require.NoError(s.t, err)
		defer resp.Body.Close()
		require.Equal(s.t, wantStatus, resp.StatusCode, path)
	}
}

// totals are the external effects so far. Amounts are in cents.
type totals struct{ captured, refunded, emails int }

// requireTotals checks the totals at the simulators and in the database, and that shop verify passes.
// Emails are counted by Message-ID, because SMTP cannot reject a second copy.
func (s *shop) requireTotals(want totals) {
	s.t.Helper()
	s.waitIdle()
	var ledger struct {
		Accounts []struct{ Charges, Refunds []struct{ Amount int } }
	}
	require.NoError(s.t, json.Unmarshal(s.body(http.Get(s.stripeURL+"/_sim/ledger")), &ledger))
	var got totals
	for _, charge := range ledger.Accounts[0].Charges {
		got.captured += charge.Amount
	}
	for _, refund := range ledger.Accounts[0].Refunds {
		got.refunded += refund.Amount
	}

	var inbox struct{ Messages []map[string]any }
	require.NoError(s.t, json.Unmarshal(s.body(http.Get(s.inboxURL+"/api/messages")), &inbox))
	messageIDs := map[any]bool{}
	for _, m := range inbox.Messages {
		messageIDs[m["message_id"]] = true
	}
	got.emails = len(messageIDs)
	require.Equal(s.t, want, got, "at the simulators")

	require.NoError(s.t, s.pool.QueryRow(s.t.Context(), `SELECT (SELECT sum(amount) FROM payments),
		(SELECT coalesce(sum(amount), 0) FROM refunds WHERE state = 'succeeded'), (SELECT count(*) FROM receipts)`,
	).Scan(&got.captured, &got.refunded, &got.emails))
	require.Equal(s.t, want, got, "in the database")
	s.run("verify", "--inbox-url", s.inboxURL)
}
