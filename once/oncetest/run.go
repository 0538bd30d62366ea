package oncetest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	crashPrefix = "crash at "
	losePrefix  = "lose response to "
)

// Run calls test many times, each in a subtest with a new environment. test sets up a provider and the handlers, passes
// the work to [Env.Do], and then asserts what the provider has done.
//
// The first call has no faults, and discovers the steps and the provider's responses. If it passes, these follow:
//
//   - "crash at <step>", for every step. The operation is taken over when its lease expires.
//   - "lose response to <request>", for every response. The provider has executed the request.
//   - "duplicate": the work is requested again after it has finished.
//   - "restore before work" and "restore after enqueue": the work finishes, the database returns to that point, and
//     the work is requested again. Each also runs "with expired keys", an hour after Env.KeyLifetime.
//
// test must take the same steps every time. An operation may end up stuck, which is safe; assert on your own tables if
// it must also finish.
func Run(t *testing.T, test func(t *testing.T, env *Env)) {
	t.Helper()
	try := func(t *testing.T, p plan) []string {
		env := New(t)
		env.trial.plan = p
		defer env.report()
		test(t, env)
		env.checkTrial()
		return env.trial.reached
	}
	run := func(name string, p plan) { t.Run(name, func(t *testing.T) { try(t, p) }) }

	var points []string
	if !t.Run("no faults", func(t *testing.T) { points = try(t, plan{}) }) {
		return
	}
	if points == nil { // go test -run has skipped that subtest, but the others still need their steps
		points = try(t, plan{})
	}
	for i, point := range points {
		run(point, plan{failAt: i + 1})
	}
	run("duplicate", plan{repeat: true})
	for _, backup := range []backupPoint{beforeWork, afterEnqueue} {
		run("restore "+string(backup), plan{repeat: true, backup: backup})
		run("restore "+string(backup)+" with expired keys", plan{repeat: true, backup: backup, expireKeys: true})
	}
}

// Do calls work, which enqueues operations or calls RunTx as your service would, and then calls Drain. It fails the
// test if work returns an error of its own.
//
// Under [Run], faults occur only inside Do, and it may call work again, as a client or a scheduler would. Compute
// whatever the duplicate would repeat, such as the billing month, outside work.
func (e *Env) Do(work func(ctx context.Context) error) {
	e.t.Helper()
	e.trial.setActive(true)
	defer e.trial.setActive(false)
	p := e.trial.plan

	var backup Backup
	if p.backup == beforeWork {
		backup = e.Backup()
	}
	e.request(work)
	if p.backup == afterEnqueue {
		backup = e.Backup()
	}
	e.Drain()

	if p.backup != "" {
		e.Restore(backup)
	}
	if p.expireKeys {
		e.Advance(e.KeyLifetime + time.Hour)
	}
	if p.repeat {
		e.request(work)
		e.Drain()
	}
}

// request calls work, and retries it if the injected fault has made it fail.
func (e *Env) request(work func(context.Context) error) {
	e.t.Helper()
	firedBefore := e.trial.fired()
	err := work(e.t.Context())
	if err != nil && !firedBefore && e.trial.fired() {
		e.Drain()
		err = work(e.t.Context())
	}
	e.check(err)
}

// checkTrial fails a test that has passed without testing anything.
func (e *Env) checkTrial() {
	e.t.Helper()
	var called bool
	e.check(e.Pool.QueryRow(e.t.Context(),
		`SELECT EXISTS (SELECT FROM operation_events WHERE type = 'provider_call')`).Scan(&called))
	isResponse := func(point string) bool { return strings.HasPrefix(point, losePrefix) }
	switch {
	case len(e.trial.reached) == 0:
		e.t.Error("oncetest: no operation ran; pass the work to Env.Do, and register the handlers on Env.Client")
	case called && !slices.ContainsFunc(e.trial.reached, isResponse):
		e.t.Error("oncetest: cannot lose the provider's responses; use Env.Connect, Env.HTTPClient or Env.Response")
	case e.trial.failAt > 0 && !e.trial.fired():
		e.t.Error("oncetest: the step was not reached; the test must take the same steps every time")
	}
}

// report explains a failed subtest.
func (e *Env) report() {
	if e.t.Failed() {
		e.t.Logf("oncetest: the operations ended as:%s", e.describe())
	}
}

// plan is what goes wrong in one subtest.
type plan struct {
	failAt     int // the position of the point that fails, from 1
	backup     backupPoint
	expireKeys bool
	repeat     bool
}

type backupPoint string

const (
	beforeWork   backupPoint = "before work"
	afterEnqueue backupPoint = "after enqueue"
)

var (
	errCrash = errors.New("oncetest: injected crash")
	errLost  = errors.New("oncetest: the response was lost")
)

// trial records the points at which a fault is possible, and fails the planned one.
type trial struct {
	plan

	mu      sync.Mutex
	active  bool // inside Do
	reached []string
}

func (t *trial) hook(_ context.Context, point string) error { return t.reach(crashPrefix + point) }

func (t *trial) reach(point string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.active {
		return nil
	}
	t.reached = append(t.reached, point)
	switch {
	case len(t.reached) != t.failAt:
		return nil
	case strings.HasPrefix(point, losePrefix):
		return errLost
	}
	return errCrash
}

func (t *trial) fired() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failAt > 0 && len(t.reached) >= t.failAt
}

func (t *trial) setActive(active bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.active = active
}
