package main

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/app"
	"shop/internal/cli"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
)

// run runs a command line, split at spaces, requires an exit code and returns the output.
func run(t *testing.T, p cli.Program, wantCode int, line string) string {
	t.Helper()
	var output bytes.Buffer
	code := p.Run(t.Context(), strings.Fields(line), &output, &output)
	require.Equal(t, wantCode, code, "%s %s\n%s", p.Name, line, &output)
	return output.String()
}

func setValidEnv(t *testing.T) {
	t.Setenv("DATABASE_URL", "postgres://127.0.0.1:1/shop")
	t.Setenv("SHOP_DB_WAIT", "0s")
	t.Setenv("STRIPE_SECRET_KEY", "sk_test_cli")
	t.Setenv("STRIPE_PUBLISHABLE_KEY", "pk_test_cli")
	t.Setenv("SMTP_URL", "smtp://127.0.0.1:1")
}

// commandTree maps each command, such as "user add", to its flags and arguments by name.
func commandTree(p cli.Program) map[string]map[string]*kong.Value {
	tree := map[string]map[string]*kong.Value{}
	for _, command := range kong.Must(p.NewCommands()).Model.Leaves(false) {
		values := map[string]*kong.Value{}
		for _, flag := range command.Flags {
			values["--"+flag.Name] = flag.Value
		}
		for _, arg := range command.Positional {
			values[arg.Name] = arg
		}
		tree[command.Path()] = values
	}
	return tree
}

func TestCommands_IncludeThoseOfShop(t *testing.T) {
	dev := commandTree(shopdev)
	for command, values := range commandTree(cli.Shop) {
		require.Contains(t, dev, command)
		for name, value := range values {
			require.Contains(t, dev[command], name, command)
			assert.Equal(t, value.Tag, dev[command][name].Tag, "%s %s", command, name)
		}
	}
}

func TestShop_PointsToShopdevForEveryAddition(t *testing.T) {
	setValidEnv(t)
	production := commandTree(cli.Shop)
	for command, values := range commandTree(shopdev) {
		if production[command] == nil {
			assert.Contains(t, run(t, cli.Shop, 2, command), "run `shopdev "+strings.Fields(command)[0])
			continue
		}
		for name, value := range values {
			if production[command][name] != nil {
				continue
			}
			assert.Contains(t, run(t, cli.Shop, 2, command+" "+name), "unknown flag")
			for _, variable := range value.Tag.Envs {
				t.Setenv(variable, "true")
				assert.Contains(t, run(t, cli.Shop, 0, command+" --help"), "ignoring "+variable+",")
			}
		}
	}
}

func TestCommands_RefuseLiveKeys(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(file, []byte("\u00a0rk_live_hunter2\n"), 0o600))
	for name, value := range map[string]string{
		"STRIPE_SECRET_KEY": "sk_live_hunter2", "STRIPE_PUBLISHABLE_KEY": "pk_live_x", "STRIPE_SECRET_KEY_FILE": file,
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			for command := range commandTree(shopdev) {
				output := run(t, shopdev, 2, command)
				require.Contains(t, output, name+" has a live Stripe key")
				require.NotContains(t, output, "hunter2")
			}
		})
	}
	for _, line := range []string{"web --stripe-secret-key=sk_live_x", "verify --stripe-secret-key rk_live_x"} {
		require.Contains(t, run(t, shopdev, 2, line), "live Stripe key")
	}
}

