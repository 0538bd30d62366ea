//go:build slow

package models

import (
	"fmt"
	"testing"
)

// TestRefundModel checks that a request is never refunded twice, and never both refunded and reported as failed or
// canceled. It checks the design ("The refund protocol" in once/DESIGN.md), not the code.
//
// It explores one request: crashes, a worker that runs on after losing its lease, refusals, 500s whose refund appears
// at any later time, Abandon and its withdrawal, key expiry, any number of restores, and consent. Consent is an
// operator's permission to go on although the key may have expired.
//
// It assumes that:
//   - Stripe keeps a key for at least keyWindow, stores a 500, and refuses a key that was used on another endpoint.
//   - A run ends in the tick in which it started, even if it has lost its lease. No worker keeps a lease in a restore.
//   - A list shows every refund.
//   - An operator consents only when no refund can still appear.
//   - Neither a restore nor the key's expiry falls within a run that relies on consent.
//
// It leaves out amounts, refunds that fail after they were created, and other requests for the same payment, except
// that they may remove the marker. It also leaves out a known limit: restoring a backup that holds a consent to
// abandon, after an operator has withdrawn that consent. The last subtest allows such a restore, and prints its story.
func TestRefundModel(t *testing.T) {
	check[refundState](t,
		listRefunds, writeSentMarker, checkMarkerAge, obeyEndedMarker, abandonUnderRefundKey, retryKeyConflict,
		expireConsent, clearConsentOnAbandon, excludeKnownLimit)
}

const (
	listRefunds           safeguard = "listing refunds first"
	writeSentMarker       safeguard = "the sent marker"
	checkMarkerAge        safeguard = "checking the marker's age"
	obeyEndedMarker       safeguard = "the ended marker"
	abandonUnderRefundKey safeguard = "abandoning under the refund's key"
	retryKeyConflict      safeguard = "retrying after a key conflict"
	expireConsent         safeguard = "the consent's expiry"
	clearConsentOnAbandon safeguard = "withdrawing consent on abandon"
)

type refundState struct {
	// What Stripe holds.
	marker    marker
	key       idempotencyKey // the refund's key
	refunds   int8
	mayAppear bool // a request that got a 500 may still create a refund

	reportedEnded bool // the caller was told that there will be no refund, which no restore can take back
	db, backup    refundDatabase
	workers       [2]refundWorker // leaseHolder and staleWorker
}

// A marker is the refund's entry in the PaymentIntent's metadata, where a restore cannot erase it.
type marker struct {
	value markerValue
	age   age
}

type markerValue int8

const (
	markerAbsent markerValue = iota
	markerSent               // the refund may have been sent
	markerEnded              // the refund was refused or abandoned, and must not be sent
)

// keyMayHaveExpired reports whether the refund was sent so long ago that sending it again may not be a replay.
func (m marker) keyMayHaveExpired() bool { return m.value == markerSent && m.age == keyWindow }

type refundDatabase struct {
	done        bool
	abandon     bool // an operator has asked to abandon the refund
	consentLeft age  // the number of ticks for which an operator's consent still lasts
}

// A refundWorker has its next step, and what it read at the start of its run, which may have changed since.
type refundWorker struct {
	step             refundStep
	marker           marker
	abandon, consent bool
}

type refundStep int8

const (
	refundIdle refundStep = iota
	refundList
	refundMarkSent
	refundSend
	refundAbandon   // write the ended marker under the refund's own key
	refundMarkEnded // write the ended marker under a fresh key
	refundReportEnded
)

func (s refundState) violation() string {
	switch {
	case s.refunds > 1:
		return "the request is refunded twice"
	case s.refunds > 0 && s.reportedEnded:
		return "the request is refunded, but was reported as failed or canceled"
	}
	return ""
}

func (s refundState) summary() string {
	names := [...]string{markerAbsent: "none", markerSent: "sent", markerEnded: "ended"}
	return fmt.Sprintf("marker: %s; refunds at Stripe: %d", names[s.marker.value], s.refunds)
}

