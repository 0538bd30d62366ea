package model

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"

	"once/stripesim"
)

var accountName = strings.TrimPrefix(secretKey, "sk_test_")

// simulator is Stripe, behind a network that can delay a request until long after its sender has given up.
type simulator struct {
	m       *machine
	url     string
	handler http.Handler

	mu        sync.Mutex
	delayPath string // suffix of the next POST to delay
	delayed   []*http.Request

	refuseNext bool            // the next new refund is refused
	refused    map[string]bool // by idempotency key, for each refund received
}

func newSimulator(m *machine) *simulator {
	sim, err := stripesim.New(stripesim.Config{Logger: discardLog})
	if err != nil {
		m.t.Fatalf("starting the simulator: %v", err)
	}
	s := &simulator{m: m, handler: sim.Handler(), refused: map[string]bool{}}
	server := httptest.NewServer(s)
	s.url = server.URL
	m.t.Cleanup(func() { server.Close(); _ = sim.Close() })
	return s
}

// ServeHTTP receives the shop's requests.
func (s *simulator) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refuses(r) {
		http.Error(w, `{"error": {"type": "invalid_request_error", "code": "charge_not_refundable"}}`,
			http.StatusBadRequest)
		return
	}
	if s.delayPath == "" || r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, s.delayPath) {
		s.handler.ServeHTTP(w, r)
		return
	}
	body, _ := io.ReadAll(r.Body)
	held := r.Clone(context.Background())
	held.Body = io.NopCloser(bytes.NewReader(body))
	s.delayPath, s.delayed = "", append(s.delayed, held)
	w.WriteHeader(http.StatusGatewayTimeout)
}

// refuses reports whether r is a refund that was first sent while refuseNext was set. Unlike a test card, such a
// refusal lets a reissue succeed.
func (s *simulator) refuses(r *http.Request) bool {
	if r.Method != http.MethodPost || r.URL.Path != "/v1/refunds" {
		return false
	}
	key := r.Header.Get("Idempotency-Key")
	if _, seen := s.refused[key]; !seen {
		s.refused[key], s.refuseNext = s.refuseNext, false
	}
	return s.refused[key]
}

func (s *simulator) setRefuseNext(refuse bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuseNext = refuse
	return true
}

func (s *simulator) delay(pathSuffix string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delayPath = pathSuffix
	return true
}

func (s *simulator) deliverDelayed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.delayed) == 0 {
		return false
	}
	r, response := s.delayed[0], httptest.NewRecorder()
	s.delayed = s.delayed[1:]
	s.handler.ServeHTTP(response, r)
	s.m.note("POST %s: %d", r.URL.Path, response.Code)
	return true
}

// dropDelayedRefunds loses the refund requests that are on their way. Nothing could stop one that outlived its key.
func (s *simulator) dropDelayedRefunds() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delayed = slices.DeleteFunc(s.delayed, func(r *http.Request) bool { return r.URL.Path == "/v1/refunds" })
}

// inject arms a fault for the shop's next request to an endpoint.
func (s *simulator) inject(kind, endpoint string) bool {
	rule := fmt.Sprintf(`{"kind": %q, "count": 1, "match": {"endpoint": %q}}`, kind, endpoint)
	s.call(http.MethodPost, "/_sim/faults", rule, nil)
	return true
}

func (s *simulator) clearFaults() bool {
	s.delay("")
	s.setRefuseNext(false)
	s.call(http.MethodDelete, "/_sim/faults", "", nil)
	return true
}

// authenticate answers a 3D Secure challenge, whether or not the shop still knows its PaymentIntent.
func (s *simulator) authenticate(result string) bool {
	open := slices.DeleteFunc(s.intents(), func(i intent) bool { return i.Status != "requires_action" })
	if len(open) == 0 {
		return false
	}
	challenged := pick(s.m, open)
	s.m.note("%s", challenged)
	s.call(http.MethodPost, challenged.NextAction.RedirectToURL.URL, "stay=1&result="+result, nil)
	return true
}

type intent struct {
	ID, Status string
	Amount     int64
	Received   int64 `json:"amount_received"`
	Capturable int64 `json:"amount_capturable"`
	NextAction struct {
		RedirectToURL struct{ URL string } `json:"redirect_to_url"`
	} `json:"next_action"`
}

