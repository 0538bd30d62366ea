// Package torture tests the shop's guarantees end to end, under randomized faults.
//
// [Run] starts an isolated shop and goes through four phases:
//
//  1. Clients place orders and operators act on them, while processes are killed and frozen, PostgreSQL restarts,
//     connections break, Stripe and the mail server fail, and jobs, messages and webhooks are duplicated.
//  2. All faults are cleared, and the shop must finish its work without intervention.
//  3. Single workers are killed, to measure recovery time.
//  4. An audit compares the responses that clients received with Stripe's ledger, the inbox and the database.
//
// The seed fixes the workload and the sequence of faults, but not their timing.
package torture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/dev/localpg"
	"shop/internal/dev/testenv"
	"shop/internal/platform/backoff"
)

// MinLease is the shortest supported Config.Lease. Shorter leases would mostly expire under the injected latency.
const MinLease = 5 * time.Second

const (
	stripeTimeout         = 2 * time.Second
	authenticationTimeout = time.Minute // the shortest that the shop allows
	stallTimeout          = 10 * time.Minute
	auditTimeout          = 30 * time.Minute
)

// Config configures a run.
type Config struct {
	Executable string // the shop binary
	Dir        string // must be empty or missing, because a passing run deletes it; default is a temporary directory
	PGBin      string // directory of the PostgreSQL binaries; found automatically if empty

	Orders        int
	Clients       int // concurrent clients
	Kills         int // SIGKILLs of web servers and workers during the workload
	IsolatedKills int // SIGKILLs afterward, with no other fault
	Seed          uint64
	Duration      time.Duration // stop placing orders after this long; 0 means no limit
	FaultInterval time.Duration // mean time between kills, unless they wait for orders; default 600 ms
	DrainTimeout  time.Duration // how long the shop may take to finish its work; default 10 minutes
	Lease         time.Duration // default MinLease

	Resend   bool      // send email through the Resend API instead of SMTP
	Strict   bool      // fail, rather than warn, if recovery from an isolated kill exceeds the lease by over a second
	Keep     bool      // keep Dir even if the run passes
	Terminal bool      // draw a progress bar instead of printing lines
	Out      io.Writer // receives the progress output
}

// run is the state of one torture run.
type run struct {
	Config
	env      *testenv.Env
	pool     *pgxpool.Pool // bypasses the proxy, but is still affected by restarts
	catalog  []product
	history  history
	merchant merchant
	clock    databaseClock
	mail     mailFaults
	status   atomic.Value // string: the current activity, for the progress output

	backlog           atomic.Int64 // see backlogSQL
	underFaults       UnderFaults
	isolatedKillsFrom time.Time // start of phase 3
}

// Run performs a torture run. Defects in the shop are listed in the report. An error means that the run could not
// be completed; a partial report may accompany it.
func Run(ctx context.Context, c Config) (report *Report, err error) {
	start := time.Now()
	r := newRun(c)
	if r.Dir, err = prepareDir(c.Dir); err != nil {
		return nil, err
	}
	fmt.Fprintf(r.Out, "Torture: %d orders, %d kills, %d clients, seed %d, lease %s.\n",
		r.Orders, r.Kills, r.Clients, r.Seed, r.Lease)

	if err = r.start(ctx); err == nil {
		report, err = r.runPhases(ctx)
	}
	if err = errors.Join(err, r.close()); err != nil {
		return report, fmt.Errorf("the run did not complete (its database and logs are in %s): %w", r.Dir, err)
	}

	report.Seconds.Total = seconds(time.Since(start))
	if report.Passed && !r.Keep {
		report.Dir = ""
		err = errors.Join(localpg.Remove(r.env.PGData()), os.RemoveAll(r.Dir))
	}
	return report, err
}

func newRun(c Config) *run {
	c.Clients = max(c.Clients, 1)
	c.FaultInterval = cmp.Or(c.FaultInterval, 600*time.Millisecond)
	c.DrainTimeout = cmp.Or(c.DrainTimeout, 10*time.Minute)
	c.Lease = cmp.Or(c.Lease, MinLease)
	r := &run{Config: c}
	r.setStatus("starting")
	return r
}

