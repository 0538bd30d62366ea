package stripesim_test

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

const cardForm = "type=card&card[exp_month]=12&card[exp_year]=40&card[cvc]=987&card[number]="

// payWithCard pays with a test card three times: by PaymentMethod name, by ConfirmationToken and by number.
func (s *sim) payWithCard(name, number string) []response {
	token := s.post(tokens, "payment_method=pm_card_"+name).id()
	method := s.as("pk_test_shop").post("/v1/payment_methods", cardForm+number).id()
	return []response{
		s.post(intents, payWith+"pm_card_"+name),
		s.post(intents, createForm+"&confirm=true&confirmation_token="+token),
		s.post(intents, payWith+method),
	}
}

// The cards are from https://docs.stripe.com/testing.
func TestCards_Succeed(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for _, tc := range []struct{ name, number, brand, funding string }{
		{"visa", "4242424242424242", "visa", "credit"},
		{"visa_debit", "4000056655665556", "visa", "debit"},
		{"mastercard", "5555555555554444", "mastercard", "credit"},
		{"mastercard_debit", "5200828282828210", "mastercard", "debit"},
		{"amex", "378282246310005", "amex", "credit"},
		{"discover", "6011111111111117", "discover", "credit"},
		{"diners", "3056930009020004", "diners", "credit"},
		{"jcb", "3566002020360505", "jcb", "credit"},
		{"unionpay", "6200000000000005", "unionpay", "credit"},
		{"bypassPending", "4000000000000077", "visa", "credit"},
		{"createDispute", "4000000000000259", "visa", "credit"},
		{"pendingRefund", "4000000000007726", "visa", "credit"},
		{"refundFail", "4000000000005126", "visa", "credit"},
		{"threeDSecureOptional", "4000000000003055", "visa", "credit"},
	} {
		for _, r := range s.payWithCard(tc.name, tc.number) {
			r.want(200, fields{"status": "succeeded", "amount_received": 2500})
			s.get("/v1/charges/"+r.str("latest_charge")).want(200, fields{
				"captured":                            true,
				"payment_method_details.card.brand":   tc.brand,
				"payment_method_details.card.funding": tc.funding,
				"payment_method_details.card.last4":   tc.number[len(tc.number)-4:],
			})
		}
	}
}

func TestCards_Decline(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for _, tc := range []struct{ name, number, code, declineCode, advice, param, message string }{
		{"visa_chargeDeclined", "4000000000000002", "card_declined", "generic_decline", "try_again_later", "",
			"Your card was declined."},
		{"visa_chargeDeclinedInsufficientFunds", "4000000000009995", "card_declined", "insufficient_funds",
			"try_again_later", "", "Your card has insufficient funds."},
		{"visa_chargeDeclinedLostCard", "4000000000009987", "card_declined", "lost_card", "do_not_try_again", "",
			"Your card was declined."},
		{"visa_chargeDeclinedStolenCard", "4000000000009979", "card_declined", "stolen_card", "do_not_try_again", "",
			"Your card was declined."},
		{"chargeDeclinedExpiredCard", "4000000000000069", "expired_card", "expired_card", "confirm_card_data",
			"exp_month", "Your card has expired."},
		{"chargeDeclinedIncorrectCvc", "4000000000000127", "incorrect_cvc", "incorrect_cvc", "confirm_card_data",
			"cvc", "Your card's security code is incorrect."},
		{"chargeDeclinedProcessingError", "4000000000000119", "processing_error", "processing_error",
			"try_again_later", "", "An error occurred while processing your card. Try again in a little bit."},
		{"chargeDeclinedFraudulent", "4100000000000019", "card_declined", "fraudulent", "", "",
			"Your card was declined."},
		{"visa_chargeDeclinedVelocityLimitExceeded", "4000000000006975", "card_declined", "card_velocity_exceeded",
			"", "", "Your card was declined for making repeated attempts too frequently or exceeding its amount " +
				"limit."},
		{"chargeCustomerFail", "4000000000000341", "card_declined", "generic_decline", "try_again_later", "",
			"Your card was declined."},
	} {
		for _, r := range s.payWithCard(tc.name, tc.number) {
			r.want(402, fields{
				"error.type":                  "card_error",
				"error.code":                  tc.code,
				"error.decline_code":          tc.declineCode,
				"error.advice_code":           cmp.Or(tc.advice, absent),
				"error.param":                 cmp.Or(tc.param, absent),
				"error.message":               tc.message,
				"error.payment_intent.status": "requires_payment_method",
			})
			s.get("/v1/charges/"+r.str("error.charge")).
				want(200, fields{"paid": false, "failure_code": tc.code, "balance_transaction": nil})
		}
	}
	s.wantNet(0)
}

func TestCards_ValidateDetails(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	const valid = cardForm + "4242+4242-4242+4242"
	browser := s.as("pk_test_shop")
	browser.post("/v1/payment_methods", valid).want(200, fields{"card.exp_year": 2040})

	for override, code := range map[string]string{
		"&card[number]=4242424242424241": "incorrect_number",
		"&card[number]=4242":             "incorrect_number",
		"&card[number]=4111111111111111": "card_declined", // not a test card
		"&card[exp_month]=13":            "invalid_expiry_month",
		"&card[exp_year]=2020":           "invalid_expiry_year",
		"&card[exp_year]=3000":           "invalid_expiry_year",
		"&card[cvc]=12":                  "invalid_cvc",
		"&card[cvc]=12a":                 "invalid_cvc",
	} {
		browser.post("/v1/payment_methods", valid+override).want(402, fields{"error.code": code})
	}
}

