package model

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/jobs"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/internal/web/api"
)

const maxOrders = 3

// An action reports whether it applied. One that does not apply changes nothing.
type action struct {
	name   string
	weight int // relative frequency among the actions that apply
	run    func(m *machine) bool
}

var allActions = []action{
	{"work", 20, (*machine).work},
	{"step", 20, (*machine).step},
	{"relay", 0, (*machine).runRelay},

	{"order", 12, order(pt.Visa, "automatic")},
	{"order declined", 8, order(pt.Declined, "automatic")},
	{"order with 3DS", 8, order(pt.ThreeDSecure, "automatic")},
	{"order with closed card", 5, order(closedCard, "automatic")},
	{"order with failing refunds", 5, order(failingCard, "automatic")},
	{"order with slow refunds", 2, order(slowCard, "automatic")},
	{"order disputed", 3, order(disputedCard, "automatic")},
	{"authorize disputed", 1, order(disputedCard, "manual")},
	{"authorize", 6, order(pt.Visa, "manual")},
	{"authorize declined", 2, order(pt.Declined, "manual")},
	{"authorize with 3DS", 2, order(pt.ThreeDSecure, "manual")},
	{"another card", 40, anotherCard(pt.Visa)},
	{"another card declined", 6, anotherCard(pt.Declined)},
	{"another card with 3DS", 12, anotherCard(pt.ThreeDSecure)},
	{"tip", 8, tip(pt.Visa)},
	{"tip declined", 2, tip(pt.Declined)},
	{"tip with 3DS", 3, tip(pt.ThreeDSecure)},
	{"refund", 18, adjust("captured", "refunds")},
	{"capture", 25, adjust("authorized", "captures")},
	{"void", 10, adjust("authorized", "voids")},
	{"resend", 8, (*machine).resend},
	{"resend all", 6, (*machine).resendAll},
	{"pass 3DS", 12, func(m *machine) bool { return m.stripe.authenticate("approve") }},
	{"fail 3DS", 4, func(m *machine) bool { return m.stripe.authenticate("fail") }},

	{"refund part in Stripe", 5, refundInStripe(25)},
	{"refund all in Stripe", 4, refundInStripe(100)},
	{"cancel refund", 5, (*machine).cancelRefund},
	{"open chargeback", 2, openDispute(chargeback)},
	{"open inquiry", 1, openDispute(inquiry)},
	{"win dispute", 6, closeDispute("won")},
	{"lose dispute", 6, closeDispute("lost")},
	{"return", 25, (*machine).returnOrphan},
	{"settle", 25, (*machine).settleOne},
	{"undo", 12, (*machine).undoSettlement},

	{"abandon", 20, operate(actions.Abandon, "pending", "waiting", "running", "stuck")},
	{"retry", 20, operate(actions.Retry, "stuck")},
	{"retry with consent", 30, consent(actions.Retry)},
	{"abandon with consent", 30, consent(actions.Abandon)},
	{"check status", 6, operate(actions.CheckStatus, "stuck")},
	{"reconcile", 8, (*machine).reconcile},
	{"catch up", 5, (*machine).catchUp},
	{"receive events", 4, (*machine).receiveEvents},
	{"clean up", 3, (*machine).cleanUp},
	{"back up", 0, (*machine).backUp},
	{"restore", 0, (*machine).restore},

	{"wait 20m", 4, wait(20 * time.Minute)},
	{"wait 5h", 3, wait(5 * time.Hour)},
	{"wait 19h", 2, wait(19 * time.Hour)},
	{"wait 21h", 2, wait(21 * time.Hour)},
	{"wait 23h", 2, wait(23 * time.Hour)},
	{"wait 25h", 5, wait(25 * time.Hour)},
	{"wait 8d", 1, wait(8 * 24 * time.Hour)},

	// Faults and crashes stay armed until they are hit.
	{"400 on create", 4, inject("invalid_request", pt.CreateIntent)},
	{"500 on create", 3, inject("error_500_without_effect", pt.CreateIntent)},
	{"500 after create", 3, inject("error_500_with_effect", pt.CreateIntent)},
	{"403 on refund", 2, inject("permission_denied", pt.CreateRefund)},
	{"500 on refund", 2, inject("error_500_without_effect", pt.CreateRefund)},
	{"refuse refund", 3, func(m *machine) bool { return m.stripe.setRefuseNext(true) }},
	{"fault", 14, (*machine).injectRandom},
	{"crash", 8, (*machine).armCrash},
	{"delay create", 1, func(m *machine) bool { return m.stripe.delay("/payment_intents") }},
	{"delay confirm", 3, func(m *machine) bool { return m.stripe.delay("/confirm") }},
	{"delay refund", 2, func(m *machine) bool { return m.stripe.delay("/refunds") }},
	{"late confirm", 2, inject("error_500_with_late_effect", pt.ConfirmIntent)},
	{"late refund", 2, inject("error_500_with_late_effect", pt.CreateRefund)},
	{"deliver delayed", 8, func(m *machine) bool { return m.stripe.deliverDelayed() }},
	{"clear faults", 0, func(m *machine) bool { m.crashAt = ""; return m.stripe.clearFaults() }},
}

