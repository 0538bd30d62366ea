package oncetest

import (
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// maxSweeps bounds Drain. At the longest backoff, it allows several hours of retries.
const maxSweeps = 200

// maxTaskGap is the furthest that Drain moves the clock without running the periodic tasks (see Client.Every).
const maxTaskGap = 7 * 24 * time.Hour

// These reasons are copied from oncestripe. Importing that package would make every test depend on stripe-go.
const (
	reasonRequiresAction   = "requires_action"
	reasonConflictingEvent = "conflicting_event"
	reasonSyncPaced        = "sync_paced"
	reasonEventsExpired    = "events_expired"
)

// Drain runs operations until each is done or stuck. Whenever none is due, it advances the clock to the next retry,
// lease expiry or scheduled time. It fails the test if they do not finish. For a single round, call Client.Sweep.
//
// Drain runs the tasks of Client.Every that are due, and the operations that they enqueue. It does not advance the
// clock for a task, but it runs the tasks at least once a week on its way to a later operation.
//
// Drain also returns rather than advance the clock to the deadline of a charge that waits for 3D Secure. The test can
// then act as the customer, or call Advance to let the time run out.
func (e *Env) Drain() {
	e.t.Helper()
	for sweeps := 0; sweeps < maxSweeps; {
		if !e.sweepNext() {
			return
		}
		// An operation that only waits for oncestripe's limit on the rate of syncs does not count toward maxSweeps. A
		// long backlog of syncs needs many sweeps, and would otherwise be mistaken for a handler that never succeeds.
		if e.nextReason != reasonSyncPaced {
			sweeps++
		}
	}
	e.t.Fatalf("oncetest: operations are unfinished after %d sweeps; can each kind's handler succeed?\n%s",
		maxSweeps, e.timelines())
}

// sweepNext advances the clock until an operation is due, and runs those that are. It reports whether there were any.
func (e *Env) sweepNext() bool {
	e.t.Helper()
	e.prolongOutage()
	wait, ok := e.nextOperation()
	if !ok || wait > 0 {
		// No operation is due, so run the periodic tasks, which may enqueue one. Real time keeps passing, so this sweep
		// may also run an operation that has become due since the check above.
		if e.sweep() > 0 {
			return true
		}
		wait, ok = e.nextOperation()
	}
	for ok && wait > maxTaskGap && e.hasTasks() {
		e.Advance(maxTaskGap)
		// Hide the periodic tasks' requests from Run. It adds scenarios for every request that it sees, so it would add
		// the same ones again for each week that passes.
		e.trial.withoutFaults(func() { e.sweep() })
		wait, ok = e.nextOperation()
	}
	if !ok {
		return false
	}
	if wait > 0 {
		e.Advance(wait)
	}
	e.sweep()
	return true
}

// nextOperation returns the time until an operation is due. ok is false if there is none that Drain would wait for.
func (e *Env) nextOperation() (wait time.Duration, ok bool) {
	e.t.Helper()
	e.keepSkew()
	err := e.Pool.QueryRow(e.t.Context(), `
		SELECT due_at - clock_timestamp(), coalesce(CASE state WHEN 'waiting' THEN reason END, '')
		FROM operations
		WHERE due_at IS NOT NULL
		ORDER BY due_at
		LIMIT 1`).Scan(&wait, &e.nextReason)
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, false
	}
	e.must(err)
	return wait, wait <= 0 || e.nextReason != reasonRequiresAction
}

// sweep runs the operations and then the tasks that are due. It returns the number of operations.
func (e *Env) sweep() int {
	e.t.Helper()
	if e.trial.reversedOperations {
		e.Exec(`
			UPDATE operations
			SET due_at = now() - place * interval '1 microsecond'
			FROM (
				SELECT op_key AS key, row_number() OVER (ORDER BY due_at) AS place
				FROM operations
				WHERE due_at <= now()
			) due
			WHERE op_key = key`)
	}
	n, err := e.Client.Sweep(e.t.Context())
	e.must(err)
	e.mostDue = max(e.mostDue, n)
	return n
}

// hasTasks reports whether a task has ever run.
func (e *Env) hasTasks() (found bool) {
	e.t.Helper()
	e.must(e.Pool.QueryRow(e.t.Context(), `SELECT EXISTS (SELECT FROM once_tasks)`).Scan(&found))
	return found
}

// makeTasksDue gives every task a turn in the next sweep. A task that has never run is due already.
func (e *Env) makeTasksDue() {
	e.t.Helper()
	e.Exec(`UPDATE once_tasks SET due_at = clock_timestamp()`)
}