func (s refundState) moves(removed safeguard, next visitor[refundState]) {
	for w := range s.workers {
		if !s.idle(w) {
			s.work(w, removed, next)
			next(s.then(w, refundIdle), workerNames[w], "crashes or gets a transient error")
		}
	}
	if after := s; s.idle(leaseHolder) && !s.db.done {
		after.workers[leaseHolder] = refundWorker{
			step: refundList, marker: s.marker, abandon: s.db.abandon, consent: s.db.consentLeft > 0,
		}
		next(after, "A worker", "claims the operation and reads the marker")
	}
	if after := s; !s.idle(leaseHolder) && s.idle(staleWorker) {
		after.workers = [2]refundWorker{staleWorker: s.workers[leaseHolder]}
		next(after, "The worker", "loses its lease, but runs on as the stale worker")
	}
	if s.idle(leaseHolder) {
		s.operate(removed, next)
	}
	s.environment(removed, next)
}

// work makes worker w's next move. Where a response has no case, the run can only end with a transient error.
func (s refundState) work(w int, removed safeguard, next visitor[refundState]) {
	switch who := workerNames[w]; s.workers[w].step {
	case refundList:
		s.list(w, removed, next)
	case refundMarkSent:
		next(s.mark(markerSent).then(w, refundSend), who, "writes the sent marker")
	case refundSend:
		s.send(w, removed, next)
	case refundAbandon:
		s.abandon(w, next)
	case refundMarkEnded:
		next(s.mark(markerEnded).then(w, refundReportEnded), who, "writes the ended marker under a fresh key")
	case refundReportEnded:
		if w == staleWorker {
			next(s.then(w, refundIdle), who, "cannot commit its result")
			return
		}
		s.db.done, s.reportedEnded = true, true
		next(s.then(w, refundIdle), who, "reports that there will be no refund")
	}
}

// list looks for the refund at Stripe, and decides what the rest of the run does.
func (s refundState) list(w int, removed safeguard, next visitor[refundState]) {
	looks := "finds no refund in the list"
	if removed == listRefunds {
		looks = "skips the list"
	}
	switch worker, who := s.workers[w], workerNames[w]; {
	case s.refunds > 0 && removed != listRefunds:
		s.db.done = s.db.done || w == leaseHolder
		next(s.then(w, refundIdle), who, "finds the refund in the list")
	case worker.marker.value == markerEnded && removed != obeyEndedMarker:
		next(s.then(w, refundReportEnded), who, looks+" and obeys the ended marker")
	case worker.marker.keyMayHaveExpired() && !worker.consent && removed != checkMarkerAge:
		next(s.then(w, refundIdle), who, looks+" and stops, because the sent marker is too old")
	case worker.abandon && (worker.consent || removed == abandonUnderRefundKey):
		next(s.then(w, refundMarkEnded), who, looks+" and decides to abandon, without using the refund's key")
	case worker.abandon:
		next(s.then(w, refundAbandon), who, looks+" and decides to abandon")
	case worker.marker.value != markerSent && removed != writeSentMarker:
		next(s.then(w, refundMarkSent), who, looks+" and decides to send it")
	default:
		next(s.then(w, refundSend), who, looks+" and decides to send it, leaving the marker as it is")
	}
}

func (s refundState) send(w int, removed safeguard, next visitor[refundState]) {
	switch who := workerNames[w]; s.key.response {
	case keyUnused:
		next(s.store(storedRefusal).then(w, refundMarkEnded), who, "sends the refund, and Stripe refuses it")

		after := s.store(stored500)
		after.mayAppear = true
		next(after.then(w, refundIdle), who, "sends the refund and gets a 500")

		after = s.store(storedSuccess)
		after.refunds++
		next(after.then(w, refundList), who, "sends the refund, and Stripe creates it")
	case storedRefusal:
		next(s.then(w, refundMarkEnded), who, "sends the refund, and Stripe replays its refusal")
	case storedAbandon, storedAbandon500:
		if removed == retryKeyConflict {
			next(s.then(w, refundMarkEnded), who, "sends the refund, and takes a key conflict for a refusal")
		}
	}
}