// do runs the named action if it applies, adds it to the history and checks the invariant.
func (m *machine) do(name string) bool {
	i := slices.IndexFunc(allActions, func(a action) bool { return a.name == name })
	m.expect(i >= 0, "unknown action %q", name)
	m.history = append(m.history, name)
	if !allActions[i].run(m) {
		m.history = m.history[:len(m.history)-1]
		return false
	}
	m.observe()
	m.checkNothingMovedTwice()
	return true
}

// doRandom runs one random action. Often a worker runs next, as it would in a healthy shop.
func (m *machine) doRandom() {
	var names []string
	for _, a := range allActions {
		weight := a.weight
		if m.restored && strings.HasPrefix(a.name, "resend") {
			weight *= 3
		}
		names = append(names, slices.Repeat([]string{a.name}, weight)...)
	}
	for range 20 {
		if m.do(pick(m, names)) {
			break
		}
	}
	if m.choose(3) == 2 {
		m.do("step")
	}
}

func pick[T any](m *machine, from []T) T { return from[m.choose(len(from))] }

// note adds a detail to the current action in the history.
func (m *machine) note(format string, args ...any) {
	m.history = append(m.history, "    "+fmt.Sprintf(format, args...))
}

// request is a merchant's POST.
type request struct{ key, path, body string }

type object = map[string]any

func (m *machine) post(path string, body object) bool {
	encoded, err := json.Marshal(body)
	m.must(err)
	r := request{key: fmt.Sprintf("model-request-%04d", len(m.requests)+1), path: path, body: string(encoded)}
	m.requests = append(m.requests, r)
	m.send(r)
	return true
}

func (m *machine) send(r request) {
	req := httptest.NewRequestWithContext(m.ctx, http.MethodPost, shopURL+api.Base+r.path, strings.NewReader(r.body))
	req.Header.Set("Authorization", "Bearer "+apiKey)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", r.key)
	response := httptest.NewRecorder()
	m.handler.ServeHTTP(response, req)

	var body struct {
		ID, Detail    string
		Total, Amount int64
	}
	m.must(json.Unmarshal(response.Body.Bytes(), &body))
	result := body.Detail
	if body.ID != "" {
		result = fmt.Sprintf("%s for %d", body.ID, body.Total+body.Amount)
	}
	m.note("%s, POST %s: %d %s", r.key, r.path, response.Code, result)
	accepted := response.Code < 300 || slices.Contains([]int{404, 409, 422}, response.Code)
	m.expect(accepted, "unexpected status %d", response.Code)
}

func (m *machine) resend() bool {
	if len(m.requests) > 0 {
		m.send(pick(m, m.requests))
	}
	return len(m.requests) > 0
}

func (m *machine) resendAll() bool {
	for _, r := range m.requests {
		m.send(r)
	}
	return len(m.requests) > 0
}

// uniqueAmount returns an amount that identifies the next request. It is less than any order's total.
func (m *machine) uniqueAmount() int { return 101 + len(m.requests) }

// order places an order, whose quantity gives it a unique total.
func order(card, captureMethod string) func(*machine) bool {
	return func(m *machine) bool {
		if m.placed == maxOrders || m.placed > 0 && m.choose(3) < 2 { // few orders with long histories
			return false
		}
		m.placed++
		return m.post("/orders", object{
			"email": "ada@example.com", "name": "Ada", "payment_method": card, "capture_method": captureMethod,
			"lines": []object{{"sku": "enamel-mug", "quantity": m.placed}},
		})
	}
}

func anotherCard(card string) func(*machine) bool {
	return func(m *machine) bool {
		id, ok := m.pickID(`SELECT public_id FROM orders WHERE state = 'payment_failed' ORDER BY id`)
		return ok && m.post("/orders/"+id+"/charges", object{"purpose": "balance", "payment_method": card})
	}
}

func tip(card string) func(*machine) bool {
	return func(m *machine) bool {
		id, ok := m.pickID(`SELECT public_id FROM orders WHERE state = 'paid' ORDER BY id`)
		body := object{"purpose": "tip", "amount": m.uniqueAmount(), "payment_method": card}
		return ok && m.post("/orders/"+id+"/charges", body)
	}
}

// adjust refunds, captures or voids a payment that is in the given state.
func adjust(state, collection string) func(*machine) bool {
	return func(m *machine) bool {
		id, ok := m.pickID(`SELECT public_id FROM payments WHERE state = $1 ORDER BY id`, state)
		body := object{}
		if ok && collection == "refunds" {
			m.advance(reactionTime)
			body["amount"] = m.uniqueAmount() - 100 // small enough to refund a tip
		}
		return ok && m.post("/charges/"+id+"/"+collection, body)
	}
}

