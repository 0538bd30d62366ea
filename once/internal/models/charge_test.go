//go:build slow

package models

import (
	"fmt"
	"slices"
	"testing"
)

// TestChargeModel checks that a payment is never charged twice. It checks the design ("The charge protocol" in
// once/DESIGN.md), not the code.
//
// It explores one payment with up to three PaymentIntents: crashes, a dead worker's request that arrives late,
// declines, 400s, stored 500s on create, cancellation, key expiry and one restore.
//
// It assumes that:
//   - Stripe keeps a key for at least keyWindow, and never changes the response that it has stored under it.
//   - Time passes, keys expire and the database is restored only between runs. A live worker therefore sends its create
//     request in the tick in which it checked the payment's age.
//   - A list shows every PaymentIntent. If a 500 creates a PaymentIntent, it does so at once.
//   - A PaymentIntent is paid at most once, and never after it was canceled.
//
// It leaves out overlapping attempts, 3D Secure, authorization and capture, the search by customer, and more than one
// delayed request at a time. It also leaves out a second restore, which is a known limit: together with a stored 500,
// two restores can charge twice.
func TestChargeModel(t *testing.T) {
	check[chargeState](t,
		advanceOnStripesWord, cancelBeforeFailing, checkPaymentAge, checkScanAge, cancelListed, neverConfirmListed)
}

const (
	advanceOnStripesWord safeguard = "advancing only on Stripe's word"
	cancelBeforeFailing  safeguard = "canceling before failing"
	checkPaymentAge      safeguard = "checking the payment's age"
	checkScanAge         safeguard = "checking the scan's age"
	cancelListed         safeguard = "canceling listed PaymentIntents"
	neverConfirmListed   safeguard = "the ban on confirming a listed PaymentIntent"
)

const (
	maxIntents        = 3
	maxChargeRestores = 1
)

type chargeState struct {
	// What Stripe holds. PaymentIntents are numbered from 1, so that 0 can mean none.
	intents    int8                         // how many PaymentIntents exist
	status     [maxIntents + 1]intentStatus // by PaymentIntent
	generation [maxIntents + 1]int8         // by PaymentIntent, from its metadata
	keys       [maxGenerations]intentKey    // by generation

	db, backup chargeDatabase
	restores   int8
	worker     chargeAction // what the lease holder does next
	delayed    chargeAction // a dead worker's request that has yet to reach Stripe, or zero
}

type intentStatus int8

const (
	intentOpen intentStatus = iota + 1 // it can still be paid
	intentPaid
	intentCanceled
)

// An intentKey is Stripe's record of the idempotency key of one generation's create request.
type intentKey struct {
	result int8 // a PaymentIntent's number, or one of the constants below
	age    age
}

const (
	resultNotStored = 0 // in a key, that it is unused; as a response, a 400 that leaves the key unused
	resultStored500 = -1
)

type chargeDatabase struct {
	requested  bool // the payment exists
	paymentAge age
	generation int8
	intent     int8 // the checkpointed PaymentIntent

	// The scan reads Stripe's list of PaymentIntents in the background, and records those of the payment.
	scanned int8 // it has recorded the PaymentIntents up to this number
	scanAge age  // the time since it last ran
}

type chargeAction struct {
	step   chargeStep
	target int8 // a generation for chargeCreate, and a PaymentIntent for the later steps
}

type chargeStep int8

const (
	chargeIdle chargeStep = iota
	chargeCreate
	chargeCheckpoint
	chargeRetrieve
	chargeConfirm
	chargeCancel
)

func (s chargeState) violation() string {
	if i := slices.Index(s.status[:], intentPaid); i > 0 && slices.Contains(s.status[i+1:], intentPaid) {
		return "the payment is charged twice"
	}
	return ""
}

func (s chargeState) summary() string {
	names := [...]string{intentOpen: "open", intentPaid: "paid", intentCanceled: "canceled"}
	text := fmt.Sprintf("the database is at generation %d", s.db.generation)
	for i := int8(1); i <= s.intents; i++ {
		text += fmt.Sprintf("; pi_%d of generation %d is %s", i, s.generation[i], names[s.status[i]])
	}
	return text
}

