package once_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

const day = 24 * time.Hour

// TestRandomHistories_KeepTheGuarantees runs random sequences of deliveries, faults, operator commands and restores,
// and checks each against a model of what the provider and the operator have done.
//
// Use -rapid.checks to run more histories, and -v to see how many of them reached each case.
func TestRandomHistories_KeepTheGuarantees(t *testing.T) {
	f := optest.New(t)
	f.Exec(historyTables)
	reached := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		h := newHistory(t, f)
		for range 2 { // 30 actions each on average, and together rarely very few
			t.Repeat(map[string]func(*rapid.T){"act": func(*rapid.T) { h.act() }})
		}
		h.drain()
		for name := range h.reached {
			reached[name]++
		}
	})
	for _, name := range slices.Sorted(maps.Keys(reached)) {
		t.Logf("%5d %s", reached[name], name)
	}
	for _, name := range []string{ // each is in about a fifth of the histories or more
		"stuck as step_skipped", "stuck as key_expired after an effect", "consent after key_expired",
		"Abandon with consent", "Abandon after an effect", "abandoned, then canceled", "abandoned, then stuck",
		"Lookup finds an effect", "restore erases an attempt", "command refused for a stale snapshot",
		"going on after an error",
	} {
		if reached[name] == 0 && reached["all histories"] >= 100 {
			t.Errorf("no history reached %q", name)
		}
	}
}

// historyTables are the table that OnCommit and OnFailure write to, and the backup.
const historyTables = `
	CREATE TABLE ledger (op_key text, succeeded boolean, at timestamptz DEFAULT clock_timestamp());
	CREATE TABLE ledger_backup (LIKE ledger);
	CREATE TABLE operations_backup (LIKE operations);
	CREATE TABLE events_backup (LIKE operation_events)`

// On tables this small, DELETE is much faster than TRUNCATE.
const (
	emptyTables = `DELETE FROM ledger; DELETE FROM operations; DELETE FROM operation_events;`
	emptyBackup = `DELETE FROM ledger_backup; DELETE FROM operations_backup; DELETE FROM events_backup;`

	backUpTables = emptyBackup + `
		INSERT INTO ledger_backup TABLE ledger;
		INSERT INTO operations_backup TABLE operations;
		INSERT INTO events_backup TABLE operation_events`
	restoreTables = emptyTables + `
		INSERT INTO ledger TABLE ledger_backup;
		INSERT INTO operations TABLE operations_backup;
		INSERT INTO operation_events OVERRIDING SYSTEM VALUE TABLE events_backup`
)

// history is one sequence of actions. Handlers run one at a time, and only while an action waits for them.
type history struct {
	t      *rapid.T
	f      optest.Fixture
	ops    []*modelOp
	faults faults // of the current action

	responses  map[string]storedResponse // the provider's, by idempotency key
	violations []string                  // found by handlers, which cannot fail the test from their goroutines
	reached    map[string]bool
}

// newHistory starts with empty tables and an empty backup.
func newHistory(t *rapid.T, f optest.Fixture) *history {
	h := &history{t: t, responses: map[string]storedResponse{}, reached: map[string]bool{"all histories": true}}
	config := once.Config{LeaseTTL: time.Minute, Concurrency: 1}
	config.Hooks.Fault = h.hook
	h.f = f.With(config)
	modelKind.Handle(h.f.Client, h.handle)
	h.f.Exec(emptyTables + emptyBackup + `UPDATE clock SET ahead = '0'`)
	return h
}

// act performs one action, usually on an unfinished operation, and checks the result.
func (h *history) act() {
	unfinished := slices.DeleteFunc(slices.Clone(h.ops), func(m *modelOp) bool { return m.row.State == once.Done })
	if len(unfinished) == 0 {
		h.enqueueNew()
		h.check()
		return
	}
	slices.Reverse(unfinished) // rapid prefers the first elements
	m := pick(h, "operation", unfinished...)
	if pick(h, "any operation", false, false, false, false, false, false, true, false) {
		m = pick(h, "operation", h.ops...)
	}

	actions := slices.Concat(
		slices.Repeat([]string{"run", "advance", "retry", "run", "sweep"}, 3),
		slices.Repeat([]string{"abandon", "back up", "restore", "read", "wake", "release"}, 2),
		[]string{"resolve", "reschedule", "enqueue again", "enqueue", "advance"},
	)
	switch action := pick(h, "action", actions...); {
	case action == "enqueue":
		h.enqueueNew()
	case action == "advance":
		h.advance(pick(h, "duration", 25*time.Hour, 2*time.Minute, 5*time.Second, 11*time.Minute, 5*time.Hour,
			19*time.Hour, 21*time.Hour, 7*day, 30*day))
	case action == "sweep":
		h.sweep(h.drawFaults())
	case action == "reschedule":
		h.reschedule()
	case action == "back up":
		h.backUp()
	case action == "release":
		h.release(m)
	case action == "restore":
		h.restore()
	case action == "enqueue again" || !m.exists:
		h.enqueue(m)
	case action == "run":
		options := pick(h, "options", []optest.RunOptions{{}, {Early: true}, {Force: true}}...)
		h.run(m, options, h.drawFaults())
	case action == "wake":
		h.wake(m)
	case action == "read":
		h.t.Logf("%s: the operator reads it", m)
		m.earlier = new(m.look())
	case action == "retry":
		h.retry(m, h.drawView(m))
	case action == "abandon":
		h.abandon(m, h.drawView(m))
	case action == "resolve":
		h.resolve(m, h.drawView(m))
	}
	h.check()
}

