package oncetest

import (
	"cmp"
	"io"
	"net/http"
	"strings"
	"time"
)

// Provider is a simulated provider with an HTTP client and a clock of its own, such as the result of stripesim.Start.
// A fake that you write yourself can instead use [Env.HTTPClient] or [Env.Response], and [Env.Now].
type Provider interface {
	// HTTPClient returns the client that handlers use to reach the provider. Connect wraps its Transport.
	HTTPClient() *http.Client
	// Advance moves the provider's clock forward.
	Advance(d time.Duration)
}

// Connect lets the environment lose a provider's responses and move its clock.
func (e *Env) Connect(p Provider) {
	client := p.HTTPClient()
	client.Transport = transport{e, cmp.Or(client.Transport, http.DefaultTransport)}
	p.Advance(time.Duration(e.ahead.Load()))
	e.providers = append(e.providers, p)
}

// HTTPClient returns a client whose responses [Run] can lose. Give it to the code under test.
func (e *Env) HTTPClient() *http.Client {
	return &http.Client{Transport: transport{e, http.DefaultTransport}, Timeout: time.Minute}
}

// Response is for a fake provider that does not use HTTP. Call it after executing the named request. If it returns an
// error, [Run] is losing this response, so return that error instead.
func (e *Env) Response(request string) error { return e.trial.reach(losePrefix + request) }

type transport struct {
	env  *Env
	base http.RoundTripper
}

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.base.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if err := t.env.Response(requestName(r)); err != nil {
		_, _ = io.Copy(io.Discard, response.Body) // lets the provider finish
		_ = response.Body.Close()
		return nil, err
	}
	return response, nil
}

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
