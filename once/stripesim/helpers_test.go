package stripesim_test

import (
	"cmp"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/client"

	"once/stripesim"
)

const (
	intents   = "/v1/payment_intents"
	refunds   = "/v1/refunds"
	customers = "/v1/customers"
	tokens    = "/v1/test_helpers/confirmation_tokens"
	returnURL = "https://shop.example/return?order=ord_1"

	// Forms that create a $25.00 PaymentIntent.
	createForm    = "amount=2500&currency=usd&payment_method_types[]=card"
	payWith       = createForm + "&confirm=true&payment_method="
	payForm       = payWith + "pm_card_visa"
	declineForm   = payWith + "pm_card_visa_chargeDeclined"
	authorizeForm = payForm + "&capture_method=manual"
	challengeForm = payWith + "pm_card_threeDSecure2Required&return_url=" + returnURL

	visa = "payment_method=pm_card_visa"
)

// sim is a running simulator and a client for its "shop" account. Its clock only moves when the test advances it.
type sim struct {
	t      testing.TB
	cfg    stripesim.Config
	web    *httptest.Server
	server *atomic.Pointer[stripesim.Server]
	now    *atomic.Int64 // Unix seconds
	header http.Header
}

func start(t testing.TB, cfg stripesim.Config) *sim {
	t.Helper()
	s := &sim{t: t, cfg: cfg, server: new(atomic.Pointer[stripesim.Server]), now: new(atomic.Int64)}
	s.header = http.Header{
		"Authorization": {"Bearer sk_test_shop"},
		"Content-Type":  {"application/x-www-form-urlencoded"},
	}
	s.now.Store(time.Now().Unix())
	s.cfg.Now = func() time.Time { return time.Unix(s.now.Load(), 0) }
	s.cfg.Logger = slog.New(slog.DiscardHandler)

	s.open()
	s.web = httptest.NewServer(s)
	t.Cleanup(func() {
		s.web.CloseClientConnections()
		s.web.Close()
		_ = s.server.Load().Close() // the test may have closed it or broken its journal
	})
	return s
}

func (s *sim) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.server.Load().Handler().ServeHTTP(w, r)
}

func (s *sim) open() {
	s.t.Helper()
	server, err := stripesim.New(s.cfg)
	require.NoError(s.t, err)
	s.server.Store(server)
}

func (s *sim) stop() { require.NoError(s.t, s.server.Load().Close()) }

// restart reloads the simulator from its journal. The URL and the clock stay the same.
func (s *sim) restart() {
	s.stop()
	s.open()
}

func tempJournal(t testing.TB) string { return filepath.Join(t.TempDir(), "journal") }

// elapse moves the system clock, which also timestamps webhook signatures.
func (s *sim) elapse(d time.Duration) { s.now.Add(int64(d.Seconds())) }

// advance moves the simulated clock and processes whatever becomes due.
func (s *sim) advance(duration string) { s.control("/_sim/clock", fields{"advance": duration}) }

func (s *sim) withHeader(name, value string) *sim {
	clone := *s
	clone.header = s.header.Clone()
	clone.header.Set(name, value)
	return &clone
}

func (s *sim) withKey(key string) *sim { return s.withHeader("Idempotency-Key", key) }
func (s *sim) as(apiKey string) *sim   { return s.withHeader("Authorization", "Bearer "+apiKey) }

// do calls the HTTP handler directly. Tests of network faults use send.
func (s *sim) do(method, path, form string) response {
	if method != "POST" && form != "" {
		path, form = path+"?"+form, ""
	}
	req := httptest.NewRequest(method, s.web.URL+strings.TrimPrefix(path, s.web.URL), strings.NewReader(form))
	req.Header = s.header.Clone()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, req)
	return response{s.t, w.Code, w.Header(), w.Body.String()}
}

func (s *sim) get(path string) response        { return s.do("GET", path, "") }
func (s *sim) post(path, form string) response { return s.do("POST", path, form) }
func (s *sim) delete(path string) response     { return s.do("DELETE", path, "") }

// noRetryClient disables keep-alives, because net/http silently retries a request that has an Idempotency-Key when
// a reused connection fails.
var noRetryClient = &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}

// send makes a request over TCP. The status is 0 if no complete response arrives.
func (s *sim) send(method, target, form string) response {
	if strings.HasPrefix(target, "/") {
		target = s.web.URL + target
	}
	req, err := http.NewRequest(method, target, strings.NewReader(form))
	require.NoError(s.t, err)
	req.Header = s.header.Clone()

	resp, err := noRetryClient.Do(req)
	if err != nil {
		return response{t: s.t}
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return response{t: s.t}
	}
	return response{s.t, resp.StatusCode, resp.Header, string(body)}
}

// sdk returns a stripe-go client that retries once.
func (s *sim) sdk() *client.API {
	backend := stripe.GetBackendWithConfig(stripe.APIBackend, &stripe.BackendConfig{
		URL:               &s.web.URL,
		HTTPClient:        noRetryClient,
		MaxNetworkRetries: stripe.Int64(1),
		LeveledLogger:     &stripe.LeveledLogger{Level: stripe.LevelNull},
	})
	return client.New("sk_test_shop", &stripe.Backends{API: backend})
}

// control posts JSON to a /_sim endpoint.
func (s *sim) control(path string, body any) response {
	s.t.Helper()
	return s.withHeader("Content-Type", "application/json").post(path, toJSON(s.t, body)).want(200, nil)
}

