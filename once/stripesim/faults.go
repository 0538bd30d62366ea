package stripesim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

type faultKind struct{ Kind, Description string }

// permissionDenied is the kind of fault that imitates an API key without a permission. The overview page lists its
// rules apart from other faults, with a "Grant permission" button that removes the rule.
const permissionDenied = "permission_denied"

var faultKinds = []faultKind{
	{"drop_before", "closes the connection before executing"},
	{"drop_after", "executes, then closes the connection"},
	{"slow", "waits delay_ms before executing"},
	{"slow_inside", "holds the idempotency key and object lock for delay_ms"},
	{"slow_after", "executes, then waits delay_ms"},
	{"truncate", "executes, then sends half of the body"},
	{"broken_json", "executes, then sends malformed JSON"},
	{"reset", "executes, then resets the connection mid-body"},
	{"html_502", "returns an HTML 502 without executing"},
	{"html_502_with_effect", "executes, then returns an HTML 502"},
	{"error_500_with_effect", "executes, then stores and returns a 500"},
	{"error_500_without_effect", "stores and returns a 500 without executing"},
	{"error_500_with_late_effect", "stores and returns a 500, then executes after delay_ms (default one minute)"},
	{"rate_limit", "returns 429 without executing"},
	{"conflict", "returns 409 idempotency_key_in_use without executing"},
	{"unavailable", "returns 503 with Stripe-Should-Retry: true without executing"},
	{"unauthorized", "returns 401 without executing"},
	{permissionDenied, "returns 403 without executing, as for a restricted key that may not create refunds"},
	{"duplicate_webhooks", "executes, then delivers each resulting event three times"},
	{"invalid_request", "returns 400 without executing"},
}

// FaultRule injects a fault into matching requests. Kind is, for example, "drop_after" for a lost response or
// "unavailable" for a 503. The simulator's reference and GET /_sim/faults list every kind.
type FaultRule struct {
	ID          string     `json:"id"`
	Kind        string     `json:"kind"`
	Probability float64    `json:"probability"` // 0 or absent means always
	Count       int        `json:"count"`       // maximum hits; 0 means unlimited
	Hits        int        `json:"hits"`
	DelayMS     int64      `json:"delay_ms,omitempty"`
	JitterMS    int64      `json:"jitter_ms,omitempty"` // mean of an exponentially distributed extra delay
	Match       FaultMatch `json:"match"`

	removed chan struct{} // closed when the rule is removed
}

// faultSet holds the active rules. They do not survive a restart.
type faultSet struct {
	mu    sync.Mutex
	rules []*FaultRule
	n     int
}

