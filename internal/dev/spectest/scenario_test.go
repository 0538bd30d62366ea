package spectest

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	intentForm = "amount=2500&currency=usd&payment_method_types[0]=card"
	payWith    = intentForm + "&confirm=true&payment_method="
)

// recordedExchanges runs a scenario that exercises every endpoint and event type, and the common errors.
func recordedExchanges(t *testing.T) []exchange {
	r := newRecorder(t)

	r.post("/v1/webhook_endpoints",
		"url=http://127.0.0.1:9/none&enabled_events[0]=payment_intent.succeeded&description=d&metadata[a]=b")

	endpoint := r.post("/v1/webhook_endpoints",
		"url=http://127.0.0.1:9/none&enabled_events[0]=charge.succeeded&api_version=2023-10-16")
	r.post("/v1/webhook_endpoints/"+id(endpoint), "disabled=true")
	r.get("/v1/webhook_endpoints/" + id(endpoint))
	r.get("/v1/webhook_endpoints")
	r.delete("/v1/webhook_endpoints/" + id(endpoint))

	r.intents()
	r.get("/v1/events?limit=100") // the final listing does not reach back this far
	r.inquiry()
	r.refunds()
	r.customers()
	r.tokens()
	r.setupIntents()
	r.errors()
	r.transfersAndInvoiceItems()

	for _, path := range []string{"/v1/balance", "/v1/events?limit=100", "/v1/payment_intents?limit=100",
		"/v1/charges?limit=100&expand[]=data.payment_intent", "/v1/account",
		"/v1/refunds", "/v1/disputes", "/v1/payment_intents/search?query=status:'succeeded'&limit=2"} {
		r.get(path)
	}
	events := r.get("/v1/events?limit=5")["data"].([]any)
	r.get("/v1/events/" + id(events[0].(map[string]any)))
	return r.exchanges
}

func (r *recorder) intents() {
	pi := r.post("/v1/payment_intents", intentForm+"&metadata[order_id]=ord_1&description=Order"+
		"&receipt_email=a@example.com&shipping[name]=Ada&shipping[address][line1]=1+Street"+
		"&statement_descriptor_suffix=ORDER&setup_future_usage=off_session")
	r.post("/v1/payment_intents/"+id(pi), "metadata[x]=y&amount=2600")
	r.post("/v1/payment_intents/"+id(pi)+"/confirm", "payment_method=pm_card_visa_chargeDeclined")

	paid := r.post("/v1/payment_intents/"+id(pi)+"/confirm",
		"payment_method=pm_card_visa&return_url=https://shop.example/r")
	r.get("/v1/payment_intents/" + id(pi) + "?expand[]=latest_charge.balance_transaction&expand[]=payment_method")
	charge := r.get("/v1/charges/" + paid["latest_charge"].(string) + "?expand[]=payment_intent")
	r.get("/v1/balance_transactions/" + charge["balance_transaction"].(string))
	r.send(publishableKey, http.MethodGet,
		"/v1/payment_intents/"+id(pi)+"?client_secret="+pi["client_secret"].(string), "")

	r.post("/v1/payment_intents", "amount=2500&currency=eur&automatic_payment_methods[enabled]=true"+
		"&automatic_payment_methods[allow_redirects]=never&confirm=true&payment_method=pm_card_mastercard")

	authorized := r.post("/v1/payment_intents",
		intentForm+"&capture_method=manual&confirm=true&payment_method=pm_card_visa")
	r.post("/v1/payment_intents/"+id(authorized)+"/capture", "amount_to_capture=1000")
	authorized = r.post("/v1/payment_intents",
		intentForm+"&capture_method=manual&confirm=true&payment_method=pm_card_visa")
	r.post("/v1/payment_intents/"+id(authorized)+"/cancel", "cancellation_reason=abandoned")
	authorized = r.post("/v1/payment_intents",
		intentForm+"&capture_method=manual&confirm=true&payment_method=pm_card_visa")
	r.advance("168h")
	r.get("/v1/payment_intents/" + id(authorized))

	for _, result := range []string{"approve", "fail"} {
		challenged := r.post("/v1/payment_intents",
			payWith+"pm_card_threeDSecure2Required&return_url=https://shop.example/r")
		r.authenticate(challenged, result)
		r.get("/v1/payment_intents/" + id(challenged))
	}
	r.post("/v1/payment_intents", payWith+"pm_card_threeDSecure2Required&use_stripe_sdk=true")
	r.post("/v1/payment_intents", payWith+"pm_card_threeDSecure2Required&error_on_requires_action=true")
	r.post("/v1/payment_intents", payWith+"pm_card_threeDSecure2Required&off_session=true")
	r.post("/v1/payment_intents", payWith+"pm_card_createDispute")
	dispute := r.get("/v1/disputes")["data"].([]any)[0].(map[string]any)
	r.get("/v1/disputes/" + id(dispute))
	r.post("/v1/disputes/"+id(dispute)+"/close", "")
}

