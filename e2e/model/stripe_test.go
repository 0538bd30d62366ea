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

// simulator is Stripe, behind a network that can delay a request until long after its sender has given up.
type simulator struct {
	m       *machine
	url     string
	handler http.Handler

	mu        sync.Mutex
	delayPath string // suffix of the next POST to delay
	delayed   []*http.Request
}

func newSimulator(m *machine) *simulator {
	sim, err := stripesim.New(stripesim.Config{Logger: discardLog})
	if err != nil {
		m.t.Fatalf("starting the simulator: %v", err)
	}
	s := &simulator{m: m, handler: sim.Handler()}
	server := httptest.NewServer(s)
	s.url = server.URL
	m.t.Cleanup(func() { server.Close(); _ = sim.Close() })
	return s
}

// ServeHTTP receives the shop's requests.
func (s *simulator) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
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
	NextAction struct {
		RedirectToURL struct{ URL string } `json:"redirect_to_url"`
	} `json:"next_action"`
}

func (i intent) holdsMoney() bool { return i.Status == "succeeded" || i.Status == "requires_capture" }

func (i intent) String() string { return fmt.Sprintf("(%s for %d, %s)", i.ID, i.Amount, i.Status) }

type refund struct {
	ID            string
	Amount        int64
	PaymentIntent string `json:"payment_intent"`
}

func (s *simulator) intents() []intent { return list[intent](s, "/v1/payment_intents") }

// refunds omits those with which Stripe releases a canceled authorization.
func (s *simulator) refunds() []refund {
	return slices.DeleteFunc(list[refund](s, "/v1/refunds"), func(r refund) bool { return r.Amount >= orderUnit })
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