// add validates and activates a rule, and returns it with its ID.
func (f *faultSet) add(r FaultRule) (FaultRule, error) {
	known := func(k faultKind) bool { return k.Kind == r.Kind }
	switch {
	case !slices.ContainsFunc(faultKinds, known):
		return r, fmt.Errorf("unknown fault kind %q; GET /_sim/faults lists the kinds", r.Kind)
	case r.Probability < 0 || r.Probability > 1:
		return r, fmt.Errorf("probability %v is not between 0 and 1", r.Probability)
	case r.Count < 0 || r.DelayMS < 0 || r.JitterMS < 0:
		return r, fmt.Errorf("count, delay_ms and jitter_ms must not be negative")
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.n++
	r.ID, r.Hits = "fault_"+strconv.Itoa(f.n), 0
	r.removed = make(chan struct{})
	f.rules = append(f.rules, &r)
	return r, nil
}

// remove deletes a rule, or all rules if id is empty. Requests delayed by a deleted rule resume.
func (f *faultSet) remove(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules = slices.DeleteFunc(f.rules, func(r *FaultRule) bool {
		gone := id == "" || r.ID == id
		if gone {
			close(r.removed)
		}
		return gone
	})
}

// list returns copies of the rules.
func (f *faultSet) list() []FaultRule {
	f.mu.Lock()
	defer f.mu.Unlock()
	out := make([]FaultRule, len(f.rules))
	for i, r := range f.rules {
		out[i] = *r
	}
	return out
}

// pick returns the fault of the first rule that fires for the request, or nil. It counts the hit.
func (f *faultSet) pick(x *exchange) *faultHit {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.rules {
		if r.Count > 0 && r.Hits >= r.Count || !r.Match.matches(x) || r.Probability > 0 &&
			rand.Float64() >= r.Probability {
			continue
		}
		r.Hits++
		delay := time.Duration(r.DelayMS) * time.Millisecond
		if r.JitterMS > 0 {
			delay += time.Duration(rand.ExpFloat64() * float64(r.JitterMS) * float64(time.Millisecond))
		}
		return &faultHit{name: r.Kind, delay: delay, removed: r.removed}
	}
	return nil
}

// FaultMatch narrows a rule; empty fields match everything.
type FaultMatch struct {
	Endpoint string `json:"endpoint,omitempty"` // a method, or a route such as "POST /v1/refunds"
	Key      string `json:"key,omitempty"`      // idempotency key
	Amount   int64  `json:"amount,omitempty"`   // minor units, from the request or its PaymentIntent
	Customer string `json:"customer,omitempty"` // customer ID, from the request or its PaymentIntent
	Object   string `json:"object,omitempty"`   // id in the path
	Order    string `json:"order,omitempty"`    // metadata[order_id], from the request or its PaymentIntent
}

func (m *FaultMatch) matches(x *exchange) bool {
	if m.Endpoint != "" && m.Endpoint != x.ep.method && m.Endpoint != x.ep.method+" "+x.ep.path ||
		!matchesFilter(m.Key, x.key) || !matchesFilter(m.Object, x.id) {
		return false
	}
	if m.Amount == 0 && m.Customer == "" && m.Order == "" {
		return true
	}
	amount, customer, order := x.subject()
	return (m.Amount == 0 || m.Amount == amount) && matchesFilter(m.Customer, customer) && matchesFilter(m.Order, order)
}

// subject returns a request's amount, customer and order, from its parameters or the PaymentIntent it references.
func (x *exchange) subject() (amount int64, customer, order string) {
	amount, _ = strconv.ParseInt(x.reader.str("amount"), 10, 64) // an invalid amount counts as absent
	customer, order = x.reader.str("customer"), x.reader.str("metadata[order_id]")
	cred, err := authenticate(x.r, x.reader.p)
	a := x.srv.existingAccount(cred.account)
	if err != nil || a == nil {
		return amount, customer, order
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range []string{x.id, x.reader.str("payment_intent")} {
		if pi := a.intents.get(id); pi != nil {
			if amount == 0 {
				amount = pi.Amount
			}
			customer, order = deref(pi.Customer), pi.Metadata["order_id"]
		}
	}
	return amount, customer, order
}

// faultHit is the fault injected into one request. A nil *faultHit injects nothing.
type faultHit struct {
	name    string
	delay   time.Duration
	removed <-chan struct{} // closed when its rule is removed
}

func (h *faultHit) kind() string {
	if h == nil {
		return ""
	}
	return h.name
}

// sent returns the status that the client receives, or 0 if the connection is dropped.
func (h *faultHit) sent(status int) int {
	switch h.kind() {
	case "drop_before", "drop_after":
		return 0
	case "html_502", "html_502_with_effect":
		return http.StatusBadGateway
	}
	return status
}

// before injects the faults that occur before the idempotency key is looked up, so their responses are never stored. It
// reports whether it wrote a response.
func (h *faultHit) before(x *exchange) bool {
	var e *apiError
	retry := ""
	switch h.kind() {
	case "slow":
		h.wait(x)
	case "drop_before":
		x.logRequest(response{})
		panic(http.ErrAbortHandler)
	case "html_502":
		x.logRequest(response{status: http.StatusBadGateway})
		writeGatewayPage(x.w)
		return true
	case "rate_limit":
		e = rateLimited()
	case "conflict":
		e = keyInUse(x.key)
	case "unavailable":
		e = &apiError{status: 503, Type: typeAPI, Message: "Stripe is temporarily unavailable. Please try again."}
		retry = "true"
	case "unauthorized":
		e = unauthorized("Invalid API Key provided: sk_test_****. It was rolled.")
	case permissionDenied:
		e = invalid("", "The provided key does not have the required permissions for this endpoint. "+
			"Having the 'rak_charge_write' permission would allow this request to continue.")
		e.status = http.StatusForbidden
	case "invalid_request":
		e = invalid("", "The simulator rejected this request because of an injected fault.")
	}

	if e == nil {
		return false
	}
	resp := x.errorResponse(e)
	resp.retry = retry
	x.logRequest(resp)
	x.write(resp)
	return true
}

// inside runs the endpoint and injects faults that occur during execution. The caller holds the account's mutex.
func (h *faultHit) inside(x *exchange) (any, *apiError) {
	switch h.kind() {
	case "error_500_without_effect":
		return nil, internalError()
	case "error_500_with_effect":
		if _, err := x.run(); err != nil && !err.executed {
			return nil, err
		}
		return nil, internalError()
	case "error_500_with_late_effect":
		if err := x.ep.params.check(x.reader.p); err != nil {
			return nil, err
		}
		due := x.srv.clock.now().Add(cmp.Or(h.delay, time.Minute))
		x.acct.late = append(x.acct.late, lateRequest{call: x.call, due: due})
		return nil, internalError()
	case "slow_inside":
		id := x.lockID()
		released := make(chan struct{})
		x.acct.locked[id] = released
		x.acct.mu.Unlock()
		h.wait(x)
		x.acct.mu.Lock()
		delete(x.acct.locked, id)
		close(released)
	}
	return x.run()
}

// lateRequest is a request that returned a 500 and has yet to execute. It does not survive a restart.
type lateRequest struct {
	call call
	due  time.Time
}

// completeLateRequests executes the late requests that are due, in order of arrival. Their responses are discarded. If
// an object's state no longer allows a request, that request silently has no effect.
func (c *call) completeLateRequests() {
	var waiting []lateRequest
	for _, late := range c.acct.late {
		if late.due.After(c.srv.clock.now()) {
			waiting = append(waiting, late)
			continue
		}
		request := late.call
		request.now, request.versions, request.events = c.now, c.versions, c.events
		_, _ = request.ep.run(&request)
		c.versions, c.events = request.versions, request.events
	}
	c.acct.late = waiting
}

// after injects faults that follow execution and reports whether it wrote a response.
func (h *faultHit) after(x *exchange, resp response) bool {
	switch h.kind() {
	case "slow_after":
		h.wait(x)
		return false
	case "duplicate_webhooks":
		for _, e := range slices.Repeat(x.events, 2) {
			x.srv.hooks.resend(x.acct, e)
		}
	case "drop_after":
		panic(http.ErrAbortHandler)
	case "html_502_with_effect":
		writeGatewayPage(x.w)
		return true
	case "broken_json":
		cut := len(resp.body) / 2
		resp.body = append(append([]byte(nil), resp.body[:cut]...), "}]<oops"...)
		x.write(resp)
		return true
	case "truncate":
		x.w.Header().Set("Content-Length", strconv.Itoa(len(resp.body)))
		resp.body = resp.body[:len(resp.body)/2]
		x.write(resp)
		return true
	case "reset":
		x.w.Header().Set("Content-Length", strconv.Itoa(len(resp.body)))
		resp.body = resp.body[:len(resp.body)/2]
		x.write(resp)
		_ = http.NewResponseController(x.w).Flush() // best effort
		panic(http.ErrAbortHandler)
	}
	return false
}

// wait delays a request. The delay ends early when its rule is removed, or the server closes.
func (h *faultHit) wait(x *exchange) {
	timer := time.NewTimer(h.delay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-h.removed:
	case <-x.srv.running.Done():
	}
}

func writeGatewayPage(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html")
	w.WriteHeader(http.StatusBadGateway)
	_, _ = w.Write([]byte("<html>\r\n<head><title>502 Bad Gateway</title></head>\r\n" +
		"<body>\r\n<center><h1>502 Bad Gateway</h1></center>\r\n</body>\r\n</html>\r\n"))
}
