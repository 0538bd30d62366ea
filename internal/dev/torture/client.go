package torture

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/PuerkitoBio/goquery"
)

const requestTimeout = 25 * time.Second

var (
	shopTransport = &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: 5 * time.Second}
	controlClient = &http.Client{Timeout: requestTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
)

// object is a JSON request body.
type object = map[string]any

// request is an HTTP request that can be sent repeatedly, to any server.
type request struct {
	method, path, body string
	header             http.Header
	onResponse         func(response) // optional; sendUntilFinal calls it with every final response
	onConflict         func() string  // optional; returns the body to send after a 409
}

func newRequest(method, path, contentType, body string) request {
	return request{method: method, path: path, body: body, header: http.Header{"Content-Type": {contentType}}}
}

func get(path string) request {
	return request{method: http.MethodGet, path: path, header: http.Header{}}
}

func postForm(path string, fields url.Values) request {
	return newRequest(http.MethodPost, path, "application/x-www-form-urlencoded", fields.Encode())
}

func postJSON(path string, body object) request {
	encoded, _ := json.Marshal(body) // contains only basic types
	return newRequest(http.MethodPost, path, "application/json", string(encoded))
}

func (q request) withAuth(token string) request {
	q.header.Set("Authorization", "Bearer "+token)
	return q
}

func (q request) withKey(idempotencyKey string) request {
	q.header.Set("Idempotency-Key", idempotencyKey)
	return q
}

func (q request) do(ctx context.Context, client *http.Client, origin string) response {
	req, err := http.NewRequestWithContext(ctx, q.method, origin+q.path, strings.NewReader(q.body))
	if err != nil {
		return response{err: err}
	}
	maps.Copy(req.Header, q.header)
	resp, err := client.Do(req)
	if err != nil {
		return response{err: err}
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return response{err: err}
	}
	return response{status: resp.StatusCode, location: resp.Header.Get("Location"), body: body}
}

// call sends q once, requires a 2xx status, and decodes the JSON response into result unless it is nil.
func call(ctx context.Context, origin string, q request, result any) error {
	resp := q.do(ctx, controlClient, origin)
	switch {
	case resp.err != nil:
		return resp.err
	case resp.status >= http.StatusMultipleChoices:
		return fmt.Errorf("%s %s: status %d: %.500s", q.method, q.path, resp.status, resp.body)
	case result == nil:
		return nil
	}
	return json.Unmarshal(resp.body, result)
}

// response is a complete HTTP response, or the error that prevented one.
type response struct {
	status   int
	location string
	body     []byte
	err      error
}

// final reports whether the request needs no retry.
func (r response) final() bool {
	return r.err == nil && r.status < http.StatusInternalServerError &&
		(r.status != http.StatusConflict || r.outOfStock()) && r.status != http.StatusTooManyRequests
}

func (r response) redirected() bool { return r.status == http.StatusSeeOther }

func (r response) find(selector string) *goquery.Selection {
	doc, err := goquery.NewDocumentFromReader(bytes.NewReader(r.body))
	if err != nil {
		return &goquery.Selection{}
	}
	return doc.Find(selector)
}

// attrs returns one attribute of every element that matches selector.
func (r response) attrs(selector, name string) []string {
	return r.find(selector).Map(func(_ int, s *goquery.Selection) string { return s.AttrOr(name, "") })
}

// form returns the hidden fields of the form that posts to action.
func (r response) form(action string) url.Values {
	fields := url.Values{}
	for _, input := range r.find(`form[action="` + action + `"] input[type="hidden"]`).EachIter() {
		fields.Set(input.AttrOr("name", ""), input.AttrOr("value", ""))
	}
	return fields
}

// client is one browser or API client of the shop. It is not safe for concurrent use.
type client struct {
	*run
	http *http.Client
	rnd  *rand.Rand
}

func (r *run) newClient(stream int) *client {
	jar, _ := cookiejar.New(nil) // never fails
	return &client{run: r, rnd: r.rand(stream), http: &http.Client{
		Transport: shopTransport, Timeout: requestTimeout, Jar: jar,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// send sends q once, to a random web server.
func (c *client) send(ctx context.Context, q request) response {
	return q.do(ctx, c.http, pick(c.rnd, c.env.Web...).URL())
}

// sendOrDuplicate sends q once or, for one POST in n, to every web server concurrently, like a double click.
func (c *client) sendOrDuplicate(ctx context.Context, q request, n int) []response {
	if q.method != http.MethodPost || c.rnd.IntN(n) > 0 {
		return []response{c.send(ctx, q)}
	}
	c.history.duplicates.Add(1)
	responses := make([]response, len(c.env.Web))
	var wg sync.WaitGroup
	for i, web := range c.env.Web {
		wg.Go(func() { responses[i] = q.do(ctx, c.http, web.URL()) })
	}
	wg.Wait()
	return responses
}

// sendUntilFinal retries q until it gets a final response or ctx is done.
func (c *client) sendUntilFinal(ctx context.Context, q request) response {
	for {
		var final *response
		responses := c.sendOrDuplicate(ctx, q, 8)
		for _, resp := range responses {
			if resp.final() {
				final = &resp
				if q.onResponse != nil {
					q.onResponse(resp)
				}
			}
		}
		if final != nil {
			return *final
		}

		if q.onConflict != nil && responses[0].status == http.StatusConflict {
			q.body = q.onConflict()
		}
		if !sleep(ctx, between(c.rnd, 100*time.Millisecond, 500*time.Millisecond)) {
			return response{err: ctx.Err()}
		}
		c.history.retries.Add(1)
	}
}

// poll repeats q for up to 30 seconds, and reports whether done accepted a response.
func (c *client) poll(ctx context.Context, q request, done func(response) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for !done(c.send(ctx, q)) {
		if !sleep(ctx, 700*time.Millisecond) {
			return false
		}
	}
	return true
}
