package oncetest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"once"
)

// summary is how a subtest has ended.
type summary struct {
	points   []point
	outcomes map[string]int // finished operations, by kind and outcome
	stuck    int
	calls    int           // how often Do was called
	mostDue  int           // the most operations that one sweep has run
	events   int           // how many events were delivered as webhooks
	horizon  time.Duration // from the start to the latest RunAt
	effects  int           // how many effects had an idempotency key, over all Servers
	usesSync bool
	state    state
}

// isMistake reports whether an operation is stuck because of its handler's code, which no operator can fix.
func isMistake(reason once.Reason) bool { return strings.HasPrefix(string(reason), "invalid_") }

const causeBlockedStep = `The handler goes on before a step has succeeded. See "Several steps" in the guide.`

// noteBlocked is the client's Hooks.StepBlocked. It remembers the first step that the library has refused to begin
// because the previous step had not succeeded, or whose error the handler has ignored. checkBlocked then fails the
// subtest.
//
// The subtest fails even if a retry sends the step later, because not every blocked step gets that chance. A step that
// the handler calls only after an error, such as a failure notice, is blocked every time.
func (e *Env) noteBlocked(_ context.Context, kind string, err error) {
	e.blocked.CompareAndSwap(nil, new(fmt.Sprintf("in a %s operation, %v", kind, err)))
}

// checkBlocked fails a subtest in which a step was blocked or its error was ignored.
func (e *Env) checkBlocked() {
	e.t.Helper()
	if explanation := e.blocked.Load(); explanation != nil {
		e.t.Errorf("oncetest: %s", *explanation)
		e.trial.cause = causeBlockedStep
	}
}

// check fails a subtest that has tested nothing, or that has ended differently from the first.
func (e *Env) check() summary {
	e.t.Helper()
	got := summary{points: e.trial.points(), outcomes: map[string]int{}, state: e.state(), calls: e.calls}
	got.effects, got.events, got.mostDue = len(e.comparedEffects()), e.deliveredEvents(), e.mostDue
	got.usesSync = e.usesSync()
	for _, op := range e.operations() {
		if isFinishedRecord(op) {
			continue
		}
		got.horizon = max(got.horizon, time.Until(op.CreatedAt))
		if op.State == once.Done {
			if op.Outcome == once.Canceled && slices.Contains(e.IgnoreKinds, op.Kind) {
				op.Outcome = once.Succeeded // the handler may cancel a notice that an outage has made too old to send
			}
			got.outcomes[fmt.Sprint(op.Kind, " ", op.Outcome)]++
			continue
		}
		got.stuck++
		if isMistake(op.Reason) {
			e.t.Errorf("oncetest: a %s operation cannot run: %s", op.Kind, op.Error)
		} else if op.State == once.Stuck && e.baseline == nil && !e.ExpectStuck {
			e.t.Errorf("oncetest: a %s operation is stuck as %s; if the test intends that, set Env.ExpectStuck",
				op.Kind, op.Reason)
			if op.Reason == reasonConflictingEvent {
				e.trial.cause = causeConflict
			}
		}
	}
	for _, server := range e.servers {
		// After a restore, a request may differ in ways that no handler can avoid, such as by an order number.
		if key := server.reusedKey(); key != "" && e.trial.backup == "" {
			e.t.Errorf("oncetest: two different requests had the idempotency key %s", key)
		}
	}

	e.checkFault(got.points)
	if e.baseline != nil {
		e.compare(got, *e.baseline)
	}
	return got
}

// keyedEffects returns the effects at every Server, except those without an idempotency key. Such a request may be
// harmless to repeat, such as one for an access token.
func (e *Env) keyedEffects() (all []Effect) {
	for _, server := range e.servers {
		all = append(all, slices.DeleteFunc(server.Effects(), func(e Effect) bool { return e.Key == "" })...)
	}
	return all
}

