package oncetest

import (
	"context"
	"testing"
	"time"

	"once"
	"once/onceadmin"
)

// Run calls test many times, each in a subtest with a new environment. test sets up a provider and the handlers, passes
// the work to [Env.Do], and then asserts what the provider has done. test must do the same things in every call, and
// read the time only from [Env.Now].
//
// The first call has no faults, and discovers the steps and the provider's requests. It fails if it leaves an operation
// stuck, unless Env.ExpectStuck is set. If it passes, Run tries the following scenarios:
//
//   - "clock days ahead" and "clock days behind": the environment's clock is far from time.Now, and the
//     database's sequences have moved on.
//   - "duplicate": the work is requested again after it has finished.
//   - "second event for the same object", if a stripesim.Sim has delivered webhooks: each event arrives again, and so
//     does one with a new ID and the same object.
//   - "events late and in reverse order", if it has delivered several: the work finishes, the database is restored,
//     and the first delivery of the repeated work brings every event, newest first.
//   - "operations in reverse order", if several were due at once: the newest runs first.
//   - "restore before work" and "restore after enqueue": the work finishes, the database returns to that point, and
//     the work is requested again. Each also runs "with expired keys", an hour after Env.KeyLifetime.
//   - "restore after unrelated work": the same, but the database's sequences have moved on.
//   - "crash at <step>", for every step. The operation is taken over when its lease expires.
//   - "drop <request>": the request and its retries meet a refused connection, an unknown host, a timeout while
//     connecting, and a connection that breaks while they are sent.
//   - "<status> instead of <request>": the provider does not get the request, and the response is 401, 429 or 500.
//   - "lose response to <request>": the provider executes the request, but the caller gets a timeout.
//   - "<status> after <request>": the provider executes the request, but the response is 401, 429, 500, 503 or 504.
//   - "reset after <request> then refuse": the provider executes the request, but the connection is reset. The retry's
//     connection is refused.
//   - "cut short response to <request>": half of the body arrives. On the retry, reading the body times out.
//   - A lost response or a crash "with expired keys": a restore makes the retry come after Env.KeyLifetime.
//   - "outage after <request>": the last response is lost, and the provider is down until its keys have expired.
//   - "expired keys then <fault>": a request fails while the work is repeated after a restore.
//
// A restore restarts the service of [Env.Start]. Stripe does not resend an acknowledged event, so neither does Run, and
// Sim.Emit does nothing while the work is repeated. An event that the restore has erased can thus be recovered only by
// a periodic task (see Client.Every), such as oncestripe's fetch. Run makes those tasks due after each restore and each
// fault, and once more after test returns.
//
// Besides test's own assertions, Run compares each subtest with the first. A [Server] must have the same number of
// effects. In a scenario without a restore, these must also be the same:
//
//   - The requests that caused those effects.
//   - The operations' outcomes and results.
//   - The values in each column of your tables, in any order.
//
// If the service has event routes, "events late and in reverse order" must leave the same results and tables too,
// although it includes a restore.
//
// A time or a generated value may differ, as long as it is set in both subtests. A value counts as generated if it
// changes in "clock days ahead" or "clock days behind", as random IDs and sequence numbers do. Run does not compare how
// often a Sync handler runs, or how many events oncestripe records. Env.IgnoreTables and Env.IgnoreKinds allow other
// differences.
//
// The work may request syncs from oncestripe. Under Run, Sync handlers have no rate limit, and SyncAndWait does not
// delay a repeated request. A fault can make SyncAndWait return an error, so do not assert on the response of a page
// that calls it. Assert after Do on the data that your Sync handler has stored.
//
// A subtest fails if a step is blocked, as when a handler goes on after another step's error; see once.Call. It also
// fails if a handler returns success although its last step is unfinished.
//
// If a fault makes an operation stuck, Run retries it as an operator would. It never retries one whose key has expired.
// Stopping there is safe, so the subtest passes. If the operation must also finish, assert that on your own tables.
func Run(t *testing.T, test func(t *testing.T, env *Env)) {
	t.Helper()
	var baseline *summary
	var samples []state
	newDatabase := template.Series(t)
	try := func(t *testing.T, s scenario) summary {
		env := newEnv(t, newDatabase(t), s)
		env.baseline, env.samples = baseline, samples
		defer env.report()
		defer env.checkBlocked() // also if an assertion stops the test, because this may be why
		test(t, env)
		env.settle()
		return env.check()
	}
	// discover runs a scenario whose result later scenarios need. If go test -run filters out its subtest, discover
	// runs the scenario in the parent test instead.
	discover := func(s scenario) (result summary, ok bool) {
		var ran bool
		ok = t.Run(s.name, func(t *testing.T) { ran, result = true, try(t, s) })
		if ok && !ran && !t.Failed() {
			result = try(t, s)
		}
		return result, ok
	}
	runAll := func(scenarios []scenario) {
		for _, s := range scenarios {
			t.Run(s.name, func(t *testing.T) { try(t, s) })
		}
	}

	first, ok := discover(scenario{name: "no faults", cause: causeOwnCode})
	if !ok {
		return
	}
	baseline, samples = &first, []state{first.state}
	if ahead, ok := discover(clockAhead(first.horizon)); ok {
		samples = append(samples, ahead.state)
	}
	t.Run(clockBehind.name, func(t *testing.T) {
		if behind := try(t, clockBehind); !t.Failed() {
			samples = append(samples, behind.state)
		}
	})
	runAll(repeatScenarios)
	if first.events > 0 {
		runAll([]scenario{secondEvent})
	}
	if first.events > 1 {
		runAll([]scenario{reversedEvents})
	}
	if first.mostDue > 1 {
		runAll([]scenario{reversedOperations})
	}
	runAll(faultScenarios(first.points))
	if expired, ok := discover(restoreWithExpiredKeys); ok {
		runAll(lookupScenarios(expired.points))
	}
}

