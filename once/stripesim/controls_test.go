package stripesim_test

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

func TestClock_AdvancesSetsAndResets(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	now := s.now.Load()
	s.advance("1h")
	s.control("/_sim/clock", fields{"advance": "-30m"}).want(200, fields{"unix": now + 1800})
	s.control("/_sim/clock", fields{"set": "2027-01-15T08:00:00Z"}).want(200, fields{"unix": 1800000000})
	s.control("/_sim/clock", fields{"reset": true}).want(200, fields{"unix": now})
}

func TestControls_RejectInvalidInput(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for path, bodies := range map[string][]string{
		"/_sim/clock":    {`{}`, `{"advance":"tomorrow"}`, `{"set":"yesterday"}`, `{"by":"1h"}`},
		"/_sim/faults":   {`{"kind":"bogus"}`, `{"kind":"slow","probability":1.5}`, `{"kind":"slow","count":-1}`},
		"/_sim/webhooks": {`{"delay_ms":-1}`, `{"unknown":1}`, `{"drop":"x"}`},
	} {
		for _, body := range bodies {
			s.post(path, body).want(400, nil)
		}
	}
	s.post("/_sim/events/shop/evt_none/resend", "{}").want(404, nil)
	s.post("/_sim/webhooks/shop/we_none/roll", "{}").want(404, nil)
}

func TestLedger_ListsOnlyCapturedCharges(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.create(payForm + "&metadata[order]=1")
	s.post(refunds, "amount=500&metadata[reason]=broken&payment_intent="+id)
	s.create(payForm + "&amount=700&currency=eur")
	s.post(intents, declineForm)
	s.create(authorizeForm)
	s.as("sk_test_other").create(payForm)

	s.get("/_sim/ledger").want(200, fields{"accounts.#": 2})
	s.get("/_sim/ledger?account=shop").want(200, fields{
		"accounts.0.totals.usd":                fields{"charges": 1, "captured": 2500, "refunded": 500, "net": 2000},
		"accounts.0.totals.eur":                fields{"charges": 1, "captured": 700, "refunded": 0, "net": 700},
		"accounts.0.charges.*.amount":          []int{2500, 700},
		"accounts.0.charges.*.refunded":        []int{500, 0},
		"accounts.0.charges.0.payment_intent":  id,
		"accounts.0.charges.0.metadata.order":  "1",
		"accounts.0.refunds.0.metadata.reason": "broken",
	})
}

func TestRequestLog_FiltersAndPaginates(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.withKey("k").create(createForm)
	s.withKey("k").create(createForm)
	s.confirm(id, "payment_method=pm_card_visa_chargeDeclined")
	s.as("sk_test_other").get("/v1/balance")

	s.get("/_sim/requests?account=shop").want(200, fields{
		"requests.*.object":   []string{id, id, id},
		"requests.1.replayed": true,
		"requests.2.code":     "card_declined",
	})
	for query, want := range map[string][]int{
		"key=k":                    {1, 2},
		"path=/v1/balance":         {4},
		"endpoint=POST+" + intents: {1, 2},
		"limit=2":                  {3, 4},
		"limit=2&since=1":          {2, 3},
	} {
		s.get("/_sim/requests?"+query).want(200, fields{"requests.*.n": want})
	}
}

func TestRequestLog_IsBounded(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{}.With(stripesim.Limits{KeepRequests: 10}))
	for range 99 {
		s.get("/v1/balance")
	}
	require.InDelta(t, 15, s.get("/_sim/requests").int("requests.#"), 5)

	large := url.Values{}
	for i := range 200 {
		large.Set(fmt.Sprint("p", i), strings.Repeat("v", 4000))
	}
	s.post(customers, large.Encode())
	require.Less(t, len(s.get("/_sim/requests?limit=1").want(200, fields{"requests.0.n": 100}).body), 32<<10)
}

func TestRequestLog_MasksCardsAndSecrets(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t)})
	s.as("pk_test_shop").post("/v1/payment_methods", cardForm+"4242424242424242").want(200, nil)
	s.post(intents, "payment_method_data[card][number]=4000000000000002&client_secret=pi_1_secret_x&key=pk_test_x")

	recorded := s.get("/_sim/requests").body + s.readJournal()
	require.Contains(t, recorded, "…4242")
	for _, secret := range []string{"4242424242424242", "4000000000000002", `"987"`, "pi_1_secret_x", "pk_test_x"} {
		require.NotContains(t, recorded, secret)
	}
}

func TestDashboard_ShowsObjectsSafely(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s.get("/").want(200, nil)
	f := s.seed()
	s.withKey("op:1:create").post(intents, declineForm+"&metadata[order]=<b>1</b>")
	pageText := func(path string) string {
		r := s.get(path).want(200, nil)
		require.Contains(t, r.header.Get("Content-Security-Policy"), "default-src 'none'")
		require.NotContains(t, r.body, "whsec_")
		require.NotRegexp(t, `(?i)<script|<[^>]*\s(style|onclick)\s*=`, r.body)
		return html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(r.body, ""))
	}

	home := pageText("/")
	for _, want := range []string{"$49.00", "<b>1</b>", "generic_decline", "payment_intent.succeeded", "op:1:create"} {
		require.Contains(t, home, want)
	}
	for name, id := range f {
		if !strings.HasSuffix(name, "_secret") {
			require.Contains(t, pageText("/_sim/objects/shop/"+id), id)
			s.get("/_sim/objects/other/"+id).want(404, nil)
		}
	}
	require.Contains(t, pageText("/_sim/receipts/"+f["charge"]), "$25.00")
}

func TestDashboard_FormsApplyControls(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s.post("/_sim/faults", "back=1&kind=rate_limit&endpoint=POST&count=2&delay=0").want(303, nil)
	s.post("/_sim/clock", "back=1&advance=1h").want(303, nil)
	s.post("/_sim/webhooks", "back=1&preset=duplicate_event").want(303, nil)

	s.post(customers, "").want(429, nil)
	s.get("/_sim/clock").want(200, fields{"ahead_seconds": 3600})
	require.Contains(t, s.get("/").body, `aria-pressed="true"`)
	s.get("/_sim/webhooks").want(200, fields{"duplicate_event": 1})

	s.post("/_sim/faults/clear", "").want(303, nil)
	s.post(customers, "").want(200, nil)
}

func TestAssets_AreServed(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for path, contentType := range map[string]string{
		"/_sim/js/v3/": "javascript", "/_sim/js/v3/card.css": "text/css", "/_sim/page.css": "text/css",
	} {
		require.Contains(t, s.get(path).want(200, nil).header.Get("Content-Type"), contentType)
	}
	s.get("/_sim/js/v3/none.js").want(404, nil)
	s.get("/healthz").want(200, nil)
}

func TestPublicURL_PrefixesBrowserLinks(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{PublicURL: "https://stripe.example/"})
	require.Contains(t, s.post(intents, challengeForm).str(challengeURL), "https://stripe.example/_sim/3ds/")
	s.create(payForm)
	require.Contains(t, s.get("/v1/charges").str("data.0.receipt_url"), "https://stripe.example/_sim/receipts/")
}
