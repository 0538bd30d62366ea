//go:build sidebyside

package restore

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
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
	previous, current := newReleases(t)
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

// The previous release knows nothing of debts and settlements, but its writes must keep both correct.
func TestSideBySide_PaymentExceptionsSurviveThePreviousRelease(t *testing.T) {
	const (
		openOrphans = `SELECT ARRAY(
			SELECT provider_ref FROM unclaimed_intents WHERE note IS NOT NULL AND finalized_at IS NULL)`
		debts = `SELECT ARRAY(SELECT amount FROM debts ORDER BY amount)`
	)
	previous, current := newReleases(t)

	// Before the migration, a restore leaves two orphans, a refund fails, and a worker crashes during a charge.
	previous.backUp()
	previous.start("--with-worker")
	open := previous.payment(previous.order("open", "automatic"), "provider_ref")
	settled := previous.payment(previous.order("settled", "automatic"), "provider_ref")
	previous.restore(0)
	previous.start()
	stop := previous.startWorker()
	failedBefore := previous.failRefund("before", 100)
	stop()
	inFlight := previous.order("in-flight", "automatic")
	previous.crashWorkerAt("charge.confirm.after")

	current.run("migrate")
	require.Equal(t, "{100}", current.query(debts))
	current.start()
	stop = current.startWorker()
	require.Equal(t, fmt.Sprint(price), current.payment(inFlight, "amount"))
	current.signIn("admin")
	current.settle(settled, "76.00")
	stop()

	// Only the previous release has a worker. It reconciles, and sees that Stripe still has both orphans' money.
	stop = previous.startWorker()
	failedAfter := previous.failRefund("after", 200)
	for _, release := range []*shop{previous, current} {
		require.Contains(t, release.fail("reconcile"), open)
		release.waitIdle()
		require.Equal(t, "{"+open+"}", release.query(openOrphans))
		require.Equal(t, "{100,200}", release.query(debts))
	}

	// The previous release adopts the open orphan and reissues one refund. The current one settles the other.
	require.Equal(t, open, previous.payment(previous.order("open", "automatic"), "provider_ref"))
	current.settle(current.payment(failedBefore, "provider_ref"), "1.00")
	charge := previous.payment(failedAfter, "public_id")
	stop()
	previous.post("reissue", "/charges/"+charge+"/refunds", `{"amount":200}`)
	require.Equal(t, "{}", current.query(debts))

	// The card is still closed, so the reissue fails too, and is owed only once.
	stop = previous.startWorker()
	previous.awaitRefundFailures()
	require.Equal(t, "{200}", current.query(debts))
	current.settle(current.payment(failedAfter, "provider_ref"), "2.00")
	stop()

	require.Equal(t, "{}", current.query(openOrphans))
	require.Equal(t, "{}", current.query(debts))
	previous.run("reconcile")
	current.run("reconcile")
	current.run("verify")
	require.Contains(t, previous.fail("verify"), settled, "it takes a settled orphan for an unrecorded charge")
}

// newReleases returns two stopped shops that share a database, which has the previous release's schema.
func newReleases(t *testing.T) (previous, current *shop) {
	require.FileExists(t, *previousRelease, "pass -previous-release")
	current = newStoppedShop(t, simtest.Stripe(t))
	current.env = append(current.env, "SHOP_LEASE=5s", "SHOP_WORKER_ADDR=127.0.0.1:0")
	previous = new(*current) // the same database and simulators
	previous.binary = *previousRelease
	previous.listen()

	previous.exec(`DROP SCHEMA public CASCADE; CREATE SCHEMA public`)
	previous.run("migrate", "--seed")
	return previous, current
}

// failRefund places an order, refunds an amount to a closed card and records the failure. It returns the order's ID.
func (s *shop) failRefund(key string, amount int) string {
	order := s.post(key, "/orders", `{"email":"ada@example.com","name":"Ada",
		"payment_method":"pm_card_refundFailRepeatedly","lines":[{"sku":"wall-clock","quantity":1}]}`)
	s.post(key, "/charges/"+s.payment(order, "public_id")+"/refunds", fmt.Sprintf(`{"amount":%d}`, amount))
	s.awaitRefundFailures()
	return order
}

// awaitRefundFailures moves Stripe's clock until the refunds to closed cards have failed, and reconciles.
func (s *shop) awaitRefundFailures() {
	s.waitIdle()
	s.body(http.Post(s.stripeURL+"/_sim/clock", "application/json", strings.NewReader(`{"advance":"31s"}`)))
	out, _ := s.command("reconcile").CombinedOutput() // exits 1 while an orphan is open
	require.Eventually(s.t, func() bool {             // a sync is a job, for which waitIdle does not wait
		return s.query(`SELECT count(*) FROM refunds WHERE state <> 'failed'`) == "0"
	}, time.Minute, 25*time.Millisecond, "%s", out)
	s.waitIdle()
}

// settle marks a PaymentIntent as settled in the dashboard.
func (s *shop) settle(intent, repaid string) {
	s.form("/admin/payments/"+intent+"/actions/mark_as_settled",
		url.Values{"amount": {repaid}, "reason": {"bank transfer"}})(http.StatusOK)
	s.waitIdle()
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
