//go:build slow

package models

import (
	"fmt"
	"testing"
)

// TestCreateModel checks that a Stripe object, such as a transfer, is never created twice. It checks the design ("The
// create protocol" in once/DESIGN.md), not the code.
//
// It explores one object with up to three keys: crashes, a worker that runs on after losing its lease, stored refusals,
// 500s whose object appears at any later time, key expiry, any number of restores, and an operator's retries and
// consent. Consent is the permission to send again although the key may have expired.
//
// It assumes that:
//   - Stripe keeps a key for at least keyWindow, and no key expires during a run.
//   - A run ends in the tick in which it started, even if it has lost its lease. No worker keeps a lease in a restore.
//   - A list shows every object.
//   - An operator consents only when no object can still appear.
//
// It leaves out Abandon, Stripe's search API, and objects that are changed or deleted. It also leaves out a known
// limit: a restore while a request is in flight, or while a 500 may still take effect. The last subtest allows such a
// restore, and prints its story.
func TestCreateModel(t *testing.T) {
	check[createState](t, listObjects, keepKeyAfter500, keepKeyAfterUnstoredError, stopAtOldKey, excludeKnownLimit)
}

const (
	listObjects               safeguard = "listing objects first"
	keepKeyAfter500           safeguard = "keeping the key after a 500"
	keepKeyAfterUnstoredError safeguard = "keeping the key after an error that is not stored"
	stopAtOldKey              safeguard = "stopping when an unresolved key may have expired"
)

type createState struct {
	// What Stripe holds.
	keys      [maxGenerations]idempotencyKey
	objects   int8
	mayAppear bool // a request that got a 500 may still create an object

	db, backup createDatabase
	workers    [2]createWorker // leaseHolder and staleWorker
}

type createDatabase struct {
	generation  int8
	sent        bool // a checkpoint says that a request may have been sent under this generation's key
	sentAge     age  // the time since the first such checkpoint
	stuck, done bool
}

type createWorker struct {
	step       createStep
	generation int8 // as it was at the worker's claim
}

type createStep int8

const (
	createIdle createStep = iota
	createList
	createCheckpoint
	createSend
	createAdvance        // move to the next generation
	createAdvanceAndStop // move to the next generation, and wait for an operator
)

func (s createState) violation() string {
	if s.objects > 1 {
		return "the object is created twice"
	}
	return ""
}

func (s createState) summary() string {
	return fmt.Sprintf("the database is at generation %d; objects at Stripe: %d", s.db.generation, s.objects)
}

func (s createState) moves(removed safeguard, next visitor[createState]) {
	for w := range s.workers {
		if !s.idle(w) {
			s.work(w, removed, next)
			next(s.then(w, createIdle), workerNames[w], "crashes or gets a transient error")
		}
	}
	if after := s; s.idle(leaseHolder) && !s.db.done && !s.db.stuck {
		after.workers[leaseHolder] = createWorker{createList, s.db.generation}
		next(after, "A worker", "claims the operation")
	}
	if after := s; !s.idle(leaseHolder) && s.idle(staleWorker) {
		after.workers = [2]createWorker{staleWorker: s.workers[leaseHolder]}
		next(after, "The worker", "loses its lease, but runs on as the stale worker")
	}
	if after := s; s.db.stuck && !s.db.sent {
		after.db.stuck = false
		next(after, "An operator", "retries the operation")
	}
	if after := s; s.db.stuck && s.db.sent && !s.unresolved() {
		after.db = createDatabase{generation: s.db.generation}
		next(after, "An operator", "consents to sending the request again")
	}
	s.environment(removed, next)
}

