package model

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/actions"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/internal/verify"
)

// Test cards that pay, and cause trouble later.
const (
	closedCard   = "pm_card_refundFail"           // a refund fails after 30 seconds, and further refunds are refused
	failingCard  = "pm_card_refundFailRepeatedly" // each refund succeeds, and fails after 30 seconds
	slowCard     = "pm_card_pendingRefund"        // each refund is pending for 30 seconds
	disputedCard = "pm_card_createDispute"        // the payment is disputed as soon as it is captured
)

// reactionTime passes before anyone asks for a refund, because Stripe's times are whole seconds.
const reactionTime = time.Second

var allExceptions = payments.ExceptionFilter{Limit: 100}

// settlement is the operator's own note of a settlement that is in force.
type settlement struct {
	id, owed, repaid int64
	at               int // position in the history
	intent           string
	orphan           bool
	covers           []refundKey // the refunds that the shop showed as failed
}

// settled returns what the operator has repaid on a PaymentIntent, and whether it was settled as an orphan.
func (m *machine) settled(intent string) (repaid int64, orphan bool) {
	for _, s := range m.settlements {
		if s.intent == intent {
			repaid, orphan = repaid+s.repaid, orphan || s.orphan
		}
	}
	return repaid, orphan
}

// refundInStripe refunds a percentage of what a payment holds in Stripe's dashboard.
func refundInStripe(percent int64) func(*machine) bool {
	return func(m *machine) bool {
		paid := slices.DeleteFunc(slices.Clone(m.account.intents), func(i intent) bool {
			return i.Status != "succeeded" || m.account.held(i)*percent < 100
		})
		if len(paid) == 0 {
			return false
		}
		m.advance(reactionTime)
		i := pick(m, paid)
		form := fmt.Sprintf("payment_intent=%s&amount=%d", i.ID, m.account.held(i)*percent/100)
		m.note("%s: %d", form, m.stripe.serve(http.MethodPost, "/v1/refunds", form, nil))
		return true
	}
}

// cancelRefund cancels a refund in Stripe's dashboard.
func (m *machine) cancelRefund() bool {
	standing := slices.DeleteFunc(slices.Clone(m.account.refunds), func(r refund) bool { return !r.stands() })
	if len(standing) == 0 {
		return false
	}
	r := pick(m, standing)
	m.note("%s for %d", r.ID, r.Amount)
	m.stripe.call(http.MethodPost, "/_sim/refunds/"+accountName+"/"+r.ID, "status=canceled", nil)
	return true
}

// openDispute opens a chargeback or an inquiry for the whole of a payment that has never been disputed.
func openDispute(status string) func(*machine) bool {
	return func(m *machine) bool {
		paid := slices.DeleteFunc(slices.Clone(m.account.intents), func(i intent) bool {
			return i.Status != "succeeded" || m.account.hasDispute(i.ID)
		})
		if len(paid) > 0 {
			m.stripe.setDispute(pick(m, paid).ID, status)
		}
		return len(paid) > 0
	}
}

func closeDispute(status string) func(*machine) bool {
	return func(m *machine) bool {
		open := m.account.openDisputes()
		if len(open) > 0 {
			m.stripe.setDispute(pick(m, open).PaymentIntent, status)
		}
		return len(open) > 0
	}
}

func (m *machine) orphans() []payments.OrphanPayment {
	all, err := payments.OrphanPayments(m.ctx, m.pool, allExceptions)
	m.must(err)
	return all
}

func (m *machine) debts() map[string]int64 {
	all, err := payments.Debts(m.ctx, m.pool, allExceptions)
	m.must(err)
	owed := map[string]int64{}
	for _, debt := range all {
		owed[debt.PaymentIntent] = debt.Amount.Amount
	}
	return owed
}

// unsettled returns the PaymentIntents that the shop lists for an orphan, a debt or a review, in Stripe's order.
func (m *machine) unsettled() (intents []string) {
	listed := slices.Collect(maps.Keys(m.debts()))
	for _, orphan := range m.orphans() {
		listed = append(listed, orphan.Intent)
	}
	reviews, err := payments.Reviews(m.ctx, m.pool, allExceptions)
	m.must(err)
	for _, review := range reviews {
		listed = append(listed, review.PaymentIntent)
	}
	for _, i := range m.account.intents {
		if slices.Contains(listed, i.ID) {
			intents = append(intents, i.ID)
		}
	}
	return intents
}

// attempt runs an operator's change in a transaction, and reports whether the shop accepted it.
func (m *machine) attempt(intent string, change func(pgx.Tx) error) bool {
	err := postgres.InTx(m.ctx, m.pool, change)
	if apperr.KindOf(err) == apperr.Conflict {
		m.note("%s: refused: %v", intent, err)
		return false
	}
	m.must(err)
	m.note("%s: accepted", intent)
	return true
}

func (m *machine) returnOrphan() bool {
	orphans := m.orphans()
	if len(orphans) > 0 {
		m.requestReturn(pick(m, orphans).Intent)
	}
	return len(orphans) > 0
}

func (m *machine) requestReturn(intent string) {
	m.attempt(intent, func(tx pgx.Tx) error {
		_, err := payments.RequestReturn(m.ctx, tx, m.ops, intent, fmt.Sprint("return-", len(m.history)))
		return err
	})
}

func (m *machine) settleOne() bool {
	intents := m.unsettled()
	if len(intents) > 0 {
		m.settle(pick(m, intents))
	}
	return len(intents) > 0
}

