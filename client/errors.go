package client

import (
	"net/http"
	"strings"
	"time"
)

// Error is a refusal of the API (RFC 9457). errors.Is tells the kinds apart.
type Error struct {
	Type      string       `json:"type"` // such as /api/problems/conflict
	Title     string       `json:"title"`
	Status    int          `json:"status"`
	Detail    string       `json:"detail"`
	RequestID string       `json:"request_id"`
	Fields    []FieldError `json:"errors"`      // the fields that cannot be used
	Differs   []Difference `json:"differences"` // from the body that the key was used with

	after time.Duration // how long the server wants to be left alone; 0 when it does not say
}

// FieldError names a field that cannot be used.
type FieldError struct {
	Field  string `json:"field"`
	Detail string `json:"detail"`
}

// Difference names a field in which two bodies under one key differ.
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

// Temporary says whether the same request may be answered otherwise when it is
// sent again under the same key. A refusal that is not in the shop's own words comes
// from something in between, and says nothing about what the shop has done.
func (e *Error) Temporary() bool {
	moved := e.Status == http.StatusMovedPermanently || e.Status == http.StatusPermanentRedirect
	return !moved && !strings.HasPrefix(e.Type, problems) || e.Status >= 500 || e.Status == http.StatusTooManyRequests || e.Status == http.StatusRequestTimeout || e.Is(ErrKeyInUse)
}

// problems is where the API explains its problems. Whatever else refuses is not the shop.
const problems = "/api/problems/"

// Kind is a kind of problem, to be used with errors.Is.
type Kind string

// The kinds that a program acts upon; docs/api.md explains all of them.
const (
	ErrInvalid      Kind = "invalid-fields"
	ErrRefused      Kind = "refused"
	ErrConflict     Kind = "conflict"
	ErrNotFound     Kind = "not-found"
	ErrUnauthorized Kind = "unauthorized"
	ErrForbidden    Kind = "forbidden"
	ErrRateLimited  Kind = "rate-limited"
	ErrPending      Kind = "payment-pending"
	ErrUndecided    Kind = "payment-undecided"
	ErrKeyReused    Kind = "idempotency-key-reused"
	ErrKeyInUse     Kind = "idempotency-key-in-use"
	ErrEventsMissed Kind = "events-missed"
)

func (k Kind) Error() string { return string(k) }

// Is makes errors.Is(err, ErrConflict) work.
func (e *Error) Is(target error) bool {
	kind, ok := target.(Kind)
	return ok && e.Type == problems+string(kind)
}