func (s chargeState) moves(removed safeguard, next visitor[chargeState]) {
	if s.db.requested {
		s.work(removed, next)
	} else {
		after := s
		after.db.requested = true
		next(after, "The caller", "requests the payment")
	}
	s.deliverDelayed(next)
	if s.worker.step == chargeIdle {
		s.betweenRuns(next)
	} else {
		s.crash(next)
	}
}

// work makes the lease holder's next move. After a failed attempt, another card goes through the same steps.
func (s chargeState) work(removed safeguard, next visitor[chargeState]) {
	const who = "The worker"
	switch target := s.worker.target; s.worker.step {
	case chargeIdle:
		if s.db.intent != 0 {
			next(s.then(chargeRetrieve, s.db.intent), who, "resumes with the checkpointed PaymentIntent")
		} else {
			s.search(removed, next)
		}
	case chargeCreate:
		s.createIntent(target, func(after chargeState, result int8) {
			switch {
			case result > 0:
				next(after.then(chargeCheckpoint, result), who, "sends the create request and gets a PaymentIntent")
			case result == resultStored500:
				next(after.nextGeneration(), who, "sends the create request, gets a stored 500 and moves on")
			case removed == advanceOnStripesWord:
				next(after.nextGeneration(), who, "sends the create request, gets an unstored 400 and moves on")
			}
		})
	case chargeCheckpoint:
		s.db.intent = target
		next(s.then(chargeRetrieve, target), who, "checkpoints the PaymentIntent")
	case chargeRetrieve:
		switch s.status[target] {
		case intentCanceled:
			next(s.nextGeneration(), who, "finds the PaymentIntent canceled and moves on")
		case intentOpen:
			next(s.then(chargeConfirm, target), who, "finds the PaymentIntent open and decides to confirm it")
			next(s.then(chargeCancel, target), who, "finds the PaymentIntent open, but is asked to end the attempt")
		}
	case chargeConfirm:
		next(s.settle(target, intentPaid).then(chargeIdle, 0), who, "confirms the PaymentIntent with a good card")
		next(s.then(chargeCancel, target), who, "confirms the PaymentIntent, and the card is declined")
	case chargeCancel:
		if removed == cancelBeforeFailing {
			next(s.nextGeneration(), who, "fails the attempt and moves on, without canceling the PaymentIntent")
		} else {
			next(s.settle(target, intentCanceled).then(chargeRetrieve, target), who, "cancels the PaymentIntent")
		}
	}
}

// search deals with the payment's known PaymentIntents, before the worker may create another.
func (s chargeState) search(removed safeguard, next visitor[chargeState]) {
	const who = "The worker"

	// While no key can have expired, the scan's records are enough: Stripe's replays lead the worker back to any
	// PaymentIntent that an earlier run has confirmed. Otherwise the worker needs Stripe's whole list. A payment that a
	// restore has erased looks new when it is requested again, and then only the scan's age shows how much time has
	// passed.
	known, decides := s.status[:s.db.scanned+1], "consults only the scan's records and decides to create"
	oldPayment := s.db.paymentAge == keyWindow && removed != checkPaymentAge
	oldScan := s.db.scanAge == keyWindow && removed != checkScanAge
	if oldPayment || oldScan {
		known, decides = s.status[:s.intents+1], "consults Stripe's whole list and decides to create"
	}

	switch open := int8(slices.Index(known, intentOpen)); {
	case slices.Contains(known, intentPaid):
		// The worker adopts the paid PaymentIntent, and sends nothing more.
	case open > 0 && removed == neverConfirmListed:
		next(s.then(chargeCheckpoint, open), who, "finds an open PaymentIntent in the list and uses it")
	case open > 0 && removed != cancelListed:
		next(s.settle(open, intentCanceled), who, "finds an open PaymentIntent in the list and cancels it")
	case len(known) > 1 && slices.Max(s.generation[:len(known)]) >= s.db.generation:
		next(s.nextGeneration(), who, "sees in the list that its generation has been used, and moves on")
	case s.db.generation < maxGenerations:
		next(s.then(chargeCreate, s.db.generation), who, decides)
	}
}

