package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"shop/internal/dev/fault"
	"shop/internal/dev/supervisor"
	"shop/internal/dev/testenv"
)

// Names and name prefixes in Report.Faults.
const (
	faultRandomKill      = "process: kill -9"
	faultFreeze          = "process: freeze"
	faultStripeClock     = "clock skew: Stripe"
	faultDatabaseClock   = "clock skew: database"
	faultWebhooks        = "stripe: unreliable webhooks"
	faultOrphan          = "stripe: orphaned payment"
	faultDuplicateJob    = "queue: concurrent duplicate"
	faultRerunJob        = "queue: job rerun"
	faultRepublish       = "outbox: message republished"
	faultMerchantError   = "merchant: error response"
	faultMerchantDropped = "merchant: dropped response"
	manualPayment        = "manual: payment retried"
	manualEmail          = "manual: stuck email retried"

	prefixPoint     = "fault point: "
	prefixPostgres  = "postgres: "
	prefixSimulator = "simulator killed: "
	prefixNetwork   = "network: "
	prefixStripe    = "stripe: "
	prefixMail      = "mail: "
	prefixOperator  = "operator: "
)

// injectors are chosen in proportion to their weights. They ignore errors, because their target may be down.
var injectors = []struct {
	weight int
	inject func(*run, context.Context, *rand.Rand)
}{
	{10, (*run).freezeProcess},
	{10, (*run).freezeAtPoint},
	{12, (*run).failAtPoint},
	{3, (*run).restartDatabase},
	{2, (*run).restartSimulator},
	{18, (*run).disruptNetwork},
	{18, (*run).disruptStripe},
	{10, (*run).disruptMail},
	{8, (*run).disruptWebhooks},
	{8, (*run).rerunJobs},
	{5, (*run).republishMessages},
	{4, (*run).skewStripeClock},
	{6, (*run).skewDatabaseClock},
	{8, (*run).createOrphan},
}

// injectFaults injects one fault after another until ctx is done.
func (r *run) injectFaults(ctx context.Context, rnd *rand.Rand) {
	var weighted []int
	for i, injector := range injectors {
		weighted = append(weighted, slices.Repeat([]int{i}, injector.weight)...)
	}
	for sleep(ctx, between(rnd, 300*time.Millisecond, 1800*time.Millisecond)) {
		injectors[pick(rnd, weighted...)].inject(r, ctx, rnd)
	}
}

func (r *run) countFault(name string) {
	r.status.Store(name)
	r.history.faults.add(name, 1)
}

// killProcesses kills web servers and workers, half of them at fault points and half at random moments.
func (r *run) killProcesses(ctx context.Context) {
	rnd := r.rand(streamKills)
	for sleep(ctx, between(rnd, r.FaultInterval/2, r.FaultInterval*3/2)) && r.waitForOrders(ctx) {
		if rnd.IntN(2) == 0 {
			r.arm(fault.Fault{Point: randomPoint(rnd), Mode: fault.Exit})
			continue
		}
		p := pick(rnd, append(r.env.Shop(), r.env.Worker...)...) // workers twice as often
		_ = p.WaitReady(ctx, 2*time.Second)                      // a kill during startup tests little
		if sleep(ctx, between(rnd, 0, 300*time.Millisecond)) && p.Kill() {
			r.setStatus("kill -9 %s", p.Name)
		}
	}
}

// kills returns every execution of a web server or worker that was ended by SIGKILL.
func (r *run) kills() (all []supervisor.Lifetime) {
	for _, p := range r.env.Shop() {
		all = append(all, p.Kills()...)
	}
	return all
}

// randomPoint skips the points of orphan returns, which are reached too rarely.
func randomPoint(rnd *rand.Rand) string {
	for {
		if name := pick(rnd, fault.Points...); !strings.HasPrefix(name, "orphan-return.") {
			return name
		}
	}
}

// arm sets a fault point. If too many are waiting to be reached, it clears them first.
func (r *run) arm(f fault.Fault) {
	const maxArmed = 6
	if armed, _ := r.env.Faults.Armed(); len(armed) >= maxArmed {
		_ = r.env.Faults.Disarm()
	}
	if err := r.env.Faults.Arm(f); err != nil {
		r.problem("arming %s: %v", f.Point, err)
	}
	r.setStatus("%s at %s", f.Mode, f.Point)
}

func (r *run) longerThanLease(rnd *rand.Rand) time.Duration {
	return r.Lease + between(rnd, 0, 1500*time.Millisecond)
}

