package model

import (
	"cmp"
	"slices"
	"time"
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

	canceled  bool      // at Stripe
	unaware   bool      // requested while a restore had made the shop forget a failure
	createdAt time.Time // by Stripe's clock
	recordAt  time.Time // when the shop's latest record of it was created
}

// recordedRefund is the shop's record of a refund.
type recordedRefund struct {
	PaymentIntent, ID, State string
	Amount                   int64
	ByMerchant, Abandoned    bool
	CreatedAt                time.Time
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
			o.outcome IS NOT DISTINCT FROM 'canceled', r.created_at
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
		times.created, times.createdAt = cmp.Or(times.created, now), time.Unix(r.Created, 0)
		times.canceled = r.Status == "canceled"
		if r.Status == "failed" {
			times.failed = cmp.Or(times.failed, now)
		}
	}
	shownFailed := map[refundKey]bool{}
	for _, r := range m.recordedRefunds() {
		times := timesOf(r.key())
		// A known limit: a restore erases a failure and the request for its reissue, and that request is sent again.
		// Only Stripe's time can then show that it is a reissue, and the shop allows a minute for clock skew.
		isResent := r.ByMerchant && !times.recordAt.IsZero() && !r.CreatedAt.Equal(times.recordAt)
		isOlderAtStripe := times.created != 0 && r.CreatedAt.Sub(times.createdAt) > time.Minute
		if isResent && m.forgotFailure[r.PaymentIntent] && !isOlderAtStripe {
			times.unaware = true
		}
		times.recordAt = r.CreatedAt
		if r.State == "failed" {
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
		limit := max(m.account.held(i)-m.account.disputed(i, chargeback)-repaid, 0)
		least, most := m.owed(i.ID, recorded)
		least, most = min(least, limit), min(most, limit)
		m.expect(debts[i.ID] >= least, "lost debt: %d is listed, but at least %d is owed", debts[i.ID], least)
		m.expect(debts[i.ID] <= most, "invented debt: %d is listed, but at most %d is owed", debts[i.ID], most)
	}
}

// owed returns bounds on a payment's debt. A failure adds to the debt, and a later refund pays it off. A refund that
// was abandoned or canceled does neither.
//
// A refund that was requested while the shop showed a failure is a reissue. A refund that Stripe had created
// before the failure is not. In between, it may count as either, and only then do the bounds differ.
//
// A settlement ends the debt of the failures that the operator was shown. But a refund that the shop did not know of
// yet may have reissued those, and then failed too. The settlement then pays off part of that later debt.
func (m *machine) owed(intent string, recorded []recordedRefund) (least, most int64) {
	var low, high, lowWithSettled []debtChange
	var covered []refundKey
	for _, s := range m.settlements {
		if s.intent == intent {
			covered = append(covered, s.covers...)
			lowWithSettled = append(lowWithSettled, debtChange{at: s.at, sent: s.owed})
		}
	}
	for _, r := range recorded { // checkRefunds has shown that these include all of Stripe's
		if r.PaymentIntent != intent || r.Abandoned && r.ID == "" {
			continue
		}
		if times := m.refundTimes[r.key()]; times.canceled {
			// A settlement may have counted on this refund as a reissue, and so left out that part of the debt.
			for _, s := range m.settlements {
				if s.intent == intent && times.requested < s.at && !slices.Contains(s.covers, r.key()) {
					high = append(high, debtChange{at: s.at, failed: r.Amount})
				}
			}
			continue
		}
		lowChanges, highChanges := m.refundTimes[r.key()].changes(r)
		lowWithSettled = append(lowWithSettled, lowChanges...)
		if !slices.Contains(covered, r.key()) {
			low, high = append(low, lowChanges...), append(high, highChanges...)
		}
	}
	return min(balance(low), balance(lowWithSettled)), balance(high)
}

// changes returns what a refund does to the lower and upper bound of a debt. Changes within one action are put in the
// order that widens the bounds.
func (t *refundTimes) changes(r recordedRefund) (low, high []debtChange) {
	switch {
	case t.created == t.failed: // also if Stripe refused to create it
		low = append(low, debtChange{at: cmp.Or(t.failed, t.requested), rank: 1, sent: r.Amount, failed: r.Amount})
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
	return low, high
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
