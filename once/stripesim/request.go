package stripesim

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
	"time"
)

// response is a rendered API response.
type response struct {
	status   int
	body     []byte
	original string // request ID of the first request with the key
	replayed bool
	executed bool
	code     string // error code or type, for the log
	object   string // ID of the returned object, for the log
	retry    string // Stripe-Should-Retry
}

// errorResponse renders an error. For a publishable key, an embedded PaymentIntent is reduced to its public
// fields.
func (x *exchange) errorResponse(e *apiError) response {
	view := *e
	resp := response{status: e.status, executed: e.executed, code: e.Code}
	if resp.code == "" {
		resp.code = e.Type
	}
	if pi, ok := e.PaymentIntent.(*apiPaymentIntent); ok {
		resp.object = pi.ID
		if x.publishable {
			view.PaymentIntent = (&intent{apiPaymentIntent: *pi}).public()
		}
	}

	if x.acct != nil {
		view.RequestLogURL = "https://dashboard.stripe.com/test/logs/" + x.requestID + "?t=" +
			strconv.FormatInt(x.now, 10)
	}

	resp.body, _ = json.Marshal(map[string]*apiError{"error": &view}) // plain struct: cannot fail
	return resp
}

// exchange is a call together with its HTTP request and injected fault.
type exchange struct {
	call
	w       http.ResponseWriter
	r       *http.Request
	version string
	fault   *faultHit
}

// serve handles one API request.
func (s *Server) serve(ep *endpoint, w http.ResponseWriter, r *http.Request) {
	x := &exchange{w: w, r: r, version: apiVersion}
	x.srv, x.ep, x.requestID = s, ep, newID("req_", 14)
	x.id, x.sub = r.PathValue("id"), r.PathValue("sub")
	x.origin = s.origin(r)
	x.key = r.Header.Get("Idempotency-Key")
	x.now = s.clock.unix()
	allowOrigin(w.Header())

	var formErr *apiError
	x.reader.p, formErr = readForm(r)
	x.fault = s.faults.pick(x)
	if x.fault.before(x) {
		return
	}
	resp := x.handle(formErr)
	if !x.fault.after(x, resp) {
		x.write(resp)
	}
}

// readForm returns the parameters in the query and the POST body.
func readForm(r *http.Request) (params, *apiError) {
	if r.Method != http.MethodPost {
		return parseForm(r.URL.RawQuery)
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBodyBytes+1))
	if err != nil || len(body) > maxBodyBytes {
		// Drain the body, or a client that is still sending would miss the response.
		_, _ = io.Copy(io.Discard, io.LimitReader(r.Body, maxDrainBytes))
		return nil, &apiError{status: 413, Type: typeInvalid, Message: "Request body is larger than 1 MiB. Send less."}
	}
	if r.URL.RawQuery != "" {
		return parseForm(r.URL.RawQuery + "&" + string(body))
	}
	return parseForm(string(body))
}

// handle runs the checks that precede the idempotency layer, then executes the request. Errors from those checks
// are not stored under the key.
func (x *exchange) handle(formErr *apiError) response {
	if err := x.admit(formErr); err != nil {
		resp := x.errorResponse(err)
		x.logRequest(resp)
		return resp
	}
	return x.execute()
}

func (x *exchange) admit(formErr *apiError) *apiError {
	cred, err := authenticate(x.r, x.reader.p)
	if err != nil {
		return err
	}

	x.publishable, x.restricted = cred.publishable, cred.restricted
	x.acct = x.srv.account(cred.account)
	if err := x.checkRate(); err != nil {
		return err
	}
	if x.version, err = requestVersion(x.r.Header); err != nil {
		return err
	}

	switch {
	case formErr != nil:
		return formErr
	case x.publishable && !x.ep.public:
		return secretKeyRequired()
	case x.ep.method != http.MethodPost:
		x.key = "" // keys have no effect on GET and DELETE
	}
	return checkKey(x.key)
}

func (x *exchange) write(resp response) {
	h := x.w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Request-Id", x.requestID)
	h.Set("Date", time.Unix(x.now, 0).UTC().Format(http.TimeFormat))
	h.Set("Stripe-Version", x.version)
	h.Set("Cache-Control", "no-cache, no-store")
	if key := x.r.Header.Get("Idempotency-Key"); key != "" {
		h.Set("Idempotency-Key", key)
	}
	if resp.original != "" {
		h.Set("Original-Request", resp.original)
	}

	if resp.replayed {
		h.Set("Idempotent-Replayed", "true")
	}
	if resp.retry != "" {
		h.Set("Stripe-Should-Retry", resp.retry)
	} else if resp.status/100 == 4 && (resp.executed || resp.replayed) {
		h.Set("Stripe-Should-Retry", "false")
	}
	if resp.status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", `Basic realm="Stripe"`)
	}

	x.w.WriteHeader(resp.status)
	_, _ = x.w.Write(resp.body) // fails only if the client disconnected
}

// entry describes the exchange for the request log.
func (x *exchange) entry(resp response) requestEntry {
	e := requestEntry{
		Time:      x.srv.clock.now().Round(time.Microsecond),
		RequestID: x.requestID,
		Method:    x.r.Method,
		Path:      x.r.URL.Path,
		Endpoint:  x.ep.method + " " + x.ep.path,
		Key:       x.r.Header.Get("Idempotency-Key"),
		Params:    redactParams(x.reader.p),
		Status:    x.fault.sent(resp.status),
		Replayed:  resp.replayed,
		Executed:  resp.executed,
		Code:      resp.code,
		Object:    resp.object,
	}
	if x.acct != nil {
		e.Account = x.acct.name
	}

	e.Fault = x.fault.kind()
	return e
}

