package model

import (
	"slices"

	"shop/internal/orders"
	"shop/internal/payments"
)

// observe reads Stripe after an action, and notes what the checks must remember even after a restore.
func (m *machine) observe() {
	m.account = m.stripe.account()
	m.observeRefunds()
	for _, i := range m.account.intents {
		if i.Status == "succeeded" && m.account.held(i) == 0 && m.payment(i).ID == 0 {
			m.returned[i.ID] = true
		}
	}
}

// payment returns the shop's record of a PaymentIntent, or the zero value.
func (m *machine) payment(i intent) payments.Payment {
	payment, _, err := payments.PaymentByIntent(m.ctx, m.pool, i.ID)
	m.must(err)
	return payment
}

// checkNothingMovedTwice holds after every action. Every request has its own amount, so the check does not depend
// on the shop's IDs. A customer whose orphan payment was returned may pay again.
func (m *machine) checkNothingMovedTwice() {
	paid, refunded := map[int64]int{}, map[refundKey]int{}
	for _, intent := range m.account.intents {
		if intent.holdsMoney() && !m.returned[intent.ID] {
			paid[intent.Amount]++
			m.expect(paid[intent.Amount] == 1, "charged twice: the request for %d", intent.Amount)
		}
	}
	for _, refund := range m.account.refunds {
		refunded[refund.key()]++
		m.expect(refunded[refund.key()] == 1, "refunded twice: the request for %d", refund.Amount)
		m.expect(!m.endedRefunds[refund.key()], "refunded after it had ended: the request for %d", refund.Amount)
	}
}

type record struct {
	Amount int64
	State  string
}

func (m *machine) checkRecords() {
	m.checkCharges()
	m.checkRefunds()
	m.checkMoney()
	m.checkDisputes()
}

// checkCharges requires an order or tip to have taken its payment, unless that was returned or settled as an orphan.
func (m *machine) checkCharges() {
	status := map[int64]string{}
	for _, intent := range m.account.intents {
		_, isSettled := m.settled(intent.ID)
		if intent.holdsMoney() && !isSettled && (!m.returned[intent.ID] || m.payment(intent).ID != 0) {
			status[intent.Amount] = intent.Status
		}
	}
	statusOf := map[orders.State]string{orders.Paid: "succeeded", orders.Authorized: "requires_capture"}
	for _, order := range query[record](m, `SELECT total, state FROM orders ORDER BY id`) {
		m.expect(status[order.Amount] == statusOf[orders.State(order.State)],
			"wrong order state: %s in the shop, %q at Stripe", order.State, status[order.Amount])
	}
	// A tip that ended before its order was paid may be an orphan, which checkMoney covers.
	tips := query[record](m, `
		SELECT c.amount, c.state
		FROM charges c
		JOIN orders o ON o.id = c.order_id
		WHERE c.purpose = 'tip' AND (c.state <> 'canceled' OR o.paid_at < c.finalized_at)
		ORDER BY c.created_at`)
	for _, tip := range tips {
		m.expect((tip.State == "succeeded") == (status[tip.Amount] != ""),
			"wrong tip state: %s in the shop, %q at Stripe", tip.State, status[tip.Amount])
	}
}

func (m *machine) checkRefunds() {
	recorded, status := m.recordedRefunds(), map[refundKey]string{}
	for _, refund := range m.account.refunds {
		status[refund.key()] = refund.Status
		if !refund.stands() {
			status[refund.key()] = "failed" // the shop has no separate state for a canceled refund
		}
		isRecorded := slices.ContainsFunc(recorded, func(r recordedRefund) bool { return r.ID == refund.ID })
		m.expect(isRecorded || m.payment(intent{ID: refund.PaymentIntent}).ID == 0,
			"unrecorded refund of %d, %s at Stripe", refund.Amount, refund.Status)
	}
	for _, r := range recorded {
		m.expect(r.State == status[r.key()] || r.State != "succeeded" && status[r.key()] == "",
			"wrong refund state: %s in the shop, %q at Stripe", r.State, status[r.key()])
	}
}

// checkMoney requires every cent that Stripe holds to belong to exactly one of a payment, an open orphan and a settled
// orphan.
func (m *machine) checkMoney() {
	open := map[string]int64{}
	for _, orphan := range m.orphans() {
		m.expect(orphan.Held.Amount > 0, "an open orphan holds nothing")
		open[orphan.Intent] = orphan.Held.Amount
	}
	for _, i := range m.account.intents {
		repaid, isSettled := m.settled(i.ID)
		switch p, held := m.payment(i), m.account.held(i); {
		case isSettled:
			m.expect(p.ID == 0 && open[i.ID] == 0, "a settled orphan was adopted or reopened")
		case p.ID == 0:
			m.expect(open[i.ID] == held, "Stripe holds %d without a payment, and %d is an orphan", held, open[i.ID])
		default:
			m.expect(open[i.ID] == 0, "a payment is also an orphan")
			got := p.Refundable().Amount + p.Capturable().Amount
			want := max(i.Received+i.Capturable-m.account.refunded(i)-repaid-p.RefundPending.Amount, 0)
			m.expect(got == want, "a payment has %d left in the shop, but should have %d", got, want)
		}
	}
}

func (m *machine) checkDisputes() {
	listed, err := payments.OrderDisputes(m.ctx, m.pool, allExceptions)
	m.must(err)
	open := m.account.openDisputes()
	for _, d := range open {
		isListed := slices.ContainsFunc(listed, func(l payments.Dispute) bool { return l.ID == d.ID })
		m.expect(isListed, "the dispute of %d is not listed", d.Amount)
	}
	counted := m.exceptions().Disputes
	m.expect(counted == int64(len(open)), "%d disputes are open in the shop, and %d at Stripe", counted, len(open))
}
