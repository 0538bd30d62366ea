package oncetest

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// scenario is what goes wrong in one subtest.
type scenario struct {
	name  string
	cause string // the mistakes that usually make it fail

	skew  time.Duration // how far ahead of the real time the environment's clock starts
	at    point         // where the fault occurs, if anywhere
	fault fault
	then  []fault // further faults, one for each retry of the failed request

	backup        backupPoint // if set, the database returns to that point after the work has finished
	unrelatedWork bool        // sequences advance after the restore
	expireKeys    bool        // the providers' keys expire after the restore
	repeat        bool        // the work is requested again
	secondEvents  bool        // each delivered event arrives again, and so does another for its object

	reversedEvents     bool // after the restore, every event is delivered again, newest first
	reversedOperations bool // of the operations that are due, the newest runs first
}

// isSample reports whether the scenario is "clock days ahead" or "clock days behind". These two have no faults, and
// differ from the first subtest only in their clocks and database sequences. Their final states are samples of what
// varies even without a fault, such as random IDs. state.differences ignores those values in the other scenarios.
func (s scenario) isSample() bool { return s.skew != 0 }

type backupPoint string

const (
	beforeWork   backupPoint = "before work"
	afterEnqueue backupPoint = "after enqueue"
	afterFault   backupPoint = "after the fault"
)

// clockSkew separates the environment's clock from the real one in "clock days ahead" and "clock days behind". It is
// longer than an idempotency key's usual lifetime. It is not round, so that it matches no delay that a test schedules.
const clockSkew = 3*24*time.Hour + 7*time.Hour + 13*time.Minute

const (
	causeOwnCode = "The handler or the test is wrong even without a fault."
	causeClock   = "RunAt or Since comes from time.Now, so it would be later after a restore and hide the first " +
		"attempt. Use the time that the schedule or message gives. In the test itself, use Env.Now, and do " +
		"not assume which number a sequence gives."
	causeCrash = "The request lacks call.Key or changes between runs; the handler changes the database outside " +
		"OnCommit's tx, such as on your own pool; Send, which a retry skips, registers OnCommit or sets a variable; " +
		"OnCommit calls the provider; or Enqueue follows a commit where EnqueueTx belongs inside it."
	causeLost = "The handler treats a timeout as final or as success, or its request lacks call.Key or changes " +
		"between runs. Return the error as it is."
	causeDropped = "The handler ignores an error or treats it as final. Return the error as it is."
	causeRefused = "The handler treats a broken or refused connection as final, although an earlier request has " +
		"arrived. Return the error as it is."
	causeCutShort = "The handler ignores an error from reading the body, or treats it as final, although the " +
		"provider has executed the request. Return the error as it is."
	causeStatus = "The handler treats this status as final or as success. It says nothing about the effect, so " +
		"return a plain error."
	causeOutage = "The handler gives up after some time or number of attempts, although the effect has happened. " +
		"Keep returning the error, or use MarkStuck."
	causeDuplicate = "The identity or the parameters differ between two requests for the same thing, such as by a " +
		"random ID or the current time, or the request changes the database every time."
	causeRestore = "The request lacks call.Key, or an ID in the identity or Payment.ID is random and so differs " +
		"after a restore. Derive it from a business fact or the client's idempotency key."
	causeSequence = "The identity contains a sequence number, which a restore gives to something else. Use a " +
		"business fact or an ID derived from the request's idempotency key."
	causeExpired = "RunAt or Since is missing or does not survive a restore, also in a follow-up operation; " +
		"KeyLifetime is longer than the provider's; Lookup misses the effect; or a request bypasses Call."
	causeSecondEvent = "The identity contains the event's ID or time, or the webhook handler changes the database " +
		"every time. One object can have several events, so key the effect by the object's ID rather than the event's."
	causeLostEvent = "Also, an acknowledged event is not sent again after a restore, so the service must fetch " +
		"missed events in the background."
	causeOrder = "The result depends on the order of events or operations, which is not guaranteed. For state that " +
		"changes, such as a subscription's status, use oncestripe.Sync instead of RouteTo or the event's payload. " +
		"Sync can miss a state that has passed, so an effect that must happen needs RouteTo."
	causeConflict = "Two events of one object give RouteTo different parameters. For state that changes, such as a " +
		"subscription's status, use oncestripe.Sync. If both effects are intended, add what differs to the identity."
	causeSince = "A route's since comes from the clock, so the events that a restore has erased are before it and " +
		"are not fetched. Write it as a constant."
	causeLongStory = "The story lasts over 30 days, so Stripe has dropped its first events when a restore erases " +
		"them. Emit next month's events without advancing the clock, or use New instead of Run."
	causeLookup = "Lookup reports an error as \"not found\". Return the error instead."
)

// causesWithSync rewords the failure messages that recommend oncestripe.Sync, for a service that already uses Sync. It
// maps the usual message to its replacement.
var causesWithSync = map[string]string{
	causeOrder: "The result depends on the order of events or operations, which is not guaranteed. A copy needs one " +
		"route and one subject, such as the customer rather than each subscription. A Sync handler can miss a state " +
		"that has passed, so an effect that must happen, such as a grant of credits, needs RouteTo.",
	causeConflict: "Two events of one object give RouteTo different parameters. Keep what changes, such as a status, " +
		"out of them. If both effects are intended, add what differs to the identity.",
}

// restoreWithExpiredKeys is the scenario in which a Lookup matters most.
var restoreWithExpiredKeys = scenario{
	name: "restore before work with expired keys", cause: causeExpired,
	backup: beforeWork, expireKeys: true, repeat: true,
}

