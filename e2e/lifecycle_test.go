//go:build slow

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/simtest"
)

func TestDemo_RestartKeepsDataUnlessFresh(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	first := d.ready

	info, err := os.Stat(d.readyFile())
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode().Perm(), "the ready file contains credentials")

	o := d.paidOrder(t)
	waitFor(t, "the order in the terminal", func() bool { return strings.Contains(d.output(), "$18.00") })
	for _, link := range []string{d.ShopURL, d.StripeURL, d.InboxURL, d.AdminLoginURL} {
		require.Contains(t, d.output(), link)
		require.Less(t, d.client(t).get(link).status, 400, link)
	}
	d.requireCleanStop(t)

	require.NoError(t, d.start())
	require.Equal(t, first.APIKey, d.APIKey)
	oldLink := strings.TrimPrefix(first.AdminLoginURL, first.ShopURL)
	require.NotContains(t, d.AdminLoginURL, oldLink)
	require.Equal(t, http.StatusUnauthorized, d.client(t).get(oldLink).status)
	replay, err := d.postOrder(t.Context(), o.Email, "enamel-mug", methodVisa)
	require.NoError(t, err)
	require.Equal(t, o.PublicID, decode[apiOrder](t, replay).ID)
	require.Equal(t, "true", replay.header.Get("Idempotent-Replayed"))
	d.paidOrder(t)
	d.requirePaidOnce(t, o)
	d.onlyEmail(t, o)
	_, err = d.db.Exec(t.Context(), `DROP TABLE migration_checksums`)
	require.NoError(t, err)
	d.requireCleanStop(t)

	require.ErrorContains(t, d.start(), "the demo's data in")
	require.NoError(t, d.start("--fresh", "--no-faults"))
	require.Zero(t, d.count(t, "orders"))
	require.Empty(t, d.ledger(t))
	require.Empty(t, simtest.Emails(t, d.InboxURL, o.Email))
	require.Equal(t, http.StatusNotFound, d.client(t).get("/lab").status)
	d.paidOrder(t)
}

func TestDemo_StartsAfterInterruptedStartupAndOnBusyPort(t *testing.T) {
	t.Parallel()
	d := newDemo(t)
	require.NoError(t, d.launch())
	waitFor(t, "startup to spawn a process", func() bool { return len(d.processTree(t)) > 1 })
	d.requireCleanStop(t)

	busy, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer busy.Close()
	d.addr = busy.Addr().String()
	require.NoError(t, d.start())
	require.NotEqual(t, "http://"+d.addr, d.ShopURL)
	require.Contains(t, d.output(), fmt.Sprint(busy.Addr().(*net.TCPAddr).Port))
	d.paidOrder(t)
}

func TestDemo_StopsIfAProcessExitsDuringStartup(t *testing.T) {
	t.Parallel()
	const fail = "echo bad setting >&2; exit 3"
	d := newDemo(t)
	stopPostgres := fmt.Sprintf(`kill -INT $(head -n 1 $(find -L %q -name postmaster.pid))`, d.data)
	requireFailure := func(t *testing.T, want string, flags ...string) {
		require.Error(t, d.start(flags...))
		require.Error(t, d.exitErr)
		require.Regexp(t, want, d.output())
		require.NotRegexp(t, `\); restarting|deadline exceeded|context canceled`, d.output())
		require.LessOrEqual(t, strings.Count(d.output(), "bad setting"), 1, "the output of an earlier run is shown")
	}

	// Each script runs before a shop command. The command cat never becomes ready.
	for _, tc := range []struct{ name, script, want string }{
		{"web", "web) " + fail, `web exited during startup \(exit status 3\).*\s+bad setting`},
		{"status 0", "web) echo bad setting; exit", `web exited during startup \(exit status 0\)`},
		{"worker before web is ready", "web) exec cat;; worker) " + fail, `worker(-2)? exited.*\s+bad setting`},
		{"second worker", `worker) mkdir "$0.first" 2>&- || { ` + fail + "; }", `worker(-2)? exited.*\s+bad setting`},
		{"postgres", "web) " + stopPostgres + "; exec cat", `(?s)postgres exited during startup.*fast shutdown`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			defer func() { _ = d.stop() }()
			wrapper := filepath.Join(t.TempDir(), "shop")
			script := fmt.Sprintf("#!/bin/sh\ncase $1 in %s;; esac\nexec %q \"$@\"\n", tc.script, productionBinary)
			require.NoError(t, os.WriteFile(wrapper, []byte(script), 0o700))
			requireFailure(t, tc.want, "--binary", wrapper)
		})
	}

	t.Run("simulator of a sandbox", func(t *testing.T) {
		d = newDemo(t)
		d.sandboxEnv = sandboxEnv(simtest.Stripe(t), "first")
		require.NoError(t, d.start("--no-smoke"))
		require.NoError(t, d.stop())
		journal := filepath.Join(d.data, "mail.journal")
		require.NoError(t, os.RemoveAll(journal))
		require.NoError(t, os.Mkdir(journal, 0o700))
		requireFailure(t, `(?s)mail-sim exited during startup.*is a directory`)
	})
}