// pick draws one of the values. A failing history shrinks toward the first.
func pick[T any](h *history, label string, values ...T) T {
	return values[rapid.IntRange(0, len(values)-1).Draw(h.t, label)]
}

func (h *history) drawFaults() (f faults) {
	switch pick(h, "fault", "none", "provider", "crash", "provider", "abandon", "provider", "crash", "wake") {
	case "provider":
		f.Provider = pick(h, "provider fault", loseResponse, loseResponse, failRequest, loseResponse, snooze, decline)
		f.Request = pick(h, "request", 1, 1, 2)
	case "crash":
		f.CrashAt = pick(h, "hook", 2, 3, 1, 4, 5, 6, 7, 8, 9)
	case "abandon":
		f.AbandonAt = pick(h, "step", 1, 2)
	case "wake":
		f.Wake, f.Request = true, 1
		f.Provider = pick(h, "provider fault", loseResponse, snooze)
	}
	return f
}

// drawView returns what the operator sees: the operation as it is, or as they read it earlier.
func (h *history) drawView(m *modelOp) view {
	if pick(h, "stale", false, true) && m.earlier != nil {
		return *m.earlier
	}
	return m.look()
}

func (h *history) enqueueNew() {
	steps := pick(h, "steps", []modelStep{{}}, nil, []modelStep{{Lookup: true}}, []modelStep{{}, {}},
		[]modelStep{{Lookup: true}, {Lookup: true}}, []modelStep{{Lookup: true}, {}}, []modelStep{{}, {Lookup: true}})
	delay := pick(h, "RunAt", 0, 7*day, -time.Hour, 0, time.Hour, -19*time.Hour, -3*day, 30*day)
	m := &modelOp{id: len(h.ops), steps: steps, runAt: h.now().Add(delay).Truncate(time.Microsecond)}
	for i := range steps {
		steps[i].id = fmt.Sprintf("step%d.", i)
		steps[i].name = steps[i].id
	}
	m.onError = pick(h, "on error", returnError, joinErrors, ignoreErrors)
	h.ops = append(h.ops, m)
	h.t.Logf("%s: has the steps %v, %s their errors and is due in %s", m, steps, m.onError, delay)
	h.enqueue(m)
}

// release renames one of the handler's steps, or adds one before it.
func (h *history) release(m *modelOp) {
	if len(m.steps) == 0 || len(m.steps) > 3 || m.row.State == once.Done {
		return
	}
	i := rapid.IntRange(0, len(m.steps)-1).Draw(h.t, "step")
	if m.earlier, m.released = nil, true; pick(h, "rename", true, false) {
		m.steps[i].name, m.renamed = m.steps[i].name+"'", true
		h.t.Logf("%s: a release renames step %d", m, i)
		return
	}
	id := fmt.Sprintf("step%d.", len(m.steps))
	m.steps = slices.Insert(m.steps, i, modelStep{Lookup: pick(h, "lookup", true, false), id: id, name: id})
	h.t.Logf("%s: a release adds step %d", m, i)
}

// enqueue passes the same RunAt every time, as a schedule or a redelivered message does.
func (h *history) enqueue(m *modelOp) {
	h.t.Logf("%s: enqueue", m)
	h.faults = faults{} // those of an earlier run
	key, err := modelKind.Enqueue(ctx, h.f.Client, m.id, &once.Options{RunAt: m.runAt})
	require.NoError(h.t, err)
	h.reach("enqueue after a restore erased an effect's operation", !m.exists && m.stepsDone() > 0)
	m.key, m.exists = key, true
}

