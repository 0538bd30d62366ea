// Package client is a Go client for the shop API. It adds an Idempotency-Key to every POST and retries transient
// failures with the same key, so a call takes effect at most once. Amounts are in minor units, such as cents.
//
// To avoid the shop's dependencies, copy this directory into your module. It uses only the standard library.
package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Client sends requests with one API key. It is safe for concurrent use.
type Client struct {
	base, origin, key      string
	http                   *http.Client
	maxAttempts            uint
	initialDelay, maxDelay time.Duration
}

// Option configures a Client.
type Option func(*Client)

// WithHTTPClient sets the HTTP client. The default has a one-minute timeout.
func WithHTTPClient(c *http.Client) Option { return func(cl *Client) { cl.http = c } }

// WithMaxAttempts limits the attempts per call. The default is 8; 0 retries until the context is done.
func WithMaxAttempts(n uint) Option { return func(cl *Client) { cl.maxAttempts = n } }

// WithBackoff sets the range of the exponential retry delay. The default is 200 ms to 10 s.
func WithBackoff(initialDelay, maxDelay time.Duration) Option {
	return func(cl *Client) { cl.initialDelay, cl.maxDelay = initialDelay, maxDelay }
}

// New returns a client for the API at base, such as https://shop.example/api/v1.
func New(base, apiKey string, options ...Option) (*Client, error) {
	u, err := url.Parse(base)
	if err != nil || u.Host == "" {
		return nil, fmt.Errorf("invalid base URL %q: want a URL such as https://shop.example/api/v1", base)
	}
	if apiKey == "" {
		return nil, errors.New("missing API key: create one with shop apikey add")
	}
	c := &Client{
		base: strings.TrimSuffix(base, "/"), origin: u.Scheme + "://" + u.Host, key: apiKey,
		http: &http.Client{Timeout: time.Minute}, maxAttempts: 8,
		initialDelay: 200 * time.Millisecond, maxDelay: 10 * time.Second,
	}
	for _, o := range options {
		o(c)
	}
	httpClient := *c.http
	httpClient.CheckRedirect = keepMethod(httpClient.CheckRedirect)
	c.http = &httpClient
	return c, nil
}

// CallOption configures one call.
type CallOption func(*request)

// WithKey sets the idempotency key, which is random by default. Use a stable key to retry safely after your process
// restarts. A response is replayed for 24 hours (see Meta.Expires). After that, a key that created an object fails
// with ErrKeyExpired, and Error.Location names the object.
func WithKey(key string) CallOption { return func(c *request) { c.key = key } }

// Wait long-polls for up to d, until the work is done or the customer must act.
func Wait(d time.Duration) CallOption { return func(c *request) { c.wait = d } }

// request holds the values shared by all attempts of a call.
type request struct {
	method, path string
	body         []byte
	key          string
	wait         time.Duration
	etag         string
}

// Meta is response metadata.
type Meta struct {
	RequestID string
	Replayed  bool      // the server returned a stored response
	Key       string    // the Idempotency-Key sent
	Expires   time.Time // when the response stops being replayed
	Attempts  int

	etag        string
	notModified bool
}

// do sends a request with retries and decodes the response into out.
func (c *Client) do(ctx context.Context, method, path string, in, out any, options []CallOption) (Meta, error) {
	r := request{method: method, path: path}
	if method == http.MethodPost {
		r.key = strings.ToLower(rand.Text())
	}
	for _, o := range options {
		o(&r)
	}
	if in != nil {
		body, err := json.Marshal(in)
		if err != nil {
			return Meta{}, fmt.Errorf("encoding the body of %s %s: %w", method, path, err)
		}
		r.body = body
	}

	meta := Meta{Key: r.key}
	err := c.retry(ctx, func() error {
		meta.Attempts++
		return c.send(ctx, r, out, &meta)
	})
	if err != nil {
		return meta, fmt.Errorf("%s %s: %w", method, path, err)
	}
	return meta, nil
}