func TestDemo_RefusesDataDirectoryInUse(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	second := &demo{dir: t.TempDir(), data: d.data, addr: d.addr}
	require.ErrorContains(t, second.start(), fmt.Sprint(d.cmd.Process.Pid))
	require.Error(t, second.exitErr)
	require.Error(t, second.start("--fresh"))
	require.Error(t, second.exitErr)

	require.FileExists(t, filepath.Join(d.data, "keys.json"))
	d.paidOrder(t)
}

func TestDemo_RunsLabExperiment(t *testing.T) {
	t.Parallel()
	c := sharedDemo(t).client(t)
	require.NotZero(t, c.get("/").find(`a[href="/lab"]`).Length())
	require.Equal(t, http.StatusNotFound, c.get("/lab/unknown").status)

	results := c.get(c.location(c.post("/lab/retries", nil))).find("table").First()
	var cells []string
	for _, cell := range results.Find("tbody td").EachIter() {
		cells = append(cells, cell.Text())
	}
	// Requests, charges and replays, first without and then with an idempotency key.
	require.Equal(t, []string{"6", "6", "0", "6", "1", "5"}, cells)
}

// The shell examples in docs/api.md work as written, and running them again creates nothing new.
// A block marked "sh refused" must fail.
func TestDemo_RunsAPIGuideExamples(t *testing.T) {
	t.Parallel()
	d := startDemo(t) // the examples list all orders
	guide, err := os.ReadFile("../docs/api.md")
	require.NoError(t, err)

	script := "set -euo pipefail\ncurl() { command curl --fail-with-body \"$@\"; }\n"
	for _, block := range regexp.MustCompile("(?s)```sh( refused)?\n(.*?)```").FindAllSubmatch(guide, -1) {
		lines := string(block[2])
		if block[1] != nil {
			lines = "if\n" + lines + "then echo 'expected a failure'; exit 1; fi\n"
		}
		script += lines + "echo\n"
	}
	const defaultURL = "http://127.0.0.1:8080/api/v1"
	require.Contains(t, script, defaultURL)
	script = strings.ReplaceAll(script, defaultURL, d.APIURL)

	dir := t.TempDir()
	require.NoError(t, os.Symlink(d.data, filepath.Join(dir, ".demo")))
	runExamples := func() (output string, ids []string) {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", script)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		ids = regexp.MustCompile(`(ord|rfd|cap|we)_[a-z0-9]{26}`).FindAllString(string(out), -1)
		slices.Sort(ids)
		return string(out), slices.Compact(ids)
	}

	output, ids := runExamples()
	for _, want := range []string{
		`"state":"paid"`, `"amount":500`, `"purpose":"tip"`, `"state":"payment_failed"`, `"attempt":2`,
		"/_sim/3ds/", `"state":"succeeded"`, `"type":"order.paid"`, `"state":"enabled"`,
	} {
		require.Contains(t, output, want)
	}
	_, idsAgain := runExamples()
	require.Equal(t, ids, idsAgain)

	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 1, "the examples must not leave files behind")
}

// requireCleanStop interrupts the demo and requires that no process or ready file remains.
func (d *demo) requireCleanStop(t *testing.T) {
	t.Helper()
	tree := d.processTree(t)
	require.NoError(t, d.stop())
	waitForExit(t, tree)
	require.NoFileExists(t, d.readyFile())
}
