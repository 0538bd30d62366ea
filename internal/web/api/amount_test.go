package api_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// An amount that is written is never taken for "all": a program that reckons a
// refund of nothing gives nothing back.
func TestNoAmountThatIsWrittenMeansAll(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	_, charge := w.paid("k")
	held := w.post("/orders?wait=30s", "held", `{"email":"ada@example.com","name":"Ada","lines":[{"sku":"enamel-mug","quantity":2}],"payment_method":"pm_card_visa","capture_method":"manual"}`)
	require.Equal(t, "authorized", held.text(t, "state"), held.raw)
	hold := w.get("/orders/" + held.text(t, "id") + "/charges").json(t)["data"].([]any)[0].(map[string]any)["id"].(string)
	before := w.count(`SELECT count(*) FROM operations WHERE kind IN ('charge', 'refund', 'capture', 'void')`)
	for _, body := range []string{`{"amount":0}`, `{"amount":null}`, `{"amount":-0}`, `{"amount":-5}`, `{"amount":1.5}`, `{"amount":"500"}`, `{"amount":1e300}`,
		`{"amount":9007199254740993}`, `{"amount":[]}`, `{"Amount":500}`, `{"AMOUNT":0}`, `{"amount":500,"Amount":1}`, `null`, `[]`, `0`, `"all"`} {
		for _, path := range []string{"/charges/" + charge + "/refunds", "/charges/" + hold + "/captures", "/charges/" + hold + "/voids"} {
			r, err := w.ask(context.Background(), "shop_house", http.MethodPost, path, body, http.Header{"Idempotency-Key": {"x" + body + path}})
			require.NoError(t, err)
			require.Contains(t, []int{http.StatusBadRequest, http.StatusUnprocessableEntity}, r.status, "%s %s: %s", path, body, r.raw)
		}
	}
	tip := w.post("/orders/"+held.text(t, "id")+"/charges", "tip", `{"purpose":"tip","amount":0,"payment_method":"pm_card_visa"}`)
	require.Equal(t, http.StatusUnprocessableEntity, tip.status, tip.raw)
	require.Equal(t, before, w.count(`SELECT count(*) FROM operations WHERE kind IN ('charge', 'refund', 'capture', 'void')`), "no money was asked for")

	for _, body := range []string{`{"amount":500}`, `{"amount":500.0}`, `{"amount":5e2}`} {
		r := w.post("/charges/"+charge+"/refunds", "ok", body)
		require.Equal(t, http.StatusAccepted, r.status, r.raw)
		require.Equal(t, 500.0, r.json(t)["amount"])
	}
	require.Equal(t, 500, w.count(`SELECT sum(amount) FROM refunds`))
}

// What is wrong with a body is said of the member that is wrong, and as it is.
func TestABodyThatCannotBeUsedIsExplained(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	for body, says := range map[string]string{
		`{"email":"a@example.com","name":"Ada","lines":[{"sku":"enamel-mug","quantity":1.5}],"payment_method":"pm_card_visa"}`: `"detail":"Must be an integer.","field":"lines[0].quantity"`,
		`{"email":5,"name":"Ada"}`:           `"detail":"Must be a string.","field":"email"`,
		`{"Email":"a@example.com"}`:          `Unknown field.","field":"Email"`,
		`{"lines":{}}`:                       `"detail":"Must be an array.","field":"lines"`,
		`[1]`:                                "must be a JSON object",
		`"x"`:                                "must be a JSON object",
		` `:                                  "The body is empty",
		`{`:                                  "truncated",
		`{"email":"a@example.com","name":`:   "truncated",
		`{"email":"a@example.com","name":"A`: "truncated",
		`{"email":"a","email":"b"}`:          "duplicate field",
		`{"email":"\ud800"}`:                 "surrogate",
		`{"email":"a"}{}`:                    "more than one JSON value",
		`{"email":"a"} 1`:                    "more than one JSON value",
	} {
		r, err := w.ask(context.Background(), "shop_house", http.MethodPost, "/orders", body, http.Header{"Idempotency-Key": {"k"}})
		require.NoError(t, err)
		require.Contains(t, []int{http.StatusBadRequest, http.StatusUnprocessableEntity}, r.status, "%s: %s", body, r.raw)
		require.Contains(t, r.raw, says, body)
	}
	require.Zero(t, w.count(`SELECT count(*) FROM orders`))
}

// A merchant reads what happened to its money, and not what the people and the
// machines of the shop wrote for each other.
func TestATimelineTellsMerchantsNothingInternal(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	_, charge := w.paid("k")
	operation := w.get("/charges/"+charge).text(t, "operation")
	_, err := w.pool.Exec(context.Background(), `INSERT INTO operation_events (op_key, type, fence, owner, source, detail)
		SELECT op_key, type, fence, 'worker/secret-host/1', 'operator', '{"action":"resend","by":"olga@shop.example","reason":"suspected fraud","from":"worker/secret-host/2",
		"key":"secret-key","refused":"secret-host","note":"internal-note"}' FROM operations,
		unnest(ARRAY['operator_action','taken_over','fenced_off','provider_call']) AS type WHERE kind = 'charge'`)
	require.NoError(t, err)
	_, err = w.pool.Exec(context.Background(), `INSERT INTO refunds (public_id, order_id, payment_id, amount, currency, state, reason, requested_by)
		SELECT 'rfd_1', order_id, id, 1, currency, 'requested', 'suspected fraud', 'olga@shop.example' FROM payments`)
	require.NoError(t, err)
	raw := w.get(operation[len("/api/v1"):]).raw + w.get("/refunds/rfd_1").raw
	for _, internal := range []string{"olga", "suspected fraud", "secret-host", "secret-key", "internal-note"} {
		require.NotContains(t, raw, internal)
	}
	require.Contains(t, raw, `"action":"resend"`)
	require.Contains(t, raw, `"call":"confirm"`)
}
