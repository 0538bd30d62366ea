//go:build slow

// Package failover tests the shop binary against replicated PostgreSQL servers that are demoted, crashed and promoted.
package failover

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/localpg"
	"shop/internal/dev/supervisor"
	"shop/internal/dev/testutil/binarytest"
	"shop/internal/dev/testutil/simtest"
)

const (
	apiKey  = "shop_failovertestfailovertest22"
	timeout = 5 * time.Minute
	tick    = 100 * time.Millisecond
)

var (
	binary string
	client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
)

func TestMain(m *testing.M) { os.Exit(binarytest.With(&binary, m.Run)) }

type server struct {
	*localpg.Cluster
	t    *testing.T
	pool *pgxpool.Pool
}

func startServer(t *testing.T, standbyOf *localpg.Cluster) server {
	cluster, err := localpg.Start(t.Context(), localpg.Config{
		DataDir: t.TempDir(), BinDir: os.Getenv("SHOP_PG_BIN"), ExitWithParent: true, Ephemeral: true,
		StandbyOf: standbyOf, Settings: map[string]string{"fsync": "off", "wal_retrieve_retry_interval": "100ms"},
	})
	require.NoError(t, err)
	s := server{Cluster: cluster, t: t}
	t.Cleanup(s.crash)
	s.pool, err = pgxpool.New(t.Context(), cluster.URL("postgres"))
	require.NoError(t, err)
	t.Cleanup(s.pool.Close)
	return s
}

// crash relies on an ephemeral cluster's immediate shutdown, which sends no remaining WAL to the standby.
func (s server) crash() { require.NoError(s.t, s.Stop(context.Background())) }

func (s server) set(setting string) {
	for _, sql := range []string{`ALTER SYSTEM SET ` + setting, `SELECT pg_reload_conf()`} {
		_, err := s.pool.Exec(s.t.Context(), sql)
		require.NoError(s.t, err)
	}
}

func (s server) column(sql string) (values []string) {
	s.t.Helper()
	assert.NoError(s.t, s.pool.QueryRow(s.t.Context(), `SELECT ARRAY(`+sql+`)::text[]`).Scan(&values))
	return values
}

// await waits until a query of one column returns want.
func (s server) await(sql string, want ...string) {
	s.t.Helper()
	require.EventuallyWithT(s.t, func(t *assert.CollectT) {
		assert.ElementsMatch(t, want, s.column(sql))
	}, timeout, tick, sql)
}

func (s server) awaitIdle() {
	s.t.Helper()
	s.await(`
		SELECT concat_ws(' ', topic, last_error) FROM outbox_messages WHERE dispatched_at IS NULL
		UNION ALL
		SELECT concat_ws(' ', kind, state, error) FROM operations WHERE state <> 'done' AND kind <> 'stripe-event'`)
}

// shop is two web and two worker processes on a primary with a synchronous standby. No process may exit.
type shop struct {
	t                *testing.T
	primary, standby server
	web, all         []*supervisor.Process
	stripeURL        string
	env              []string
}

func newShop(t *testing.T) *shop {
	s := &shop{t: t, primary: startServer(t, nil), stripeURL: simtest.Stripe(t)}
	s.standby = startServer(t, s.primary.Cluster)
	s.primary.set(`synchronous_standby_names = '*'`)
	s.primary.await(`SELECT sync_state FROM pg_stat_replication WHERE application_name = 'walreceiver'`, "sync")

	hosts := strings.Replace(s.standby.URL("postgres"), "@", fmt.Sprintf("@127.0.0.1:%d,", s.primary.Port()), 1)
	inboxURL, smtp := simtest.Inbox(t)
	s.env = []string{
		"DATABASE_URL=" + hosts + "&target_session_attrs=read-write",
		"SMTP_URL=smtp://" + smtp, "SHOP_INBOX_URL=" + inboxURL, "STRIPE_API_BASE=" + s.stripeURL,
		"STRIPE_SECRET_KEY=sk_test_failover", "STRIPE_PUBLISHABLE_KEY=pk_test_failover", "SHOP_API_KEY=" + apiKey,
		"SHOP_ADDR=fd:3", "SHOP_WORKER_ADDR=fd:3", "SHOP_LEASE=8s", "STRIPE_TIMEOUT=3s", "SHOP_LOG_LEVEL=warn",
	}

	// The processes start before the schema exists, and must wait for it.
	s.web = []*supervisor.Process{s.start("web"), s.start("web")}
	s.all = slices.Concat(s.web, []*supervisor.Process{s.start("worker"), s.start("worker")})
	s.run("migrate", "--seed")
	s.awaitStatus("/readyz", http.StatusOK)
	return s
}

