package stripesim_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

var keyReused = fields{"error.type": "idempotency_error", "error.code": absent, "error.param": absent}

func TestIdempotency_ValidatesKeys(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for _, key := range []string{"key", "Key", "ke y", "é", "e\u0301", strings.Repeat("ü", 255)} {
		first := s.withKey(key).post(intents, createForm).want(200, nil)
		require.False(t, first.replayed(), "keys are compared byte for byte")
		s.withKey(key).post(intents, createForm).wantReplayOf(first)
	}
	for _, key := range []string{strings.Repeat("k", 256), "order-\xff"} {
		s.withKey(key).post(intents, createForm).wantInvalid(400, "", "", "")
	}
	require.NotEqual(t, s.withKey("").create(createForm), s.withKey("").create(createForm))
}

func TestIdempotency_ComparesDecodedParameters(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	const form = "amount=2500&currency=usd&metadata[7]=a+b&expand[]=customer&expand[]=latest_charge"
	s = s.withKey("k")
	first := s.post(intents, form).want(200, nil)

	s.post(intents+"?currency=usd", "expand[0]=customer&expand[1]=latest_charge&metadata%5B7%5D=a%20b&%61mount=2500").
		wantReplayOf(first)
	s.withHeader("Stripe-Version", "2023-10-16").post(intents, form).wantReplayOf(first)

	for _, change := range [][]string{
		{"2500", "2501"}, {"usd", "USD"}, {"[7]", "[8]"}, {"currency=u", "currencyu="},
		{"customer", "latest_charge", "latest_charge", "customer"},
	} {
		r := s.post(intents, strings.NewReplacer(change...).Replace(form)).want(400, keyReused)
		require.Equal(t, "Keys for idempotent requests can only be used with the same parameters they were "+
			"first used with. Try using a key other than 'k' if you meant to execute a different request.",
			r.str("error.message"))
	}
}

func TestIdempotency_ScopesKeysToTheAccount(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id, otherID := s.create(createForm), s.create(createForm)
	s = s.withKey("k")
	first := s.confirm(id, visa)

	require.Contains(t, s.confirm(otherID, visa).want(400, keyReused).body, "for the same endpoint")
	s.as("rk_test_shop").confirm(id, visa).wantReplayOf(first)
	s.as("pk_test_shop").post("/v1/payment_methods", "type=card&card[token]=tok_visa").want(400, keyReused)
	require.NotEqual(t, id, s.as("sk_test_other").create(payForm))
	s.wantNet(2500)
}

func TestIdempotency_ReplaysDeclineAfterLaterSuccess(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	const declined = "payment_method=pm_card_visa_chargeDeclined"
	id := s.create(createForm)
	first := s.withKey("k").confirm(id, declined).want(402, nil)
	s.confirm(id, visa).want(200, fields{"status": "succeeded", "last_payment_error": nil})
	s.withKey("k").confirm(id, declined).wantReplayOf(first)

	// Once the key has expired, the PaymentIntent's status still prevents a second charge.
	s.advance("72h")
	s.withKey("k").confirm(id, visa).want(400, fields{"error.code": unexpectedState})
	s.get("/v1/charges").want(200, fields{"data.#": 2})
	s.wantNet(2500)
}

func TestIdempotency_ExpiresKeys24HoursAfterFirstUse(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t)})
	s = s.withKey("k")
	first := s.post(intents, payForm)

	s.elapse(24*time.Hour - time.Second)
	s.restart()
	s.post(intents, payForm).wantReplayOf(first)

	s.elapse(time.Second)
	require.NotEqual(t, first.id(), s.create(payForm))
	s.wantNet(5000)
}

func TestIdempotency_KeepsResponseAcrossTransientErrors(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s = s.withKey("k")
	first := s.post(intents, payForm)
	for kind, status := range map[string]int{"rate_limit": 429, "unauthorized": 401, "unavailable": 503,
		"conflict": 409} {
		s.failNext(kind)
		require.Empty(t, s.post(intents, payForm).want(status, nil).header.Get("Original-Request"))
		s.post(intents, payForm).wantReplayOf(first)
	}
	s.wantNet(2500)
}

