// Package model tests that no history of requests, operator actions and failures around a database restore moves
// money twice or loses track of it. It runs the shop in process, one step at a time, with PostgreSQL and the Stripe
// simulator.
//
// To run any number of random histories:
//
//	go test ./e2e/model -run TestRandomHistories -timeout 1h -rapid.checks=2000
//
// A failure prints its shortened history, and the -rapid.seed that repeats it.
package model

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"shop/internal/payments"
)

// knownHistories are the shortest ways to defeat a payment protocol that lacks a safeguard. Some are too long to
// arise by chance, so random histories also use them as outlines. An action that does not apply is skipped.
var knownHistories = map[string]string{
	"a 400 does not advance the generation": "back up, 400 on create, order, work, retry, work, " +
		"restore, resend all, work",
	"a second card pays after a 400": "back up, 400 on create, order, work, abandon, work, another card, work, " +
		"restore, resend all, work",
	"an abandoned challenge is canceled": "order with 3DS, work, abandon, work, another card, work, pass 3DS",
	"a delayed confirmation finds its PaymentIntent canceled": "delay confirm, order, step, abandon, work, " +
		"another card, work, deliver delayed",
	"an old payment is looked up": "delay create, order, step, 500 on create, deliver delayed, wait 21h, " +
		"reconcile, back up, work, restore, wait 5h, work",
	"a new attempt at an old payment looks it up": "delay create, order, step, 400 on create, abandon, work, " +
		"500 on create, deliver delayed, wait 21h, reconcile, another card, back up, work, restore, wait 5h, work",
	"an old reconciliation is not trusted": "back up, order, work, wait 25h, restore, resend all, work",
	"a listed PaymentIntent is canceled": "back up, order with 3DS, work, wait 25h, restore, resend all, work, " +
		"pass 3DS, pass 3DS",
	"a reconciled PaymentIntent is canceled": "back up, delay confirm, order, step, restore, reconcile, " +
		"resend all, work, deliver delayed",
	"a listed PaymentIntent is not confirmed": "500 after create, order, step, back up, reconcile, work, " +
		"restore, work",
	"a paid charge is abandoned":      "order, relay, back up, work, restore, abandon, work, another card, work",
	"a sent refund is abandoned":      "order, work, refund, back up, work, restore, abandon, work",
	"a paid tip is abandoned":         "order, work, tip, back up, work, restore, abandon, work",
	"a sent capture is abandoned":     "authorize, work, capture, back up, work, restore, abandon, work",
	"the second card is forgotten":    "order declined, work, back up, another card, work, restore",
	"an abandoned refund stays ended": "order, work, refund, back up, abandon, work, refund, work, restore, work",
	"a delayed refund finds its key taken": "order, work, delay refund, refund, step, abandon, work, " +
		"deliver delayed",
	"a refund appears after its 500": "order, work, late refund, refund, back up, step, restore, abandon, step, " +
		"wait 20m",
	"a canceled refund makes room for a late one": "order, work, late refund, refund, step, refund all in Stripe, " +
		"step, cancel refund, wait 20m",
	"consent sends a refund once": "order, work, 403 on refund, refund, work, wait 25h, retry, work, " +
		"retry with consent, back up, work, restore, work",
	"consent does not outlive the key": "order, work, 403 on refund, refund, work, wait 25h, retry, work, " +
		"retry with consent, back up, 500 on refund, step, wait 25h, restore, work, abandon with consent, work",
	"an abandon withdraws consent": "order, work, 403 on refund, refund, work, wait 25h, retry, work, " +
		"retry with consent, late refund, step, abandon, step, wait 20m",
	"a refund that was ended with consent stays ended": "order, work, 500 on refund, refund, step, wait 25h, work, " +
		"back up, abandon with consent, work, restore, retry with consent, work",
	"expired requests are resent": "order, work, refund, work, back up, order, work, wait 25h, " +
		"restore, resend all, work",
}