func (s *shop) start(command string) *supervisor.Process {
	p := &supervisor.Process{
		Name: command, Executable: binary, LogDir: s.t.TempDir(), StopTimeout: time.Second,
		MaxRestartDelay: timeout, OnExit: func(err error) { s.t.Errorf("%s exited: %v", command, err) },
	}
	require.NoError(s.t, p.Listen("127.0.0.1:0"))
	p.Start(command, s.env...)
	s.t.Cleanup(func() {
		supervisor.Stop(p)
		if log, _ := os.ReadFile(filepath.Join(p.LogDir, command+".log")); s.t.Failed() {
			s.t.Logf("%s:\n%s", command, log)
		}
	})
	return p
}

func (s *shop) run(args ...string) {
	s.t.Helper()
	cmd := exec.Command(binary, args...)
	cmd.Env = s.env
	out, err := cmd.CombinedOutput()
	require.NoError(s.t, err, "%s:\n%s", cmd, out)
}

// awaitStatus waits until every process responds with want.
func (s *shop) awaitStatus(path string, want int) {
	s.t.Helper()
	for _, p := range s.all {
		require.EventuallyWithT(s.t, func(t *assert.CollectT) {
			resp, err := client.Get(p.URL() + path)
			require.NoError(t, err)
			defer resp.Body.Close()
			require.Equal(t, want, resp.StatusCode)
		}, timeout, tick, "%s %s", p.Name, path)
	}
}

// order sends the nth order once and returns its ID, or "" after a response that asks for a retry.
// Any other response fails the test.
func (s *shop) order(n int) string {
	body := fmt.Sprintf(`{"email":"%d@example.com","name":"Ada","payment_method":"pm_card_visa",
		"lines":[{"sku":"wall-clock","quantity":1}]}`, n)
	req, _ := http.NewRequest(http.MethodPost, s.web[n%len(s.web)].URL()+"/api/v1/orders", strings.NewReader(body))
	req.Header = http.Header{
		"Authorization": {"Bearer " + apiKey}, "Content-Type": {"application/json"}, "Idempotency-Key": {fmt.Sprint(n)},
	}
	resp, err := client.Do(req)
	if !assert.NoError(s.t, err) {
		return ""
	}
	defer resp.Body.Close()

	if resp.StatusCode == http.StatusServiceUnavailable || resp.StatusCode == http.StatusConflict {
		assert.NotEmpty(s.t, resp.Header.Get("Retry-After"))
		return ""
	}
	var created struct{ ID string }
	assert.Equal(s.t, http.StatusCreated, resp.StatusCode)
	assert.NoError(s.t, json.NewDecoder(resp.Body).Decode(&created))
	return created.ID
}

// requirePaidOnce checks that the promoted standby has exactly these orders, with one charge and one receipt each.
func (s *shop) requirePaidOnce(ids []string) {
	s.t.Helper()
	s.standby.awaitIdle()
	require.ElementsMatch(s.t, ids, s.standby.column(`SELECT public_id FROM orders`))
	require.Empty(s.t, s.standby.column(`SELECT state FROM orders WHERE state <> 'paid'`))
	require.Len(s.t, s.standby.column(`SELECT 1 FROM receipts`), len(ids))
	require.Empty(s.t, s.standby.column(`SELECT topic FROM outbox_messages WHERE attempts > 0`), "parked messages")

	resp, err := client.Get(s.stripeURL + "/_sim/ledger")
	require.NoError(s.t, err)
	defer resp.Body.Close()
	var ledger struct {
		Accounts []struct{ Charges []struct{} }
	}
	require.NoError(s.t, json.NewDecoder(resp.Body).Decode(&ledger))
	require.Len(s.t, ledger.Accounts[0].Charges, len(ids), "charges at Stripe")
	s.run("verify", "--wait=3m")
}