// send makes one attempt.
func (c *Client) send(ctx context.Context, r request, out any, meta *Meta) error {
	target := c.base + r.path
	if strings.HasPrefix(r.path, "/api/") {
		target = c.origin + r.path // a link from an earlier response
	}
	req, err := http.NewRequestWithContext(ctx, r.method, target, bytes.NewReader(r.body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+c.key)
	if r.body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if r.key != "" {
		req.Header.Set("Idempotency-Key", r.key)
	}
	wait := r.wait
	if c.http.Timeout > 0 {
		wait = min(wait, c.http.Timeout/2) // the long poll must end before the client times out
	}
	if wait > 0 {
		req.Header.Set("Prefer", "wait="+strconv.Itoa(int(wait.Round(time.Second)/time.Second)))
	}
	if r.etag != "" {
		req.Header.Set("If-None-Match", r.etag)
	}

	resp, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(resp.Body, 8<<20))
	if err != nil {
		return fmt.Errorf("reading the response: %w", err)
	}

	meta.RequestID, meta.Replayed = resp.Header.Get("Request-Id"), resp.Header.Get("Idempotent-Replayed") == "true"
	meta.Expires, _ = http.ParseTime(resp.Header.Get("Idempotency-Key-Expires"))
	meta.etag, meta.notModified = resp.Header.Get("ETag"), resp.StatusCode == http.StatusNotModified
	if meta.notModified {
		return nil
	}
	if resp.StatusCode < 300 {
		if out == nil {
			return nil
		}
		if err := json.Unmarshal(raw, out); err != nil {
			return fmt.Errorf("reading the response: %w", err)
		}
		return nil
	}
	return parseError(resp, raw)
}

// keepMethod rejects redirects that change the method. Otherwise net/http would turn POST /orders into a GET, and the
// call would appear to succeed.
func keepMethod(next func(*http.Request, []*http.Request) error) func(*http.Request, []*http.Request) error {
	return func(req *http.Request, via []*http.Request) error {
		switch {
		case req.Method != via[0].Method:
			return http.ErrUseLastResponse
		case next != nil:
			return next(req, via)
		case len(via) >= 10:
			return errors.New("stopped after 10 redirects")
		}
		return nil
	}
}

func parseError(resp *http.Response, raw []byte) *Error {
	apiErr := &Error{Status: resp.StatusCode, RequestID: resp.Header.Get("Request-Id")}
	if json.Unmarshal(raw, apiErr) != nil || apiErr.Title == "" {
		apiErr.Title = http.StatusText(resp.StatusCode) // probably from a proxy
	}
	if location := resp.Header.Get("Location"); resp.StatusCode < 400 && location != "" {
		apiErr.Detail = "redirected to " + location
	}
	if seconds, err := strconv.Atoi(resp.Header.Get("Retry-After")); err == nil && seconds > 0 {
		apiErr.retryAfter = time.Duration(seconds) * time.Second
	}
	return apiErr
}

// retry calls try until it succeeds, fails permanently, runs out of attempts or ctx is done. It honors Retry-After,
// and otherwise uses exponential backoff with jitter.
func (c *Client) retry(ctx context.Context, try func() error) error {
	delay := max(c.initialDelay, 1)
	for n := uint(1); ; n++ {
		err := try()
		if err == nil {
			return nil
		}
		apiErr, ok := errors.AsType[*Error](err)
		if ok && !apiErr.Temporary() || n == c.maxAttempts {
			return err
		}
		wait := delay/2 + mathrand.N(delay)
		if ok && apiErr.retryAfter > 0 {
			wait = apiErr.retryAfter
		}
		if ctxErr := sleep(ctx, wait); ctxErr != nil {
			return fmt.Errorf("%w; last attempt: %w", ctxErr, err)
		}
		delay = min(delay+delay/2, max(c.maxDelay, 1))
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
