package model

import (
	"cmp"
	"slices"
)

// refundKey identifies a refund across restores: a merchant's by its amount, and any other by Stripe's ID.
type refundKey struct {
	intent, id string
	amount     int64
}

// refundTimes says when a refund reached each stage, as positions in the history. Zero means never.
type refundTimes struct {
	requested int // first seen, in the shop or at Stripe
	created   int // at Stripe
	failed    int // at Stripe
	reported  int // first shown as failed by the shop

	unaware bool // requested while a restore had made the shop forget a failure
}

// recordedRefund is the shop's record of a refund.
type recordedRefund struct {
	PaymentIntent, ID, State string
	Amount                   int64
	ByMerchant, Abandoned    bool
}

func (r recordedRefund) key() refundKey {
	if r.ByMerchant {
		r.ID = ""
	}
	return refundKey{r.PaymentIntent, r.ID, r.Amount}
}

func (m *machine) recordedRefunds() []recordedRefund {
	return query[recordedRefund](m, `
		SELECT p.provider_ref, coalesce(r.provider_ref, ''), r.state, r.amount, r.op_key IS NOT NULL,
			o.outcome IS NOT DISTINCT FROM 'canceled'
		FROM refunds r
		JOIN payments p ON p.id = r.payment_id
		LEFT JOIN operations o ON o.op_key = r.op_key
		ORDER BY r.id`)
}

// observeRefunds notes the stages that refunds have reached in the last action.
func (m *machine) observeRefunds() {
	now := len(m.history)
	timesOf := func(key refundKey) *refundTimes {
		if m.refundTimes[key] == nil {
			m.refundTimes[key] = &refundTimes{requested: now, unaware: key.id == "" && m.forgotFailure[key.intent]}
		}
		return m.refundTimes[key]
	}
	for _, r := range m.account.refunds {
		times := timesOf(r.key())
		times.created = cmp.Or(times.created, now)
		if r.Status == "failed" {
			times.failed = cmp.Or(times.failed, now)
		}
	}
	shownFailed := map[refundKey]bool{}
	for _, r := range m.recordedRefunds() {
		if times := timesOf(r.key()); r.State == "failed" {
			shownFailed[r.key()] = true
			times.reported = cmp.Or(times.reported, now)
			m.endedRefunds[r.key()] = m.endedRefunds[r.key()] || r.ID == ""
		}
	}
	m.forgotFailure = map[string]bool{}
	for key, times := range m.refundTimes {
		if times.reported == 0 || shownFailed[key] {
			continue
		}
		m.forgotFailure[key.intent] = true
		if times.created == 0 {
			times.reported = 0 // Stripe keeps no time for a refusal, so nothing can show that a refund came later
		}
	}
}

// checkDebts compares each debt with what the history says is owed. No refund may be in progress.
func (m *machine) checkDebts() {
	debts, recorded := m.debts(), m.recordedRefunds()
	m.expect(m.exceptions().OwedRefunds == int64(len(debts)), "the count of debts differs from their list")
	for _, i := range m.account.intents {
		repaid, _ := m.settled(i.ID)
		limit := max(m.account.held(i)-repaid, 0)
		least, most := m.owed(i.ID, recorded)
		least, most = min(least, limit), min(most, limit)
		m.expect(debts[i.ID] >= least, "lost debt: %d is listed, but at least %d is owed", debts[i.ID], least)
		m.expect(debts[i.ID] <= most, "invented debt: %d is listed, but at most %d is owed", debts[i.ID], most)
	}
}

// owed returns bounds on a payment's debt. A failure adds to the debt, and a later refund pays it off.
//
// A refund that was requested while the shop showed a failure is a reissue. A refund that Stripe had created
// before the failure is not. In between, it may count as either, and only then do the bounds differ.
func (m *machine) owed(intent string, recorded []recordedRefund) (least, most int64) {
	var low, high []debtChange
	for _, r := range recorded { // checkRefunds has shown that these include all of Stripe's
		isSettled := slices.ContainsFunc(m.settlements, func(s settlement) bool {
			return slices.Contains(s.covers, r.key())
		})
		if r.PaymentIntent != intent || r.Abandoned && r.ID == "" || isSettled {
			continue
		}
		// Changes within one action are put in the order that widens the bounds.
		t := m.refundTimes[r.key()]
		switch {
		case t.created == t.failed: // also if Stripe refused to create it
			at := cmp.Or(t.failed, t.requested)
			low = append(low, debtChange{at: at, rank: 1, sent: r.Amount, failed: r.Amount})
		case t.failed != 0:
			low = append(low, debtChange{at: t.failed, failed: r.Amount})
			fallthrough
		default:
			low = append(low, debtChange{at: t.created, rank: 2, sent: r.Amount})
		}
		if !t.unaware {
			high = append(high, debtChange{at: t.requested, sent: r.Amount})
		}
		if r.State == "failed" {
			high = append(high, debtChange{at: t.reported, rank: 1, failed: r.Amount})
		}
	}
	return balance(low), balance(high)
}

type debtChange struct {
	at, rank     int
	sent, failed int64
}

func balance(changes []debtChange) (owed int64) {
	slices.SortFunc(changes, func(a, b debtChange) int { return cmp.Or(a.at-b.at, a.rank-b.rank) })
	for _, c := range changes {
		owed = max(owed-c.sent, 0) + c.failed
	}
	return owed
}
