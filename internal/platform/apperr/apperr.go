// Package apperr defines errors with a user-facing message and a Kind that determines the HTTP status.
package apperr

import (
	"errors"
	"fmt"
)

// Kind classifies an error.
type Kind int

// Error kinds and their HTTP statuses.
const (
	Internal         Kind = iota // 500
	Invalid                      // 422: validation failed
	Malformed                    // 400: the request cannot be parsed
	NotFound                     // 404
	Unauthorized                 // 401
	Forbidden                    // 403
	Conflict                     // 409: the resource's state does not allow the request
	InFlight                     // 409: the same request is still in progress
	TooLarge                     // 413
	Unavailable                  // 503: a dependency is down
	MethodNotAllowed             // 405
	RateLimited                  // 429
	RequestTimeout               // 408
)

// Field is a validation error for one input.
type Field struct{ Name, Problem string }

// Error is an error whose Message is safe to show to users.
type Error struct {
	Kind    Kind
	Message string
	Fields  []Field
	// Type is an optional machine-readable code. See docs/api.md.
	Type string
	// Members are RFC 9457 extension members of the response.
	Members map[string]any
	cause   error
}

func (e *Error) Error() string {
	if e.cause != nil {
		return e.Message + ": " + e.cause.Error()
	}
	return e.Message
}

// Unwrap returns the cause, if any.
func (e *Error) Unwrap() error { return e.cause }

// New returns an error with a formatted user-facing message.
func New(kind Kind, format string, args ...any) *Error {
	return &Error{Kind: kind, Message: fmt.Sprintf(format, args...)}
}

// WithCause sets the underlying error, which is logged but not shown to users. It returns e.
func (e *Error) WithCause(cause error) *Error {
	e.cause = cause
	return e
}

// WithType sets e.Type and returns e.
func (e *Error) WithType(problemType string) *Error {
	e.Type = problemType
	return e
}

// With adds an entry to e.Members and returns e.
func (e *Error) With(name string, value any) *Error {
	if e.Members == nil {
		e.Members = map[string]any{}
	}
	e.Members[name] = value
	return e
}

// InvalidFields returns an Invalid error for the given fields.
func InvalidFields(fields ...Field) *Error {
	return &Error{Kind: Invalid, Message: "Some fields are invalid.", Fields: fields}
}

// InvalidField returns an Invalid error for one field, with a formatted problem.
func InvalidField(name, format string, args ...any) error {
	return InvalidFields(Field{Name: name, Problem: fmt.Sprintf(format, args...)})
}

// KindOf returns the kind of the first Error in err's chain, or Internal if there is none.
func KindOf(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return Internal
}
