package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

// answer is what Stripe said, as far as a client got to hear it.
type answer struct {
	Status   int // 0 when nothing came
	ID       string
	State    string
	Replayed bool
	Problem  string // code or type of an error
}

func (a answer) ok() bool { return a.Status == http.StatusOK && a.ID != "" }

// lane names for the timelines.
const (
	client   = "client"
	provider = "Stripe"
)

// price is what the experiments charge, in minor units.
const price = 800000

// oneCall is the request that creates and confirms at once.
func oneCall(amount int64) url.Values {
	return url.Values{"amount": {fmt.Sprint(amount)}, "currency": {"usd"}, "payment_method_types[]": {"card"},
		"payment_method": {"pm_card_visa"}, "confirm": {"true"}}
}

var httpClient = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}

// send makes one request to Stripe, with a key unless it is empty.
func (s *stage) send(ctx context.Context, method, path string, form url.Values, key string) answer {
	req, err := http.NewRequestWithContext(ctx, method, s.stripe+path, bytes.NewBufferString(form.Encode()))
	if err != nil {
		return answer{}
	}
	req.Header.Set("Authorization", "Bearer sk_test_"+s.account)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return answer{}
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		return answer{}
	}
	var body struct {
		ID     string `json:"id"`
		Status string `json:"status"`
		Error  struct {
			Code string `json:"code"`
			Type string `json:"type"`
		} `json:"error"`
	}
	out := answer{Status: resp.StatusCode, Replayed: resp.Header.Get("Idempotent-Replayed") == "true"}
	if json.Unmarshal(raw, &body) == nil { // a gateway's page is not JSON
		out.ID, out.State, out.Problem = body.ID, body.Status, body.Error.Code
		if out.Problem == "" {
			out.Problem = body.Error.Type
		}
	}
	return out
}

// pay charges with one call and puts it on the tape.
func (s *stage) pay(ctx context.Context, t *tape, lane, key string, amount int64) answer {
	a := s.send(ctx, http.MethodPost, "/v1/payment_intents", oneCall(amount), key)
	t.add("requests", 1)
	a.tell(t)
	return a
}

// tell puts what the client heard of a payment on the tape.
func (a answer) tell(t *tape) {
	switch {
	case a.ok() && a.Replayed:
		t.step(provider, good, "the stored answer again: %s", a.ID)
	case a.ok():
		t.step(provider, effect, "charged: %s", a.ID)
	case a.Problem != "":
		t.step(provider, good, "refused: %s", a.Problem)
		t.add("refused", 1)
	default:
		t.step(provider, bad, "no usable answer (HTTP %d): was it charged?", a.Status)
	}
}

// control uses a switch of the simulator.
func (s *stage) control(ctx context.Context, method, path string, body, into any) error {
	raw, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encoding for %s: %w", path, err)
	}
	req, err := http.NewRequestWithContext(ctx, method, s.stripe+path, bytes.NewReader(raw))
	if err != nil {
		return fmt.Errorf("preparing %s: %w", path, err)
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return fmt.Errorf("using %s of the local Stripe: %w", path, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("using %s of the local Stripe: %s", path, resp.Status)
	}
	if into == nil {
		return nil
	}
	if err := json.NewDecoder(resp.Body).Decode(into); err != nil {
		return fmt.Errorf("reading %s of the local Stripe: %w", path, err)
	}
	return nil
}

// The requests of which an answer can be lost.
const (
	creating   = "POST /v1/payment_intents"
	confirming = "POST /v1/payment_intents/{id}/confirm"
)

// loseAnswers lets the next requests go through while their answers are lost.
func (s *stage) loseAnswers(ctx context.Context, endpoint string, n int) error {
	return s.control(ctx, http.MethodPost, "/_sim/faults", map[string]any{"kind": "html_502_with_effect", "count": n,
		"match": map[string]any{"endpoint": endpoint}}, nil)
}

// logged is a request as Stripe remembers it.
type logged struct {
	Key      string `json:"idempotency_key"`
	Object   string `json:"object"` // that it was answered with, whether or not the answer arrived
	Replayed bool   `json:"replayed"`
}

// replayed returns the object that each replay was answered with; a refusal names
// none. A replay of something else than the first answer under its key is an error.
func replayed(log []logged) (objects []string, err error) {
	first := map[string]string{}
	for _, q := range log {
		switch {
		case q.Object == "":
		case !q.Replayed:
			first[q.Key] = q.Object
		case q.Object != first[q.Key]:
			return nil, fmt.Errorf("under the key %s Stripe answered with %q first, and a replay with %q", q.Key, first[q.Key], q.Object)
		default:
			objects = append(objects, q.Object)
		}
	}
	return objects, nil
}

// count reads what really happened from Stripe's books, not from what a client heard.
func (s *stage) count(ctx context.Context, t *tape) error {
	var books struct {
		Accounts []struct {
			Charges []struct {
				Charge        string `json:"charge"`
				PaymentIntent string `json:"payment_intent"`
				Amount        int64  `json:"amount"`
			} `json:"charges"`
		} `json:"accounts"`
	}
	if err := s.control(ctx, http.MethodGet, "/_sim/ledger?account="+s.account, nil, &books); err != nil {
		return err
	}
	charges := map[string]string{} // by PaymentIntent
	for _, a := range books.Accounts {
		for _, c := range a.Charges {
			t.add("charges", 1)
			t.add("cents", c.Amount)
			charges[c.PaymentIntent] = c.Charge
		}
	}
	var log struct {
		Requests []logged `json:"requests"`
	}
	if err := s.control(ctx, http.MethodGet, "/_sim/requests?account="+s.account, nil, &log); err != nil {
		return err
	}
	for _, q := range log.Requests {
		if q.Replayed {
			t.add("replays", 1)
		}
	}
	objects, err := replayed(log.Requests)
	for _, object := range objects {
		if charge, ok := charges[object]; ok {
			t.replayed = append(t.replayed, charge)
		}
	}
	return err
}
