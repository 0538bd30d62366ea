//go:build slow

package models

import (
	"fmt"
	"testing"
)

// TestEventsModel checks that no event is lost, and that the copy of a Stripe object that Sync keeps in our database
// ends current and moves backward only in a restore. It checks the design ("The event protocol" and "Sync" in
// once/DESIGN.md), not the code.
//
// One object changes three times. Change n gives it version n, and causes event n. The model explores webhook
// deliveries that come in any order, repeatedly or never, a fetch of Stripe's event list, two workers, crashes, and one
// restore that running code does not notice, as in a failover.
//
// It assumes that:
//   - A read from Stripe returns the object's current version.
//   - Stripe lists an event before the fetch's cursor passes it.
//   - The database's clock never repeats a time or runs backward. Where the library compares times, the model compares
//     sets of events.
//
// It leaves out signatures, Since, RunAt, several routes or event types, overlapping fetches, the expiry of events,
// requested syncs and an operator's commands. It also leaves out leases, which only allows more: both workers may run
// the same event.
func TestEventsModel(t *testing.T) {
	check[eventsState](t,
		advanceIfUnmoved, commitBatchWithCursor, readStripe, commitIfUnchanged, coverOnlyEarlierEvents, uniqueReadMark)
}

const (
	advanceIfUnmoved       safeguard = "the cursor's condition"
	commitBatchWithCursor  safeguard = "one transaction for a batch and the cursor"
	readStripe             safeguard = "reading Stripe instead of the payload"
	commitIfUnchanged      safeguard = "the commit's condition"
	coverOnlyEarlierEvents safeguard = "covering only what preceded the read"
	uniqueReadMark         safeguard = "a mark that a restore cannot reissue"
)

const maxChanges = 3

var (
	eventNames      = [maxChanges + 1]string{1: "Event 1", "Event 2", "Event 3"}
	syncWorkerNames = [...]string{"Worker A", "Worker B"}
	goesToWorker    = [...]string{"goes to worker A, which notes the mark", "goes to worker B, which notes the mark"}
)

type eventsState struct {
	version       int8 // of the object at Stripe
	lastMark      int8 // the last readMark that was issued; like a clock, it is not rewound by a restore
	db, backup    eventsDatabase
	restored      bool
	movedBackward bool // a worker has replaced the copy with an older version
	fetcher       fetcher
	workers       [2]syncWorker
}

type eventsDatabase struct {
	recorded, done eventSet
	cursor         int8 // the fetch has passed the events up to this one
	copied         int8 // the object's version in our copy

	// readMark identifies the read that was committed last. In the library, it is the time at which that read began.
	readMark int8

	// covered has the events that were recorded before that read began. The read has seen their changes, so they need
	// no read of their own.
	covered eventSet
}

// pending returns the events that are waiting for a worker.
func (db eventsDatabase) pending() eventSet { return db.recorded &^ db.done }

// An eventSet has bit n set if it contains event n.
type eventSet uint8

// eventsBetween returns the events after from, up to and including to.
func eventsBetween(from, to int8) eventSet { return 1<<(to+1) - 1<<(from+1) }

func (set eventSet) has(event int8) bool { return set&(1<<event) != 0 }

func (set eventSet) with(event int8) eventSet { return set | 1<<event }

// A fetcher reads one batch from Stripe's event list.
type fetcher struct {
	step     fetchStep
	from, to int8 // the cursor before and after the batch
}

type fetchStep int8

const (
	fetchIdle fetchStep = iota
	fetchList
	fetchRecord
	fetchAdvance // a step of its own only without commitBatchWithCursor
)

type syncWorker struct {
	step      syncStep
	event     int8
	notedMark int8     // the database's readMark before this worker's read
	covers    eventSet // the events that were recorded before this worker's read
	version   int8     // what the worker has read
}

type syncStep int8

const (
	syncIdle syncStep = iota
	syncRead
	syncCommit
)

func (s eventsState) violation() string {
	finished := s.db.cursor == s.version && s.db.done == s.db.recorded
	switch {
	case s.movedBackward:
		return "the copy has moved backward"
	case finished && s.db.recorded != eventsBetween(0, s.version):
		return "an event is lost, because the cursor has passed it and it has no record"
	case finished && s.db.copied != s.version:
		return "nothing is left to do, but the copy is stale"
	}
	return ""
}

func (s eventsState) summary() string {
	var recorded []int8
	for event := int8(1); event <= maxChanges; event++ {
		if s.db.recorded.has(event) {
			recorded = append(recorded, event)
		}
	}
	return fmt.Sprintf("Stripe has version %d; our copy has version %d and mark %d; recorded events: %v; cursor: %d",
		s.version, s.db.copied, s.db.readMark, recorded, s.db.cursor)
}