// exceptionHistories lead to each kind of payment exception and through its ways out. They are outlines too.
var exceptionHistories = map[string]string{
	"a debt outlives a restore": "order with closed card, work, back up, refund, work, catch up, restore, wait 8d",
	"two failed refunds are both owed": "order with closed card, work, back up, refund part in Stripe, " +
		"refund part in Stripe, catch up, restore",
	"a refused reissue is owed once": "order with closed card, work, back up, refund, work, catch up, " +
		"refund, work, restore, resend all",
	"a canceled refund is not owed": "order, work, back up, refund, work, cancel refund, catch up, restore",
	"a canceled reissue pays nothing": "order, work, refuse refund, refund, work, refund, work, back up, " +
		"cancel refund, catch up, restore",
	"a reissue is canceled after a settlement": "order with failing refunds, work, refund part in Stripe, catch up, " +
		"refund, work, settle, back up, cancel refund, catch up, restore",
	"an open chargeback covers a debt": "order disputed, work, back up, refund, work, restore, resend all",
	"a debt returns after a win": "order with closed card, work, refund, work, catch up, open chargeback, " +
		"catch up, back up, win dispute, catch up, restore",
	"an inquiry leaves a debt": "order with closed card, work, open inquiry, back up, refund, work, catch up, restore",
	"a failed reissue is owed once": "order with failing refunds, work, back up, refund, work, catch up, " +
		"refund, work, catch up, restore",
	"a reissue stays one": "order, work, refuse refund, refund, work, back up, refund, work, restore, reconcile",
	"an earlier refund is no reissue": "order, work, back up, refund part in Stripe, wait 20m, restore, " +
		"refuse refund, refund, work",
	"a chargeback ends a debt": "order disputed, work, refund, work, back up, lose dispute, catch up, restore",
	"a repaid payment is not refunded": "order with closed card, work, refund all in Stripe, catch up, settle, " +
		"back up, refund, work, restore",
	"a settlement is repeated": "order with closed card, work, back up, refund, work, catch up, settle, " +
		"restore, catch up, settle, resend all, work",
	"an undone settlement is owed": "order with failing refunds, work, refund, work, catch up, settle, back up, " +
		"refund, work, catch up, undo, restore, undo",
	"a settled orphan is not adopted": "back up, order, work, restore, reconcile, settle, resend all, work, " +
		"undo, another card, work, refund part in Stripe",
	"an undone orphan is adopted": "back up, order, work, tip, work, restore, reconcile, settle, undo, resend all",
	"a return fails after a second payment": "back up, order with closed card, work, restore, reconcile, return, " +
		"step, resend all, work, another card, work",
	"a charge waits for a stuck return": "back up, order, work, restore, reconcile, 403 on refund, return, work, " +
		"resend all",
	"a return is forgotten": "back up, order with slow refunds, work, restore, reconcile, back up, return, work, " +
		"restore, resend all, work",
	"an old orphan's refund fails": "back up, order with closed card, work, restore, wait 8d, catch up, " +
		"refund all in Stripe, receive events, work",
	"a disputed orphan is adopted": "back up, order disputed, work, restore, catch up, return, work, resend all, " +
		"work, wait 25h",
	"a disputed orphan is not repaid":    "back up, order disputed, work, restore, reconcile, work, settle",
	"a tip outlives its order's payment": "back up, order, work, tip, work, restore, reconcile, settle, resend all",
	"an uncaptured orphan is voided":     "back up, authorize, work, restore, reconcile, settle, return, resend all",
}

func TestKnownHistories(t *testing.T) { checkHistories(t, knownHistories) }

func checkHistories(t *testing.T, histories map[string]string) {
	s := newShop(t)
	for name, history := range histories {
		t.Run(name, func(t *testing.T) {
			m := s.start(t, func(n int) int { return n - 1 })
			for name := range strings.SplitSeq(history, ", ") {
				m.do(name)
			}
			m.finish()
		})
	}
}

func TestRandomHistories(t *testing.T) { checkRandomHistories(t, 15) }