func TestSandbox_RefusesBadInputAndChangesNothing(t *testing.T) {
	dir := t.TempDir()
	journal := filepath.Join(dir, "stripe.journal")
	require.NoError(t, os.WriteFile(journal, nil, 0o600))
	for _, c := range []struct{ secret, publishable, base, want string }{
		{"", "pk_test_x", "", "set STRIPE_SECRET_KEY"},
		{"sk_test_…", "pk_test_…", "", "set STRIPE_SECRET_KEY"},
		{"sk_test_hunter2\n", "pk_test_x", "", "set STRIPE_SECRET_KEY"},
		{"sk_test_hunter2", "", "", "set STRIPE_PUBLISHABLE_KEY"},
		{"sk_test_hunter2", "sk_test_hunter2", "", "set STRIPE_PUBLISHABLE_KEY"},
		{"sk_test_hunter2", "pk_test_x", "http://127.0.0.1:1", "unset STRIPE_API_BASE"},
		{"sk_test_hunter2", "pk_test_x", "", "has the demo's data"},
	} {
		t.Setenv("STRIPE_SECRET_KEY", c.secret)
		t.Setenv("STRIPE_PUBLISHABLE_KEY", c.publishable)
		t.Setenv("STRIPE_API_BASE", c.base)
		output := run(t, shopdev, 1, "sandbox --fresh --data "+dir)
		require.Contains(t, output, c.want)
		require.NotContains(t, output, "hunter2")
		require.FileExists(t, journal)
	}
}

// The rules of shop still apply to the commands that shopdev extends.
func TestSettings_RejectInvalidValues(t *testing.T) {
	setValidEnv(t)
	for line, want := range map[string]string{
		"stripe-sim --rate-limit=-1":      "STRIPE_SIM_RATE_LIMIT",
		"migrate --currency=USD":          "SHOP_CURRENCY",
		"verify --inbox-url=nowhere":      "SHOP_INBOX_URL",
		"verify --stripe-sim=nowhere":     "--stripe-sim",
		"web --sign-in-token=token":       "SHOP_SIGN_IN_TOKEN",
		"web --stripe-publishable-key=no": "STRIPE_PUBLISHABLE_KEY",
		"worker --smtp-url=nowhere":       "SMTP_URL",
	} {
		require.Contains(t, run(t, shopdev, 2, line), want)
	}
}

func TestMigrate_RefusesMovableClockOnLiveDatabase(t *testing.T) {
	pool, databaseURL := dbtest.Open(t)
	_, err := pool.Exec(t.Context(), `UPDATE installation SET stripe_live = true`)
	require.NoError(t, err)
	require.Contains(t, run(t, shopdev, 1, "migrate --movable-clock --database-url="+databaseURL), "--movable-clock")
}

func TestWeb_ServesDevelopmentPagesOnlyOnRequest(t *testing.T) {
	setValidEnv(t)
	_, databaseURL := dbtest.Open(t)
	t.Setenv("DATABASE_URL", databaseURL)
	t.Setenv("STRIPE_API_BASE", simtest.Stripe(t))
	faults := " --faults-dir=" + t.TempDir()

	const ok, missing, postOnly = http.StatusOK, http.StatusNotFound, http.StatusMethodNotAllowed
	for flags, want := range map[string][]int{
		"--demo-notice --local-demo" + faults: {ok, missing, postOnly},
		"--demo-notice --sign-in-token=token": {missing, missing, missing},
		"--dev" + faults:                      {missing, ok, missing},
	} {
		assert.Equal(t, want, statuses(t, flags, "/lab", "/dev/stories", "/admin/sign-in/demo"), flags)
	}
	assert.Equal(t, []int{ok, ok, ok}, statuses(t, "--dev", "/assets/lab.css", "/assets/lab.js", "/assets/demo.css"))
}

// statuses runs shopdev web with the given flags and requests each path.
func statuses(t *testing.T, flags string, paths ...string) (all []int) {
	unused, err := app.Listen("127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, unused.Close())
	addr := unused.Addr().String()

	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	wg.Go(func() {
		assert.Zero(t, shopdev.Run(ctx, strings.Fields("web --addr="+addr+" "+flags), io.Discard, t.Output()))
	})

	for _, path := range paths {
		var resp *http.Response
		require.Eventually(t, func() bool {
			resp, err = http.Get("http://" + addr + path)
			return err == nil
		}, time.Minute, 20*time.Millisecond)
		require.NoError(t, resp.Body.Close())
		all = append(all, resp.StatusCode)
	}
	return all
}
