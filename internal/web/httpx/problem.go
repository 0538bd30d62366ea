package httpx

import (
	"cmp"
	"encoding/json"
	"maps"

	"shop/internal/platform/apperr"
)

// ProblemType is the media type of problem details (RFC 9457).
const ProblemType = "application/problem+json"

// Problem returns the status and problem details body for err. The type member is a relative URL, so that it is the
// same in every deployment.
func Problem(err error, requestID string) (status int, body []byte) {
	status, public := classify(err)
	name := responses[public.Kind].problemType
	if public.Kind == apperr.Invalid && len(public.Fields) > 0 {
		name = "invalid-fields"
	}
	name = cmp.Or(public.Type, name)

	members := map[string]any{}
	maps.Copy(members, public.Members)
	members["type"], members["title"], members["status"] = "/api/problems/"+name, problemTitle(name), status
	if public.Message != "" {
		members["detail"] = public.Message
	}
	if requestID != "" {
		members["request_id"] = requestID
	}
	var fields []map[string]string
	for _, field := range public.Fields {
		fields = append(fields, map[string]string{"field": field.Name, "detail": field.Problem})
	}
	if fields != nil {
		members["errors"] = fields
	}

	if body, err = json.Marshal(members); err != nil {
		return Problem(err, requestID) // an internal error has no custom members, so this cannot fail again
	}
	return status, body
}

func problemTitle(name string) string {
	for _, kind := range ProblemKinds {
		if kind.Name == name {
			return kind.Title
		}
	}
	return ""
}

// ProblemKind documents a problem type.
type ProblemKind struct {
	Name  string // last segment of the type URL; clients depend on it
	Title string
	Text  string // the cause and the remedy
}

const (
	fixAndRetry = "Nothing was stored. Fix the request and retry with the same idempotency key."
	retryLater  = "Wait for the time in Retry-After, then retry with the same idempotency key."
)

// ProblemKinds lists every problem type that the API returns.
var ProblemKinds = []ProblemKind{
	{"malformed-request", "Malformed request",
		"The body is incomplete, not UTF-8 JSON, nested too deeply, or has a duplicate member. " + fixAndRetry},
	{"invalid-fields", "Invalid fields", "The errors member lists each invalid field. " + fixAndRetry},
	{"refused", "Request refused",
		"The request is valid but not possible, such as a refund that exceeds the remaining amount. " +
			"A retry with the same idempotency key replays this response."},
	{"conflict", "State conflict",
		"The current state does not allow the request, such as a capture without an authorization. " +
			"This response is stored, so use a new idempotency key once the state has changed."},
	{"out-of-stock", "Out of stock",
		"The sku and available members name the product and the units left. " +
			"This response is stored, so use a new idempotency key to try again."},
	{"payment-undecided", "Payment in progress",
		"A charge for this order is in progress or has an unknown outcome, so another could charge twice. " +
			"Wait for the order's state to change, then retry with a new idempotency key."},
	{"payment-pending", "Payment not complete",
		"The payment has yet to succeed or be captured. Once it has, retry with the same idempotency key."},
	{"idempotency-key-missing", "Idempotency-Key missing",
		"Every request that changes something needs an Idempotency-Key header. Use a new random key per request."},
	{"idempotency-key-malformed", "Idempotency-Key malformed",
		"Send exactly one key of 1 to 255 printable ASCII characters."},
	{"idempotency-key-in-use", "Request in progress", "The original request is still running. " + retryLater},
	{"idempotency-key-reused", "Idempotency-Key reused",
		"The key was used with a different body; the differences member lists the fields. Use a new key."},
	{"idempotency-key-expired", "Idempotency-Key expired",
		"The key created an object more than 24 hours ago, and its response is no longer stored. " +
			"Retrieve the object from the location member. Use a new key only to create another object."},
	{"events-missed", "Events missed",
		"Events after your cursor have passed the 30-day retention period. " +
			"List again without the after parameter, and retrieve the orders to catch up."},
	{"not-found", "Not found", "The object does not exist or belongs to another merchant."},
	{"unauthorized", "Authentication required", "Send a valid API key as Authorization: Bearer KEY."},
	{"forbidden", "Permission denied", "The API key is read-only."},
	{"method-not-allowed", "Method not allowed", "The URL does not support this HTTP method."},
	{"too-large", "Request too large", "The body is limited to 64 KiB."},
	{"rate-limited", "Too many requests", "The RateLimit header shows the remaining quota. " + retryLater},
	{"unavailable", "Service unavailable", retryLater},
	{"internal", "Internal error",
		"The error is logged under request_id. It is safe to retry with the same idempotency key."},
}