// Do calls work, which enqueues operations or calls RunTx as your service would, and then calls Drain. It fails the
// test if work returns an error of its own.
//
// Under [Run], faults occur only inside Do, and Do may call work again, as a client or a scheduler would. Values that
// must be the same in each call, such as the billing month, should be computed outside work. If a test calls Do several
// times, the duplicates and the restore come at the end of the last call. For 3D Secure, call Do to start the charge,
// then act as the customer, and then call Do to deliver the webhooks.
func (e *Env) Do(work func(ctx context.Context) error) {
	e.t.Helper()
	e.checkRoutes()
	// The test may have advanced the clock since the last Do. In production, the sweeper would have fetched Stripe's
	// events during that time, so run the periodic tasks that have become due.
	if e.routes != "" {
		e.Client.Driver().RunTasks(e.t.Context())
	}
	e.trial.update(func(s *trialState) { s.inDo = true })
	defer e.trial.update(func(s *trialState) { s.inDo = false })

	if e.trial.isSample() && e.calls == 0 {
		e.advanceSequences()
	}
	e.backUpAt(beforeWork)
	e.must(e.request(work))
	e.backUpAt(afterEnqueue)
	for e.trial.backup == afterFault && !e.trial.fired() && e.sweepNext() {
	}
	if e.trial.fired() {
		e.backUpAt(afterFault)
	}
	e.finish()

	if e.trial.backup == "" || e.backup != (Backup{}) {
		e.toRepeat = append(e.toRepeat, work)
	}
	e.calls++
	switch {
	case e.trial.repeat && e.calls == e.baseline.calls:
		e.repeat()
	case e.trial.secondEvents && e.calls == e.baseline.calls:
		e.repeatEvents()
	}
}

// backUpAt takes the scenario's backup, if this is the first time that its point is reached.
func (e *Env) backUpAt(now backupPoint) {
	e.t.Helper()
	if e.trial.backup == now && e.backup == (Backup{}) {
		e.backup = e.Backup()
	}
}