func TestIdempotency_StoresServerErrors(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for key, form := range map[string]string{"paid": payForm + "&metadata[order]=1", "declined": declineForm} {
		s.failNext("error_500_with_effect")
		first := s.withKey(key).post(intents, form).want(500, fields{"error.type": "api_error"})
		s.withKey(key).post(intents, form).wantReplayOf(first)
	}
	s.get("/v1/charges").want(200, fields{"data.#": 2})
	s.get("/v1/events?type=payment_intent.succeeded").want(200, fields{
		"data.0.request.idempotency_key":    "paid",
		"data.0.data.object.metadata.order": "1",
	})
	s.wantNet(2500)

	// Retrying with a new key charges again.
	s.withKey("new").create(payForm)
	s.wantNet(5000)
}

func TestIdempotency_ExecutesConcurrentDuplicatesOnce(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	statuses := concurrently(40, func(int) response { return s.withKey("k").post(intents, payForm) })
	require.Equal(t, 40, statuses[200]+statuses[409])
	s.get(intents).want(200, fields{"data.#": 1})
	s.wantNet(2500)
}

func TestIdempotency_LocksKeyAndObjectDuringRequest(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{LockWait: time.Millisecond})
	pi, keyed := s.post(intents, payForm), s.withKey("k")
	form := "amount=100&charge=" + pi.str("latest_charge")
	resume := s.inject(stripesim.FaultRule{
		Kind: "slow_inside", Count: 1, DelayMS: 600_000, Match: stripesim.FaultMatch{Key: "k"},
	})
	done := make(chan response, 1)
	go func() { done <- keyed.post(refunds, form) }()
	require.Eventually(t, func() bool { return s.post(intents+"/"+pi.id(), "description=x").status == 429 },
		time.Minute, 5*time.Millisecond)

	keyed.post(refunds, form).wantInvalid(409, "idempotency_key_in_use", "", "another in-progress request")
	keyed.post(refunds, form+"&reason=duplicate").want(400, keyReused)
	locked := s.withKey("other").post(refunds, form).wantInvalid(429, "lock_timeout", "", "cannot be accessed")
	require.Empty(t, locked.header.Get("Stripe-Should-Retry"))

	// Reads and other objects are not blocked.
	s.intent(pi.id()).want(200, nil)
	s.cancel(s.create(createForm), "").want(200, nil)

	resume()
	first := (<-done).want(200, nil)
	keyed.post(refunds, form).wantReplayOf(first)
	s.withKey("other").post(refunds, form).want(200, nil)
	s.wantNet(2300)
}

func TestIdempotency_ReportsMissingObjectBeforeComparingKey(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.create(createForm)
	s = s.withKey("k")
	first := s.post(intents, createForm)

	missing := fields{"error.code": "resource_missing"}
	s.post(refunds, "payment_intent=pi_x").want(404, missing)
	s.post(refunds, "charge=ch_x").want(404, missing)
	s.post(intents+"/pi_x", "metadata[a]=b").want(404, missing)
	s.post(intents, createForm+"&customer=cus_x").want(400, missing)
	s.confirm(id, "payment_method=pm_x").want(400, missing)
	s.confirm(id, "confirmation_token=ctoken_x").want(404, missing)
	s.post(intents, createForm).wantReplayOf(first)
}

func TestIdempotency_RefundAndUpdateCannotShareKey(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.create(payForm)
	refund := func(key string) response { return s.withKey(key).post(refunds, "amount=100&payment_intent="+id) }
	update := func(key string) response { return s.withKey(key).post(intents+"/"+id, "metadata[a]="+key) }

	update("updated").want(200, nil)
	refund("updated").want(400, keyReused)

	s.failNext("error_500_without_effect")
	refund("failed").want(500, nil)
	update("failed").want(400, keyReused)

	s.intent(id).want(200, fields{"metadata.a": "updated"})
	s.wantNet(2500)
}

func TestIdempotency_StoresAndMarksOnlyExecutionErrors(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	unpaid := s.create(createForm)
	for _, tc := range []struct {
		path, form string
		status     int
		executed   bool
	}{
		{intents, declineForm, 402, true},
		{intents, "amount=49&currency=usd", 400, true},
		{refunds, "payment_intent=" + unpaid, 400, true},
		{intents, "amount=x&currency=usd", 400, false},
		{refunds, "payment_intent=pi_x", 404, false},
	} {
		want := map[bool]string{true: "false"}[tc.executed]
		for _, replayed := range []bool{false, tc.executed} {
			r := s.withKey(tc.form).post(tc.path, tc.form).want(tc.status, nil)
			require.Equal(t, want, r.header.Get("Stripe-Should-Retry"), tc.form)
			require.Equal(t, replayed, r.replayed(), tc.form)
		}
	}
}