// inquiry takes a dispute from an inquiry to a chargeback that is won.
func (r *recorder) inquiry() {
	pi := id(r.post("/v1/payment_intents", payWith+"pm_card_visa"))
	for _, status := range []string{"warning_needs_response", "needs_response", "under_review", "won"} {
		r.control("POST", "payment_intents/spec/"+pi+"/dispute", `{"status":"`+status+`"}`)
		r.get("/v1/disputes?payment_intent=" + pi)
	}
}

func (r *recorder) refunds() {
	pi := r.post("/v1/payment_intents", payWith+"pm_card_visa")

	f := r.post("/v1/refunds",
		"payment_intent="+id(pi)+"&amount=500&reason=requested_by_customer&metadata[refund_id]=rf_1")
	r.post("/v1/refunds/"+id(f), "metadata[note]=x")
	r.get("/v1/refunds/" + id(f) + "?expand[]=charge")
	r.post("/v1/refunds", "charge="+pi["latest_charge"].(string))
	r.post("/v1/refunds", "charge="+pi["latest_charge"].(string))

	for _, card := range []string{"pm_card_pendingRefund", "pm_card_refundFail"} {
		delayed := r.post("/v1/refunds", "payment_intent="+id(r.post("/v1/payment_intents", payWith+card)))
		r.advance("1m")
		r.get("/v1/refunds/" + id(delayed))
	}

	pi = r.post("/v1/payment_intents", payWith+"pm_card_pendingRefund")
	canceled := id(r.post("/v1/refunds", "payment_intent="+id(pi)))
	r.control("POST", "refunds/spec/"+canceled, `{"status":"canceled"}`)
	r.get("/v1/refunds/" + canceled)
}

func (r *recorder) customers() {
	c := r.post("/v1/customers", "email=ada@example.com&name=Ada&metadata[a]=b&address[city]=Berlin"+
		"&shipping[name]=Ada&shipping[address][line1]=1")
	r.post("/v1/customers/"+id(c), "phone=1")

	m := r.post("/v1/payment_methods/pm_card_visa/attach", "customer="+id(c))
	r.get("/v1/payment_methods/" + id(m) + "?expand[]=customer")
	r.get("/v1/customers/" + id(c) + "/payment_methods")
	r.get("/v1/customers/" + id(c) + "/payment_methods/" + id(m))
	r.get("/v1/payment_methods?customer=" + id(c))
	r.post("/v1/payment_intents",
		intentForm+"&confirm=true&off_session=true&customer="+id(c)+"&payment_method="+id(m)+"&expand[]=customer")
	r.get("/v1/payment_intents?customer=" + id(c))
	r.post("/v1/payment_methods/"+id(m)+"/detach", "")
	r.get("/v1/customers?email=ada@example.com")
	require.Len(r.t, r.get("/v1/customers/search?query=metadata['a']:'b'")["data"], 1)
	r.get("/v1/customers/" + id(c))
	r.delete("/v1/customers/" + id(c))
	r.get("/v1/customers/" + id(c))
}