func (h *history) advance(d time.Duration) {
	h.t.Logf("advance %s", d)
	h.f.Advance(d)
}

func (h *history) run(m *modelOp, options optest.RunOptions, f faults) {
	h.t.Logf("%s: run with %+v", m, options)
	h.faults = f
	_, err := h.f.RunWith(ctx, m.key, options)
	if !once.IsSkipped(err) && err != nil {
		require.ErrorIs(h.t, err, errInjectedCrash)
	}
}

func (h *history) sweep(f faults) {
	h.t.Logf("sweep")
	h.faults = f
	_, err := h.f.Sweep(ctx)
	require.NoError(h.t, err)
}

// wake gives no consent, so the model does not change.
func (h *history) wake(m *modelOp) {
	h.t.Logf("%s: Wake", m)
	require.NoError(h.t, h.f.Wake(ctx, m.key))
	op := h.f.Read(m.key)
	if h.now().Before(m.runAt) && !m.abandoned {
		h.reach("Wake before RunAt", true)
		require.Equal(h.t, m.row, op, "Wake changed the operation before RunAt")
		return
	}
	h.reach("Wake after key_expired", m.row.State == once.Stuck && m.row.Reason == once.ReasonKeyExpired)
	h.expect(!awaitsCheck(op), "%s: Wake left it %s", m, op.State)
}

// awaitsCheck reports whether Wake applies to an operation that is not running.
func awaitsCheck(op once.Operation) bool {
	return op.State == once.Waiting || op.State == once.Stuck && op.OutcomeUnknown
}

func (h *history) consent(v view) *onceadmin.Consent {
	return &onceadmin.Consent{By: "ada", Token: onceadmin.Available(v.row, h.now()).Abandon.ConsentToken}
}

// retry expects a refusal before RunAt, unless there is an Abandon to withdraw.
func (h *history) retry(m *modelOp, v view) {
	var given *onceadmin.Consent
	if v.needsConsentToRetry() {
		given = h.consent(v)
	}
	err := h.f.Commands.Retry(ctx, v.row, given)
	h.t.Logf("%s: Retry as %s: %v", m, v, err)
	now := h.now()
	early := now.Before(m.runAt)
	h.reach("Retry before RunAt", early)
	if err != nil {
		h.checkRefusal(m, v, err, early && !m.abandoned || isLeased(m.row, now))
		return
	}
	h.reach("Retry withdraws an Abandon", m.abandoned)
	h.expect(!early || m.abandoned, "%s: Retry was accepted before RunAt", m)
	m.abandoned = false
	for i, s := range m.steps {
		if given != nil && v.names(s) {
			h.reach("consent after "+string(v.row.Reason), true)
			m.steps[i].consented = true
		}
	}

	op := h.f.Read(m.key)
	h.expect(m.row.State != once.Done, "%s: Retry was accepted although it is done", m)
	if early {
		h.expect(op.State == once.Waiting && op.DueAt.Equal(m.runAt), "%s: Retry did not schedule it again", m)
	} else {
		h.expect(isDue(op, now), "%s: Retry did not make it due", m)
	}
	h.expect(!op.CancelRequested, "%s: Retry did not withdraw the Abandon", m)
}

// abandon gives consent where that is accepted and true.
func (h *history) abandon(m *modelOp, v view) {
	var given *onceadmin.Consent
	stuck := v.row.State == once.Stuck
	if v.outcome != once.Succeeded && m.stepsDone() == 0 && stuck && (v.row.NeedsConsent || m.abandoned) {
		given = h.consent(v)
	}
	err := h.f.Commands.Abandon(ctx, v.row, given)
	h.t.Logf("%s: Abandon as %s: %v", m, v, err)
	if err != nil {
		h.checkRefusal(m, v, err, stuck && v.row.NeedsConsent && given == nil)
		return
	}
	h.reach("Abandon with consent", given != nil)
	m.abandoned, m.givenUp = true, m.givenUp || given != nil
	op, now := h.f.Read(m.key), h.now()
	h.reach("Abandon before RunAt", now.Before(m.runAt))
	h.reach("Abandon after an effect", m.stepsDone() > 0)
	h.expect(m.row.State != once.Done, "%s: Abandon was accepted although it is done", m)
	h.expect(op.CancelRequested, "%s: Abandon was not recorded", m)
	h.expect(op.State == once.Running || op.State == once.Done || isDue(op, now), "%s: Abandon did not make it due", m)
}

