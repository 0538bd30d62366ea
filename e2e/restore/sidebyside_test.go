//go:build sidebyside

package restore

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/simtest"
)

var previousRelease = flag.String("previous-release", "", "absolute path of the previous release's shopdev")

// During a rolling upgrade or a rollback, two releases share the database, and either may have to finish the other's
// work. This test has a build tag of its own because it needs a binary that this checkout cannot build.
func TestSideBySide_EachReleaseFinishesTheOthersWork(t *testing.T) {
	require.FileExists(t, *previousRelease, "pass -previous-release")
	current := newStoppedShop(t, simtest.Stripe(t))
	current.env = append(current.env, "SHOP_LEASE=5s", "SHOP_WORKER_ADDR=127.0.0.1:0")
	previous := new(*current) // the same database and simulators
	previous.binary = *previousRelease
	previous.listen()

	previous.exec(`DROP SCHEMA public CASCADE; CREATE SCHEMA public`)
	previous.run("migrate", "--seed")
	previous.start()
	paid := previous.order("before-migrating", "automatic")
	previous.crashWorkerAt("charge.confirm.after")
	stopPrevious := previous.startWorker()
	current.run("migrate")
	current.start()
	stopCurrent := current.startWorker()
	refunds := "/charges/" + current.payment(paid, "public_id") + "/refunds"

	want := totals{captured: price, emails: 1}
	order := func(first, second *shop, key string) {
		require.Equal(t, first.order(key, "automatic"), second.order(key, "automatic"))
		want.captured += price
		want.emails++
	}
	refund := func(first, second *shop, key string) {
		require.Equal(t, first.post(key, refunds, `{"amount":100}`), second.post(key, refunds, `{"amount":100}`))
		want.refunded += 100
		want.emails++
	}

	// Both web servers get every request, and both workers compete for the work.
	for i := range 5 {
		order(previous, current, fmt.Sprint("previous-", i))
		order(current, previous, fmt.Sprint("current-", i))
		refund(previous, current, fmt.Sprint("previous-", i))
		refund(current, previous, fmt.Sprint("current-", i))
	}
	current.requireTotals(want)
	stopPrevious()
	stopCurrent()

	// One release crashes after a provider has acted, and only the other release has a worker to take over.
	for i, releases := range [][2]*shop{{previous, current}, {current, previous}} {
		begins, finishes := releases[0], releases[1]
		for _, crash := range []struct {
			point   string
			request func(first, second *shop, key string)
		}{
			{"charge.create.after", order},
			{"charge.confirm.after", order},
			{"refund.refund.after", refund},
			{"receipt-email.smtp.after", order},
		} {
			t.Logf("%s crashes at %s", begins.binary, crash.point)
			crash.request(begins, finishes, fmt.Sprint(crash.point, i))
			begins.crashWorkerAt(crash.point)
			stop := finishes.startWorker()
			finishes.requireTotals(want) // includes that release's shop verify
			stop()
		}
	}
	current.run("verify", "--inbox-url", current.inboxURL)
}

// crashWorkerAt runs a worker until it kills itself at a fault point.
func (s *shop) crashWorkerAt(point string) {
	dir := s.t.TempDir()
	faults, err := fault.OpenDir(dir, "test")
	require.NoError(s.t, err)
	require.NoError(s.t, faults.Arm(fault.Fault{Point: point, Mode: fault.Exit}))

	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Minute)
	defer cancel()
	require.ErrorContains(s.t, s.worker(ctx, "SHOP_FAULTS_DIR="+dir).Run(), "killed")
	require.NoError(s.t, ctx.Err(), "the worker did not reach %s", point)
}

// startWorker starts a worker and waits until it is ready. The function stop shuts it down, and fails the test if it
// had exited with an error.
func (s *shop) startWorker() (stop func()) {
	health := &shop{t: s.t}
	health.listen()
	worker := s.worker(s.t.Context(), "SHOP_WORKER_ADDR=fd:3")
	worker.ExtraFiles = []*os.File{health.socket}
	require.NoError(s.t, worker.Start())
	s.t.Cleanup(func() { _ = worker.Wait() })
	require.Eventually(s.t, func() bool {
		resp, err := s.browser.Get(health.url + "/readyz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	}, time.Minute, 25*time.Millisecond)
	return func() {
		require.NoError(s.t, worker.Process.Signal(syscall.SIGTERM))
		require.NoError(s.t, worker.Wait())
	}
}

// worker returns the command of a worker that is killed when ctx is done.
func (s *shop) worker(ctx context.Context, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.binary, "worker")
	cmd.Env, cmd.Stderr = slices.Concat(s.env, env), s.t.Output()
	return cmd
}