func (r *recorder) tokens() {
	t := r.post("/v1/test_helpers/confirmation_tokens", "payment_method=pm_card_visa&return_url=https://shop.example/r")
	r.get("/v1/confirmation_tokens/" + id(t))

	pi := r.post("/v1/payment_intents", intentForm)
	r.post("/v1/payment_intents/"+id(pi)+"/confirm", "confirmation_token="+id(t))
	r.post("/v1/payment_intents", intentForm+"&confirm=true&confirmation_token="+id(t))

	r.send(publishableKey, http.MethodPost, "/v1/payment_methods",
		"type=card&card[number]=4242424242424242&card[exp_month]=12&card[exp_year]=2040&billing_details[name]=Ada")
	t = r.send(publishableKey, http.MethodPost, "/v1/confirmation_tokens",
		"payment_method_data[type]=card&payment_method_data[card][token]=tok_visa")
	r.get("/v1/confirmation_tokens/" + id(t))
}

func (r *recorder) setupIntents() {
	for _, card := range []string{"pm_card_visa", "pm_card_authenticationRequiredOnSetup",
		"pm_card_chargeDeclinedFraudulent"} {
		si := r.post("/v1/setup_intents", "payment_method_types[0]=card&metadata[a]=b")
		si = r.post("/v1/setup_intents/"+id(si)+"/confirm", "payment_method="+card+"&return_url=https://shop.example/r")
		if si["next_action"] != nil {
			r.authenticate(si, "approve")
			r.get("/v1/setup_intents/" + id(si))
			r.post("/v1/setup_intents/"+id(si)+"/confirm", "")
		}
	}
}

func (r *recorder) errors() {
	r.send(http.Header{}, http.MethodGet, "/v1/balance", "")

	for _, form := range []string{"currency=usd", "amount=1&currency=usd", "amount=100000000&currency=usd",
		"amount=100&currency=", intentForm + "&customer=cus_none",
		intentForm + "&description=" + strings.Repeat("d", 1001), intentForm + "&confirm=true&return_url=nowhere"} {
		r.post("/v1/payment_intents", form)
	}
	r.send(publishableKey, http.MethodPost, "/v1/payment_intents", intentForm)
	r.send(publishableKey, http.MethodPost, "/v1/payment_methods",
		"type=card&card[number]=4242424242424241&card[exp_month]=12&card[exp_year]=2040")
	r.send(withIdempotencyKey("once"), http.MethodPost, "/v1/customers", "name=Ada")
	r.send(withIdempotencyKey("once"), http.MethodPost, "/v1/customers", "name=Bob")

	disputed := r.post("/v1/payment_intents", payWith+"pm_card_createDispute")
	r.post("/v1/refunds", "payment_intent="+id(disputed))

	declined := r.post("/v1/payment_intents", intentForm)
	r.post("/v1/payment_intents/"+id(declined)+"/confirm", "payment_method=pm_card_chargeDeclinedIncorrectCvc")
	r.causeLockTimeout(id(declined))
	r.get("/v1/unknown")
	r.post("/v1/payment_intents", "amount=25.00&currency=usd")
	r.post("/v1/payment_intents", "amount=2500&currency=usd&confirm=true&payment_method=pm_card_visa")
	r.post("/v1/payment_intents", intentForm+"&bogus=1")
	r.get("/v1/payment_intents/pi_none")

	for _, card := range []string{"pm_card_visa_chargeDeclinedInsufficientFunds",
		"pm_card_chargeDeclinedExpiredCard", "pm_card_chargeDeclinedProcessingError"} {
		r.post("/v1/payment_intents", payWith+card)
	}

	unpaid := r.post("/v1/payment_intents", intentForm)

	for _, action := range []string{"/capture", "/confirm", "/cancel", "/cancel"} {
		r.post("/v1/payment_intents/"+id(unpaid)+action, "")
	}

	saved := r.post("/v1/setup_intents", "confirm=true&payment_method=pm_card_visa")
	r.post("/v1/setup_intents/"+id(saved)+"/confirm", "")

	ct := r.post("/v1/test_helpers/confirmation_tokens", "payment_method=pm_card_visa")

	for range 2 {
		r.post("/v1/payment_intents", intentForm+"&confirm=true&confirmation_token="+id(ct))
	}

	for _, kind := range []string{"rate_limit", "unavailable", "conflict", "error_500_without_effect"} {
		r.control("POST", "faults", `{"kind":"`+kind+`","count":1}`)
		r.post("/v1/payment_intents", intentForm)
	}
}

