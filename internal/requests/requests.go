// Package requests adds what only the shop needs to package oncehttp, which runs each API request and form submission
// once per key. Personal data in a request is stored as a keyed hash that can be erased, a reused key is reported with
// the fields that differ, and errors are of type *apperr.Error.
package requests

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"once"
	"once/oncehttp"
	"shop/internal/platform/apperr"
	"shop/internal/platform/installation"
)

// Operation kinds for oncehttp.Options.Kind.
const (
	RequestKind = "http-request"    // an API request with an Idempotency-Key header
	FormKind    = "form-submission" // an HTML form with a token
)

// Store runs requests and keeps their responses.
type Store struct {
	keys          *oncehttp.Store
	installation  installation.Installation
	privateFields []string
}

// NewStore returns a Store. privateFields names the top-level members of bodies that are stored only as hashes.
func NewStore(ops *once.Client, i installation.Installation, opts *oncehttp.Options, privateFields ...string) *Store {
	withBody := *cmp.Or(opts, &oncehttp.Options{})
	withBody.StoreBody = true // to report the fields that differ, and to recognize a retry after erasure
	return &Store{keys: oncehttp.NewStore(ops, &withBody), installation: i, privateFields: privateFields}
}

// Request is a request to run once.
type Request struct {
	HTTP         *http.Request
	Scope, Key   string   // see oncehttp.Identity
	Body         any      // what must be the same in a duplicate; stored as JSON
	ID           string   // the server's request ID
	PublicFields []string // the members of Body whose values a mismatch error may quote
}

// Do is [oncehttp.Store.Do]. It ignores the URL's query, which never changes the effect of a POST in the shop:
// a client may retry with another value of wait.
func (s *Store) Do(ctx context.Context, r Request, handler oncehttp.Handler) (oncehttp.Result, error) {
	body, err := s.storedBody(r)
	if err != nil {
		return oncehttp.Result{}, err
	}
	request := oncehttp.NewRequest(r.HTTP, r.Scope, s.storedKey(r.Key), body)
	request.Query, request.ID = "", r.ID

	result, err := s.keys.Do(ctx, request, handler)
	if original, ok := reusedKey(err); ok {
		if masked, erased := s.eraseLike(original.OriginalParams, body); erased {
			request.Body = masked
			result, err = s.keys.Do(ctx, request, handler)
		}
	}
	if original, ok := reusedKey(err); ok {
		return result, mismatchError(original, diff(original.OriginalParams, request.Body, r.PublicFields))
	}
	return result, AppError(err)
}

func reusedKey(err error) (*oncehttp.Error, bool) {
	e, ok := errors.AsType[*oncehttp.Error](err)
	return e, ok && e.Code == oncehttp.CodeKeyReused
}

func mismatchError(e *oncehttp.Error, differences []Difference) error {
	err := apperr.New(apperr.Invalid,
		"This idempotency key was used with a different request body. Use a new key for a new request.").
		WithType(e.Code).With("original_request", e.OriginalRequest).WithCause(e)
	if len(differences) > 0 {
		err = err.With("differences", differences)
	}
	return err
}

// AppError converts an *oncehttp.Error to an *apperr.Error, and returns other errors as they are.
// The codes that concern the key are also the API's problem types.
func AppError(err error) error {
	e, ok := errors.AsType[*oncehttp.Error](err)
	if !ok {
		return err
	}
	converted := apperr.New(apperr.Malformed, "%s", e.Message).WithType(e.Code).WithCause(e)
	switch e.Code {
	case oncehttp.CodeKeyInUse:
		converted.Kind = apperr.InFlight
	case oncehttp.CodeKeyExpired:
		converted.Kind = apperr.Conflict
		return converted.With("location", e.Location)
	case oncehttp.CodeBodyMalformed:
		converted.Type = ""
	}
	return converted
}
