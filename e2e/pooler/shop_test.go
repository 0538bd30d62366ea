//go:build slow && unix

// Package pooler runs the shop binary behind PgBouncer and against a server with few connections.
package pooler

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"shop/internal/dev/localpg"
	"shop/internal/dev/testutil/binarytest"
	"shop/internal/dev/testutil/simtest"
)

const (
	apiKey      = "shop_poolertestpoolertestpooler"
	signInToken = "poolertestpoolertestpooler"
	timeout     = 5 * time.Minute
)

var binary string

func TestMain(m *testing.M) { os.Exit(binarytest.With(&binary, m.Run)) }

type shop struct {
	t              *testing.T
	admin          *pgx.Conn // a superuser
	url, directURL string
	env            []string // later entries take precedence
	client         *http.Client
}

// newShop starts the simulators and a server with an empty database. The shop's role is not a superuser.
func newShop(t *testing.T, settings map[string]string) *shop {
	dir, err := os.MkdirTemp("", "shop-pooler-")
	require.NoError(t, err)
	settings["fsync"] = "off"
	cluster, err := localpg.Start(t.Context(), localpg.Config{
		DataDir: dir, BinDir: os.Getenv("SHOP_PG_BIN"), ExitWithParent: true, Ephemeral: true, Settings: settings,
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = cluster.Stop(context.Background()) })

	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	s := &shop{
		t: t, client: &http.Client{Jar: jar, Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}},
		directURL: fmt.Sprintf("postgres://app:secret@127.0.0.1:%d/postgres?sslmode=disable", cluster.Port()),
	}
	s.admin, err = pgx.Connect(t.Context(), cluster.URL("postgres"))
	require.NoError(t, err)
	t.Cleanup(func() { s.admin.Close(context.Background()) })
	s.exec(`SET default_transaction_isolation = 'read committed'`)
	s.exec(`CREATE ROLE app LOGIN PASSWORD 'secret'; ALTER DATABASE postgres OWNER TO app`)

	_, smtp := simtest.Inbox(t)
	s.env = []string{
		"DATABASE_URL=" + s.directURL, "SMTP_URL=smtp://" + smtp, "STRIPE_API_BASE=" + simtest.Stripe(t),
		"STRIPE_SECRET_KEY=sk_test_pooler", "STRIPE_PUBLISHABLE_KEY=pk_test_pooler",
		"SHOP_API_KEY=" + apiKey, "SHOP_DEMO=true", "SHOP_SIGN_IN_TOKEN=" + signInToken,
	}
	return s
}

// A Unix socket needs no free port. Round robin sends consecutive statements to different sessions.
const pgBouncerConfig = `[databases]
postgres = host=127.0.0.1 port=%d
[pgbouncer]
unix_socket_dir = %s
auth_file = %[2]s/users.txt
pool_mode = transaction
server_round_robin = 1
`

// startPgBouncer returns the URL of a new PgBouncer in transaction mode.
func (s *shop) startPgBouncer() string {
	t := s.t
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/pgbouncer"); err != nil {
			require.Empty(t, os.Getenv("CI"), "PgBouncer is required in CI")
			t.Skip("PgBouncer is not installed")
		}
	}

	// PgBouncer refuses to run as root, so another user must be able to reach its directory.
	dir, err := os.MkdirTemp("/var/tmp", "shop-pgbouncer-")
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	config := filepath.Join(dir, "pgbouncer.ini")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, pgBouncerConfig, s.admin.Config().Port, dir), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "users.txt"), []byte(`"app" "secret"`+"\n"), 0o600))
	args := []string{config}
	if os.Geteuid() == 0 {
		require.NoError(t, exec.Command("chown", "-R", "nobody", dir).Run())
		args = []string{"-u", "nobody", config}
	}
	s.start(exec.Command(program, args...))

	url := "postgres://app:secret@/postgres?port=6432&host=" + dir
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		conn, err := pgx.Connect(t.Context(), url)
		require.NoError(c, err)
		conn.Close(t.Context())
	}, timeout, 25*time.Millisecond)
	return url
}