func (r *recorder) transfersAndInvoiceItems() {
	r.get("/v1/events?limit=100") // before the following events push older ones off the page
	r.post("/v1/payment_intents", "amount=90000&currency=usd&payment_method_types[0]=card&confirm=true&"+
		"payment_method=pm_card_bypassPending")
	transfer := r.post("/v1/transfers",
		"amount=500&currency=usd&destination=acct_1&transfer_group=g&description=d&metadata[a]=b")
	r.get("/v1/transfers/" + id(transfer))
	r.get("/v1/transfers?destination=acct_1&transfer_group=g&created[gte]=1")

	customer := id(r.post("/v1/customers", ""))
	item := r.post("/v1/invoiceitems", "amount=500&currency=usd&description=d&metadata[a]=b&customer="+customer)
	r.get("/v1/invoiceitems/" + id(item))
	r.get("/v1/invoiceitems?created[gte]=1&customer=" + customer)
}

type event struct {
	Type string
	Data struct{ Object map[string]any }
}

func recordedEvents(t *testing.T) (events []event) {
	for _, x := range recordedExchanges(t) {
		if x.Path == "/v1/events" {
			var list struct{ Data []event }
			require.NoError(t, json.Unmarshal(x.Body, &list))
			events = append(events, list.Data...)
		}
	}
	return events
}

// simulatorSource returns the code in which the coverage tests find routes and event types.
func simulatorSource(t *testing.T) string {
	t.Helper()
	files, err := filepath.Glob("../../../once/stripesim/*.go")
	require.NoError(t, err)
	var all strings.Builder
	for _, f := range files {
		if !strings.HasSuffix(f, "_test.go") {
			text, err := os.ReadFile(f)
			require.NoError(t, err)
			all.Write(text)
		}
	}
	return all.String()
}

func TestScenario_CoversEveryEndpoint(t *testing.T) {
	t.Parallel()
	routes := regexp.MustCompile(`"(GET|POST|DELETE)", "(/v1/[^"]+)"`).FindAllStringSubmatch(simulatorSource(t), -1)
	require.Greater(t, len(routes), 40)
	parameter := regexp.MustCompile(`\\\{\w+\\\}`)
	exchanges := recordedExchanges(t)
	for _, r := range routes {
		pattern := regexp.MustCompile("^" + parameter.ReplaceAllString(regexp.QuoteMeta(r[2]), `[^/]+`) + "$")
		covered := false
		for _, x := range exchanges {
			covered = covered || x.Method == r[1] && x.Status == 200 && pattern.MatchString(x.Path)
		}
		require.True(t, covered, "%s %s never returned 200", r[1], r[2])
	}
}

func TestScenario_CoversEveryEvent(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, e := range recordedEvents(t) {
		seen[e.Type] = true
	}

	kinds := regexp.MustCompile(`\.emit\("([a-z_.]+)"`).FindAllStringSubmatch(simulatorSource(t), -1)
	require.Greater(t, len(kinds), 20)
	for _, k := range kinds {
		require.True(t, seen[k[1]], "%s is never emitted", k[1])
	}
}

func TestScenario_CoversErrorTypesAndCodes(t *testing.T) {
	t.Parallel()
	types, codes := map[string]bool{}, map[string]bool{}
	for _, x := range recordedExchanges(t) {
		var body struct{ Error struct{ Type, Code string } }
		require.NoError(t, json.Unmarshal(x.Body, &body))
		if x.Status >= 300 {
			types[body.Error.Type], codes[body.Error.Code] = true, true
		}
	}
	require.Equal(t, map[string]bool{"api_error": true, "card_error": true, "idempotency_error": true,
		"invalid_request_error": true}, types)
	for _, code := range []string{"", "parameter_missing", "parameter_unknown", "parameter_invalid_integer",
		"parameter_invalid_empty",
		"parameter_invalid_string_too_long", "resource_missing", "amount_too_small", "amount_too_large",
		"url_invalid", "card_declined", "expired_card",
		"incorrect_cvc", "incorrect_number", "processing_error", "authentication_required",
		"payment_intent_unexpected_state", "setup_intent_unexpected_state",
		"payment_intent_confirmation_token_invalid", "charge_already_refunded", "charge_disputed", "rate_limit",
		"lock_timeout", "idempotency_key_in_use", "secret_key_required"} {
		require.True(t, codes[code], "no response with code %q", code)
	}
}
