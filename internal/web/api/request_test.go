package api_test

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/web/api"
)

// Request bodies. The order's total is $36.00.
const (
	orderJSON = `{"email":"ada@example.com","name":"Ada","lines":[{"sku":"enamel-mug","quantity":2}],` +
		`"payment_method":"pm_card_visa"}`
	tipJSON     = `{"purpose":"tip","amount":100,"payment_method":"pm_card_visa"}`
	balanceJSON = `{"purpose":"balance","payment_method":"pm_card_mastercard"}`
)

const (
	declinedCard = "pm_card_visa_chargeDeclined"
	threeDSCard  = "pm_card_threeDSecure2Required"
)

func withCard(body, card string) string {
	return regexp.MustCompile(`pm_\w+`).ReplaceAllString(body, card)
}

func orderWith(field string) string { return "{" + field + "," + orderJSON[1:] }

// httpClient times out before wait=30s does, so a long poll that misses its notification fails the test.
var httpClient = &http.Client{Timeout: 28 * time.Second}

// send makes a request. path is relative to api.Base, or is a link from an earlier response.
func (e *env) send(ctx context.Context, method, path, body string, header http.Header) (response, error) {
	r := response{t: e.t, request: method + " " + path + " " + body}
	target := e.url + api.Base + strings.TrimPrefix(path, api.Base)
	req, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	if err != nil {
		return r, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+defaultKey)
	maps.Copy(req.Header, header)

	resp, err := httpClient.Do(req)
	if err != nil {
		return r, err
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	r.status, r.header, r.body = resp.StatusCode, resp.Header, string(raw)
	return r, err
}

// withHeader is like send but reports errors to the test. It can be called from any goroutine.
func (e *env) withHeader(method, path, body string, header http.Header) response {
	e.t.Helper()
	r, err := e.send(e.t.Context(), method, path, body, header)
	assert.NoError(e.t, err)
	return r
}

func (e *env) call(apiKey, method, path, idempotencyKey, body string) response {
	e.t.Helper()
	header := http.Header{"Authorization": {"Bearer " + apiKey}}
	if idempotencyKey != "" {
		header.Set("Idempotency-Key", idempotencyKey)
	}
	return e.withHeader(method, path, body, header)
}

func (e *env) get(path string) response {
	e.t.Helper()
	return e.call(defaultKey, http.MethodGet, path, "", "")
}

func (e *env) post(path, idempotencyKey, body string) response {
	e.t.Helper()
	return e.call(defaultKey, http.MethodPost, path, idempotencyKey, body)
}

// background starts n concurrent requests. The channel is closed after the last response.
func (e *env) background(n int, request func(i int) response) <-chan response {
	responses := make(chan response, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { responses <- request(i) })
	}
	go func() { wg.Wait(); close(responses) }()
	e.t.Cleanup(wg.Wait)
	return responses
}

// postDuplicates sends n copies of a request concurrently. It checks that one is applied and the rest replay it.
func (e *env) postDuplicates(n int, path, key, body string) response {
	e.t.Helper()
	var originals, replays []response
	for r := range e.background(n, func(int) response { return e.post(path, key, body) }) {
		if r.header.Get("Idempotent-Replayed") == "" {
			originals = append(originals, r)
		} else {
			replays = append(replays, r)
		}
	}
	require.Len(e.t, originals, 1)
	for _, r := range replays {
		r.expectReplayOf(originals[0])
	}
	return originals[0]
}

func (e *env) paidOrder(key string) (order, charge string) {
	e.t.Helper()
	order = e.post("/orders?wait=30s", key, orderJSON).expectState("paid").text("id")
	return order, e.onlyCharge(order).text("id")
}

func (e *env) authorizedOrder(key string) (order, charge string) {
	e.t.Helper()
	r := e.post("/orders?wait=30s", key, orderWith(`"capture_method":"manual"`)).expectState("authorized")
	return r.text("id"), e.onlyCharge(r.text("id")).expectState("authorized").text("id")
}

func (e *env) declinedOrder(key string) string {
	e.t.Helper()
	return e.post("/orders?wait=30s", key, withCard(orderJSON, declinedCard)).expectState("payment_failed").text("id")
}

func (e *env) onlyCharge(order string) response {
	e.t.Helper()
	list := e.get("/orders/" + order + "/charges")
	require.Len(e.t, list.value("data"), 1)
	return e.get(list.text("data.0.self"))
}

type response struct {
	t       *testing.T
	request string // for failure messages
	status  int
	header  http.Header
	body    string
}

// value returns the JSON value at a path such as "data.0.id", or nil.
func (r response) value(path string) (v any) {
	r.t.Helper()
	require.NoError(r.t, json.Unmarshal([]byte(r.body), &v), r.body)
	for name := range strings.SplitSeq(path, ".") {
		array, _ := v.([]any)
		object, _ := v.(map[string]any)
		v = object[name]
		if i, err := strconv.Atoi(name); err == nil && i < len(array) {
			v = array[i]
		}
	}
	return v
}

func (r response) text(path string) string {
	r.t.Helper()
	s, _ := r.value(path).(string)
	return s
}

// errorType returns the name of an error response's type, such as "conflict".
func (r response) errorType() string {
	r.t.Helper()
	require.Equal(r.t, "application/problem+json", r.header.Get("Content-Type"), r.body)
	name, found := strings.CutPrefix(r.text("type"), "/api/problems/")
	require.True(r.t, found, r.body)
	return name
}

func (r response) expect(status int) response {
	r.t.Helper()
	require.Equal(r.t, status, r.status, "%s\n%s", r.request, r.body)
	return r
}

func (r response) expectState(state string) response {
	r.t.Helper()
	require.Equal(r.t, state, r.text("state"), "%s\n%s", r.request, r.body)
	return r
}

func (r response) expectReplayOf(original response) response {
	r.t.Helper()
	require.Equal(r.t, original.body, r.body, r.request)
	require.Equal(r.t, "true", r.header.Get("Idempotent-Replayed"), r.request)
	return r.expect(original.status)
}