func TestPaymentMethod_IsReusableOnlyByItsCustomer(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	f := s.seed()
	f["other"] = s.post(customers, "").id()
	pay := func(method string) response { return s.post(intents, payWith+f.fill(method)) }
	post := func(path, form string) response { return s.post("/v1/payment_methods/"+f.fill(path), f.fill(form)) }

	pay("{method}").want(400, nil)
	pay("{method}&customer={other}").want(400, nil)
	post("{method}/attach", "customer={other}").want(400, nil)
	for range 2 {
		pay("{method}&customer={customer}").want(200, nil)
	}

	post("{method}/detach", "").want(200, nil)
	post("{method}/detach", "").want(400, nil)
	pay("{method}&customer={customer}").want(400, nil)

	pay("{unattached}").want(200, nil)
	require.Contains(t, pay("{unattached}").want(400, nil).body, "was previously used")
	post("{unattached}/attach", "customer={other}").want(400, nil)
}

func TestPaymentMethod_IsSpentByDeclineUnlessAttached(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	newMethod := func() string {
		return s.post("/v1/payment_methods", "type=card&card[token]=tok_chargeCustomerFail").id()
	}
	unattached, attached, customer := newMethod(), newMethod(), "customer="+s.post(customers, "").id()
	s.post("/v1/payment_methods/"+attached+"/attach", customer).want(200, nil)

	s.post(intents, payWith+unattached).want(402, nil)
	s.post(intents, payWith+unattached).wantInvalid(400, "", "", "was previously used")
	for range 2 {
		s.post(intents, payWith+attached+"&"+customer).want(402, nil)
	}
}

func TestCustomer_DeleteDetachesPaymentMethods(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	created := s.withKey("k").post(customers, visa)
	path := customers + "/" + created.id()
	method := s.get(path + "/payment_methods").str("data.0.id")

	s.delete(path).want(200, nil)
	s.delete(path).want(404, nil)
	s.get(path).want(200, fields{"deleted": true})
	s.get(customers).want(200, fields{"data.#": 0})
	s.get("/v1/payment_methods/"+method).want(200, fields{"customer": nil})
	s.post(intents, payWith+method).want(400, nil)
	s.withKey("k").post(customers, visa).wantReplayOf(created)
}

func TestConfirmationToken_IsSingleUseAndExpires(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	const code = "payment_intent_confirmation_token_invalid"
	pay := func(token string) response { return s.confirm(s.create(createForm), "confirmation_token="+token) }
	first, second := s.post(tokens, visa).id(), s.post(tokens, visa).id()

	s.advance("11h59m")
	pay(first).want(200, nil)
	pay(first).wantInvalid(400, code, "", "")
	s.advance("1m")
	pay(second).wantInvalid(400, code, "", "")
	s.wantNet(2500)
}

func TestConfirmationToken_MustMatchPaymentIntent(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	const manual, save = "&capture_method=manual", "&setup_future_usage=off_session"
	for _, tc := range []struct{ token, intent, rejected string }{
		{"&client_context[capture_method]=automatic", manual, "capture_method"},
		{"&client_context[capture_method]=manual", "", "capture_method"},
		{"&client_context[capture_method]=manual", manual, ""},
		{"&client_context[capture_method]=automatic_async", "", ""},
		{"", manual, ""}, // not created by Elements
		{save, "", "setup_future_usage"},
		{"", save, "setup_future_usage"},
		{save, save, ""},
	} {
		r := s.confirm(s.create(createForm+tc.intent), "confirmation_token="+s.post(tokens, visa+tc.token).id())
		if tc.rejected == "" {
			r.want(200, nil)
		} else {
			r.wantInvalid(400, "", tc.rejected, "does not match")
		}
	}
}

func TestConfirmationToken_SuppliesDefaults(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	details := func(name string) string {
		return "&return_url=https://" + name + "&shipping[address][line1]=1&shipping[name]=" + name
	}
	for want, override := range map[string]string{"token": "", "request": details("request")} {
		token := s.post(tokens, "payment_method=pm_card_threeDSecure2Required&use_stripe_sdk=false"+details("token"))
		s.post(intents, createForm+"&confirm=true&confirmation_token="+token.id()+override).
			want(200, fields{"shipping.name": want, "next_action.redirect_to_url.return_url": "https://" + want})
	}
}

func TestSavedCard_SkipsAuthenticationOffSession(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	customer := "&customer=" + s.post(customers, "").id()
	for path, form := range map[string]string{
		"/v1/setup_intents": "confirm=true",
		intents:             createForm + "&confirm=true&setup_future_usage=off_session",
	} {
		r := s.post(path, form+customer+"&payment_method=pm_card_authenticationRequiredOnSetup&return_url="+returnURL)
		s.authenticate(r, "approve")
		method := s.get(path+"/"+r.id()).want(200, fields{"status": "succeeded"}).str("payment_method")

		s.post(intents, payWith+method+customer+"&off_session=true").want(200, fields{"status": "succeeded"})
		s.post(intents, payWith+method+customer).want(200, fields{"status": "requires_action"})
	}
}

func TestSetupIntent_Transitions(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	path := "/v1/setup_intents/" + s.post("/v1/setup_intents", "").id()
	confirm := func(card string) response { return s.post(path+"/confirm", "payment_method=pm_card_"+card) }

	s.post(path+"/confirm", "").wantInvalid(400, "setup_intent_unexpected_state", "", "missing a payment method")
	confirm("visa_chargeDeclined").want(402, fields{"error.setup_intent.status": "requires_payment_method"})
	s.authenticate(confirm("threeDSecure2Required&return_url="+returnURL), "fail")
	s.get(path).want(200, fields{"last_setup_error.code": "setup_intent_authentication_failure"})

	confirm("chargeCustomerFail").want(200, fields{"status": "succeeded"}) // declines only when charged
	confirm("visa").wantInvalid(400, "setup_intent_unexpected_state", "", "succeeded")
}