func (s eventsState) moves(removed safeguard, next visitor[eventsState]) {
	if after := s; s.version < maxChanges {
		after.version++
		next(after, "The object", "changes at Stripe")
	}
	for event := int8(1); event <= s.version; event++ {
		after := s
		after.db.recorded = s.db.recorded.with(event)
		next(after, eventNames[event], "is delivered")
	}
	s.fetch(removed, next)
	if after := s; s.fetcher.step != fetchIdle {
		after.fetcher = fetcher{}
		next(after, "The fetch", "crashes")
	}
	for w, worker := range s.workers {
		switch worker.step {
		case syncIdle:
			s.begin(w, next)
			continue
		case syncRead:
			s.read(w, removed, next)
		case syncCommit:
			s.commit(w, removed, next)
		}
		after := s
		after.workers[w] = syncWorker{}
		next(after, syncWorkerNames[w], "crashes")
	}
	if after := s; !s.restored {
		after.backup = s.db
		next(after, "The database", "is backed up")
		after.db, after.backup, after.restored = s.backup, eventsDatabase{}, true
		next(after, "The database", isRestored)
	}
}

// fetch makes the fetcher's next move.
func (s eventsState) fetch(removed safeguard, next visitor[eventsState]) {
	const who = "The fetch"
	switch s.fetcher.step {
	case fetchIdle:
		s.fetcher = fetcher{step: fetchList, from: s.db.cursor}
		next(s, who, "loads the cursor")
	case fetchList:
		s.fetcher.step, s.fetcher.to = fetchRecord, s.version
		next(s, who, "lists the events after the cursor that it has loaded")
	case fetchRecord:
		s.db.recorded |= eventsBetween(s.fetcher.from, s.fetcher.to)
		if removed == commitBatchWithCursor {
			s.fetcher.step = fetchAdvance
			next(s, who, "commits its batch of events")
		} else {
			next(s.advanceCursor(removed), who, "commits its batch of events together with the cursor")
		}
	case fetchAdvance:
		next(s.advanceCursor(removed), who, "commits the cursor")
	}
}

// advanceCursor ends a fetch. If the cursor is no longer where the batch began, a restore has rewound it, and may have
// erased events that precede the batch. The cursor then stays, so that the next fetch lists those events again.
func (s eventsState) advanceCursor(removed safeguard) eventsState {
	if s.db.cursor == s.fetcher.from || removed == advanceIfUnmoved {
		s.db.cursor = s.fetcher.to
	}
	s.fetcher = fetcher{}
	return s
}

// begin lets worker w take any pending event.
func (s eventsState) begin(w int, next visitor[eventsState]) {
	for event := int8(1); event <= maxChanges; event++ {
		if !s.db.pending().has(event) {
			continue
		}
		if after := s; s.db.covered.has(event) {
			after.db.done = s.db.done.with(event)
			next(after, eventNames[event], "counts as covered by the last read, and is finished without another")
		} else {
			after.workers[w] = syncWorker{step: syncRead, event: event, notedMark: s.db.readMark, covers: s.db.recorded}
			next(after, eventNames[event], goesToWorker[w])
		}
	}
}

func (s eventsState) read(w int, removed safeguard, next visitor[eventsState]) {
	worker := &s.workers[w]
	worker.step = syncCommit
	if removed == readStripe {
		worker.version, worker.covers = worker.event, 0
		next(s, syncWorkerNames[w], "takes the object from its event's payload")
	} else {
		worker.version = s.version
		next(s, syncWorkerNames[w], "reads the object from Stripe")
	}
}

// commit stores what worker w has read. If the mark has changed since the worker noted it, the copy may come from a
// later read, so the worker stores nothing and its event runs again.
func (s eventsState) commit(w int, removed safeguard, next visitor[eventsState]) {
	worker, who := s.workers[w], syncWorkerNames[w]
	s.workers[w] = syncWorker{}
	overtaken := s.db.readMark != worker.notedMark && removed != commitIfUnchanged
	if overtaken || !s.db.pending().has(worker.event) {
		next(s, who, "discards what it has read")
		return
	}

	s.lastMark++
	if removed == uniqueReadMark {
		s.lastMark = s.db.readMark + 1 // a counter in the database, which a restore rewinds
	}
	if removed == coverOnlyEarlierEvents {
		worker.covers = s.db.recorded
	}
	s.movedBackward = worker.version < s.db.copied
	s.db.copied, s.db.readMark, s.db.covered = worker.version, s.lastMark, worker.covers
	s.db.done = s.db.done.with(worker.event)
	next(s, who, "commits what it has read")
}