// abandon writes the ended marker under the refund's own key. Success proves that no refund has used the key, and
// blocks a refund that is still on its way.
func (s refundState) abandon(w int, next visitor[refundState]) {
	switch who := workerNames[w]; s.key.response {
	case keyUnused:
		after := s.store(storedAbandon).mark(markerEnded)
		next(after.then(w, refundReportEnded), who, "writes the ended marker under the refund's key")
		next(s.store(storedAbandon500).then(w, refundIdle), who, "abandons under the refund's key and gets a 500")
	case storedAbandon:
		// A replay writes nothing, and the marker may have been overwritten since the first request.
		next(s.then(w, refundMarkEnded), who, "abandons under the refund's key and gets a replay")
	case storedSuccess, storedRefusal, stored500:
		// The refund has used the key, so the worker sends the refund again to get its stored response.
		next(s.then(w, refundSend), who, "abandons under the refund's key and gets a key conflict")
	}
}

// operate makes an operator's moves.
func (s refundState) operate(removed safeguard, next visitor[refundState]) {
	const who = "An operator"
	after := s
	after.db.abandon = true
	if removed != clearConsentOnAbandon {
		after.db.consentLeft = 0
	}
	next(after, who, "asks to abandon the refund")

	if after = s; s.db.abandon {
		after.db.abandon, after.db.consentLeft = false, 0
		if s.backup.abandon && removed != excludeKnownLimit {
			after.backup.consentLeft = 0 // No real command can change a backup. This keeps the known limit out.
		}
		next(after, who, "withdraws the request to abandon")
	}
	if after = s; s.idle(staleWorker) && !s.mayAppear && s.marker.keyMayHaveExpired() {
		after.db.consentLeft = keyWindow
		if s.db.abandon {
			next(after, who, "consents to abandoning the refund")
		} else {
			after.reportedEnded = false // This is a new decision to refund, which overrides an earlier report.
			next(after, who, "consents to sending the refund again")
		}
	}
}

// environment makes the moves of Stripe, the database and the clock.
func (s refundState) environment(removed safeguard, next visitor[refundState]) {
	if after := s; s.mayAppear {
		after.mayAppear, after.refunds = false, s.refunds+1
		next(after, "The request that got a 500", "creates a refund after all")
		after.refunds = s.refunds
		next(after, "The request that got a 500", "ends without an effect")
	}
	if s.refunds > 0 {
		next(s.mark(markerAbsent), "Another refund of the payment", "removes the marker, because this refund exists")
	}

	after := s
	after.backup = s.db
	next(after, "The database", "is backed up")

	consentInUse := s.workers[leaseHolder].consent || s.workers[staleWorker].consent
	if after = s; s.idle(leaseHolder) && !consentInUse {
		after.db = s.backup
		next(after, "The database", isRestored)
	}
	if s.key.mayExpire() && !consentInUse {
		next(s.store(keyUnused), "The refund's key", "expires")
	}
	if after = s; s.idle(leaseHolder) && s.idle(staleWorker) {
		after.marker.age, after.key.age = s.marker.age.older(), s.key.age.older()
		if removed != expireConsent {
			// Consent is stored as a timestamp, so it runs out in the backup too.
			after.db.consentLeft = max(s.db.consentLeft-1, 0)
			after.backup.consentLeft = max(s.backup.consentLeft-1, 0)
		}
		next(after, "Half of the key window", "passes")
	}
}

func (s refundState) idle(w int) bool { return s.workers[w].step == refundIdle }

// then sets worker w's next step. A worker whose run ends forgets what it has read.
func (s refundState) then(w int, step refundStep) refundState {
	if s.workers[w].step = step; step == refundIdle {
		s.workers[w] = refundWorker{}
	}
	return s
}

func (s refundState) mark(value markerValue) refundState {
	s.marker = marker{value: value}
	return s
}

// store sets the response that Stripe holds under the refund's key.
func (s refundState) store(r response) refundState {
	s.key = idempotencyKey{response: r}
	return s
}
