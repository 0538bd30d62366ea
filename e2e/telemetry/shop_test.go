//go:build slow

// Package telemetry tests the shop binary's traces, logs and metrics with an OTLP receiver and a real Prometheus.
package telemetry

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/supervisor"
	"shop/internal/dev/testutil/binarytest"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/orders"
)

const (
	apiKey      = "shop_telemetrytesttelemetrytest"
	signInToken = "telemetrysignintoken"
	timeout     = 90 * time.Second // only a failing test reaches it
)

var binary string

func TestMain(m *testing.M) { os.Exit(binarytest.With(&binary, m.Run)) }

type shop struct {
	pool        *pgxpool.Pool
	web, worker *supervisor.Process // web's second address is the internal one
	client      *http.Client
}

func startShop(t *testing.T, env ...string) *shop {
	pool, databaseURL := dbtest.Open(t)
	require.NoError(t, orders.NewStore(pool).Seed(t.Context(), "usd"))
	_, smtp := simtest.Inbox(t)
	stripeURL := simtest.Stripe(t)
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)

	s := &shop{pool, newProcess(t, "web"), newProcess(t, "worker"), &http.Client{Jar: jar, Timeout: timeout}}
	require.NoError(t, s.web.Listen("127.0.0.1:0"))
	env = append(env,
		"DATABASE_URL="+databaseURL, "SMTP_URL=smtp://"+smtp, "STRIPE_API_BASE="+stripeURL,
		"STRIPE_SECRET_KEY=sk_test_telemetry", "STRIPE_PUBLISHABLE_KEY=pk_test_telemetry",
		"SHOP_ADDR=fd:3", "SHOP_INTERNAL_ADDR=fd:4", "SHOP_WORKER_ADDR=fd:3", "SHOP_URL="+s.web.URL(),
		"SHOP_API_KEY="+apiKey, "SHOP_SIGN_IN_TOKEN="+signInToken, "SHOP_DEMO=true", "SHOP_DB_CONNS=7")
	for _, p := range []*supervisor.Process{s.web, s.worker} {
		p.Start(p.Name, env...)
		require.NoError(t, p.WaitReady(t.Context(), timeout))
	}
	return s
}

func newProcess(t *testing.T, name string) *supervisor.Process {
	p := &supervisor.Process{
		Name: name, Executable: binary, LogDir: t.TempDir(), StopTimeout: 10 * time.Second,
		OnExit: func(err error) { t.Errorf("%s exited: %v", name, err) }, MaxRestartDelay: timeout,
	}
	require.NoError(t, p.Listen("127.0.0.1:0"))
	t.Cleanup(func() {
		if supervisor.Stop(p); t.Failed() {
			t.Log(logOf(t, p))
		}
	})
	return p
}

func logOf(t require.TestingT, p *supervisor.Process) string {
	return readFile(t, filepath.Join(p.LogDir, p.Name+".log"))
}

func readFile(t require.TestingT, path string) string {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

func (s *shop) request(t require.TestingT, method, url, body string) (status int, response string) {
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	require.NoError(t, err)
	if body != "" {
		req.Header = http.Header{
			"Authorization": {"Bearer " + apiKey}, "Content-Type": {"application/json"}, "Idempotency-Key": {"order"},
		}
	}
	resp, err := s.client.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return resp.StatusCode, string(content)
}

func (s *shop) get(t require.TestingT, url string) string {
	status, body := s.request(t, http.MethodGet, url, "")
	require.Equal(t, http.StatusOK, status, "%s: %s", url, body)
	return body
}

// order places an order and returns its ID. A second call is a replay.
func (s *shop) order(t *testing.T) string {
	_, body := s.request(t, http.MethodPost, s.web.URL()+"/api/v1/orders", `{"email":"ada@example.com",
		"name":"Ada Lovelace","payment_method":"pm_card_visa","lines":[{"sku":"wall-clock","quantity":1}]}`)
	var order struct{ ID string }
	require.NoError(t, json.Unmarshal([]byte(body), &order))
	require.NotEmpty(t, order.ID, body)
	return order.ID
}

func eventually(t *testing.T, check func(*assert.CollectT)) {
	t.Helper()
	require.EventuallyWithT(t, check, timeout, 200*time.Millisecond)
}
