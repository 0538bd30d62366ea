package stripesim_test

import (
	"fmt"
	"net"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

func TestParams_InvalidRequestsHaveNoEffect(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	const (
		create  = "POST " + intents
		update  = create + "/{intent}"
		confirm = update + "/confirm"
		capture = create + "/{authorized}/capture"
		refund  = "POST " + refunds

		missing  = "parameter_missing"
		integer  = "parameter_invalid_integer"
		tooLong  = "parameter_invalid_string_too_long"
		notFound = "resource_missing"
	)
	f := s.seed()
	before := s.snapshot()
	s = s.withKey("k")

	for _, tc := range []struct {
		request, form     string
		status            int
		code, param, text string
	}{
		{"PUT " + intents, "", 404, "", "", "Unrecognized request URL (PUT: /v1/payment_intents)"},
		{create + "/pi_none", "", 404, notFound, "id", "No such payment_intent: 'pi_none'"},

		// Missing parameters.
		{create, "currency=usd", 400, missing, "amount", "Missing required param: amount."},
		{create, "amount=100", 400, missing, "currency", "Missing required param: currency."},
		{refund, "", 400, "", "", "One of the following params should be provided for this request"},

		// Empty values.
		{create, "amount=&currency=usd", 400, "parameter_invalid_empty", "amount", "You passed an empty string"},
		{create, "amount=100&currency=", 400, "parameter_invalid_empty", "currency", "You passed an empty string"},

		// Invalid integers.
		{create, "amount=25.00&currency=usd", 400, integer, "amount", "Invalid integer: 25.00"},
		{update, "amount=2.5", 400, integer, "amount", "Invalid integer: 2.5"},
		{capture, "amount_to_capture=ten", 400, integer, "amount_to_capture", "Invalid integer: ten"},
		{capture, "amount_to_capture=0", 400, integer, "amount_to_capture",
			"This value must be greater than or equal to 1."},
		{refund, "payment_intent={paid}&amount=25.00", 400, integer, "amount", "Invalid integer: 25.00"},
		{refund, "payment_intent={paid}&amount=0", 400, integer, "amount", "Invalid positive integer"},
		{"POST /v1/payment_methods", "type=card&card[number]=4242424242424242&card[exp_month]=May" +
			"&card[exp_year]=2040", 400, integer, "card[exp_month]", "Invalid integer: May"},
		{"GET /v1/payment_intents/search", "query=status:%27x%27&limit=0", 400, integer, "limit", ""},
		{"GET /v1/payment_intents/search", "query=status:%27x%27&page=two", 400, "", "page", ""},

		// Invalid amounts and currencies.
		{capture, "amount_to_capture=-1", 400, integer, "amount_to_capture", "greater than or equal to 1"},
		{refund, "payment_intent={paid}&amount=-100", 400, integer, "amount", "Invalid positive integer"},
		{refund, "payment_intent={paid}&amount=", 400, integer, "amount", "Invalid integer"},
		{create, "amount=100&currency=BTC", 400, "", "currency", "Invalid currency: btc"},
		{create, "amount=9223372036854775807&currency=usd", 400, "amount_too_large", "amount", "no more than"},
		{create, "amount=0&currency=usd", 400, integer, "amount", "This value must be greater than or equal to 1."},
		{create, "amount=-1&currency=usd", 400, integer, "amount", "Invalid positive integer"},
		{create, "amount=49&currency=usd", 400, "amount_too_small", "amount", "Amount must be at least $0.50 usd"},
		{create, "amount=100000000&currency=usd", 400, "amount_too_large", "amount",
			"Amount must be no more than $999,999.99"},
		{update, "amount=49", 400, "amount_too_small", "amount", "Amount must be at least $0.50 usd"},
		{update, "amount=100000000", 400, "amount_too_large", "amount", "Amount must be no more than $999,999.99"},
		{update, "currency=xyz", 400, "", "currency", "Invalid currency: xyz"},

		// Invalid booleans and enums.
		{create, createForm + "&confirm=1", 400, "", "confirm", "Invalid boolean: 1"},
		{create, createForm + "&capture_method=later", 400, "", "capture_method", "must be one of"},
		{create, createForm + "&confirmation_method=never", 400, "", "confirmation_method", "must be one of"},
		{create, createForm + "&setup_future_usage=always", 400, "", "setup_future_usage", "must be one of"},
		{create, createForm + "&payment_method_options[card][request_three_d_secure]=maybe", 400, "",
			"payment_method_options[card][request_three_d_secure]", "must be one of"},
		{create, "amount=100&currency=usd&automatic_payment_methods[enabled]=true" +
			"&automatic_payment_methods[allow_redirects]=some", 400, "",
			"automatic_payment_methods[allow_redirects]", "must be one of"},
		{confirm, "off_session=perhaps", 400, "", "off_session", "must be one of"},
		{"POST /v1/payment_intents/{intent}/cancel", "cancellation_reason=boredom", 400, "", "cancellation_reason",
			"must be one of"},
		{refund, "payment_intent={paid}&reason=because", 400, "", "reason", "must be one of"},
		{"POST /v1/customers", "email=ada@example", 400, "email_invalid", "email", "Invalid email address"},
		{"POST /v1/customers", "email=ada@.example.com", 400, "email_invalid", "email", "Invalid email address"},
		{"POST /v1/customers", "email=+ada@example.com", 400, "email_invalid", "email", "Invalid email address"},
		{"POST /v1/customers/{customer}", "email=ada", 400, "email_invalid", "email", "Invalid email address"},
		{"POST /v1/payment_intents", createForm + "&receipt_email=a@b", 400, "email_invalid", "receipt_email", "a@b"},
		{"POST /v1/customers", "tax_exempt=yes", 400, "", "tax_exempt", "must be one of"},
		{"POST /v1/setup_intents", "usage=twice", 400, "", "usage", "must be one of"},
		{"POST /v1/payment_methods", "type=sepa_debit", 400, "", "type", ""},

		// Wrong shapes.
		{create, "amount=100&currency=usd&payment_method_types=card", 400, "", "payment_method_types", "Invalid array"},
		{create, createForm + "&metadata=x", 400, "", "metadata", "Invalid object"},
		{create, createForm + "&amount[a]=1", 400, "parameter_unknown", "amount[a]",
			"Received unknown parameter: amount[a]"},
		{create, createForm + "&currency[]=usd", 400, "parameter_unknown", "currency[]",
			"Received unknown parameter: currency[]"},

		// Invalid strings.
		{create, createForm + "&description=" + strings.Repeat("d", 1001), 400, tooLong, "description",
			"Invalid string: must be at most 1000 characters"},
		{create, createForm + "&statement_descriptor=A%3CB", 400, "", "statement_descriptor",
			"The statement descriptor contains one or more invalid characters: < > \\ ' \" *"},

		// Nested metadata.
		{create, createForm + "&metadata[a][b]=v", 400, "", "metadata",
			"Invalid val: metadata[a][b] must be a string under 500 characters"},

		// Unknown objects.
		{create, createForm + "&customer=cus_none", 400, notFound, "customer", "No such customer: 'cus_none'"},
		{create, createForm + "&payment_method=pm_none", 400, notFound, "payment_method",
			"No such PaymentMethod: 'pm_none'"},
		{create, createForm + "&confirm=true&confirmation_token=ctoken_none", 404, notFound, "confirmation_token",
			"No such confirmation_token: 'ctoken_none'"},
		{confirm, "confirmation_token=ctoken_none", 404, notFound, "confirmation_token",
			"No such confirmation_token: 'ctoken_none'"},
		{confirm, "payment_method_data[type]=card&payment_method_data[card][token]=tok_none", 400, notFound,
			"payment_method_data[card][token]", "No such token: 'tok_none'"},
		{refund, "charge=ch_none", 404, notFound, "id", "No such charge: 'ch_none'"},
		{refund, "payment_intent=pi_none", 404, notFound, "id", "No such payment_intent: 'pi_none'"},
		{"POST /v1/customers/{customer}", "invoice_settings[default_payment_method]={unattached}", 400, notFound,
			"invoice_settings[default_payment_method]", "No such PaymentMethod: '{unattached}'"},

		// Invalid combinations.
		{create, createForm + "&automatic_payment_methods[enabled]=true", 400, "", "",
			"You may only specify one of these parameters"},
		{create, createForm + "&return_url=https://a.example", 400, "", "return_url",
			"You can only provide `return_url` when `confirm` is true."},
		{"GET /v1/payment_intents", "starting_after={paid}&ending_before={authorized}", 400, "", "",
			"You cannot parameterize on both starting_after and ending_before."},
		{create, "amount=100&currency=usd&payment_method_types[]=sepa_debit", 400, "", "payment_method_types", ""},
		{create, "amount=1001&currency=kwd", 400, "", "amount", ""},

		// Invalid URLs.
		{confirm, "payment_method=pm_card_visa&return_url=nowhere", 400, "url_invalid", "return_url",
			"Not a valid URL"},
		{"POST /v1/webhook_endpoints", "url=example.com/hook&enabled_events[]=*", 400, "url_invalid", "url",
			"Invalid URL: An explicit scheme (such as https) must be provided."},

		// Raw card numbers sent with a secret key.
		{"POST /v1/payment_methods", "type=card&card[number]=4242424242424242&card[exp_month]=12" +
			"&card[exp_year]=2040", 402, "", "", "generally unsafe"},
		{confirm, "payment_method_data[type]=card&payment_method_data[card][number]=4242424242424242" +
			"&payment_method_data[card][exp_month]=12&payment_method_data[card][exp_year]=2040", 402, "", "",
			"generally unsafe"},
		{create, createForm + "&confirm=true&payment_method_data[type]=card" +
			"&payment_method_data[card][number]=4242424242424242&payment_method_data[card][exp_month]=12" +
			"&payment_method_data[card][exp_year]=2040", 402, "", "", "generally unsafe"},
	} {
		method, path, _ := strings.Cut(f.fill(tc.request), " ")
		client := s
		if strings.HasPrefix(tc.code, "amount_too_") {
			client = s.withKey("") // an execution error would use up the key
		}
		client.do(method, path, f.fill(tc.form)).wantInvalid(tc.status, tc.code, tc.param, f.fill(tc.text))
	}

	require.Equal(t, before, s.snapshot())
	s.post(intents, createForm).want(200, nil) // the key is still unused
}

func TestForm_RejectsMalformedBodies(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s = s.withKey("k")
	for _, form := range []string{
		"description=%zz", "metadata[a=1", "metadata[[a]]=1", "metadata[a]b=1", "a]=1", "[a]=1", "=1",
		"description=%ff", "description=a%00b",
		"metadata" + strings.Repeat("[a]", 5000) + "=1", strings.Repeat("name=a&", 1001),
	} {
		s.post(customers, form).wantInvalid(400, "", "", "")
	}
	s.post(customers, strings.Repeat("x", 1<<20+1)).want(413, nil)
	s.post(customers, "&&name=a&name=b&").want(200, fields{"name": "b"})
}

func TestForm_DoesNotExecuteTruncatedRequest(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	conn, err := net.Dial("tcp", s.web.Listener.Addr().String())
	require.NoError(t, err)
	_, err = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer sk_test_shop\r\n"+
		"Content-Length: %d\r\n\r\n%s", intents, len(payForm)+1, payForm)
	require.NoError(t, err)
	require.NoError(t, conn.Close())

	s.await("/_sim/requests", "requests.#", 1)
	s.get(intents).want(200, fields{"data.#": 0})
}