// run validates the parameters and calls the endpoint. It converts a panic to a 500.
func (x *exchange) run() (v any, err *apiError) {
	defer func() {
		if p := recover(); p != nil {
			x.srv.logger.Error("endpoint panicked", "endpoint", x.ep.path, "panic", fmt.Sprint(p), "stack",
				string(debug.Stack()))
			v, err = nil, internalError()
		}
	}()
	if err := x.ep.params.check(x.reader.p); err != nil {
		return nil, err
	}
	if err := x.ep.checkExpand(x.reader.p); err != nil && x.ep.params != nil {
		return nil, err
	}

	v, err = x.ep.run(&x.call)
	notFound := err != nil && err.status == http.StatusNotFound && x.ep.method == "GET" && !x.publishable
	if o := x.acct.findEmitted(x.r.URL.Path); o != nil && notFound {
		return o.wire(), nil
	}
	if err != nil {
		return nil, err
	}
	return x.expanded(v), nil
}

const keyMissing = "You did not provide an API key. You need to provide your API key in the Authorization header, " +
	"using Bearer auth (e.g. 'Authorization: Bearer YOUR_SECRET_KEY'). See " +
	"https://stripe.com/docs/api#authentication for details, or we can help at https://support.stripe.com/."

// credential is a valid API key.
type credential struct {
	account     string // shared by sk_test_x, rk_test_x and pk_test_x; Stripe-Account selects another
	publishable bool
	restricted  bool
}

// authenticate reads the API key from the Authorization header (Bearer or Basic) or from the "key" parameter that
// Stripe.js sends. Any well-formed test key is valid.
func authenticate(r *http.Request, p params) (credential, *apiError) {
	key := ""
	if bearer, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		key = strings.TrimSpace(bearer)
	} else if user, _, ok := r.BasicAuth(); ok {
		key = user
	} else if v, ok := p.get("key"); ok && strings.HasPrefix(v, "pk_") {
		key = v
	}
	if key == "" {
		return credential{}, unauthorized(keyMissing)
	}

	kind, rest, ok := strings.Cut(key, "_test_")
	switch {
	case strings.Contains(key, "_live_"):
		return credential{}, unauthorized("Invalid API Key provided: a live key. This is a simulator; use a test " +
			"key such as sk_test_shop.")
	case !ok || !validName(rest) || kind != "sk" && kind != "rk" && kind != "pk":
		return credential{}, unauthorized("Invalid API Key provided: " + maskKey(key))
	}
	name, err := actingAccount(r, rest)
	return credential{account: name, publishable: kind == "pk", restricted: kind == "rk"}, err
}

func validName(s string) bool {
	for _, c := range s {
		if !strings.ContainsRune(idAlphabet+"_", c) {
			return false
		}
	}
	return s != "" && len(s) <= 200
}

func unauthorized(message string) *apiError {
	return &apiError{status: 401, Type: typeInvalid, Message: message}
}

func maskKey(key string) string {
	if len(key) <= 12 {
		return "****"
	}
	return key[:8] + "****" + key[len(key)-4:]
}

func accountID(name string) string {
	sum := sha256.Sum256([]byte("account:" + name))
	return "acct_1" + hex.EncodeToString(sum[:8])
}

func secretKeyRequired() *apiError {
	e := invalid("", "This API call cannot be made with a publishable API key. Please use a secret API key. You "+
		"can find a list of your API keys at https://dashboard.stripe.com/account/apikeys.").
		withCode("secret_key_required")
	e.status = 403
	return e
}

// rateWindow counts the requests of one second.
type rateWindow struct {
	second int64
	n      int
}

// take counts a request and reports whether it is within limit.
func (w *rateWindow) take(now int64, limit int) bool {
	if w.second != now {
		w.second, w.n = now, 0
	}
	w.n++
	return w.n <= limit
}

// checkRate enforces Config.RateLimit. It runs before the idempotency layer, so a 429 does not reveal whether an
// earlier request with the key executed.
func (x *exchange) checkRate() *apiError {
	limit := x.srv.cfg.RateLimit
	window := &x.acct.writes
	if x.ep.method == "GET" {
		window = &x.acct.reads
	}
	x.acct.mu.Lock()
	defer x.acct.mu.Unlock()
	if limit <= 0 || window.take(x.now, limit) {
		x.srv.accepted.Add(1)
		return nil
	}
	x.srv.rateLimited.Add(1)
	return rateLimited()
}

func rateLimited() *apiError {
	e := invalid("", "Request rate limit exceeded. Learn more about rate limits here "+
		"https://stripe.com/docs/rate-limits.").withCode("rate_limit")
	e.status = 429
	return e
}

var versionPattern = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(\.[a-z]+)?$`)

// checkVersion accepts any date with an optional release name, so that SDKs newer than the simulator work.
// The version is echoed, but objects always use apiVersion.
func checkVersion(param, version string) *apiError {
	base, _, _ := strings.Cut(version, ";") // beta features follow a semicolon
	if match := versionPattern.FindStringSubmatch(strings.TrimSpace(base)); match != nil {
		if _, err := time.Parse(time.DateOnly, match[1]); err == nil {
			return nil
		}
	}
	return invalid(param, "Invalid Stripe API version: "+version+". Use the form 2023-10-16 or 2025-03-31.basil.")
}

// requestVersion validates and returns the requested API version.
func requestVersion(h http.Header) (string, *apiError) {
	v := h.Get("Stripe-Version")
	if v == "" {
		return apiVersion, nil
	}
	if err := checkVersion("", v); err != nil {
		return apiVersion, err
	}
	return v, nil
}