// operate performs an operator's action on a money operation in one of the given states. The shop may refuse.
func operate(name actions.Name, states ...string) func(*machine) bool {
	return func(m *machine) bool {
		m.runRelay()
		key, ok := m.pickID(`
			SELECT op_key
			FROM operations
			WHERE kind = ANY($1) AND state = ANY($2)
			ORDER BY created_at, op_key`, moneyKinds, states)
		return ok && m.perform(actions.Request{Name: name, Key: once.Key(key)})
	}
}

// consent performs an action on an unconfirmed refund, once no request can still create it. The operator does not look
// whether one already has, so the handler must.
func consent(name actions.Name) func(*machine) bool {
	return func(m *machine) bool {
		key, ok := m.pickID(`
			SELECT op_key
			FROM operations
			WHERE state = 'stuck' AND reason IN ('refund_unconfirmed', 'server_error')
			ORDER BY created_at, op_key`)
		if !ok {
			return false
		}
		m.stripe.dropDelayedRefunds()
		m.advance(2 * time.Minute) // after which a 500 has no late effect
		op, err := m.ops.Get(m.ctx, once.Key(key))
		m.must(err)
		offered, err := m.actions.Describe(m.ctx, op, name, operator)
		m.must(err)
		m.expect(offered.NeedsConsent, "%s does not ask for consent", name)
		return m.perform(actions.Request{Name: name, Key: op.Key, Consent: offered.Consent})
	}
}

var operator = auth.Actor{ID: auth.CommandLine, Name: "ada", Role: auth.Admin}

func (m *machine) perform(r actions.Request) bool {
	r.ID, r.Actor, r.Reason = actions.NewID(), operator, "The customer asked."
	r.Outcome, r.Confirmed = once.Canceled, true
	err := postgres.InTx(m.ctx, m.pool, func(tx pgx.Tx) error {
		_, err := m.actions.Perform(m.ctx, tx, r)
		return err
	})
	// Invalid means that the action needs consent.
	if kind := apperr.KindOf(err); kind == apperr.Conflict || kind == apperr.Invalid && r.Consent == "" {
		m.note("%.6s: refused: %v", r.Key, err)
		return true
	}
	m.must(err)
	m.note("%.6s: accepted", r.Key)
	return true
}

func (m *machine) reconcile() bool {
	if _, err := m.services().Reconciler.Run(m.ctx); err != nil {
		m.noteStripeError(err)
	}
	return true
}

// catchUp lets refunds reach their final status, and the shop learn of it.
func (m *machine) catchUp() bool {
	m.advance(time.Minute)
	m.reconcile()
	m.work()
	return true
}

// receiveEvents stands in for Stripe's webhooks, which the simulator would deliver at unpredictable times.
func (m *machine) receiveEvents() bool {
	if err := m.services().Reconciler.FetchEvents(m.ctx, new(reconcile.Report)); err != nil {
		m.noteStripeError(err)
	}
	return true
}

func (m *machine) cleanUp() bool {
	m.must(jobs.Cleanup(m.ctx, m.pool, jobs.Config{OrderTTL: 24 * time.Hour}, discardLog))
	return true
}

func (m *machine) backUp() bool {
	m.exec(`CALL backup.save()`)
	m.savedSettlements = slices.Clone(m.settlements)
	return true
}

// restore erases the settlements made since the backup. Their exceptions must return, to be settled again.
func (m *machine) restore() bool {
	m.exec(`CALL backup.load()`)
	m.settlements = slices.Clone(m.savedSettlements)
	m.restored = true
	return true
}

func wait(d time.Duration) func(*machine) bool {
	return func(m *machine) bool {
		m.stripe.dropDelayedRefunds()
		m.advance(d)
		return true
	}
}

func inject(kind, endpoint string) func(*machine) bool {
	return func(m *machine) bool { return m.stripe.inject(kind, endpoint) }
}

func (m *machine) injectRandom() bool {
	endpoint := pick(m, []string{
		pt.CreateIntent, pt.ConfirmIntent, pt.ConfirmIntent, pt.CancelIntent, pt.CaptureIntent,
		pt.CreateRefund, pt.CreateRefund, pt.RetrieveIntent, pt.ListIntents, pt.ListRefunds,
	})
	kinds := []string{"invalid_request", "unauthorized", "html_502", "error_500_without_effect"}
	if strings.HasPrefix(endpoint, http.MethodPost) {
		kinds = append(kinds, "error_500_with_effect", "html_502_with_effect", "truncate", "rate_limit")
	}
	kind := pick(m, kinds)
	m.note("%s on %s", kind, endpoint)
	return m.stripe.inject(kind, endpoint)
}

func (m *machine) armCrash() bool {
	m.crashAt = pick(m, []string{
		".claim.after", ".create.after", ".checkpoint.after", ".confirm.after", ".cancel.after", ".refund.after",
		".capture.after", ".complete.before", ".complete.after",
	})
	m.note("at *%s", m.crashAt)
	return true
}