// FuzzForm checks that no request body causes a server error.
func FuzzForm(f *testing.F) {
	for _, seed := range []string{payForm, "a[b][c]=1&a[]=2&a[0][x]=3", "a]]=", "%", "a[999999][b]=1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, form string) {
		s := start(t, stripesim.Config{})
		for _, path := range []string{intents, refunds, customers, tokens} {
			require.Less(t, s.post(path, form).status, 500, path)
		}
	})
}

func TestAmount_FollowsCurrencyRules(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	create := func(amount any, currency string) response {
		return s.post(intents, fmt.Sprintf("%s&amount=%v&currency=%s", payForm, amount, currency))
	}
	create(99999999, "USD").want(200, fields{"currency": "usd"})
	for _, amount := range []string{"1e3", "0x10", "1_000", "1,000", "%2050", "NaN", "٥٠", "9223372036854775808"} {
		create(amount, "usd").wantInvalid(400, "parameter_invalid_integer", "amount", "Invalid integer")
	}

	for currency, minimum := range map[string]int{
		"usd": 50, "aed": 200, "aud": 50, "bgn": 100, "brl": 50, "cad": 50, "chf": 50, "czk": 1500, "dkk": 250,
		"eur": 50, "gbp": 30, "hkd": 400, "huf": 17500, "inr": 50, "jpy": 50, "mxn": 1000, "myr": 200, "nok": 300,
		"nzd": 50, "pln": 200, "ron": 200, "sek": 300, "sgd": 50, "thb": 1000, "krw": 1, "clp": 1,
	} {
		create(minimum, currency).want(200, nil)
		create(minimum-1, currency).want(400, nil)
	}

	for currencies, formatted := range map[string]string{
		"usd eur gbp chf sek ugx isk":                                 "1,234.50",
		"bif clp djf gnf jpy kmf krw mga pyg rwf vnd vuv xaf xof xpf": "123,450",
		"bhd jod kwd omr tnd":                                         "123.450",
	} {
		for currency := range strings.FieldsSeq(currencies) {
			id := create(123450, currency).id()
			s.post(refunds, "amount=123460&payment_intent="+id).wantInvalid(400, "", "amount", formatted)
		}
	}
}

func TestMetadata_MergesWithinLimits(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	f := s.seed()
	fiftyKeys := url.Values{}
	for i := range 50 {
		fiftyKeys.Set(fmt.Sprintf("metadata[k%d]", i), "v")
	}

	for _, path := range []string{"payment_intents/{paid}", "refunds/{refund}", "customers/{customer}"} {
		path = "/v1/" + f.fill(path)
		s.post(path, "metadata[a]=1&metadata[b]=2")
		s.post(path, "metadata[a]=&metadata[7]=3").want(200, fields{"metadata": fields{"b": "2", "7": "3"}})

		key, value := strings.Repeat("é", 40), strings.Repeat("é", 500)
		s.post(path, "metadata["+key+"]="+value).want(200, nil)
		s.post(path, "metadata[x"+key+"]=v").wantInvalid(400, "", "metadata", "40 characters")
		s.post(path, "metadata[k]=x"+value).wantInvalid(400, "", "metadata", "500 characters")

		s.post(path, "metadata=").want(200, fields{"metadata": fields{}})
		s.post(path, fiftyKeys.Encode()).want(200, nil)
		s.post(path, "metadata[extra]=1").wantInvalid(400, "", "metadata", "50")
	}
}
