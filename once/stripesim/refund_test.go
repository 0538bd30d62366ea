package stripesim_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

func TestRefund_IsLimitedToTheRemainder(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	pi := s.post(intents, payForm)
	form, charge := "payment_intent="+pi.id(), "/v1/charges/"+pi.str("latest_charge")

	s.post(refunds, form+"&amount=1500").want(200, fields{"status": "succeeded"})
	s.get(charge).want(200, fields{"refunded": false, "amount_refunded": 1500})
	s.post(refunds, form+"&amount=1001").
		wantInvalid(400, "", "amount", "Refund amount ($10.01) is greater than unrefunded amount on charge ($10.00)")

	s.post(refunds, form).want(200, fields{"amount": 1000})
	s.get(charge).want(200, fields{"refunded": true})
	s.get("/v1/events?type=charge.refunded").want(200, fields{"data.*.data.object.amount_refunded": []int{2500, 1500}})
	s.wantNet(0)
}

func TestRefund_StoresRejections(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	f := s.seed()
	f["failed"] = s.post(intents, declineForm).str("error.charge")
	f["final"] = s.create(payWith + "pm_card_chargeNotRefundable")
	s.post(refunds, "charge="+f["charge"])
	before := s.snapshot()

	for form, code := range map[string]string{
		"payment_intent={authorized}":             "",
		"payment_intent={intent}":                 "",
		"payment_intent={final}":                  "charge_not_refundable",
		"charge={failed}":                         "",
		"charge={disputed}&payment_intent={paid}": "",
		"charge={disputed}":                       "charge_disputed",
		"charge={charge}":                         "charge_already_refunded",
	} {
		first := s.withKey(form).post(refunds, f.fill(form)).wantInvalid(400, code, "", "")
		require.Equal(t, "false", first.header.Get("Stripe-Should-Retry"))
		s.withKey(form).post(refunds, f.fill(form)).wantReplayOf(first)
	}
	require.Equal(t, before, s.snapshot())
}

func TestRefund_ConcurrentRequestsNeverExceedCharge(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{LockWait: time.Minute})
	form := "amount=1000&payment_intent=" + s.create(payForm)
	s.inject(stripesim.FaultRule{Kind: "slow_inside", DelayMS: 5})
	require.Equal(t, map[int]int{200: 2, 400: 6}, concurrently(8, func(int) response { return s.post(refunds, form) }))
	s.wantNet(500)
}

func TestRefund_CanSucceedOrFailLater(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	form := "payment_intent=" + s.create(payWith+"pm_card_refundFail")
	failing := refunds + "/" + s.post(refunds, form).id()
	pending := refunds + "/" + s.post(refunds, "payment_intent="+s.create(payWith+"pm_card_pendingRefund")).id()

	s.advance("10s")
	s.get(pending).want(200, fields{"status": "pending"})
	s.get(failing).want(200, fields{"status": "succeeded"})

	s.advance("30s")
	s.get(pending).want(200, fields{"status": "succeeded"})
	failed := s.get(failing).want(200, fields{"status": "failed", "failure_reason": "expired_or_canceled_card"})
	s.get("/v1/balance_transactions/"+failed.str("failure_balance_transaction")).want(200, fields{"amount": 2500})
	s.get("/v1/events?type=refund.updated").want(200, fields{"data.#": 2})
	s.get("/v1/events?type=refund.failed").want(200, fields{"data.#": 1})
	s.wantNet(2500)
}

// https://github.com/Automattic/woocommerce-payments/issues/2286
func TestRefund_IsRefusedAfterFailureOnClosedCard(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for card, status := range map[string]int{"pm_card_refundFail": 400, "pm_card_refundFailRepeatedly": 200} {
		form := "amount=1000&payment_intent=" + s.create(payWith+card)
		s.post(refunds, form).want(200, nil)
		s.post(refunds, form).want(200, nil)
		s.advance("31s")
		require.NotContains(t, s.post(refunds, form).want(status, nil).body, `"code"`)
	}
	s.advance("31s")
	s.wantNet(5000)
	s.post(refunds, "payment_intent="+s.create(payWith+"pm_card_refundFail")).want(200, nil)
}

func TestBalance_DebitsImmediatelyAndCreditsAfterTwoDays(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	f := s.seed()
	s.post(f.fill("/v1/disputes/{dispute}/close"), "").want(200, fields{"status": "lost"})
	s.get("/v1/balance").want(200, fields{"available.0.amount": -100 - 2500, "pending.0.amount": 5000})
	s.create(payWith + "pm_card_bypassPending")
	s.get("/v1/balance").want(200, fields{"available.0.amount": -100})

	s.advance("48h1m")
	s.get("/v1/balance_transactions/"+f["txn"]).want(200, fields{"status": "available"})
}

// FuzzPayments applies a sequence of actions, one per byte, and checks the amounts after each.
func FuzzPayments(f *testing.F) {
	f.Add([]byte{0, 3, 2, 2, 8, 9, 9, 1, 2, 6, 6, 8, 8, 9, 1, 4, 10, 7, 0, 5, 8})
	f.Add([]byte("create confirm capture cancel refund"))
	f.Fuzz(func(t *testing.T, choices []byte) {
		s := start(t, stripesim.Config{})
		pi := s.post(intents, createForm)
		actions := []func(){
			func() { pi = s.post(intents, createForm) },
			func() { pi = s.post(intents, createForm+"&capture_method=manual") },
			func() { s.confirm(pi.id(), visa) },
			func() { s.confirm(pi.id(), "payment_method=pm_card_visa_chargeDeclined") },
			func() { s.confirm(pi.id(), "payment_method=pm_card_threeDSecure2Required") },
			func() { s.confirm(pi.id(), "payment_method=pm_card_createDispute") },
			func() { s.capture(pi.id(), "amount_to_capture=600") },
			func() { s.cancel(pi.id(), "") },
			func() { s.post(refunds, "amount=400&payment_intent="+pi.id()) },
			func() { s.post(refunds, "payment_intent="+pi.id()) },
			func() { s.post("/_sim/3ds/shop/"+pi.id()+"?s="+pi.str("client_secret"), "result=approve") },
			func() { s.capture(pi.id(), "") },
		}
		for _, choice := range choices[:min(len(choices), 100)] {
			actions[int(choice)%len(actions)]()
			s.wantConsistentAmounts(s.intent(pi.id()))
		}
	})
}

func (s *sim) wantConsistentAmounts(pi response) {
	sum := func(r response, path string) (total int) {
		for _, n := range r.list(path) {
			total += int(n.(float64))
		}
		return total
	}
	filter := "?limit=100&payment_intent=" + pi.id()
	charges, refunded := s.get("/v1/charges"+filter), sum(s.get(refunds+filter), "data.*.amount")
	captures := strings.Count(charges.body, `"captured":true`)

	require.LessOrEqual(s.t, captures, 1)
	require.Equal(s.t, pi.str("status") == "succeeded", captures == 1)
	require.Equal(s.t, pi.int("amount_received"), sum(charges, "data.*.amount_captured"))
	require.Equal(s.t, refunded, sum(charges, "data.*.amount_refunded"))
	require.LessOrEqual(s.t, refunded, pi.int("amount"))

	balance, disputed := s.get("/v1/balance"), sum(s.get("/v1/disputes?limit=100"), "data.*.amount")
	s.wantNet(balance.int("available.0.amount") + balance.int("pending.0.amount") + disputed)
}