// repeat restores the scenario's backup, if any. It then calls the functions in toRepeat again, which are work that the
// test has passed to Do, and runs the operations of each.
func (e *Env) repeat() {
	e.t.Helper()
	if e.backup != (Backup{}) {
		e.restore(e.backup, e.database.RestoreAndDiscard)
		e.trial.update(func(s *trialState) { s.restored = true })
	}
	if e.trial.unrelatedWork {
		e.advanceSequences()
	}
	if e.trial.expireKeys {
		e.Advance(e.KeyLifetime + time.Hour)
	}
	if e.backup != (Backup{}) {
		routes := e.routes
		e.restart()
		if e.trial.reversedEvents {
			e.reverseEvents()
		} else if e.startTasks(); e.routes != routes {
			e.trial.cause = causeSince
			e.t.Fatal("oncetest: the routes have changed at a restart")
		}
	}
	for _, source := range e.eventSources {
		defer source.PauseEmit()()
	}
	for i, work := range e.toRepeat {
		// Once the idempotency keys have expired, a correct operation from the first function may be stuck. A later
		// function that depends on that operation may then return an error, which must not fail the test.
		if err := e.request(work); i == 0 || !e.trial.expireKeys {
			e.must(err)
		}
		e.finish()
	}
	if e.trial.reversedEvents {
		e.makeTasksDue()
		e.Drain()
	}
}

// request calls work, and retries it whenever an injected fault has made it fail.
func (e *Env) request(work func(context.Context) error) error {
	e.t.Helper()
	call := func() error {
		e.trial.update(func(s *trialState) { s.inWork = true })
		defer e.trial.update(func(s *trialState) { s.inWork = false })
		return work(e.t.Context())
	}
	for {
		before := e.trial.injected()
		if err := call(); err == nil || e.trial.injected() == before {
			return err
		}
		e.Drain()
	}
}

// finish drains the operations, and retries those that a fault has made stuck. After each fault, the tasks get
// another turn.
func (e *Env) finish() {
	e.t.Helper()
	e.Drain()
	for handled := 0; handled < e.trial.injected(); {
		handled = e.trial.injected()
		e.trial.update(func(s *trialState) { s.outage = false })
		for _, op := range e.operations() {
			needsConsent := onceadmin.Available(op, op.UpdatedAt).Retry.NeedsConsent
			if op.State == once.Stuck && !needsConsent && !isMistake(op.Reason) {
				e.must(onceadmin.NewCommands(e.Pool).Retry(e.t.Context(), op, nil))
			}
		}
		e.makeTasksDue()
		e.Drain()
	}
}

// prolongOutage moves the clock during an outage, and ends the outage once the idempotency keys have expired.
func (e *Env) prolongOutage() {
	e.t.Helper()
	if e.trial.inOutage() {
		const retries = 25 // enough to exhaust a usual limit on attempts
		e.Advance((e.KeyLifetime + time.Hour) / retries)
		if e.outageRetries++; e.outageRetries > retries {
			e.trial.update(func(s *trialState) { s.outage = false })
		}
	}
}

// keepSkew keeps the environment's clock behind the real one in the scenario "clock days behind". That gap is what
// exposes a Payment.Since that wrongly comes from time.Now.
//
// If RunAt also comes from time.Now, the operation is due days later by the environment's clock. Drain would advance
// the clock to that time, and close the gap. So keepSkew moves such a RunAt back to the environment's time.
func (e *Env) keepSkew() {
	e.t.Helper()
	if skew := e.trial.skew; skew < 0 {
		e.Exec(`
			UPDATE operations
			SET created_at = created_at + $1::interval, due_at = due_at + $1::interval
			WHERE claims = 0 AND state = 'waiting'
				AND abs(extract(epoch FROM created_at - pg_catalog.clock_timestamp())) < 600`, skew)
	}
}
