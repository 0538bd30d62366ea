package stripesim_test

import (
	"cmp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

// route is a valid request to an endpoint. Names in braces in its forms refer to fixtures.
type route struct {
	method, path string
	fixture      string // replaces {id} in the path
	form         string
	object       string // the response's "object" field
	noun         string // as in "No such <noun>"
	publicForm   string // parameters for a publishable key; empty if the endpoint needs a secret key
}

var routes = []route{
	{"POST", "/v1/payment_intents", "", "amount=2500&currency=usd", "payment_intent", "", ""},
	{"GET", "/v1/payment_intents", "", "limit=3", "list", "", ""},
	{"GET", "/v1/customers/search", "", "query=metadata['a']:'b'", "search_result", "", ""},
	{"GET", "/v1/payment_intents/search", "", "query=currency:'usd'", "search_result", "", ""},
	{"GET", "/v1/payment_intents/{id}", "intent", "", "payment_intent", "payment_intent",
		"client_secret={intent_secret}"},
	{"POST", "/v1/payment_intents/{id}", "intent", "description=d", "payment_intent", "payment_intent", ""},
	{"POST", "/v1/payment_intents/{id}/confirm", "intent", "payment_method=pm_card_visa", "payment_intent",
		"payment_intent", "client_secret={intent_secret}"},
	{"POST", "/v1/payment_intents/{id}/capture", "authorized", "amount_to_capture=100", "payment_intent",
		"payment_intent", ""},
	{"POST", "/v1/payment_intents/{id}/cancel", "intent", "cancellation_reason=abandoned", "payment_intent",
		"payment_intent", ""},
	{"GET", "/v1/charges", "", "payment_intent={paid}", "list", "", ""},
	{"GET", "/v1/charges/{id}", "charge", "", "charge", "charge", ""},
	{"POST", "/v1/refunds", "", "payment_intent={paid}&amount=100", "refund", "", ""},
	{"GET", "/v1/refunds", "", "charge={charge}", "list", "", ""},
	{"GET", "/v1/refunds/{id}", "refund", "", "refund", "refund", ""},
	{"POST", "/v1/refunds/{id}", "refund", "metadata[a]=b", "refund", "refund", ""},
	{"POST", "/v1/payment_methods", "", "type=card&card[token]=tok_visa", "payment_method", "",
		"type=card&card[number]=4242424242424242&card[exp_month]=12&card[exp_year]=2040"},
	{"GET", "/v1/payment_methods", "", "customer={customer}&type=card", "list", "", ""},
	{"GET", "/v1/payment_methods/{id}", "method", "", "payment_method", "PaymentMethod", ""},
	{"POST", "/v1/payment_methods/{id}/attach", "unattached", "customer={customer}", "payment_method",
		"PaymentMethod", ""},
	{"POST", "/v1/payment_methods/{id}/detach", "method", "", "payment_method", "PaymentMethod", ""},
	{"POST", "/v1/confirmation_tokens", "", "payment_method=pm_card_visa", "confirmation_token", "",
		"payment_method_data[type]=card&payment_method_data[card][token]=tok_visa"},
	{"GET", "/v1/confirmation_tokens/{id}", "token", "", "confirmation_token", "confirmation_token",
		"key=pk_test_shop"},
	{"POST", "/v1/test_helpers/confirmation_tokens", "", "payment_method=pm_card_visa", "confirmation_token", "", ""},
	{"POST", "/v1/customers", "", "email=a@example.com", "customer", "", ""},
	{"GET", "/v1/customers", "", "email=ada@example.com", "list", "", ""},
	{"GET", "/v1/customers/{id}", "customer", "", "customer", "customer", ""},
	{"POST", "/v1/customers/{id}", "customer", "name=Ada", "customer", "customer", ""},
	{"DELETE", "/v1/customers/{id}", "customer", "", "customer", "customer", ""},
	{"GET", "/v1/customers/{id}/payment_methods", "customer", "type=card", "list", "customer", ""},
	{"GET", "/v1/customers/{id}/payment_methods/{sub}", "customer", "", "payment_method", "PaymentMethod", ""},
	{"POST", "/v1/transfers", "", "amount=5&currency=usd&destination=acct_a", "transfer", "", ""},
	{"GET", "/v1/transfers", "", "destination=acct_a", "list", "", ""},
	{"GET", "/v1/transfers/{id}", "transfer", "", "transfer", "transfer", ""},
	{"POST", "/v1/invoiceitems", "", "amount=5&currency=usd&customer={customer}", "invoiceitem", "", ""},
	{"GET", "/v1/invoiceitems", "", "customer={customer}", "list", "", ""},
	{"GET", "/v1/invoiceitems/{id}", "item", "", "invoiceitem", "invoiceitem", ""},
	{"POST", "/v1/setup_intents", "", "payment_method_types[]=card", "setup_intent", "", ""},
	{"GET", "/v1/setup_intents/{id}", "setup", "", "setup_intent", "setupintent", "client_secret={setup_secret}"},
	{"POST", "/v1/setup_intents/{id}/confirm", "setup", "payment_method=pm_card_visa", "setup_intent", "setupintent",
		"client_secret={setup_secret}"},
	{"GET", "/v1/disputes", "", "charge={disputed}", "list", "", ""},
	{"GET", "/v1/disputes/{id}", "dispute", "", "dispute", "dispute", ""},
	{"POST", "/v1/disputes/{id}/close", "dispute", "", "dispute", "dispute", ""},
	{"GET", "/v1/events", "", "type=charge.succeeded", "list", "", ""},
	{"GET", "/v1/events/{id}", "event", "", "event", "event", ""},
	{"POST", "/v1/webhook_endpoints", "", "url=http://127.0.0.1:9/x&enabled_events[]=unused", "webhook_endpoint", "",
		""},
	{"GET", "/v1/webhook_endpoints", "", "limit=1", "list", "", ""},
	{"GET", "/v1/webhook_endpoints/{id}", "webhook", "", "webhook_endpoint", "webhook_endpoint", ""},
	{"POST", "/v1/webhook_endpoints/{id}", "webhook", "description=d", "webhook_endpoint", "webhook_endpoint", ""},
	{"DELETE", "/v1/webhook_endpoints/{id}", "webhook", "", "webhook_endpoint", "webhook_endpoint", ""},
	{"GET", "/v1/account", "", "", "account", "", ""},
	{"GET", "/v1/balance", "", "", "balance", "", ""},
	{"GET", "/v1/balance_transactions/{id}", "txn", "", "balance_transaction", "balance_transaction", ""},
}

func (r route) name() string { return r.method + " " + r.path }

func (r route) url(f fixtures) string {
	return strings.NewReplacer("{id}", f[r.fixture], "{sub}", f["method"]).Replace(r.path)
}

// call sends the route's request with extra parameters.
func (r route) call(s *sim, f fixtures, extra string) response {
	return s.do(r.method, r.url(f), f.fill(r.form+"&"+extra))
}

// fixtures maps names to object IDs and client secrets.
type fixtures map[string]string

// fill replaces each {name} in text.
func (f fixtures) fill(text string) string {
	for name, id := range f {
		text = strings.ReplaceAll(text, "{"+name+"}", id)
	}
	return text
}

// seed creates objects of the payment types.
func (s *sim) seed() fixtures {
	f := fixtures{}
	add := func(name, path, form string) response {
		r := s.post(path, f.fill(form))
		f[name] = r.id()
		return r
	}
	add("customer", customers, "email=ada@example.com")
	f["event"] = s.get("/v1/events?limit=1").str("data.0.id")
	add("method", "/v1/payment_methods/pm_card_visa/attach", "customer={customer}")
	add("unattached", "/v1/payment_methods", "type=card&card[token]=tok_visa")
	add("token", tokens, visa)
	f["intent_secret"] = add("intent", intents, createForm).str("client_secret")
	f["charge"] = add("paid", intents, payForm).str("latest_charge")
	f["txn"] = s.get("/v1/charges/" + f["charge"]).str("balance_transaction")
	add("authorized", intents, authorizeForm)
	add("refund", refunds, "payment_intent={paid}&amount=100")
	f["disputed"] = s.post(intents, payWith+"pm_card_createDispute").str("latest_charge")
	f["dispute"] = s.get("/v1/disputes").str("data.0.id")
	f["setup_secret"] = add("setup", "/v1/setup_intents", "").str("client_secret")
	add("webhook", "/v1/webhook_endpoints", "url=http://127.0.0.1:9/x&enabled_events[]=unused")
	return f
}

func forEachRoute(t *testing.T, check func(t *testing.T, s *sim, f fixtures, r route)) {
	for _, r := range routes {
		t.Run(r.name(), func(t *testing.T) {
			s := start(t, stripesim.Config{SearchLag: -1})
			f := s.seed()
			s.post(intents, payWith+"pm_card_bypassPending&amount=100000") // funds the transfers
			f["transfer"] = s.post("/v1/transfers", "amount=5&currency=usd&destination=acct_a").id()
			f["item"] = s.post("/v1/invoiceitems", f.fill("amount=5&currency=usd&customer={customer}")).id()
			check(t, s, f, r)
		})
	}
}

func TestEndpoints_TableIsComplete(t *testing.T) {
	t.Parallel()
	var names []string
	for _, r := range routes {
		names = append(names, r.name())
	}
	require.ElementsMatch(t, stripesim.Routes(), names)
}

func TestEndpoints_ReplayOnlyPOSTs(t *testing.T) {
	t.Parallel()
	forEachRoute(t, func(t *testing.T, s *sim, f fixtures, r route) {
		s = s.withKey("k")
		r.call(s, f, "bogus=1").wantInvalid(400, "parameter_unknown", "bogus", "Received unknown parameter: bogus")
		r.call(s, f, "expand[]=bogus").wantInvalid(400, "", "", "This property cannot be expanded (bogus).")

		first := r.call(s, f, "").want(200, fields{"object": r.object})
		require.False(t, first.replayed())
		require.Equal(t, "k", first.header.Get("Idempotency-Key"))
		if r.object == "list" {
			require.NotEmpty(t, first.want(200, fields{"url": r.url(f)}).list("data"))
		}
		if r.method != "POST" {
			require.False(t, r.call(s, f, "").replayed())
			s.post(intents, createForm).want(200, nil) // the key is still unused
			return
		}

		before := s.snapshot()
		r.call(s, f, "metadata[x]=y").want(400, keyReused)
		r.call(s, f, "").wantReplayOf(first)
		require.Equal(t, before, s.snapshot())
	})
}

func TestEndpoints_EnforceAccess(t *testing.T) {
	t.Parallel()
	forEachRoute(t, func(t *testing.T, s *sim, f fixtures, r route) {
		for _, apiKey := range []string{"", "sk_live_shop", "xk_test_shop"} {
			r.call(s.as(apiKey), f, "").wantInvalid(401, "", "", "")
		}

		other := r.call(s.as("sk_test_other"), f, "")
		for _, id := range f {
			require.NotContains(t, other.body, `"id":"`+id, "leaked to another account")
		}
		if r.fixture != "" {
			require.Equal(t, "resource_missing", other.at("error.code"))

			missing := s.do(r.method, r.url(fixtures{"method": f["method"], r.fixture: "none"}), f.fill(r.form))
			require.Contains(t, missing.want(404, nil).body, "No such "+r.noun)
		}

		browser := s.as("pk_test_shop")
		switch {
		case r.publicForm == "":
			r.call(browser, f, "").wantInvalid(403, "secret_key_required", "", "publishable API key")
		case strings.HasPrefix(r.publicForm, "client_secret"):
			prefix := "client_secret=" + f[r.fixture]
			for _, wrong := range []string{"", "client_secret=", prefix, prefix + "_secret_x"} {
				r.call(browser, f, wrong).want(400,
					fields{"error.param": "client_secret", "error.payment_intent": absent})
			}
			r.call(browser, f, r.publicForm).want(200, nil)
		default:
			browser.do(r.method, r.url(f), r.publicForm).want(200, nil)
		}
	})
}

func TestAuth_ParsesAPIKeys(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for _, header := range []string{"Bearer  sk_test_shop ", "Bearer rk_test_shop", "Basic c2tfdGVzdF9zaG9wOg=="} {
		s.withHeader("Authorization", header).get("/v1/balance").want(200, nil)
	}
	for _, header := range []string{"bearer sk_test_shop", "sk_test_shop", "Basic !!!", "Bearer sk_test_"} {
		r := s.withHeader("Authorization", header).get("/v1/balance").want(401, nil)
		require.Equal(t, `Basic realm="Stripe"`, r.header.Get("WWW-Authenticate"))
	}
	for _, apiKey := range []string{
		"sk_live_shop", "rk_live_shop", "pk_live_shop", "whsec_secret1", "SK_TEST_shop", "sk_test_../x",
		"sk_test_<>", "sk_test_a b", "sk_test_ü", "sk_test_" + strings.Repeat("a", 201),
	} {
		require.NotContains(t, s.as(apiKey).get("/v1/balance").want(401, nil).body, apiKey)
	}

	// Only a publishable key may be a parameter, which is how Stripe.js sends it.
	anonymous := s.withHeader("Authorization", "")
	anonymous.get("/v1/balance?key=sk_test_shop").want(401, nil)
	anonymous.post(customers, "key=pk_test_shop").want(403, nil)
}

func TestAuth_HidesPrivateFieldsFromBrowsers(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	pi, browser := s.post(intents, createForm), s.as("pk_test_shop")
	secret := "client_secret=" + pi.str("client_secret")
	read := browser.get(intents + "/" + pi.id() + "?" + secret)
	declined := browser.confirm(pi.id(), secret+"&payment_method=pm_card_visa_chargeDeclined")

	for _, name := range []string{"metadata", "customer", "latest_charge", "amount_received"} {
		read.want(200, fields{"id": pi.id(), name: absent})
		declined.want(402, fields{"error.payment_intent.id": pi.id(), "error.payment_intent." + name: absent})
	}
}

func TestHeaders_MatchStripe(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	header := s.get("/v1/balance").header
	require.Regexp(t, "^req_[0-9A-Za-z]{14}$", header.Get("Request-Id"))
	require.Equal(t, "application/json", header.Get("Content-Type"))
	require.Equal(t, "no-cache, no-store", header.Get("Cache-Control"))
	require.Equal(t, "*", header.Get("Access-Control-Allow-Origin"))

	preflight := s.do("OPTIONS", "/v1/payment_methods", "").want(200, nil)
	require.Contains(t, preflight.header.Get("Access-Control-Allow-Headers"), "Authorization")

	for _, version := range []string{"", "2019-12-03", "2031-01-29.maple", "2023-10-16; custom_beta=v1"} {
		r := s.withHeader("Stripe-Version", version).get("/v1/balance").want(200, nil)
		require.Equal(t, cmp.Or(version, "2023-10-16"), r.header.Get("Stripe-Version"))
	}
	for _, version := range []string{"latest", "2023-13-45", "2023-10-16."} {
		s.withHeader("Stripe-Version", version).get("/v1/balance").wantInvalid(400, "", "", "API version")
	}
}
