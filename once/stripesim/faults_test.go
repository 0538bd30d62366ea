package stripesim_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once/stripesim"
)

var faults = []struct {
	kind     string
	status   int // 0 if no complete response arrives
	code     string
	charged  int
	replayed bool // whether a retry gets a stored response
}{
	{kind: "drop_before"},
	{kind: "drop_after", charged: 2500, replayed: true},
	{kind: "truncate", charged: 2500, replayed: true},
	{kind: "reset", charged: 2500, replayed: true},
	{kind: "slow", status: 200, charged: 2500, replayed: true},
	{kind: "slow_inside", status: 200, charged: 2500, replayed: true},
	{kind: "slow_after", status: 200, charged: 2500, replayed: true},
	{kind: "broken_json", status: 200, charged: 2500, replayed: true},
	{kind: "html_502", status: 502},
	{kind: "html_502_with_effect", status: 502, charged: 2500, replayed: true},
	{kind: "error_500_with_effect", status: 500, charged: 2500, replayed: true},
	{kind: "error_500_without_effect", status: 500, replayed: true},
	{kind: "error_500_with_late_effect", status: 500, replayed: true},
	{kind: "rate_limit", status: 429, code: "rate_limit"},
	{kind: "conflict", status: 409, code: "idempotency_key_in_use"},
	{kind: "unavailable", status: 503},
	{kind: "unauthorized", status: 401},
	{kind: "permission_denied", status: 403},
	{kind: "invalid_request", status: 400},
	{kind: "duplicate_webhooks", status: 200, charged: 2500, replayed: true},
}

func TestFaults_RetryNeverChargesTwice(t *testing.T) {
	t.Parallel()
	for _, tc := range faults {
		t.Run(tc.kind, func(t *testing.T) {
			s := start(t, stripesim.Config{})
			require.Len(t, s.get("/_sim/faults").at("kinds"), len(faults))
			id := s.create(createForm)

			s.failNext(tc.kind)
			r := s.withKey("k").send("POST", intents+"/"+id+"/confirm", visa).want(tc.status, nil)
			if tc.status == 0 || tc.status == 502 || tc.kind == "broken_json" {
				require.False(t, json.Valid([]byte(r.body)))
			} else {
				require.Equal(t, cmp.Or(tc.code, absent), r.at("error.code"))
			}
			require.Equal(t, tc.status == 503, r.header.Get("Stripe-Should-Retry") == "true")
			s.wantNet(tc.charged)

			retry := s.withKey("k").confirm(id, visa)
			require.Equal(t, tc.replayed, retry.replayed())
			if tc.status == 500 {
				retry.wantReplayOf(r)
				s.wantNet(tc.charged)
			} else {
				retry.want(200, nil)
				s.wantNet(2500)
			}
			log := s.get("/_sim/requests?key=k").want(200, fields{"requests.#": 2, "requests.0.fault": tc.kind})
			require.Equal(t, tc.replayed, log.at("requests.0.executed") == true)

			// Faults also apply to reads.
			s.failNext(tc.kind)
			s.send("GET", intents, "").want(tc.status, nil)
		})
	}
}

// Two clients pay each order, retrying through random faults.
func TestFaults_ChargeEachOrderOnceUnderLoad(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t), LockWait: 5 * time.Millisecond})
	for _, fault := range faults {
		if fault.status != 400 && fault.status != 500 { // clients do not retry a 400, and a 500 is stored
			s.inject(stripesim.FaultRule{Kind: fault.kind, Probability: 0.06, DelayMS: 1, JitterMS: 2})
		}
	}
	retry := func(key, path, form string) (r response) {
		assert.Eventually(t, func() bool {
			r = s.withKey(key).send("POST", path, form)
			return (r.status == 200 || r.status == 400) && json.Valid([]byte(r.body))
		}, time.Minute, time.Millisecond)
		return r
	}

	const orders = 24
	statuses := concurrently(2*orders, func(i int) response {
		id := retry(fmt.Sprint("create", i/2), intents, createForm).id()
		return retry(fmt.Sprint("confirm", i), intents+"/"+id+"/confirm", visa)
	})
	require.Equal(t, map[int]int{200: orders, 400: orders}, statuses)
	s.wantNet(orders * 2500)
}