// work makes worker w's next move.
func (s createState) work(w int, removed safeguard, next visitor[createState]) {
	worker, who := s.workers[w], workerNames[w]
	if w == staleWorker && worker.step != createList && worker.step != createSend {
		return // The other steps write to the database, which rejects a stale fencing token.
	}
	switch worker.step {
	case createList:
		switch {
		case removed == listObjects:
			next(s.then(w, createCheckpoint), who, "skips the list")
		case s.objects > 0:
			s.db.done = s.db.done || w == leaseHolder
			next(s.then(w, createIdle), who, "finds the object in the list")
		default:
			next(s.then(w, createCheckpoint), who, "finds no object in the list")
		}
	case createCheckpoint:
		if s.db.sent && s.db.sentAge == keyWindow && removed != stopAtOldKey {
			s.db.stuck = true
			next(s.then(w, createIdle), who, "stops, because the key may have expired")
		} else {
			s.db.sent = true
			next(s.then(w, createSend), who, "checkpoints that it is about to send")
		}
	case createSend:
		s.send(w, removed, next)
	case createAdvance, createAdvanceAndStop:
		if worker.generation+1 < maxGenerations {
			s.db = createDatabase{generation: worker.generation + 1, stuck: worker.step == createAdvanceAndStop}
			next(s.then(w, createIdle), who, "moves to the next generation, which has a new key")
		}
	}
}

// send makes a move for each of Stripe's responses that lets the worker go on. After any other response, the run can
// only end with a transient error, and the next run uses the same key.
func (s createState) send(w int, removed safeguard, next visitor[createState]) {
	generation, who := s.workers[w].generation, workerNames[w]
	switch s.keys[generation].response {
	case keyUnused:
		after := s.store(generation, storedRefusal)
		next(after.then(w, createAdvanceAndStop), who, "sends the request, and Stripe refuses it")

		after = s.store(generation, stored500)
		after.mayAppear = true
		next(after.then(w, createIdle), who, "sends the request and gets a 500")

		after = s.store(generation, storedSuccess)
		after.objects++
		next(after.then(w, createList), who, "sends the request, and Stripe creates the object")
	case storedRefusal:
		next(s.then(w, createAdvance), who, "sends the request, and Stripe replays its refusal")
	case stored500:
		if removed == keepKeyAfter500 {
			next(s.then(w, createAdvance), who, "sends the request, and takes the replayed 500 for a refusal")
		}
	}
	if removed == keepKeyAfterUnstoredError {
		next(s.then(w, createAdvance), who, "sends the request, and takes a 429 for a refusal")
	}
}

// environment makes the moves of Stripe, the database and the clock.
func (s createState) environment(removed safeguard, next visitor[createState]) {
	if after := s; s.mayAppear {
		after.mayAppear, after.objects = false, s.objects+1
		next(after, "The request that got a 500", "creates an object after all")
		after.objects = s.objects
		next(after, "The request that got a 500", "ends without an effect")
	}

	after := s
	after.backup = s.db
	next(after, "The database", "is backed up")
	if after = s; s.idle(leaseHolder) && (!s.unresolved() || removed == excludeKnownLimit) {
		after.db = s.backup
		next(after, "The database", isRestored)
	}

	if s.idle(leaseHolder) && s.idle(staleWorker) {
		for generation, key := range s.keys {
			if key.mayExpire() {
				next(s.store(int8(generation), keyUnused), keyNames[generation], "expires")
			}
		}
		next(s.tick(), "Half of the key window", "passes")
	}
}

// tick ages everything that exists. The backup ages too, because a database holds timestamps, not ages.
func (s createState) tick() createState {
	for generation, key := range s.keys {
		if key.response != keyUnused {
			s.keys[generation].age = key.age.older()
		}
	}
	for _, db := range []*createDatabase{&s.db, &s.backup} {
		if db.sent {
			db.sentAge = db.sentAge.older()
		}
	}
	return s
}

// unresolved reports whether an earlier run may still create the object.
func (s createState) unresolved() bool { return s.mayAppear || !s.idle(staleWorker) }

func (s createState) idle(w int) bool { return s.workers[w].step == createIdle }

// then sets worker w's next step. A worker whose run ends forgets its generation.
func (s createState) then(w int, step createStep) createState {
	if s.workers[w].step = step; step == createIdle {
		s.workers[w] = createWorker{}
	}
	return s
}

// store sets the response that Stripe holds under a generation's key.
func (s createState) store(generation int8, r response) createState {
	s.keys[generation] = idempotencyKey{response: r}
	return s
}