// settle repays none, half or all of what the shop says is owed, or all that the payment holds. It reports whether the
// shop accepted that.
func (m *machine) settle(intent string) bool {
	return m.attempt(intent, func(tx pgx.Tx) error {
		open, err := payments.FindUnsettled(m.ctx, tx, intent)
		if err != nil {
			return err
		}
		s := settlement{intent: intent, orphan: open.Orphan, repaid: open.Owed.Amount * int64(m.choose(3)) / 2}
		payment, recorded, err := payments.PaymentByIntent(m.ctx, tx, intent)
		m.must(err)
		if recorded && !m.account.hasDispute(intent) && m.choose(4) == 1 {
			s.repaid = payment.Refundable().Amount
		}
		m.note("repaying %d of %d", s.repaid, open.Owed.Amount)
		request := payments.SettleRequest{
			PaymentIntent: intent, Version: open.Version, Repaid: s.repaid, Note: "By check.", Actor: operator.Name,
		}
		stored, err := payments.Settle(m.ctx, tx, request)
		if open.Dispute.State == chargeback && s.repaid > 0 {
			// Every chargeback here takes the whole payment, which leaves nothing to repay.
			m.expect(apperr.KindOf(err) == apperr.Invalid, "repaid money that a chargeback has taken")
			m.note("refused; repaying 0")
			s.repaid, request.Repaid = 0, 0
			stored, err = payments.Settle(m.ctx, tx, request)
		}
		if err != nil {
			return err
		}
		s.id, s.owed, s.at = stored.ID, open.Owed.Amount, len(m.history)
		for _, r := range m.recordedRefunds() {
			if r.PaymentIntent == intent && r.State == "failed" {
				s.covers = append(s.covers, r.key())
			}
		}
		m.settlements = append(m.settlements, s)
		return nil
	})
}

func (m *machine) undoSettlement() bool {
	if len(m.settlements) == 0 {
		return false
	}
	i := m.choose(len(m.settlements))
	if m.attempt(m.settlements[i].intent, func(tx pgx.Tx) error {
		_, err := payments.UndoSettlement(m.ctx, tx, m.settlements[i].id, operator.Name)
		return err
	}) {
		m.settlements = slices.Delete(m.settlements, i, i+1)
	}
	return true
}

// abandonStrandedTips turns the paid tips of unpaid orders into orphans. Such a tip waits for an order whose own
// payment was returned or settled, and the shop must have asked for an operator by now.
func (m *machine) abandonStrandedTips() {
	for _, tip := range query[struct {
		Key    once.Key
		Amount int64
	}](m, `
		SELECT c.op_key, c.amount
		FROM charges c
		JOIN orders o ON o.id = c.order_id
		WHERE c.purpose = 'tip' AND c.state = 'requested' AND o.state <> 'paid'
		ORDER BY c.amount`) {
		attention, err := onceadmin.NewQueries(m.pool).Attention(m.ctx)
		m.must(err)
		m.expect(len(attention) > 0, "the tip of %d waits unnoticed", tip.Amount)
		m.perform(actions.Request{Name: actions.Abandon, Key: tip.Key})
	}
}

// abandonStuck ends the stuck operations, which may hide a debt or keep an exception from being settled.
func (m *machine) abandonStuck() {
	for round := 0; ; round++ {
		stuck := query[struct{ Key once.Key }](m,
			`SELECT op_key FROM operations WHERE state = 'stuck' ORDER BY created_at, op_key`)
		if len(stuck) == 0 {
			return
		}
		m.expect(round < 3, "a stuck operation cannot be abandoned")
		m.history = append(m.history, "-- abandon stuck operations --")
		for _, row := range stuck {
			m.abandon(row.Key)
		}
		m.drain()
	}
}

// abandonStuckReturns lets the charges of resent orders continue. Such a charge must wait while its payment may still
// be returned, and a stuck return has asked for an operator.
func (m *machine) abandonStuckReturns() {
	for _, row := range query[struct{ Key once.Key }](m,
		`SELECT op_key FROM operations WHERE state = 'stuck' AND kind = 'orphan-return' ORDER BY created_at, op_key`) {
		m.abandon(row.Key)
		m.do("work") // before any consent expires
	}
}

// abandon abandons an operation, with consent if the form offers it.
func (m *machine) abandon(key once.Key) {
	op, err := m.ops.Get(m.ctx, key)
	m.must(err)
	offered, err := m.actions.Describe(m.ctx, op, actions.Abandon, operator)
	m.must(err)
	m.perform(actions.Request{Name: actions.Abandon, Key: op.Key, Consent: offered.Consent})
}

// clearExceptions takes the way out of each exception. Nothing may then need attention.
func (m *machine) clearExceptions() {
	m.history = append(m.history, "-- clear exceptions --")
	before := len(m.history)
	for _, intent := range m.unsettled() {
		if !m.settle(intent) {
			m.requestReturn(intent)
		}
	}
	for m.do("lose dispute") {
	}
	for m.exceptions().ExpiringAuthorizations > 0 && m.do("void") && m.do("work") {
	}
	if len(m.history) > before {
		m.drain()
		m.checkMoney()
	}

	reconciled, err := m.services().Reconciler.All(m.ctx)
	m.must(err)
	m.expectPass("reconciliation", reconciled.Err())
	m.do("work")
	m.expect(m.exceptions() == payments.Exceptions{}, "exceptions remain: %+v", m.exceptions())
	verified, err := verify.Run(m.ctx, verify.Sources{Pool: m.pool, Provider: m.gateway()})
	m.must(err)
	m.expectPass("verification", verified.Err())
}

func (m *machine) exceptions() payments.Exceptions {
	open, err := payments.OpenExceptions(m.ctx, m.pool)
	m.must(err)
	return open
}

// expectPass puts a report's error in the history, because the IDs in it vary between runs.
func (m *machine) expectPass(name string, err error) {
	if err != nil {
		m.note("%v", err)
	}
	m.expect(err == nil, "%s fails after the exceptions were cleared", name)
}