func (h *history) resolve(m *modelOp, v view) {
	resolution := onceadmin.Resolution{Outcome: v.outcome, Note: "checked at the provider"}
	if v.outcome == once.Succeeded {
		resolution.Result = modelResult
	}
	before := h.now()
	err := h.f.Commands.Resolve(ctx, v.row, resolution)
	h.t.Logf("%s: Resolve as %s to %s: %v", m, v, v.outcome, err)
	if err != nil {
		needsNoAttention := m.row.State != once.Stuck && before.Before(m.row.DeadlineAt)
		h.checkRefusal(m, v, err, isLeased(m.row, h.now()) || needsNoAttention)
		return
	}
	h.expect(m.row.State == once.Stuck || h.now().After(m.row.DeadlineAt), "%s: resolved without need", m)
	m.resolved = true
	h.reach("Resolve to "+string(v.outcome), true)
	h.expect(m.row.State != once.Done, "%s: Resolve was accepted although it is done", m)
	h.expect(h.f.Read(m.key).Outcome == v.outcome, "%s: Resolve did not record the outcome", m)
}

// reschedule selects every reason for waiting, including a RunAt that has not come.
func (h *history) reschedule() {
	reasons := []once.Reason{once.ReasonOutcomeUnknown, "snoozed", "scheduled"}
	n, err := h.f.Commands.Reschedule(ctx, onceadmin.RescheduleParams{Reasons: reasons})
	require.NoError(h.t, err)
	h.t.Logf("Reschedule: %d changed", n)
	h.reach("Reschedule changes an operation", n > 0)
	now := h.now()
	for _, m := range h.ops {
		if m.exists && m.row.State == once.Waiting && slices.Contains(reasons, m.row.Reason) && now.After(m.runAt) {
			h.expect(isDue(h.f.Read(m.key), now), "%s: Reschedule did not make it due", m)
		}
	}
}

func (h *history) backUp() {
	h.t.Logf("back up")
	h.f.Exec(backUpTables)
	for _, m := range h.ops {
		m.backup = m.recorded
	}
}

// restore leaves the provider and the clock as they are. The operator reads everything again afterward, because a
// restored row can look the same as one that they read before an effect.
func (h *history) restore() {
	h.t.Logf("restore")
	h.f.Exec(restoreTables)
	for _, m := range h.ops {
		h.reach("restore erases an attempt",
			m.stepsDone() > 0 && m.backup.exists && m.backup.row.Fence < m.row.Fence)
		m.recorded, m.earlier, m.restored = m.backup, nil, true
	}
}

// drain delivers what a restore has erased, and sweeps without faults whenever something is due.
// Every operation must then be done, or stuck where an operator sees it.
func (h *history) drain() {
	h.t.Logf("drain")
	for _, m := range h.ops {
		if !m.exists {
			h.enqueue(m)
		}
	}
	h.check()
	for range 5 * len(h.ops) {
		var due []time.Time
		for _, m := range h.ops {
			if m.row.DueAt != nil {
				due = append(due, *m.row.DueAt)
			}
		}
		if len(due) == 0 {
			break
		}
		h.advance(max(slices.MinFunc(due, time.Time.Compare).Sub(h.now()), 0).Truncate(time.Minute) + time.Minute)
		h.sweep(faults{})
		h.check()
	}

	var unfinished, needAttention int64
	for _, m := range h.ops {
		h.expect(m.row.State == once.Done || m.row.State == once.Stuck, "%s: still %s after draining", m, m.row.State)
		if m.row.State != once.Done {
			unfinished++
		}
	}
	groups, err := h.f.Queries.Attention(ctx)
	require.NoError(h.t, err)
	for _, g := range groups {
		needAttention += g.Count
	}
	h.expect(needAttention == unfinished, "%d are unfinished, but %d need attention", unfinished, needAttention)
	h.failOnViolations()
}

func isDue(op once.Operation, now time.Time) bool {
	return op.State == once.Pending || op.State == once.Waiting && !op.DueAt.After(now)
}

func isLeased(op once.Operation, now time.Time) bool {
	return op.State == once.Running && op.DueAt.After(now)
}

// now reads the database's clock, which the provider shares.
func (h *history) now() (now time.Time) {
	err := h.f.DB.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now)
	h.expect(err == nil, "reading the clock: %v", err)
	return now
}

func (h *history) reach(name string, reached bool) {
	if reached {
		h.reached[name] = true
	}
}

func (h *history) expect(ok bool, format string, args ...any) {
	if !ok {
		h.violations = append(h.violations, fmt.Sprintf(format, args...))
	}
}

func (h *history) failOnViolations() {
	if len(h.violations) > 0 {
		h.t.Fatalf("%q", h.violations)
	}
}
