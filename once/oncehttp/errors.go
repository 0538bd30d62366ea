package oncehttp

import (
	"encoding/json"
	"fmt"
)

// Values of Error.Code, with the status that Middleware responds with.
const (
	CodeKeyMissing    = "idempotency-key-missing"   // 400
	CodeKeyMalformed  = "idempotency-key-malformed" // 400
	CodeKeyInUse      = "idempotency-key-in-use"    // 409 with Retry-After: the original request is still running
	CodeKeyExpired    = "idempotency-key-expired"   // 409 with Location: see Options.BindKeys
	CodeKeyReused     = "idempotency-key-reused"    // 422: the query or the body differs from the original's
	CodeBodyMalformed = "body-malformed"            // 400
	CodeBodyTooLarge  = "body-too-large"            // 413
	CodeUnavailable   = "key-store-unavailable"     // 503 with Retry-After: a Backend is down
)

// Error explains why a request was neither run nor replayed.
type Error struct {
	Code    string
	Message string // for the client
	Err     error  // the cause, if any; not for the client

	Location        string          // with CodeKeyExpired: the object that the key has created
	OriginalRequest string          // with CodeKeyReused: the original's Request.ID
	OriginalParams  json.RawMessage // with CodeKeyReused: what Options.StoreBody stored, or else JSON null
}

func (e *Error) Error() string {
	if e.Err != nil {
		return e.Message + ": " + e.Err.Error()
	}
	return e.Message
}

func (e *Error) Unwrap() error { return e.Err }

func malformedBody(cause error, format string, args ...any) error {
	return &Error{Code: CodeBodyMalformed, Message: fmt.Sprintf(format, args...), Err: cause}
}