// checkFault fails a subtest in which injecting faults has proved nothing:
//
//   - No operation ran, or its requests bypassed the environment.
//   - The point of the scenario's fault was never reached.
//   - The handler ignored the error from Env.Response.
func (e *Env) checkFault(points []point) {
	e.t.Helper()
	var calls, failedCalls int
	e.must(e.Pool.QueryRow(e.t.Context(), `
		SELECT count(*), count(detail -> 'error')
		FROM operation_events
		WHERE type = 'provider_call'`).Scan(&calls, &failedCalls))
	isStep := func(p point) bool { return p.kind == stepPoint }

	later, fired := e.trial.afterFault()
	switch at := e.trial.at; {
	case !slices.ContainsFunc(points, isStep):
		e.t.Error("oncetest: no operation ran; pass the work to Env.Do, and register the handlers on Env.Client")
	case calls > 0 && !reachesProvider(points):
		e.t.Error("oncetest: cannot fail the provider's requests; use Env.Connect, Env.HTTPClient or Env.Response")
	case at != (point{}) && !fired:
		e.t.Error("oncetest: the step was not reached; the test must take the same steps every time")
	case at.kind == responsePoint && !at.inWork && e.trial.backup == "":
		// Env.Response simulates a response that is lost after the effect, so counting effects cannot reveal a handler
		// that ignores the error. Require instead that a timeline shows a failed request, or that this request was
		// retried.
		if failedCalls == 0 && !slices.ContainsFunc(later, func(p point) bool { return p.name == at.name }) {
			e.t.Error("oncetest: the handler has ignored the error from Env.Response")
		}
	}
}

// reachesProvider reports whether an operation's requests pass through the environment, so that Run can fail them. Any
// request that may have an effect counts. A read-only request could come from a periodic task instead, so it counts
// only if the next point is the end of an operation's provider call, whose name ends in ".after".
func reachesProvider(points []point) bool {
	for i, p := range points {
		endsCall := p.kind == stepPoint && strings.HasSuffix(p.name, ".after") &&
			!strings.HasSuffix(p.name, ".claim.after")
		if p.mayHaveEffect() || endsCall && i > 0 && points[i-1].kind == readPoint {
			return true
		}
	}
	return false
}

func (e *Env) compare(got, want summary) {
	e.t.Helper()
	s := e.trial.scenario
	if got.effects != want.effects {
		e.t.Errorf("oncetest: the provider has %d effects, but %d without faults", got.effects, want.effects)
		e.explainNewKeys()
	}
	// Events in reverse order must leave the same state. The exception is an operation that is stuck because its
	// idempotency key has expired: stopping is correct, but leaves the state incomplete.
	if s.reversedEvents && e.routes != "" && !e.hasStuck(once.ReasonKeyExpired) {
		e.compareState(got.state, e.samples)
	}
	// After a restore, compare nothing else. The provider was not rewound, so correct work may end differently the
	// second time, as when it finds that its payment has since been voided.
	if s.backup != "" {
		return
	}

	// An outage outlasts the idempotency keys, so a correct operation may end up stuck. In that case, accept fewer
	// finished operations than without faults, but no additional ones.
	unfinished := s.fault.outage && got.stuck > want.stuck
	same := maps.Equal(got.outcomes, want.outcomes)
	if unfinished {
		same = true
		for outcome, n := range got.outcomes {
			same = same && n <= want.outcomes[outcome]
		}
	}
	if !same {
		e.t.Errorf("oncetest: the finished operations are %v, but %v without faults", got.outcomes, want.outcomes)
	}
	if got.stuck > want.stuck && same && !unfinished {
		e.t.Errorf("oncetest: %d operations are unfinished, but %d without faults", got.stuck, want.stuck)
	}
	if !same || unfinished {
		return
	}
	samples := e.samples
	if s.isSample() {
		samples = append(slices.Clone(samples), got.state)
	}
	e.compareState(got.state, samples)
}

func (e *Env) compareState(got state, samples []state) {
	e.t.Helper()
	if len(samples) < 2 { // the other samples have failed, so generated values would look like differences
		return
	}
	if fields, differences := got.differences(samples); len(differences) > 0 {
		e.t.Errorf("oncetest: %s\n%s", strings.Join(differences, "\n"), e.advice(fields))
	}
}

func (e *Env) hasStuck(reason once.Reason) bool {
	return slices.ContainsFunc(e.operations(), func(op once.Operation) bool {
		return op.State == once.Stuck && op.Reason == reason
	})
}
