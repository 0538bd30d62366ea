// Package idempotency runs an HTTP request once per idempotency key and replays its response to every retry.
//
// The handler's changes, the key and the response commit in one transaction, so a crash leaves either all three or
// none. [Middleware] implements the Idempotency-Key header for net/http
// (https://datatracker.ietf.org/doc/draft-ietf-httpapi-idempotency-key-header/). [Store.Do] is the same mechanism
// for callers that get the key elsewhere, such as from a hidden form field.
//
// Requests are stored as operations; the package has no tables of its own.
package idempotency

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/platform/apperr"
)

// Operation kinds for Options.Kind.
const (
	RequestKind = "http-request"    // a request with an Idempotency-Key header
	FormKind    = "form-submission" // an HTML form with a token
)

// Options configures a Store.
type Options struct {
	Kind      string        // default RequestKind
	ScopeType string        // what Request.Scope names, such as "account"; becomes the operation's subject type
	TTL       time.Duration // how long a response is replayed before its key can be reused; 0 means forever
	MaxWait   time.Duration // how long a retry waits for the original request to finish; default 2 seconds
	// BindKeys keeps a key that created an object from being reused after the TTL. A request has created an object
	// if its response has status 201 or 202 and a Location.
	BindKeys bool
	// PrivateFields names the top-level members of request bodies that are stored only as hashes, such as "email".
	PrivateFields []string
}

// Store runs requests and keeps their responses.
type Store struct {
	ops  *once.Client
	opts Options
}

// NewStore returns a Store that records requests in ops.
func NewStore(ops *once.Client, opts Options) *Store {
	opts.Kind = cmp.Or(opts.Kind, RequestKind)
	return &Store{ops: ops, opts: opts}
}

// Identity is what makes two requests the same request. It is stored as the operation's identity.
type Identity struct {
	// Scope is the account that owns the key. Do not use a credential: a retry must still be recognized after
	// credentials are rotated.
	Scope    string `json:"scope"`
	Endpoint string `json:"endpoint"` // such as "POST /orders"
	Key      string `json:"key"`
}

// Request is a request to run once.
type Request struct {
	Identity
	// Body must be the same on every retry. It is any value that encodes as JSON, or a []byte from CanonicalBody.
	// It is stored, so leave out passwords.
	Body any
	// ID is the server's request ID, if any.
	ID string
	// PublicFields names the JSON members whose values a mismatch error may quote.
	PublicFields []string
}

// Response is a stored response.
type Response struct {
	Status      int    `json:"status"`
	ContentType string `json:"content_type,omitempty"`
	Location    string `json:"location,omitempty"`
	Body        string `json:"body"`                 // UTF-8 text
	RequestID   string `json:"request_id,omitempty"` // Request.ID of the original request; set by Do
	// Provisional marks a response that the caller will replace with Commands.SwapResult before sending it.
	Provisional bool `json:"provisional,omitzero"`
}

// Result is a response and the operation that stores it.
type Result struct {
	Response
	Operation once.Key
	Replayed  bool
	ExpiresAt *time.Time // when the response stops being replayed; nil without a TTL
}

// A Handler performs a request in tx. It should derive the IDs of new objects from key.
//
// A response with status 400 or above is stored and replayed, but the handler's changes are rolled back.
// An error stores nothing, so the client can retry with the same key.
type Handler func(ctx context.Context, tx pgx.Tx, key once.Key) (Response, error)

var errRollback = errors.New("the handler rejected the request")

// Do calls handler and stores its response, or returns the stored response if r is a retry.
//
// Besides handler's errors, Do returns an *apperr.Error of type TypeKeyInUse if the original request is still
// running after MaxWait, and of type TypeKeyReused if the key was used with a different body. After
// the TTL of a bound key, the type is TypeKeyExpired, and [BoundLocation] returns the object's location.
func (s *Store) Do(ctx context.Context, r Request, handler Handler) (Result, error) {
	body, err := s.storedBody(r)
	if err != nil {
		return Result{}, err
	}
	r.Body = body
	spec := once.Spec{
		Kind: s.opts.Kind, Identity: r.Identity, SubjectType: s.opts.ScopeType, SubjectID: r.Scope, Params: r.Body,
	}
	opts := once.TxOptions{
		Source: onceadmin.SourceHTTP, RequestID: r.ID, TTL: s.opts.TTL, MaxWait: s.opts.MaxWait,
	}
	var rejection *Response
	effect := func(ctx context.Context, tx pgx.Tx, key once.Key) (once.Completion, error) {
		if rejection != nil {
			message := fmt.Sprintf("rejected with status %d", rejection.Status)
			return once.Completion{Outcome: once.Failed, Result: rejection, Error: message}, nil
		}
		response, err := handler(ctx, tx, key)
		response.RequestID = r.ID
		if err == nil && response.Status >= http.StatusBadRequest {
			rejection, err = &response, errRollback
		}
		completion := once.Completion{Outcome: once.Succeeded, Result: response}
		if s.opts.BindKeys && (response.Status == http.StatusCreated || response.Status == http.StatusAccepted) {
			completion.Location = response.Location
		}
		return completion, err
	}

	run, err := s.ops.RunTx(ctx, spec, opts, effect)
	if errors.Is(err, once.ErrFingerprint) {
		if masked, erased := s.eraseLike(run.Params, body); erased {
			r.Body, spec.Params = masked, masked
			run, err = s.ops.RunTx(ctx, spec, opts, effect)
		}
	}
	if errors.Is(err, errRollback) {
		// Store the rejection in a new transaction. If a retry got in between, its response wins.
		run, err = s.ops.RunTx(ctx, spec, opts, effect)
	}
	mismatch := errors.Is(err, once.ErrFingerprint) && run.Key != "" // no key: the error is the handler's
	switch {
	case errors.Is(err, once.ErrInFlight):
		return Result{}, apperr.New(apperr.InFlight,
			"A request with this idempotency key is still in progress. Retry shortly.").
			WithType(TypeKeyInUse).WithCause(err)
	case errors.Is(err, once.ErrExpired) && run.Key != "":
		return Result{}, apperr.New(apperr.Conflict,
			"This idempotency key has already created %s, and its response has expired.", run.Location).
			WithType(TypeKeyExpired).With(locationMember, run.Location).WithCause(err)
	case err != nil && !mismatch:
		return Result{}, err
	}

	result := Result{Operation: run.Key, Replayed: run.Replayed, ExpiresAt: run.ExpiresAt}
	if err := json.Unmarshal(run.Result, &result.Response); err != nil {
		return Result{}, fmt.Errorf("decoding the stored response of %s: %w", run.Key, err)
	}
	if mismatch {
		return Result{}, mismatchError(r, run.Params).With("original_request", result.RequestID).WithCause(err)
	}
	return result, nil
}

const locationMember = "location"

// BoundLocation returns the location of the existing object if err is of type TypeKeyExpired, and otherwise "".
func BoundLocation(err error) string {
	e, ok := errors.AsType[*apperr.Error](err)
	if !ok || e.Type != TypeKeyExpired {
		return ""
	}
	location, _ := e.Members[locationMember].(string)
	return location
}

func mismatchError(r Request, originalBody []byte) *apperr.Error {
	err := apperr.New(apperr.Invalid,
		"This idempotency key was used with a different request body. Use a new key for a new request.").
		WithType(TypeKeyReused)
	body, _ := once.Canonical(r.Body) // RunTx has already encoded it without error
	if differences := diff(originalBody, body, r.PublicFields); len(differences) > 0 {
		err = err.With("differences", differences)
	}
	return err
}