// clockAhead returns a scenario whose clock is beyond horizon, the latest time for which the test schedules anything.
func clockAhead(horizon time.Duration) scenario {
	return scenario{name: "clock days ahead", cause: causeClock, skew: horizon + clockSkew}
}

var clockBehind = scenario{name: "clock days behind", cause: causeClock, skew: -clockSkew}

var secondEvent = scenario{name: "second event for the same object", cause: causeSecondEvent, secondEvents: true}

// reversedEvents is the scenario in which events arrive newest first. It lets the work finish in the normal order,
// restores the database, and only then delivers the events in reverse. Reversing them the first time would mean
// delaying all of them until the last Do, so a test's assertions after an earlier Do would fail.
var reversedEvents = scenario{
	name: "events late and in reverse order", cause: causeOrder,
	backup: beforeWork, repeat: true, reversedEvents: true,
}

var reversedOperations = scenario{name: "operations in reverse order", cause: causeOrder, reversedOperations: true}

// repeatScenarios request the work again, without a fault.
var repeatScenarios = []scenario{
	{name: "duplicate", cause: causeDuplicate, repeat: true},
	{name: "restore before work", cause: causeRestore, backup: beforeWork, repeat: true},
	{name: "restore after enqueue", cause: causeRestore, backup: afterEnqueue, repeat: true},
	{
		name: "restore after unrelated work", cause: causeSequence,
		backup: beforeWork, unrelatedWork: true, repeat: true,
	},
	{
		name: "restore after enqueue with expired keys", cause: causeExpired,
		backup: afterEnqueue, expireKeys: true, repeat: true,
	},
}

// faultScenarios returns the scenarios that inject faults at points, which the subtest without faults has recorded.
func faultScenarios(points []point) (all []scenario) {
	var lastWrite point
	for _, p := range points {
		all = append(all, p.scenarios()...)
		if p.mayHaveEffect() && !p.inWork {
			lastWrite = p
		}
	}
	// The outage lasts until the idempotency keys have expired, and a correct handler may then refuse to send anything.
	// Later effects would be missing and fail the test, so the outage begins only after the last effect.
	if lastWrite != (point{}) {
		all = append(all, scenario{
			name: "outage after " + lastWrite.name, cause: causeOutage,
			at: lastWrite, fault: fault{executed: true, err: errTimeout, outage: true},
		})
	}
	return all
}

// scenarios returns the ways in which p can fail.
func (p point) scenarios() (all []scenario) {
	add := func(name, cause string, f fault, then ...fault) {
		all = append(all, scenario{name: name, cause: cause, at: p, fault: f, then: then})
	}
	// addLateRetry adds a variant of the scenario that was added last, in which the retry comes after the idempotency
	// keys have expired. Simply delaying the retry could leave a correct handler stuck, and the test would miss its
	// later effects. So the variant lets the work finish, restores a backup from just after the fault, and only then
	// lets the keys expire.
	addLateRetry := func() {
		late := all[len(all)-1]
		late.name, late.cause = late.name+" with expired keys", causeExpired
		late.backup, late.expireKeys, late.repeat = afterFault, true, true
		all = append(all, late)
	}

	if p.kind == stepPoint {
		add("crash at "+p.name, causeCrash, fault{err: errCrash})
		if strings.HasSuffix(p.name, ".complete.before") {
			addLateRetry()
		}
		return all
	}
	if p.mayHaveEffect() {
		add("lose response to "+p.name, causeLost, fault{executed: true, err: errTimeout})
		addLateRetry()
	}
	if p.kind == responsePoint {
		return all
	}
	// None of these four faults lets the request reach the provider, so one scenario can test them all: the first on
	// the request, and the others on its retries.
	add("drop "+p.name, causeDropped,
		fault{err: errRefused}, fault{err: errNoHost}, fault{err: errDialTimeout}, fault{err: errDropped})
	add("cut short response to "+p.name, causeCutShort,
		fault{executed: true, bodyErr: io.ErrUnexpectedEOF}, fault{executed: true, bodyErr: errTimeout})
	for _, status := range []int{401, 429, 500} {
		add(fmt.Sprint(status, " instead of ", p.name), causeStatus, fault{status: status})
	}
	if p.mayHaveEffect() {
		add("reset after "+p.name+" then refuse", causeRefused,
			fault{executed: true, err: errReset}, fault{err: errRefused})
		// Even a 401 or 429 can follow an effect. A proxy or an SDK may resend a request that was executed, and return
		// only the refusal of that second request.
		for _, status := range []int{401, 429, 500, 503, 504} {
			add(fmt.Sprint(status, " after ", p.name), causeStatus, fault{executed: true, status: status})
		}
	}
	return all
}

// lookupScenarios returns variants of restoreWithExpiredKeys in which a request, such as a Lookup's, fails after the
// restore. points are the points that restoreWithExpiredKeys itself has reached.
func lookupScenarios(points []point) (all []scenario) {
	for _, p := range points {
		if !p.afterRestore || p.kind == stepPoint {
			continue
		}
		for _, failure := range p.scenarios() {
			if failure.backup != "" || p.mayHaveEffect() && failure.fault.status != 0 {
				continue
			}
			s := restoreWithExpiredKeys
			s.name, s.cause, s.at = "expired keys then "+failure.name, causeLookup, p
			s.fault, s.then = failure.fault, failure.then
			all = append(all, s)
		}
	}
	return all
}
