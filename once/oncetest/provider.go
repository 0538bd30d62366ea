package oncetest

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing/iotest"
	"time"
)

// Provider is a simulated provider with an HTTP client and a clock of its own, such as the result of stripesim.Start.
// For any other provider, use [Env.NewServer], or a fake of your own with [Env.HTTPClient] or [Env.Response].
type Provider interface {
	// HTTPClient returns the client that handlers use to reach the provider. Connect wraps its Transport.
	HTTPClient() *http.Client
	// Advance moves the provider's clock. d can be negative only in the first call, which Connect makes.
	Advance(d time.Duration)
}

// Connect lets the environment fail a provider's requests and move its clock. If p is a stripesim.Sim, [Run] also
// repeats its events.
func (e *Env) Connect(p Provider) {
	client := p.HTTPClient()
	client.Transport = transport{e, cmp.Or(client.Transport, http.DefaultTransport)}
	p.Advance(time.Duration(e.ahead.Load()))
	e.providers = append(e.providers, p)
	if source, ok := p.(eventSource); ok {
		e.eventSources = append(e.eventSources, source)
	}
}

// HTTPClient returns a client whose requests [Run] can fail. Give it to the code under test.
func (e *Env) HTTPClient() *http.Client {
	return &http.Client{Transport: transport{e, http.DefaultTransport}, Timeout: time.Minute}
}

// Response is for a fake provider that does not use HTTP. Call it after executing the named request. If it returns an
// error, [Run] is simulating a lost response, and your fake must return that error instead of its result. Run cannot
// drop such a request or give it an error status.
func (e *Env) Response(request string) error { return e.trial.reach(responsePoint, request, "").err }

type transport struct {
	env  *Env
	base http.RoundTripper
}

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	kind := writePoint
	if isRead(r) {
		kind = readPoint
	}
	f := t.env.trial.reach(kind, requestName(r), fmt.Sprintln(r.Method, r.URL, r.Header.Get("Idempotency-Key")))
	if f == (fault{}) {
		return t.base.RoundTrip(r)
	}

	if f.executed {
		response, err := t.base.RoundTrip(r)
		if err != nil {
			return nil, err
		}
		body, _ := io.ReadAll(response.Body) // lets the provider finish
		_ = response.Body.Close()
		if f.bodyErr != nil {
			response.Body = cutShort(body, f.bodyErr)
			return response, nil
		}
	} else if r.Body != nil {
		_ = r.Body.Close()
	}
	if f.err != nil {
		return nil, f.err
	}
	recorder := httptest.NewRecorder()
	recorder.Header().Set("Content-Type", "application/json")
	recorder.WriteHeader(f.status)
	fmt.Fprintf(recorder, `{"error":{"type":"api_error","message":"oncetest: injected status %d"}}`, f.status)
	response := recorder.Result()
	response.Request = r
	return response, nil
}

// cutShort returns the first half of body, followed by err. An empty body cannot be cut.
func cutShort(body []byte, err error) io.ReadCloser {
	if len(body) == 0 {
		return http.NoBody
	}
	return io.NopCloser(io.MultiReader(bytes.NewReader(body[:len(body)/2]), iotest.ErrReader(err)))
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// requestName returns a name such as "POST payment_intents confirm". It omits path segments that look like an ID or a
// version, so that a subtest has the same name every time.
func requestName(r *http.Request) string {
	words := []string{r.Method}
	for segment := range strings.SplitSeq(r.URL.Path, "/") {
		if segment != "" && segment == strings.ToLower(segment) && !strings.ContainsAny(segment, "0123456789") {
			words = append(words, segment)
		}
	}
	return strings.Join(words, " ")
}
