//go:build slow

// Package interleavings tests what happens when a payment changes at Stripe while the shop is acting on an older read.
package interleavings

import (
	"flag"
	"fmt"
	"hash/crc32"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
)

var all = flag.Bool("all-interleavings", false, "run every interleaving instead of a fixed subset")

// sampleRate is the number of interleavings for each one that the default subset takes by its name's hash.
const sampleRate = 16

const (
	failingCard  = "pm_card_refundFailRepeatedly" // its refunds succeed, and fail when the clock advances
	closedCard   = "pm_card_refundFail"           // like failingCard, but refunds are refused after a failure
	disputedCard = "pm_card_createDispute"        // it is disputed as soon as it is captured

	automatic = payments.CaptureAutomatic
	manual    = payments.CaptureManual
)

// A situation is the history of one order before the actors overlap. The events of each step are handled before the
// next.
type situation struct {
	name    string
	card    string
	capture payments.CaptureMethod
	history []step
}

var situations = []situation{
	{"new", failingCard, automatic, nil},
	{"new uncaptured", failingCard, manual, nil},
	{"new disputed", disputedCard, automatic, nil},
	{"new disputed on capture", disputedCard, manual, nil},

	{"lost", failingCard, automatic, []step{lose}},
	{"lost old", failingCard, automatic, []step{lose, expireKeys}},
	{"lost old uncaptured", failingCard, manual, []step{lose, expireKeys}},
	{"lost old disputed", disputedCard, automatic, []step{lose, expireKeys}},
	{"lost owed", failingCard, automatic, []step{send, refund, failRefunds, lose}},
	{"lost old refunded", failingCard, automatic, []step{send, expireKeys, refundAll, lose}},

	{"orphan", failingCard, automatic, []step{lose, syncIntent}},
	{"orphan old", failingCard, automatic, []step{lose, expireKeys, syncIntent}},
	{"orphan uncaptured", failingCard, manual, []step{lose, syncIntent}},
	{"orphan old uncaptured", disputedCard, manual, []step{lose, expireKeys, syncIntent}},
	{"orphan disputed", disputedCard, automatic, []step{lose, syncIntent}},
	{"orphan returned", failingCard, automatic, []step{lose, syncIntent, returnOrphan}},
	{"orphan old refunded", failingCard, automatic, []step{lose, expireKeys, syncIntent, refundAll}},
	{"orphan reopened", failingCard, automatic, []step{lose, syncIntent, returnOrphan, send, failRefunds}},
	{"orphan closed", closedCard, automatic, []step{lose, syncIntent, returnOrphan, failRefunds}},
	{"orphan settled", failingCard, automatic, []step{lose, syncIntent, settle}},
	{"orphan old settled", failingCard, automatic, []step{lose, expireKeys, syncIntent, refundPart, settle}},
	{"duplicate", paymentstest.Visa, automatic, []step{send, payAgainInStripe}},

	{"authorized", failingCard, manual, []step{send}},
	{"paid disputed", disputedCard, automatic, []step{send}},
	{"paid refunded", failingCard, automatic, []step{send, refund}},
	{"paid owed", failingCard, automatic, []step{send, refund, failRefunds}},
	{"paid owed closed", closedCard, automatic, []step{send, refund, failRefunds}},
	{"paid settled", failingCard, automatic, []step{send, refund, failRefunds, settle}},
}

var (
	firstActors = []step{send, anotherCard, syncIntent, returnOrphan, reconcileAll, refund}
	changes     = []step{
		nothing, refundAll, refundPart, failRefunds, captureAll, capturePart, cancel, winDispute, loseDispute,
	}
	secondActors = []step{nothing, send, anotherCard, returnOrphan, settle, undo, reconcileAll, refund}
)

// An interleaving is what happens while one of the first actor's responses from Stripe is held.
type interleaving struct {
	response int // from 1
	steps    []step
	core     bool // always in the default subset
}

func (i interleaving) String() string {
	name := fmt.Sprint(i.response)
	for _, s := range i.steps {
		if s.name != "" {
			name += "," + s.name
		}
	}
	return name
}

// TestInterleavings has a subtest for each situation, first actor and interleaving. For example,
// orphan/return/3,refunds_fail,events holds the third response to a return while its refund fails and the events of
// that failure are handled.
func TestInterleavings(t *testing.T) {
	var endings sync.Map
	for _, s := range situations {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			db := newDatabase(t)
			for _, first := range newWorld(t, db, s).possible(firstActors) {
				t.Run(first.name, func(t *testing.T) {
					generated := generate(newWorld(t, db, s), first)
					t.Log(len(generated), "interleavings")
					for _, i := range generated {
						if *all || i.core || crc32.ChecksumIEEE([]byte(t.Name()+i.String()))%sampleRate == 0 {
							t.Run(i.String(), func(t *testing.T) { play(newWorld(t, db, s), first, i, &endings) })
						}
					}
				})
			}
		})
	}
}

// generate runs the first actor undisturbed, and lists what could happen during each of its responses. The events of
// a change arrive before the second actor, after a resent order, or when the first actor has finished.
func generate(w *world, first step) (found []interleaving) {
	w.holdResponses(first, func(response int) {
		add := func(core bool, steps ...step) { found = append(found, interleaving{response, steps, core}) }
		seconds := w.possible(secondActors)
		running := w.Count(`SELECT count(*) FROM operations WHERE state = 'running'`) > 0
		for _, change := range w.possible(changes) {
			for _, second := range seconds {
				changed, alone := change.name != "", second.name == ""
				switch {
				case !changed && alone:
				case !changed:
					add(false, second)
				case running && (second.name == returnOrphan.name || second.name == settle.name):
					// The running operation gets these refused, whatever has changed at Stripe.
				default:
					add(false, change, second)
					add(alone && (first.name == send.name || first.name == syncIntent.name), change, events, second)
					if second.name == send.name {
						add(false, change, second, events)
					}
				}
			}
		}
	})
	return found
}

// play runs and checks an interleaving. If it is the first with its ending, play also checks what happens later.
func play(w *world, first step, i interleaving, endings *sync.Map) {
	var held bool
	w.holdResponses(first, func(response int) {
		if response == i.response {
			w.do(i.steps...)
			held = true
		}
	})
	require.True(w.T, held, "the interleaving did not run to its end")
	w.finishAndCheck()

	// Most interleavings end alike, and the rest of this function costs several times as much as they do.
	if _, seen := endings.LoadOrStore(w.card+w.describe(), true); seen {
		w.checkAnotherCard()
		return
	}

	w.do(send)
	w.finishAndCheck()
	w.checkAnotherCard()

	w.T.Log("two days pass") // the remaining refunds fail, and verification stops waiting for syncs
	w.Advance(48 * time.Hour)
	w.finishAndCheck()
	w.checkAudits()
}
