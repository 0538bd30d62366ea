package once_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
)

// modelKind is the kind of every operation in a history. Its parameter is an index into history.ops.
var modelKind = once.NewKind[int, string]("model", func(id int) once.ID { return once.ID{"id": id} })

const modelResult = "paid"

var errInjectedCrash = errors.New("injected crash")

// modelOp is what the model knows about one operation.
type modelOp struct {
	id      int
	key     once.Key
	runAt   time.Time
	steps   []modelStep // without any, the handler's only effect is its OnCommit
	onError errorHandling

	// givenUp means that an operator has abandoned it with consent. A restore can bring that back after a later retry.
	givenUp  bool
	restored bool
	renamed  bool // a release has renamed a step
	released bool // a release has renamed or added one

	recorded
	backup  recorded
	earlier *view // what the operator read earlier, if anything
}

// errorHandling is what a handler does with a step's error.
type errorHandling string

const (
	returnError  errorHandling = "returns"
	joinErrors   errorHandling = "joins"   // goes on, and returns all errors at the end
	ignoreErrors errorHandling = "ignores" // goes on, and returns only a final error
)

// recorded is the part of the model that is in the database, and that a restore therefore rewinds.
type recorded struct {
	exists      bool
	row         once.Operation // as of the end of the previous action
	abandoned   bool           // Abandon was accepted, and no Retry since
	resolved    bool
	unconfirmed bool   // a request has failed in a way that does not show whether it can still take effect
	expiredStep string // the ID of the step that last reported an expired key
	wokenFence  int64  // the token of the latest run during which Wake was called
}

// modelStep is one external effect. A restore does not change it.
type modelStep struct {
	Lookup    bool
	id        string
	name      string // the ID, and a mark for each release that has renamed it
	effects   int
	effectOf  string // its name at the latest effect
	consented bool   // an operator has retried this step with consent, and it has had no effect since
}

// view is what an operator knows when they decide on a command.
type view struct {
	row         once.Operation
	outcome     once.Outcome // the true one, from the provider
	expiredStep string
}

func (m *modelOp) String() string  { return fmt.Sprint("operation ", m.id) }
func (s modelStep) String() string { return fmt.Sprintf("{Lookup: %t}", s.Lookup) }
func (v view) String() string      { return describeRow(v.row) }

// needsConsentToRetry reports whether the operation is stuck on a step.
func (v view) needsConsentToRetry() bool {
	return v.row.State == once.Stuck &&
		(v.row.Reason == once.ReasonKeyExpired || v.row.Reason == once.ReasonStepSkipped)
}

// names reports whether the operation is stuck on s.
func (v view) names(s modelStep) bool {
	if v.row.Reason == once.ReasonStepSkipped {
		return strings.Contains(v.row.Error, `the step "`+s.id)
	}
	return s.id == v.expiredStep
}

func describeRow(op once.Operation) string {
	return strings.TrimSpace(fmt.Sprintf("%s %s%s", op.State, op.Outcome, op.Reason))
}

// stepsDone returns the number of steps that have taken effect.
func (m *modelOp) stepsDone() (n int) {
	for _, s := range m.steps {
		n += min(s.effects, 1)
	}
	return n
}

func (m *modelOp) look() view {
	v := view{row: m.row, outcome: once.Failed, expiredStep: m.expiredStep}
	switch m.stepsDone() {
	case 0:
		v.outcome = once.Canceled
	case len(m.steps):
		v.outcome = once.Succeeded
	}
	return v
}

// faults are what goes wrong during one action. Each number counts down to its fault, and 0 means never.
type faults struct {
	CrashAt   int // calls of the fault hook
	AbandonAt int // steps about to start, where a handler without steps counts as one
	Request   int // requests to the provider
	Provider  providerFault
	Wake      bool // during the next run
}

type providerFault string

const (
	loseResponse providerFault = "lose the response" // after the effect
	failRequest  providerFault = "fail"              // before the effect, which the caller cannot tell
	snooze       providerFault = "rate limit"        // before the effect
	decline      providerFault = "decline"           // stored under the key
)

func countDown(n *int) bool {
	*n--
	return *n == 0
}

func (h *history) hook(_ context.Context, point string) error {
	if !countDown(&h.faults.CrashAt) {
		return nil
	}
	h.t.Logf("  crash at %s", point)
	h.reach("crash at "+point, true)
	return errInjectedCrash
}

