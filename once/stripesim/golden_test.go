package stripesim_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

var (
	invoicePrefix = regexp.MustCompile(`"invoice_prefix":"[0-9A-Z]{8}"`)
	clientSecret  = regexp.MustCompile(`_secret_[0-9A-Za-z]+`)
	objectID      = regexp.MustCompile(`(ctoken|pi|ch|pm|cus|re|du|seti|evt|we|txn|req)_[0-9A-Za-z]{14,}`)
)

// newNormalizer returns a function that removes random values from a body. It numbers IDs in order of appearance.
func newNormalizer(origin string) func(body string) string {
	aliases, counts := map[string]string{}, map[string]int{}
	return func(body string) string {
		body = strings.ReplaceAll(body, origin, "http://sim")
		body = invoicePrefix.ReplaceAllString(body, `"invoice_prefix":"PREFIX"`)
		body = clientSecret.ReplaceAllString(body, "_secret")
		return objectID.ReplaceAllStringFunc(body, func(id string) string {
			if aliases[id] == "" {
				prefix, _, _ := strings.Cut(id, "_")
				counts[prefix]++
				aliases[id] = fmt.Sprintf("%s_%d", prefix, counts[prefix])
			}
			return aliases[id]
		})
	}
}

func TestResponses_MatchGoldenFiles(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{SearchLag: -1})
	s.now.Store(time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC).Unix())
	normalize := newNormalizer(s.web.URL)
	var last response
	compared := 0
	golden := func(name string) {
		t.Helper()
		want, err := os.ReadFile("testdata/bodies/" + name + ".json")
		require.NoError(t, err)
		require.JSONEq(t, string(want), normalize(last.body), name)
		compared++
	}

	last = s.post("/v1/customers", "email=ada@example.com&name=Ada&phone=1&description=First&metadata[a]=b"+
		"&address[line1]=1+Street&address[city]=Berlin&address[country]=DE&shipping[name]=Ada"+
		"&shipping[address][line1]=1+Street")
	customer := last.id()
	golden("customer")

	last = s.post(intents, createForm+"&description=Order+1&metadata[order_id]=1&receipt_email=a@example.com"+
		"&statement_descriptor_suffix=ORDER&customer="+customer+"&shipping[name]=Ada&shipping[phone]=2"+
		"&shipping[carrier]=Post&shipping[tracking_number]=T1&shipping[address][line1]=1"+
		"&shipping[address][postal_code]=10115")
	intent := last.id()
	golden("payment_intent")

	last = s.confirm(intent, "payment_method=pm_card_visa_chargeDeclinedInsufficientFunds")
	golden("decline")

	last = s.confirm(intent, "payment_method=pm_card_visa&return_url=https://shop.example/r")
	golden("payment_intent-paid")
	charge := last.str("latest_charge")

	last = s.get("/v1/charges/" + charge)
	golden("charge")
	txn := last.str("balance_transaction")

	last = s.get("/v1/balance_transactions/" + txn)
	golden("balance_transaction")

	last = s.get("/v1/payment_methods/" + s.get("/v1/payment_intents/"+intent).str("payment_method"))
	golden("payment_method")

	last = s.post("/v1/refunds", "charge="+charge+"&amount=500&reason=requested_by_customer&metadata[refund_id]=r1")
	golden("refund")

	last = s.get("/v1/charges?customer=" + customer + "&limit=1&starting_after=" + charge)
	golden("charges-failed")

	last = s.post(intents, "amount=2500&currency=usd&confirm=true&payment_method=pm_card_threeDSecure2Required"+
		"&return_url=https://shop.example/r")
	golden("payment_intent-requires-action")
	s.authenticate(last, "fail")
	last = s.as("pk_test_shop").get(intents + "/" + last.id() + "?client_secret=" + last.str("client_secret"))
	golden("payment_intent-client-authentication-failed")

	last = s.post(intents, payWith+"pm_card_threeDSecure2Required")
	last.body = toJSON(t, last.at("next_action"))
	golden("next_action-use-stripe-sdk")

	last = s.post("/v1/test_helpers/confirmation_tokens", "payment_method=pm_card_amex"+
		"&return_url=https://shop.example/r&setup_future_usage=off_session&shipping[name]=Ada"+
		"&shipping[address][line1]=1")
	golden("confirmation_token")

	s.post(intents, payWith+"pm_card_createDispute")
	last = s.get("/v1/disputes")
	golden("disputes")

	last = s.post("/v1/setup_intents",
		"confirm=true&payment_method=pm_card_visa&customer="+customer+"&description=Save&metadata[a]=b")
	golden("setup_intent")

	last = s.post("/v1/setup_intents", "confirm=true&payment_method=pm_card_chargeDeclinedExpiredCard")
	last.body = toJSON(t, fields{"setup_intent": last.at("error.setup_intent.status"), "code": last.at("error.code"),
		"param": last.at("error.param"), "type": last.at("error.type"), "decline_code": last.at("error.decline_code")})
	golden("setup_intent-declined")

	s.withKey("op:7").post(customers, "email=e@example.com")
	last = s.get("/v1/events?limit=1")
	golden("events")

	last = s.post("/v1/webhook_endpoints", "url=https://shop.example/hook&enabled_events[]=charge.succeeded"+
		"&enabled_events[]=charge.failed&description=Hook&metadata[a]=b&api_version=2023-10-16")
	secret := last.str("secret")
	require.Regexp(t, "^whsec_[0-9A-Za-z]{32}$", secret)
	last.body = strings.Replace(last.body, secret, "whsec", 1)
	golden("webhook_endpoint-new")
	last = s.get("/v1/webhook_endpoints/" + last.id())
	golden("webhook_endpoint-retrieved")

	last = s.get("/v1/balance")
	golden("balance")

	last = s.get("/v1/payment_intents/search?limit=1&query=status:%27canceled%27")
	golden("search")

	last = s.delete(customers + "/" + customer)
	golden("customer-deleted")

	last = s.get("/v1/nonsense")
	golden("error")
	files, err := os.ReadDir("testdata/bodies")
	require.NoError(t, err)
	require.Len(t, files, compared)
}
