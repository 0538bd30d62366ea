package stripesim_test

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"once/stripesim"
)

var listPaths = []string{
	intents, refunds, customers, "/v1/charges", "/v1/disputes", "/v1/events", "/v1/webhook_endpoints",
}

func TestList_PaginatesInBothDirections(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	for range 4 {
		s.seed()
	}
	for _, path := range listPaths {
		ids := s.get(path + "?limit=100").list("data.*.id")
		n := len(ids)
		page := func(cursor string, i int) response { return s.get(fmt.Sprint(path, "?limit=2&", cursor, "=", ids[i])) }

		s.get(path).want(200, fields{"data.*.id": ids[:min(n, 10)]})
		page("starting_after", 0).want(200, fields{"data.*.id": ids[1:3], "has_more": true})
		page("starting_after", n-3).want(200, fields{"data.*.id": ids[n-2:], "has_more": false})
		page("ending_before", 3).want(200, fields{"data.*.id": ids[1:3], "has_more": true})
		page("ending_before", 2).want(200, fields{"data.*.id": ids[:2], "has_more": false})
		s.get(path+"?limit=101").wantInvalid(400, "parameter_invalid_integer", "limit", "")
		s.get(path+"?starting_after=none").wantInvalid(400, "resource_missing", "starting_after", "")
	}
}

func TestList_FiltersByCreationTime(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	ids := make([]string, 3) // newest first
	for i := range 3 {
		s.elapse(time.Second)
		ids[2-i] = s.create(createForm)
	}
	for bound, want := range map[string][]string{
		"": ids[1:2], "[gt]": ids[:1], "[gte]": ids[:2], "[lt]": ids[2:], "[lte]": ids[1:],
	} {
		s.get(fmt.Sprint(intents, "?created", bound, "=", s.now.Load()-1)).want(200, fields{"data.*.id": want})
	}
}

func TestList_FiltersByField(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s.seed()
	f := s.seed()
	pi := s.post(intents, payForm+"&customer="+f["customer"])
	for query, want := range map[string]string{
		"payment_intents?customer={customer}": pi.id(),
		"charges?customer={customer}":         pi.str("latest_charge"),
		"charges?payment_intent={paid}":       f["charge"],
		"refunds?charge={charge}":             f["refund"],
		"refunds?payment_intent={paid}":       f["refund"],
		"disputes?charge={disputed}":          f["dispute"],
		"payment_methods?customer={customer}": f["method"],
		"customers?email=bob@example.com":     s.post(customers, "email=bob@example.com").id(),
	} {
		s.get("/v1/"+f.fill(query)).want(200, fields{"data.*.id": []string{want}})
	}
	s.get("/v1/events?types[]=charge.dispute.created&types[]=charge.refunded").want(200, fields{"data.#": 4})
}

func TestExpand_ReplacesIDsWithObjects(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	f := s.seed()
	f["saved"] = s.create(f.fill(payWith + "{method}&customer={customer}"))
	for _, tc := range []struct{ path, field, fixture string }{
		{"payment_intents/{saved}", "customer", "customer"},
		{"payment_intents/{saved}", "payment_method.customer", "customer"},
		{"payment_intents/{saved}", "latest_charge.customer", "customer"},
		{"disputes/{dispute}", "charge", "disputed"},
		{"refunds/{refund}", "payment_intent", "paid"},
		{"refunds/{refund}", "charge.payment_intent.latest_charge.balance_transaction", "txn"},
	} {
		s.get("/v1/"+f.fill(tc.path)+"?expand[]="+tc.field).want(200, fields{tc.field + ".id": f[tc.fixture]})
	}
	s.post(intents, payForm+"&expand[]=latest_charge&expand[]=customer").
		want(200, fields{"latest_charge.object": "charge", "customer": nil})
	s.get(refunds+"?expand[]=a.b.c.d.e").wantInvalid(400, "", "", "more than 4 levels")
}

func (s *sim) search(query string) response {
	return s.get(intents + "/search?query=" + url.QueryEscape(query))
}

func TestSearch_EvaluatesQueries(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{SearchLag: -1})
	a := s.create("amount=1000&currency=usd&metadata[note]=a+%22b%22")
	b := s.create("amount=2000&currency=eur")
	c := s.create(payForm)
	for query, want := range map[string][]string{
		`amount>1000`:                      {c, b},
		`amount<=2000`:                     {b, a},
		`-amount:2000`:                     {c, a},
		`currency:'USD'`:                   {c, a},
		`currency~"eu"`:                    {b},
		`metadata["note"]:"a \"b\""`:       {a},
		`status:"succeeded" AND created>0`: {c},
		`amount<2000 OR amount>=2500`:      {c, a},
	} {
		s.search(query).want(200, fields{"data.*.id": want})
	}
	for _, query := range []string{"amount", "status:'x", "amount:1 AND", "amount:1 AND amount:2 OR amount:3", "id:1"} {
		s.search(query).wantInvalid(400, "", "", "")
	}

	const paged = intents + "/search?limit=2&query=-amount:1"
	next := s.get(paged).want(200, fields{"has_more": true}).str("next_page")
	s.get(paged+"&page="+next).want(200, fields{"data.*.id": []string{a}, "next_page": nil})
}

func TestSearch_LagsBehindWrites(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	s.create(createForm)
	s.elapse(19 * time.Second)
	s.search("amount:2500").want(200, fields{"data.#": 0})
	s.elapse(time.Second)
	s.search("amount:2500").want(200, fields{"data.#": 1})
}

func TestSearch_CanOmitResults(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{SearchLag: -1, SearchFlap: 0.5})
	s.create(createForm)
	for _, count := range []int{1, 0} {
		s.await(intents+"/search?query=amount:2500", "data.#", count)
	}
}