func TestFaults_StripeGoRetriesLostResponse(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s.failNext("drop_after")
	pi, err := s.sdk().PaymentIntents.New(&stripe.PaymentIntentParams{
		Amount:        stripe.Int64(2500),
		Currency:      stripe.String("usd"),
		Confirm:       stripe.Bool(true),
		PaymentMethod: stripe.String("pm_card_visa"),
		ReturnURL:     stripe.String(returnURL),
	})
	require.NoError(t, err)
	require.Equal(t, "true", pi.LastResponse.Header.Get("Idempotent-Replayed"))
	s.wantNet(2500)
}

func TestFaults_ApplyOnlyToMatchingRequests(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	customer := s.post(customers, "").id()
	id := s.create("amount=1414&currency=usd&metadata[order_id]=ord_1&customer=" + customer)
	for _, match := range []stripesim.FaultMatch{
		{Amount: 1414}, {Customer: customer}, {Object: id}, {Key: "k"}, {Order: "ord_1"},
		{Endpoint: "POST /v1/payment_intents/{id}/confirm"},
	} {
		remove := s.inject(stripesim.FaultRule{Kind: "rate_limit", Match: match})
		s.cancel(s.create(createForm), "").want(200, nil)
		s.withKey("k").confirm(id, visa).want(429, nil)
		remove()
	}
}

func TestFaults_ApplyInOrderUntilExhausted(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s.inject(stripesim.FaultRule{Kind: "rate_limit", Count: 2})
	s.failNext("unavailable")
	for _, status := range []int{429, 429, 503, 200} {
		s.get("/v1/balance").want(status, nil)
	}
	s.get("/_sim/faults").want(200, fields{"faults.*.hits": []int{2, 1}})

	s.delete("/_sim/faults")
	require.Empty(t, s.get("/_sim/faults").at("faults"))
}

func TestFaults_ApplyWithProbability(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s.inject(stripesim.FaultRule{Kind: "rate_limit", Probability: 0.5})
	require.InDelta(t, 100, concurrently(200, func(int) response { return s.get("/v1/balance") })[429], 50)
}

func TestRateLimit_CountsReadsAndWritesPerAccount(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{RateLimit: 1})
	first := s.withKey("a").post(intents, createForm).want(200, nil)
	s.withKey("a").post(intents, createForm).wantInvalid(429, "rate_limit", "", "")
	s.delete(customers+"/cus_1").want(429, nil)
	s.get("/v1/balance").want(200, nil)
	s.get("/v1/balance").want(429, nil)
	s.as("sk_test_other").create(createForm)

	s.elapse(time.Second)
	s.withKey("a").post(intents, createForm).wantReplayOf(first)
}

func TestFaults_LateEffectCompletesRequestOnce(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.create(createForm)
	s.inject(stripesim.FaultRule{Kind: "error_500_with_late_effect", Count: 1})
	first := s.withKey("pay").confirm(id, visa).want(500, nil)
	s.advance("59s")
	s.wantNet(0)
	s.advance("1s")
	s.wantNet(2500)
	s.withKey("pay").confirm(id, visa).wantReplayOf(first)
	s.get("/v1/events?type=payment_intent.succeeded").want(200, fields{"data.*.request.idempotency_key": []any{"pay"}})

	s.inject(stripesim.FaultRule{Kind: "error_500_with_late_effect", Count: 1, DelayMS: 3_600_000})
	s.withKey("refund").post(refunds, "amount=100&payment_intent="+id).want(500, nil)
	s.advance("59m")
	s.wantNet(2500)
	s.advance("1m")
	s.advance("1h")
	s.wantNet(2400)
}

func TestFaults_LateEffectRespectsObjectState(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	paid, canceled := s.create(createForm), s.create(createForm)
	s.inject(stripesim.FaultRule{Kind: "error_500_with_late_effect", Count: 2})
	s.confirm(paid, visa).want(500, nil)
	s.confirm(canceled, visa).want(500, nil)
	s.confirm(paid, visa).want(200, nil)
	s.cancel(canceled, "").want(200, nil)

	s.advance("1m")
	s.get("/v1/charges").want(200, fields{"data.#": 1})
}
