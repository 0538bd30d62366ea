package stripesim_test

import (
	"cmp"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

const unexpectedState = "payment_intent_unexpected_state"

func TestPaymentIntent_Transitions(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	actions := []struct{ path, form string }{{"/confirm", visa}, {"/capture", ""}, {"/cancel", ""}, {"", "amount=3000"}}
	for _, tc := range []struct {
		from, form string
		to         [4]string // the status after each action; empty if the action is rejected
	}{
		{"requires_payment_method", createForm, [4]string{"succeeded", "", "canceled", "requires_payment_method"}},
		{"requires_confirmation", createForm + "&" + visa,
			[4]string{"succeeded", "", "canceled", "requires_confirmation"}},
		{"requires_action", challengeForm, [4]string{"succeeded", "", "canceled", "requires_action"}},
		{"requires_capture", authorizeForm, [4]string{"", "succeeded", "canceled", ""}},
		{"succeeded", payForm, [4]string{}},
		{"canceled", createForm, [4]string{}},
	} {
		for i, action := range actions {
			id := s.create(tc.form)
			if tc.from == "canceled" {
				s.cancel(id, "")
			}
			before := s.intent(id).want(200, fields{"status": tc.from})

			path := intents + "/" + id + action.path
			r := s.withKey(id).post(path, action.form)
			s.withKey(id).post(path, action.form).wantReplayOf(r)
			if tc.to[i] != "" {
				r.want(200, fields{"status": tc.to[i]})
				continue
			}
			r.wantInvalid(400, unexpectedState, "", tc.from).want(400, fields{"error.payment_intent": before.at("")})
			require.Equal(t, before.body, s.intent(id).body)
		}
	}
}

func TestPaymentIntent_FreezesPaymentDetailsOncePaid(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	path := intents + "/" + s.create(payForm)
	for _, form := range []string{"currency=eur", visa, "setup_future_usage=off_session", "capture_method=manual"} {
		s.post(path, form).wantInvalid(400, unexpectedState, "", "could not be updated")
	}
	s.post(path, "description=late").want(200, fields{"description": "late"})
	s.post(path, "description=").want(200, fields{"description": nil})
}

func TestPaymentIntent_NeedsPaymentMethodToConfirm(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.create(createForm)
	s.confirm(id, "").wantInvalid(400, unexpectedState, "", "missing a payment method")
	s.post(intents+"/"+id, "amount=3000&"+visa).want(200, fields{"status": "requires_confirmation"})
	s.confirm(id, "").want(200, fields{"amount_received": 3000})
}

func TestPaymentIntent_NeedsReturnURLIfRedirectsAreAllowed(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	const form = "amount=2500&currency=usd&confirm=true&" + visa
	r := s.post(intents, form).wantInvalid(400, "", "", "you must provide a `return_url`")
	s.intent(r.str("error.payment_intent.id")).want(200, nil) // the failed request still created it
	s.wantNet(0)

	s.create(form + "&return_url=" + returnURL)
	s.create(form + "&automatic_payment_methods[enabled]=true&automatic_payment_methods[allow_redirects]=never")
}

func TestPaymentIntent_CancelsAfterTooManyConfirmations(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{}.With(stripesim.Limits{MaxConfirmations: 2}))
	id := s.create(createForm)
	for range 2 {
		s.confirm(id, "payment_method=pm_card_visa_chargeDeclined").want(402, nil)
	}
	s.confirm(id, visa).want(200, fields{"status": "canceled"})
	s.wantNet(0)
}

func TestPaymentIntent_ConfirmAndCancelRaceHasOneWinner(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{LockWait: time.Minute})
	for range 20 {
		id := s.create(createForm)
		require.Equal(t, map[int]int{200: 1, 400: 1}, concurrently(2, func(i int) response {
			if i == 0 {
				return s.cancel(id, "")
			}
			return s.confirm(id, visa)
		}))
	}
}

func TestAuthorization_PartialCaptureReleasesRemainder(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.post(intents, authorizeForm).want(200, fields{"amount_capturable": 2500, "amount_received": 0}).id()
	tooMuch := s.withKey("k").capture(id, "amount_to_capture=2501")
	tooMuch.wantInvalid(400, "amount_too_large", "amount_to_capture", "$25.00")
	s.withKey("k").capture(id, "amount_to_capture=2501").wantReplayOf(tooMuch)

	s.capture(id, "amount_to_capture=1000").want(200, fields{"amount_capturable": 0, "amount_received": 1000})
	s.wantNet(1000)
	s.get(refunds+"?expand[]=data.balance_transaction&expand[]=data.charge.balance_transaction").want(200, fields{
		"data.0.amount":                                 1500,
		"data.0.status":                                 "succeeded",
		"data.0.balance_transaction.amount":             -1500,
		"data.0.balance_transaction.reporting_category": "partial_capture_reversal",
		"data.0.charge.amount_captured":                 1000,
		"data.0.charge.amount_refunded":                 1500,
		"data.0.charge.refunded":                        false,
		"data.0.charge.balance_transaction.amount":      2500,
	})

	s.post(refunds, "amount=1001&payment_intent="+id).wantInvalid(400, "", "amount", "on charge ($10.00)")
	s.post(refunds, "payment_intent="+id).want(200, fields{"amount": 1000})
	s.wantNet(0)
}

