package client

import (
	"net/http"
	"strings"
	"time"
)

// Error is an API error response (RFC 9457). Use errors.Is to check its Kind.
type Error struct {
	Type        string       `json:"type"` // such as /api/problems/conflict
	Title       string       `json:"title"`
	Status      int          `json:"status"`
	Detail      string       `json:"detail"`
	RequestID   string       `json:"request_id"`
	Fields      []FieldError `json:"errors"`      // set for ErrInvalid
	Differences []Difference `json:"differences"` // set for ErrKeyReused
	SKU         string       `json:"sku"`         // set for ErrOutOfStock
	Available   int          `json:"available"`   // units left of SKU
	Location    string       `json:"location"`    // set for ErrKeyExpired: the path of the existing object

	retryAfter time.Duration
}

// FieldError describes an invalid field.
type FieldError struct {
	Field  string `json:"field"`
	Detail string `json:"detail"`
}

// Difference is a field that differs between two requests with the same idempotency key.
type Difference struct {
	Field    string `json:"field"`
	Original any    `json:"original"` // nil if the field is sensitive
	Current  any    `json:"current"`
}

func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.Title)
	if e.Detail != "" {
		b.WriteString(": " + e.Detail)
	}
	for _, f := range e.Fields {
		b.WriteString(" " + f.Field + ": " + f.Detail)
	}
	if e.RequestID != "" {
		b.WriteString(" (" + e.RequestID + ")")
	}
	return b.String()
}

// Temporary reports whether to retry with the same key. Errors from proxies, except permanent redirects, are
// temporary because they do not show whether the API processed the request.
func (e *Error) Temporary() bool {
	moved := e.Status == http.StatusMovedPermanently || e.Status == http.StatusPermanentRedirect
	return !moved && !strings.HasPrefix(e.Type, problemPrefix) ||
		e.Status >= 500 || e.Status == http.StatusTooManyRequests || e.Status == http.StatusRequestTimeout ||
		e.Is(ErrKeyInUse)
}

const problemPrefix = "/api/problems/"

// Kind is an error type, for use with errors.Is.
type Kind string

// Common error types. See docs/api.md for the full list.
const (
	ErrInvalid      Kind = "invalid-fields"
	ErrRefused      Kind = "refused"
	ErrConflict     Kind = "conflict"
	ErrNotFound     Kind = "not-found"
	ErrUnauthorized Kind = "unauthorized"
	ErrForbidden    Kind = "forbidden"
	ErrRateLimited  Kind = "rate-limited"
	ErrOutOfStock   Kind = "out-of-stock"
	ErrPending      Kind = "payment-pending"
	ErrUndecided    Kind = "payment-undecided"
	ErrKeyReused    Kind = "idempotency-key-reused"
	ErrKeyInUse     Kind = "idempotency-key-in-use"
	ErrKeyExpired   Kind = "idempotency-key-expired"
	ErrEventsMissed Kind = "events-missed"
)

func (k Kind) Error() string { return string(k) }

// Is reports whether target is e's Kind.
func (e *Error) Is(target error) bool {
	kind, ok := target.(Kind)
	return ok && e.Type == problemPrefix+string(kind)
}
