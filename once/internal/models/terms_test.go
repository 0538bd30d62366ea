//go:build slow

package models

// This file has the terms that several models share.

// An age counts ticks, the unit in which time passes. It stops at keyWindow, because no rule tells greater ages apart.
type age int8

// keyWindow is how long Stripe is sure to keep an idempotency key. From that age on, the key may expire at any time.
// Two ticks let one thing be younger than another while both are within the window.
const keyWindow age = 2

// older returns the age one tick later.
func (a age) older() age { return min(a+1, keyWindow) }

// maxGenerations bounds the sequence of idempotency keys of one payment or object. Generations are numbered from 0.
const maxGenerations = 3

// A response is what Stripe has stored under an idempotency key, and replays to a later request with that key.
type response int8

const (
	keyUnused     response = iota // nothing: the key is new or has expired
	storedSuccess                 // the object was created
	storedRefusal                 // the object was not created and will not be, as for a low balance
	stored500                     // the object may have been created, or may still be

	// Only the refund protocol uses a key for a second kind of request: the update that abandons the refund.
	storedAbandon
	storedAbandon500
)

// An idempotencyKey is Stripe's record of one key.
type idempotencyKey struct {
	response response
	age      age
}

func (k idempotencyKey) mayExpire() bool { return k.response != keyUnused && k.age == keyWindow }

// The refund and create models have two workers, at these indexes. The stale worker has lost its lease, but runs on.
// Its fencing token keeps it from writing to the database, but nothing keeps it from sending requests to Stripe.
const (
	leaseHolder = iota
	staleWorker
)

var workerNames = [...]string{leaseHolder: "The worker", staleWorker: "The stale worker"}

var keyNames = [maxGenerations]string{"Generation 0's key", "Generation 1's key", "Generation 2's key"}

// isRestored tells a restore. Every model begins with a backup of its initial database, so a story can have a restore
// without an earlier move that takes a backup.
const isRestored = "is restored to its last backup (or, without one, to the story's start)"

// excludeKnownLimit is not a rule of a protocol, but the assumption that its known limit does not occur. A test removes
// it like a safeguard, to show that the limit is real.
const excludeKnownLimit safeguard = "excluding the known limit"