func (i intent) holdsMoney() bool { return i.Status == "succeeded" || i.Status == "requires_capture" }

func (i intent) String() string { return fmt.Sprintf("(%s for %d, %s)", i.ID, i.Amount, i.Status) }

type refund struct {
	ID, Status    string
	Amount        int64
	Created       int64
	PaymentIntent string `json:"payment_intent"`
	Metadata      struct {
		Request string `json:"refund_id"` // empty for a return, and for a refund made in Stripe
	}
}

// stands reports whether the refund has reached the customer, or still may.
func (r refund) stands() bool { return r.Status != "failed" && r.Status != "canceled" }

func (r refund) key() refundKey {
	if r.Metadata.Request != "" {
		r.ID = ""
	}
	return refundKey{r.PaymentIntent, r.ID, r.Amount}
}

// The statuses of an open dispute.
const (
	chargeback = "needs_response"
	inquiry    = "warning_needs_response"
)

type dispute struct {
	ID, Status    string
	Amount        int64
	PaymentIntent string `json:"payment_intent"`
}

func (s *simulator) intents() []intent { return list[intent](s, "/v1/payment_intents") }

// account is a copy of Stripe's state.
type account struct {
	intents  []intent
	refunds  []refund // without those that release a canceled authorization
	disputes []dispute
}

func (s *simulator) account() account {
	a := account{s.intents(), list[refund](s, "/v1/refunds"), list[dispute](s, "/v1/disputes")}
	a.refunds = slices.DeleteFunc(a.refunds, func(r refund) bool {
		return slices.ContainsFunc(a.intents, func(i intent) bool { return i.ID == r.PaymentIntent && i.Received == 0 })
	})
	return a
}

func (a account) refunded(i intent) (total int64) {
	for _, r := range a.refunds {
		if r.PaymentIntent == i.ID && r.stands() {
			total += r.Amount
		}
	}
	return total
}

// held returns what is authorized, or captured and neither refunded nor lost in a dispute.
func (a account) held(i intent) int64 {
	return max(i.Capturable+i.Received-a.refunded(i)-a.disputed(i, "lost"), 0)
}

// disputed returns the amount of a payment's dispute, if the dispute has the status.
func (a account) disputed(i intent, status string) int64 {
	for _, d := range a.disputes {
		if d.PaymentIntent == i.ID && d.Status == status {
			return d.Amount
		}
	}
	return 0
}

func (a account) hasDispute(intent string) bool {
	return slices.ContainsFunc(a.disputes, func(d dispute) bool { return d.PaymentIntent == intent })
}

func (a account) openDisputes() []dispute {
	return slices.DeleteFunc(slices.Clone(a.disputes), func(d dispute) bool {
		return d.Status != chargeback && d.Status != inquiry
	})
}

func (s *simulator) setDispute(intent, status string) {
	s.m.note("%s", intent)
	s.call(http.MethodPost, "/_sim/payment_intents/"+accountName+"/"+intent+"/dispute", "status="+status, nil)
}

// list returns a collection, newest first. If the request uses up a fault that was meant for the shop, list arms the
// fault again.
func list[T any](s *simulator, path string) []T {
	var page struct{ Data []T }
	var hit []string
	for s.serve(http.MethodGet, path+"?limit=100", "", &page) != http.StatusOK {
		var log struct{ Requests []struct{ Fault string } }
		s.call(http.MethodGet, "/_sim/requests?limit=1", "", &log)
		hit = append(hit, log.Requests[0].Fault)
	}
	for _, kind := range hit {
		s.inject(kind, "GET "+path)
	}
	return page.Data
}

func (s *simulator) call(method, target, body string, out any) {
	if status := s.serve(method, target, body, out); status != http.StatusOK {
		s.m.t.Fatalf("%s %s: status %d", method, target, status)
	}
}

// serve calls the simulator directly, and decodes a successful response into out unless it is nil.
func (s *simulator) serve(method, target, body string, out any) (status int) {
	r, response := httptest.NewRequest(method, target, strings.NewReader(body)), httptest.NewRecorder()
	r.SetBasicAuth(secretKey, "")
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	s.handler.ServeHTTP(response, r)
	if out != nil && response.Code == http.StatusOK {
		s.m.must(json.Unmarshal(response.Body.Bytes(), out))
	}
	return response.Code
}