// handle calls the operation's steps in order. The operation may be woken or abandoned while it runs.
func (h *history) handle(ctx context.Context, op *once.Op, id int) (string, error) {
	m := h.ops[id]
	const insert = `INSERT INTO ledger (op_key, succeeded) VALUES ($1, $2)`
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, insert, m.key, true)
		return err
	})
	op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error {
		_, err := tx.Exec(ctx, insert, m.key, false)
		return err
	})
	if h.faults.Wake {
		h.faults.Wake, m.wokenFence = false, op.Fence
		h.t.Logf("  %s: Wake while it runs", m)
		h.reach("Wake while it runs", true)
		h.expect(h.f.Wake(ctx, m.key) == nil, "%s: Wake failed while it ran", m)
	}
	if len(m.steps) == 0 {
		h.maybeAbandon(m, "in a handler without steps")
	}
	var failed bool
	var joined error
	for i := range m.steps {
		h.maybeAbandon(m, fmt.Sprint("before step ", i))
		h.reach("going on after an error", failed)
		effects := m.steps[i].effects
		_, err := once.Call(ctx, op, h.step(m, i))
		h.expect(!failed || m.steps[i].effects == effects, "%s: step %d took effect after another's error", m, i)
		if err == nil {
			continue
		}
		failed = true
		if stuck, ok := errors.AsType[*once.StuckError](err); ok && stuck.Reason == once.ReasonKeyExpired {
			m.expiredStep = m.steps[i].id
		}
		if m.onError == returnError {
			return "", err
		}
		if m.onError == joinErrors || errors.As(err, new(*once.FinalError)) {
			joined = errors.Join(joined, err)
		}
	}
	return modelResult, joined
}

func (h *history) maybeAbandon(m *modelOp, where string) {
	if !countDown(&h.faults.AbandonAt) {
		return
	}
	op, err := h.f.Get(ctx, m.key)
	if err == nil {
		err = h.f.Commands.Abandon(ctx, op, nil)
	}
	h.t.Logf("  %s: Abandon %s: %v", m, where, err)
	h.reach("Abandon "+where, true)
	h.expect(err == nil, "%s: Abandon was refused while it ran", m)
	m.abandoned = m.abandoned || err == nil
}

func (h *history) step(m *modelOp, i int) once.Step[string] {
	step := once.Step[string]{
		Name: m.steps[i].name,
		Send: func(_ context.Context, call *once.CallInfo) (string, error) { return "sent", h.send(m, i, call.Key) },
	}
	if m.steps[i].Lookup {
		step.Lookup = func(context.Context, *once.CallInfo) (string, bool, error) {
			found := m.steps[i].effectOf == m.steps[i].name
			h.reach("Lookup finds an effect", found)
			return "sent", found, nil
		}
	}
	return step
}

// storedResponse is what the provider replays for an idempotency key, until a day after the key's first use.
type storedResponse struct {
	expiresAt time.Time
	err       error
}

// send is the provider.
func (h *history) send(m *modelOp, i int, key string) error {
	var fault providerFault
	if countDown(&h.faults.Request) {
		fault = h.faults.Provider
		h.t.Logf("  provider fault: %s", fault)
		h.reach("provider fault: "+string(fault), true)
	}
	switch fault {
	case failRequest:
		m.unconfirmed = true
		return errors.New("service unavailable")
	case snooze:
		return once.Snooze(time.Hour)
	}

	now := h.now()
	response := h.responses[key]
	replayed := now.Before(response.expiresAt)
	h.reach("provider replays a response", replayed)
	if !replayed {
		response = storedResponse{expiresAt: now.Add(day)}
		if fault == decline {
			response.err = once.Decline(errors.New("insufficient funds"))
		} else {
			h.takeEffect(m, i, now)
		}
		h.responses[key] = response
	}
	if fault == loseResponse {
		return errors.New("connection reset")
	}
	return response.err
}

// takeEffect records an external effect, and checks that it may happen.
func (h *history) takeEffect(m *modelOp, i int, now time.Time) {
	step := &m.steps[i]
	h.t.Logf("  %s: step %d takes effect", m, i)
	h.reach("second effect with consent", step.effects > 0)
	erased := m.restored && m.renamed // nothing is left that could show the step's earlier name
	h.expect(step.effects == 0 || step.consented || erased, "%s: step %d took effect again without consent", m, i)
	h.expect(!now.Before(m.runAt), "%s: step %d took effect before RunAt", m, i)
	h.expect(!m.abandoned, "%s: step %d took effect after Abandon", m, i)
	h.expect(m.row.State != once.Done, "%s: step %d took effect after it was done", m, i)
	step.effects++
	step.effectOf, step.consented = step.name, false
}