func TestAuthorization_VoidMovesNoMoney(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	pi := s.post(intents, authorizeForm)
	charge := "/v1/charges/" + pi.str("latest_charge")
	s.get(charge).want(200, fields{"paid": true, "captured": false, "amount_captured": 0, "balance_transaction": nil})

	s.cancel(pi.id(), "cancellation_reason=abandoned").
		want(200, fields{"amount_capturable": 0, "cancellation_reason": "abandoned"})
	s.get(charge).want(200, fields{"refunded": true, "amount_refunded": 2500})
	s.get(refunds).want(200, fields{"data.0.amount": 2500, "data.0.reason": nil, "data.0.balance_transaction": nil})
	s.get("/v1/balance").want(200, fields{"pending.0.amount": 0})
	s.wantNet(0)
}

func TestAuthorization_ExpiresAfterSevenDays(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.create(authorizeForm)
	s.advance("167h59m")
	s.intent(id).want(200, fields{"status": "requires_capture"})

	s.advance("1m")
	s.intent(id).want(200, fields{"status": "canceled", "cancellation_reason": "automatic"})
	s.get(refunds).want(200, fields{"data.0.reason": "expired_uncaptured_charge"})
	s.get("/v1/events?type=charge.expired").want(200, fields{"data.0.request.id": nil})
	s.wantNet(0)
}

const challengeURL = "next_action.redirect_to_url.url"

// authenticate submits "approve" or "fail" on an intent's 3D Secure page and returns the redirect's target.
func (s *sim) authenticate(intent response, result string) *url.URL {
	target, err := url.Parse(s.post(intent.str(challengeURL), "result="+result).want(303, nil).header.Get("Location"))
	require.NoError(s.t, err)
	return target
}

func TestThreeDSecure_FirstResultIsFinal(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		form, result, status, code string
		net                        int
	}{
		{challengeForm, "approve", "succeeded", "", 2500},
		{challengeForm + "&capture_method=manual", "approve", "requires_capture", "", 0},
		{challengeForm, "fail", "requires_payment_method", "payment_intent_authentication_failure", 0},
		{challengeForm, "bogus", "requires_payment_method", "payment_intent_authentication_failure", 0},
		{payWith + "pm_card_threeDSecureRequiredChargeDeclined&return_url=" + returnURL,
			"approve", "requires_payment_method", "card_declined", 0},
	} {
		s := start(t, stripesim.Config{})
		pi := s.post(intents, tc.form)
		require.Contains(t, s.get(pi.str(challengeURL)).body, "$25.00")
		s.wantNet(0)

		outcome := "succeeded"
		if tc.code != "" {
			outcome = "failed"
		}
		target := s.authenticate(pi, tc.result)
		require.Equal(t, "shop.example/return", target.Host+target.Path)
		require.Equal(t, url.Values{
			"order":                        {"ord_1"},
			"payment_intent":               {pi.id()},
			"payment_intent_client_secret": {pi.str("client_secret")},
			"redirect_status":              {outcome},
		}, target.Query())

		s.authenticate(pi, "approve")
		s.intent(pi.id()).want(200, fields{"status": tc.status, "last_payment_error.code": cmp.Or(tc.code, absent)})
		s.wantNet(tc.net)
	}
}

func TestThreeDSecure_NeedsClientSecretAndOpenIntent(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	pi := s.post(intents, challengeForm)
	s.get("/_sim/3ds/shop/"+pi.id()+"?s=wrong").want(404, nil)
	s.get("/_sim/3ds/other/"+pi.id()).want(404, nil)
	s.post("/_sim/3ds/shop/"+pi.id(), "result=approve").want(404, nil)

	s.cancel(pi.id(), "").want(200, fields{"next_action": nil})
	s.authenticate(pi, "approve")
	s.intent(pi.id()).want(200, fields{"status": "canceled"})
	s.wantNet(0)
}

func TestThreeDSecure_ManualConfirmationNeedsSecondConfirm(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	pi := s.post(intents, challengeForm+"&confirmation_method=manual")
	s.authenticate(pi, "approve")
	s.intent(pi.id()).want(200, fields{"status": "requires_confirmation"})
	s.wantNet(0)

	s.confirm(pi.id(), "")
	s.wantNet(2500)
}

func TestThreeDSecure_DependsOnCardAndOptions(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for option, declineCode := range map[string]string{
		"&off_session=true":              "authentication_required",
		"&off_session=recurring":         "authentication_required",
		"&error_on_requires_action=true": "authentication_not_handled",
	} {
		s.post(intents, challengeForm+option).
			want(402, fields{"error.code": "authentication_required", "error.decline_code": declineCode})
	}
	s.wantNet(0)

	const request = "&payment_method_options[card][request_three_d_secure]="
	for card, status := range map[string]string{
		"threeDSecureRequired":                            "requires_action",
		"threeDSecureOptional" + request + "any":          "requires_action",
		"threeDSecureOptional" + request + "automatic":    "succeeded",
		"amex_threeDSecureNotSupported" + request + "any": "succeeded",
	} {
		s.post(intents, payWith+"pm_card_"+card).want(200, fields{"status": status, "amount_capturable": 0})
	}
}

func TestPaymentIntent_UpdateClearsLastPaymentError(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.post(intents, declineForm).str("error.payment_intent.id")
	s.intent(id).want(200, fields{"last_payment_error.code": "card_declined"})
	s.post(intents+"/"+id, "metadata[a]=b").want(200, fields{"last_payment_error": nil})
	s.cancel(id, "").want(200, fields{"status": "canceled"})
}
