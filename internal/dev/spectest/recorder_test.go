package spectest

import (
	"encoding/json"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

// exchange is a request to the simulator and its response.
type exchange struct {
	Method, Path, Query, Form string
	Status                    int
	Body                      []byte
}

func (x exchange) String() string { return x.Method + " " + x.Path + " " + x.Form + x.Query }

// undocumented reports whether the endpoint is private to Stripe.js and so missing from the specification.
func (x exchange) undocumented() bool { return x.Path == "/v1/confirmation_tokens" }

// recorder is an http.Handler that forwards requests to a simulator and records the exchanges.
type recorder struct {
	t   *testing.T
	sim http.Handler

	mu        sync.Mutex
	exchanges []exchange
}

func newRecorder(t *testing.T) *recorder {
	sim, err := stripesim.New(stripesim.Config{
		SearchLag: -1, LockWait: time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sim.Close()) })
	return &recorder{t: t, sim: sim.Handler()}
}

func (r *recorder) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	form, _ := io.ReadAll(req.Body)
	resp := serve(r.sim, req.Header, req.Method, req.URL.String(), string(form))
	x := exchange{req.Method, req.URL.Path, req.URL.RawQuery, string(form), resp.Code, resp.Body.Bytes()}

	r.mu.Lock()
	r.exchanges = append(r.exchanges, x)
	r.mu.Unlock()

	w.WriteHeader(x.Status)
	_, _ = w.Write(x.Body)
}

func serve(h http.Handler, header http.Header, method, target, body string) *httptest.ResponseRecorder {
	req := httptest.NewRequest(method, target, strings.NewReader(body))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	maps.Copy(req.Header, header)
	resp := httptest.NewRecorder()
	h.ServeHTTP(resp, req)
	return resp
}

var (
	secretKey      = http.Header{"Authorization": {"Bearer sk_test_spec"}}
	publishableKey = http.Header{"Authorization": {"Bearer pk_test_spec"}}
)

func withIdempotencyKey(key string) http.Header {
	header := secretKey.Clone()
	header.Set("Idempotency-Key", key)
	return header
}

func (r *recorder) send(header http.Header, method, path, form string) (body map[string]any) {
	r.t.Helper()
	require.NoError(r.t, json.Unmarshal(serve(r, header, method, path, form).Body.Bytes(), &body), path)
	return body
}

func (r *recorder) post(path, form string) map[string]any {
	return r.send(secretKey, "POST", path, form)
}
func (r *recorder) get(path string) map[string]any    { return r.send(secretKey, "GET", path, "") }
func (r *recorder) delete(path string) map[string]any { return r.send(secretKey, "DELETE", path, "") }

func id(object map[string]any) string { return object["id"].(string) }

// control calls a /_sim endpoint without recording it.
func (r *recorder) control(method, name, body string) {
	resp := serve(r.sim, http.Header{"Content-Type": {"application/json"}}, method, "/_sim/"+name, body)
	require.Equal(r.t, http.StatusOK, resp.Code, resp.Body.String())
}

func (r *recorder) advance(duration string) { r.control("POST", "clock", `{"advance":"`+duration+`"}`) }

// authenticate submits "approve" or "fail" on an intent's 3D Secure page.
func (r *recorder) authenticate(intent map[string]any, result string) {
	page := intent["next_action"].(map[string]any)["redirect_to_url"].(map[string]any)["url"].(string)
	require.Equal(r.t, http.StatusSeeOther, serve(r.sim, nil, "POST", page, "result="+result).Code)
}

// causeLockTimeout updates a PaymentIntent twice at once. One request holds the lock until the other has timed out.
func (r *recorder) causeLockTimeout(intent string) {
	r.control("POST", "faults", `{"kind":"slow_inside","delay_ms":60000}`)
	done := make(chan map[string]any)
	for range 2 {
		go func() { done <- r.post("/v1/payment_intents/"+intent, "description=x") }()
	}
	<-done
	r.control("DELETE", "faults", "")
	<-done
}