// checkRefusal checks that a command had a reason to return err, and that it changed nothing.
// Any command may be refused if the operation is done or has changed since the operator read it.
func (h *history) checkRefusal(m *modelOp, v view, err error, hasOwnReason bool) {
	stale := v.row.State != m.row.State || v.row.Fence != m.row.Fence ||
		!v.row.UpdatedAt.Equal(m.row.UpdatedAt)
	h.reach("command refused for a stale snapshot", stale)
	h.expect(stale || m.row.State == once.Done || hasOwnReason, "%s: a command was refused without a reason", m)
	refusals := []error{onceadmin.ErrStateChanged, onceadmin.ErrNeedsConsent, once.ErrNotDue}
	h.expect(slices.ContainsFunc(refusals, func(e error) bool { return errors.Is(err, e) }), "%s: %v", m, err)
	require.Equal(h.t, m.row, h.f.Read(m.key), "a refused command changed the operation")
}

// ledgerRow is written by OnCommit or OnFailure.
type ledgerRow struct {
	Key       once.Key
	Succeeded bool
	At        time.Time
}

// check compares every operation with the model, and fails the test if anything has been violated.
func (h *history) check() {
	rows, _ := h.f.DB.Query(ctx, `SELECT op_key, succeeded, at FROM ledger`)
	ledger, err := pgx.CollectRows(rows, pgx.RowToStructByPos[ledgerRow])
	require.NoError(h.t, err)
	for _, m := range h.ops {
		if m.exists {
			h.checkOperation(m, h.f.Read(m.key))
			h.checkLedger(m, ledger)
		}
	}
	h.failOnViolations()
}

func (h *history) checkOperation(m *modelOp, op once.Operation) {
	if describeRow(op) != describeRow(m.row) {
		h.t.Logf("  %s is %s", m, describeRow(op))
	}
	h.expect(m.row.State != once.Done || op.Outcome == m.row.Outcome, "%s: its outcome changed", m)
	if m.row.State != once.Done {
		h.checkOutcome(m, op)
	}
	ranWoken := op.Fence == m.wokenFence && op.Fence > m.row.Fence &&
		!h.now().Before(m.runAt)
	h.expect(!ranWoken || !awaitsCheck(op), "%s: a Wake during its run was lost", m)
	m.row = op
	h.reach("stuck as key_expired after an effect", op.Reason == once.ReasonKeyExpired && m.stepsDone() > 0)
	h.reach("stuck as step_skipped", op.Reason == once.ReasonStepSkipped)
	h.reach("abandoned, then stuck", m.abandoned && op.State == once.Stuck)
	h.reach("abandoned, then "+string(op.Outcome), m.abandoned && op.State == once.Done && !m.resolved)
}

// checkOutcome checks the outcome, if the current action has recorded one.
func (h *history) checkOutcome(m *modelOp, op once.Operation) {
	switch op.Outcome {
	case once.Succeeded:
		h.expect(m.stepsDone() == len(m.steps), "%s: succeeded without all of its effects", m)
		result, err := modelKind.Result(op)
		h.expect(err == nil && result == modelResult, "%s: succeeded with the result %q", m, result)
	case once.Canceled:
		// A known limit: after a restore, nothing shows that a new step's lookup does not speak for an old step.
		h.expect(m.stepsDone() == 0 || m.restored && (m.givenUp || m.released), "%s: canceled after an effect", m)
		h.expect(!m.unconfirmed || m.givenUp || m.resolved, "%s: canceled without consent after a failed request", m)
		h.expect(m.abandoned || m.resolved, "%s: canceled although it is not abandoned", m)
	}
}

func (h *history) checkLedger(m *modelOp, ledger []ledgerRow) {
	var commits, failures int
	for _, row := range ledger {
		switch {
		case row.Key != m.key:
		case row.Succeeded:
			commits++
			h.expect(!row.At.Before(m.runAt), "%s: OnCommit ran before RunAt", m)
			h.expect(!m.abandoned || len(m.steps) > 0, "%s: OnCommit, its only effect, ran after Abandon", m)
		default:
			failures++
		}
	}
	var wantCommits, wantFailures int
	switch {
	case m.row.State != once.Done || m.resolved:
	case m.row.Succeeded():
		wantCommits = 1
	default:
		wantFailures = 1
	}
	h.expect(commits == wantCommits, "%s: %s with %d OnCommit rows", m, describeRow(m.row), commits)
	h.expect(failures == wantFailures, "%s: %s with %d OnFailure rows", m, describeRow(m.row), failures)
}