// createIntent calls respond for each way in which Stripe may handle a generation's create request.
func (s chargeState) createIntent(generation int8, respond func(after chargeState, result int8)) {
	key := &s.keys[generation]
	if key.result != resultNotStored {
		respond(s, key.result) // a replay
		return
	}
	respond(s, resultNotStored)
	key.result = resultStored500
	respond(s, resultStored500) // a 500 that has created nothing
	if s.intents < maxIntents {
		s.intents++
		s.status[s.intents], s.generation[s.intents] = intentOpen, generation
		respond(s, resultStored500) // a 500 that has created the PaymentIntent
		key.result = s.intents
		respond(s, s.intents)
	}
}

// crash ends the run at its current step. This also stands for any error after which the operation is retried.
func (s chargeState) crash(next visitor[chargeState]) {
	after := s.then(chargeIdle, 0)
	next(after, "The worker", "crashes")
	if s.delayed.step == chargeIdle && (s.worker.step == chargeCreate || s.worker.step == chargeConfirm) {
		after.delayed = s.worker
		next(after, "The worker", "crashes while its request is on the way to Stripe")
	}
}

// deliverDelayed lets a dead worker's request reach Stripe. Nobody reads the response.
func (s chargeState) deliverDelayed(next visitor[chargeState]) {
	request := s.delayed
	s.delayed = chargeAction{}
	switch request.step {
	case chargeConfirm:
		next(s.settle(request.target, intentPaid), "The dead worker's confirm request", "reaches Stripe")
	case chargeCreate:
		s.createIntent(request.target, func(after chargeState, result int8) {
			does := "reaches Stripe"
			if result == resultStored500 {
				does = "reaches Stripe and gets a stored 500"
			}
			next(after, "The dead worker's create request", does)
		})
	}
}

// betweenRuns makes the moves that the model allows only while no worker is running.
func (s chargeState) betweenRuns(next visitor[chargeState]) {
	after := s
	after.db.scanAge, after.db.scanned = 0, s.intents
	next(after, "The scan", "records every PaymentIntent so far")

	if s.restores < maxChargeRestores {
		after = s
		after.backup = s.db
		next(after, "The database", "is backed up")

		after = s
		after.db = s.backup
		if after.restores++; after.restores == maxChargeRestores {
			after.backup = chargeDatabase{} // A backup that cannot be restored would only multiply the states.
		}
		next(after, "The database", isRestored)
	}

	next(s.tick(), "Half of the key window", "passes")
	for generation, key := range s.keys {
		if after = s; key.age == keyWindow {
			after.keys[generation] = intentKey{}
			next(after, keyNames[generation], "expires")
		}
	}
}

// tick ages everything that exists. The backup ages too, because a database holds timestamps, not ages.
func (s chargeState) tick() chargeState {
	s.db = s.db.older()
	if s.restores < maxChargeRestores {
		s.backup = s.backup.older()
	}
	for generation, key := range s.keys {
		if key.result != resultNotStored {
			s.keys[generation].age = key.age.older()
		}
	}
	return s
}

func (db chargeDatabase) older() chargeDatabase {
	db.scanAge = db.scanAge.older()
	if db.requested {
		db.paymentAge = db.paymentAge.older()
	}
	return db
}

// settle pays or cancels a PaymentIntent. Stripe does neither unless it is open.
func (s chargeState) settle(intent int8, status intentStatus) chargeState {
	if s.status[intent] == intentOpen {
		s.status[intent] = status
	}
	return s
}

// then sets the worker's next step.
func (s chargeState) then(step chargeStep, target int8) chargeState {
	s.worker = chargeAction{step, target}
	return s
}

func (s chargeState) nextGeneration() chargeState {
	s.db.generation, s.db.intent = s.db.generation+1, 0
	return s.then(chargeIdle, 0)
}
