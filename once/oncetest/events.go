package oncetest

import (
	"encoding/json"
	"strings"

	"once"
	"once/internal/store"
)

// eventSource is a [Provider] that sends webhooks, as stripesim.Sim does.
type eventSource interface {
	DeliveredEvents() int
	RepeatEvents() error
	ReverseEvents()
	PauseEmit() (resume func())
}

// record is the parameters of an operation that oncestripe stores for an event or a requested sync.
type record struct {
	Route         string
	Event, Object string // the IDs of the event and of its object
	Subject       string // what a Sync route reads; empty for other routes
	Request       string // the random ID of a requested sync, which has no event
	Visitor       bool   // SyncAndWait has made the request
}

// recordOf returns the zero record if op is not one of oncestripe's.
func recordOf(op once.Operation) (r record) {
	if !strings.HasPrefix(op.Kind, store.EventRecordPrefix) || json.Unmarshal(op.Params, &r) != nil {
		return record{}
	}
	return r
}

// isFinishedRecord reports whether op is oncestripe's record of an event, a fetch or a requested sync, and has ended
// as it should. The number of such records may rightly differ between scenarios.
func isFinishedRecord(op once.Operation) bool {
	if recordOf(op).Visitor && op.Outcome == once.Canceled { // SyncAndWait gives up after a few faults
		return true
	}
	return strings.HasPrefix(op.Kind, store.EventRecordPrefix) && op.Outcome == once.Succeeded
}

// fetchTasks returns the names of oncestripe's tasks that have run. Each name contains a hash of the routes and their
// start times, so a different name after a restart shows that the routes have changed.
func (e *Env) fetchTasks() (names string) {
	e.t.Helper()
	e.must(e.Pool.QueryRow(e.t.Context(), `
		SELECT coalesce(string_agg(name, ' ' ORDER BY name), '')
		FROM once_tasks
		WHERE name LIKE 'stripe-events:%'`).Scan(&names))
	return names
}

// checkRoutes fails a test under Run if its service would be unable to fetch the events that a restore erases. That is
// so if the event routes were set up outside Env.Start, or if a route's start time is in the future.
func (e *Env) checkRoutes() {
	e.t.Helper()
	if e.trial.name == "" || e.baseline != nil { // not under Run, or already checked in the first subtest
		return
	}
	var hasRoutes, early bool
	e.must(e.Pool.QueryRow(e.t.Context(), `
		SELECT count(*) > 0, count(*) FILTER (WHERE to_timestamp(read_to) > clock_timestamp()) > 0
		FROM once_stripe_cursors`).Scan(&hasRoutes, &early))
	switch {
	case hasRoutes && e.routes == "":
		e.t.Fatal("oncetest: the service has event routes, so Run must restart it after a restore; " +
			"register its handlers and call ReceiveEvents inside Env.Start")
	case early:
		e.t.Fatal("oncetest: a route's since is in the future, so its events cannot be fetched after a restore; " +
			"pass an earlier one in tests")
	}
}

func (e *Env) deliveredEvents() (n int) {
	for _, source := range e.eventSources {
		n += source.DeliveredEvents()
	}
	return n
}

// repeatEvents delivers each delivered event again, followed by a second event for the same object. It does nothing if
// no event has been delivered since its last call.
func (e *Env) repeatEvents() {
	e.t.Helper()
	delivered := e.deliveredEvents()
	if delivered == e.repeatedEvents {
		return
	}
	e.repeatedEvents = delivered
	for _, source := range e.eventSources {
		e.must(source.RepeatEvents())
	}
	e.Drain()
}

// reverseEvents makes the providers send every event again at their next delivery, newest first. It also suspends the
// periodic tasks. Otherwise oncestripe's fetch would get to the events first, and route them oldest first.
func (e *Env) reverseEvents() {
	e.t.Helper()
	for _, source := range e.eventSources {
		source.ReverseEvents()
	}
	e.Exec(`UPDATE once_tasks SET due_at = 'infinity'`)
}

// settle runs after the test's assertions, and before the scenario is compared with the "no faults" scenario. It does
// nothing if the test has failed, or has left an operation to run. In the secondEvent scenario, it repeats the events
// that were delivered after the last Env.Do.
//
// It also runs the periodic tasks once more. Otherwise, the extra run that a fault gives the tasks could fetch events
// that the "no faults" scenario never fetched, and the comparison would fail.
func (e *Env) settle() {
	e.t.Helper()
	// If the test has left an operation unfinished, draining would run it and change the state that is compared.
	if _, pending := e.nextOperation(); pending || e.t.Failed() {
		return
	}
	if e.trial.secondEvents {
		e.repeatEvents()
	}
	if e.hasTasks() {
		e.makeTasksDue()
		e.Drain()
	}
}