func prepareDir(dir string) (string, error) {
	if dir == "" {
		return os.MkdirTemp("", "shop-torture-")
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	if len(entries) > 0 {
		return "", fmt.Errorf("%s is not empty, and a passing run deletes its directory; use a new or empty one", dir)
	}
	return filepath.Abs(dir)
}

func (r *run) start(ctx context.Context) (err error) {
	r.env, err = testenv.Start(ctx, testenv.Config{
		Executable: r.Executable, Dir: r.Dir, PGBin: r.PGBin, Webs: 2, Workers: 2, Resend: r.Resend,
		Lease: r.Lease, StripeTimeout: stripeTimeout, AuthenticationTimeout: authenticationTimeout, MovableClock: true,
	})
	if err != nil {
		return err
	}
	if r.pool, err = pgxpool.New(ctx, r.env.Postgres.URL()); err != nil {
		return fmt.Errorf("connecting to the database: %w", err)
	}
	return errors.Join(r.setStock(ctx), r.loadCatalog(ctx),
		r.createOperator(ctx), r.startMerchant(ctx), r.resetMail(ctx))
}

func (r *run) close() error {
	if r.merchant.server != nil {
		r.merchant.server.Close()
	}
	if r.pool != nil {
		r.pool.Close()
	}
	if r.env == nil {
		return nil
	}
	return r.env.Close()
}

func (r *run) runPhases(ctx context.Context) (*Report, error) {
	if _, err := r.pool.Exec(ctx, duplicateJobsTrigger); err != nil {
		return nil, fmt.Errorf("installing the job duplication trigger: %w", err)
	}
	defer background(ctx, r.showProgress, r.watchAcks)()

	start := time.Now()
	r.runWorkload(ctx)
	placing, placed := time.Since(start), r.history.purchases.len()

	err := r.recoverFromFaults(ctx)
	draining := time.Since(start) - placing
	if err == nil {
		err = r.runIsolatedKills(ctx)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil {
		r.problem("%v", err)
	}

	report, err := r.audit(ctx)
	report.Seconds = Seconds{Placing: seconds(placing), Draining: seconds(draining)}
	report.UnderFaults = r.underFaults
	report.Throughput = float64(placed) / placing.Seconds()
	return report, err
}

// runWorkload places orders under faults until the configured numbers of orders and kills are reached.
func (r *run) runWorkload(ctx context.Context) {
	// The end of phase stops new purchases. Those in progress continue under ctx.
	phase, endPhase := context.WithCancel(ctx)
	defer endPhase()
	if r.Duration > 0 {
		defer time.AfterFunc(r.Duration, endPhase).Stop()
	}

	r.merchant.flaky.Store(true)
	defer background(phase,
		r.killProcesses, r.refundFromCLI, r.useDashboard, r.watchBacklog,
		func(ctx context.Context) { r.injectFaults(ctx, r.rand(streamFaultsA)) },
		func(ctx context.Context) { r.injectFaults(ctx, r.rand(streamFaultsB)) },
		func(ctx context.Context) { r.waitForStall(ctx); endPhase() },
	)()

	r.inParallel(func() {
		for n := r.nextNumber(); n <= r.Orders; n = r.nextNumber() {
			if !r.waitForKills(phase, r.killsBefore(n)) || !r.waitForWorkers(phase) {
				return
			}
			r.history.orderStarts.add(time.Now())
			p := r.randomPurchase(n)
			r.history.purchases.add(p)
			r.buy(ctx, p)
		}
	})
	r.waitForKills(phase, r.Kills)
	if err := retry(ctx, r.countUnderFaults); err != nil {
		r.problem("counting the finished charges: %v", err)
	}
}

// waitForStall returns when ctx is done or the workload has stopped making progress.
func (r *run) waitForStall(ctx context.Context) {
	for last := 0; sleep(ctx, stallTimeout); {
		progress := int(r.history.confirmed.Load()) + len(r.kills())
		if progress == last {
			r.problem("the workload stalled: no order was confirmed and no process was killed for %s", stallTimeout)
			return
		}
		last = progress
	}
}

func (r *run) showProgress(ctx context.Context) {
	const (
		barWidth  = 24
		clearLine = "\r\x1b[K"
		wrapOff   = "\x1b[?7l" // a wrapped line could not be redrawn
		wrapOn    = "\x1b[?7h"
	)
	summary := func() string {
		return fmt.Sprintf("%d/%d orders  %d/%d kills  %s",
			r.history.confirmed.Load(), r.Orders, len(r.kills()), r.Kills, r.status.Load())
	}
	if !r.Terminal {
		for sleep(ctx, 10*time.Second) {
			fmt.Fprintln(r.Out, time.Now().Format(time.TimeOnly), summary())
		}
		return
	}
	for sleep(ctx, 200*time.Millisecond) {
		bar := strings.Repeat("#", min(barWidth, int(r.history.confirmed.Load())*barWidth/max(r.Orders, 1)))
		fmt.Fprintf(r.Out, clearLine+wrapOff+"[%-*s] %s"+wrapOn, barWidth, bar, summary())
	}
	fmt.Fprint(r.Out, clearLine)
}

func (r *run) setStatus(format string, args ...any) { r.status.Store(fmt.Sprintf(format, args...)) }

// inParallel runs fn once per client and waits for all of them.
func (r *run) inParallel(fn func()) {
	var wg sync.WaitGroup
	for range r.Clients {
		wg.Go(fn)
	}
	wg.Wait()
}

// background starts the tasks and returns a function that cancels and waits for them.
func background(ctx context.Context, tasks ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, task := range tasks {
		wg.Go(func() { task(ctx) })
	}
	return func() { cancel(); wg.Wait() }
}

// sleep waits for d and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool { return backoff.Sleep(ctx, d) == nil }

// retry calls fn until it succeeds, for long enough to outlast a restart of PostgreSQL or a simulator.
func retry(ctx context.Context, fn func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		if err := fn(ctx); err == nil || !sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

// queryStrings returns the single text column of a query.
func (r *run) queryStrings(ctx context.Context, sql string, args ...any) ([]string, error) {
	rows, _ := r.pool.Query(ctx, sql, args...)
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// Each task has its own random stream, so that scheduling does not affect its choices.
// Positive streams belong to the purchase with that number.
const (
	streamKills = -iota
	streamFaultsA
	streamFaultsB
	streamRefunds
	streamDashboard
	streamMerchant
)

func (r *run) rand(stream int) *rand.Rand { return rand.New(rand.NewPCG(r.Seed, uint64(stream))) }

func pick[T any](rnd *rand.Rand, values ...T) T { return values[rnd.IntN(len(values))] }

func between(rnd *rand.Rand, low, high time.Duration) time.Duration {
	return (low + time.Duration(rnd.Int64N(int64(high-low)))).Round(time.Millisecond)
}