// inject adds a fault rule. Removing the rule also ends its delays.
func (s *sim) inject(rule stripesim.FaultRule) (remove func()) {
	id := s.control("/_sim/faults", rule).id()
	return func() { s.delete("/_sim/faults/" + id) }
}

func (s *sim) failNext(kind string) { s.inject(stripesim.FaultRule{Kind: kind, Count: 1, DelayMS: 1}) }

// create creates a PaymentIntent and returns its ID.
func (s *sim) create(form string) string {
	s.t.Helper()
	return s.post(intents, form).id()
}

func (s *sim) intent(id string) response        { return s.get(intents + "/" + id) }
func (s *sim) confirm(id, form string) response { return s.post(intents+"/"+id+"/confirm", form) }
func (s *sim) capture(id, form string) response { return s.post(intents+"/"+id+"/capture", form) }
func (s *sim) cancel(id, form string) response  { return s.post(intents+"/"+id+"/cancel", form) }

// wantNet asserts the account's captured amount minus refunds, in US cents.
func (s *sim) wantNet(cents int) {
	s.t.Helper()
	require.Equal(s.t, cents, s.get("/_sim/ledger?account=shop").int("accounts.0.totals.usd.net"), "net amount")
}

// snapshot returns the body of every list endpoint, the balance and the ledger.
func (s *sim) snapshot() []string {
	bodies := []string{s.get("/v1/balance").body, s.get("/_sim/ledger?account=shop").body}
	for _, path := range listPaths {
		bodies = append(bodies, s.get(path+"?limit=100").want(200, nil).body)
	}
	return bodies
}

// await polls path until a field has the given value.
func (s *sim) await(path, field string, value any) {
	s.t.Helper()
	require.Eventually(s.t, func() bool { return toJSON(s.t, s.get(path).at(field)) == toJSON(s.t, value) },
		time.Minute, 2*time.Millisecond, "waiting for %s to have %s = %v", path, field, value)
}

type response struct {
	t      testing.TB
	status int
	header http.Header
	body   string
}

// fields is a JSON object. In assertions, its keys are paths as in response.at.
type fields = map[string]any

// absent is the value of a field that does not exist, as opposed to one that is null.
const absent = "<absent>"

// at returns the JSON value at a dotted path such as "data.0.id". In an array, "#" selects the length and "*" selects
// every element.
func (r response) at(path string) any {
	r.t.Helper()
	var value any
	require.NoError(r.t, json.Unmarshal([]byte(r.body), &value), r.body)
	return lookup(value, path)
}

func lookup(value any, path string) any {
	if path == "" {
		return value
	}
	name, rest, _ := strings.Cut(path, ".")
	switch v := value.(type) {
	case fields:
		if child, ok := v[name]; ok {
			return lookup(child, rest)
		}
	case []any:
		switch i, err := strconv.Atoi(name); {
		case name == "#":
			return float64(len(v))
		case name == "*":
			all := []any{}
			for _, child := range v {
				all = append(all, lookup(child, rest))
			}
			return all
		case err == nil && i < len(v):
			return lookup(v[i], rest)
		}
	}
	return absent
}

func (r response) str(path string) string {
	r.t.Helper()
	value := r.at(path)
	require.NotEqual(r.t, absent, value, "%s in %s", path, r.body)
	return value.(string)
}

// int returns 0 for an absent field.
func (r response) int(path string) int {
	n, _ := r.at(path).(float64)
	return int(n)
}

func (r response) list(path string) []any { return r.at(path).([]any) }
func (r response) id() string             { return r.str("id") }
func (r response) replayed() bool         { return r.header.Get("Idempotent-Replayed") == "true" }

// want asserts the status and the given fields.
func (r response) want(status int, want fields) response {
	r.t.Helper()
	require.Equal(r.t, status, r.status, r.body)
	if len(want) > 0 {
		body := r.at("")
		for path, value := range want {
			require.Equal(r.t, toJSON(r.t, value), toJSON(r.t, lookup(body, path)), "%s in %s", path, r.body)
		}
	}
	return r
}

// wantInvalid asserts an invalid_request_error whose message contains text. An empty code or param must be absent.
func (r response) wantInvalid(status int, code, param, text string) response {
	r.t.Helper()
	r.want(status, fields{
		"error.type":  "invalid_request_error",
		"error.code":  cmp.Or(code, absent),
		"error.param": cmp.Or(param, absent),
	})
	require.Contains(r.t, r.str("error.message"), text)
	return r
}

func (r response) wantReplayOf(first response) {
	r.t.Helper()
	require.Equal(r.t, first.status, r.status)
	require.Equal(r.t, first.body, r.body)
	require.True(r.t, r.replayed())
	require.Equal(r.t, first.header.Get("Request-Id"), r.header.Get("Original-Request"))
	require.NotEqual(r.t, first.header.Get("Request-Id"), r.header.Get("Request-Id"))
}

func toJSON(t testing.TB, value any) string {
	data, err := json.Marshal(value)
	require.NoError(t, err)
	return string(data)
}

// concurrently makes n requests at once and counts the responses by status.
func concurrently(n int, request func(i int) response) map[int]int {
	statuses := make(chan int)
	for i := range n {
		go func() { statuses <- request(i).status }()
	}
	counts := map[int]int{}
	for range n {
		counts[<-statuses]++
	}
	return counts
}