func checkRandomHistories(t *testing.T, count int) {
	setDefault(t, "rapid.checks", count)
	setDefault(t, "rapid.steps", 7) // on average, in each phase
	setDefault(t, "rapid.nofailfile", true)
	s := newShop(t)

	rapid.Check(t, func(t *rapid.T) {
		m := s.start(t, func(n int) int { return uniform(n).Draw(t, "choice") })
		phase := map[string]func(*rapid.T){"act": func(*rapid.T) { m.doRandom() }}

		if outlines := pick(m, []map[string]string{nil, nil, knownHistories, exceptionHistories}); outlines != nil {
			for name := range strings.SplitSeq(pick(m, slices.Sorted(maps.Values(outlines))), ", ") {
				if m.choose(8) == 7 {
					m.doRandom()
				}
				m.do(name)
			}
		} else {
			t.Repeat(phase)
			m.do("back up")
			t.Repeat(phase)
			m.do("work") // most of what a restore can break needs a lost effect at Stripe
			m.do("restore")
		}
		t.Repeat(phase)
		m.finish()
	})
}

// setDefault sets a flag until the test ends, unless it is on the command line.
func setDefault(t *testing.T, name string, value any) {
	f := flag.Lookup(name)
	given := false
	flag.Visit(func(set *flag.Flag) { given = given || set == f })
	if !given {
		require.NoError(t, f.Value.Set(fmt.Sprint(value)))
		t.Cleanup(func() { require.NoError(t, f.Value.Set(f.DefValue)) })
	}
}

// uniform generates a number below n. rapid's own integers favor small values, which would distort the weights.
func uniform(n int) *rapid.Generator[int] {
	return rapid.Custom(func(t *rapid.T) int {
		fraction := 0
		for range 12 {
			fraction *= 2
			if rapid.Bool().Draw(t, "bit") {
				fraction++
			}
		}
		return fraction * n >> 12
	})
}

// finish lets the shop recover without an operator, and compares its records with Stripe's. If the history has payment
// exceptions, an operator then clears them.
func (m *machine) finish() {
	m.drain()
	m.retryPaidTips()
	m.checkRecords()

	hasFailure := slices.ContainsFunc(m.recordedRefunds(), func(r recordedRefund) bool {
		return r.State == "failed" && !r.Abandoned
	})
	if hasFailure || len(m.settlements)+len(m.returned) > 0 || m.exceptions() != (payments.Exceptions{}) {
		m.abandonStuck()
		m.checkDebts()
		m.clearExceptions()
	}
}

// drain runs the shop until it has no work, and has had the chance to see every change at Stripe.
func (m *machine) drain() {
	m.history = append(m.history, "-- drain --")
	m.do("clear faults")
	m.do("work") // safety must not depend on reconciling first
	for m.do("deliver delayed") || m.do("pass 3DS") {
	}
	for _, wait := range []string{"wait 20m", "wait 5h", "wait 25h", "wait 25h", "wait 25h", "wait 25h"} {
		before := m.account
		m.do(wait)
		m.do("reconcile")
		m.do("work")
		// A new refund may still change its status, and a new dispute may have come after the reconciliation.
		isQuiet := len(before.refunds) == len(m.account.refunds) && len(before.disputes) == len(m.account.disputes)
		if isQuiet && len(m.tasks()) == 0 {
			return
		}
		if wait == "wait 25h" {
			m.abandonStuckReturns()
			m.abandonStrandedTips()
		}
	}
	m.expect(false, "never finished")
}

// retryPaidTips is a step of recovery that needs an operator: unlike an order, a stuck tip is not adopted by
// reconciliation when Stripe holds its money.
func (m *machine) retryPaidTips() {
	for _, tip := range query[record](m, `
		SELECT c.amount, c.state
		FROM charges c
		JOIN operations o USING (op_key)
		WHERE c.purpose = 'tip' AND o.state = 'stuck'`) {
		isPaid := slices.ContainsFunc(m.stripe.intents(), func(i intent) bool {
			return i.Amount == tip.Amount && i.holdsMoney()
		})
		if isPaid {
			for range len(query[record](m, `SELECT 0::bigint, state FROM operations WHERE state = 'stuck'`)) {
				m.do("retry")
			}
			m.do("work")
			return
		}
	}
}

// expect fails with the history unless ok. The message must not vary between runs, or rapid cannot shorten a failure.
func (m *machine) expect(ok bool, format string, args ...any) {
	if !ok {
		m.t.Logf("history:\n  %s\nPaymentIntents at Stripe: %v", strings.Join(m.history, "\n  "), m.stripe.intents())
		m.t.Fatalf(format, args...)
	}
}