// freezeProcess suspends a process until its leases have expired, so it resumes with stale fencing tokens.
func (r *run) freezeProcess(ctx context.Context, rnd *rand.Rand) {
	if p := pick(rnd, r.env.Shop()...); p.Signal(syscall.SIGSTOP) {
		r.countFault(faultFreeze)
		sleep(ctx, r.longerThanLease(rnd))
		p.Signal(syscall.SIGCONT)
	}
}

// freezeAtPoint favors the points just before the final write, where only the fencing token can stop a stale worker.
func (r *run) freezeAtPoint(_ context.Context, rnd *rand.Rand) {
	late := pick(rnd, "charge.confirm.after", "charge.confirm.after", "refund.refund.after", "capture.capture.after")
	r.arm(fault.Fault{Point: pick(rnd, late, randomPoint(rnd)), Mode: fault.Freeze, For: r.longerThanLease(rnd)})
}

func (r *run) failAtPoint(_ context.Context, rnd *rand.Rand) {
	f := fault.Fault{Point: randomPoint(rnd), Mode: fault.Error}
	if rnd.IntN(3) == 0 {
		f.Mode, f.For = fault.Delay, between(rnd, 200*time.Millisecond, 3*time.Second)
	}
	r.arm(f)
}

func (r *run) restartDatabase(ctx context.Context, rnd *rand.Rand) {
	if mode := pick(rnd, supervisor.Shutdowns...); r.env.Postgres.Shutdown(ctx, mode.Signal) == nil {
		r.countFault(prefixPostgres + mode.Name)
	}
}

var proxies = []string{testenv.ToPostgres, testenv.ToStripe, testenv.ToMail}

func toxics(rnd *rand.Rand) []testenv.Toxic {
	return []testenv.Toxic{
		{Type: "latency", Attributes: map[string]int{"latency": 50 + rnd.IntN(600), "jitter": 100}},
		{Type: "reset_peer", Attributes: map[string]int{"timeout": rnd.IntN(300)}},
		{Type: "timeout", Attributes: map[string]int{"timeout": 0}}, // drops data silently
		{Type: "limit_data", Attributes: map[string]int{"bytes": 500 + rnd.IntN(4000)}},
		{Type: "slicer", Attributes: map[string]int{"average_size": 64, "size_variation": 32, "delay": 500}},
		{Type: "bandwidth", Attributes: map[string]int{"rate": 8}},
	}
}

func (r *run) disruptNetwork(ctx context.Context, rnd *rand.Rand) {
	proxy, toxic := pick(rnd, proxies...), pick(rnd, toxics(rnd)...)
	toxic.Stream, toxic.Toxicity = pick(rnd, "upstream", "downstream"), pick[float32](rnd, 1, 0.5)
	if r.env.Network.AddToxic(proxy, toxic) == nil {
		r.countFault(prefixNetwork + toxic.Type + " to " + proxy)
		sleep(ctx, between(rnd, 300*time.Millisecond, 2800*time.Millisecond))
	}
	_ = r.env.Network.Reset(proxy)
}

// duplicateJobsTrigger inserts every eighth operation job twice, so that two workers race for the claim.
const duplicateJobsTrigger = `
	CREATE FUNCTION duplicate_job() RETURNS trigger LANGUAGE plpgsql AS $$
	BEGIN
		INSERT INTO river_job (args, kind, max_attempts, priority, queue, metadata)
		VALUES (NEW.args, NEW.kind, NEW.max_attempts, NEW.priority, NEW.queue, '{"duplicate": true}');
		RETURN NULL;
	END $$;

	CREATE TRIGGER duplicate_job AFTER INSERT ON river_job FOR EACH ROW
	WHEN (NEW.id % 8 = 0 AND NEW.kind = 'operation' AND NEW.state = 'available' AND NOT NEW.metadata ? 'duplicate')
	EXECUTE FUNCTION duplicate_job()`

// rerunJobs enqueues copies of random jobs, whether or not they have finished.
func (r *run) rerunJobs(ctx context.Context, rnd *rand.Rand) {
	tag, _ := r.pool.Exec(ctx, `
		INSERT INTO river_job (args, kind, max_attempts, priority, queue)
		SELECT args, kind, max_attempts, priority, queue
		FROM river_job
		WHERE kind <> 'periodic'
		ORDER BY hashint8extended(id, $1)
		LIMIT 40`, rnd.Int64())
	r.history.faults.add(faultRerunJob, int(tag.RowsAffected()))
}

func (r *run) republishMessages(ctx context.Context, rnd *rand.Rand) {
	tag, _ := r.pool.Exec(ctx, `
		UPDATE outbox_messages
		SET dispatched_at = NULL
		WHERE id IN (
			SELECT id FROM outbox_messages WHERE dispatched_at IS NOT NULL ORDER BY hashint8extended(id, $1) LIMIT 20
		)`, rnd.Int64())
	r.history.faults.add(faultRepublish, int(tag.RowsAffected()))
}

