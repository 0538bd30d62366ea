package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// The experiments call Stripe over plain HTTP, because the shop's gateway rejects requests without a key.

const (
	account     = "lab"
	price       = 800_000 // cents
	intentsPath = "/v1/payment_intents"
)

// response is a PaymentIntent or an error, as the client received it.
type response struct {
	ID, Status string
	Error      struct{ Code, Type string }

	httpStatus int // 0 if there was no response
	replayed   bool
}

func (r response) ok() bool { return r.httpStatus == http.StatusOK && r.ID != "" }

// send sends one request to Stripe. An empty key omits the Idempotency-Key header.
func (t *trial) send(ctx context.Context, method, path, form, key string) response {
	t.add("requests", 1)
	req, err := http.NewRequestWithContext(ctx, method, t.stripe.URL+path, strings.NewReader(form))
	if err != nil {
		return response{}
	}
	req.Header.Set("Authorization", "Bearer sk_test_"+account)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}

	resp, err := t.stripe.Client().Do(req)
	if err != nil {
		return response{}
	}
	defer resp.Body.Close()
	r := response{httpStatus: resp.StatusCode, replayed: resp.Header.Get("Idempotent-Replayed") == "true"}
	_ = json.NewDecoder(resp.Body).Decode(&r) // a proxy's error page is not JSON
	return r
}

func createForm(amount int64) string {
	return fmt.Sprintf("amount=%d&currency=usd&payment_method_types[]=card&payment_method=pm_card_visa", amount)
}

// charge creates and confirms a PaymentIntent in one request.
func (t *trial) charge(ctx context.Context, key string, amount int64) response {
	return t.send(ctx, http.MethodPost, intentsPath, createForm(amount)+"&confirm=true", key)
}

// record adds the response to a payment request to the timeline.
func (t *trial) record(r response) {
	switch {
	case r.ok() && r.replayed:
		t.step("Stripe", good, "replays the response: %s", r.ID)
	case r.ok():
		t.step("Stripe", effect, "charges the card: %s", r.ID)
	case r.Error.Type != "":
		t.step("Stripe", good, "rejects the request: %s", cmp.Or(r.Error.Code, r.Error.Type))
		t.add("refused", 1)
	default:
		t.step("Stripe", bad, "HTTP %d: outcome unknown", r.httpStatus)
	}
}

// control calls the simulator's control API with a JSON body and decodes the response into result, unless it is nil.
func (t *trial) control(ctx context.Context, method, path, body string, result any) error {
	req, err := http.NewRequestWithContext(ctx, method, t.stripe.URL+"/_sim/"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := t.stripe.Client().Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s", method, req.URL, resp.Status)
	}
	if result == nil {
		return nil
	}
	return json.NewDecoder(resp.Body).Decode(result)
}

// loseResponses makes Stripe process the next n POST requests to route, but replaces the responses with a 502.
func (t *trial) loseResponses(ctx context.Context, route string, n int) error {
	rule := fmt.Sprintf(`{"kind": "html_502_with_effect", "count": %d, "match": {"endpoint": "POST %s"}}`, n, route)
	return t.control(ctx, http.MethodPost, "faults", rule, nil)
}

// countCharges counts the charges and replays in the simulator's records and returns each replay's charge ID.
func (t *trial) countCharges(ctx context.Context) ([]string, error) {
	var ledger struct {
		Accounts []struct {
			Charges []struct {
				Charge        string
				PaymentIntent string `json:"payment_intent"`
				Amount        int64
			}
		}
	}
	if err := t.control(ctx, http.MethodGet, "ledger?account="+account, "", &ledger); err != nil {
		return nil, err
	}
	chargeByIntent := map[string]string{}
	for _, a := range ledger.Accounts {
		for _, c := range a.Charges {
			t.add("charges", 1)
			t.add("cents", c.Amount)
			chargeByIntent[c.PaymentIntent] = c.Charge
		}
	}

	var log struct{ Requests []loggedRequest }
	if err := t.control(ctx, http.MethodGet, "requests?account="+account, "", &log); err != nil {
		return nil, err
	}
	replayed := []string{}
	for _, r := range log.Requests {
		if r.Replayed {
			t.add("replays", 1)
			replayed = append(replayed, chargeByIntent[r.Object])
		}
	}
	return replayed, checkReplays(log.Requests)
}

// loggedRequest is an entry in the simulator's request log.
type loggedRequest struct {
	Key      string `json:"idempotency_key"`
	Object   string // ID in the response, even if the response was lost; empty for an error
	Replayed bool
}

// checkReplays returns an error if a replay returned a different object than the original request.
func checkReplays(log []loggedRequest) error {
	original := map[string]string{}
	for _, r := range log {
		switch {
		case r.Object == "":
		case !r.Replayed:
			original[r.Key] = r.Object
		case r.Object != original[r.Key]:
			return fmt.Errorf("key %s returned %s but replayed %s", r.Key, original[r.Key], r.Object)
		}
	}
	return nil
}
