package httpx

import (
	"encoding/json"
	"errors"
	"net/http"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
)

// ProblemType is the media type of an error for programs (RFC 9457).
const ProblemType = "application/problem+json"

// problemBase is where the types of problems are explained. The types are full
// paths, which RFC 9457 section 3.1.1 allows, so that they are the same in
// every deployment and still lead to a page.
const problemBase = "/api/problems/"

// Problem renders an error as the status and the problem+json body that a
// program gets.
func Problem(err error, requestID string) (status int, body []byte) {
	status = statusOf(err)
	kind := problemType(err, status)
	// Members that a problem adds may not hide those that every problem has.
	members := map[string]any{}
	e, ok := errors.AsType[*apperr.Error](err)
	if ok && status < 500 {
		for name, value := range e.Members {
			members[name] = value
		}
		var fields []map[string]string
		for _, f := range e.Fields {
			fields = append(fields, map[string]string{"field": f.Name, "detail": f.Problem})
		}
		if fields != nil {
			members["errors"] = fields
		}
	}
	members["type"], members["title"], members["status"] = problemBase+kind, titles[kind], status
	if detail := messageOf(err, status); detail != "" {
		members["detail"] = detail
	}
	if requestID != "" {
		members["request_id"] = requestID
	}
	body, marshalErr := json.Marshal(members)
	if marshalErr != nil { // a member that JSON cannot carry; say at least the rest
		body, _ = json.Marshal(map[string]any{"type": problemBase + kind, "title": titles[kind], "status": status})
	}
	return status, body
}

// ProblemKind is a kind of problem that the API knows. A name that has been
// given is never given to another kind.
type ProblemKind struct {
	Name  string // the last part of the type
	Title string
	Text  string // what it means and what to do
}

// ProblemKinds are all of them, as the page of the API and docs/api.md explain them.
var ProblemKinds = []ProblemKind{
	{"malformed-request", "The request cannot be read", "The body is not JSON, not UTF-8, nested too deep, or names a member twice, or it did not arrive whole or in time. Nothing was done and nothing is stored: mend it and send it with the same key."},
	{"invalid-fields", "Some fields cannot be used", "errors names each field and what is wrong with it. Nothing was done and nothing is stored: mend it and send it with the same key."},
	{"refused", "The request cannot be done", "It was understood and is not possible, such as a refund of more than is left. The answer is stored: a repeat with the same key gets it again."},
	{"conflict", "The state does not allow it", "It was understood and is not possible as things stand, such as a capture of money that is not held. The answer is stored: ask again with a new key when things have changed."},
	{"payment-undecided", "The payment of the order is not decided", "A charge of the order is under way, or its outcome is not known yet, so another one could take the money twice. Nothing was done. Wait until the order's state is decided (GET with wait) and ask again with a new key."},
	{"idempotency-key-missing", "The Idempotency-Key is missing", "Whatever changes something needs one, so that it can be repeated. Use a new random one for each thing that you want done."},
	{"idempotency-key-malformed", "The Idempotency-Key cannot be used", "It is empty, longer than 255 bytes, sent twice, or holds characters that are not printable ASCII."},
	{"idempotency-key-in-use", "The same request is being worked on", "The first one with this key has not been answered yet. Send it again, with the same key, after the time in Retry-After."},
	{"idempotency-key-reused", "The Idempotency-Key was used with another body", "differences names the fields. What the key was used for first has been done; use a new key for something else."},
	{"events-missed", "Events were missed", "Some that came after the event in after have been deleted: they are kept for 30 days. Begin again without after, and read the orders themselves for what was before."},
	{"not-found", "There is no such thing", "It does not exist, or it is another merchant's."},
	{"unauthorized", "Say who you are", "Send a key that is valid as Authorization: Bearer KEY."},
	{"forbidden", "This key may not do that", "The key can only read."},
	{"method-not-allowed", "This address cannot be used like that", "The address is there, with another method."},
	{"too-large", "The request is too large", "A body may have 64 KiB."},
	{"rate-limited", "Too many requests", "Send it again, with the same key, after the time in Retry-After. RateLimit tells how many are left."},
	{"unavailable", "A part of the shop does not answer", "Send it again, with the same key, after the time in Retry-After."},
	{"internal", "A fault of ours", "It is in our log under request_id. Send it again with the same key: if nothing was committed it is done now, and if something was you get its answer."},
}

// titles are the titles by name.
var titles = func() map[string]string {
	all := map[string]string{}
	for _, k := range ProblemKinds {
		all[k.Name] = k.Title
	}
	return all
}()

func problemType(err error, status int) string {
	e, ok := errors.AsType[*apperr.Error](err)
	switch {
	case ok && e.Type != "":
		return e.Type
	case status == http.StatusServiceUnavailable:
		return "unavailable"
	case status >= 500:
		return "internal"
	case status == http.StatusRequestEntityTooLarge:
		return "too-large"
	}
	switch apperr.KindOf(err) {
	case apperr.Invalid:
		if ok && len(e.Fields) > 0 {
			return "invalid-fields"
		}
		return "refused"
	case apperr.Malformed, apperr.TooSlow:
		return "malformed-request"
	case apperr.NotFound:
		return "not-found"
	case apperr.Unauthorized:
		return "unauthorized"
	case apperr.Forbidden:
		return "forbidden"
	case apperr.InFlight:
		return "idempotency-key-in-use"
	case apperr.MethodNotAllowed:
		return "method-not-allowed"
	case apperr.TooMany:
		return "rate-limited"
	}
	return "conflict"
}

// ProblemError answers with problem+json.
func (k *Kit) ProblemError(c *gin.Context, err error) {
	status, body := Problem(err, RequestID(c))
	k.logError(c, err, status)
	if apperr.KindOf(err) == apperr.InFlight || status == http.StatusServiceUnavailable {
		c.Header("Retry-After", "1")
	}
	c.Header("Cache-Control", "no-store")
	c.Abort()
	c.Data(status, ProblemType, body)
}