// skewDatabaseClock expires leases early while some workers pause before their final write. By their own clocks
// they still hold the lease, so only the database can reject the write.
func (r *run) skewDatabaseClock(ctx context.Context, rnd *rand.Rand) {
	for range 3 {
		r.arm(fault.Fault{Point: "charge.confirm.after", Mode: fault.Delay, For: 3 * time.Second})
	}
	if sleep(ctx, time.Second) && r.advanceClock(ctx, r.longerThanLease(rnd)) == nil {
		r.countFault(faultDatabaseClock)
	}
}

// databaseClock tracks how far the database clock has been advanced. It is never set back, which would only
// delay work.
type databaseClock struct {
	mu     sync.Mutex
	offset time.Duration
	jumps  []clockJump
}

type clockJump struct {
	at     time.Time     // local time
	offset time.Duration // total from then on
}

func (r *run) advanceClock(ctx context.Context, d time.Duration) error {
	c := &r.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offset += d
	c.jumps = append(c.jumps, clockJump{at: time.Now(), offset: c.offset})
	// Ignore cancellation: an interrupted update would leave the offset unknown.
	return retry(context.WithoutCancel(ctx), func(ctx context.Context) error {
		_, err := r.pool.Exec(ctx, `UPDATE movable_clock.ahead SET by = $1`, c.offset)
		return err
	})
}

// local converts a database timestamp to local time.
func (c *databaseClock) local(t time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, jump := range slices.Backward(c.jumps) {
		if local := t.Add(-jump.offset); !local.Before(jump.at) {
			return local
		}
	}
	return t
}

// clearFaults removes every fault. It returns an error while a dependency is still restarting.
func (r *run) clearFaults(ctx context.Context) error {
	r.merchant.flaky.Store(false)
	errs := []error{r.env.Faults.Disarm()}
	for _, p := range r.env.Shop() {
		p.Signal(syscall.SIGCONT)
	}
	for _, proxy := range proxies {
		errs = append(errs, r.env.Network.Reset(proxy))
	}
	r.pool.Reset() // discard connections from before a restart
	return errors.Join(append(errs, r.resetStripe(ctx), r.resetMail(ctx), r.pool.Ping(ctx))...)
}

// countFaults reports the faults that took effect, not those that were only armed.
func (a *auditor) countFaults(ctx context.Context) error {
	mailErr := a.resetMail(ctx)
	triggers, triggersErr := a.env.Faults.Triggered()
	requests, requestsErr := a.faultedStripeRequests(ctx)
	jobs, jobsErr := a.queryStrings(ctx, `SELECT id::text FROM river_job WHERE metadata ? 'duplicate'`)
	if err := errors.Join(mailErr, triggersErr, requestsErr, jobsErr); err != nil {
		return fmt.Errorf("counting faults: %w", err)
	}

	faults := counter{counts: a.history.faults.all()}
	for _, trigger := range triggers {
		faults.add(prefixPoint+string(trigger.Mode), 1)
	}
	for _, request := range requests {
		faults.add(prefixStripe+request.Fault, 1)
	}
	faults.add(faultDuplicateJob, len(jobs))
	faults.add(faultRandomKill, len(a.kills())-faults.counts[prefixPoint+string(fault.Exit)])
	a.report.Faults = faults.counts
	return nil
}

// faultNames lists every fault and operator action that a long run should exercise.
func (c Config) faultNames() []string {
	names := []string{
		faultRandomKill, faultFreeze, faultStripeClock, faultDatabaseClock, faultWebhooks, faultOrphan,
		faultDuplicateJob, faultRerunJob, faultRepublish, faultMerchantError, faultMerchantDropped,
	}
	add := func(prefix string, suffixes ...string) {
		for _, suffix := range suffixes {
			names = append(names, prefix+suffix)
		}
	}
	add(prefixPoint, string(fault.Exit), string(fault.Error), string(fault.Delay), string(fault.Freeze))
	add(prefixSimulator, "stripe-sim", "mail-sim")
	add(prefixStripe, stripeFaultKinds...)
	add(prefixMail, append(c.mailFaultKinds(), rejectRecipient)...)
	add(prefixOperator, allActions...)
	for _, mode := range supervisor.Shutdowns {
		add(prefixPostgres, mode.Name)
	}
	for _, toxic := range toxics(rand.New(&rand.PCG{})) {
		add(prefixNetwork+toxic.Type+" to ", proxies...)
	}
	return names
}