// start runs cmd until the test ends, and returns a function that reads its log.
func (s *shop) start(cmd *exec.Cmd) (readLog func() string) {
	file, err := os.Create(filepath.Join(s.t.TempDir(), "log"))
	require.NoError(s.t, err)
	defer file.Close()
	readLog = func() string {
		content, _ := os.ReadFile(file.Name())
		return string(content)
	}

	cmd.Stderr = file
	require.NoError(s.t, cmd.Start())
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if s.t.Failed() {
			s.t.Logf("%s:\n%s", cmd, readLog())
		}
	})
	return readLog
}

func (s *shop) command(line string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*timeout)
	s.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, binary, strings.Fields(line)...)
	cmd.Env = s.env
	return cmd
}

func (s *shop) run(line string) {
	s.t.Helper()
	out, err := s.command(line).CombinedOutput()
	require.NoError(s.t, err, "shop %s:\n%s", line, out)
}

func (s *shop) requireFailure(line, message string) {
	s.t.Helper()
	out, err := s.command(line).CombinedOutput()
	require.Error(s.t, err, line)
	require.Contains(s.t, string(out), message, line)
}

func (s *shop) startWeb() (readLog func() string) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(s.t, err)
	socket, err := listener.File()
	require.NoError(s.t, err)
	s.url = "http://" + listener.Addr().String()
	s.env = append(s.env, "SHOP_URL="+s.url)

	cmd := s.command("web --addr fd:3")
	cmd.ExtraFiles = []*os.File{socket}
	readLog = s.start(cmd)
	listener.Close()
	socket.Close()
	s.get("/healthz")
	return readLog
}

// get requires a successful response, and returns its path after redirects.
func (s *shop) get(path string) string {
	s.t.Helper()
	resp, err := s.client.Get(s.url + path)
	require.NoError(s.t, err)
	defer resp.Body.Close()
	require.Equal(s.t, http.StatusOK, resp.StatusCode, path)
	return resp.Request.URL.Path
}

// placeOrders places n orders from 40 clients and waits for their receipts. Clients retry a 503, which a slow
// machine can cause, so callers check the log for the errors that they rule out.
func (s *shop) placeOrders(n int) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	var clients errgroup.Group
	clients.SetLimit(40)
	for i := range n {
		clients.Go(func() error { return s.placeOrder(ctx, fmt.Sprintf("ada%d@example.com", i)) })
	}
	require.NoError(s.t, clients.Wait())
	s.waitFor(n, `SELECT count(*) FROM receipts`)
}

func (s *shop) placeOrder(ctx context.Context, email string) error {
	body := fmt.Sprintf(`{"email":%q,"name":"Ada","payment_method":"pm_card_visa",
		"lines":[{"sku":"wall-clock","quantity":1}]}`, email)
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url+"/api/v1/orders", strings.NewReader(body))
		if err != nil {
			return err
		}
		req.Header = http.Header{
			"Authorization": {"Bearer " + apiKey}, "Content-Type": {"application/json"}, "Idempotency-Key": {email},
		}
		resp, err := s.client.Do(req)
		if err != nil {
			return err
		}
		response, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode < 300 {
			return err
		}
		if resp.StatusCode != http.StatusServiceUnavailable {
			return fmt.Errorf("%s: %s", resp.Status, response)
		}
		s.t.Logf("retrying the order of %s", email)
	}
}

func (s *shop) exec(sql string) {
	s.t.Helper()
	_, err := s.admin.Exec(s.t.Context(), sql)
	require.NoError(s.t, err)
}

func (s *shop) waitFor(want int, sql string) {
	s.t.Helper()
	require.EventuallyWithT(s.t, func(c *assert.CollectT) {
		var got int
		require.NoError(c, s.admin.QueryRow(s.t.Context(), sql).Scan(&got))
		require.Equal(c, want, got)
	}, timeout, 50*time.Millisecond, sql)
}
